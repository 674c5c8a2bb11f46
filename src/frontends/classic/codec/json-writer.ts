/**
 * Writes JSON as UTF-8 into shared slabs, without building the text first. Pure.
 *
 * A JSON request gets a JSON header in reply, because a request does not say which encodings its client can read.
 * Binary replies were no faster, within the noise.
 */

const SLAB_BYTES = 16 * 1024
const QUOTE = 0x22
const BACKSLASH = 0x5c

/** Writes one document at a time. A slab is filled once and then garbage-collected. */
export class JsonWriter {
  #slab = new ArrayBuffer(0)
  #bytes = Buffer.from(this.#slab)
  #start = 0
  #at = 0

  /** Begins a document after `reservedBytes` that the caller fills. */
  start(reservedBytes: number): this {
    this.#start = this.#at
    this.#room(reservedBytes)
    this.#at += reservedBytes
    return this
  }

  /** Appends ASCII text as it is. */
  raw(text: string): this {
    const bytes = this.#room(text.length)
    let at = this.#at
    for (let i = 0; i < text.length; i++) bytes[at++] = text.charCodeAt(i)
    this.#at = at
    return this
  }

  /** Appends any text as a JSON string. */
  quoted(text: string): this {
    const bytes = this.#room(text.length + 2)
    let at = this.#at
    bytes[at++] = QUOTE
    for (let i = 0; i < text.length; i++) {
      const code = text.charCodeAt(i)
      if (code < 0x20 || code > 0x7f || code === QUOTE || code === BACKSLASH) return this.#escaped(text)
      bytes[at++] = code
    }
    bytes[at++] = QUOTE
    this.#at = at
    return this
  }

  done(): Buffer {
    const document = Buffer.from(this.#slab, this.#start, this.#at - this.#start)
    this.#start = this.#at
    // Small documents must not keep the slab of a large one in memory.
    if (this.#bytes.length > SLAB_BYTES) this.#moveTo(SLAB_BYTES)
    return document
  }

  #escaped(text: string): this {
    const escaped = JSON.stringify(text)
    const bytes = this.#room(Buffer.byteLength(escaped))
    this.#at += bytes.write(escaped, this.#at)
    return this
  }

  #room(length: number): Buffer {
    if (this.#at + length > this.#bytes.length)
      this.#moveTo(Math.max(SLAB_BYTES, 2 * (this.#at - this.#start + length)))
    return this.#bytes
  }

  /** Moves the unfinished document to a new slab. */
  #moveTo(slabBytes: number): void {
    const written = this.#bytes.subarray(this.#start, this.#at)
    this.#slab = new ArrayBuffer(slabBytes)
    this.#bytes = Buffer.from(this.#slab)
    this.#bytes.set(written)
    this.#start = 0
    this.#at = written.length
  }
}
