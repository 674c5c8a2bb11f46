/**
 * Traces one message: its current state in each group that reads its topic, and its history from a scan of the log
 * entries after it.
 */
import type { LogPosition, QueueOffset } from '../../base/brand.ts'
import { BytesError, viewOf } from '../../base/bytes.ts'
import { TRACE_BYTES_MAX, TRACE_EVENTS_MAX } from '../../base/limits.ts'
import { UnknownVersionError } from '../../base/state-machine.ts'
import { queueBacklog } from '../consume/offsets/group-lags.ts'
import type { Command, GroupId, QueueNumber, TopicId } from '../machine/commands.ts'
import { hasDeadline } from '../machine/consume/consumer.ts'
import { attemptOf } from '../machine/consume/claims/delivery-number.ts'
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

/** A due retry that is in no queue after this time has been deleted. */
const RETRY_LATE_MS_MAX = 60_000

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
  /** The groups that have passed between pulls and claims since the message was stored. */
  readonly handedOver: ReadonlySet<GroupId>
  /** The copies that were made for retries, in log order. Each enters its queue at `dueMs` or soon after. */
  readonly retries: readonly { readonly groupId: GroupId; readonly dueMs: number }[]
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
  // After a change to pulls, the offset has passed the remaining claims, which the leader has yet to turn into retries.
  if (claimed === 'inFlight' || claimed === 'visible') return claimed
  if (claimed !== undefined && (stored === undefined || group.classic?.isClassic !== true)) return claimed
  if (stored !== undefined) return offset < stored.offset ? 'committed' : 'uncommitted'
  const backlog = queueBacklog(view, group.id, queue)
  if (backlog === undefined) return undefined
  if (group.classic?.isClassic === true || group.classic?.hasClusteringMembers === true) return 'uncommitted'
  // The subscription has not been read yet. It skips the messages before its start.
  return offset < backlog.next && offset >= (view.queue(queue)?.minOffset ?? 0) ? 'done' : 'waiting'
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

/**
 * The state in a group for which the message was copied, because a classic consumer sent it back or the group changed its
 * protocol. `copies` are the locations of the message in retry topics.
 */
export function withRetries(
  view: MachineView,
  delivery: DeliveryState,
  { events, retries }: LogTrace,
  copies: readonly MessageLocation[],
): DeliveryState {
  const { groupId, state } = delivery
  const keepsOffsets = state === 'committed' || state === 'uncommitted'
  if (!keepsOffsets && state !== 'done') return delivery
  const last = events.findLast(
    (one) => one.groupId === groupId && (one.type === 'sentBack' || one.type === 'dead'),
  )
  const attempt = keepsOffsets && last?.type === 'sentBack' ? last.attempt + 1 : delivery.attempt
  const pending = { ...delivery, state: keepsOffsets ? 'retrying' : 'waiting', attempt } as const
  const topics = retryTopicsOf(view, [delivery]).map((name) => view.topic(name)?.id)
  const queued = copies.filter(({ queue }) => topics.includes(view.queue(queue)?.topicId))
  const made = retries.filter((one) => one.groupId === groupId)
  const dueMs = made.at(-1)?.dueMs ?? 0
  if (dueMs > view.now) return { ...pending, visibleAtMs: dueMs }
  if (made.length > queued.length && view.now < dueMs + RETRY_LATE_MS_MAX) return pending
  const unfinished = queued
    .flatMap(({ queue, offset }) => deliveryStatesOf(view, queue, offset))
    .find((one) => one.groupId === groupId && one.state !== 'done' && one.state !== 'committed')
  if (unfinished === undefined) return { ...delivery, attempt }
  return unfinished.state === 'inFlight' || unfinished.state === 'visible' ? unfinished : pending
}

/** The kinds of reader that may have received the message, and whose deliveries are not in the log. */
export function unloggedReadersOf(
  view: MachineView,
  { queue, stored }: { readonly queue: QueueNumber; readonly stored: Uint8Array },
  states: readonly DeliveryState[],
  { events, isBrowsed, handedOver }: LogTrace,
): string[] {
  const links = [...(view.amqp.byFeed.get(-(view.queue(queue)?.topicId ?? 0)) ?? [])]
  const readers = {
    pull:
      states.some(({ groupId, state }) => state.endsWith('committed') || handedOver.has(groupId)) ||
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
  /** The commands that end within this many bytes of the first entry precede the message. */
  readonly precedingBytes?: number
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
  { view, identity, expiresAtMs = 0, precedingBytes = 0 }: TraceOptions = {},
): Promise<LogTrace> {
  const clock = { stampMs: 0, pausedMs: 0, setBackMs: 0, order: 0 }
  const collectors = locations.map((location, at) => {
    const topic = view?.topicById(view.queue(location.queue)?.topicId ?? 0)
    return new StepCollector(location, clock, at === 0 ? { isCopy, identity, topic } : undefined)
  })
  let bytesRead = 0
  let complete = true
  for await (const body of bodies(position)) {
    const stepCount = collectors.reduce((sum, { steps }) => sum + steps.length, 0)
    complete = bytesRead < TRACE_BYTES_MAX && stepCount < TRACE_EVENTS_MAX && !signal.aborted
    if (!complete) break
    const skippedBytes = bytesRead === 0 ? precedingBytes : 0
    bytesRead += body.byteLength
    const times = timesOf(body)
    if (times === undefined) continue
    if (times.stampMs + times.setBackMs > clock.stampMs + clock.setBackMs) {
      clock.stampMs = times.stampMs
      clock.pausedMs = Math.max(clock.pausedMs, times.pausedMs)
      clock.setBackMs = times.setBackMs
    }
    for (const command of tracedCommands(body, times.size, skippedBytes)) {
      clock.order++
      for (const collector of collectors) traceCommand(command, collector)
    }
  }
  const isBrowsed = collectors.some((collector) => collector.isBrowsed)
  const steps = collectors[0]?.steps ?? []
  const handedOver = new Set(steps.flatMap((step) => (step.type === 'handedOver' ? step.groupId : [])))
  const retries = steps.flatMap((step) =>
    step.type === 'requeued' && !step.isDead
      ? { groupId: step.groupId, dueMs: Math.max(step.dueMs, step.stampMs) }
      : [],
  )
  const events = eventsOf(collectors, view, expiresAtMs)
  return { events, bytesRead, complete, isBrowsed, handedOver, retries }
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
  const histories = collectors.map((collector, at) => {
    const groups = view && groupsOfLinks(view, collector, collector.steps)
    const history = new LocationHistory(events, { isRedriven: at > 0, expiresAtMs, groupsOfLinks: groups })
    return { collector, history }
  })
  const all = histories.flatMap(({ collector, history }) =>
    collector.steps.map((step) => ({ history, step })),
  )
  for (const { history, step } of all.sort((one, other) => one.step.order - other.step.order))
    history.replay(step)
  for (const { collector, history } of histories)
    history.retractRefused(
      (groupId) => (view?.consumer(groupId, collector.queue)?.cursor ?? Infinity) <= collector.offset,
    )
  return events
}

function* tracedCommands(body: Uint8Array, start: number, skippedBytes: number): Generator<Command> {
  const view = viewOf(body)
  for (let at = start; at < body.byteLength;) {
    const end = commandEnd(view, at)
    if (end === undefined) return
    const command =
      end > skippedBytes && TRACED_KINDS.has(view.getUint8(at)) ? decoded(body.subarray(at, end)) : undefined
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
