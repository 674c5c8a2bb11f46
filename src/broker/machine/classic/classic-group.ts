/**
 * The state of a consumer group that a classic client has used: its protocol, members, subscriptions and queue locks.
 *
 * Row, under u32 group id: u8 version, u8 classic, list of members, list of subscriptions (`classic-codec.ts`), list of
 * locks: u32 queue, client id; in version 2 then a list of pop modes: u32 topic id, u32 share count, and a list of the
 * u32 ids of popped topics. Each list is sorted by its first field.
 */
import { BytesError, Reader, type Writer } from '../../../base/bytes.ts'
import { FLAG, list32 } from '../../../base/encoding/layout.ts'
import type { GroupId, QueueNumber, TopicId } from '../primitives.ts'
import { Row } from '../rows/rows.ts'
import { CLASSIC_POP_VERSION, ROW_VERSION, startKey, TABLE_CLASSIC_GROUP } from '../rows/tables.ts'
import { MEMBER, SUBSCRIPTIONS } from './classic-codec.ts'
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
  /** The topics whose stored mode is POP, each with its share count. The mode of all others is PULL. */
  readonly popModes: ReadonlyMap<TopicId, number>
  /** The topics whose positions are claims, as for gRPC consumers. Rule: the group reads them, and `isClassic` holds. */
  readonly popped: ReadonlySet<TopicId>
  /** Whether a member shares the group's offsets, which a broadcasting one does not. */
  readonly hasClusteringMembers: boolean
}

export class ClassicGroup extends Row implements ClassicGroupView {
  readonly groupId: GroupId
  isClassic = false
  members: readonly ClassicMember[] = []
  subscriptions: readonly ClassicSubscription[] = []
  readonly locks = new Map<QueueNumber, string>()
  readonly popModes = new Map<TopicId, number>()
  readonly popped = new Set<TopicId>()

  constructor(groupId: GroupId) {
    super()
    this.groupId = groupId
  }

  /** Throws `BytesError`. */
  static read(keyBytes: Uint8Array, valueBytes: Uint8Array): ClassicGroup {
    const key = new Reader(keyBytes, 2)
    const value = new Reader(valueBytes, 1)
    const row = new ClassicGroup(key.uint32())
    row.isClassic = FLAG.read(value)
    row.members = [...list32(MEMBER).read(value)]
    row.subscriptions = [...SUBSCRIPTIONS.read(value)]
    for (let left = value.uint32(); left > 0; left--) row.locks.set(value.uint32(), value.text16())
    if (valueBytes[0] === CLASSIC_POP_VERSION) {
      for (let left = value.uint32(); left > 0; left--) row.popModes.set(value.uint32(), value.uint32())
      for (let left = value.uint32(); left > 0; left--) row.popped.add(value.uint32())
    }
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
    if (!this.isClassic && this.popped.size > 0) faults.push('only classic consumers pop')
    return faults
  }

  override sizeHint(): number {
    const pops = 8 * (this.popModes.size + this.popped.size)
    return 28 + 128 * (this.members.length + this.subscriptions.length) + 64 * this.locks.size + pops
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_CLASSIC_GROUP).uint32(this.groupId)
  }

  override writeValue(into: Writer): void {
    const hasPops = this.popModes.size + this.popped.size > 0
    into.uint8(hasPops ? CLASSIC_POP_VERSION : ROW_VERSION)
    into.uint8(Number(this.isClassic)).uint32(this.members.length)
    for (const member of this.members) MEMBER.write(into, member)
    SUBSCRIPTIONS.write(into, this.subscriptions)
    into.uint32(this.locks.size)
    for (const [queue, clientId] of [...this.locks].sort(([one], [other]) => one - other)) {
      into.uint32(queue).text16(clientId)
    }
    if (!hasPops) return
    into.uint32(this.popModes.size)
    for (const [topicId, shareCount] of [...this.popModes].sort(([one], [other]) => one - other)) {
      into.uint32(topicId).uint32(shareCount)
    }
    into.uint32(this.popped.size)
    for (const topicId of [...this.popped].sort((one, other) => one - other)) into.uint32(topicId)
  }
}

function isAscending(names: readonly string[]): boolean {
  return names.every((name, at) => at === 0 || (names[at - 1] ?? '') < name)
}
