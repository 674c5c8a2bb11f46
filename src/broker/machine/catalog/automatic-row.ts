/**
 * The mark of an automatic consumer group (`automatic-groups.ts`).
 *
 * Row, under u32 group id: u8 version, u64 `MachineState.timeWithLeader` at the last use.
 */
import type { Millis } from '../../../base/brand.ts'
import type { Writer } from '../../../base/bytes.ts'
import type { GroupId } from '../primitives.ts'
import { Row } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_AUTOMATIC_GROUP } from '../rows/tables.ts'

export class AutomaticGroup extends Row {
  readonly groupId: GroupId
  usedAt: Millis

  constructor(groupId: GroupId, usedAt: Millis) {
    super()
    this.groupId = groupId
    this.usedAt = usedAt
  }

  override sizeHint(): number {
    return 15
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_AUTOMATIC_GROUP).uint32(this.groupId)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint64(this.usedAt)
  }
}
