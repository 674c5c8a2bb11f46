/** Stateless validation of frames (RFC 9113 section 6). Violations throw `ConnectionError`. */
import { ConnectionError, Flag, FrameType, Http2Code } from './protocol.ts'

/** The payload size of each fixed-size frame type. */
const SIZES: ReadonlyMap<number, number> = new Map([
  [FrameType.ping, 8],
  [FrameType.windowUpdate, 4],
  [FrameType.resetStream, 4],
])
const OF_CONNECTION: readonly number[] = [FrameType.settings, FrameType.ping, FrameType.goAway]
const OF_STREAM: readonly number[] = [FrameType.headers, FrameType.priority]

/** Checks a frame other than DATA. */
export function checkFrame(type: number, flags: number, streamId: number, payload: Buffer): void {
  if (OF_CONNECTION.includes(type) && streamId !== 0)
    protocolError('a frame of the connection names a stream')
  if (OF_STREAM.includes(type) && streamId === 0) protocolError('a frame of a stream names none')
  const size = SIZES.get(type)
  if (size !== undefined && payload.length !== size) frameSizeError(`a frame has ${size} bytes`)
  if (type === FrameType.settings && (flags & Flag.ack) !== 0 && payload.length > 0) {
    frameSizeError('an answer with settings')
  }
}

/** Reads a 31-bit number at the start of a payload, which must have at least four bytes. */
export function uint31(payload: Buffer): number {
  return payload.readUInt32BE(0) & 0x7fff_ffff
}

export function protocolError(message: string): never {
  throw new ConnectionError(Http2Code.protocolError, message)
}

function frameSizeError(message: string): never {
  throw new ConnectionError(Http2Code.frameSizeError, message)
}

/** Ends the connection because a window was exceeded or has overflowed. */
export function flowControlError(message: string): never {
  throw new ConnectionError(Http2Code.flowControlError, message)
}

/** Ends the connection of a client that has exceeded a rate limit. */
export function tooBusy(message: string): never {
  throw new ConnectionError(Http2Code.enhanceYourCalm, message)
}
