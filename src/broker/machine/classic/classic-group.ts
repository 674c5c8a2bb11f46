/**
 * The state of a consumer group that a classic client has used: its protocol, members, subscriptions and queue locks.
 *
 * Row, under u32 group id: u8 version, u8 classic, list of members, list of subscriptions (`classic-codec.ts`), list of
 * locks: u32 queue, client id. Each list is sorted by its first field.
 */
import { BytesError, Reader, type Writer } from '../../../base/bytes.ts'
import type { GroupId, QueueNumber } from '../primitives.ts'
import { Row } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_CLASSIC_GROUP } from '../rows/tables.ts'
import {
  readBoolean,
  readList,
  readMember,
  readSubscription,
  writeMember,
  writeSubscription,
} from './classic-codec.ts'
import type { ClassicMember, ClassicSubscription } from './classic-commands.ts'

/** Limits of one group. `apply` enforces them, so a change needs a format level. */
export const CLASSIC_MEMBERS_MAX = 1_024
export const CLASSIC_SUBSCRIPTIONS_MAX = 1_024
export const CLASSIC_LOCKS_MAX = 4_096
/** The total length of a group's filter expressions, in UTF-16 code units. */
export const CLASSIC_EXPRESSIONS_LENGTH_MAX = 256 * 1024

export interface ClassicGroupView {
  /** Classic consumers own the group's positions. Otherwise gRPC consumers do. */
  readonly isClassic: boolean
  /** Sorted by client id. */
  readonly members: readonly ClassicMember[]
  /** Sorted by topic. */
  readonly subscriptions: readonly ClassicSubscription[]
  /** The client id of each holder. A lock can outlive its queue until its lease expires. */
  readonly locks: ReadonlyMap<QueueNumber, string>
  /** Whether a member shares the group's offsets, which a broadcasting one does not. */
  readonly hasClusteringMembers: boolean
}

export class ClassicGroup extends Row implements ClassicGroupView {
  readonly groupId: GroupId
  isClassic = false
  members: readonly ClassicMember[] = []
  subscriptions: readonly ClassicSubscription[] = []
  readonly locks = new Map<QueueNumber, string>()

  constructor(groupId: GroupId) {
    super()
    this.groupId = groupId
  }

  /** Throws `BytesError`. */
  static read(keyBytes: Uint8Array, valueBytes: Uint8Array): ClassicGroup {
    const key = new Reader(keyBytes, 2)
    const value = new Reader(valueBytes, 1)
    const row = new ClassicGroup(key.uint32())
    row.isClassic = readBoolean(value)
    row.members = readList(value, readMember)
    row.subscriptions = readList(value, readSubscription)
    readList(value, () => row.locks.set(value.uint32(), value.text16()))
    key.end()
    value.end()
    const [fault] = row.faults()
    if (fault !== undefined) throw new BytesError(`a classic group violates an invariant: ${fault}`)
    return row
  }

  get hasClusteringMembers(): boolean {
    return this.members.some(({ isBroadcasting }) => !isBroadcasting)
  }

  /** Violated invariants, as sentences. */
  faults(): string[] {
    const faults: string[] = []
    if (!isAscending(this.members.map(({ clientId }) => clientId))) faults.push('members are sorted')
    if (!isAscending(this.subscriptions.map(({ topic }) => topic))) faults.push('subscriptions are sorted')
    if ([...this.locks.values()].includes('')) faults.push('a lock has a holder')
    return faults
  }

  override sizeHint(): number {
    return 20 + 128 * (this.members.length + this.subscriptions.length) + 64 * this.locks.size
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_CLASSIC_GROUP).uint32(this.groupId)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint8(Number(this.isClassic)).uint32(this.members.length)
    for (const member of this.members) writeMember(into, member)
    into.uint32(this.subscriptions.length)
    for (const subscription of this.subscriptions) writeSubscription(into, subscription)
    into.uint32(this.locks.size)
    for (const [queue, clientId] of [...this.locks].sort(([one], [other]) => one - other)) {
      into.uint32(queue).text16(clientId)
    }
  }
}

function isAscending(names: readonly string[]): boolean {
  return names.every((name, at) => at === 0 || (names[at - 1] ?? '') < name)
}
