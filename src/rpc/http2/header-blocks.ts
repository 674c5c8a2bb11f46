/** Reassembles header blocks from a HEADERS frame and its CONTINUATION frames (RFC 9113 section 6.2). */
import { ConnectionError, Flag, Http2Code } from './protocol.ts'

/** A compressed block is at most this long. */
const BLOCK_BYTES_MAX = 64 * 1024
/** Limits the frames of one block, because each costs more memory than its bytes (CVE-2024-27316). */
const PARTS_MAX = 16
const PRIORITY_BYTES = 5

/** A complete block. `bytes` may be a view that must not be retained. */
export interface WholeBlock {
  readonly streamId: number
  readonly endsStream: boolean
  readonly bytes: Buffer
  /** Whether its priority field makes the stream depend on itself. */
  readonly dependsOnItself: boolean
}

interface OpenBlock extends Omit<WholeBlock, 'bytes'> {
  readonly parts: Buffer[]
  bytes: number
}

export class HeaderBlocks {
  #open: OpenBlock | undefined

  /** The stream whose block is incomplete. No other frame is allowed on the connection meanwhile. */
  get openStreamId(): number | undefined {
    return this.#open?.streamId
  }

  /** Consumes a HEADERS payload. Throws `ConnectionError`. */
  begin(flags: number, streamId: number, payload: Buffer): WholeBlock | undefined {
    let start = 0
    let end = payload.length
    if ((flags & Flag.padded) !== 0) {
      if (end < 1) throw new ConnectionError(Http2Code.frameSizeError, 'HEADERS without room for padding')
      start = 1
      end -= payload[0] as number
    }
    const hasPriority = (flags & Flag.priority) !== 0
    const dependsOnItself = hasPriority && isDependent(payload, start, streamId)
    if (hasPriority) start += PRIORITY_BYTES
    if (start > end) throw new ConnectionError(Http2Code.protocolError, 'more padding than frame')
    const endsStream = (flags & Flag.endStream) !== 0
    const bytes = end - start === payload.length ? payload : payload.subarray(start, end)
    if ((flags & Flag.endHeaders) !== 0) return { streamId, endsStream, bytes, dependsOnItself }
    // Copied, because the payload must not be retained.
    this.#open = {
      streamId,
      endsStream,
      dependsOnItself,
      parts: [Buffer.from(bytes)],
      bytes: bytes.length,
    }
    return undefined
  }

  /** Consumes a CONTINUATION payload of the open block. Throws `ConnectionError`. */
  continue(flags: number, payload: Buffer): WholeBlock | undefined {
    const open = this.#open
    if (open === undefined) throw new ConnectionError(Http2Code.protocolError, 'CONTINUATION of nothing')
    open.parts.push(Buffer.from(payload))
    open.bytes += payload.length
    if (open.bytes > BLOCK_BYTES_MAX || open.parts.length > PARTS_MAX) {
      throw new ConnectionError(Http2Code.enhanceYourCalm, 'a header block is too large')
    }
    if ((flags & Flag.endHeaders) === 0) return undefined
    this.#open = undefined
    return { ...open, bytes: Buffer.concat(open.parts) }
  }
}

function isDependent(payload: Buffer, start: number, streamId: number): boolean {
  if (payload.length < start + PRIORITY_BYTES) {
    throw new ConnectionError(Http2Code.frameSizeError, 'HEADERS without room for its priority')
  }
  return (payload.readUInt32BE(start) & 0x7fff_ffff) === streamId
}
