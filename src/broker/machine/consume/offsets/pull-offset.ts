/**
 * A client-managed offset of a group in a queue (`UpdateOffset`). It is independent of the group's cursor: a group
 * either pulls or receives, and neither moves the other's offset, unless classic consumers own the group
 * (`classic/positions.ts`).
 *
 * Pull offset row: u8 version, u64 offset, u64 stored at; in version 2 then u8 stage of a reset (0 pending, 1 pulled).
 */
import type { Millis, QueueOffset } from '../../../../base/brand.ts'
import type { Writer } from '../../../../base/bytes.ts'
import type { GroupId, QueueNumber } from '../../commands.ts'
import { Row } from '../../rows/rows.ts'
import { PULL_OFFSET_RESET_VERSION, ROW_VERSION, startKey, TABLE_PULL_OFFSET } from '../../rows/tables.ts'
import type { PullOffsetView } from '../../view.ts'

export const RESET_STAGES = ['pending', 'pulled'] as const

export class PullOffset extends Row implements PullOffsetView {
  readonly groupId: GroupId
  readonly queue: QueueNumber
  /** Rule: at most the queue's next offset. It may be below the minimum: retention does not wait for it. */
  offset: QueueOffset
  storedAt: Millis
  reset: PullOffsetView['reset'] = undefined

  constructor(groupId: GroupId, queue: QueueNumber, offset: QueueOffset, storedAt: Millis) {
    super()
    this.groupId = groupId
    this.queue = queue
    this.offset = offset
    this.storedAt = storedAt
  }

  override sizeHint(): number {
    return 27
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_PULL_OFFSET).uint32(this.groupId).uint32(this.queue)
  }

  override writeValue(into: Writer): void {
    into.uint8(this.reset === undefined ? ROW_VERSION : PULL_OFFSET_RESET_VERSION)
    into.uint64(this.offset).uint64(this.storedAt)
    if (this.reset !== undefined) into.uint8(RESET_STAGES.indexOf(this.reset))
  }
}
