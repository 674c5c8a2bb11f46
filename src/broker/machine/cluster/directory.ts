/**
 * The broker groups of the cluster, one row each.
 *
 * Key: the name. Value: u8 version, then the fields of `setBrokerGroup` after the name (`cluster-codec.ts`).
 */
import {
  BROKER_GROUPS_MAX,
  type GroupDirectory,
  type KnownGroup,
} from '../../../base/cluster/broker-groups.ts'
import { Reader, type Writer } from '../../../base/bytes.ts'
import { implied } from '../../../base/encoding/layout.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_BROKER_GROUP } from '../rows/tables.ts'
import { groupRecord } from './cluster-codec.ts'

/** The read-only view of the directory. */
export interface DirectoryView extends GroupDirectory {
  /** This group's own record; `undefined` until it is recorded. */
  readonly own: KnownGroup | undefined
}

class GroupRow extends Row {
  group: KnownGroup
  isOwn = false

  constructor(group: KnownGroup) {
    super()
    this.group = group
  }

  override sizeHint(): number {
    return 128 + 96 * this.group.members.length
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_BROKER_GROUP).text16(this.group.name)
  }

  override writeValue(into: Writer): void {
    groupRecord(implied(this.group.name)).write(into.uint8(ROW_VERSION), this)
  }
}

/** Rule: at most one row is marked `isOwn`. */
export class Directory implements DirectoryView {
  readonly #tracker: RowTracker
  readonly #rows = new Map<string, GroupRow>()
  /** In name order on every member. A change replaces the map, so a reader can keep it across an `await`. */
  groups: ReadonlyMap<string, KnownGroup> = new Map()
  own: KnownGroup | undefined
  version = 0

  constructor(tracker: RowTracker) {
    this.#tracker = tracker
  }

  /** Adds a group or replaces the one with its name. */
  put(group: KnownGroup, isOwn: boolean): void {
    this.#tracker.touch(this.#place(group, isOwn))
  }

  delete(name: string): void {
    const row = this.#rows.get(name)
    if (row === undefined) return
    this.#rows.delete(name)
    this.#tracker.expectKeysAgain()
    this.#tracker.remove(row)
    this.#publish()
  }

  /** Loads a row. Throws `BytesError`. */
  restore(key: Uint8Array, value: Uint8Array): void {
    const [keyReader, reader] = [new Reader(key, 2), new Reader(value, 1)]
    const { group, isOwn } = groupRecord(implied(keyReader.text16())).read(reader)
    keyReader.end()
    reader.end()
    this.#tracker.restore(this.#place(group, isOwn), key, value)
  }

  /** Violated invariants, as sentences. */
  faults(): string[] {
    const faults: string[] = []
    if ([...this.#rows.values()].filter((row) => row.isOwn).length > 1) {
      faults.push('at most one broker group is the local one')
    }
    if (this.#rows.size > BROKER_GROUPS_MAX) faults.push('broker groups are within their limit')
    return faults
  }

  #place(group: KnownGroup, isOwn: boolean): GroupRow {
    const row = this.#rows.get(group.name) ?? new GroupRow(group)
    row.group = group
    row.isOwn = isOwn
    this.#rows.set(group.name, row)
    this.#publish()
    return row
  }

  #publish(): void {
    const rows = [...this.#rows.values()].sort((a, b) => (a.group.name < b.group.name ? -1 : 1))
    this.groups = new Map(rows.map(({ group }) => [group.name, group]))
    this.own = rows.find((row) => row.isOwn)?.group
    this.version++
  }
}
