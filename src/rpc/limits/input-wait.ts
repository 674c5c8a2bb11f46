/** Bounds the time for which a connection is paused in the middle of a message, because the rest does not fit the budget. */
import type { Clock } from '../../base/ports.ts'
import { PROGRESS_BYTES } from './byte-budget.ts'

/** Long enough to evict many rounds of stalled clients. */
export const INPUT_WAIT_MS_MAX = 30_000
/** Paused connections that hold much may be waiting for each other. */
export const LARGE_INPUT_WAIT_MS_MAX = 5_000

export class InputWait {
  readonly #clock: Pick<Clock, 'mono'>
  #sinceMono: number | undefined

  constructor(clock: Pick<Clock, 'mono'>) {
    this.#clock = clock
  }

  get isWaiting(): boolean {
    return this.#sinceMono !== undefined
  }

  /** Begins or continues the wait. False once it has lasted too long. */
  extend(heldBytes: number): boolean {
    const nowMono = this.#clock.mono()
    this.#sinceMono ??= nowMono
    return (
      nowMono - this.#sinceMono < (heldBytes > PROGRESS_BYTES ? LARGE_INPUT_WAIT_MS_MAX : INPUT_WAIT_MS_MAX)
    )
  }

  end(): void {
    this.#sinceMono = undefined
  }
}
