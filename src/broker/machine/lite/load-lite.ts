/** Loads the rows of lite topics and subscriptions. Each reader throws `BytesError` for an invalid row. */
import type { Millis } from '../../../base/brand.ts'
import { BytesError, Reader } from '../../../base/bytes.ts'
import { CLIENT_HASH_BYTES } from '../primitives.ts'
import { listLitePosition } from './lite-cursors.ts'
import { liteQueueId } from './lite-queue-id.ts'
import { liteKeyOf, LiteSubscription, LiteTopic } from './lite-topics.ts'
import { listWildcard } from './wildcards.ts'
import type { FoundRow, RowSink } from '../rows/load-rows.ts'
import { keyText } from '../state.ts'
import { LITE_IDLE_VERSION } from '../rows/tables.ts'
import { MESSAGE_TYPE_LITE } from '../catalog/topics.ts'

const KEY_START = 2
const VALUE_START = 1

/** Reads a lite topic row. All topics and queues must be loaded. */
export function readLiteTopic({ state, queues }: RowSink, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value, VALUE_START)
  const topic = state.topics.byId.get(key.uint32())
  const queue = queues.get(key.uint32())
  const createdAt = value.uint64() as Millis
  const name = value.text16()
  const idleSince = row.value[0] === LITE_IDLE_VERSION ? (value.uint64() as Millis) : createdAt
  key.end()
  value.end()
  if (topic?.messageType !== MESSAGE_TYPE_LITE) throw new BytesError('the parent of a lite topic is missing')
  const fits = queue?.topicId === topic.id && queue.queueId === liteQueueId(queue.queue)
  if (queue === undefined || !fits) throw new BytesError('the queue of a lite topic is missing')
  if (state.lite.find(topic.id, liteKeyOf(name)) !== undefined) throw new BytesError('duplicate lite topic')
  const lite = new LiteTopic(name, queue, createdAt)
  lite.idleSince = idleSince
  state.lite.add(lite)
  state.topics.addQueue(queue)
  state.rows.restore(lite, row.key, row.value)
}

/** Registers the groups' positions with their lite topics. All consumers, claims and subscriptions must be loaded. */
export function finishLite({ state }: RowSink): void {
  for (const group of state.groups.byId.values()) {
    for (const id of group.topics) {
      const topic = state.topics.byId.get(id)
      if (topic !== undefined) listWildcard(state, group, topic)
    }
    for (const consumer of group.consumers.values()) listLitePosition(state, consumer)
  }
}

/** Reads a subscription row. All groups and lite topics must be loaded. */
export function readLiteSubscription({ state }: RowSink, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value, VALUE_START)
  const group = state.groups.byId.get(key.uint32())
  const client = new Uint8Array(key.take(CLIENT_HASH_BYTES))
  const topicId = value.uint32()
  const version = value.uint64()
  const renewedAt = value.uint64() as Millis
  const queues: number[] = []
  for (let left = value.uint32(); left > 0; left--) queues.push(value.uint32())
  key.end()
  value.end()
  if (group?.topics.includes(topicId) !== true) throw new BytesError('the group of a subscription is missing')
  if (queues.some((queue) => state.lite.byQueue.get(queue)?.topicId !== topicId)) {
    throw new BytesError('a lite topic of a subscription is missing')
  }
  const subscription = new LiteSubscription(group.id, topicId, client)
  subscription.version = version
  subscription.renewedAt = renewedAt
  state.lite.addSubscription(subscription, keyText(client))
  state.lite.setQueues(subscription, new Set(queues))
  state.rows.restore(subscription, row.key, row.value)
}
