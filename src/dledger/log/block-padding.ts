/**
 * Pads the body of a large entry with zeros, so that its record ends on a disk block boundary. Positions are equal on
 * all members, so each can write such records with direct I/O (store/direct-writer.ts). Pure.
 *
 * The padding is inside the record, because recovery could not distinguish padding at the end of a file from a lost
 * write. It costs 2 KiB on average and one copy. A large entry after an unpadded one does not start on a boundary, so a
 * group that mixes ledgers and messages gains little.
 */
import { BLOCK_BYTES } from '../../base/limits.ts'
import type { EncodedCommand } from '../replication/proposals.ts'
import { RECORD_HEADER_BYTES } from './files/record-codec.ts'

/** Smaller bodies are not padded, which keeps the padding below an eighth of the body. */
const PADDED_BYTES_MIN = 8 * BLOCK_BYTES
const ZEROS = new Uint8Array(BLOCK_BYTES)

/** Pads the body for a record at `position`. If the record is placed elsewhere, the padding is merely wasted. */
export function paddedToBlock(body: EncodedCommand, position: number): EncodedCommand {
  const over = (position + RECORD_HEADER_BYTES + body.size) % BLOCK_BYTES
  if (over === 0 || body.size < PADDED_BYTES_MIN) return body
  return { size: body.size + BLOCK_BYTES - over, chunks: [...body.chunks, ZEROS.subarray(over)] }
}
