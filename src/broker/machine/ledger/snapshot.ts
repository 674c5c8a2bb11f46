/**
 * An application's snapshot of a ledger, complete or still being uploaded. Its chunks are the entries of a nameless
 * ledger, so the log floor, moves, backups and the quota treat them like any other entries.
 */
import type { Writer } from '../../../base/bytes.ts'
import { FLAG, struct, TEXT, U32, U64 } from '../../../base/encoding/layout.ts'
import { Row } from '../rows/rows.ts'
import { ROW_VERSION, startKey } from '../rows/tables.ts'
import type { LedgerId } from './commands.ts'
import { TABLE_LEDGER_SNAPSHOT } from './tables.ts'
import type { LedgerView, SnapshotView } from './view.ts'

/** The name of each ledger that holds chunks. No client can create or address it. */
export const CHUNKS_NAME = ''

export interface SnapshotFields {
  readonly ownerId: LedgerId
  readonly index: number
  readonly appendedAtMs: number
  readonly isComplete: boolean
  /** The CRC-32 of the chunks so far. */
  readonly checksum: number
  /** The log time of the newest chunk. */
  readonly savedAtMs: number
  /** When the lease of the uploader or of the readers ends, in time with a leader. The newest snapshot needs none. */
  readonly heldUntil: number
  /** The bound on `heldUntil` once a newer snapshot exists; 0 before. */
  readonly heldUntilMax: number
  readonly uploadId: string
}

/** The row's value after its version byte. */
export const SNAPSHOT_FIELDS = struct<SnapshotFields>({
  ownerId: U32,
  index: U64,
  appendedAtMs: U64,
  isComplete: FLAG,
  checksum: U32,
  savedAtMs: U64,
  heldUntil: U64,
  heldUntilMax: U64,
  uploadId: TEXT,
})

export class Snapshot extends Row implements SnapshotFields, SnapshotView {
  readonly chunks: LedgerView
  readonly ownerId: LedgerId
  readonly index: number
  readonly appendedAtMs: number
  readonly uploadId: string
  isComplete = false
  checksum = 0
  savedAtMs = 0
  heldUntil = 0
  heldUntilMax = 0

  constructor(
    chunks: LedgerView,
    fields: Pick<SnapshotFields, 'ownerId' | 'index' | 'appendedAtMs' | 'uploadId'>,
  ) {
    super()
    this.chunks = chunks
    this.ownerId = fields.ownerId
    this.index = fields.index
    this.appendedAtMs = fields.appendedAtMs
    this.uploadId = fields.uploadId
  }

  get bytes(): number {
    return this.chunks.bytes
  }

  override sizeHint(): number {
    return 64 + this.uploadId.length * 3
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_LEDGER_SNAPSHOT).uint32(this.chunks.id)
  }

  override writeValue(into: Writer): void {
    SNAPSHOT_FIELDS.write(into.uint8(ROW_VERSION), this)
  }
}
