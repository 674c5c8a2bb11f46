/**
 * Linearizable message queries on any member. The leader supplies the read index, and this member answers from its own queues,
 * message index and log.
 */
import type { LogIndex, LogPosition } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import { DEDUPE_MS, QUERIES_MAX, QUERY_BYTES_MAX, QUERY_MESSAGES_MAX } from '../base/limits.ts'
import { holdsOldMessages, MESSAGE_TYPE_DELAY, MESSAGE_TYPE_TRANSACTION } from '../broker/api/catalog.ts'
import { expiresAtOf } from '../broker/api/delivery.ts'
import {
  DecompressionBudget,
  type MessageFilter,
  type MessageReader,
  parseFilter,
  plainMessage,
  readStoredHeader,
  type StoredHeader,
} from '../broker/api/messages.ts'
import {
  type BrowseStart,
  currentDeliveryStatesOf,
  deliveryStatesOf,
  entriesUntil,
  type FoundMessage,
  type LogTrace,
  type MessageLocation,
  positionByTime,
  type Queries,
  retryTopicsOf,
  traceLog,
  unloggedReadersOf,
  type WaitingAnswer,
  type WaitingMessages,
  withRetries,
} from '../broker/api/queries.ts'
import type { MachineView } from '../broker/api/state.ts'
import { Admission } from '../routing/admission.ts'
import type { Draft } from '../rpc/draft.ts'
import type {
  BrowseMessagesRequest,
  CountDelayedMessagesResponse,
  GetMessageRequest,
  ListDelayedMessagesRequest,
  ListDelayedMessagesResponse,
  MessagesResponse,
  QueryMessagesRequest,
  StoredMessage,
  TraceGroup,
  TraceMessageRequest,
  TraceMessageResponse,
} from '../rpc/generated/query-types.ts'
import { type Shown, storedMessage } from './message-details.ts'
import { TextSearch } from './text-search.ts'

/** The timeout for the waits of a query: for the leader, for `apply` and for the message index. */
const WAIT_MS_MAX = 10_000
/** The timeout for the log scan of a trace. */
const TRACE_MS_MAX = 5_000
export const MESSAGES_DEFAULT = 32

export interface QueryAdminOptions {
  readonly queries: Queries
  readonly waiting: WaitingMessages
  readonly view: MachineView
  readonly reader: MessageReader
  /** Asks the leader for the index that a linearizable read starting now must wait for. */
  readonly readIndex: () => Promise<LogIndex>
  /** Returns a signal that aborts after this time. */
  readonly timeout: (ms: number) => AbortSignal
  readonly waitApplied: (index: LogIndex, signal: AbortSignal) => Promise<void>
  /** The bodies of applied entries that start at or after a position. */
  readonly bodiesFrom: (position: LogPosition) => AsyncIterable<Uint8Array>
  /** The body of the applied entry that holds a position, and the position of that body. */
  readonly bodyAround: (
    position: LogPosition,
  ) => Promise<{ position: LogPosition; body: Uint8Array } | undefined>
}

/** Where the log scan of a trace begins. */
interface ScanStart {
  readonly position: LogPosition
  /** The entry that holds `position`. The claims of waiting consumers are in the entry of the send. */
  readonly entry?: { readonly position: LogPosition; readonly body: Uint8Array } | undefined
  /** The scan may begin after entries that followed the message, for example because retention has deleted them. */
  readonly isLate: boolean
}

export class QueryAdmin {
  readonly #options: QueryAdminOptions
  readonly #admission = new Admission(QUERIES_MAX, Number.MAX_SAFE_INTEGER)

  constructor(options: QueryAdminOptions) {
    this.#options = options
  }

  /** The messages with an id, or else the delayed or half message that has it. */
  byId({ messageId, topic, withBody }: GetMessageRequest): Promise<Draft<MessagesResponse>> {
    const { queries, waiting } = this.#options
    return this.read(async (signal) => {
      if (messageId === '') throw new BrokerError('BAD_REQUEST', 'give the id of a message')
      const found = await queries.byId(messageId, topic || null, signal)
      return found.length > 0
        ? answer(queries.messages(found), withBody)
        : waitingAnswer(await waiting.byId(messageId, topic || null, signal), withBody)
    })
  }

  byKey(request: QueryMessagesRequest): Promise<Draft<MessagesResponse>> {
    const { topic, key, beginMs, endMs, messagesMax, withBody } = request
    const { queries } = this.#options
    return this.read(async (signal) => {
      if (key === '' || /\s/.test(key))
        throw new BrokerError('BAD_REQUEST', 'give one key without whitespace')
      const query = { topic, key, beginMs, endMs: boundOf(endMs), messagesMax: countOf(messagesMax) }
      return answer(queries.messages(await queries.byKey(query, signal)), withBody)
    })
  }

  browse(request: BrowseMessagesRequest): Promise<Draft<MessagesResponse>> {
    return this.read(() => this.#browse(request))
  }

  trace(request: TraceMessageRequest): Promise<Draft<TraceMessageResponse>> {
    return this.read((signal) => this.#trace(request, signal))
  }

  countDelayed(): Promise<Draft<CountDelayedMessagesResponse>> {
    return this.read((signal) => this.#options.waiting.countDelayed(signal))
  }

  listDelayed(request: ListDelayedMessagesRequest): Promise<Draft<ListDelayedMessagesResponse>> {
    const { topic, start, messagesMax, withBody } = request
    return this.read(async (signal) => {
      if (start !== null && ![start.dueMs, start.timerId].every(Number.isSafeInteger)) {
        throw new BrokerError('BAD_REQUEST', 'the due time and the timer id of "start" must be below 2^53')
      }
      const count = Math.min(countOf(messagesMax), QUERY_MESSAGES_MAX)
      const { messages, next } = await this.#options.waiting.listDelayed(topic, start, count, signal)
      const found = messages.map(({ stored }) => ({ topic, queueId: 0, offset: 0, stored }))
      const shown = (await answer(found, withBody)).messages ?? []
      return { messages: messages.map(({ position }, index) => ({ message: shown[index], position })), next }
    })
  }

  /**
   * Runs a query once this member has applied everything that was acknowledged before it. Throws BUSY if too many queries are
   * running.
   */
  async read<T>(query: (signal: AbortSignal) => Promise<T>): Promise<T> {
    this.#admission.enter(0)
    try {
      const signal = this.#options.timeout(WAIT_MS_MAX)
      await this.#options.waitApplied(await this.#options.readIndex(), signal)
      return await query(signal)
    } finally {
      this.#admission.leave(0)
    }
  }

  async #browse(request: BrowseMessagesRequest): Promise<Draft<MessagesResponse>> {
    const search = request.contains ? new TextSearch(request.contains) : undefined
    const found = await this.#options.queries.browse({
      topic: request.topic,
      queueId: request.queueId ?? null,
      start: startOf(request),
      endMs: boundOf(request.endMs),
      filter: browseFilter(request),
      search,
      messagesMax: countOf(request.messagesMax),
    })
    const shown = await answer(found.messages, request.withBody)
    return { ...shown, next: found.next, ...(search && { searched: search.count }) }
  }

  async #trace(request: TraceMessageRequest, signal: AbortSignal): Promise<Draft<TraceMessageResponse>> {
    const { view, bodiesFrom } = this.#options
    const found = await this.#traced(request, signal)
    const { messageId } = storedMessage(found, false)
    const find = async (retryTopic: string): Promise<readonly MessageLocation[]> =>
      messageId ? this.#options.queries.byId(messageId, retryTopic, signal) : []
    const copies = new Map<string, readonly MessageLocation[]>()
    for (const retryTopic of retryTopicsOf(view, deliveryStatesOf(view, found.queue, found.offset)))
      copies.set(retryTopic, await find(retryTopic))
    const returned = [...copies.values()].flat()
    const others = returned.filter(({ queue, offset }) => queue !== found.queue || offset !== found.offset)
    const { position, entry, isLate } = await this.#scanStartOf(found)
    const scanning = this.#options.timeout(TRACE_MS_MAX)
    const header = readStoredHeader(found.stored)
    const hasWaited =
      header?.messageType === MESSAGE_TYPE_DELAY || header?.messageType === MESSAGE_TYPE_TRANSACTION
    const log = await traceLog(
      async function* (from) {
        if (entry !== undefined) yield entry.body
        yield* bodiesFrom(from)
      },
      position,
      [found, ...others.slice(0, QUERY_MESSAGES_MAX)],
      (stored) => Boolean(messageId) && storedMessage({ ...found, stored }, false).messageId === messageId,
      scanning,
      {
        view,
        identity: hasWaited ? undefined : header,
        expiresAtMs: expiresAtOf(found.stored),
        precedingBytes: position - (entry?.position ?? position),
      },
    )
    // The states are read before any further wait, so that they match the last entry of the scan.
    const stands = await currentDeliveryStatesOf(
      view,
      found,
      async (retryTopic) => copies.get(retryTopic) ?? [],
    )
    const states = stands.map((delivery) => withRetries(view, delivery, log, others))
    const { events, bytesRead, complete } = log
    const early = hasWaited ? await this.#traceRepeats(found, header, scanning) : undefined
    const history = early?.events.length
      ? [...early.events, ...events].sort((one, other) => one.atMs - other.atMs)
      : events
    const groups: Draft<TraceGroup>[] = []
    for (const { group, state, attempt, visibleAtMs, deadLetterTopic } of states) {
      const isOver = state === 'done' || state === 'committed'
      const dead = isOver ? await this.#deadLetter(found, deadLetterTopic, signal) : null
      groups.push({
        group,
        state: dead === null ? state : 'dead',
        attempt,
        visibleMs: visibleAtMs,
        deadLetter: dead,
      })
    }
    const truncated =
      isLate || !complete || early?.complete === false || returned.length >= QUERY_MESSAGES_MAX
    const unloggedReaders = unloggedReadersOf(view, found, stands, log)
    return {
      message: storedMessage(found, false),
      groups,
      events: history.map(({ groupId, visibleAtMs, ...event }) => ({
        ...event,
        group: event.type === 'deduplicated' ? '' : groupNameOf(view, groupId),
        visibleMs: visibleAtMs,
      })),
      eventsComplete: !truncated && unloggedReaders.length === 0,
      truncated,
      unloggedReaders,
      logBytesRead: bytesRead + (early?.bytesRead ?? 0),
    }
  }

  /**
   * Finds the deduplicated resends of a delayed or transactional message. They can long precede the entry that enqueued the
   * message, where the main scan starts.
   */
  async #traceRepeats(
    location: MessageLocation,
    header: StoredHeader,
    signal: AbortSignal,
  ): Promise<LogTrace> {
    const { view, bodiesFrom } = this.#options
    const start = await positionByTime(bodiesFrom, view.floors.position, header.storedAtMs)
    // Time without a leader extends the deduplication window.
    const lastMs = header.storedAtMs + 2 * DEDUPE_MS
    const log = await traceLog(
      (from) => entriesUntil(bodiesFrom(from), lastMs),
      start,
      [location],
      () => false,
      signal,
      { identity: header },
    )
    return { ...log, events: log.events.filter(({ type }) => type === 'deduplicated') }
  }

  /** The one message that a trace asks for. */
  async #traced(request: TraceMessageRequest, signal: AbortSignal): Promise<FoundMessage> {
    const { messageId, topic, queueId, queueOffset } = request
    const { queries, waiting } = this.#options
    if (queueId !== undefined) {
      const found = await queries.at(topic, queueId, queueOffset)
      if (found !== undefined) return found
      throw new BrokerError('OFFSET_NOT_FOUND', `topic "${topic}" has no message there`)
    }
    if (messageId === '')
      throw new BrokerError('BAD_REQUEST', 'give a message id, or a topic, queue and offset')
    const all = await queries.byId(messageId, topic === '' ? null : topic, signal)
    // The trace starts at the original. Dead letters, retries and forwarded copies have the same id, but are stored later.
    const byAge = all.toSorted((one, other) => one.storedAtMs - other.storedAtMs)
    const first = byAge.find((one) => !holdsOldMessages(one.topic)) ?? byAge[0]
    const found = first && (await queries.at(first.topic, first.queueId, first.offset))
    if (found !== undefined) return found
    const late = await waiting.byId(messageId, topic || null, signal)
    const text =
      late.found === undefined
        ? `there is no message with id "${messageId}"`
        : `message "${messageId}" is in no queue yet, so it has not been delivered; "message get" shows what it is waiting for`
    throw new BrokerError('OFFSET_NOT_FOUND', text)
  }

  /**
   * The log position at which a message entered its queue. A late pointer does not record that position, so it is searched by
   * time.
   */
  async #scanStartOf({ queue, offset }: FoundMessage): Promise<ScanStart> {
    const { reader, view, bodiesFrom, bodyAround } = this.#options
    const { sinceSeconds = 0, position = 0 } = (await reader.entry(queue, offset)) ?? {}
    const floor = view.floors.position
    if (sinceSeconds > 0) {
      const start = await positionByTime(bodiesFrom, floor, 1_000 * sinceSeconds)
      // After the clock was set back, the search can end beyond the message.
      const isSetBack = 1_000 * sinceSeconds > view.now
      return { position: start, isLate: isSetBack || (start === floor && floor > 0) }
    }
    // The page keeps the original position of a message that was moved.
    if (position < floor) return { position: floor, isLate: true }
    const entry = await bodyAround(position as LogPosition)
    return { position: position as LogPosition, entry, isLate: entry === undefined }
  }

  async #deadLetter(
    found: FoundMessage,
    topic: string | null,
    signal: AbortSignal,
  ): Promise<Draft<StoredMessage> | null> {
    const { messageId } = storedMessage(found, false)
    if (topic === null || !messageId) return null
    const { queries } = this.#options
    const [place] = await queries.byId(messageId, topic, signal)
    const dead = place && (await queries.at(topic, place.queueId, place.offset))
    return dead === undefined ? null : storedMessage(dead, false)
  }
}

function groupNameOf(view: MachineView, groupId: number): string {
  if (groupId < 0) return `group of closed JMS consumer ${-groupId}`
  return view.groupById(groupId)?.name ?? `deleted group ${groupId}`
}

function startOf({ next, offset, beginMs }: BrowseMessagesRequest): BrowseStart {
  if (next.length > 0) return { from: 'places', places: next }
  if (offset !== undefined) return { from: 'offset', offset }
  return beginMs === undefined ? { from: 'offset', offset: 0 } : { from: 'time', timeMs: beginMs }
}

function browseFilter({ tags, sql }: BrowseMessagesRequest): MessageFilter {
  return sql === '' ? parseFilter('tag', tags) : parseFilter('sql', sql)
}

function boundOf(endMs: number): number {
  return endMs === 0 ? Number.POSITIVE_INFINITY : endMs
}

function countOf(messagesMax: number): number {
  return messagesMax === 0 ? MESSAGES_DEFAULT : messagesMax
}

/** Builds a response with as many bodies as fit. The remaining messages report only the length of their body. */
async function answer(
  found: AsyncIterable<Shown> | Iterable<Shown>,
  withBody: boolean,
): Promise<Draft<MessagesResponse>> {
  const shown: Draft<StoredMessage>[] = []
  const decompression = new DecompressionBudget()
  let bytes = 0
  for await (const one of found) {
    const isWanted = withBody && bytes <= QUERY_BYTES_MAX && !decompression.isSpent
    const stored = isWanted ? await plainMessage(one.stored, decompression) : one.stored
    bytes += stored.byteLength
    shown.push(
      storedMessage({ ...one, stored }, isWanted && (shown.length === 0 || bytes <= QUERY_BYTES_MAX)),
    )
  }
  return { messages: shown, next: [] }
}

function waitingAnswer({ found, unseen }: WaitingAnswer, withBody: boolean): Draft<MessagesResponse> {
  if (found === undefined) return { messages: [], next: [], waitingUnseen: unseen }
  const { dueMs, transactionId, parked, ...stored } = found
  const message = storedMessage({ ...stored, queueId: 0, offset: 0 }, withBody)
  return { messages: [], next: [], waiting: { message, dueMs, transactionId, parked } }
}
