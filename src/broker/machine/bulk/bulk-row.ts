/**
 * The row of the running bulk operation. It exists only while one runs.
 *
 * Bulk operation row: u8 version, u64 index of the entry that started it, the command with its header.
 */
import type { LogIndex } from '../../../base/brand.ts'
import { type Writer } from '../../../base/bytes.ts'
import type { DeleteGroup, DeleteTopic, LeaveTopic } from '../commands.ts'
import type { ResetOffsets } from '../consume/consume-commands.ts'
import { Row } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_BULK_OPERATION } from '../rows/tables.ts'

/** The commands that are declared with `isBulk`. */
export type BulkCommand = DeleteTopic | DeleteGroup | LeaveTopic | ResetOffsets

export class BulkOperation extends Row {
  readonly index: LogIndex
  readonly command: BulkCommand
  /** The encoded command. */
  readonly bytes: Uint8Array

  constructor(index: LogIndex, command: BulkCommand, bytes: Uint8Array) {
    super()
    this.index = index
    this.command = command
    this.bytes = bytes
  }

  override sizeHint(): number {
    return 11 + this.bytes.byteLength
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_BULK_OPERATION)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint64(this.index).raw(this.bytes)
  }
}
