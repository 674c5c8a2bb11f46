/**
 * One planning interface for every kind of receive: unordered, by message group, FIFO, and lite topics by client
 * subscription. Each plan can be turned into the command that claims its messages.
 */
import type { Millis } from '../../../base/brand.ts'
import { ClaimPlanner } from './claim-planner.ts'
import { clientHash } from '../client-liveness.ts'
import type { Chosen, ClaimRequest, Missing, OrderDraft } from '../../delivery/draft.ts'
import { isOddTurn, isRetryFirst } from '../../delivery/queue-order.ts'
import type { EntryLookup, MessageLookup, PointerLookup } from '../../delivery/scanner.ts'
import type { ReceiveRequest } from '../../leader-port.ts'
import type { ClientHash, Command, QueueNumber, RequestKey } from '../../machine/commands.ts'
import { LitePlanner, type LiteRotation } from '../../lite/lite-planner.ts'
import { LiteRedrivePlanner } from '../../lite/lite-redrive-planner.ts'
import { ordersMessageGroups } from '../../machine/fifo/message-groups.ts'
import { MESSAGE_TYPE_LITE } from '../../machine/index.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { GroupView, TopicView } from '../../machine/view.ts'
import type { MessageReader } from '../../queue/message-reader.ts'
import { OrderPlanner } from '../../fifo/order-planner.ts'
import type { Matcher } from '../../filter/matcher.ts'
import type { RunningFilter, RunningFilters } from '../../filter/running-filters.ts'

/** The fields of a claim command that come from the request rather than the plan. */
export interface ClaimHead {
  readonly request: RequestKey
  readonly client: ClientHash
  readonly invisibleMs: Millis
  readonly autoRenew: boolean
  readonly inRanges: boolean
}

/** The plan for one receiver. */
export interface RoundPlan {
  readonly chosen: readonly Chosen[]
  /** Data that must be read from disk before planning can continue. */
  readonly missing: readonly Missing[]
  /** The queues whose state the command changes. If empty, there is nothing to propose. */
  readonly queues: readonly QueueNumber[]
  command(head: ClaimHead): Command
}

export interface RoundOptions {
  readonly view: MachineView
  readonly reader: MessageReader
  readonly matcher: Matcher
  readonly group: GroupView
  readonly topic: TopicView
  readonly now: Millis
  readonly stored: MessageLookup
  /** Queues with claims in progress, whose state is unknown. */
  readonly busy: ReadonlySet<QueueNumber>
  readonly liteRotation: LiteRotation
  /** As in `ScannerOptions`. */
  readonly filters?: RunningFilters | undefined
}

/** A receiver with the client that it belongs to. */
export interface Receiver extends ClaimRequest {
  readonly client: ClientHash
}

export function receiverOf({ filter, messagesMax, isOnePerLane, clientId }: ReceiveRequest): Receiver {
  return { filter, messagesMax, isOnePerLane, client: clientHash(clientId) }
}

/** Plans for one receiver at a time. `rotation` selects the starting point, so that nothing starves. */
export type RoundPlanner = (receiver: Receiver, rotation: number) => RoundPlan

export function roundPlanner(options: RoundOptions): RoundPlanner {
  if (options.topic.messageType === MESSAGE_TYPE_LITE) return oneAtATime(liteRound(options))
  const planFor = options.group.fifo ? orderedRound(options) : mixedRound(options)
  return options.filters === undefined ? planFor : oncePerIdleFilter(options.filters, planFor)
}

/** A filter that has found nothing in this round is not planned again, however many receivers wait with it. */
function oncePerIdleFilter(filters: RunningFilters, planFor: RoundPlanner): RoundPlanner {
  const idle = new Set<RunningFilter | undefined>()
  return (receiver, rotation) => {
    const running = filters.find(receiver.filter)
    const plan = idle.has(running) ? NOTHING : planFor(receiver, rotation)
    if (plan.queues.length === 0) idle.add(running)
    return plan
  }
}

/**
 * Outside FIFO groups, only the messages of message groups need lanes. While none is next, the round is an unordered one.
 * Otherwise one of the two planners has the whole round, because neither knows the other's tentative state.
 */
function mixedRound(options: RoundOptions): RoundPlanner {
  const { view, group, topic, now, reader, busy } = options
  const entries = ordersMessageGroups(view.level, group, topic) ? reader.cachedEntries() : undefined
  const free = freeRound(options, entries)
  const hasReadyLane = view.readyLanes(group.id, topic.id, now, 1).length > 0
  if (!hasReadyLane && (entries === undefined || !isMessageGroupNext(options, entries))) return free
  // Unordered claims wait too, or some queue would always be busy.
  if (busy.size > 0) return () => NOTHING
  const planner = new OrderPlanner(options)
  // The client does not know of the order, so it may handle a batch concurrently, or go on after a failure.
  const ordered: RoundPlanner = (receiver, turn) =>
    orderedPlan(planner.plan({ ...receiver, isOnePerLane: true }, turn), group, topic)
  let owner: RoundPlanner | undefined
  return (receiver, rotation) => {
    if (owner !== undefined) return owner(receiver, rotation)
    for (const planFor of isOddTurn(rotation) ? [free, ordered] : [ordered, free]) {
      const plan = planFor(receiver, rotation)
      if (plan.queues.length + plan.missing.length === 0) continue
      owner = planFor
      return plan
    }
    return NOTHING
  }
}

function isMessageGroupNext({ view, group, topic, now }: RoundOptions, entryAt: EntryLookup): boolean {
  return topic.queues.some((queue) => {
    const consumer = view.hasWork(group.id, queue, now) ? view.consumer(group.id, queue) : undefined
    return consumer !== undefined && (entryAt(queue, consumer.cursor)?.orderHash ?? 0) !== 0
  })
}

function freeRound(options: RoundOptions, orderedEntry: EntryLookup | undefined): RoundPlanner {
  const { view, group, topic, now, stored, reader, matcher, busy, filters } = options
  const planner = new ClaimPlanner({
    view,
    group,
    topic,
    now,
    stored,
    matcher,
    filters,
    orderedEntry,
    pointer: reader.cachedPointers(),
    isBusy: (queue) => busy.has(queue),
  })
  return (request, rotation) => {
    const { parts, chosen, missing } = planner.plan(request, rotation)
    const command = (head: ClaimHead): Command => ({ type: 'claim', groupId: group.id, parts, ...head })
    return { chosen, missing, queues: parts.map(({ queue }) => queue), command }
  }
}

/** A message group may span several queues, so a round occupies all of them. */
function orderedRound({ reader, busy, ...options }: RoundOptions): RoundPlanner {
  const { view, group, topic } = options
  const roundOf = (from: TopicView): RoundPlanner => {
    const planner = new OrderPlanner({ ...options, topic: from, reader })
    return (receiver, turn) =>
      busy.size > 0 ? NOTHING : orderedPlan(planner.plan(receiver, turn), group, from)
  }
  const retry = view.retryTopic(group.id, topic.id)
  return retry === undefined ? roundOf(topic) : withRetries(topic, roundOf(topic), roundOf(retry))
}

/** Each client gets only messages of the lite topics that it subscribes to, including redriven ones. */
function liteRound(options: RoundOptions): RoundPlanner {
  const { view, group, topic, reader, busy } = options
  const pointer: PointerLookup = (queue, offset) => reader.cachedPointer(queue, offset)
  const planner = new LitePlanner({ ...options, pointer })
  const own: RoundPlanner = (receiver) => {
    const draft = planner.plan(receiver, receiver.client)
    return orderedPlan(draft, group, { id: topic.id, queues: draft.queues })
  }
  const retry = view.retryTopic(group.id, topic.id)
  if (retry === undefined || retry.queues.some((queue) => busy.has(queue))) return own
  const redrives = new LiteRedrivePlanner({ ...options, pointer, retry })
  return withRetries(topic, own, (receiver) =>
    orderedPlan(redrives.plan(receiver, receiver.client), group, retry),
  )
}

/** The planners of lite topics fill a reply from one lane, so a receiver that needs distinct lanes gets one message. */
function oneAtATime(planFor: RoundPlanner): RoundPlanner {
  return (receiver, rotation) =>
    planFor(receiver.isOnePerLane === true ? { ...receiver, messagesMax: 1 } : receiver, rotation)
}

/** The retry topic is ordered separately, so a plan uses either the topic or its retry topic. */
function withRetries(topic: TopicView, own: RoundPlanner, retries: RoundPlanner): RoundPlanner {
  return (receiver, rotation) => {
    const [first, second] = isRetryFirst(topic, rotation) ? [retries, own] : [own, retries]
    // A source counts only the turns in which it is first, or it would always start with the same kind of work.
    const turn = Math.floor(rotation / 2)
    const plan = first(receiver, turn)
    return plan.queues.length + plan.missing.length > 0 ? plan : second(receiver, turn)
  }
}

/** A plan that occupies all queues of `from`, unless it changes nothing. */
function orderedPlan(draft: OrderDraft, group: GroupView, from: Pick<TopicView, 'id' | 'queues'>): RoundPlan {
  const { lanes, cursors, messages, chosen, missing } = draft
  const command = (head: ClaimHead): Command => {
    return { type: 'claimInOrder', groupId: group.id, topicId: from.id, lanes, cursors, messages, ...head }
  }
  return { chosen, missing, queues: lanes.length + cursors.length === 0 ? [] : from.queues, command }
}

const NOTHING: RoundPlan = { chosen: [], missing: [], queues: [], command: () => ({ type: 'advance' }) }
