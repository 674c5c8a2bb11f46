/**
 * Whether a member has load, for the samplers that need their full rate only then.
 *
 * The cost is that an idle member can miss a stall of its event loop that is shorter than a second.
 */
import type { Clock } from '../ports.ts'
import { repeat, type Repeater } from './repeat.ts'

/** A member counts as busy for this long after its last work. */
export const BUSY_FOR_MS = 2_000

export interface SamplingPauses {
  readonly busyMs: number
  readonly idleMs: () => number
}

/** `lateMs` is the time by which the round missed the end of its pause. */
export type Sampling = (lateMs: number, isCurrent: () => boolean) => Promise<void> | void

/** It has no timer of its own, and reads the clock only when a sampler pauses. */
export class Activity {
  readonly #clock: Pick<Clock, 'mono' | 'timer'>
  readonly #resumers: (() => void)[] = []
  /** Whether work was noted since a sampler last paused. */
  #isNoted = false
  #busyUntilMono = Number.NEGATIVE_INFINITY

  constructor(clock: Pick<Clock, 'mono' | 'timer'>) {
    this.#clock = clock
  }

  /** Reports work, such as a request. Under load it costs one comparison. It never runs a round, so any caller is safe. */
  readonly note = (): void => {
    if (this.#isNoted) return
    this.#isNoted = true
    for (const resume of this.#resumers) resume()
  }

  /** Returns a stopped repeater that lives as long as this object. Rule: a round begins within `busyMs` of any `note`. */
  sampler({ busyMs, idleMs }: SamplingPauses, round: Sampling): Repeater {
    const clock = this.#clock
    /** `undefined` during a round. */
    let dueMono: number | undefined
    const pauseMs = (): number => {
      const ms = this.#isBusy() ? busyMs : idleMs()
      dueMono = clock.mono() + ms
      return ms
    }
    const rounds = repeat(clock, pauseMs, (isCurrent) => {
      const lateMs = dueMono === undefined ? 0 : Math.max(0, clock.mono() - dueMono)
      dueMono = undefined
      return round(lateMs, isCurrent)
    })
    this.#resumers.push(() => {
      if (!rounds.isRunning || dueMono === undefined || dueMono - clock.mono() <= busyMs) return
      rounds.stop()
      rounds.start()
    })
    return rounds
  }

  #isBusy(): boolean {
    const now = this.#clock.mono()
    if (this.#isNoted) this.#busyUntilMono = now + BUSY_FOR_MS
    this.#isNoted = false
    return now < this.#busyUntilMono
  }
}
