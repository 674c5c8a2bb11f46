/**
 * Decides when the leader may create the next entry. An entry costs each member about the same whatever its size, so a
 * busy leader briefly delays small batches. With several concurrent clients this frees CPU time on all members and
 * lowers latency. A lone command is never delayed, unless appends are throttled for a lagging member
 * (catch-up-throttle.ts), or it is deferred: such a command keeps its place in the queue but starts no entry.
 *
 * A leader change drops a deferred command, so only a command that its sender repeats anyway may be deferred.
 */
import { ENTRY_BYTES_TARGET, UNCOMMITTED_BYTES_MAX, WRITE_BYTES_MAX } from '../../base/limits.ts'
import type { Clock } from '../../base/ports.ts'
import type { CatchUpThrottle } from './catch-up-throttle.ts'

/**
 * The minimum delay before a small entry, per command of the previous entry. A few synchronous clients are thus barely
 * delayed, while many concurrent ones are batched.
 */
const INTERVAL_MS_PER_COMMAND = 0.5
const INTERVAL_MS_MAX = 2
/** A batch of this size is not delayed for further commands. */
const ENOUGH_BYTES = ENTRY_BYTES_TARGET / 4
/** Under a rate limit, one burst is at most this many milliseconds' worth of bytes. */
const BURST_MS = 20
/** Under a rate limit, at most this long a backlog is queued: longer waits would time out with an unknown outcome. */
const BACKLOG_MS = 1_000
/** The longest time for which a deferred command waits for another command. */
export const DEFERRAL_MS_MAX = 1_000

export class BatchPacer {
  readonly #clock: Clock
  readonly #wake: () => void
  readonly #throttle: Pick<CatchUpThrottle, 'limitAt'>
  /** The rate limit, in bytes per millisecond. */
  #limit = Number.POSITIVE_INFINITY
  /** The rate limit allows no further entry before this time. */
  #freeAt = Number.NEGATIVE_INFINITY
  #lastMono = Number.NEGATIVE_INFINITY
  #intervalMs = 0
  #cancelTimer: (() => void) | null = null
  /** The deferred commands that were queued since the last entry. */
  #deferred = 0
  /** The earliest deadline of those commands. */
  #deferral: { readonly endMono: number; readonly cancel: () => void } | null = null

  /** `wake` is called when a delay has expired. */
  constructor(clock: Clock, wake: () => void, throttle: Pick<CatchUpThrottle, 'limitAt'>) {
    this.#clock = clock
    this.#wake = wake
    this.#throttle = throttle
  }

  /** Whether a command of `bytes` may be queued after `before` pending bytes. */
  mayQueue(bytes: number, before: number): boolean {
    return before + bytes <= UNCOMMITTED_BYTES_MAX && before <= this.#limit * BACKLOG_MS
  }

  /** Records that a deferred command was queued, which waits at most `ms`. */
  defer(ms = DEFERRAL_MS_MAX): void {
    this.#deferred++
    const endMono = this.#clock.mono() + ms
    if (this.#deferral !== null && this.#deferral.endMono <= endMono) return
    this.#deferral?.cancel()
    const cancel = this.#clock.timer(ms, () => {
      this.#endDeferral()
      this.#wake()
    })
    this.#deferral = { endMono, cancel }
  }

  /** Whether any of the queued commands needs an entry now. */
  isDue(waitingCount: number): boolean {
    return waitingCount > this.#deferred
  }

  /**
   * The approximate number of bytes that may be appended now; 0 means wait. A nonzero result counts as used, and the
   * caller reports the actual amount to `appended`.
   */
  room(waitingBytes: number): number {
    const now = this.#clock.mono()
    const intervalMs = waitingBytes >= ENOUGH_BYTES ? 0 : this.#lastMono + this.#intervalMs - now
    const left = Math.max(intervalMs, this.#freeAt - now)
    if (left <= 0) {
      this.#lastMono = now
      this.#limit = this.#throttle.limitAt(now)
      return Math.max(1, Math.min(WRITE_BYTES_MAX / 2, this.#limit * BURST_MS))
    }
    this.#cancelTimer ??= this.#clock.timer(left, () => {
      this.#cancelTimer = null
      this.#wake()
    })
    return 0
  }

  /** Records the log bytes and the commands that were just appended. */
  appended(bytes: number, commands: number): void {
    const awaited = commands - this.#deferred
    if (this.#deferred > 0) this.#endDeferral()
    this.#intervalMs = awaited > 1 ? Math.min(INTERVAL_MS_MAX, INTERVAL_MS_PER_COMMAND * awaited) : 0
    this.#freeAt = this.#lastMono + bytes / this.#limit
  }

  /** Cancels all delays, because the queue was emptied. */
  stop(): void {
    this.#cancelTimer?.()
    this.#cancelTimer = null
    this.#endDeferral()
  }

  #endDeferral(): void {
    this.#deferral?.cancel()
    this.#deferral = null
    this.#deferred = 0
  }
}
