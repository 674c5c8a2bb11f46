/**
 * Finds the field boundaries of a protobuf message without decoding it. Only for the hot path, where messages are
 * sliced and concatenated unchanged; everything else uses the codec of `src/rpc`.
 * Source: protobuf wire format (tag = field << 3 | wire type). The deprecated group encoding is refused.
 *
 * Pure.
 */

/** A number in groups of seven bits. */
export const WIRE_VARINT = 0
/** Length-delimited: strings, bytes and nested messages. */
export const WIRE_BYTES = 2
export const WIRE_FIXED64 = 1
export const WIRE_FIXED32 = 5

const TWO_32 = 0x1_0000_0000

/** A client sent bytes that are not a valid protobuf message. */
export class WireError extends Error {
  constructor(message: string) {
    super(message)
    this.name = 'WireError'
  }
}

/** A cursor over the fields in `bytes[start, end)`. It never reads outside these bounds. */
export class WireReader {
  readonly #bytes: Uint8Array
  #end: number
  #at: number
  /** The number of the current field. */
  field = 0
  wireType = 0
  /** Where the field's tag starts. */
  fieldStart = 0
  /** Where its value starts and ends; for a length-delimited field the content without the length. */
  valueStart = 0
  valueEnd = 0
  /** The value of a varint field: its low and high 32 bits, unsigned. */
  low = 0
  high = 0

  constructor(bytes: Uint8Array, start = 0, end = bytes.length) {
    this.#bytes = bytes
    this.#at = start
    this.#end = end
  }

  /** Starts again with other bounds in the same bytes. */
  reset(start: number, end: number): void {
    this.#at = start
    this.#end = end
  }

  /** Advances to the next field; `false` at the end. Throws `WireError` for malformed bytes. */
  next(): boolean {
    const bytes = this.#bytes
    const end = this.#end
    let at = this.#at
    if (at === end) return false
    this.fieldStart = at
    // Most tags, lengths and numbers have one byte.
    let tag = bytes[at] as number
    if (at < end && tag < 0x80) at += 1
    else {
      at = this.#varint(at)
      tag = this.high === 0 ? this.low | 0 : 0
    }
    const wireType = tag & 7
    this.field = tag >>> 3
    this.wireType = wireType
    if (tag === wireType) throw new WireError('a field number is out of range')
    this.valueStart = at
    if (wireType === WIRE_BYTES || wireType === WIRE_VARINT) {
      if (at < end && (bytes[at] as number) < 0x80) {
        this.low = bytes[at++] as number
        this.high = 0
      } else at = this.#varint(at)
      if (wireType === WIRE_BYTES) {
        if (this.high !== 0 || this.low > end - at) throw new WireError('a field ends outside its message')
        this.valueStart = at
        at += this.low | 0
      }
    } else {
      this.low = tag >>> 0
      this.high = 0
      at = this.#fixed(at, wireType)
    }
    this.#at = this.valueEnd = at
    return true
  }

  /** Advances to the next item when the bounds enclose a packed repeated field; `false` at the end. */
  nextPacked(wireType: number): boolean {
    if (this.#at === this.#end) return false
    this.valueStart = this.#at
    this.#at = wireType === WIRE_VARINT ? this.#varint(this.#at) : this.#fixed(this.#at, wireType)
    this.valueEnd = this.#at
    return true
  }

  /** The varint value as a signed 64-bit number; exact within ±2^53. */
  signed(): number {
    return (this.high | 0) * TWO_32 + this.low
  }

  /** Returns the end of the fixed-size value at `start`. */
  #fixed(start: number, wireType: number): number {
    if (wireType !== WIRE_FIXED64 && wireType !== WIRE_FIXED32) throw new WireError('a wire type is unknown')
    const end = start + (wireType === WIRE_FIXED64 ? 8 : 4)
    if (end > this.#end) throw new WireError('a field ends outside its message')
    return end
  }

  /** Reads the varint at `start` into `low` and `high`, and returns its end. */
  #varint(start: number): number {
    const bytes = this.#bytes
    const end = this.#end
    let at = start
    let low = 0
    let high = 0
    for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      if (shift > 63) throw new WireError('a number is longer than ten bytes')
      if (at >= end) throw new WireError('a number ends outside its message')
      byte = bytes[at++] as number
      const bits = byte & 0x7f
      if (shift <= 28) low |= bits << shift
      if (shift >= 28) high |= shift === 28 ? bits >>> 4 : bits << (shift - 32)
    }
    this.low = low >>> 0
    this.high = high >>> 0
    return at
  }
}

/** Whether `bytes[start, end)` is well-formed UTF-8: every official client refuses a string that is not. */
export function isUtf8(bytes: Uint8Array, start: number, end: number): boolean {
  let at = start
  while (at < end) {
    const byte = bytes[at] as number
    if (byte < 0x80) {
      at += 1
      continue
    }
    const more = byte >= 0xc2 && byte < 0xe0 ? 1 : byte >= 0xe0 && byte < 0xf0 ? 2 : 3
    if (byte < 0xc2 || byte > 0xf4 || at + more >= end) return false
    const second = bytes[at + 1] as number
    const secondMin = byte === 0xe0 ? 0xa0 : byte === 0xf0 ? 0x90 : 0x80
    const secondMax = byte === 0xed ? 0x9f : byte === 0xf4 ? 0x8f : 0xbf
    if (second < secondMin || second > secondMax) return false
    for (let i = 2; i <= more; i += 1) if (((bytes[at + i] as number) & 0xc0) !== 0x80) return false
    at += more + 1
  }
  return true
}

/** A Timestamp as milliseconds since 1970. */
export function timestampMs(bytes: Uint8Array, start: number, end: number): number {
  const reader = new WireReader(bytes, start, end)
  let ms = 0
  while (reader.next()) {
    if (reader.wireType !== WIRE_VARINT) continue
    if (reader.field === 1) ms += reader.signed() * 1000
    else if (reader.field === 2) ms += Math.floor(reader.low / 1_000_000)
  }
  return ms
}
