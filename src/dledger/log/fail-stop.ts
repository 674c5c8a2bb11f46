/**
 * Makes the first disk failure under Raft state permanent. Nothing more is acknowledged, and nothing is retried,
 * because a failed fsync marks the lost pages clean.
 */
import { InvariantError } from '../../base/assert.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'

export class FailStop {
  readonly #what: string
  readonly #onFailure: ((error: BrokerError) => void) | undefined
  #failure: BrokerError | undefined

  /** `what` names the store in errors. `onFailure` is called once. */
  constructor(what: string, onFailure?: (error: BrokerError) => void) {
    this.#what = what
    this.#onFailure = onFailure
  }

  get failed(): boolean {
    return this.#failure !== undefined
  }

  /** Throws STORAGE_FAILED after any earlier failure. */
  check(): void {
    if (this.#failure === undefined) return
    throw new BrokerError('STORAGE_FAILED', this.#failure.message, { cause: this.#failure })
  }

  /**
   * Records a failure of `doing` and returns the error to throw. Its outcome is `unknown`, because the bytes may be on
   * disk. An `InvariantError` is returned unchanged.
   */
  fail(doing: string, cause: unknown): Error {
    if (cause instanceof InvariantError) return cause
    const message = `${this.#what} stopped permanently because ${doing} failed: ${messageOf(cause)}`
    const error = new BrokerError('STORAGE_FAILED', message, { outcome: 'unknown', cause })
    if (this.#failure === undefined) {
      this.#failure = error
      this.#onFailure?.(error)
    }
    return error
  }
}
