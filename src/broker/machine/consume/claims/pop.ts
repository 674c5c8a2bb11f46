/**
 * Applies the commands for receiving (RocketMQ: pop): claims, acks, invisible time changes and releases. Each checks
 * that the leader's decision is still valid.
 */
import type { Millis } from '../../../../base/brand.ts'
import { isInGap } from '../../../../base/gaps.ts'
import {
  IN_FLIGHT_PER_GROUP_QUEUE_MAX,
  INVISIBLE_MS_MAX,
  RENEW_TOTAL_MS_MAX,
} from '../../../../base/limits.ts'
import type {
  Ack,
  ChangeInvisible,
  Claim as ClaimCommand,
  ClaimedMessage,
  ClaimPart,
  Delivery,
  Receipt,
  Release,
  ReleaseClient,
  Renew,
  Reply,
} from '../../commands.ts'
import { DEFAULT_BACKOFF, isRetryDelay } from '../../catalog/group-policy.ts'
import { REQUEST_KINDS } from '../../dedupe/request-window.ts'
import type { ClaimRepeat, Expire } from '../consume-commands.ts'
import {
  type Claim,
  type ClaimBatch,
  claimsOfBatch,
  type Consumer,
  type Range,
  UNCOUNTED_MAX,
} from '../consumer.ts'
import { attemptOf, deliveryNumber, resetsOf } from './delivery-number.ts'
import {
  ackOutOfOrder,
  addClaim,
  addRange,
  endClaim,
  endInRange,
  releaseClaim,
  hold,
  moveTo,
  openBatch,
} from './claim-ownership.ts'
import { limitUncounted } from '../../fifo/waiting-attempts.ts'
import { endSubscription } from '../../lite/lite-cursors.ts'
import { DONE, keyText, type MachineState, refused } from '../../state.ts'
import { advanceCursor } from '../balance.ts'
import { ClaimRange } from './claim-range.ts'
import { heldRun } from './held-run.ts'
import { latestDelivery, rememberLateAck, wasAckedLate } from './late-receipts.ts'
import { groupOffsets } from './range-bits.ts'
import type { SettleReason } from '../ended-counts.ts'

const NO_DEADLINE = 0 as Millis

/** Delivers messages to one receiver. A part that is no longer valid is skipped entirely. */
export function claim(state: MachineState, command: ClaimCommand): Reply {
  const group = state.groups.byId.get(command.groupId)
  if (group === undefined) return refused('GROUP_NOT_FOUND', `group ${command.groupId} does not exist`)
  if (group.fifo) return refused('BAD_REQUEST', `group ${group.name} reads in order`)
  if (command.invisibleMs < 1 || command.invisibleMs > INVISIBLE_MS_MAX) {
    return refused('BAD_REQUEST', `an invisible time is 1 to ${INVISIBLE_MS_MAX} ms`)
  }
  if (state.requests.find(command.request, REQUEST_KINDS.claim, state.timeWithLeader) >= 0) {
    return { type: 'claimed', messages: heldUnder(state, command.request) }
  }
  const messages: ClaimedMessage[] = []
  let batch: ClaimBatch | undefined
  for (const part of command.parts) {
    const consumer = group.consumers.get(part.queue)
    if (consumer === undefined || !partHolds(state, consumer, part)) continue
    advanceCursor(state, consumer, part.end, part.offsets.length)
    if (part.offsets.length + part.again.length > 0) {
      batch ??= openBatch(state, command.request, command.client)
      claimAgain(state, consumer, part, batch, command, messages)
      if (command.inRanges === true) claimRanges(state, consumer, part, batch, command, messages)
      else claimNew(state, consumer, part, batch, command, messages)
    }
  }
  state.requests.rememberClaim(command.request, state.timeWithLeader)
  return { type: 'claimed', messages }
}

/** Restarts the invisible time for a retried receive, because its client gets the messages only now. */
export function claimRepeat(state: MachineState, command: ClaimRepeat): Reply {
  if (command.invisibleMs < 1 || command.invisibleMs > INVISIBLE_MS_MAX) {
    return refused('BAD_REQUEST', `an invisible time is 1 to ${INVISIBLE_MS_MAX} ms`)
  }
  for (const batch of state.batches.get(keyText(command.request)) ?? []) {
    for (const held of [...batch.claims, ...batch.ranges]) {
      if (held.visibleAt <= state.timeWithLeader) continue
      held.firstClaimedAt = state.timeWithLeader
      // The deadline always increases, so that a release with the old deadline does not match.
      const end = Math.max(state.timeWithLeader + command.invisibleMs, held.visibleAt + 1) as Millis
      moveTo(state, held, end)
    }
  }
  return { type: 'claimed', messages: heldUnder(state, command.request) }
}

/** The messages that an already applied request still holds, ordered by queue and offset. */
export function heldUnder(state: MachineState, request: Uint8Array): ClaimedMessage[] {
  return (state.batches.get(keyText(request)) ?? [])
    .flatMap(claimsOfBatch)
    .filter((held) => held.visibleAt > state.timeWithLeader)
    .sort(byPlace)
    .map(claimed)
}

/** Messages outside lanes come first. The messages of one lane may be in several queues. */
function byPlace(one: Claim, other: Claim): number {
  if (one.lane !== undefined || other.lane !== undefined) {
    return (one.lane?.key ?? -1) - (other.lane?.key ?? -1) || one.place - other.place
  }
  return one.consumer.queue.queue - other.consumer.queue.queue || one.offset - other.offset
}

/** Describes a claimed message for its receiver. */
export function claimed(held: Claim): ClaimedMessage {
  return {
    queue: held.consumer.queue.queue,
    offset: held.offset,
    attempt: held.delivery,
    uncounted: held.uncounted > 0 ? held.uncounted : undefined,
    deadline: held.visibleAt,
  }
}

function partHolds(state: MachineState, consumer: Consumer, part: ClaimPart): boolean {
  const { start, end, offsets, again } = part
  if (consumer.cursor !== start || end < start || end > consumer.queue.nextOffset) return false
  if (consumer.inFlight.size + offsets.length > IN_FLIGHT_PER_GROUP_QUEUE_MAX) return false
  const { gaps } = consumer.queue
  let from: number = start
  for (const offset of offsets) {
    if (offset < from || offset >= end || (gaps.length > 0 && isInGap(gaps, offset))) return false
    from = offset + 1
  }
  for (const offset of again) {
    const held = consumer.inFlight.get(offset)
    if (held === undefined || held.lane !== undefined) return false
    if (held.visibleAt > state.timeWithLeader || held.exhausted) return false
  }
  return again.length <= 1 || new Set(again).size === again.length
}

function claimAgain(
  state: MachineState,
  consumer: Consumer,
  part: ClaimPart,
  batch: ClaimBatch,
  command: ClaimCommand,
  messages: ClaimedMessage[],
): void {
  for (const offset of part.again) {
    const held = consumer.inFlight.get(offset)
    if (held === undefined) continue
    held.attempt++
    held.firstClaimedAt = state.timeWithLeader
    hold(state, held, batch, command.autoRenew, (state.timeWithLeader + command.invisibleMs) as Millis)
    messages.push(claimed(held))
  }
}

function claimNew(
  state: MachineState,
  consumer: Consumer,
  part: ClaimPart,
  batch: ClaimBatch,
  command: ClaimCommand,
  messages: ClaimedMessage[],
): void {
  for (const offset of part.offsets) {
    const held = addClaim(state, consumer, offset)
    hold(state, held, batch, command.autoRenew, (state.timeWithLeader + command.invisibleMs) as Millis)
    messages.push(claimed(held))
  }
}

function claimRanges(
  state: MachineState,
  consumer: Consumer,
  { queue, offsets }: ClaimPart,
  batch: ClaimBatch,
  { autoRenew, invisibleMs }: ClaimCommand,
  messages: ClaimedMessage[],
): void {
  const now = state.timeWithLeader
  const deadline = (now + invisibleMs) as Millis
  for (const { offset, bits } of groupOffsets(offsets)) {
    const range = new ClaimRange(consumer, batch, offset, bits, autoRenew, now)
    addRange(state, range)
    moveTo(state, range, deadline)
  }
  const attempt = deliveryNumber(1, consumer.resets)
  for (const offset of offsets) messages.push({ queue, offset, attempt, uncounted: undefined, deadline })
}

/** Acknowledges deliveries. Each receipt has its own result. */
export function ack(state: MachineState, { request, receipts, merged, acceptsLate }: Ack): Reply {
  const { requests, timeWithLeader } = state
  const valid: boolean[] = []
  for (let key: Uint8Array | undefined = request, i = 0; key !== undefined; key = merged?.[i++]?.request) {
    const own = merged === undefined ? receipts : receipts.slice(valid.length, merged[i]?.start)
    const repeat = requests.find(key, REQUEST_KINDS.ack, timeWithLeader)
    const results = repeat >= 0 ? requests.ackAnswer(repeat) : ackAll(state, own, 'acknowledged', acceptsLate)
    if (repeat < 0) requests.rememberAck(key, results, timeWithLeader)
    if (merged === undefined) return { type: 'acked', valid: results }
    // A recorded answer of another length must not shift the results of the next request.
    for (let at = 0; at < own.length; at++) valid.push(results[at] === true)
  }
  return { type: 'acked', valid }
}

/** Like `ack`, but without request deduplication, because it is never retried. */
export function expire(state: MachineState, { receipts, reason }: Expire): Reply {
  return { type: 'acked', valid: ackAll(state, receipts, reason ?? 'expired') }
}

function ackAll(
  state: MachineState,
  receipts: readonly Receipt[],
  reason: SettleReason,
  acceptsLate = false,
): boolean[] {
  const valid: boolean[] = []
  const accept = (isValid: boolean): void => {
    valid.push(acceptsLate ? ackLate(state, receipts[valid.length] as Receipt, isValid) : isValid)
  }
  while (valid.length < receipts.length) {
    const receipt = receipts[valid.length] as Receipt
    const run = heldRun(state, receipts, valid.length)
    if (run === undefined) {
      accept(ackOne(state, receipt, reason))
      continue
    }
    if (reason === 'acknowledged')
      state.groups.byId.get(receipt.groupId)?.consumed.add(state.now, run.end - valid.length, 0)
    endInRange(state, run.range, run.bits, reason)
    while (valid.length < run.end) accept(true)
  }
  return valid
}

function ackOne(state: MachineState, receipt: Receipt, reason: SettleReason): boolean {
  const consumer = state.groups.consumer(receipt.groupId, receipt.queue)
  if (consumer === undefined) return false
  const held = consumer.inFlight.get(receipt.offset)
  // The message is already acked. This delivery acked it if its initial deadline has not passed.
  if (held === undefined) {
    return (
      receipt.offset < consumer.cursor &&
      receipt.deadline > state.timeWithLeader &&
      isOfNow(consumer, receipt)
    )
  }
  if (held.acked && held.delivery === receipt.attempt) return receipt.deadline > state.timeWithLeader
  if (!isHeldBy(state, held, receipt)) return false
  settle(state, held, reason)
  return true
}

/** The result of a receipt that may be late. `isAcked` is its result by the rules for a timely one. */
function ackLate(state: MachineState, receipt: Receipt, isAcked: boolean): boolean {
  const held = isAcked ? undefined : latestDelivery(state, receipt)
  if (held !== undefined) settle(state, held, 'acknowledged')
  const isValid = isAcked || held !== undefined || wasAckedLate(state, receipt)
  if (isValid && receipt.deadline <= state.timeWithLeader) rememberLateAck(state, receipt)
  return isValid
}

function settle(state: MachineState, held: Claim, reason: SettleReason): void {
  if (reason === 'acknowledged') state.groups.byId.get(held.consumer.groupId)?.consumed.add(state.now, 1, 0)
  if (held.lane === undefined || held.lane.open[0] === held) endClaim(state, held, reason)
  else ackOutOfOrder(state, held, reason)
}

/** Sets a new invisible time, counted from now. This turns off automatic renewal. */
export function changeInvisible(state: MachineState, command: ChangeInvisible): Reply {
  const repeat = state.requests.find(command.request, REQUEST_KINDS.changeInvisible, state.timeWithLeader)
  if (repeat >= 0) {
    const { valid, deadline } = state.requests.changeAnswer(repeat)
    return { type: 'changed', valid, deadline }
  }
  if (command.invisibleMs > INVISIBLE_MS_MAX) {
    return refused('BAD_REQUEST', `an invisible time is at most ${INVISIBLE_MS_MAX} ms`)
  }
  const { receipt, acceptsLate = false } = command
  const held = heldDelivery(state, receipt) ?? (acceptsLate ? latestDelivery(state, receipt) : undefined)
  const valid = held !== undefined
  const deadline = valid ? ((state.timeWithLeader + command.invisibleMs) as Millis) : NO_DEADLINE
  if (held !== undefined) {
    noteRetryOrRenewal(state, held, command)
    held.autoRenew = false
    if (command.suspend === true) suspend(held)
    // The receiver gives up the last attempt, so the dead letter must not wait for a late acknowledgement.
    if (acceptsLate && command.invisibleMs === 0 && held.exhausted) releaseClaim(state, held)
    else moveTo(state, held, deadline)
    if (command.invisibleMs === 0) state.arrived.add(held.consumer.queue.topicId)
  }
  state.requests.rememberChange(command.request, valid, deadline, state.timeWithLeader)
  return { type: 'changed', valid, deadline }
}

/**
 * The protocols have one call for a retry and for more time. A receiver is taken to renew if it repeats the invisible time of
 * its receive after a tenth of that time. The bound is low because a client can count from the start of its long poll.
 * A retry is certain only after a push, or with the group's retry delay.
 */
function noteRetryOrRenewal(
  state: MachineState,
  held: Claim,
  { invisibleMs, suspend: isSuspended }: ChangeInvisible,
): void {
  const now = state.timeWithLeader
  held.receivedForMs ||= held.visibleAt - held.firstClaimedAt
  const isRenewal = invisibleMs === held.receivedForMs && now - held.firstClaimedAt >= invisibleMs / 10
  held.mayBePostponed = held.autoRenew || !isRenewal
  const backoff = state.groups.byId.get(held.consumer.groupId)?.policy.backoff ?? DEFAULT_BACKOFF
  const retries = Math.max(0, attemptOf(held.attempt) - held.uncounted - 1)
  held.awaitsRetry =
    held.autoRenew || isSuspended === true || (!isRenewal && isRetryDelay(backoff, retries, invisibleMs))
}

/** Excludes the delivery from the attempt count, only once however often it is suspended. */
function suspend(held: Claim): void {
  if (held.lane === undefined || held.suspended || held.uncounted >= UNCOUNTED_MAX) return
  held.suspended = true
  held.uncounted++
}

/**
 * Releases claims that never reached a client. The attempt is not counted unless `counts` is set. An expired delivery
 * is released too, if it is still the latest.
 */
export function release(state: MachineState, command: Release): Reply {
  for (const delivery of command.deliveries) {
    const held = inFlight(state, delivery)
    if (held === undefined || held.batch === undefined || held.delivery !== delivery.attempt) continue
    if (delivery.deadline !== undefined && delivery.deadline !== held.visibleAt) continue
    if (command.counts !== true) uncount(state, held)
    releaseClaim(state, held)
  }
  if (command.counts === true) state.rows.requestDrain()
  return DONE
}

function uncount(state: MachineState, held: Claim): void {
  held.attempt--
  limitUncounted(state, held)
  // The message was due for redelivery before this claim, so it still is.
  if (held.lane !== undefined && held.exhausted) held.repeat = true
}

/** Releases a client's claims in one group or in all. The deliveries count as attempts. */
export function releaseClient(state: MachineState, command: ReleaseClient): Reply {
  leaveLite(state, command)
  const client = state.clients.get(keyText(command.client))
  if (client === undefined) return DONE
  for (const batch of client.batches) {
    for (const held of claimsOfBatch(batch)) {
      const ofGroup = command.groupId === null || held.consumer.groupId === command.groupId
      if (ofGroup && held.visibleAt > state.timeWithLeader) releaseClaim(state, held)
    }
  }
  return DONE
}

/** Ends the lite subscriptions of a client that is shutting down. */
function leaveLite(state: MachineState, { client, groupId }: ReleaseClient): void {
  const groups = groupId === null ? [...state.lite.subscriptions.keys()] : [groupId]
  for (const id of groups) {
    const subscription = state.lite.subscription(id, keyText(client))
    if (subscription !== undefined) endSubscription(state, subscription)
  }
}

/** Extends deliveries of live clients, up to the maximum duration of a delivery. */
export function renew(state: MachineState, command: Renew): Reply {
  if (command.invisibleMs > INVISIBLE_MS_MAX) {
    return refused('BAD_REQUEST', `an invisible time is at most ${INVISIBLE_MS_MAX} ms`)
  }
  const { deliveries, invisibleMs } = command
  for (let at = 0; at < deliveries.length;) {
    // Acknowledgements often overtake the renewal that confirms a push consumer's delivery.
    const run = heldRun(state, deliveries, at, true)
    const isWhole = run !== undefined && run.bits === run.range.bits
    const held = isWhole ? run.range : heldDelivery(state, deliveries[at] as Delivery)
    if (held?.autoRenew === true) extend(state, held, invisibleMs)
    at = isWhole ? run.end : at + 1
  }
  return DONE
}

function extend(state: MachineState, held: Claim | Range, invisibleMs: Millis): void {
  const end = Math.min(state.timeWithLeader + invisibleMs, held.firstClaimedAt + RENEW_TOTAL_MS_MAX) as Millis
  if (end > held.visibleAt) moveTo(state, held, end)
}

/** The claim that a delivery holds; `undefined` if it has expired or was superseded. */
export function heldDelivery(state: MachineState, delivery: Delivery): Claim | undefined {
  const held = inFlight(state, delivery)
  return held !== undefined && isHeldBy(state, held, delivery) ? held : undefined
}

function inFlight(state: MachineState, delivery: Delivery): Claim | undefined {
  return state.groups.consumer(delivery.groupId, delivery.queue)?.inFlight.get(delivery.offset)
}

function isHeldBy(state: MachineState, held: Claim, delivery: Delivery): boolean {
  return held.delivery === delivery.attempt && held.visibleAt > state.timeWithLeader
}

/** Whether the delivery happened after the last offset reset. */
export function isOfNow(consumer: Consumer, delivery: Delivery): boolean {
  return resetsOf(delivery.attempt) === resetsOf(deliveryNumber(0, consumer.resets))
}
