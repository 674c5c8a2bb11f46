/**
 * Whether this member's users are up to date. A follower cannot tell by itself, so it repeats a read barrier.
 *
 * The barrier runs every second. With a longer period, a shorter outage of the leader would outlast the time for which
 * a member trusts its users.
 */
import { InvariantError } from '../base/assert.ts'
import type { Clock } from '../base/ports.ts'
import { aligned } from '../base/tasks/repeat.ts'

export const PROBE_EVERY_MS = 1_000
const RETRY_MS = 100
/** The state is current if it holds all that was committed this long ago. */
export const CURRENT_FOR_MS = 5_000

/** Resolves when this member has applied all that was committed before the call. */
export type ReadBarrier = (signal: AbortSignal) => Promise<void>

export class Freshness {
  readonly #clock: Clock
  readonly #barrier: ReadBarrier
  /** When the last successful barrier began. */
  #confirmedMono = Number.NEGATIVE_INFINITY
  #running: AbortController | undefined

  constructor(clock: Clock, barrier: ReadBarrier) {
    this.#clock = clock
    this.#barrier = barrier
  }

  get isCurrent(): boolean {
    return this.#clock.mono() - this.#confirmedMono < CURRENT_FOR_MS
  }

  /** Starts the probes unless they run. `onConfirmed` is called after each one that succeeds. */
  start(onConfirmed: () => void): void {
    if (this.#running !== undefined) return
    this.#running = new AbortController()
    void this.#run(onConfirmed, this.#running.signal)
  }

  stop(): void {
    this.#running?.abort()
    this.#running = undefined
  }

  async #run(onConfirmed: () => void, signal: AbortSignal): Promise<void> {
    const untilProbeMs = aligned(this.#clock, PROBE_EVERY_MS)
    while (!signal.aborted) {
      const startMono = this.#clock.mono()
      let pauseMs: number
      try {
        await this.#barrier(signal)
        this.#confirmedMono = startMono
        // A barrier that waited for an election or a long replay confirms an old state, which could expire during the pause.
        pauseMs = this.#clock.mono() - startMono > CURRENT_FOR_MS - 2 * PROBE_EVERY_MS ? 0 : untilProbeMs()
        onConfirmed()
      } catch (error) {
        if (error instanceof InvariantError) throw error
        pauseMs = RETRY_MS
      }
      await this.#clock.sleep(pauseMs, signal).catch(() => undefined)
    }
  }
}
