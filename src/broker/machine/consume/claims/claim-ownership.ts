/**
 * Tracks the holder of each claim and the indexes that list it. Every change to a claim goes through this file, which
 * keeps rows, heaps and lists consistent, and takes a message out of its range when it changes alone.
 */
import { assert } from '../../../../base/assert.ts'
import type { Millis, QueueOffset } from '../../../../base/brand.ts'
import { LANES_PER_GROUP_TOPIC_MAX } from '../../../../base/limits.ts'
import { isLiteQueue } from '../../lite/lite-queue-id.ts'
import { ClaimHeap } from './claim-heap.ts'
import {
  Claim,
  type ClaimBatch,
  type ClientClaims,
  type Consumer,
  hasDeadline,
  type Range,
} from '../consumer.ts'
import type { Lane } from '../../fifo/lane.ts'
import { endLaneSet, endLane, listInLane, noteWork } from '../../fifo/lane-updates.ts'
import { excuseBehindEnded } from '../../fifo/waiting-attempts.ts'
import { forgetMoved } from '../../retention/move-up.ts'
import { keyText, type MachineState } from '../../state.ts'
import { MESSAGE_TYPE_LITE } from '../../catalog/topics.ts'
import type { Group } from '../../catalog/groups.ts'
import { listExhausted } from '../dead-letters/last-attempt-grace.ts'
import { LEGACY_CLAIMS } from '../legacy.ts'
import { endMessages, endUnread, type Outcome } from '../balance.ts'
import { appendOffsets } from './range-bits.ts'
import type { SettleReason } from '../ended-counts.ts'

/** Creates an in-flight claim with attempt 1. The caller then assigns it to a batch with `hold`. */
export function addClaim(state: MachineState, consumer: Consumer, offset: QueueOffset): Claim {
  assert(offset < consumer.cursor, 'a message in flight is before the cursor')
  const claim = new Claim(consumer, offset, 1, state.timeWithLeader)
  consumer.inFlight.add(claim)
  state.inFlight++
  consumer.group.inFlight++
  return claim
}

/** Puts a new or loaded range in flight, and returns the number of its messages. The caller then lists it. */
export function addRange(state: MachineState, range: Range): number {
  const { consumer, batch } = range
  const count = consumer.inFlight.addRange(range)
  batch.ranges.push(range)
  state.inFlight += count
  consumer.group.inFlight += count
  return count
}

/** Ends messages of a range. */
export function endInRange(state: MachineState, range: Range, bits: number, reason: SettleReason): void {
  const { consumer } = range
  wakeIfThrottled(state, consumer)
  countEnded(state, consumer, reason, leaveRange(state, range, bits))
  if (consumer.queue.moved.size > 0) forgetMoved(state, consumer.queue, appendOffsets([], range.offset, bits))
}

/** Makes the copy of a message in a range a claim of its own. The caller then reschedules or ends it. */
function detach(state: MachineState, claim: Claim, range: Range): void {
  claim.range = undefined
  range.batch.claims.add(claim)
  leaveRange(state, range, 1 << (claim.offset - range.offset))
  claim.consumer.inFlight.add(claim)
}

function leaveRange(state: MachineState, range: Range, bits: number): number {
  const { consumer, batch } = range
  const count = consumer.inFlight.clearBits(range, bits)
  if (range.bits !== 0) {
    state.rows.touch(range)
    return count
  }
  state.rows.remove(range)
  batch.ranges.splice(batch.ranges.indexOf(range), 1)
  closeIfEmpty(state, batch)
  consumer.waiting.dropStale()
  return count
}

/** Returns the batch of a request and client: the existing one if the request still holds claims, else a new one. */
export function openBatch(state: MachineState, request: Uint8Array, client: Uint8Array): ClaimBatch {
  const key = keyText(request)
  const sameRequest = state.batches.get(key)
  const open = sameRequest?.find((batch) => batch.client.key === keyText(client))
  if (open !== undefined) return open
  const holder = openClient(state, client)
  // Copy the bytes, which are a view of a much larger entry. (`slice` of a Buffer would not copy.)
  const batch: ClaimBatch = {
    request: new Uint8Array(request),
    key,
    client: holder,
    claims: new Set(),
    ranges: [],
  }
  holder.batches.add(batch)
  if (sameRequest === undefined) state.batches.set(key, [batch])
  else sameRequest.push(batch)
  return batch
}

function openClient(state: MachineState, hash: Uint8Array): ClientClaims {
  const key = keyText(hash)
  let client = state.clients.get(key)
  if (client === undefined) {
    client = { hash: new Uint8Array(hash), key, batches: new Set(), renewals: new ClaimHeap() }
    state.clients.set(key, client)
  }
  return client
}

/** Assigns a claim to the receiver of a batch until `visibleAt`. */
export function hold(
  state: MachineState,
  claim: Claim,
  batch: ClaimBatch,
  autoRenew: boolean,
  visibleAt: Millis,
): void {
  joinBatch(state, claim, batch)
  claim.autoRenew = autoRenew
  claim.mayBePostponed = false
  claim.receivedForMs = 0
  claim.awaitsRetry = false
  moveTo(state, claim, visibleAt)
}

/** Sets the holder of a claim without changing its deadline. */
export function joinBatch(state: MachineState, claim: Claim, batch: ClaimBatch): void {
  if (claim.batch === batch) return
  leaveBatch(state, claim)
  claim.batch = batch
  batch.claims.add(claim)
}

/** Releases the claim, which becomes visible immediately. */
export function releaseClaim(state: MachineState, claim: Claim): void {
  leaveBatch(state, claim)
  claim.autoRenew = false
  moveTo(state, claim, state.timeWithLeader)
  state.arrived.add(claim.consumer.queue.topicId)
}

/** Changes when a claim becomes visible. */
export function moveTo(state: MachineState, claim: Claim | Range, visibleAt: Millis): void {
  if (claim instanceof Claim && claim.range !== undefined) detach(state, claim, claim.range)
  claim.visibleAt = visibleAt
  state.rows.touch(claim)
  listClaim(state, claim)
}

/** Indexes a claim that is new, rescheduled or loaded. */
export function listClaim(state: MachineState, claim: Claim | Range): void {
  claim.turn++
  if (!hasDeadline(claim.visibleAt)) return
  if (claim.lane !== undefined) listInLane(state, claim, claim.lane)
  else if (claim.exhausted) listExhausted(state, claim)
  else claim.consumer.waiting.push(claim)
  if (claim.visibleAt > state.timeWithLeader) state.deadlines.push(claim)
  if (claim.autoRenew && claim.batch !== undefined) claim.batch.client.renewals.push(claim)
}

/** Removes a claim and, in a lane, the acked claims that directly follow it. An acked claim ends for its own reason. */
export function endClaim(state: MachineState, claim: Claim, outcome: Outcome): void {
  excuseBehindEnded(state, claim, outcome)
  dropClaim(state, claim, claim.acked ? claim.settledAs : outcome)
  if (claim.lane !== undefined) leaveLane(state, claim, claim.lane)
}

function dropClaim(state: MachineState, claim: Claim, outcome: Outcome): void {
  const { consumer } = claim
  wakeIfThrottled(state, consumer)
  leaveBatch(state, claim)
  consumer.inFlight.delete(claim)
  countEnded(state, consumer, outcome, 1)
  if (outcome === 'requeued') consumer.queue.keepAgain(state.rows, claim.offset)
  state.rows.remove(claim)
  // Only the leader reads this heap, so a follower would keep dozens of ended claims for each queue.
  consumer.waiting.dropStale()
  noteWork(consumer)
  forgetMoved(state, consumer.queue, [claim.offset])
}

function wakeIfThrottled(state: MachineState, { inFlight, group, queue }: Consumer): void {
  if (inFlight.size >= state.inFlightMax(group.inFlight)) state.arrived.add(queue.topicId)
}

function countEnded(state: MachineState, consumer: Consumer, outcome: Outcome, count: number): void {
  endMessages(state, consumer, outcome, count)
  state.inFlight -= count
  consumer.group.inFlight -= count
}

/** Removes a consumed message and the acked messages that directly follow it, so that the lane can proceed. */
function leaveLane(state: MachineState, ended: Claim, lane: Lane<Claim>): void {
  const { laneSet, queue } = ended.consumer
  if (laneSet === undefined || lane.gone) return
  lane.open.splice(lane.open.indexOf(ended), 1)
  for (let first = lane.open[0]; first?.acked === true; first = lane.open[0]) {
    lane.open.shift()
    dropClaim(state, first, first.settledAs)
  }
  const first = lane.open[0]
  if (first === undefined) lane.freeSince = state.timeWithLeader
  const wasFull = laneSet.lanes.size >= LANES_PER_GROUP_TOPIC_MAX
  if (first === undefined) laneSet.relist(lane)
  else listClaim(state, first)
  if (wasFull || lane.isReady(state.timeWithLeader) || isNextInLite(ended.consumer, lane))
    state.arrived.add(queue.topicId)
}

/** New messages of a lite topic are neither examined nor parked until the delivered ones are consumed. */
function isNextInLite({ cursor, queue }: Consumer, lane: Lane<Claim>): boolean {
  return lane.gone && cursor < queue.nextOffset && isLiteQueue(queue)
}

/** Acks a message while an earlier one in its lane is unacked. It may be redelivered after that one. */
export function ackOutOfOrder(state: MachineState, claim: Claim, reason: SettleReason): void {
  claim.acked = true
  if (!LEGACY_CLAIMS[state.level]?.omitsBalance) claim.settledAs = reason
  claim.autoRenew = false
  leaveBatch(state, claim)
  moveTo(state, claim, state.timeWithLeader)
  if (claim.lane?.isReady(state.timeWithLeader) === true) state.arrived.add(claim.consumer.queue.topicId)
}

/**
 * Deletes a group's position in a queue, and skips what it has not consumed there. Call it for all queues of a topic, unless
 * they are lite.
 */
export function endConsumer(state: MachineState, group: Group, consumer: Consumer): void {
  endUnread(state, group, consumer.queue, consumer.queue.nextOffset, 'skipped')
  endMessages(state, consumer, 'skipped', consumer.parked)
  const parent = state.topics.byId.get(consumer.queue.topicId)
  if (parent?.messageType === MESSAGE_TYPE_LITE) endLane(state, consumer)
  else if (consumer.laneSet !== undefined) endLaneSet(state, consumer.laneSet)
  const { queue, inFlight, stranded } = consumer
  const offsets = [...stranded]
  for (const claim of inFlight.values()) {
    offsets.push(claim.offset)
    leaveBatch(state, claim)
    inFlight.delete(claim)
    countEnded(state, consumer, claim.acked ? claim.settledAs : 'skipped', 1)
    state.rows.remove(claim)
  }
  stranded.clear()
  forgetMoved(state, queue, offsets)
  state.rows.remove(consumer)
}

function leaveBatch(state: MachineState, claim: Claim): void {
  const { batch, range } = claim
  if (batch === undefined) return
  if (range !== undefined) detach(state, claim, range)
  claim.batch = undefined
  batch.claims.delete(claim)
  closeIfEmpty(state, batch)
}

function closeIfEmpty(state: MachineState, batch: ClaimBatch): void {
  if (batch.claims.size + batch.ranges.length > 0) return
  forgetBatch(state, batch)
  batch.client.batches.delete(batch)
  if (batch.client.batches.size === 0) state.clients.delete(batch.client.key)
}

function forgetBatch(state: MachineState, batch: ClaimBatch): void {
  const { key } = batch
  const others = (state.batches.get(key) ?? []).filter((other) => other !== batch)
  if (others.length === 0) state.batches.delete(key)
  else state.batches.set(key, others)
}
