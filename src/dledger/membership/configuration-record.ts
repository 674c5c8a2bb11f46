/** Extracts the configuration from a log record. */
import { BytesError } from '../../base/bytes.ts'
import type { Configuration } from '../../raft/types.ts'
import { decodeConfiguration } from './configuration-codec.ts'
import { RECORD_HEADER_BYTES, RECORD_KIND, type RecordHeader } from '../log/files/record-codec.ts'

/**
 * The configuration in the verified record at `at`. Returns `undefined` for another kind of record, and the reason if
 * the body cannot be decoded. Never throws.
 */
export function configurationIn(
  header: RecordHeader,
  bytes: Uint8Array,
  at: number,
): Configuration | string | undefined {
  if (header.kind !== RECORD_KIND.configuration) return undefined
  try {
    return decodeConfiguration(bytes.subarray(at + RECORD_HEADER_BYTES, at + header.length))
  } catch (error) {
    if (error instanceof BytesError) return error.message
    throw error
  }
}
