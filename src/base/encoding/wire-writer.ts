/**
 * Writes protobuf fields into a growing buffer. A nested message is written in place, or with its own writer and then
 * embedded as bytes. The caller omits fields that have the proto3 default value.
 *
 * Pure.
 */
import { broken } from '../assert.ts'
import { putAscii, utf8 } from '../bytes.ts'
import { smallBytes, smallCopy } from '../memory/small-bytes.ts'
import { WIRE_BYTES, WIRE_VARINT, WireReader } from './wire.ts'

const TAG_BYTES_MAX = 5
const VARINT_BYTES_MAX = 10

/** The length in bytes of the varint of an integer below 2^53. */
export function varintBytes(value: number): number {
  let length = 1
  for (let rest = value; rest >= 0x80; rest = Math.floor(rest / 0x80)) length += 1
  return length
}

/** Reusable: `clear` prepares it for the next message. */
export class WireWriter {
  #bytes: Uint8Array
  #at = 0

  constructor(capacity = 256) {
    this.#bytes = smallBytes(capacity)
  }

  get length(): number {
    return this.#at
  }

  /** Discards the content and keeps the buffer. */
  clear(): this {
    this.#at = 0
    return this
  }

  /** A whole number below 2^53, without a tag. */
  varint(value: number): this {
    this.#room(VARINT_BYTES_MAX)
    this.#at = putVarint(this.#bytes, this.#at, value)
    return this
  }

  /** A field of a whole number below 2^53. */
  number(field: number, value: number): this {
    return this.#head((field << 3) | WIRE_VARINT, value)
  }

  /** A field of `value[start, end)`. */
  bytes(field: number, value: Uint8Array, start = 0, end = value.length): this {
    return this.#head((field << 3) | WIRE_BYTES, end - start).copy(value, start, end)
  }

  /** A nested message, as `bytes(field, nested.view())`. */
  message(field: number, nested: WireWriter): this {
    return this.bytes(field, nested.#bytes, 0, nested.#at)
  }

  /** Begins a short nested message in place. Pass the result to `close` after writing its fields. */
  open(field: number): number {
    return this.#head((field << 3) | WIRE_BYTES, 0).#at
  }

  close(start: number): void {
    const length = this.#at - start
    if (length >= 0x80) {
      const extra = varintBytes(length) - 1
      this.#room(extra)
      this.#bytes.copyWithin(start + extra, start, this.#at)
      this.#at += extra
    }
    putVarint(this.#bytes, start - 1, length)
  }

  text(field: number, value: string): this {
    const start = this.#at
    this.#head((field << 3) | WIRE_BYTES, value.length).#room(value.length)
    if (!putAscii(this.#bytes, this.#at, value)) {
      this.#at = start
      return this.bytes(field, utf8(value))
    }
    this.#at += value.length
    return this
  }

  /** Bytes as they are, without tag and length. */
  raw(bytes: Uint8Array): this {
    this.#room(bytes.length)
    this.#bytes.set(bytes, this.#at)
    this.#at += bytes.length
    return this
  }

  /** Appends `bytes[start, end)`. For short ranges this is cheaper than creating a view. */
  copy(bytes: Uint8Array, start: number, end: number): this {
    if (end - start === bytes.length && bytes.length > 16) return this.raw(bytes)
    if (end - start > 64) return this.raw(bytes.subarray(start, end))
    this.#room(end - start)
    const into = this.#bytes
    let at = this.#at
    for (let i = start; i < end; i += 1) into[at++] = bytes[i] as number
    this.#at = at
    return this
  }

  /** The bytes written: a view, valid until the next write. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#at)
  }

  /** A copy of the bytes written. */
  done(): Uint8Array {
    return smallCopy(this.view())
  }

  /** Writes a tag and the number or length after it. */
  #head(tag: number, value: number): this {
    // Most tags and lengths have one byte.
    if (tag < 0x80 && value >= 0 && value < 0x80 && this.#at + 2 <= this.#bytes.length) {
      this.#bytes[this.#at++] = tag
      this.#bytes[this.#at++] = value
      return this
    }
    this.#room(TAG_BYTES_MAX + VARINT_BYTES_MAX)
    this.#at = putVarint(this.#bytes, putVarint(this.#bytes, this.#at, tag), value)
    return this
  }

  #room(length: number): void {
    if (this.#at + length <= this.#bytes.length) return
    const larger = new Uint8Array(Math.max(this.#at + length, this.#bytes.length * 2))
    larger.set(this.#bytes.subarray(0, this.#at))
    this.#bytes = larger
  }
}

/** Returns the end of the varint. */
export function putVarint(into: Uint8Array, start: number, value: number): number {
  if (!(value >= 0)) broken('a varint value is not negative', { value })
  let at = start
  let rest = value
  for (; rest > 0x7fff_ffff; rest = Math.floor(rest / 0x80)) into[at++] = (rest % 0x80) | 0x80
  for (; rest >= 0x80; rest >>>= 7) into[at++] = (rest & 0x7f) | 0x80
  into[at] = rest
  return at + 1
}

/** Writes the fields of a google.protobuf.Timestamp or Duration. `ms` is not negative. */
export function writeMillis(into: WireWriter, ms: number): WireWriter {
  const seconds = Math.floor(ms / 1000)
  const nanos = Math.floor(ms % 1000) * 1_000_000
  if (seconds !== 0) into.number(1, seconds)
  if (nanos !== 0) into.number(2, nanos)
  return into
}

/** A copy of the message in `bytes[start, end)` with only these fields, so that a decoder reads no other. */
export function onlyFields(
  fields: ReadonlySet<number>,
  bytes: Uint8Array,
  start: number,
  end: number,
): Uint8Array {
  const kept = new WireWriter()
  const reader = new WireReader(bytes, start, end)
  while (reader.next()) if (fields.has(reader.field)) kept.copy(bytes, reader.fieldStart, reader.valueEnd)
  return kept.view()
}
