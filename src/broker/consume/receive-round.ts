/**
 * What the receivers of one round get: messages in any order, for a fifo group in order, or of lite topics those
 * that each client subscribes to. One way to plan all and to turn a plan into the command that hands the messages out.
 */
import type { Millis } from '../../base/brand.ts'
import { type Chosen, ClaimPlanner, type Wish } from './claim-planner.ts'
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

/** What a plan does not know of its receiver. */
export interface ClaimHead {
  readonly request: RequestKey
  readonly client: ClientHash
  readonly invisibleMs: Millis
  readonly autoRenew: boolean
}

/** What one receiver is to get. */
export interface RoundPlan {
  readonly chosen: readonly Chosen[]
  /** What must be read from the disk before more can be planned. */
  readonly missing: readonly Missing[]
  /** The queues whose state the command changes; without one there is nothing to propose. */
  readonly queues: readonly QueueNumber[]
  command(head: ClaimHead): Command
}

export interface RoundOptions {
  readonly view: MachineView
  readonly reader: MessageReader
  readonly group: GroupView
  readonly topic: TopicView
  readonly now: Millis
  readonly stored: MessageLookup
  /** Queues with claims under way: their state is not known. */
  readonly busy: ReadonlySet<QueueNumber>
  readonly liteTurns: LiteTurns
}

/** A receiver with the client that it belongs to. */
export interface Receiver extends Wish {
  readonly client: ClientHash
}

export function receiverOf({ filter, messagesMax, clientId }: ReceiveRequest): Receiver {
  return { filter, messagesMax, client: clientHash(clientId) }
}

/** Plans for one receiver after the other, beginning with what `rotation` says, so that nothing starves. */
export type RoundPlanner = (receiver: Receiver, rotation: number) => RoundPlan

export function roundPlanner(options: RoundOptions): RoundPlanner {
  if (options.topic.messageType === MESSAGE_TYPE_LITE) return liteRound(options)
  return options.group.fifo ? orderedRound(options) : freeRound(options)
}

function freeRound({ view, group, topic, now, stored, reader, busy }: RoundOptions): RoundPlanner {
  const planner = new ClaimPlanner({
    view,
    group,
    topic,
    now,
    stored,
    pointer: reader.cachedPointers(),
    isBusy: (queue) => busy.has(queue),
  })
  return (wish, rotation) => {
    const { parts, chosen, missing } = planner.plan(wish, rotation)
    const command = (head: ClaimHead): Command => ({ type: 'claim', groupId: group.id, parts, ...head })
    return { chosen, missing, queues: parts.map(({ queue }) => queue), command }
  }
}

/** A message group may stand in every queue, so that one round holds all of them. */
function orderedRound({ reader, busy, ...options }: RoundOptions): RoundPlanner {
  const { view, group, topic } = options
  const retry = view.retryTopic(group.id, topic.id)
  // What came back to the group has an order of its own; turn by turn either comes first, so that neither starves.
  const sources = (retry === undefined ? [topic] : [topic, retry]).map((from) => ({
    from,
    planner: new OrderPlanner({ ...options, topic: from, reader }),
  }))
  return (wish, rotation) => {
    if (busy.size > 0) return NOTHING
    const [first, second] = rotation % 2 === 0 ? sources : sources.toReversed()
    // A source counts only the turns in which it is first, or it would always begin with the same kind of work.
    const turn = Math.floor(rotation / sources.length)
    const plan = first === undefined ? undefined : orderedPlan(first, options, wish, turn)
    const isDone = plan !== undefined && plan.queues.length + plan.missing.length > 0
    return second === undefined || isDone ? (plan ?? NOTHING) : orderedPlan(second, options, wish, turn)
  }
}

/** Of lite topics each client gets its own, also of what came back to the group. */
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
 * True for half of all turns, without a period (the Thue-Morse sequence). All clients count in one rotation: of two
 * that ask in turns, one would get all the even numbers.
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
  wish: Wish,
  rotation: number,
): RoundPlan {
  return orderedRoundPlan(planner.plan(wish, rotation), group, from)
}

/** A plan that holds all queues of where it is from. */
function orderedRoundPlan(plan: OrderPlan, group: GroupView, from: TopicView): RoundPlan {
  const { lanes, cursors, chosen, missing } = plan
  const queues = lanes.length + cursors.length === 0 ? [] : from.queues
  return { chosen, missing, queues, command: (head) => commandOf(plan, group, from, head) }
}

const NOTHING: RoundPlan = { chosen: [], missing: [], queues: [], command: () => ({ type: 'advance' }) }
