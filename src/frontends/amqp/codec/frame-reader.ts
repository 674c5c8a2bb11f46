/**
 * Cuts a byte stream into protocol headers and frames. Pure.
 *
 *   header: "AMQP", u8 protocol id, u8 major, u8 minor, u8 revision
 *   frame:  u32 size, u8 offset of the body in words, u8 type, u16 channel, extended header, body
 */
import { uint32At } from '../../../base/bytes.ts'
import { FrameBuffer } from '../../../base/memory/frame-buffer.ts'
import { ProtocolFault } from './performatives.ts'

export const FRAME_HEAD_BYTES = 8
export const FRAME_TYPE = { amqp: 0, sasl: 1 } as const
export const PROTOCOL_HEADER = {
  amqp: Uint8Array.of(0x41, 0x4d, 0x51, 0x50, 0, 1, 0, 0),
  sasl: Uint8Array.of(0x41, 0x4d, 0x51, 0x50, 3, 1, 0, 0),
} as const

export interface Frame {
  readonly isSasl: boolean
  readonly channel: number
  /** A view that is never overwritten. It is empty in a heartbeat. */
  readonly body: Uint8Array
}

export class FrameReader extends FrameBuffer {
  constructor() {
    super(FRAME_HEAD_BYTES)
  }

  /** The next eight bytes as a protocol header, once they have arrived. */
  header(): 'amqp' | 'sasl' | 'unsupported' | undefined {
    const { bytes, start } = this
    if (this.end - start < FRAME_HEAD_BYTES) return this.need(FRAME_HEAD_BYTES)
    this.consume(FRAME_HEAD_BYTES)
    const matches = (header: Uint8Array): boolean => header.every((byte, at) => byte === bytes[start + at])
    if (matches(PROTOCOL_HEADER.amqp)) return 'amqp'
    return matches(PROTOCOL_HEADER.sasl) ? 'sasl' : 'unsupported'
  }

  /** The next complete frame. Throws `ProtocolFault` as soon as its head is invalid or its size exceeds `bytesMax`. */
  next(bytesMax: number): Frame | undefined {
    const { bytes, start } = this
    if (this.end - start < this.neededBytes) return this.need(this.neededBytes)
    const size = uint32At(bytes, start)
    const bodyOffset = 4 * (bytes[start + 4] as number)
    const type = bytes[start + 5] as number
    if (size > bytesMax) throw framingError(`a frame has ${size} bytes, at most ${bytesMax} are allowed`)
    if (bodyOffset < FRAME_HEAD_BYTES || bodyOffset > size)
      throw framingError('a frame has an invalid size or data offset')
    if (type > FRAME_TYPE.sasl) throw framingError(`unknown frame type ${type}`)
    if (start + size > this.end) return this.need(size)
    this.consume(size)
    return {
      isSasl: type === FRAME_TYPE.sasl,
      channel: uint32At(bytes, start + 4) & 0xffff,
      body: bytes.subarray(start + bodyOffset, start + size),
    }
  }
}

function framingError(description: string): ProtocolFault {
  return new ProtocolFault('amqp:connection:framing-error', description)
}
