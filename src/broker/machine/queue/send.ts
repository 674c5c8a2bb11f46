/**
 * Applies sends: the stored messages in an entry become pointers in consume queues. The bytes are read in place, and
 * the only allocations per message are its key and its reply.
 */
import { lacksPriorityQueue } from '../../../base/amqp/priority.ts'
import type { LogPosition, Millis, QueueOffset } from '../../../base/brand.ts'
import { getUint64 } from '../../../base/bytes.ts'
import { addPriorityQueues, priorityQueuesRefusal } from '../catalog/catalog-updates.ts'
import { fenceOf } from '../cluster/send-fence.ts'
import type { Reply, SentMessage, TopicId } from '../commands.ts'
import { STAMP_MS_MAX } from '../primitives.ts'
import type { Queue } from './consume-queue.ts'
import { queueOf } from './queue-choice.ts'
import { remember } from '../dedupe/duplicates.ts'
import { keyAt } from '../dedupe/message-key.ts'
import { noteWork } from '../fifo/lane-updates.ts'
import { isLegacyDuplicate, legacyDuplicateOf } from '../dedupe/legacy.ts'
import { LEGACY_SEND } from './legacy.ts'
import { liteKey, type LiteTopic } from '../lite/lite-topics.ts'
import { nameOfSend, passOn } from '../mqtt/addressed-sends.ts'
import { refused, type MachineState } from '../state.ts'
import {
  isAddressedBy,
  STORED_HEADER_BYTES,
  orderHashOf,
  storedHeaderBytes,
  TYPED_HEADER_BYTES,
  TYPED_VERSION,
} from './stored-message.ts'
import {
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_TRANSACTION,
  type Topic,
} from '../catalog/topics.ts'
import { openTransaction } from '../transaction/transactions.ts'

const UINT64_HIGH_MAX = 0x1f_ffff
const NO_OFFSET = 0 as QueueOffset
const TYPED_VALUE_AT = 48
/** A send starts with the topic id and the count of messages. */
const SEND_HEADER_BYTES = 8

/**
 * Applies the send whose body is `[start, end)` of an entry. `position` is the log position of the entry's first byte.
 * Either all messages are stored or none, except for duplicates (`duplicates.ts`). With `isToQueue` the command is a
 * `sendToQueue`.
 */
export function send(
  state: MachineState,
  entry: DataView,
  start: number,
  end: number,
  position: number,
  isToQueue = false,
): Reply {
  const first = start + SEND_HEADER_BYTES + (isToQueue ? 4 : 0)
  if (end < first) return refused('BAD_REQUEST', 'a send is too short')
  const topicId: TopicId = entry.getUint32(start)
  const count = entry.getUint32(start + 4)
  if (!areMessages(entry, first, end, count)) {
    return refused('BAD_REQUEST', 'a send holds bytes that are no messages')
  }
  const topic = state.topics.byId.get(topicId)
  if (topic === undefined) return refused('TOPIC_NOT_FOUND', `topic ${topicId} does not exist`)
  const chosenId = isToQueue ? entry.getUint32(first - 4) : undefined
  // No topic has JMS priorities below `JMS_DESTINATIONS_LEVEL`.
  const addsQueues = chosenId !== undefined && lacksPriorityQueue(topic, chosenId)
  if (addsQueues) {
    const refusal = priorityQueuesRefusal(state, topic)
    if (refusal !== undefined) return refusal
  } else if (
    chosenId !== undefined &&
    (chosenId >= topic.queueCount || topic.messageType === MESSAGE_TYPE_LITE)
  ) {
    return refused('BAD_REQUEST', `topic ${topic.name} has no such queue`)
  }
  const fenced = fenceOf(state, topic, entry, first, end, isLegacyDuplicate, isToQueue)
  if (fenced !== undefined) return fenced
  const isLite = topic.messageType === MESSAGE_TYPE_LITE
  if (isLite && !areOpen(state, topicId, entry, first, count)) {
    return { type: 'changedMeanwhile' }
  }
  // The topic's type can change after the leader has accepted a half message, which must still wait for its commit.
  const halves = isToQueue || (LEGACY_SEND[state.level]?.opensTransactions?.(topic.messageType) ?? true)
  if (halves && !hasRoom(state, topicId, entry, first, end, count)) {
    return refused('LIMIT_REACHED', 'too many transactions are open: end some first')
  }
  if (addsQueues) addPriorityQueues(state, topic)
  const chosen = chosenId === undefined ? undefined : topic.chosenQueue(chosenId)
  const messages = storeMessages(state, topic, chosen, entry, first, count, position, halves)
  if (isToQueue) return { type: 'sent', messages, position: (position + first) as LogPosition }
  return { type: 'sent', messages }
}

/** Stores `count` messages from `first` on that have passed every check. With `halves` they can open transactions. */
export function storeMessages(
  state: MachineState,
  topic: Topic,
  chosen: Queue | undefined,
  entry: DataView,
  first: number,
  count: number,
  position: number,
  halves: boolean,
): SentMessage[] {
  const { rows, now } = state
  const topicId = topic.id
  const isLite = topic.messageType === MESSAGE_TYPE_LITE
  const messages: SentMessage[] = []
  let stored = false
  let newCount = 0
  let newBytes = 0
  for (let i = 0, at = first, size = 0; i < count; i++, at += size) {
    const typed = entry.getUint8(at) === TYPED_VERSION
    size = (typed ? TYPED_HEADER_BYTES : STORED_HEADER_BYTES) + entry.getUint32(at + 20)
    const type = typed ? entry.getUint8(at + 1) : MESSAGE_TYPE_NORMAL
    const key = keyAt(entry, at, topicId)
    let sent = legacyDuplicateOf(state, key, isLite && type === MESSAGE_TYPE_LITE)
    if (sent !== undefined) {
      messages.push(sent)
      continue
    }
    const dueMs = type === MESSAGE_TYPE_DELAY ? getUint64(entry, at + 48) : 0
    state.observer?.stored(topicId, entry.getUint8(at + 1), size)
    newCount++
    newBytes += size
    const mqttName = isAddressedBy(entry.getUint8(at + 3))
      ? nameOfSend(state, topic.name, new Uint8Array(entry.buffer, entry.byteOffset + at, size))
      : undefined
    const isForMqtt = mqttName !== undefined
    if (dueMs > now) {
      const pointer = { position: (position + at) as LogPosition, size, tagHash: entry.getUint32(at + 16) }
      const { id } = state.timers.add(dueMs as Millis, topicId, pointer, chosen?.queueId, isForMqtt)
      const timer = { id, dueMs: dueMs as Millis }
      state.observer?.timerAdded(topicId, dueMs - now)
      state.observer?.accepted?.(topicId, chosen?.queueId ?? id % topic.queueCount, position + at, size, id)
      sent = { queueId: 0, offset: NO_OFFSET, repeated: false, timer, transaction: undefined }
    } else if (halves && entry.getUint8(at + 1) === MESSAGE_TYPE_TRANSACTION) {
      const transaction = (position + at) as LogPosition
      const half = { position: transaction, size, tagHash: entry.getUint32(at + 16) }
      const afterMs = typed ? getUint64(entry, at + TYPED_VALUE_AT) : 0
      openTransaction(state, topic, half, afterMs, chosen?.queueId, isForMqtt)
      sent = { queueId: 0, offset: NO_OFFSET, repeated: false, timer: undefined, transaction }
    } else {
      const lite = isLite ? liteTopicAt(state, topicId, entry, at) : undefined
      const queue = lite?.source ?? chosen ?? queueOf(topic, type, entry, at)
      const orderHash = type === MESSAGE_TYPE_FIFO ? orderHashOf(entry.getUint32(at + 56)) : 0
      const offset = queue.append(rows, position + at, size, entry.getUint32(at + 16), 0, orderHash)
      sent = { queueId: queue.queueId, offset, repeated: false, timer: undefined, transaction: undefined }
      if (lite !== undefined) for (const consumer of lite.positions.values()) noteWork(consumer)
      if (isForMqtt) passOn(state, mqttName, position + at, size)
      state.observer?.accepted?.(topicId, queue.queueId, position + at, size)
      stored = true
    }
    remember(state, key, sent, position + at)
    messages.push(sent)
  }
  if (newCount > 0) topic.sent.add(now, newCount, newBytes)
  if (stored) {
    rows.touch(topic)
    state.arrived.add(topicId)
  }
  return messages
}

/** Whether the transactions that the messages open fit the limits. Scans them only if the total does not fit. */
function hasRoom(
  state: MachineState,
  topicId: TopicId,
  entry: DataView,
  start: number,
  end: number,
  count: number,
): boolean {
  const { transactions } = state
  if (transactions.hasRoom(count, end - start)) return true
  let halves = 0
  let bytes = 0
  for (let i = 0, at = start; i < count; i++) {
    const size = (storedHeaderBytes(entry.getUint8(at)) ?? 0) + entry.getUint32(at + 20)
    const isHalf = entry.getUint8(at + 1) === MESSAGE_TYPE_TRANSACTION
    if (isHalf && !isLegacyDuplicate(state, keyAt(entry, at, topicId))) {
      halves++
      bytes += size
    }
    at += size
  }
  return halves === 0 || transactions.hasRoom(halves, bytes)
}

/** Whether all lite topics that the messages name exist. */
function areOpen(
  state: MachineState,
  topicId: TopicId,
  entry: DataView,
  start: number,
  count: number,
): boolean {
  for (let i = 0, at = start; i < count; i++) {
    const isTyped = entry.getUint8(at) === TYPED_VERSION
    const isLite = isTyped && entry.getUint8(at + 1) === MESSAGE_TYPE_LITE
    if (isLite && liteTopicAt(state, topicId, entry, at) === undefined) return false
    at += (isTyped ? TYPED_HEADER_BYTES : STORED_HEADER_BYTES) + entry.getUint32(at + 20)
  }
  return true
}

/** The lite topic of the message whose header is at `at`. */
function liteTopicAt(
  state: MachineState,
  topicId: TopicId,
  entry: DataView,
  at: number,
): LiteTopic | undefined {
  const isLite = entry.getUint8(at) === TYPED_VERSION && entry.getUint8(at + 1) === MESSAGE_TYPE_LITE
  return isLite
    ? state.lite.find(topicId, liteKey(entry.getUint32(at + 56), entry.getUint32(at + 60)))
    : undefined
}

/** Whether `[start, end)` is exactly `count` stored messages, at least one, by the rules of `readStoredHeader`. */
function areMessages(entry: DataView, start: number, end: number, count: number): boolean {
  let at = start
  for (let i = 0; i < count; i++) {
    if (end - at < STORED_HEADER_BYTES) return false
    const rawLength = entry.getUint32(at + 20)
    const headerBytes = storedHeaderBytes(entry.getUint8(at))
    if (headerBytes === undefined || end - at < headerBytes) return false
    if (entry.getUint32(at + 40) > UINT64_HIGH_MAX) return false
    if (headerBytes === TYPED_HEADER_BYTES && entry.getUint32(at + 48) > UINT64_HIGH_MAX) return false
    const isDelayed = headerBytes === TYPED_HEADER_BYTES && entry.getUint8(at + 1) === MESSAGE_TYPE_DELAY
    if (isDelayed && getUint64(entry, at + 48) > STAMP_MS_MAX) return false
    if (entry.getUint32(at + 24) + entry.getUint32(at + 28) > rawLength) return false
    if (entry.getUint32(at + 32) + entry.getUint32(at + 36) > rawLength) return false
    at += headerBytes + rawLength
    if (at > end) return false
  }
  return count > 0 && at === end
}
