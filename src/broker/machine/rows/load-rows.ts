/**
 * Loads the rows of topics, queues, groups, consumers and claims into objects. Each function throws `BytesError` for
 * an invalid row before it changes anything.
 */
import { TOPIC_RULES } from '../../../base/attributes/topic.ts'
import type { LogPosition, Millis, QueueOffset } from '../../../base/brand.ts'
import { BytesError, Reader } from '../../../base/bytes.ts'
import { hasValidGaps } from '../../../base/gaps.ts'
import { ATTEMPTS_MAX } from '../../../base/limits.ts'
import { START_KINDS } from '../catalog/catalog-codec.ts'
import type { QueueNumber, StartPolicy } from '../commands.ts'
import { CLIENT_HASH_BYTES, REQUEST_KEY_BYTES } from '../primitives.ts'
import { Queue } from '../queue/consume-queue.ts'
import {
  Claim,
  CLAIM_ACKED,
  CLAIM_AUTO_RENEW,
  CLAIM_HELD,
  CLAIM_REASON_SHIFT,
  CLAIM_REJECTED,
  CLAIM_REPEAT,
  CLAIM_SUSPENDED,
  Consumer,
} from '../consume/consumer.ts'
import { plainPolicy, readAttributes, readOrder } from '../catalog/group-policy.ts'
import { readTagged } from '../catalog/tagged-attributes.ts'
import { Group } from '../catalog/groups.ts'
import { addRange, joinBatch, listClaim, openBatch } from '../consume/claims/claim-ownership.ts'
import { ClaimRange } from '../consume/claims/claim-range.ts'
import { lastOffset } from '../consume/claims/range-bits.ts'
import { Moved } from '../retention/moved.ts'
import { ParkedPage } from '../fifo/parked.ts'
import { PullOffset, RESET_STAGES } from '../consume/offsets/pull-offset.ts'
import type { MachineState } from '../state.ts'
import { strand } from '../fifo/stranded.ts'
import {
  CLAIM_LANE_VERSION,
  GROUP_ATTRIBUTES_VERSION,
  GROUP_TAGGED_VERSION,
  QUEUE_GAPS_VERSION,
  ROW_VERSION,
  TOPIC_EXPIRATION_VERSION,
  TOPIC_TAGGED_VERSION,
} from './tables.ts'
import { Topic } from '../catalog/topics.ts'
import { ClassicGroup } from '../classic/classic-group.ts'
import { SETTLE_REASONS } from '../consume/ended-counts.ts'

const KEY_START = 2
const VALUE_START = 1

/** A row as read from a table. */
export interface FoundRow {
  readonly key: Uint8Array
  readonly value: Uint8Array
}

/** The destination of loaded rows. Queues are kept separately until their topic is loaded. */
export interface RowSink {
  readonly state: MachineState
  readonly queues: Map<QueueNumber, Queue>
  /** Per-message rows are checked and added to the digest, but no objects are built for them. */
  readonly isDryRun: boolean
}

/** Reads a queue row. Its topic is loaded later. */
export function readQueue(sink: RowSink, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value)
  const version = value.uint8()
  const queue = new Queue(key.uint32(), value.uint32(), value.uint32())
  queue.minOffset = value.uint64() as QueueOffset
  queue.nextOffset = value.uint64() as QueueOffset
  queue.released = version === ROW_VERSION ? queue.minOffset : (value.uint64() as QueueOffset)
  queue.keptFrom = version === ROW_VERSION ? queue.minOffset : (value.uint64() as QueueOffset)
  if (version === QUEUE_GAPS_VERSION)
    queue.gaps = Array.from({ length: value.uint8() }, () => ({ start: value.uint64(), end: value.uint64() }))
  if (!hasValidGaps(queue)) throw new BytesError('the gaps of a queue are out of order')
  const isInOrder =
    queue.minOffset <= queue.released &&
    queue.released <= queue.keptFrom &&
    queue.keptFrom <= queue.nextOffset
  check(key, value, isInOrder, 'a queue ends before it begins')
  sink.queues.set(queue.queue, queue)
  sink.state.rows.restore(queue, row.key, row.value)
}

/** Reads a topic row. All queues must be loaded. */
export function readTopic(sink: RowSink, row: FoundRow): void {
  const { state, queues } = sink
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value)
  const version = value.uint8()
  const id = key.uint32()
  const messageType = value.uint8()
  value.skip(2)
  const nextQueue = value.uint32()
  const createdAt = value.uint64() as Millis
  const name = value.text16()
  const list: Queue[] = []
  for (let left = value.uint32(); left > 0; left--) {
    const queue = queues.get(value.uint32())
    if (queue === undefined || queue.topicId !== id || queue.queueId !== list.length) {
      throw new BytesError('a topic refers to a missing queue')
    }
    list.push(queue)
  }
  const topic = new Topic(id, name, messageType, createdAt, list)
  if (version !== ROW_VERSION) {
    topic.permission = value.uint8()
    topic.retentionMs = value.uint64()
  }
  if (version >= TOPIC_EXPIRATION_VERSION) topic.liteExpirationMs = value.uint64()
  if (version >= TOPIC_TAGGED_VERSION) Object.assign(topic, readTagged(value, TOPIC_RULES))
  const isInRange = nextQueue < topic.writableCount && topic.writableCount <= list.length
  check(key, value, isInRange, 'a topic has no such next queue')
  topic.nextQueue = nextQueue
  state.topics.add(topic)
  state.rows.restore(topic, row.key, row.value)
}

/** Reads a group row. All topics must be loaded. */
export function readGroup({ state }: RowSink, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value)
  const version = value.uint8()
  const id = key.uint32()
  const from = START_KINDS[value.uint8()]
  const hasStartTimes = value.uint16() === 1
  const attemptsMax = value.uint32()
  const time = value.uint64() as Millis
  const createdAt = value.uint64() as Millis
  const name = value.text16()
  const topics: number[] = []
  for (let left = value.uint32(); left > 0; left--) topics.push(value.uint32())
  const order = version === ROW_VERSION ? plainPolicy(attemptsMax) : readOrder(value, attemptsMax)
  const attributes =
    version >= GROUP_ATTRIBUTES_VERSION && readAttributes(value, version >= GROUP_TAGGED_VERSION)
  const policy = { ...order, ...attributes }
  const startTimes = hasStartTimes ? topics.map((topic) => [topic, value.uint64() as Millis] as const) : []
  check(key, value, attemptsMax > 0, 'a group has no attempts')
  if (from === undefined) throw new BytesError('unknown start policy')
  if (topics.some((topic) => !state.topics.byId.has(topic)))
    throw new BytesError('a group refers to a missing topic')
  const start: StartPolicy = from === 'time' ? { from, time } : { from }
  const group = new Group(id, name, start, policy, createdAt)
  group.topics = topics
  for (const [topic, startedAt] of startTimes) if (startedAt > 0) group.startTimes.set(topic, startedAt)
  state.groups.add(group)
  state.rows.restore(group, row.key, row.value)
}

/** Reads a group's counts of ended messages. All groups must be loaded. */
export function readEndedCounts({ state }: RowSink, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const group = state.groups.byId.get(key.uint32())
  key.end()
  if (group === undefined) throw new BytesError('the counts of ended messages refer to a missing group')
  group.ended.restore(state.rows, row.key, row.value)
}

/** Reads a consumer row. All groups and queues must be loaded. */
export function readConsumer({ state }: RowSink, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value)
  const version = value.uint8()
  const group = state.groups.byId.get(key.uint32())
  const queue = state.topics.queues.get(key.uint32())
  const cursor = value.uint64() as QueueOffset
  const history = version === ROW_VERSION ? undefined : { resets: value.uint32(), missed: value.uint64() }
  if (group === undefined || queue === undefined)
    throw new BytesError('a consumer refers to a missing group or queue')
  check(key, value, cursor <= queue.nextOffset, 'a cursor is past the end')
  const consumer = new Consumer(group, queue, cursor, history)
  group.consumers.set(queue.queue, consumer)
  state.rows.restore(consumer, row.key, row.value)
}

/** Reads the row of a claim range. All consumers, and the queue's ranges with lower offsets, must be loaded. */
export function readClaimRange({ state, isDryRun }: RowSink, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value, VALUE_START)
  const consumer = state.groups.consumer(key.uint32(), key.uint32())
  const offset = key.uint64() as QueueOffset
  const autoRenew = value.uint8() === 1
  const bits = value.uint32() | 0
  const visibleAt = value.uint64() as Millis
  const firstClaimedAt = value.uint64() as Millis
  const request = value.take(REQUEST_KEY_BYTES)
  const client = value.take(CLIENT_HASH_BYTES)
  if (consumer === undefined) throw new BytesError('a claim range refers to a missing consumer')
  const isInside = consumer.inFlight.isAfterRanges(offset) && lastOffset({ offset, bits }) < consumer.cursor
  check(key, value, bits !== 0 && isInside && !consumer.group.fifo, 'a claim range does not fit its consumer')
  if (isDryRun) return state.rows.digest.addRow(row.key, row.value)
  const range = new ClaimRange(
    consumer,
    openBatch(state, request, client),
    offset,
    bits,
    autoRenew,
    firstClaimedAt,
  )
  range.visibleAt = visibleAt
  consumer.settled -= addRange(state, range)
  listClaim(state, range)
  state.rows.restore(range, row.key, row.value)
}

/** Reads a claim row. All consumers and ranges, and the queue's claims with lower offsets, must be loaded. */
export function readClaim({ state, isDryRun }: RowSink, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value)
  const version = value.uint8()
  const consumer = state.groups.consumer(key.uint32(), key.uint32())
  const offset = key.uint64() as QueueOffset
  const flags = value.uint8()
  const uncounted = value.uint16()
  const attempt = value.uint32()
  const visibleAt = value.uint64() as Millis
  const firstClaimedAt = value.uint64() as Millis
  const request = value.take(REQUEST_KEY_BYTES)
  const client = value.take(CLIENT_HASH_BYTES)
  const laneKey = version === CLAIM_LANE_VERSION ? value.uint64() : undefined
  const place = version === CLAIM_LANE_VERSION ? value.uint64() : 0
  if (consumer === undefined) throw new BytesError('a claim refers to a missing consumer')
  if (consumer.group.fifo && laneKey === undefined)
    throw new BytesError('a claim and its consumer disagree on FIFO ordering')
  const inRange = attempt - uncounted <= ATTEMPTS_MAX || laneKey !== undefined
  const fits = offset < consumer.cursor && inRange && !consumer.inFlight.has(offset)
  check(key, value, fits, 'a claim does not fit its consumer')
  if (isDryRun) return state.rows.digest.addRow(row.key, row.value)
  const claim = new Claim(consumer, offset, attempt, firstClaimedAt)
  claim.visibleAt = visibleAt
  claim.uncounted = uncounted
  claim.mayBePostponed = true
  claim.suspended = (flags & CLAIM_SUSPENDED) !== 0
  claim.rejected = (flags & CLAIM_REJECTED) !== 0
  claim.autoRenew = (flags & CLAIM_AUTO_RENEW) !== 0
  if ((flags & CLAIM_HELD) !== 0) joinBatch(state, claim, openBatch(state, request, client))
  consumer.inFlight.add(claim)
  consumer.settled--
  state.inFlight++
  consumer.group.inFlight++
  if (laneKey !== undefined) {
    claim.lane = consumer.group.openLaneSet(consumer.queue.topicId).lane(laneKey)
    claim.place = place
    claim.acked = (flags & CLAIM_ACKED) !== 0
    claim.settledAs = SETTLE_REASONS[flags >> CLAIM_REASON_SHIFT] ?? 'acknowledged'
    claim.repeat = (flags & CLAIM_REPEAT) !== 0
    claim.lane.open.push(claim)
  } else {
    listClaim(state, claim)
  }
  state.rows.restore(claim, row.key, row.value)
}

/** Reads a page of parked messages. All consumers, and the lane's pages with lower numbers, must be loaded. */
export function readParked({ state, isDryRun }: RowSink, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value, VALUE_START)
  const group = state.groups.byId.get(key.uint32())
  const laneSet = group?.openLaneSet(key.uint32())
  const laneKey = key.uint64()
  const number = key.uint64()
  value.skip(1)
  const count = value.uint16()
  const consumer = group?.consumers.get(value.uint32())
  const offsets: QueueOffset[] = []
  for (let left = count; left > 0; left--) offsets.push(value.uint64() as QueueOffset)
  if (laneSet === undefined || consumer?.laneSet !== laneSet)
    throw new BytesError('a parked message refers to a missing group')
  const inOrder = offsets.every((offset, at) => offset > (offsets[at - 1] ?? -1) && offset < consumer.cursor)
  check(key, value, count > 0 && inOrder, 'parked messages do not fit their queue')
  if (isDryRun) return state.rows.digest.addRow(row.key, row.value)
  const lane = laneSet.lane(laneKey)
  const page = new ParkedPage(lane, number, consumer.queue.queue, offsets)
  lane.parked.restore(page)
  for (const counts of [consumer, laneSet, state]) counts.parked += count
  consumer.settled -= count
  state.rows.restore(page, row.key, row.value)
}

/** Sorts and schedules the lanes. All claims and parked messages must be loaded. */
export function finishLanes({ state }: RowSink): void {
  for (const group of state.groups.byId.values()) {
    for (const laneSet of group.laneSets()) {
      for (const lane of laneSet.lanes.values()) {
        if (lane.open.length === 0) lane.freeSince = state.timeWithLeader
        lane.open.sort((one, other) => one.place - other.place)
        for (const claim of lane.open) listClaim(state, claim)
        laneSet.relist(lane)
      }
    }
    for (const consumer of group.consumers.values()) strand(consumer, 0 as QueueOffset)
  }
}

/** Reads the row of a message that was moved up. All queues must be loaded. */
export function readMoved({ state, isDryRun }: RowSink, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value, VALUE_START)
  const queue = state.topics.queues.get(key.uint32())
  const offset = key.uint64() as QueueOffset
  const pointer = { position: value.uint64() as LogPosition, size: value.uint32(), tagHash: value.uint32() }
  if (queue === undefined) throw new BytesError('a moved message refers to a missing queue')
  check(key, value, offset < queue.nextOffset, 'a moved message is past the end')
  if (isDryRun) return state.rows.digest.addRow(row.key, row.value)
  const moved = new Moved(queue.queue, offset, pointer)
  queue.moved.set(offset, moved)
  state.movedRows++
  state.movedBytes += moved.size
  state.rows.restore(moved, row.key, row.value)
}

/**
 * Reads the row of a client-managed offset. All groups and queues must be loaded. Below `DANGLING_ROWS_LEVEL` an offset can
 * outlive its lite topic; it is loaded like any other, because members that did not restart still hold it.
 */
export function readPullOffset({ state }: RowSink, row: FoundRow): void {
  const key = new Reader(row.key, KEY_START)
  const value = new Reader(row.value, VALUE_START)
  const group = state.groups.byId.get(key.uint32())
  const queue = key.uint32()
  const offset = value.uint64() as QueueOffset
  const storedAt = value.uint64() as Millis
  const hasReset = row.value[0] !== ROW_VERSION
  const reset = hasReset ? RESET_STAGES[value.uint8()] : undefined
  if (hasReset && reset === undefined) throw new BytesError('unknown reset stage')
  if (group === undefined || queue >= state.nextQueue)
    throw new BytesError('an offset refers to a missing group or queue')
  const end = state.topics.queues.get(queue)?.nextOffset ?? offset
  check(key, value, offset <= end, 'a stored offset is past the end')
  const stored = new PullOffset(group.id, queue, offset, storedAt)
  stored.reset = reset
  group.pullOffsets.set(queue, stored)
  state.rows.restore(stored, row.key, row.value)
}

/** Reads the row of a classic group. All groups must be loaded. */
export function readClassicGroup({ state }: RowSink, row: FoundRow): void {
  const classic = ClassicGroup.read(row.key, row.value)
  const group = state.groups.byId.get(classic.groupId)
  if (group === undefined) throw new BytesError('a classic group refers to a missing consumer group')
  group.classic = classic
  state.rows.restore(classic, row.key, row.value)
}

function check(key: Reader, value: Reader, fits: boolean, otherwise: string): void {
  key.end()
  value.end()
  if (!fits) throw new BytesError(otherwise)
}
