/**
 * Below `SUBSCRIPTIONS_LEVEL`: the names of topics that were deleted while a consumer group read them. When such a topic is
 * created again, the group starts at its first message.
 *
 * Deleted topics row: u8 version, u32 count, a name each, oldest first.
 */
import { BytesError, Reader, type Writer } from '../../../base/bytes.ts'
import { DELETED_TOPICS_PER_GROUP_MAX } from '../../../base/limits.ts'
import type { GroupId } from '../commands.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_DELETED_TOPICS } from '../rows/tables.ts'
import type { GroupView } from '../view.ts'

class DeletedTopicsRow extends Row {
  readonly groupId: GroupId
  /** Rule: not empty. */
  readonly names = new Set<string>()

  constructor(groupId: GroupId) {
    super()
    this.groupId = groupId
  }

  override sizeHint(): number {
    let bytes = 11
    for (const name of this.names) bytes += 2 + name.length
    return bytes
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_DELETED_TOPICS).uint32(this.groupId)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint32(this.names.size)
    for (const name of this.names) into.text16(name)
  }
}

/** The deleted topics of all groups. */
export class DeletedTopics {
  readonly #rows: RowTracker
  readonly #byGroup = new Map<GroupId, DeletedTopicsRow>()

  constructor(rows: RowTracker) {
    this.#rows = rows
  }

  /** Remembers a name. Beyond the limit, the group's oldest name is forgotten. */
  add(groupId: GroupId, name: string): void {
    const row = this.#byGroup.get(groupId) ?? new DeletedTopicsRow(groupId)
    this.#byGroup.set(groupId, row)
    row.names.add(name)
    const [oldest = name] = row.names
    if (row.names.size > DELETED_TOPICS_PER_GROUP_MAX) row.names.delete(oldest)
    this.#rows.touch(row)
  }

  /** Whether the group will start at the first message of a recreated topic with this name. */
  startsAtFirst({ id, start }: GroupView, name: string): boolean {
    return start.from !== 'time' && this.#byGroup.get(id)?.names.has(name) === true
  }

  forget(groupId: GroupId, name: string): void {
    const row = this.#byGroup.get(groupId)
    if (row?.names.delete(name) !== true) return
    if (row.names.size > 0) this.#rows.touch(row)
    else this.forgetGroup(groupId)
  }

  namesOf(groupId: GroupId): Iterable<string> {
    return this.#byGroup.get(groupId)?.names ?? []
  }

  hasGroup(groupId: GroupId): boolean {
    return this.#byGroup.has(groupId)
  }

  forgetGroup(groupId: GroupId): void {
    const row = this.#byGroup.get(groupId)
    if (row === undefined) return
    this.#byGroup.delete(groupId)
    this.#rows.expectKeysAgain()
    this.#rows.remove(row)
  }

  /** Loads a row. Throws `BytesError`. */
  restore(key: Uint8Array, value: Uint8Array): void {
    const keyReader = new Reader(key, 2)
    const row = new DeletedTopicsRow(keyReader.uint32())
    const reader = new Reader(value, 1)
    for (let left = reader.uint32(); left > 0; left--) row.names.add(reader.text16())
    keyReader.end()
    reader.end()
    if (row.names.size === 0) throw new BytesError('a list of deleted topics is empty')
    this.#byGroup.set(row.groupId, row)
    this.#rows.restore(row, key, value)
  }
}
