/** Generates the keys that identify retries of one call: a random prefix per process, followed by a counter. */
import { randomBytes } from 'node:crypto'

export const REQUEST_KEY_BYTES = 16
const COUNTER_BYTES = 6
const COUNTER_AT = REQUEST_KEY_BYTES - COUNTER_BYTES

/** The key of every send. The leader recognizes a repeated send by its messages and never reads the key. */
export const NO_REQUEST_KEY = new Uint8Array(REQUEST_KEY_BYTES)

/** One for each process. */
export class RequestKeys {
  readonly #prefix = randomBytes(COUNTER_AT)
  #count = 0

  /** Returns a unique 16-byte key. */
  next(): Uint8Array {
    const key = Buffer.allocUnsafe(REQUEST_KEY_BYTES)
    key.set(this.#prefix)
    this.#count += 1
    key.writeUIntBE(this.#count, COUNTER_AT, COUNTER_BYTES)
    return key
  }
}
