/** The floor's log. A record is its size (4 bytes), the CRC-32 of its body (4 bytes) and the body. */
import { constants, openSync, write } from 'node:fs'

export const CHECKSUM_AT = 4
export const HEADER_BYTES = 8
/** Far more than the load generator has in flight. */
export const BUFFER_BYTES = 64 * 2 ** 20

export class Log {
  isWriting = false
  readonly #file: number

  constructor(path: string) {
    this.#file = openSync(path, constants.O_WRONLY | constants.O_CREAT | constants.O_DSYNC)
  }

  /** Calls `synced` when the bytes are durable. Rule: one write at a time. */
  append(bytes: Buffer, synced: () => void): void {
    this.isWriting = true
    write(this.#file, bytes, (error, size) => {
      if (size !== bytes.length)
        throw error ?? new Error(`only ${size} of ${bytes.length} bytes were written`)
      this.isWriting = false
      synced()
    })
  }
}
