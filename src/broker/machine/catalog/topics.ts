/**
 * The topics and their queues. Topic ids and queue numbers are never reused.
 *
 * Topic row: u8 version, u8 message type, u16 0, u32 next queue (round robin), u64 created at, name,
 * u32 count of queues, u32 queue number each; in version 2 then u8 permission, u64 retention ms; in version 3
 * also u64 lite expiration ms; in version 4 also the tagged attributes that differ from their defaults.
 */
import { changes, choiceName, entriesOf } from '../../../base/attributes/attribute.ts'
import { TOPIC_ATTRIBUTES, TOPIC_RULES } from '../../../base/attributes/topic.ts'
import type { Millis } from '../../../base/brand.ts'
import type { Placement } from '../../../base/cluster/broker-groups.ts'
import type { Writer } from '../../../base/bytes.ts'
import type { QueueMapping } from '../classic/classic-commands.ts'
import type { QueueMappingRow } from '../classic/queue-mapping.ts'
import type { PlacementRow } from '../cluster/placements.ts'
import type { QueueNumber, TopicId } from '../commands.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { isLightQueue } from '../queue/light-queues.ts'
import type { BytesAccount } from '../queue/queue-bytes.ts'
import { RecentRate } from './recent-rate.ts'
import { Row } from '../rows/rows.ts'
import {
  ROW_VERSION,
  startKey,
  TABLE_TOPIC,
  TOPIC_EXPIRATION_VERSION,
  TOPIC_RULES_VERSION,
  TOPIC_TAGGED_VERSION,
} from '../rows/tables.ts'
import { writeTagged } from './tagged-attributes.ts'
import type { TopicView } from '../view.ts'

/** The message types. Each is also the type of a topic that accepts only it (apache.rocketmq.v2: MessageType). */
export const MESSAGE_TYPE_NORMAL = 1
export const MESSAGE_TYPE_FIFO = 2
export const MESSAGE_TYPE_DELAY = 3
export const MESSAGE_TYPE_TRANSACTION = 4
export const MESSAGE_TYPE_LITE = 5
export const MESSAGE_TYPE_PRIORITY = 6

/** A topic that accepts NORMAL, FIFO, DELAY and TRANSACTION messages (RocketMQ: TopicMessageType.MIXED). */
export const TOPIC_TYPE_MIXED = 127

/** The message types that a mixed topic accepts. */
const MIXED_TYPES: readonly number[] = [
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_TRANSACTION,
]

/** The display name of a message or topic type. */
export function messageTypeName(type: number): string {
  return choiceName(TOPIC_ATTRIBUTES.messageType, type) ?? `type ${type}`
}

/** The permissions of a topic (apache.rocketmq.v2: Permission). */
export const PERMISSION_NONE = 1
export const PERMISSION_READ = 2
export const PERMISSION_WRITE = 3
export const PERMISSION_READ_WRITE = 4

/** The message types that a topic of this type accepts. */
export function acceptedTypes(topicType: number): readonly number[] {
  return topicType === TOPIC_TYPE_MIXED ? MIXED_TYPES : [topicType]
}

/** The name prefix of a group's dead letter topic. */
export const DEAD_LETTER_PREFIX = '%DLQ%'

/** The name prefix of a group's retry topics. */
export const RETRY_PREFIX = '%RETRY%'

/** Whether the topic holds a group's dead letters or retries. Any topic can point to old bytes (`late-pages.ts`). */
export function holdsOldMessages(name: string): boolean {
  return isDeadLetterTopic(name) || isRetryTopic(name)
}

/** Whether the topic holds messages of other topics that were returned to one group. */
export function isRetryTopic(name: string): boolean {
  return name.startsWith(RETRY_PREFIX)
}

/**
 * The first topic that a group reads, which determines whether it reads lite topics. Retry topics are ignored, because
 * they remain when the group leaves their source topic.
 */
export function firstTopicOf<Found extends { readonly name: string }>(
  topics: readonly TopicId[],
  topicOf: (id: TopicId) => Found | undefined,
): Found | undefined {
  for (const id of topics) {
    const topic = topicOf(id)
    if (topic !== undefined && !isRetryTopic(topic.name)) return topic
  }
  return undefined
}

/** Whether the topic holds a group's dead letters (RocketMQ: MixAll.DLQ_GROUP_TOPIC_PREFIX). */
export function isDeadLetterTopic(name: string): boolean {
  return name.startsWith(DEAD_LETTER_PREFIX)
}

const TAGGED = entriesOf(TOPIC_RULES).filter(([, { tag }]) => tag !== undefined)

export class Topic extends Row implements TopicView {
  readonly id: TopicId
  readonly name: string
  messageType: number
  readonly createdAt: Millis
  queues: readonly QueueNumber[]
  /** The queues themselves, in the order of their queue ids. */
  queueList: readonly Queue[]
  permission: number = PERMISSION_READ_WRITE
  /** 0: messages are retained as long as the log keeps them. */
  retentionMs = 0
  retentionKind = 0
  /** Rule: 0 unless it is of type LITE. */
  liteExpirationMs = 0
  /** 0 stands for all queues. Rule: write count <= read count <= the number of queues. */
  writeQueueCount = 0
  readQueueCount = 0
  order = false
  destination = 0
  keepUnconsumed = false
  /** Rule: the topic then has one queue, or `PRIORITY_QUEUE_COUNT` with a write count of 1 (`base/amqp/priority.ts`). */
  jmsPriority = false
  /** Which queue the next message goes to. Rule: below `writableCount`. */
  nextQueue = 0
  placementRow: PlacementRow | undefined = undefined
  mappingRow: QueueMappingRow | undefined = undefined
  /** The size of the messages in its queues and lite topics. Derived. */
  readonly queued: BytesAccount = { bytes: 0 }
  readonly sent = new RecentRate()

  constructor(id: TopicId, name: string, messageType: number, createdAt: Millis, queues: readonly Queue[]) {
    super()
    this.id = id
    this.name = name
    this.messageType = messageType
    this.createdAt = createdAt
    this.queueList = queues
    this.queues = queues.map((queue) => queue.queue)
  }

  get queueCount(): number {
    return this.queues.length
  }

  get writableCount(): number {
    return this.writeQueueCount || this.queues.length
  }

  get queueMapping(): QueueMapping | undefined {
    return this.mappingRow?.mapping
  }

  get placement(): Placement | undefined {
    return this.placementRow?.placement
  }

  /** The queue for the next message, round robin, so that queues differ by at most one message. */
  takeQueue(): Queue {
    const at = this.nextQueue
    this.nextQueue = at + 1 === this.writableCount ? 0 : at + 1
    return this.queueList[at] as Queue
  }

  /**
   * The queue that a producer chose, or the next one round robin if it chose none. A queue that no longer takes messages
   * is always replaced by the same one, so its messages stay in order.
   */
  chosenQueue(queueId: number | undefined): Queue {
    if (queueId === undefined || queueId >= this.queueCount) return this.takeQueue()
    return this.jmsPriority ? (this.queueList[queueId] as Queue) : this.queueOf(queueId)
  }

  /** The queue of a priority: one queue each, and the last one for all higher priorities (RocketMQ: RIP-80). */
  queueOfPriority(priority: number): Queue {
    return this.queueList[Math.min(priority, this.writableCount - 1)] as Queue
  }

  /** The queue of a message group, by the lower half of its hash. It changes when the write count does. */
  queueOf(hash: number): Queue {
    return this.queueList[hash % this.writableCount] as Queue
  }

  override sizeHint(): number {
    return 47 + this.name.length + 4 * this.queues.length
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_TOPIC).uint32(this.id)
  }

  override writeValue(into: Writer): void {
    const version = this.#rowVersion()
    into.uint8(version).uint8(this.messageType).uint16(0).uint32(this.nextQueue)
    into.uint64(this.createdAt).text16(this.name).uint32(this.queues.length)
    for (const queue of this.queues) into.uint32(queue)
    if (version >= TOPIC_RULES_VERSION) into.uint8(this.permission).uint64(this.retentionMs)
    if (version >= TOPIC_EXPIRATION_VERSION) into.uint64(this.liteExpirationMs)
    if (version >= TOPIC_TAGGED_VERSION) writeTagged(into, TOPIC_RULES, changes(TOPIC_RULES, {}, this))
  }

  #rowVersion(): number {
    if (TAGGED.some(([key, attribute]) => this[key] !== attribute.default)) return TOPIC_TAGGED_VERSION
    if (this.liteExpirationMs > 0) return TOPIC_EXPIRATION_VERSION
    return this.permission === PERMISSION_READ_WRITE && this.retentionMs === 0
      ? ROW_VERSION
      : TOPIC_RULES_VERSION
  }
}

/** All topics and queues, by name and by id. */
export class Topics {
  readonly byId = new Map<TopicId, Topic>()
  readonly #byName = new Map<string, Topic>()
  readonly queues = new Map<QueueNumber, Queue>()
  /** The queues whose size is interpolated (`queue-bytes.ts`). Derived. */
  readonly unmeasured = new Set<Queue>()

  named(name: string): Topic | undefined {
    return this.#byName.get(name)
  }

  add(topic: Topic): void {
    this.byId.set(topic.id, topic)
    this.#byName.set(topic.name, topic)
    for (const queue of topic.queueList) this.addQueue(queue)
  }

  /** Adds queues to an existing topic. */
  grow(topic: Topic, added: readonly Queue[]): void {
    topic.queueList = [...topic.queueList, ...added]
    topic.queues = topic.queueList.map((queue) => queue.queue)
    for (const queue of added) this.addQueue(queue)
  }

  remove(topic: Topic): void {
    this.byId.delete(topic.id)
    this.#byName.delete(topic.name)
    for (const queue of topic.queueList) this.removeQueue(queue)
  }

  /** A queue in which a consumer group can have an offset. */
  queueOfTopic(number: QueueNumber): Queue | undefined {
    const queue = this.queues.get(number)
    return queue === undefined || isLightQueue(queue) ? undefined : queue
  }

  /** Registers a queue, which may be a light queue or that of a lite topic. Its topic must be registered. */
  addQueue(queue: Queue): void {
    this.queues.set(queue.queue, queue)
    queue.bytes.chargeTo(this.byId.get(queue.topicId)?.queued)
  }

  removeQueue(queue: Queue): void {
    this.queues.delete(queue.queue)
    this.unmeasured.delete(queue)
    queue.bytes.chargeTo(undefined)
  }

  /** Updates the size of a queue whose minimum offset has risen from `before`. */
  trimmed(queue: Queue, before: number): void {
    const { minOffset, nextOffset } = queue
    if (minOffset === before) return
    queue.bytes.trim(before, minOffset, nextOffset)
    if (minOffset === nextOffset || isLightQueue(queue)) this.unmeasured.delete(queue)
    else this.unmeasured.add(queue)
  }
}
