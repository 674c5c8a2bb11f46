/**
 * Delays quota refusals and releases them together. A refusal that is sent at once frees the client to send again at once.
 * A delayed one occupies a place in the client's window, which slows a flood at its source.
 */
import type { Clock } from '../../base/ports.ts'

export const DELAY_MS_MAX = 100
/** A call with less time left is refused at once, so that its client sees a refusal and not a timeout. */
export const REMAINING_MS_MIN = 1_000
/** The most delayed refusals: a quarter of the calls that one connection may have open, so that its other calls have room. */
export const DELAYED_MAX = 512
/** A delayed request still counts against the memory budget that all clients share. */
export const DELAYED_BYTES_MAX = 1024 * 1024

export class RefusalPacer {
  readonly #clock: Clock
  #released: Promise<void> | undefined
  #count = 0
  #bytes = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Resolves when the refusal of a request of this size is due. Returns `undefined` if it is due now. */
  delay(bytes: number, deadlineMono: number): Promise<void> | undefined {
    if (this.#count >= DELAYED_MAX || this.#bytes + bytes > DELAYED_BYTES_MAX) return undefined
    if (deadlineMono - this.#clock.mono() < REMAINING_MS_MIN) return undefined
    this.#count++
    this.#bytes += bytes
    return (this.#released ??= new Promise((resolve) => {
      this.#clock.timer(DELAY_MS_MAX, () => {
        this.#released = undefined
        this.#count = 0
        this.#bytes = 0
        resolve()
      })
    }))
  }
}
