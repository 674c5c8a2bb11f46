/**
 * When a leader may make the next entry. An entry costs every member about the same, however much it holds, so
 * on a busy leader what little waits may wait for more: where several clients send at once, entries a little further
 * apart leave every member time for work, and all of them get their answers sooner. A command that comes alone never
 * waits, unless a member that is far behind needs the group to be slower (catch-up-throttle.ts).
 */
import { ENTRY_BYTES_TARGET, UNCOMMITTED_BYTES_MAX, WRITE_BYTES_MAX } from '../../base/limits.ts'
import type { Clock } from '../../base/ports.ts'
import type { CatchUpThrottle } from './catch-up-throttle.ts'

/**
 * How far an entry with little in it is at least from the one before it: the longer, the more commands that one held. So
 * few clients that wait for each answer are not held up, and many that send all the time are.
 */
const APART_MS_PER_COMMAND = 0.5
const APART_MS_MAX = 2
/** So much waiting is enough for an entry at any time. */
const ENOUGH_BYTES = ENTRY_BYTES_TARGET / 4
/** At a limited rate, what may go at once is what may go in so long. */
const PORTION_MS = 20
/** At a limited rate, what goes in so long may wait: whoever waits longer gives up without knowing what happened. */
const BACKLOG_MS = 1_000

export class BatchPacer {
  readonly #clock: Clock
  readonly #wake: () => void
  readonly #brake: Pick<CatchUpThrottle, 'limitAt'>
  /** Bytes a millisecond that are allowed. */
  #limit = Number.POSITIVE_INFINITY
  /** Before, the rate that is allowed is used up. */
  #freeAt = Number.NEGATIVE_INFINITY
  #lastMono = Number.NEGATIVE_INFINITY
  #apart = 0
  #cancelTimer: (() => void) | null = null

  /** `wake` is called when what was told to wait may go. */
  constructor(clock: Clock, wake: () => void, brake: Pick<CatchUpThrottle, 'limitAt'>) {
    this.#clock = clock
    this.#wake = wake
    this.#brake = brake
  }

  /** May a command of so many bytes wait, when so many are on their way before it? */
  mayWait(bytes: number, before: number): boolean {
    return before + bytes <= UNCOMMITTED_BYTES_MAX && before <= this.#limit * BACKLOG_MS
  }

  /**
   * How many bytes may become entries now, about, of so many that wait; 0: none yet. What is allowed counts as done, and
   * `took` says how much it was.
   */
  room(waitingBytes: number): number {
    const now = this.#clock.mono()
    const apart = waitingBytes >= ENOUGH_BYTES ? 0 : this.#lastMono + this.#apart - now
    const left = Math.max(apart, this.#freeAt - now)
    if (left <= 0) {
      this.#lastMono = now
      this.#limit = this.#brake.limitAt(now)
      return Math.max(1, Math.min(WRITE_BYTES_MAX / 2, this.#limit * PORTION_MS))
    }
    this.#cancelTimer ??= this.#clock.timer(left, () => {
      this.#cancelTimer = null
      this.#wake()
    })
    return 0
  }

  /** So much became entries just now: bytes of the log, and commands. */
  took(bytes: number, commands: number): void {
    this.#apart = commands > 1 ? Math.min(APART_MS_MAX, APART_MS_PER_COMMAND * commands) : 0
    this.#freeAt = this.#lastMono + bytes / this.#limit
  }

  stop(): void {
    this.#cancelTimer?.()
    this.#cancelTimer = null
  }
}
