/** Reads the `Status` at the start of a response of apache.rocketmq.v2, without decoding the rest. */
import { WireError, WireReader } from '../base/encoding/wire.ts'
import { GRPC_HEAD_BYTES } from './frames.ts'

/** Why a call failed. */
export interface Failure {
  /** A `Code` of apache.rocketmq.v2, or 0 if no status arrived. */
  readonly code: number
  readonly message: string
}

/** The generator decodes no headers, so it cannot name a gRPC status. */
export const NO_STATUS: Failure = { code: 0, message: 'a call ended with a gRPC error or a stream reset' }

/** Whether the gRPC message at `start` begins with `status { code: OK }`, which is `0a LENGTH 08 a0 9c 01`. */
export function isAccepted(bytes: Buffer, start: number, end: number): boolean {
  let at = start + GRPC_HEAD_BYTES
  if (end - at < 6 || bytes[at] !== 0x0a) return false
  at += (bytes[at + 1] ?? 0) < 128 ? 2 : 3
  return bytes[at] === 0x08 && bytes[at + 1] === 0xa0 && bytes[at + 2] === 0x9c && bytes[at + 3] === 0x01
}

/** The status in the first field of the gRPC message at `start`. The message may be incomplete after that field. */
export function statusAt(bytes: Buffer, start: number, end: number): Failure {
  const reader = new WireReader(bytes, Math.min(end, start + GRPC_HEAD_BYTES), end)
  let [code, message] = [0, '']
  try {
    if (!reader.next() || reader.field !== 1) return NO_STATUS
    reader.reset(reader.valueStart, reader.valueEnd)
    while (reader.next()) {
      const number: number = reader.field
      if (number === 1) code = reader.low
      if (number === 2) message = bytes.toString('utf8', reader.valueStart, reader.valueEnd)
    }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return { code: 0, message: `a response is malformed: ${error.message}` }
  }
  return { code, message }
}
