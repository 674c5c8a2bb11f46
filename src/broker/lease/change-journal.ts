/** One member's record of the MQTT or AMQP feeds and connections that changed recently, by log index. Holders long-poll it. */
import type { Clock } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'

/** How long a holder's request for changes waits while there are none. */
export const CHANGES_WAIT_MS = 2_000
const IDS_MAX = 1 << 14

export class ChangeJournal {
  readonly #clock: Clock
  #records: { readonly index: number; readonly ids: readonly number[] }[] = []
  #ids = 0
  /** Rule: the journal has every change after this entry. */
  #completeAfter: number
  readonly #waiting = new Set<() => void>()

  constructor(appliedIndex: number, clock: Clock) {
    this.#completeAfter = appliedIndex
    this.#clock = clock
  }

  add(index: number, ids: readonly number[]): void {
    if (ids.length === 0) return
    if (this.#ids > IDS_MAX) this.#dropOlderHalf()
    this.#records.push({ index, ids })
    this.#ids += ids.length
    for (const wake of this.#waiting) wake()
  }

  /** The ids that may have changed after an entry; `undefined` if the journal no longer reaches back to that entry. */
  after(index: number): Set<number> | undefined {
    if (index < this.#completeAfter) return undefined
    const first = this.#records.findLastIndex((record) => record.index <= index) + 1
    return new Set(this.#records.slice(first).flatMap(({ ids }) => ids))
  }

  /** Resolves at the next change, after `waitMs`, or when the signal aborts. */
  next(waitMs: number, signal: Signal): Promise<void> {
    return new Promise((resolve) => {
      const wake = (): void => {
        this.#waiting.delete(wake)
        signal.removeEventListener('abort', wake)
        cancelTimer()
        resolve()
      }
      const cancelTimer = this.#clock.timer(signal.aborted ? 0 : waitMs, wake)
      signal.addEventListener('abort', wake, { once: true })
      this.#waiting.add(wake)
    })
  }

  #dropOlderHalf(): void {
    for (const { index, ids } of this.#records.splice(0, Math.ceil(this.#records.length / 2))) {
      this.#completeAfter = index
      this.#ids -= ids.length
    }
  }
}
