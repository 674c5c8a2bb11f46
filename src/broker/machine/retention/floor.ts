/**
 * The retention floor, below which the log is never read again. It moves in phases. First the rising floor is raised,
 * after which no new pointer refers to bytes below it. Then queues are trimmed and messages that are still needed are
 * moved up. Only then does the floor itself advance.
 */
import type { LogPosition, QueueOffset } from '../../../base/brand.ts'
import { gapsFrom, presentCount, skipGap } from '../../../base/gaps.ts'
import { PAGES_DROPPED_MAX, QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'
import type { DropPages, Floor, Reply, Trim } from '../commands.ts'
import { pageOf, type Queue } from '../queue/consume-queue.ts'
import type { Claim, Consumer } from '../consume/consumer.ts'
import { endClaim } from '../consume/claims/claim-ownership.ts'
import { noteWork } from '../fifo/lane-updates.ts'
import { LEGACY_RETENTION } from './legacy.ts'
import { noteIdle } from '../lite/lite-idle.ts'
import { beforeTrim } from '../mqtt/subscriptions.ts'
import { isLightQueue } from '../queue/light-queues.ts'
import type { Compact, PassFloor } from './compaction.ts'
import { countLoss, pruneLosses } from './losses.ts'
import { consumersOf, forgetMovedBetween } from './move-up.ts'
import { DONE, type MachineState } from '../state.ts'
import { dropStranded, loseStranded, strand } from '../fifo/stranded.ts'
import { cutGaps } from './cut-gaps.ts'
import { countDeleted, passForwards } from './trim-losses.ts'
import { pinnedFrom } from './pins.ts'
import { endMessages, firstUnread, setCursor } from '../consume/balance.ts'
import type { EndReason } from '../consume/ended-counts.ts'
import type { EndStranded, UnconsumedEnd } from './release-commands.ts'
import { barredBy, ReleaseCheck } from './release-mark.ts'
import { narrowUnowned } from './unowned.ts'

/** Stranding this many parked messages costs as much as deleting one row. A power of two, so that sums are exact. */
const PARKED_PER_COST = 16

/**
 * Neither floor decreases or passes a pin that holds it. In-flight and parked messages below their queue's minimum are
 * dropped if their bytes remain below the floor. If one of them is kept, the floor stays instead.
 */
export function floor(state: MachineState, command: Floor): Reply {
  const rising = Math.min(command.rising, pinnedFrom(state, 'rising')) as LogPosition
  if (rising > state.rising) state.rising = rising
  if (command.position <= state.floor) return DONE
  const passed = Math.min(command.position, state.rising, pinnedFrom(state, 'floor')) as LogPosition
  if (passed <= state.floor) return DONE
  pruneLosses(state)
  const result = dropMessagesBelow(state, passed, new ReleaseCheck(state, barredBy(command)))
  if (result === 'unfinished') return unfinished(state)
  if (result === 'dropped') state.floor = passed
  return DONE
}

/** Completes a rise as `floor` does, but keeps the stranded messages, whose pages still lead to their bytes. */
export function passFloor(state: MachineState, { position }: PassFloor): Reply {
  const reached = Math.min(position, state.rising, pinnedFrom(state, 'floor'))
  if (reached > state.floor) state.floor = reached as LogPosition
  return DONE
}

/** Starts a compaction, unless the floor is rising already or a pin holds the rising floor below the position. */
export function compact(state: MachineState, { position }: Compact): Reply {
  const isFree = pinnedFrom(state, 'rising') >= position
  if (state.rising > state.floor || position <= state.floor || !isFree) return { type: 'changedMeanwhile' }
  state.rising = position
  state.compaction.set(state.rows, position)
  return DONE
}

/** Drops the messages left below `position`, one whole consumer at a time, until one is kept or the step's budget ends. */
function dropMessagesBelow(
  state: MachineState,
  position: LogPosition,
  check: ReleaseCheck,
): 'dropped' | 'kept' | 'unfinished' {
  const stopBelow = state.inFlight + state.parked - stepCostMax(state)
  for (const consumer of holdingConsumers(state)) {
    if (state.inFlight + state.parked <= stopBelow) return 'unfinished'
    const { moved, minOffset } = consumer.queue
    const isLeft = (offset: QueueOffset): boolean => (moved.get(offset)?.position ?? -1) < position
    const claims = [...claimsBefore(consumer, minOffset)].filter(({ offset }) => isLeft(offset))
    const parked = new Set([...consumer.stranded].filter(isLeft))
    if (claims.length + parked.size > 0 && check.keepsHeld(consumer)) return 'kept'
    for (const claim of claims) endHeld(state, claim, 'lost')
    loseStranded(state, consumer, parked)
  }
  return 'dropped'
}

/** Ignores offsets that are still in their queue. */
export function endStranded(state: MachineState, { queue: number, offsets, reason }: EndStranded): Reply {
  const queue = state.topics.queueOfTopic(number)
  if (queue === undefined) return DONE
  const ended = [...new Set(offsets)].filter((offset) => offset < queue.minOffset)
  for (const consumer of consumersOf(state, queue)) {
    for (const claim of ended.flatMap((offset) => consumer.inFlight.get(offset) ?? []))
      endHeld(state, claim, reason)
    const parked = new Set(ended.filter((offset) => consumer.stranded.has(offset)))
    if (reason === 'lost') loseStranded(state, consumer, parked)
    else dropStranded(state, consumer, parked, reason)
  }
  state.arrived.add(queue.topicId)
  return DONE
}

function endHeld(state: MachineState, claim: Claim, reason: UnconsumedEnd): void {
  // An acked claim ends with the one before it in its lane.
  if (claim.gone) return
  if (reason === 'lost' && !claim.acked) countLoss(state, claim.consumer.groupId, 'unacknowledged', 1)
  endClaim(state, claim, reason)
  // A message that an AMQP link passed may have waited for this one.
  state.amqp.markReady(-claim.consumer.queue.topicId)
}

/** Consumers with claims or stranded messages, in an order that is the same on every member. */
function* holdingConsumers({ groups }: MachineState): Generator<Consumer> {
  for (const { consumers } of [...groups.byId.values()].sort((one, other) => one.id - other.id)) {
    const holding = [...consumers.values()].filter(
      ({ inFlight, stranded }) => inFlight.size + stranded.size > 0,
    )
    yield* holding.sort((one, other) => one.queue.queue - other.queue.queue)
  }
}

function stepCostMax(state: MachineState): number {
  return LEGACY_RETENTION[state.level]?.stepCostMax ?? state.bulkStepCostMax
}

export function unfinished(state: MachineState): Reply {
  state.rows.requestDrain()
  return { type: 'unfinished' }
}

/**
 * A queue's minimum never decreases, and passes neither its end nor a kept message. Trimmed messages that were never delivered to a group
 * count as missed. Below `TRIM_KEEPS_PARKED_LEVEL` the group also loses its parked messages.
 */
export function trim(state: MachineState, command: Trim): Reply {
  pruneLosses(state)
  let costLeft = stepCostMax(state)
  const check = new ReleaseCheck(state, barredBy(command))
  for (const item of command.queues) {
    const { queue: number, ended } = item
    const queue = state.topics.queues.get(number)
    if (queue === undefined || check.isOutdated(queue, item)) continue
    if (item.asGap === true) {
      const end = Math.min(item.minOffset, check.gapEnd(queue, item))
      const expiredFrom = ended?.reason === 'expired' ? ended.from : end
      const { cost, isFinished } = cutGaps(state, queue, { end, expiredFrom }, costLeft)
      if (!isFinished) return unfinished(state)
      costLeft -= cost
      continue
    }
    const wanted = Math.min(item.minOffset, check.trimEnd(queue, item)) as QueueOffset
    if (wanted <= queue.minOffset) continue
    if (costLeft <= 0) return unfinished(state)
    const { min, cost } = trimStep(state, queue, wanted, costLeft)
    costLeft -= cost + (state.mqtt.byQueue.get(number)?.subscriptions.size ?? 0)
    const isExpired = ended?.reason === 'expired' && ended.from < min && !isLightQueue(queue)
    const lostEnd = isExpired ? ended.from : min
    if (lostEnd > queue.minOffset) loseUntil(state, queue, lostEnd)
    if (min > queue.minOffset) trimQueue(state, queue, min, { reason: 'expired' })
    const lite = state.lite.byQueue.get(number)
    if (lite !== undefined) noteIdle(state, lite)
    if (min < wanted) return unfinished(state)
  }
  return DONE
}

function loseUntil(state: MachineState, queue: Queue, min: QueueOffset): void {
  if (isLightQueue(queue)) beforeTrim(state, queue, min)
  countDeleted(state, queue, { start: queue.minOffset, end: min })
  trimQueue(state, queue, min, { reason: 'lost', keepsParked: !LEGACY_RETENTION[state.level]?.dropsParked })
}

/** How far a queue can be trimmed towards `wanted` within `costMax`. Only moved and parked messages have a cost. */
export function trimStep(
  state: MachineState,
  queue: Queue,
  wanted: QueueOffset,
  costMax: number,
): { readonly min: QueueOffset; readonly cost: number } {
  let total = queue.moved.size
  let perOffset = 1
  for (const { parked } of consumersOf(state, queue)) {
    total += parked / PARKED_PER_COST
    if (parked > 0) perOffset += 1 / PARKED_PER_COST
  }
  const cost = Math.min(total, (wanted - queue.minOffset) * perOffset)
  if (cost <= costMax) return { min: wanted, cost }
  return { min: (queue.minOffset + Math.ceil(costMax / perOffset)) as QueueOffset, cost: costMax }
}

/**
 * Raises a queue's minimum offset, and any cursors below it, whose groups end the messages for `reason`. Parked messages between the old and the new minimum are
 * kept only with `keepsParked`. Those that were already stranded are always kept. The minimum also passes the
 * gaps and redriven dead letters that directly follow `to`.
 */
export function trimQueue(
  state: MachineState,
  queue: Queue,
  to: QueueOffset,
  {
    reason = 'skipped',
    keepsParked = true,
  }: { readonly reason?: EndReason; readonly keepsParked?: boolean } = {},
): void {
  let min = skipGap(queue.gaps, to)
  while (state.redriven.of(queue.queue).has(min)) min = skipGap(queue.gaps, min + 1)
  state.redriven.dropBelow(queue.queue, min)
  const before = queue.minOffset
  for (const group of isLightQueue(queue) ? [] : state.groups.byId.values()) {
    const start = firstUnread(group, queue) ?? min
    if (start < to) endMessages(state, group, reason, presentCount(queue, start, to))
    if (start < min) endMessages(state, group, 'skipped', presentCount(queue, Math.max(start, to), min))
  }
  if (queue.gaps.length > 0) passForwards(state, queue, { start: 0, end: min })
  state.movedBytes -= queue.mergedBytes(before, min)
  queue.minOffset = min
  queue.gaps = gapsFrom(queue.gaps, min)
  if (queue.released < min) queue.released = min
  if (queue.keptFrom < min) queue.keptFrom = min
  narrowUnowned(state.rows, queue, min, queue.nextOffset)
  state.topics.trimmed(queue, before)
  state.amqp.trimmed(queue)
  state.amqp.reasons.dropBelow(queue.queue, min)
  state.rows.touch(queue)
  for (const consumer of consumersOf(state, queue)) {
    strand(consumer, before)
    if (!keepsParked) {
      const passed = [...consumer.stranded].filter((offset) => offset >= before)
      dropStranded(state, consumer, new Set(passed), reason)
    }
    if (consumer.cursor < min) setCursor(state, consumer, min)
    noteWork(consumer)
  }
  // Moved rows below the old minimum need no check: they are deleted as soon as no group needs them.
  forgetMovedBetween(state, queue, before, min)
}

/**
 * Deletes a bounded number of pages below the minimum. Deletes none if they hold the only pointer to an in-flight or
 * parked message.
 */
export function dropPages(state: MachineState, command: DropPages): Reply {
  const queue = state.topics.queues.get(command.queue)
  const first = queue?.firstPage
  if (queue === undefined || first === undefined) return DONE
  const end = Math.min(command.endPage, pageOf(queue.minOffset), first + PAGES_DROPPED_MAX)
  const endOffset = end * QUEUE_PAGE_POINTERS
  for (const consumer of consumersOf(state, queue)) {
    for (const { offset } of claimsBefore(consumer, endOffset)) if (!queue.moved.has(offset)) return DONE
    for (const offset of consumer.stranded) if (offset < endOffset && !queue.moved.has(offset)) return DONE
  }
  queue.dropPages(state.rows, end)
  return DONE
}

/** A consumer's in-flight messages below an offset. */
export function* claimsBefore(consumer: Consumer, end: number): Generator<Claim> {
  if (consumer.inFlight.first >= end) return
  for (const claim of consumer.inFlight.values()) {
    if (claim.offset < end) yield claim
    // In-flight messages are in offset order, except in a FIFO group.
    else if (!consumer.group.fifo) return
  }
}
