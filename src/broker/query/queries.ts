/**
 * Message queries for operators: by id, by key, by time, and by queue and offset. They read this member's own queues
 * and index, so the caller must first ensure that every acknowledged write is applied. Reads are bounded, and a browse
 * returns the offsets from which to continue.
 */
import { type Millis, queueOffset, type QueueOffset } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { INDEX_CANDIDATES_MAX, QUERY_BYTES_MAX, QUERY_MESSAGES_MAX } from '../../base/limits.ts'
import { messageUnits, QUERIES } from '../../base/scheduler.ts'
import { requireTopic } from '../catalog/name-resolver.ts'
import { readStoredHeader } from '../machine/queue/stored-message.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { QueueView } from '../machine/view.ts'
import type { MessageFilter } from '../filter/message-filter.ts'
import { arrivalTime } from '../queue/arrival-time.ts'
import { binarySearch } from '../queue/binary-search.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import { offsetByTime } from '../queue/offset-by-time.ts'
import { snapshotOf } from '../queue/queue-snapshot.ts'
import { allQueuesOf, queueOf } from '../catalog/topic-queues.ts'
import { KeySearch } from './key-search.ts'
import type { MessageIndex } from './message-index.ts'
import type { MessageLocation, MessageMatch } from './message-location.ts'
import { hasId, wordHash } from './message-words.ts'
import type { Matcher } from '../filter/matcher.ts'

export interface QueriesOptions {
  readonly view: MachineView
  readonly reader: MessageReader
  readonly matcher: Matcher
  readonly index: MessageIndex
}

/** A message with its location. */
export interface FoundMessage extends MessageMatch {
  /** Header and raw bytes. */
  readonly stored: Uint8Array
  /** Why a consumer rejected the message, if it is a dead letter. */
  readonly reason?: string
}

export interface KeyQuery {
  readonly topic: string
  readonly key: string
  /** The range of store times, both ends included. */
  readonly beginMs: number
  readonly endMs: number
  /** The range and the order are those of the times at which the messages entered their queues. */
  readonly isByArrival?: boolean
  readonly messagesMax: number
}

export interface BrowseQuery {
  readonly topic: string
  /** `null`: all queues, in the order of time. */
  readonly queueId: number | null
  /** Where each queue starts: an offset, a time, or the `next` of an earlier response. */
  readonly start: BrowseStart
  /** The latest arrival time to include. */
  readonly endMs: number
  readonly filter: MessageFilter
  readonly search?: MessageSearch | undefined
  readonly messagesMax: number
}

/** A costly test of the messages that pass the filter, with a budget of its own. */
export interface MessageSearch {
  matches(message: FoundMessage): Promise<boolean>
  /** The browse ends here. Rule: false before the first message, so that every response makes progress. */
  readonly isSpent: boolean
}

export type BrowseStart =
  | { readonly from: 'offset'; readonly offset: number }
  | { readonly from: 'time'; readonly timeMs: number }
  | { readonly from: 'places'; readonly places: readonly QueuePlace[] }

export interface QueuePlace {
  readonly queueId: number
  readonly offset: number
}

export interface BrowseAnswer {
  readonly messages: readonly FoundMessage[]
  /** The offset at which each queue continues; empty if there are no more messages. */
  readonly next: readonly QueuePlace[]
}

/** Lite topics that are browsed together. */
const LITE_TOPICS_BROWSED_MAX = 1_000

/** One queue of a browse. */
interface Lane {
  readonly queue: QueueView
  offset: number
  head: FoundMessage | undefined
}

export class Queries {
  readonly #options: QueriesOptions

  constructor(options: QueriesOptions) {
    this.#options = options
  }

  /** Messages with this id, in all topics unless one is named: a dead letter has the id of its message. */
  async byId(id: string, topic: string | null, signal: AbortSignal): Promise<readonly MessageMatch[]> {
    const { view, index } = this.#options
    const topics = topic === null ? [...view.topics()] : [requireTopic(view, topic)]
    await index.caughtUp(
      topics.flatMap((one) => [...allQueuesOf(view, one)]),
      signal,
    )
    const locations = await index.find(null, wordHash(id))
    const inTopic = locations.filter(
      ({ queue }) => topic === null || view.queue(queue)?.topicId === topics[0]?.id,
    )
    const meant: MessageMatch[] = []
    for await (const { stored, ...match } of this.messages(inTopic)) {
      if (hasId(stored, id)) meant.push(match)
      if (meant.length >= QUERY_MESSAGES_MAX) break
    }
    return meant
  }

  /** Messages of a topic with this key, the newest first. Throws TOPIC_NOT_FOUND and BUSY. */
  async byKey(query: KeyQuery, signal: AbortSignal): Promise<readonly MessageMatch[]> {
    const { view, reader, index } = this.#options
    const topic = requireTopic(this.#options.view, query.topic)
    await index.caughtUp([...allQueuesOf(view, topic)], signal)
    const messagesMax = countOf(query.messagesMax)
    const keySearch = new KeySearch({
      ...query,
      messagesMax,
      view,
      reader,
      read: (location) => this.#read(location),
    })
    return keySearch.search(index.runsWith(topic.id, wordHash(query.key)), signal)
  }

  /** Reads one message at a time, so that the caller controls memory use. Skips deleted messages. */
  async *messages(locations: readonly MessageLocation[]): AsyncGenerator<FoundMessage> {
    for (const location of locations) {
      const found = await this.#read(location)
      if (found !== undefined) yield found
    }
  }

  /** The message at an offset; `undefined` if there is none. Throws TOPIC_NOT_FOUND. */
  async at(topic: string, queueId: number, offset: number): Promise<FoundMessage | undefined> {
    const queue = queueOf(this.#options.view, requireTopic(this.#options.view, topic), queueId)
    const live = queue === undefined ? undefined : this.#options.view.queue(queue)
    if (queue === undefined || live === undefined) return undefined
    const isThere = Number.isSafeInteger(offset) && offset >= 0 && offset < live.nextOffset
    if (!isThere) return undefined
    return this.#read({ queue, offset: offset as QueueOffset })
  }

  /** The queue id of a lite topic. Throws TOPIC_NOT_FOUND, also for a missing lite topic. */
  liteQueueId(topic: string, liteTopic: string): number {
    const { view } = this.#options
    const lite = view.liteTopic(requireTopic(view, topic).id, liteTopic)
    if (lite === undefined) {
      throw new BrokerError('TOPIC_NOT_FOUND', `topic "${topic}" has no lite topic "${liteTopic}"`)
    }
    return view.queue(lite.queue)?.queueId ?? 0
  }

  /** Messages of a topic in arrival order. Throws TOPIC_NOT_FOUND and BAD_REQUEST. */
  async browse(query: BrowseQuery): Promise<BrowseAnswer> {
    const lanes = await this.#lanes(query)
    const budget = { reads: INDEX_CANDIDATES_MAX, bytes: QUERY_BYTES_MAX }
    const messages: FoundMessage[] = []
    const max = countOf(query.messagesMax)
    for (const lane of lanes) await this.#advance(lane, query, budget)
    while (messages.length < max && budget.reads > 0 && query.search?.isSpent !== true) {
      const lane = earliest(lanes)
      if (lane?.head === undefined) break
      if (query.search === undefined || (await query.search.matches(lane.head))) {
        budget.bytes -= lane.head.stored.byteLength
        if (messages.length > 0 && budget.bytes < 0) break
        messages.push(lane.head)
      }
      lane.offset = lane.head.offset + 1
      await this.#advance(lane, query, budget)
    }
    const more = lanes.filter(({ queue, offset, head }) => head !== undefined || offset < queue.nextOffset)
    return { messages, next: more.length === 0 ? [] : lanes.map(placeOf) }
  }

  /** Finds the lane's next matching message. Leaves no `head` if the lane or the budget is exhausted. */
  async #advance(lane: Lane, query: BrowseQuery, budget: { reads: number }): Promise<void> {
    lane.head = undefined
    const { queue } = lane
    const { matcher, index } = this.#options
    for (; budget.reads > 0; lane.offset++) {
      lane.offset = index.retained.firstFrom(queue.queue, lane.offset)
      if (lane.offset >= queue.nextOffset) return
      budget.reads--
      const found = await this.#read({ queue: queue.queue, offset: lane.offset as QueueOffset })
      if (found === undefined) continue
      if (found.arrivedAtMs > query.endMs) {
        lane.offset = queue.nextOffset
        return
      }
      if (matcher.scheduler.mustWait(QUERIES)) await matcher.scheduler.wait(QUERIES)
      if (matcher.matches(query.filter, found.stored)) {
        lane.head = found
        return
      }
    }
  }

  async #lanes({ topic, queueId, start }: BrowseQuery): Promise<Lane[]> {
    const { view } = this.#options
    const known = requireTopic(this.#options.view, topic)
    const named = queueId === null ? undefined : queueOf(view, known, queueId)
    if (queueId !== null && named === undefined) {
      const last = known.queues.length - 1
      throw new BrokerError('BAD_REQUEST', `topic "${topic}" has the queues 0 to ${last}`)
    }
    if (named === undefined && view.liteCounts(known.id).mine > LITE_TOPICS_BROWSED_MAX) {
      throw new BrokerError('BAD_REQUEST', `topic "${topic}" has too many lite topics: name one of them`)
    }
    const lanes: Lane[] = []
    for (const number of named === undefined ? allQueuesOf(view, known) : [named]) {
      const live = view.queue(number)
      if (live === undefined) continue
      // The ends are fixed now, so that messages that arrive meanwhile are left out.
      const still = snapshotOf(live)
      const { queueId: id } = still
      const offset =
        start.from === 'time' ? await this.#offsetAt(still, start.timeMs as Millis) : startOf(start, id)
      lanes.push({ queue: still, offset, head: undefined })
    }
    return lanes
  }

  /** As `offsetByTime`, including the held messages below the queue's minimum. */
  async #offsetAt(queue: QueueView, time: Millis): Promise<number> {
    const { reader, index } = this.#options
    const inQueue = await offsetByTime(reader, queue, time)
    if (inQueue > queue.minOffset) return inQueue
    const firstFrom = (start: number): QueueOffset =>
      queueOffset(index.retained.firstFrom(queue.queue, start))
    return binarySearch(firstFrom(0), inQueue, async (start) => {
      const offset = firstFrom(start)
      return (
        offset >= inQueue || ((await this.#read({ queue: queue.queue, offset }))?.arrivedAtMs ?? time) >= time
      )
    })
  }

  async #read(location: MessageLocation): Promise<FoundMessage | undefined> {
    const { view, reader, index } = this.#options
    const { scheduler } = this.#options.matcher
    if (scheduler.mustWait(QUERIES)) await scheduler.wait(QUERIES)
    const queue = view.queue(location.queue)
    const topic = queue === undefined ? undefined : view.topicById(queue.topicId)
    if (queue === undefined || topic === undefined) return undefined
    if (!index.retained.has(location.queue, location.offset)) return undefined
    if (view.redriven(location.queue).has(location.offset)) return undefined
    const stored = await reader.read(location.queue, location.offset)
    scheduler.charge(messageUnits(stored?.length ?? 0))
    const header = stored && readStoredHeader(stored)
    if (stored === undefined || header === undefined) return undefined
    const { storedAtMs } = header
    const arrivedAtMs = arrivalTime(stored, await reader.entry(location.queue, location.offset))
    const found = { ...location, topic: topic.name, queueId: queue.queueId, stored, storedAtMs, arrivedAtMs }
    const reason = view.amqp.reasons.ofDeadLetter(location.queue, location.offset)
    return reason === undefined ? found : { ...found, reason }
  }
}

function earliest(lanes: readonly Lane[]): Lane | undefined {
  let first: Lane | undefined
  for (const lane of lanes) {
    const time = lane.head?.arrivedAtMs
    if (time !== undefined && time < (first?.head?.arrivedAtMs ?? Number.POSITIVE_INFINITY)) first = lane
  }
  return first
}

function placeOf({ queue, offset }: Lane): QueuePlace {
  return { queueId: queue.queueId, offset }
}

/** A queue that the earlier response did not list had no more messages. */
function startOf(start: Exclude<BrowseStart, { from: 'time' }>, queueId: number): number {
  if (start.from === 'offset') return start.offset
  return start.places.find((location) => location.queueId === queueId)?.offset ?? Number.MAX_SAFE_INTEGER
}

function countOf(messagesMax: number): number {
  return Math.min(Math.max(messagesMax, 1), QUERY_MESSAGES_MAX)
}
