/**
 * Zeros behind the body of a large entry, so that its record ends with a block of the disk. Positions are the same on all
 * members, so each of them can write such records past its page cache (store/direct-writer.ts). Pure.
 */
import { BLOCK_BYTES } from '../../base/limits.ts'
import type { EncodedCommand } from '../replication/proposals.ts'
import { RECORD_HEADER_BYTES } from './files/record-codec.ts'

/** A smaller body is left as it is: the zeros are less than an eighth of any. */
const PADDED_BYTES_MIN = 8 * BLOCK_BYTES
const ZEROS = new Uint8Array(BLOCK_BYTES)

/** The body for a record that will stand at `position`. If it comes to stand elsewhere, only the zeros are in vain. */
export function paddedToBlock(body: EncodedCommand, position: number): EncodedCommand {
  const over = (position + RECORD_HEADER_BYTES + body.size) % BLOCK_BYTES
  if (over === 0 || body.size < PADDED_BYTES_MIN) return body
  return { size: body.size + BLOCK_BYTES - over, chunks: [...body.chunks, ZEROS.subarray(over)] }
}
