/** Cuts a byte stream into packets. Pure. */
import { FrameBuffer } from '../../../base/memory/frame-buffer.ts'
import { ProtocolFault } from './packets.ts'

/** The largest fixed header: the type byte and four bytes of Remaining Length. */
const HEAD_BYTES_MAX = 5
const PACKET_BYTES_MIN = 2

export interface Frame {
  readonly first: number
  /** A view that is never overwritten. */
  readonly body: Uint8Array
}

export class FrameReader extends FrameBuffer {
  constructor() {
    super(PACKET_BYTES_MIN)
  }

  /** The first byte of the next packet, if it has arrived. */
  get first(): number | undefined {
    return this.bytes[this.start]
  }

  /** The next complete packet. Throws `ProtocolFault` as soon as its length is known to exceed `bytesMax`. */
  next(bytesMax: number): Frame | undefined {
    const bytes = this.bytes
    const start = this.start
    if (this.end - start < this.neededBytes) return this.need(this.neededBytes)
    let at = start + 1
    let length = 0
    for (let byte = 0x80, scale = 1; byte >= 0x80; scale *= 0x80) {
      if (at - start === HEAD_BYTES_MAX)
        throw new ProtocolFault('malformed', 'a packet length has at most four bytes')
      if (at === this.end) return this.need(at - start + 1)
      byte = bytes[at++] as number
      length += (byte & 0x7f) * scale
    }
    const size = at - start + length
    if (size > bytesMax)
      throw new ProtocolFault('packetTooLarge', `a packet has ${size} bytes, at most ${bytesMax} are allowed`)
    if (start + size > this.end) return this.need(size)
    this.consume(size)
    return { first: bytes[start] as number, body: bytes.subarray(at, start + size) }
  }
}
