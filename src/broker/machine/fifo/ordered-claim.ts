/**
 * Applies ordered receives: messages are delivered lane by lane, and those that follow an unacked message are
 * parked. It checks that the leader's decision is still valid. A message whose lane has become busy is parked rather
 * than skipped, so ordering never depends on the leader.
 */
import type { Millis } from '../../../base/brand.ts'
import { isInGap, type Gaps } from '../../../base/gaps.ts'
import { IN_FLIGHT_PER_GROUP_QUEUE_MAX, INVISIBLE_MS_MAX, PARKED_MAX } from '../../../base/limits.ts'
import type { ClaimedMessage, ClaimInOrder, NextMessage, Reply } from '../commands.ts'
import type { Claim, ClaimBatch, Consumer } from '../consume/consumer.ts'
import type { Group } from '../catalog/groups.ts'
import { addClaim, hold, openBatch } from '../consume/claims/claim-ownership.ts'
import { REQUEST_KINDS } from '../dedupe/request-window.ts'
import { type Lane, laneKeyOf, type LaneSet } from './lane.ts'
import { noteWork, park, unpark } from './lane-updates.ts'
import { LEGACY_FIFO } from './legacy.ts'
import { mayHaveLanes } from './message-groups.ts'
import type { QueuePlace } from './parked.ts'
import { excuseBehindFirst } from './waiting-attempts.ts'
import { claimed, heldUnder } from '../consume/claims/pop.ts'
import { type MachineState, refused } from '../state.ts'
import { advanceCursor } from '../consume/balance.ts'

/** The context of the command that is being applied. */
interface Turn {
  readonly state: MachineState
  readonly group: Group
  readonly laneSet: LaneSet<Claim>
  readonly command: ClaimInOrder
  readonly messages: ClaimedMessage[]
  batch: ClaimBatch | undefined
}

/** Delivers messages to one receiver, and parks those that are not next in their lane. */
export function claimInOrder(state: MachineState, command: ClaimInOrder): Reply {
  const group = state.groups.byId.get(command.groupId)
  if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.groupId} does not exist`)
  if (!group.topics.includes(command.topicId) || !mayHaveLanes(state.level, group))
    return refused('BAD_REQUEST', 'the group does not read this topic in order')
  const laneSet = group.openLaneSet(command.topicId)
  if (command.invisibleMs < 1 || command.invisibleMs > INVISIBLE_MS_MAX) {
    return refused('BAD_REQUEST', `an invisible time is 1 to ${INVISIBLE_MS_MAX} ms`)
  }
  if (state.requests.find(command.request, REQUEST_KINDS.claim, state.timeWithLeader) >= 0) {
    return { type: 'claimed', messages: heldUnder(state, command.request) }
  }
  const turn: Turn = { state, group, laneSet, command, messages: [], batch: undefined }
  for (const { key, messages } of command.lanes) {
    const lane = laneSet.lanes.get(key)
    if (lane !== undefined && laneHolds(turn, lane, messages)) takeFromLane(turn, lane, messages.length)
  }
  if (mayPark(turn) && cursorsHold(turn)) takeNew(turn)
  state.requests.rememberClaim(command.request, state.timeWithLeader)
  return { type: 'claimed', messages: turn.messages }
}

/** Whether these are the lane's next messages and no receiver holds any message of the lane. */
function laneHolds(turn: Turn, lane: Lane<Claim>, messages: readonly QueuePlace[]): boolean {
  if (!lane.isReady(turn.state.timeWithLeader) || messages.length === 0 || messages.length > lane.size)
    return false
  const parked = lane.parked.first(Math.max(0, messages.length - lane.open.length))
  if (!haveRoom(turn, parked, messages.length)) return false
  return messages.every((message, at) => {
    const open = lane.open[at]
    if (open === undefined) return isSame(parked[at - lane.open.length], message)
    const place = { queue: open.consumer.queue.queue, offset: open.offset }
    return !open.exhausted && isSame(place, message)
  })
}

/** Whether the parked messages fit the in-flight limit of their queues. */
function haveRoom({ state, group }: Turn, parked: readonly QueuePlace[], count: number): boolean {
  const incoming = new Map<number, number>()
  for (const { queue } of parked) incoming.set(queue, (incoming.get(queue) ?? 0) + 1)
  return [...incoming].every(([queue, more]) => {
    const inFlight = group.consumers.get(queue)?.inFlight.size ?? 0
    const growth = LEGACY_FIFO[state.level]?.inFlightGrowth?.(count) ?? more
    return inFlight + growth <= IN_FLIGHT_PER_GROUP_QUEUE_MAX
  })
}

function isSame(one: QueuePlace | undefined, other: QueuePlace): boolean {
  return one?.queue === other.queue && one.offset === other.offset
}

/**
 * Delivery restarts at the first open message. The messages after the delivered ones must be redelivered too, whether they
 * are acked already or a late acknowledgement follows.
 */
function takeFromLane(turn: Turn, lane: Lane<Claim>, count: number): void {
  excuseBehindFirst(turn.state, lane)
  const again = lane.open.slice(0, count)
  for (const owed of lane.open.slice(count)) {
    if (!owed.acked && LEGACY_FIFO[turn.state.level]?.repeatsOnlyAcked) continue
    owed.acked = false
    owed.repeat = true
    turn.state.rows.touch(owed)
  }
  for (const open of again) {
    open.acked = false
    open.repeat = false
    open.attempt++
    open.suspended = false
    open.firstClaimedAt = turn.state.timeWithLeader
    deliver(turn, open)
  }
  for (let left = count - again.length; left > 0; left--) {
    const consumer = turn.group.consumers.get(lane.parked.first(1)[0]?.queue ?? 0)
    if (consumer === undefined) return
    const place = unpark(turn.state, consumer, lane)
    if (place !== undefined) deliver(turn, openNew(turn, consumer, lane, place))
  }
}

/**
 * Whether the messages that the leader wants to park fit the limits. A message that it wants to deliver but that is no
 * longer next is parked even beyond the limit, because ordering has priority.
 */
function mayPark({ state, laneSet, command: { messages } }: Turn): boolean {
  let parking = 0
  for (const { handedOut } of messages) if (!handedOut) parking++
  const count = LEGACY_FIFO[state.level]?.parkedGrowth?.(messages) ?? parking
  return count === 0 || (laneSet.parked + count <= state.parkedMax && state.parked + count <= PARKED_MAX)
}

/** Whether the cursors are still where the leader saw them and the new messages are within their ranges. */
function cursorsHold({ group, command }: Turn): boolean {
  const ends = new Map<number, { at: number; readonly end: number; readonly gaps: Gaps }>()
  for (const { queue, start, end } of command.cursors) {
    const consumer = group.consumers.get(queue)
    if (consumer === undefined || consumer.cursor !== start || ends.has(queue)) return false
    if (consumer.queue.topicId !== command.topicId || end < start || end > consumer.queue.nextOffset)
      return false
    ends.set(queue, { at: start, end, gaps: consumer.queue.gaps })
  }
  for (const { queue, offset } of command.messages) {
    const cursor = ends.get(queue)
    if (cursor === undefined || offset < cursor.at || offset >= cursor.end) return false
    if (isInGap(cursor.gaps, offset)) return false
    cursor.at = offset + 1
  }
  return true
}

/** Advances the cursors and delivers or parks the messages that they pass, in send order. */
function takeNew(turn: Turn): void {
  const { state, group, laneSet, command } = turn
  const taken = new Map<number, number>()
  for (const { queue } of command.messages) taken.set(queue, (taken.get(queue) ?? 0) + 1)
  for (const { queue, end } of command.cursors) {
    const consumer = group.consumers.get(queue)
    if (consumer === undefined || consumer.cursor === end) continue
    advanceCursor(state, consumer, end, taken.get(queue) ?? 0)
    // A lite topic also uses its turn if a filter has skipped all of these messages.
    if (group.isWildcard) laneSet.work.delete(queue)
    noteWork(consumer)
  }
  for (const message of command.messages) {
    const consumer = group.consumers.get(message.queue)
    if (consumer === undefined) continue
    if (needsNoLane(group, consumer, message)) {
      deliver(turn, addClaim(state, consumer, message.offset))
      continue
    }
    const lane = laneSet.lane(laneKeyOf(message.orderHash, message.queue))
    if (isItsTurn(turn, consumer, lane, message)) {
      deliver(turn, openNew(turn, consumer, lane, message))
    } else {
      park(state, consumer, lane, message.offset)
      noteWork(consumer)
      laneSet.relist(lane)
      if (lane.isReady(state.timeWithLeader)) state.arrived.add(command.topicId)
    }
  }
}

/** Outside FIFO groups, a message without a message group enters the lane of its queue only if it cannot be delivered now. */
function needsNoLane(
  { fifo }: Group,
  { inFlight }: Consumer,
  { orderHash, handedOut }: NextMessage,
): boolean {
  return !fifo && orderHash === 0 && handedOut && inFlight.size < IN_FLIGHT_PER_GROUP_QUEUE_MAX
}

/** Whether every earlier message in its lane is being delivered to this receiver now. */
function isItsTurn({ batch }: Turn, consumer: Consumer, lane: Lane<Claim>, message: NextMessage): boolean {
  if (!message.handedOut || lane.parked.count > 0) return false
  if (consumer.inFlight.size >= IN_FLIGHT_PER_GROUP_QUEUE_MAX) return false
  return lane.open.every((open) => batch !== undefined && open.batch === batch)
}

function openNew(turn: Turn, consumer: Consumer, lane: Lane<Claim>, { offset }: QueuePlace): Claim {
  const added = addClaim(turn.state, consumer, offset)
  added.lane = lane
  noteWork(consumer)
  added.place = (lane.open.at(-1)?.place ?? -1) + 1
  lane.open.push(added)
  return added
}

function deliver(turn: Turn, open: Claim): void {
  const { state, command } = turn
  turn.batch ??= openBatch(state, command.request, command.client)
  hold(state, open, turn.batch, command.autoRenew, (state.timeWithLeader + command.invisibleMs) as Millis)
  turn.messages.push(claimed(open))
}
