/**
 * The reader of every decoded message. The library's own refuses a tag or a length of more than five bytes. A producer
 * may pad a varint to any length, and its message is stored as it came.
 */
import protobuf from 'protobufjs8/light.js'

export class VarintReader extends protobuf.BufferReader {
  override tag(): number {
    return this.uint32()
  }

  override size(): number {
    return this.uint32()
  }

  override uint32(): number {
    let value = 0
    for (let shift = 0; shift < 64 && this.pos < this.len; shift += 7) {
      const byte = this.buf[this.pos++] as number
      if (shift < 32) value |= (byte & 0x7f) << shift
      if (byte < 0x80) return value >>> 0
    }
    throw new RangeError('a varint does not end')
  }
}
