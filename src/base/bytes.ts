/**
 * Bounds-checked reading and writing of binary layouts. All numbers are big-endian, so that keys sort as
 * numbers. 64-bit numbers are two halves, because a bigint costs six times as much.
 */
import { broken } from './assert.ts'
import { smallBytes } from './memory/small-bytes.ts'

const TWO_32 = 0x1_0000_0000
const utf8Decoder = new TextDecoder('utf-8', { fatal: false })
const markKeepingDecoder = new TextDecoder('utf-8', { fatal: false, ignoreBOM: true })
const exactDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
const utf8Encoder = new TextEncoder()

/** The input is truncated, or holds a value that the layout does not allow. */
export class BytesError extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'BytesError'
  }
}

export function utf8(text: string): Uint8Array {
  const bytes = smallBytes(text.length)
  return putAscii(bytes, 0, text) ? bytes : utf8Encoder.encode(text)
}

/** Writes ASCII text much faster than an encoder. Needs room for one byte per character. False if it is not ASCII. */
export function putAscii(bytes: Uint8Array, at: number, text: string): boolean {
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (code > 0x7f) return false
    bytes[at + i] = code
  }
  return true
}

export function utf8Text(bytes: Uint8Array): string {
  return utf8Decoder.decode(bytes)
}

/** As `utf8Text`, but a leading byte order mark stays part of the text. */
export function utf8TextWithBom(bytes: Uint8Array): string {
  return markKeepingDecoder.decode(bytes)
}

/** Writes a whole number below 2^53 as eight bytes. */
export function setUint64(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / TWO_32))
  view.setUint32(at + 4, value >>> 0)
}

/** Reads eight bytes as a whole number. Throws `BytesError` beyond 2^53. */
export function getUint64(view: DataView, at: number): number {
  const high = view.getUint32(at)
  if (high > 0x1f_ffff) throw new BytesError('a 64-bit integer exceeds 2^53')
  return high * TWO_32 + view.getUint32(at + 4)
}

/**
 * Reads four bytes as an unsigned integer, without a bounds check. For one-off reads: creating a `DataView` costs ten
 * times as much.
 */
export function uint32At(bytes: Uint8Array, at: number): number {
  const upper = ((bytes[at] as number) << 8) | (bytes[at + 1] as number)
  const lower = ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number)
  return ((upper << 16) | lower) >>> 0
}

/** As `getUint64`, without a view. */
export function uint64At(bytes: Uint8Array, at: number): number {
  const high = uint32At(bytes, at)
  if (high > 0x1f_ffff) throw new BytesError('a 64-bit integer exceeds 2^53')
  return high * TWO_32 + uint32At(bytes, at + 4)
}

/** Writes an unsigned integer as four bytes, without a bounds check. */
export function putUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24
  bytes[at + 1] = value >>> 16
  bytes[at + 2] = value >>> 8
  bytes[at + 3] = value
}

/** As `setUint64`, without a view. */
export function putUint64(bytes: Uint8Array, at: number, value: number): void {
  putUint32(bytes, at, Math.floor(value / TWO_32))
  putUint32(bytes, at + 4, value >>> 0)
}

/** Whether the bytes from `start` to `end` equal `wanted`. */
export function rangeEquals(bytes: Uint8Array, start: number, end: number, wanted: Uint8Array): boolean {
  if (end - start !== wanted.length) return false
  for (let i = 0; i < wanted.length; i += 1) if (bytes[start + i] !== wanted[i]) return false
  return true
}

/** A `Buffer` over the same memory. */
export function bufferOf(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
}

/** Reads a layout from start to end. Every read past the end throws `BytesError`. */
export class Reader {
  readonly bytes: Uint8Array
  #at: number

  constructor(bytes: Uint8Array, start = 0) {
    this.bytes = bytes
    this.#at = start
  }

  get at(): number {
    return this.#at
  }

  get left(): number {
    return this.bytes.length - this.#at
  }

  #take(length: number): number {
    const at = this.#at
    if (length < 0 || at + length > this.bytes.length) throw new BytesError('unexpected end of input')
    this.#at = at + length
    return at
  }

  uint8(): number {
    return this.bytes[this.#take(1)] as number
  }

  uint16(): number {
    const at = this.#take(2)
    return ((this.bytes[at] as number) << 8) | (this.bytes[at + 1] as number)
  }

  uint32(): number {
    return uint32At(this.bytes, this.#take(4))
  }

  uint64(): number {
    return uint64At(this.bytes, this.#take(8))
  }

  /** A whole number below 2^53 in groups of seven bits, the lowest first. */
  varint(): number {
    let value = 0
    for (let scale = 1; scale < 2 ** 53; scale *= 0x80) {
      const byte = this.uint8()
      value += (byte & 0x7f) * scale
      if (byte < 0x80 && value <= Number.MAX_SAFE_INTEGER) return value
    }
    throw new BytesError('a varint exceeds 2^53')
  }

  /** A view of the next `length` bytes, not a copy. */
  take(length: number): Uint8Array {
    const at = this.#take(length)
    return this.bytes.subarray(at, at + length)
  }

  skip(length: number): void {
    this.#take(length)
  }

  /** Text with a 16-bit length prefix. Invalid UTF-8 is refused, so `Writer.text16` reproduces the same bytes. */
  text16(): string {
    const bytes = this.take(this.uint16())
    try {
      return exactDecoder.decode(bytes)
    } catch {
      throw new BytesError('a string is not valid UTF-8')
    }
  }

  /** Bytes with a 32-bit length prefix: a view, not a copy. */
  bytes32(): Uint8Array {
    return this.take(this.uint32())
  }

  /** Throws `BytesError` unless everything was read. */
  end(): void {
    if (this.left !== 0) throw new BytesError('unexpected trailing bytes')
  }
}

/** Writes a layout into a buffer that grows. */
export class Writer {
  #bytes: Uint8Array
  #at = 0

  constructor(capacity = 256) {
    this.#bytes = smallBytes(capacity)
  }

  get length(): number {
    return this.#at
  }

  #room(length: number): number {
    const at = this.#at
    const end = at + length
    if (end > this.#bytes.length) this.#grow(end)
    this.#at = end
    return at
  }

  #grow(lengthMin: number): void {
    const larger = smallBytes(Math.max(lengthMin, this.#bytes.length * 2))
    larger.set(this.#bytes)
    this.#bytes = larger
  }

  uint8(value: number): this {
    const at = this.#room(1)
    this.#bytes[at] = value
    return this
  }

  uint16(value: number): this {
    if (!(value <= 0xffff)) broken('the value fits 16 bits', { value })
    const at = this.#room(2)
    this.#bytes[at] = value >>> 8
    this.#bytes[at + 1] = value
    return this
  }

  uint32(value: number): this {
    const at = this.#room(4)
    putUint32(this.#bytes, at, value)
    return this
  }

  /** `words[start]` to `words[end - 1]`, each as `uint32`. */
  uint32s(words: Uint32Array, start: number, end: number): this {
    let at = this.#room(4 * (end - start))
    for (let word = start; word < end; word++, at += 4) putUint32(this.#bytes, at, words[word] as number)
    return this
  }

  uint64(value: number): this {
    if (!Number.isSafeInteger(value) || value < 0)
      broken('the value is a non-negative safe integer', { value })
    const at = this.#room(8)
    putUint64(this.#bytes, at, value)
    return this
  }

  /** See `Reader.varint`. */
  varint(value: number): this {
    if (!(value >= 0 && value < Infinity)) broken('a varint is finite and not negative', { value })
    let length = 1
    for (let limit = 0x80; value >= limit; limit *= 0x80) length++
    let at = this.#room(length)
    const bytes = this.#bytes
    let rest = value
    for (; rest >= 0x80; rest = Math.floor(rest / 0x80)) bytes[at++] = rest | 0x80
    bytes[at] = rest
    return this
  }

  raw(bytes: Uint8Array): this {
    // `#room` must run first: it may replace the buffer.
    const at = this.#room(bytes.length)
    this.#bytes.set(bytes, at)
    return this
  }

  text16(text: string): this {
    const bytes = utf8(text)
    return this.uint16(bytes.length).raw(bytes)
  }

  bytes32(bytes: Uint8Array): this {
    return this.uint32(bytes.length).raw(bytes)
  }

  /** The bytes written so far: a view, valid until the next write. */
  done(): Uint8Array {
    return this.#bytes.subarray(0, this.#at)
  }

  /** The bytes written since `start`. The view stays valid, because no byte is overwritten. */
  since(start: number): Uint8Array {
    return this.#bytes.subarray(start, this.#at)
  }
}
