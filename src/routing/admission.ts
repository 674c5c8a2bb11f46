/** Limits the number and the total size of the requests in progress. */
import { assert } from '../base/assert.ts'
import { BrokerError } from '../base/errors.ts'

/** Each kind of call has its own instance, so that one kind cannot starve another. */
export class Admission {
  readonly #countMax: number
  readonly #bytesMax: number
  #count = 0
  #bytes = 0
  #waiters: (() => void)[] = []

  constructor(countMax: number, bytesMax: number) {
    this.#countMax = countMax
    this.#bytesMax = bytesMax
  }

  get count(): number {
    return this.#count
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Admits `count` requests of `bytes` in all. Throws BUSY, outcome `none`, if they would exceed a limit. */
  enter(bytes: number, count = 1): void {
    if (this.#count + count > this.#countMax || this.#bytes + bytes > this.#bytesMax) {
      throw new BrokerError('BUSY', 'flow limit: too many requests are waiting, try again later')
    }
    this.#count += count
    this.#bytes += bytes
  }

  /** Releases admitted requests. */
  leave(bytes: number, count = 1): void {
    this.#count -= count
    this.#bytes -= bytes
    assert(this.#count >= 0 && this.#bytes >= 0, 'only admitted requests are released')
    if (this.#count === 0 && this.#waiters.length > 0) for (const wake of this.#waiters.splice(0)) wake()
  }

  /** Resolves when no request is in progress. */
  idle(): Promise<void> {
    return this.#count === 0 ? Promise.resolve() : new Promise((resolve) => void this.#waiters.push(resolve))
  }
}
