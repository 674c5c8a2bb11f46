/**
 * Keeps what comes in masses from holding up the event loop. Thousands of receivers that come back at one moment, as after
 * a change of leader, or whose waiting ends at one, are work for longer than the others wait for a sign of the leader: it
 * would lose its leadership to those who just came to it. So one turn takes some of them and the next ones the rest,
 * with timers and peers between them.
 */
import type { Clock } from './ports.ts'

/** Much less than an election takes to begin, and enough for a hundred calls. */
const TURN_MS = 20
/** So many works that waited may go on in one turn. */
const WORKS_MAX = 64

export class Turns {
  readonly #mono: () => number
  readonly #schedule: (run: () => void) => void
  /** When this turn began to work, `undefined` before. */
  #begunMono: number | undefined
  readonly #waiting: (() => void)[] = []
  #isGoingOn = false

  /**
   * `schedule` calls back at the end of this turn of the event loop, and what it is told there at the end of the next one.
   * Rule: between two calls all promises go on, so that the clock shows what a work has set going.
   */
  constructor(mono: () => number, schedule: (run: () => void) => void) {
    this.#mono = mono
    this.#schedule = schedule
  }

  /** Whether this turn has time for more. What comes when it has none is for `later`. */
  get hasTime(): boolean {
    return this.#waiting.length === 0 && this.hasTimeToContinue
  }

  /** As `hasTime`, for the rest of a work that has already waited. It goes ahead of those that wait, so it must be bounded. */
  get hasTimeToContinue(): boolean {
    if (this.#begunMono === undefined) this.#schedule(this.#turnOver)
    return this.#isShort()
  }

  /** Runs `work` in one of the next turns, in the order of the calls. */
  later(work: () => void): void {
    this.#waiting.push(work)
    if (this.#isGoingOn) return
    this.#isGoingOn = true
    this.#schedule(this.#goOn)
  }

  #isShort(): boolean {
    const now = this.#mono()
    this.#begunMono ??= now
    return now - this.#begunMono < TURN_MS
  }

  readonly #turnOver = (): void => {
    this.#begunMono = undefined
  }

  /** Plans the next turn. */
  readonly #goOn = (): void => {
    this.#begunMono = undefined
    this.#isGoingOn = this.#waiting.length > 0
    if (!this.#isGoingOn) return
    for (let n = Math.min(this.#waiting.length, WORKS_MAX); n > 0; n--) this.#schedule(this.#workOne)
    this.#schedule(this.#goOn)
  }

  readonly #workOne = (): void => {
    if (this.#isShort()) this.#waiting.shift()?.()
  }
}

/** The same clock with timers that take turns when many are due at once. A cancelled one never runs, also if it was due. */
export function clockInTurns(clock: Clock, turns: Turns): Clock {
  return {
    mono: () => clock.mono(),
    wall: () => clock.wall(),
    sleep: (ms, signal) => clock.sleep(ms, signal),
    timer: (ms, run) => {
      let isCancelled = false
      const cancel = clock.timer(ms, () => {
        if (turns.hasTime) run()
        else turns.later(() => isCancelled || run())
      })
      return () => {
        isCancelled = true
        cancel()
      }
    },
  }
}
