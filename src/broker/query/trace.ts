/**
 * Traces one message: its current state in each group that reads its topic, and its history from a scan of the log
 * entries after it.
 */
import type { LogPosition, QueueOffset } from '../../base/brand.ts'
import { BytesError, viewOf } from '../../base/bytes.ts'
import { TRACE_BYTES_MAX, TRACE_EVENTS_MAX } from '../../base/limits.ts'
import { UnknownVersionError } from '../../base/state-machine.ts'
import { queueBacklog } from '../consume/group-lags.ts'
import type { Command, GroupId, QueueNumber, TopicId } from '../machine/commands.ts'
import { hasDeadline } from '../machine/consume/consumer.ts'
import { attemptOf } from '../machine/consume/delivery-number.ts'
import { decodeCommand } from '../machine/codec/command-decode.ts'
import { COMMAND_HEADER_BYTES } from '../machine/codec/command-encode.ts'
import { commandEnd, timesOf } from '../machine/codec/entry-codec.ts'
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../machine/catalog/topics.ts'
import type { RepeatedIdentity } from '../machine/dedupe/note-repeats.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { GroupView, MessageState } from '../machine/view.ts'
import type { MessageLocation } from './message-location.ts'
import { addressedName, NAME_PROPERTY, userPropertiesOf } from '../machine/mqtt/addressed-name.ts'
import { traceCommand, TRACED_KINDS } from '../machine/codec/command-traits.ts'
import { LocationHistory, type TraceEvent } from './trace-events.ts'
import { groupsOfLinks } from './trace-links.ts'
import { StepCollector } from './trace-steps.ts'

/** The current state of a message in one group. */
export interface DeliveryState {
  readonly group: string
  readonly groupId: GroupId
  /** A group that keeps only offsets has `committed` an offset past the message, or it is `uncommitted` or `retrying`. */
  readonly state: MessageState | 'committed' | 'uncommitted' | 'retrying'
  readonly attempt: number
  readonly visibleAtMs: number
  /** The topic that its dead letters go to, if it has one. */
  readonly deadLetterTopic: string | null
}

/** The events that were found, and how far the log was read for them. */
export interface LogTrace {
  readonly events: readonly TraceEvent[]
  readonly bytesRead: number
  /** False: the scan ended at its limit and later events are missing. */
  readonly complete: boolean
  /** A JMS browser attached to the topic after the message was stored. */
  readonly isBrowsed: boolean
}

/** The state of a message in each group that reads its topic. */
export function deliveryStatesOf(
  view: MachineView,
  queue: QueueNumber,
  offset: QueueOffset,
): DeliveryState[] {
  const topicId = view.queue(queue)?.topicId
  const states: DeliveryState[] = []
  for (const group of view.groups()) {
    const state = topicId === undefined ? undefined : stateOf(view, group, topicId, { queue, offset })
    if (state === undefined) continue
    const claim = state === 'done' ? undefined : view.claimAt(group.id, queue, offset)
    const name = `${DEAD_LETTER_PREFIX}${group.name}`
    states.push({
      group: group.name,
      groupId: group.id,
      state,
      attempt:
        claim === undefined ? 0 : attemptOf(claim.attempt) - view.uncountedInLane(group.id, queue, offset),
      visibleAtMs: claim !== undefined && hasDeadline(claim.visibleAt) ? claim.visibleAt : 0,
      deadLetterTopic: view.topic(name) === undefined ? null : name,
    })
  }
  return states
}

/** Classic and pull consumers claim nothing, so their state follows from the offset that they stored. */
function stateOf(
  view: MachineView,
  group: GroupView,
  topicId: TopicId,
  { queue, offset }: MessageLocation,
): DeliveryState['state'] | undefined {
  const claimed = group.topics.includes(topicId) ? view.stateOf(group.id, queue, offset) : undefined
  const stored = view.pullOffset(group.id, queue)
  if (claimed !== undefined && (stored === undefined || group.classic?.isClassic !== true)) return claimed
  if (stored === undefined) return queueBacklog(view, group.id, queue) && 'uncommitted'
  return offset < stored.offset ? 'committed' : 'uncommitted'
}

/**
 * As `deliveryStatesOf`, but for a redriven dead letter it reports the state of the redriven copy. `find` looks the message up
 * in a retry topic.
 */
export async function currentDeliveryStatesOf(
  view: MachineView,
  { queue, offset }: MessageLocation,
  find: (retryTopic: string) => Promise<readonly MessageLocation[]>,
): Promise<DeliveryState[]> {
  const states: DeliveryState[] = []
  for (const delivery of deliveryStatesOf(view, queue, offset)) {
    const { groupId, state } = delivery
    const retry = state === 'done' ? view.retryTopic(groupId, view.queue(queue)?.topicId ?? 0) : undefined
    const returned = retry === undefined ? [] : await find(retry.name)
    const again = returned.flatMap((location) => deliveryStatesOf(view, location.queue, location.offset))
    states.push(again.find((one) => one.groupId === groupId && one.state !== 'done') ?? delivery)
  }
  return states
}

/** The retry topics that may hold a redriven copy: a redrive can use any topic that the group reads. */
export function retryTopicsOf(view: MachineView, states: readonly DeliveryState[]): string[] {
  return states.flatMap(({ group, groupId }) => [
    ...(view.groupById(groupId)?.topics ?? []).flatMap((id) => view.retryTopic(groupId, id)?.name ?? []),
    ...(view.topic(RETRY_PREFIX + group) === undefined ? [] : [RETRY_PREFIX + group]),
  ])
}

/** The state in a classic group that has sent the message back. `copies` are its locations in retry topics. */
export function withClassicRetries(
  view: MachineView,
  delivery: DeliveryState,
  events: readonly TraceEvent[],
  copies: readonly MessageLocation[],
): DeliveryState {
  const { groupId, state } = delivery
  const last = events.findLast(
    (one) => one.groupId === groupId && (one.type === 'sentBack' || one.type === 'dead'),
  )
  if (last?.type !== 'sentBack' || (state !== 'committed' && state !== 'uncommitted')) return delivery
  const attempt = last.attempt + 1
  // A retry enters its queue in an entry that is stamped with its due time or later.
  if (last.visibleAtMs > view.now)
    return { ...delivery, state: 'retrying', attempt, visibleAtMs: last.visibleAtMs }
  const isQueued = copies.some(
    ({ queue, offset }) => offset >= (view.pullOffset(groupId, queue)?.offset ?? Infinity),
  )
  return { ...delivery, state: isQueued ? 'retrying' : state, attempt }
}

/** The kinds of reader that may have received the message, and whose deliveries are not in the log. */
export function unloggedReadersOf(
  view: MachineView,
  { queue, stored }: { readonly queue: QueueNumber; readonly stored: Uint8Array },
  states: readonly DeliveryState[],
  { events, isBrowsed }: LogTrace,
): string[] {
  const links = [...(view.amqp.byFeed.get(-(view.queue(queue)?.topicId ?? 0)) ?? [])]
  const readers = {
    pull:
      states.some(({ state }) => state.endsWith('committed')) ||
      events.some(({ type }) => type === 'committed'),
    mqtt: userPropertiesOf(stored).has(NAME_PROPERTY) || addressedName(stored) !== undefined,
    jms: isBrowsed || links.some(({ fields }) => ['topic', 'browser'].includes(fields.source.mode)),
  }
  return Object.entries(readers).flatMap(([name, mayHaveRead]) => (mayHaveRead ? name : []))
}

interface TraceOptions {
  /** Supplies the groups of AMQP links. */
  readonly view?: MachineView
  /** With an identity, the events include the dropped repeats of the message. */
  readonly identity?: RepeatedIdentity | undefined
  readonly expiresAtMs?: number
}

/**
 * Scans the log from `position` to its end or to a limit. `locations` holds the location of the message, followed by those
 * of its redriven and retried copies. `isCopy` recognizes the message in what a classic consumer sent back.
 */
export async function traceLog(
  bodies: (position: LogPosition) => AsyncIterable<Uint8Array>,
  position: LogPosition,
  locations: readonly MessageLocation[],
  isCopy: (stored: Uint8Array) => boolean,
  signal: AbortSignal,
  { view, identity, expiresAtMs = 0 }: TraceOptions = {},
): Promise<LogTrace> {
  const clock = { stampMs: 0, pausedMs: 0, setBackMs: 0, order: 0 }
  const collectors = locations.map((location, at) => {
    const topic = view?.topicById(view.queue(location.queue)?.topicId ?? 0)?.name
    return new StepCollector(location, clock, at === 0 ? { isCopy, identity, topic } : undefined)
  })
  let bytesRead = 0
  let complete = true
  for await (const body of bodies(position)) {
    const stepCount = collectors.reduce((sum, { steps }) => sum + steps.length, 0)
    complete = bytesRead < TRACE_BYTES_MAX && stepCount < TRACE_EVENTS_MAX && !signal.aborted
    if (!complete) break
    bytesRead += body.byteLength
    const times = timesOf(body)
    if (times === undefined) continue
    if (times.stampMs + times.setBackMs > clock.stampMs + clock.setBackMs) {
      clock.stampMs = times.stampMs
      clock.pausedMs = Math.max(clock.pausedMs, times.pausedMs)
      clock.setBackMs = times.setBackMs
    }
    for (const command of tracedCommands(body, times.size)) {
      clock.order++
      for (const collector of collectors) traceCommand(command, collector)
    }
  }
  const isBrowsed = collectors.some((collector) => collector.isBrowsed)
  return { events: eventsOf(collectors, view, expiresAtMs), bytesRead, complete, isBrowsed }
}

/** The entries of `bodies` up to the log time `lastMs`. */
export async function* entriesUntil(
  bodies: AsyncIterable<Uint8Array>,
  lastMs: number,
): AsyncGenerator<Uint8Array> {
  for await (const body of bodies) {
    if ((timesOf(body)?.stampMs ?? 0) > lastMs) return
    yield body
  }
}

/** The steps are replayed after the scan, because the group of an AMQP link can follow from a later step. */
function eventsOf(
  collectors: readonly StepCollector[],
  view: MachineView | undefined,
  expiresAtMs: number,
): TraceEvent[] {
  const events: TraceEvent[] = []
  const all = collectors.flatMap((collector, at) => {
    const groups = view && groupsOfLinks(view, collector, collector.steps)
    const history = new LocationHistory(events, { isRedriven: at > 0, expiresAtMs, groupsOfLinks: groups })
    return collector.steps.map((step) => ({ history, step }))
  })
  for (const { history, step } of all.sort((one, other) => one.step.order - other.step.order))
    history.replay(step)
  return events
}

function* tracedCommands(body: Uint8Array, start: number): Generator<Command> {
  const view = viewOf(body)
  for (let at = start; at < body.byteLength; ) {
    const end = commandEnd(view, at)
    if (end === undefined) return
    const command = TRACED_KINDS.has(view.getUint8(at)) ? decoded(body.subarray(at, end)) : undefined
    if (command !== undefined) yield command
    at = end
  }
}

function decoded(bytes: Uint8Array): Command | undefined {
  try {
    return decodeCommand(bytes[0] ?? 0, bytes[1] ?? 0, bytes.subarray(COMMAND_HEADER_BYTES))
  } catch (error) {
    if (error instanceof BytesError || error instanceof UnknownVersionError) return undefined
    throw error
  }
}
