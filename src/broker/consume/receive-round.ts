/**
 * One planning interface for the three kinds of receive: unordered, FIFO, and lite topics by client subscription. Each
 * plan can be turned into the command that claims its messages.
 */
import type { Millis } from '../../base/brand.ts'
import { type Chosen, ClaimPlanner, type ClaimRequest } from './claim-planner.ts'
import { clientHash } from './client-liveness.ts'
import type { MessageLookup, Missing, PointerLookup } from '../filter/filter-reads.ts'
import type { ReceiveRequest } from '../leader-port.ts'
import type { ClientHash, Command, QueueNumber, RequestKey } from '../machine/commands.ts'
import { type LitePlan, LitePlanner, type LiteTurns } from '../lite/lite-planner.ts'
import { LiteRedrivePlanner } from '../lite/lite-redrive-planner.ts'
import { MESSAGE_TYPE_LITE } from '../machine/index.ts'
import type { GroupView, MachineView, TopicView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import { type OrderPlan, OrderPlanner } from '../fifo/order-planner.ts'
import type { Matcher } from '../filter/matcher.ts'

/** The fields of a claim command that come from the request rather than the plan. */
export interface ClaimHead {
  readonly request: RequestKey
  readonly client: ClientHash
  readonly invisibleMs: Millis
  readonly autoRenew: boolean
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
  readonly liteTurns: LiteTurns
}

/** A receiver with the client that it belongs to. */
export interface Receiver extends ClaimRequest {
  readonly client: ClientHash
}

export function receiverOf({ filter, messagesMax, clientId }: ReceiveRequest): Receiver {
  return { filter, messagesMax, client: clientHash(clientId) }
}

/** Plans for one receiver at a time. `rotation` selects the starting point, so that nothing starves. */
export type RoundPlanner = (receiver: Receiver, rotation: number) => RoundPlan

export function roundPlanner(options: RoundOptions): RoundPlanner {
  if (options.topic.messageType === MESSAGE_TYPE_LITE) return liteRound(options)
  return options.group.fifo ? orderedRound(options) : freeRound(options)
}

function freeRound({ view, group, topic, now, stored, reader, matcher, busy }: RoundOptions): RoundPlanner {
  const planner = new ClaimPlanner({
    view,
    group,
    topic,
    now,
    stored,
    matcher,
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
  const retry = view.retryTopic(group.id, topic.id)
  // The retry topic is ordered separately. The two alternate in coming first, so that neither starves.
  const sources = (retry === undefined ? [topic] : [topic, retry]).map((from) => ({
    from,
    planner: new OrderPlanner({ ...options, topic: from, reader }),
  }))
  return (request, rotation) => {
    if (busy.size > 0) return NOTHING
    const [first, second] = rotation % 2 === 0 ? sources : sources.toReversed()
    // A source counts only the turns in which it is first, or it would always start with the same kind of work.
    const turn = Math.floor(rotation / sources.length)
    const plan = first === undefined ? undefined : orderedPlan(first, options, request, turn)
    const isDone = plan !== undefined && plan.queues.length + plan.missing.length > 0
    return second === undefined || isDone ? (plan ?? NOTHING) : orderedPlan(second, options, request, turn)
  }
}

/** Each client gets only messages of the lite topics that it subscribes to, including redriven ones. */
function liteRound(options: RoundOptions): RoundPlanner {
  const { group, topic, reader } = options
  const pointer: PointerLookup = (queue, offset) => reader.cachedPointer(queue, offset)
  const planner = new LitePlanner({ ...options, pointer })
  const again = returnedRound({ ...options, pointer })
  const ofLite = (receiver: Receiver): RoundPlan => {
    const plan: LitePlan = planner.plan(receiver, receiver.client)
    const { queues, chosen, missing } = plan
    return { queues, chosen, missing, command: (head) => commandOf(plan, group, topic, head) }
  }
  return (receiver, rotation) => {
    const isLiteFirst = hasEvenBits(rotation)
    const first = isLiteFirst ? ofLite(receiver) : again(receiver)
    if (first.queues.length + first.missing.length > 0) return first
    return isLiteFirst ? again(receiver) : ofLite(receiver)
  }
}

/**
 * True for half of all rotations, without a period (the Thue-Morse sequence). All clients share one rotation, so with
 * plain parity one of two alternating clients would get all the even numbers.
 */
function hasEvenBits(rotation: number): boolean {
  let isEven = true
  for (let bits = rotation; bits !== 0; bits &= bits - 1) isEven = !isEven
  return isEven
}

function returnedRound(
  options: RoundOptions & { readonly pointer: PointerLookup },
): (receiver: Receiver) => RoundPlan {
  const { view, group, topic, busy } = options
  const retry = view.retryTopic(group.id, topic.id)
  if (retry === undefined || retry.queues.some((queue) => busy.has(queue))) return () => NOTHING
  const planner = new LiteRedrivePlanner({ ...options, retry })
  return (receiver) => orderedRoundPlan(planner.plan(receiver, receiver.client), group, retry)
}

function commandOf(plan: OrderPlan, group: GroupView, from: TopicView, head: ClaimHead): Command {
  const { lanes, cursors, messages } = plan
  return { type: 'claimInOrder', groupId: group.id, topicId: from.id, lanes, cursors, messages, ...head }
}

interface OrderedSource {
  readonly from: TopicView
  readonly planner: OrderPlanner
}

function orderedPlan(
  { from, planner }: OrderedSource,
  { group }: Pick<RoundOptions, 'group'>,
  request: ClaimRequest,
  rotation: number,
): RoundPlan {
  return orderedRoundPlan(planner.plan(request, rotation), group, from)
}

/** A plan that occupies all queues of its source topic. */
function orderedRoundPlan(plan: OrderPlan, group: GroupView, from: TopicView): RoundPlan {
  const { lanes, cursors, chosen, missing } = plan
  const queues = lanes.length + cursors.length === 0 ? [] : from.queues
  return { chosen, missing, queues, command: (head) => commandOf(plan, group, from, head) }
}

const NOTHING: RoundPlan = { chosen: [], missing: [], queues: [], command: () => ({ type: 'advance' }) }
