/**
 * Decompresses a body for a consumer whose protocol cannot name the algorithm. The log holds bodies as they were sent.
 * Nothing here throws: a body that is corrupt or too large is delivered as it is, so that it cannot block its queue.
 */
import { unzipSync } from 'node:zlib'
import { MESSAGE_BODY_BYTES_MAX } from '../../base/limits.ts'

/** A producer with default settings checks this limit before it compresses. */
export const DECODED_BODY_BYTES_MAX = MESSAGE_BODY_BYTES_MAX

/** The property that names the algorithm of a body that is delivered compressed. */
export const ENCODED_BODY_PROPERTY = 'DLEDGER_BODY_ENCODING'

/** Takes gzip and zlib, since gRPC clients label both GZIP. `undefined` if the body is corrupt or too large. */
export function gunzipBody(body: Uint8Array): Uint8Array | undefined {
  try {
    return unzipSync(body, { maxOutputLength: DECODED_BODY_BYTES_MAX })
  } catch {
    return undefined
  }
}
