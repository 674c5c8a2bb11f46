/**
 * Traces one message: its current state in each group that reads its topic, and its history from a scan of the log
 * entries after it.
 *
 * The log holds commands, not their results, so the scan must omit commands that `apply` refused. It repeats the rules
 * of `apply` as far as one message allows: a message is delivered if it is new to the group or visible again, and acks,
 * changes and renewals count only for its current delivery.
 */
import { unreachable } from '../../base/assert.ts'
import type { LogPosition, QueueOffset } from '../../base/brand.ts'
import { BytesError, viewOf } from '../../base/bytes.ts'
import { TRACE_BYTES_MAX, TRACE_EVENTS_MAX } from '../../base/limits.ts'
import { UnknownVersionError } from '../../base/state-machine.ts'
import { reconsumeTimesOf } from '../classic/retry-message.ts'
import { queueBacklog } from '../consume/group-lags.ts'
import type { Claim, Command, Delivery, GroupId, QueueNumber, TopicId } from '../machine/commands.ts'
import type { Requeue } from '../machine/classic/classic-commands.ts'
import { hasDeadline } from '../machine/consume/consumer.ts'
import { attemptOf } from '../machine/consume/delivery-number.ts'
import { decodeCommand } from '../machine/codec/command-decode.ts'
import { COMMAND_HEADER_BYTES, COMMAND_KINDS } from '../machine/codec/command-encode.ts'
import { commandEnd, type EntryTimes, timesOf } from '../machine/codec/entry-codec.ts'
import { DEAD_LETTER_PREFIX, RETRY_PREFIX } from '../machine/catalog/topics.ts'
import type { RepeatedIdentity } from '../machine/dedupe/note-repeats.ts'
import type { GroupView, MachineView, MessageState } from '../machine/view.ts'
import type { MessageLocation } from './message-location.ts'

/** The events in the history of a message. */
export type TraceEventType =
  | 'delivered'
  /** A retried receive got it again, as the same delivery. */
  | 'repeated'
  | 'acked'
  | 'changed'
  | 'renewed'
  | 'released'
  /** Its time to live expired before it was sent to a client. */
  | 'expired'
  | 'dead'
  /** The group's offset in the queue was reset, so it may get the message again. */
  | 'reset'
  /** A classic group stored an offset past the message, or past its retry. */
  | 'committed'
  /** A classic consumer sent it back, and gets it again through `%RETRY%group`. */
  | 'sentBack'
  /** Its sender repeated it, and the repeat was not stored. The event belongs to no group. */
  | 'deduplicated'

/** One event, in log time. */
export interface TraceEvent {
  readonly type: TraceEventType
  readonly atMs: number
  readonly groupId: GroupId
  readonly attempt: number
  /** A hash of the client id, as 16 hexadecimal digits. Empty if no client is involved. */
  readonly client: string
  /** When the message becomes visible again after this event; 0 if not applicable. */
  readonly visibleAtMs: number
}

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
      attempt: attemptOf(claim?.attempt ?? 0),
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

/**
 * Scans the log from `position` to its end or to a limit. `locations` holds the location of the message, followed by those
 * of its redriven and retried copies. `isCopy` recognizes the message in what a classic consumer sent back. With
 * `identity`, the events include the dropped repeats of the message.
 */
export async function traceLog(
  bodies: (position: LogPosition) => AsyncIterable<Uint8Array>,
  position: LogPosition,
  locations: readonly MessageLocation[],
  isCopy: (stored: Uint8Array) => boolean,
  signal: AbortSignal,
  identity?: RepeatedIdentity,
): Promise<LogTrace> {
  const events: TraceEvent[] = []
  const tracers: CommandReader[] = locations.map(
    (location, at) => new Tracer(location, at > 0, events, isCopy),
  )
  if (identity !== undefined) tracers.push(repeatTracer(identity, events))
  let bytesRead = 0
  for await (const body of bodies(position)) {
    const isLimitReached = bytesRead >= TRACE_BYTES_MAX || events.length >= TRACE_EVENTS_MAX
    if (isLimitReached || signal.aborted) return { events, bytesRead, complete: false }
    bytesRead += body.byteLength
    feed(tracers, body)
  }
  return { events, bytesRead, complete: true }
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

type CommandReader = Pick<Tracer, 'advance' | 'command'>

function repeatTracer(identity: RepeatedIdentity, events: TraceEvent[]): CommandReader {
  let atMs = 0
  return {
    advance: ({ stampMs }) => {
      atMs = stampMs
    },
    command: (command) => {
      if (command.type !== 'noteRepeats') return
      for (const { identityA = identity.identityA, identityB } of command.originals) {
        if (identityA === identity.identityA && identityB === identity.identityB)
          events.push({ type: 'deduplicated', atMs, groupId: 0, attempt: 0, client: '', visibleAtMs: 0 })
      }
    },
  }
}

function feed(tracers: readonly CommandReader[], body: Uint8Array): void {
  const view = viewOf(body)
  const times = timesOf(body)
  if (times === undefined) return
  for (const tracer of tracers) tracer.advance(times)
  let end: number | undefined = times.size
  while (end < body.byteLength) {
    const at: number = end
    end = commandEnd(view, at)
    if (end === undefined) return
    if (!TRACED_KINDS.has(view.getUint8(at))) continue
    const command = decoded(body.subarray(at, end))
    if (command !== undefined) for (const tracer of tracers) tracer.command(command)
  }
}

/** Commands that can affect a message in a queue. */
const TRACED = [
  'claim',
  'claimInOrder',
  'ack',
  'changeInvisible',
  'release',
  'releaseClient',
  'renew',
  'deadLetter',
  'forwardDead',
  'resetOffsets',
  'claimRepeat',
  'expire',
  'commitOffset',
  'requeue',
  'noteRepeats',
] as const
type TracedCommand = Extract<Command, { readonly type: (typeof TRACED)[number] }>
const TRACED_KINDS: ReadonlySet<number> = new Set(TRACED.map((type) => COMMAND_KINDS[type]))

/** A delivery, as reconstructed from the log. */
interface Held {
  attempt: number
  /** In time with a leader, like the deadline of a receipt. */
  visibleAtMs: number
  readonly client: string
  readonly request: string
}

type Claiming = Pick<Claim, 'groupId' | 'request' | 'client' | 'invisibleMs'>

/** Follows one location of a message through the log, and appends to the events shared by all its locations. */
class Tracer {
  readonly #events: TraceEvent[]
  readonly #isRedriven: boolean
  readonly #queue: QueueNumber
  readonly #offset: QueueOffset
  readonly #held = new Map<GroupId, Held>()
  /** The attempt that was acked last. */
  readonly #acked = new Map<GroupId, number>()
  /** The classic groups whose offset is past this location. */
  readonly #committed = new Set<GroupId>()
  readonly #isCopy: (stored: Uint8Array) => boolean
  #nowMs = 0
  /** The leaderless part of log time, which does not count for claims. */
  #pausedMs = 0
  #setBackMs = 0

  constructor(
    { queue, offset }: MessageLocation,
    isRedriven: boolean,
    events: TraceEvent[],
    isCopy: (stored: Uint8Array) => boolean,
  ) {
    this.#isCopy = isCopy
    this.#events = events
    this.#isRedriven = isRedriven
    this.#queue = queue
    this.#offset = offset
  }

  get #timeWithLeader(): number {
    return this.#nowMs + this.#setBackMs - this.#pausedMs
  }

  advance({ stampMs, pausedMs, setBackMs }: EntryTimes): void {
    if (stampMs + setBackMs <= this.#nowMs + this.#setBackMs) return
    this.#nowMs = stampMs
    this.#pausedMs = Math.max(this.#pausedMs, pausedMs)
    this.#setBackMs = setBackMs
  }

  command(command: TracedCommand): void {
    switch (command.type) {
      case 'claim': {
        const part = command.parts.find(({ queue }) => queue === this.#queue)
        if (part === undefined) return
        const isNew = part.offsets.includes(this.#offset)
        if (!isNew && !part.again.includes(this.#offset)) return
        this.#claimed(command, isNew)
        return
      }
      case 'claimInOrder': {
        const isThis = (one: { readonly queue: QueueNumber; readonly offset: QueueOffset }): boolean =>
          one.queue === this.#queue && one.offset === this.#offset
        const isHandedOut =
          command.lanes.some(({ messages }) => messages.some(isThis)) ||
          command.messages.some((one) => one.handedOut && isThis(one))
        if (isHandedOut) this.#claimed(command, null)
        return
      }
      case 'ack':
        for (const receipt of command.receipts) {
          if (this.#holds(receipt) === undefined) continue
          this.#event('acked', receipt.groupId, 0)
          this.#acked.set(receipt.groupId, attemptOf(receipt.attempt))
          this.#held.delete(receipt.groupId)
        }
        return
      case 'changeInvisible':
        this.#moved('changed', command.receipt, command.invisibleMs)
        return
      case 'renew':
        for (const delivery of command.deliveries) this.#moved('renewed', delivery, command.invisibleMs)
        return
      case 'release':
        for (const delivery of command.deliveries) {
          const { groupId, deadline } = delivery
          // A retried receive or a `changeInvisible` has moved the deadline since.
          if (deadline !== undefined && deadline !== this.#held.get(groupId)?.visibleAtMs) continue
          this.#released(delivery)
        }
        return
      case 'releaseClient':
        for (const [groupId, held] of this.#held) {
          if (held.client !== hex(command.client) || (command.groupId ?? groupId) !== groupId) continue
          this.#released({ groupId, queue: this.#queue, offset: this.#offset, attempt: held.attempt })
        }
        return
      case 'deadLetter':
        if (command.queue !== this.#queue || !command.items.some(({ offset }) => offset === this.#offset))
          return
        this.#event('dead', command.groupId, 0)
        this.#held.delete(command.groupId)
        return
      case 'forwardDead':
        if (this.#holds(command.receipt) === undefined) return
        this.#event('dead', command.receipt.groupId, 0)
        this.#held.delete(command.receipt.groupId)
        return
      case 'resetOffsets':
        if (command.queues.some(({ queue }) => queue === this.#queue)) this.#reset(command.groupId)
        return
      case 'expire':
        for (const receipt of command.receipts) if (this.#holds(receipt) !== undefined) this.#expired(receipt)
        return
      case 'claimRepeat':
        this.#repeated(hex(command.request), command.invisibleMs)
        return
      case 'commitOffset':
        if (command.queue === this.#queue && command.event === 'commit')
          this.#offsetStored(command.groupId, command.offset)
        return
      case 'requeue':
        if (!this.#isRedriven && command.source.kind === 'request' && this.#isCopy(command.stored))
          this.#sentBack(command)
        return
      case 'noteRepeats':
        return
      default:
        unreachable(command)
    }
  }

  /** `isNew` is `null` for an ordered claim, which can redeliver acked messages that follow an unacked one. */
  #claimed({ groupId, request, client, invisibleMs }: Claiming, isNew: boolean | null): void {
    const held = this.#held.get(groupId)
    if (isNew === (held !== undefined) || (held !== undefined && held.visibleAtMs > this.#timeWithLeader))
      return
    const visibleAtMs = this.#timeWithLeader + invisibleMs
    const attempt = (held?.attempt ?? this.#acked.get(groupId) ?? 0) + 1
    this.#held.set(groupId, { attempt, visibleAtMs, client: hex(client), request: hex(request) })
    this.#event('delivered', groupId, visibleAtMs)
  }

  #offsetStored(groupId: GroupId, offset: QueueOffset): void {
    if (offset <= this.#offset) this.#committed.delete(groupId)
    else if (!this.#committed.has(groupId)) {
      this.#committed.add(groupId)
      this.#event('committed', groupId, 0)
    }
  }

  /** The copy counts the attempts that have failed. */
  #sentBack({ groupId, target, dueMs, stored }: Requeue): void {
    const type = target === 'dead' ? 'dead' : 'sentBack'
    const attempt = reconsumeTimesOf(stored)
    this.#events.push({ type, atMs: this.#nowMs, groupId, attempt, client: '', visibleAtMs: dueMs })
  }

  /** The preceding claim was not a delivery: the message was never sent. */
  #expired({ groupId }: Delivery): void {
    const claimed = this.#events.findLastIndex((event) => event.groupId === groupId)
    if (this.#events[claimed]?.type === 'delivered') this.#events.splice(claimed, 1)
    this.#event('expired', groupId, 0)
    this.#held.delete(groupId)
  }

  #repeated(request: string, invisibleMs: number): void {
    for (const [groupId, held] of this.#held) {
      if (held.request !== request || held.visibleAtMs <= this.#timeWithLeader) continue
      held.visibleAtMs = this.#timeWithLeader + invisibleMs
      this.#event('repeated', groupId, held.visibleAtMs)
    }
  }

  /** A reset to an earlier offset makes the message new to the group; a reset to a later one skips it. */
  #reset(groupId: GroupId): void {
    // A retry topic may have been reset long before the message entered it.
    const isKnown = !this.#isRedriven || this.#held.has(groupId) || this.#acked.has(groupId)
    // One command may reset several locations of the message.
    const last = this.#events.at(-1)
    const isReported = last?.type === 'reset' && last.groupId === groupId && last.atMs === this.#nowMs
    if (isKnown && !isReported) this.#event('reset', groupId, 0)
    this.#held.delete(groupId)
    this.#acked.delete(groupId)
    this.#committed.delete(groupId)
  }

  #moved(type: 'changed' | 'renewed', delivery: Delivery, invisibleMs: number): void {
    const held = this.#holds(delivery)
    if (held === undefined) return
    held.visibleAtMs = this.#timeWithLeader + invisibleMs
    this.#event(type, delivery.groupId, held.visibleAtMs)
  }

  #released(delivery: Delivery): void {
    const held = this.#holds(delivery)
    if (held === undefined) return
    held.visibleAtMs = this.#timeWithLeader
    this.#event('released', delivery.groupId, 0)
    held.attempt -= 1
  }

  /** The delivery, if it holds this message. */
  #holds({ groupId, queue, offset, attempt }: Delivery): Held | undefined {
    if (queue !== this.#queue || offset !== this.#offset) return undefined
    const held = this.#held.get(groupId)
    return held?.attempt === attemptOf(attempt) && held.visibleAtMs > this.#timeWithLeader ? held : undefined
  }

  /** `endMs` is in time with a leader; 0 if not applicable. */
  #event(type: TraceEventType, groupId: GroupId, endMs: number): void {
    const held = this.#held.get(groupId)
    const { attempt = 0, client = '' } = held ?? {}
    const visibleAtMs = endMs === 0 ? 0 : endMs + this.#pausedMs - this.#setBackMs
    this.#events.push({ type, atMs: this.#nowMs, groupId, attempt, client, visibleAtMs })
  }
}

function decoded(bytes: Uint8Array): TracedCommand | undefined {
  try {
    const command = decodeCommand(bytes[0] ?? 0, bytes[1] ?? 0, bytes.subarray(COMMAND_HEADER_BYTES))
    return isTraced(command) ? command : undefined
  } catch (error) {
    if (error instanceof BytesError || error instanceof UnknownVersionError) return undefined
    throw error
  }
}

function isTraced(command: Command): command is TracedCommand {
  return TRACED.some((type) => type === command.type)
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex')
}
