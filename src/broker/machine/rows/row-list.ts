/** Buffers the rows of one table until they are loaded. They are packed, as objects would be several times larger. */
import { Reader, Writer } from '../../../base/bytes.ts'
import type { FoundRow } from './load-rows.ts'

const CHUNK_BYTES = 64 * 1024
const LENGTHS_BYTES = 8

export class RowList {
  readonly #full: Uint8Array[] = []
  #writer = new Writer()

  /** Copies the row. */
  add(key: Uint8Array, value: Uint8Array): void {
    if (this.#writer.length + LENGTHS_BYTES + key.byteLength + value.byteLength > CHUNK_BYTES) {
      this.#full.push(this.#writer.done())
      this.#writer = new Writer(CHUNK_BYTES)
    }
    this.#writer.bytes32(key).bytes32(value)
  }

  /** Removes the rows in the order in which they were added. Each is a view of a chunk. */
  *take(): Generator<FoundRow, undefined> {
    this.#full.push(this.#writer.done())
    this.#writer = new Writer(0)
    for (let chunk = this.#full.shift(); chunk !== undefined; chunk = this.#full.shift()) {
      const reader = new Reader(chunk)
      while (reader.left > 0) yield { key: reader.bytes32(), value: reader.bytes32() }
    }
  }
}
