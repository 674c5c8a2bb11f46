/** Decompression of request messages (https://grpc.io/docs/guides/compression/). Responses are never compressed. */
import { gunzipSync, inflateSync } from 'node:zlib'
import { messageOf } from '../../base/errors.ts'
import { GrpcCode, GrpcFailure } from '../service.ts'
import { RequestRefused } from './request-refused.ts'

/** The value of `grpc-accept-encoding`. */
export const ACCEPTED_ENCODINGS = 'identity,deflate,gzip'

/**
 * Decompresses a message by the call's `grpc-encoding`, and stops as soon as the output exceeds `bytesMax`. Throws
 * `RequestRefused` for that, UNIMPLEMENTED for an unknown encoding, and INTERNAL for corrupt data or no encoding.
 */
export function inflate(message: Buffer, encoding: string | undefined, bytesMax: number): Buffer {
  if (encoding === undefined || encoding === 'identity') {
    throw new GrpcFailure(
      GrpcCode.INTERNAL,
      'a message is compressed, but grpc-encoding names no compression',
    )
  }
  if (encoding !== 'gzip' && encoding !== 'deflate') {
    throw new GrpcFailure(
      GrpcCode.UNIMPLEMENTED,
      `grpc-encoding ${encoding} is not one of ${ACCEPTED_ENCODINGS}`,
    )
  }
  try {
    return (encoding === 'gzip' ? gunzipSync : inflateSync)(message, { maxOutputLength: bytesMax })
  } catch (cause) {
    if (cause instanceof RangeError) {
      throw new RequestRefused('tooLarge', `a message is larger than ${bytesMax} bytes after decompression`)
    }
    throw new GrpcFailure(GrpcCode.INTERNAL, `a message is not valid ${encoding}: ${messageOf(cause)}`, {
      cause,
    })
  }
}
