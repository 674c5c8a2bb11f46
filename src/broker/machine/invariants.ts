/** The invariants that hold between any two entries. Scans the whole state: for tests and for diagnosing a node. */
import { isJmsGroup } from '../../base/amqp/names.ts'
import { hasValidGaps, isDeleted, isInGap, nextPresent } from '../../base/gaps.ts'
import { ATTEMPTS_MAX, IN_FLIGHT_PER_GROUP_QUEUE_MAX, QUEUE_PAGE_POINTERS } from '../../base/limits.ts'
import { amqpFaults } from './amqp/amqp-invariants.ts'
import { pageOf, type Queue } from './queue/consume-queue.ts'
import { type Claim, type ClaimBatch, type Consumer, hasDeadline } from './consume/consumer.ts'
import { danglingFaults } from './catalog/dangling.ts'
import type { Group } from './catalog/groups.ts'
import { heldOffsets, holdsInLanes } from './consume/claims/held-messages.ts'
import { laneSetFaults } from './fifo/lane-invariants.ts'
import { liteFaults } from './lite/lite-invariants.ts'
import { mqttFaults } from './mqtt/mqtt-invariants.ts'
import { isLightQueue } from './queue/light-queues.ts'
import { keyText, type MachineState } from './state.ts'
import type { Topic } from './catalog/topics.ts'
import { settingFaults } from './settings/change-settings.ts'
import { PINS } from './retention/pins.ts'
import { subscriptionFaults } from './subscription/lifecycle.ts'

/** Returns the violated invariants as sentences; empty if all hold. */
export function stateFaults(state: MachineState): string[] {
  const faults = [
    ...state.dedupe.faults(),
    ...state.sends.faults(),
    ...state.requests.faults(),
    ...transactionFaults(state),
  ]
  rule(faults, state.floor <= state.rising, 'the floor is not above the rising one')
  for (const [name, { holds, lowest }] of Object.entries(PINS))
    rule(faults, (lowest(state) ?? state[holds]) >= state[holds], `no floor passes the pin of ${name}`)
  faults.push(...danglingFaults(state), ...settingFaults(state))
  rule(faults, state.compaction.position <= state.rising, 'no compaction is ahead of the rising floor')
  for (const number of state.redriven.queues()) {
    const { minOffset = 0, nextOffset = 0 } = state.topics.queues.get(number) ?? {}
    const isInside = [...state.redriven.of(number)].every(
      (offset) => offset > minOffset && offset < nextOffset,
    )
    rule(faults, isInside, 'a redriven offset is in its queue, after the first')
  }
  movedTotalFaults(state, faults)
  let parked = 0
  for (const group of state.groups.byId.values())
    for (const laneSet of group.laneSets()) parked += laneSet.parked
  rule(faults, parked === state.parked, 'what is parked is counted')
  const consumers = [...state.groups.byId.values()].flatMap((group) => [...group.consumers.values()])
  const inFlight = consumers.reduce((sum, consumer) => sum + consumer.inFlight.size, 0)
  rule(faults, inFlight === state.inFlight, 'what is in flight is counted')
  for (const group of state.groups.byId.values()) {
    const own = [...group.consumers.values()].reduce((sum, consumer) => sum + consumer.inFlight.size, 0)
    rule(faults, own === group.inFlight, 'what a group has in flight is counted')
  }
  for (const topic of state.topics.byId.values()) topicFaults(state, topic, faults)
  for (const group of state.groups.byId.values()) groupFaults(state, group, faults)
  faults.push(...liteFaults(state), ...state.users.faults(), ...state.brokerGroups.faults())
  faults.push(...mqttFaults(state), ...amqpFaults(state))
  const lightQueues = [...state.topics.queues.values()].filter(isLightQueue)
  const liteQueues = Array.from(state.lite.byQueue.values(), ({ source }) => source)
  for (const queue of [...liteQueues, ...lightQueues]) {
    movedFaults(state, queue, faults)
    queueFaults(queue, faults)
  }
  for (const [key, batches] of state.batches) {
    rule(faults, batches.length > 0, 'a request that is listed holds something')
    for (const batch of batches) batchFaults(state, key, batch, faults)
  }
  for (const client of state.clients.values())
    rule(faults, client.batches.size > 0, 'a client holds something')
  return [...new Set(faults)]
}

function transactionFaults(state: MachineState): string[] {
  const faults = [...state.transactions.faults(), ...state.ended.faults()]
  for (const { transaction, topicId, position } of state.transactions.byNumber.values()) {
    rule(faults, state.topics.byId.has(topicId), 'an open transaction has a topic')
    rule(faults, position >= transaction, 'a half message is moved up')
    const isOpen = state.ended.find(transaction, topicId, state.timeWithLeader) === undefined
    rule(faults, isOpen, 'what ended is not open')
  }
  return faults
}

function batchFaults(state: MachineState, key: string, batch: ClaimBatch, faults: string[]): void {
  rule(faults, batch.claims.size + batch.ranges.length > 0, 'a batch holds claims')
  rule(faults, key === keyText(batch.request), 'a batch is listed under its request')
  rule(faults, batch.client.batches.has(batch), 'a client knows its batches')
  rule(faults, state.clients.get(keyText(batch.client.hash)) === batch.client, 'a holder is listed')
  for (const claim of [...batch.claims, ...batch.ranges])
    rule(faults, !claim.gone && claim.batch === batch, 'a batch holds live claims')
}

function topicFaults(state: MachineState, topic: Topic, faults: string[]): void {
  rule(faults, topic.id < state.nextTopicId, 'topic ids are not given out twice')
  rule(faults, topic.nextQueue < topic.writableCount, 'the next queue of a topic exists')
  const queues = [...topic.queueList, ...Array.from(state.lite.of(topic.id).values(), ({ source }) => source)]
  const queued = queues.reduce((sum, { bytes }) => sum + bytes.total, 0)
  rule(faults, queued === topic.queued.bytes, 'the size of a topic is that of its queues')
  rule(faults, state.topics.named(topic.name) === topic, 'a topic is found by its name')
  for (const [queueId, queue] of topic.queueList.entries()) {
    movedFaults(state, queue, faults)
    rule(faults, queue.queueId === queueId && queue.topicId === topic.id, 'queues stand in order')
    rule(faults, queue.queue < state.nextQueue, 'queue numbers are not given out twice')
    rule(faults, state.topics.queues.get(queue.queue) === queue, 'a queue is found by its number')
    queueFaults(queue, faults)
  }
}

function queueFaults(queue: Queue, faults: string[]): void {
  const isMarkInside =
    queue.minOffset <= queue.released &&
    queue.released <= queue.keptFrom &&
    queue.keptFrom <= queue.nextOffset
  rule(faults, isMarkInside, 'the marks are in their queue, and in order')
  const { page, minOffset, nextOffset, unowned } = queue
  const isUnownedInside =
    unowned === undefined ||
    (minOffset <= unowned.start && unowned.start < unowned.end && unowned.end <= nextOffset)
  rule(faults, isUnownedInside, 'the unowned messages are in their queue')
  rule(faults, hasValidGaps(queue), 'the gaps are in their queue, and in order')
  rule(faults, minOffset <= nextOffset, 'a queue does not end before it begins')
  const end = page === undefined ? 0 : page.number * QUEUE_PAGE_POINTERS + page.count
  rule(faults, end === nextOffset, 'the newest page reaches the end of its queue')
  rule(faults, minOffset < nextOffset || queue.bytes.total === 0, 'an empty queue has no size')
  const retainedFrom = queue.firstPage ?? 0
  rule(faults, retainedFrom <= pageOf(minOffset), 'the pages of a queue reach back to its minimum')
}

function movedTotalFaults(state: MachineState, faults: string[]): void {
  let [rows, bytes] = [0, 0]
  for (const queue of state.topics.queues.values()) {
    rows += queue.moved.size
    for (const { size } of queue.moved.values()) bytes += size
    bytes += queue.mergedBytes()
  }
  rule(faults, rows === state.movedRows && bytes === state.movedBytes, 'moved messages are counted')
}

function movedFaults(state: MachineState, queue: Queue, faults: string[]): void {
  for (const [offset, moved] of queue.moved) {
    const groups = [...state.groups.byId.values()]
    const places = groups.flatMap((group) => group.consumers.get(queue.queue) ?? [])
    const held = places.some(({ inFlight, stranded }) => inFlight.has(offset) || stranded.has(offset))
    rule(faults, held || !isDeleted(queue, offset), 'a message that was moved up is needed')
    rule(faults, moved.position >= state.floor || offset >= queue.minOffset, 'claims stand above the floor')
  }
}

function groupFaults(state: MachineState, group: Group, faults: string[]): void {
  rule(faults, group.id < state.nextGroupId, 'group ids are not given out twice')
  rule(faults, state.groups.named(group.name) === group, 'a group is found by its name')
  let places = [...group.consumers.keys()].filter((queue) => state.lite.byQueue.has(queue)).length
  for (const id of group.topics) {
    const topic = state.topics.byId.get(id)
    rule(faults, topic !== undefined, 'a group reads topics that exist')
    for (const queue of topic?.queues ?? []) {
      places++
      rule(faults, group.consumers.has(queue), 'a group has a place in every queue of its topics')
    }
  }
  faults.push(...subscriptionFaults(state, group))
  retryFaults(state, group, faults)
  classicFaults(state, group, faults)
  rule(faults, places === group.consumers.size, 'a group has no other places')
  for (const consumer of group.consumers.values()) consumerFaults(state, consumer, faults)
  for (const [number, { offset }] of group.pullOffsets) {
    const end = state.topics.queues.get(number)?.nextOffset ?? offset
    rule(faults, offset <= end, 'a stored offset is not past the end')
  }
  for (const laneSet of group.laneSets()) faults.push(...laneSetFaults(state, group, laneSet))
}

function classicFaults(state: MachineState, group: Group, faults: string[]): void {
  const { classic, consumers, pullOffsets } = group
  if (classic === undefined) return
  faults.push(...classic.faults())
  rule(faults, !classic.gone, 'a classic group has a row')
  for (const id of classic.popModes.keys()) rule(faults, state.topics.byId.has(id), 'a mode has a topic')
  for (const id of classic.popped) rule(faults, group.topics.includes(id), 'a group reads what it pops')
  for (const consumer of consumers.values()) {
    const { queue, cursor } = consumer
    if (!group.isPulled(queue.topicId)) continue
    rule(faults, !holdsInLanes(consumer), 'a group has no lanes in a topic that it pulls')
    const offset = pullOffsets.get(queue.queue)?.offset ?? cursor
    rule(faults, cursor === nextPresent(queue, offset), 'a cursor follows the classic offset')
  }
}

function retryFaults(state: MachineState, group: Group, faults: string[]): void {
  for (const [of, id] of group.retryTopics) {
    rule(faults, state.topics.byId.has(of), 'a retry topic is of a topic that exists')
    rule(faults, group.topics.includes(id), 'a group reads its retry topics')
  }
}

function consumerFaults(state: MachineState, consumer: Consumer, faults: string[]): void {
  rule(faults, consumer.isBalanced, 'a cursor has passed the settled and the held messages')
  const { queue, cursor, inFlight } = consumer
  rule(faults, state.topics.queues.get(queue.queue) === queue, 'a consumer reads a queue that exists')
  rule(faults, cursor <= queue.nextOffset, 'a cursor is not past the end')
  for (const offset of queue.gaps.length === 0 ? [] : [cursor, ...heldOffsets(consumer)])
    rule(faults, !isInGap(queue.gaps, offset), 'no cursor or held message is in a gap')
  rule(faults, inFlight.size <= IN_FLIGHT_PER_GROUP_QUEUE_MAX, 'what is in flight is limited')
  let before = -1
  rule(faults, [...inFlight.values()].length === inFlight.size, 'what a queue has in flight is counted')
  for (const claim of inFlight.values()) {
    const { offset } = claim
    rule(faults, offset > before || consumer.group.fifo, 'messages in flight stand in order')
    before = offset
    const hasPointer = queue.moved.has(offset) || pageOf(offset) >= (queue.firstPage ?? 0)
    rule(faults, hasPointer, 'a message in flight has a pointer')
    claimFaults(state, claim, faults)
  }
}

function claimFaults(state: MachineState, claim: Claim, faults: string[]): void {
  const { consumer, batch, range } = claim
  const row = range ?? claim
  rule(faults, consumer.inFlight.rangeOf(claim.offset) === range && !row.gone, 'a claim is in flight')
  rule(faults, claim.offset < consumer.cursor, 'messages in flight are before the cursor')
  const inRange = claim.attempt - claim.uncounted <= ATTEMPTS_MAX || claim.lane !== undefined
  rule(faults, claim.attempt >= 0 && inRange, 'attempts are in range')
  rule(faults, claim.attempt > 0 || batch === undefined, 'a held claim has an attempt')
  const isInBatch = range === undefined ? batch?.claims.has(claim) : range.batch.ranges.includes(range)
  rule(faults, isInBatch !== false, 'a batch knows its claims')
  const listed = batch === undefined || state.batches.get(keyText(batch.request))?.includes(batch) === true
  rule(faults, listed, 'a batch that holds claims is listed')
  const mayBackOff =
    isJmsGroup(state.groups.byId.get(consumer.groupId)?.name ?? '') && hasDeadline(claim.visibleAt)
  rule(
    faults,
    batch !== undefined || mayBackOff || claim.visibleAt <= state.timeWithLeader,
    'what nobody holds is visible',
  )
  rule(faults, claim.firstClaimedAt <= state.timeWithLeader, 'a delivery began before now')
  rule(faults, claim.lane !== undefined || !consumer.group.fifo, 'fifo groups have lanes')
  if (!hasDeadline(claim.visibleAt)) return
  const list = claim.exhausted ? state.exhausted : consumer.waiting
  const isListed = claim.lane === undefined || (claim.exhausted && claim.lane.open[0] === claim)
  const hasGrace = claim.exhausted && state.exhaustedWithGrace.has(row)
  if (isListed) rule(faults, hasGrace || list.has(row), 'a claim is listed by its time')
  const due = claim.visibleAt > state.timeWithLeader
  rule(faults, !due || state.deadlines.has(row), 'a deadline to come is known')
  const renewed = due && claim.autoRenew && batch !== undefined
  if (renewed) rule(faults, batch.client.renewals.has(row), 'a claim to renew is listed')
}

function rule(faults: string[], holds: boolean, sentence: string): void {
  if (!holds) faults.push(sentence)
}
