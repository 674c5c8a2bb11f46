/**
 * The consumer groups: their settings, the topics that each one reads, and its position in each of their queues.
 *
 * Group row: u8 version, u8 start, u16 has start times, u32 attempts max, u64 start time, u64 created at, name,
 * u32 count of topics, u32 topic id each; in version 2 then order and back-off (`group-policy.ts`), in version 3 also
 * attributes, in version 4 also tagged ones. Start times come last: a u64 for each topic, 0 for one without.
 */
import type { Millis } from '../../../base/brand.ts'
import type { Writer } from '../../../base/bytes.ts'
import { GroupSubscriptions } from '../subscription/subscriptions.ts'
import type { AutomaticGroup } from './automatic-row.ts'
import { START_KINDS } from './catalog-codec.ts'
import type { GroupId, QueueNumber, StartPolicy, TopicId } from '../commands.ts'
import type { Claim, Consumer } from '../consume/consumer.ts'
import {
  type GroupPolicy,
  hasAttributes,
  hasTaggedAttributes,
  isPlainPolicy,
  writeOrder,
} from './group-policy.ts'
import { LaneSet } from '../fifo/lane.ts'
import type { PullOffset } from '../consume/offsets/pull-offset.ts'
import { RecentRate } from './recent-rate.ts'
import { Row } from '../rows/rows.ts'
import {
  GROUP_ATTRIBUTES_VERSION,
  GROUP_POLICY_VERSION,
  GROUP_TAGGED_VERSION,
  ROW_VERSION,
  startKey,
  TABLE_GROUP,
} from '../rows/tables.ts'
import type { GroupView } from '../view.ts'
import type { ClassicGroup } from '../classic/classic-group.ts'
import { EndedCounts } from '../consume/ended-counts.ts'

export class Group extends Row implements GroupView {
  readonly id: GroupId
  readonly name: string
  readonly start: StartPolicy
  policy: GroupPolicy
  createdAt: Millis
  readonly subscriptions = new GroupSubscriptions()
  topics: TopicId[] = []
  /** Rule: every key is in `topics`, and every value is above 0. */
  readonly startTimes = new Map<TopicId, Millis>()
  /** Messages in flight in all queues. Derived. */
  inFlight = 0
  readonly consumed = new RecentRate()
  readonly ended: EndedCounts
  /** The group's position in each queue of its topics. */
  readonly consumers = new Map<QueueNumber, Consumer>()
  /** Maps a source topic to the group's retry topic for it. Derived from topic names on loading. */
  readonly retryTopics = new Map<TopicId, TopicId>()
  /** The client-managed offsets. */
  readonly pullOffsets = new Map<QueueNumber, PullOffset>()
  classic: ClassicGroup | undefined = undefined
  automatic: AutomaticGroup | undefined = undefined
  readonly #laneSets = new Map<TopicId, LaneSet<Claim>>()

  constructor(id: GroupId, name: string, start: StartPolicy, policy: GroupPolicy, createdAt: Millis) {
    super()
    this.id = id
    this.name = name
    this.start = start
    this.policy = policy
    this.createdAt = createdAt
    this.ended = new EndedCounts(id)
  }

  get attemptsMax(): number {
    return this.policy.attemptsMax
  }

  get fifo(): boolean {
    return this.policy.fifo
  }

  get isWildcard(): boolean {
    return this.policy.liteWildcard === true
  }

  isPulled(topicId: TopicId): boolean {
    if (this.classic?.isClassic !== true) return false
    for (const id of this.classic.popped)
      if (id === topicId || this.retryTopics.get(id) === topicId) return false
    return true
  }

  /** As `ConsumerGroup.laneSet`. */
  laneSet(topicId: TopicId): LaneSet<Claim> | undefined {
    return this.fifo ? this.openLaneSet(topicId) : this.#laneSets.get(topicId)
  }

  /** Returns or creates the ordering state for a topic. */
  openLaneSet(topicId: TopicId): LaneSet<Claim> {
    const known = this.#laneSets.get(topicId)
    if (known !== undefined) return known
    const laneSet = new LaneSet<Claim>(this.id, topicId)
    this.#laneSets.set(topicId, laneSet)
    for (const consumer of this.consumers.values())
      if (consumer.queue.topicId === topicId) consumer.laneSet = laneSet
    return laneSet
  }

  /** Every ordering state that was created, including empty ones. */
  laneSets(): Iterable<LaneSet<Claim>> {
    return this.#laneSets.values()
  }

  override sizeHint(): number {
    const { backoff } = this.policy
    const delays = backoff.kind === 'list' ? backoff.delaysMs.length : 0
    return 65 + this.name.length + (this.startTimes.size > 0 ? 12 : 4) * this.topics.length + 8 * delays
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_GROUP).uint32(this.id)
  }

  override writeValue(into: Writer): void {
    const plain = isPlainPolicy(this.policy)
    into.uint8(plain ? ROW_VERSION : rowVersionOf(this.policy))
    const hasStartTimes = this.startTimes.size > 0
    into
      .uint8(START_KINDS.indexOf(this.start.from))
      .uint16(hasStartTimes ? 1 : 0)
      .uint32(this.attemptsMax)
    into.uint64(this.start.from === 'time' ? this.start.time : 0)
    into.uint64(this.createdAt).text16(this.name).uint32(this.topics.length)
    for (const topic of this.topics) into.uint32(topic)
    if (!plain) writeOrder(into, this.policy)
    if (hasStartTimes) for (const topic of this.topics) into.uint64(this.startTimes.get(topic) ?? 0)
  }
}

function rowVersionOf(policy: GroupPolicy): number {
  if (hasTaggedAttributes(policy)) return GROUP_TAGGED_VERSION
  return hasAttributes(policy) ? GROUP_ATTRIBUTES_VERSION : GROUP_POLICY_VERSION
}

/** All groups, by name and by id. */
export class Groups {
  readonly byId = new Map<GroupId, Group>()
  readonly #byName = new Map<string, Group>()

  named(name: string): Group | undefined {
    return this.#byName.get(name)
  }

  add(group: Group): void {
    this.byId.set(group.id, group)
    this.#byName.set(group.name, group)
  }

  remove(group: Group): void {
    this.byId.delete(group.id)
    this.#byName.delete(group.name)
  }

  consumer(groupId: GroupId, queue: QueueNumber): Consumer | undefined {
    return this.byId.get(groupId)?.consumers.get(queue)
  }
}
