/** Encodes a peer frame whose CRC covers the whole body. */
import { crc32 } from '../../src/base/crc32.ts'
import { FRAME_HEADER_BYTES, writeFrameHeader } from '../../src/dledger/peers/frame-codec.ts'

export function frameOf(kind: number, link: number, body: Uint8Array): Uint8Array {
  const frame = new Uint8Array(FRAME_HEADER_BYTES + body.length)
  const bodyBytes = body.length
  writeFrameHeader(frame, 0, { kind, link, bodyBytes, coveredBytes: bodyBytes, bodyCrc: crc32(body) })
  frame.set(body, FRAME_HEADER_BYTES)
  return frame
}
