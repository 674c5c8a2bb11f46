/**
 * Finds messages that are in no queue yet: pending delayed messages and half messages. They are not indexed, so a
 * search scans them up to a limit: first the half messages, then the timers by due time.
 */
import type { LogPosition, Millis } from '../../base/brand.ts'
import { QUERY_BYTES_MAX, WAITING_BYTES_MAX, WAITING_SCANNED_MAX } from '../../base/limits.ts'
import { messageUnits, QUERIES } from '../../base/scheduler.ts'
import type { BrokerContext } from '../context.ts'
import { requireTopic } from '../catalog/name-resolver.ts'
import type { Pointer, Timer, TopicId } from '../machine/commands.ts'
import { encodeTransactionId, readTimer, TIMER_ROWS_END, timerRowKey } from '../machine/index.ts'
import type { ReplicatedLog } from '../replicated-log.ts'
import { hasId } from './message-words.ts'

const FIRST_TIMER: TimerPosition = { dueMs: 0, timerId: 0 }

/** A pending delayed message or a half message. */
export interface WaitingMessage {
  readonly topic: string
  /** Header and raw bytes. */
  readonly stored: Uint8Array
  /** Where the message is in the log. For a half message: where it was sent. */
  readonly position: LogPosition
  /** 0 if the producer chose no queue. */
  readonly queueId: number
  /** The due time. For a half message: the time of its next check, or when it was parked. */
  readonly dueMs: number
  /** Empty unless it is a half message. */
  readonly transactionId: string
  /** For a half message: its transaction is no longer checked. */
  readonly parked: boolean
}

/** `unseen` is the number of pending messages that were not examined. */
export interface WaitingAnswer {
  readonly found: WaitingMessage | undefined
  readonly unseen: number
}

/** Timers are ordered by due time, then by id. */
export interface TimerPosition {
  readonly dueMs: number
  readonly timerId: number
}

/** The pending delayed messages of one topic. */
export interface DelayedCount {
  readonly topic: string
  readonly messages: number
  readonly bytes: number
  readonly nextDueMs: number
}

export interface DelayedPage {
  readonly messages: readonly { readonly stored: Uint8Array; readonly position: TimerPosition }[]
  /** Where the next page starts; `undefined` at the end. */
  readonly next: TimerPosition | undefined
}

export interface WaitingMessagesOptions extends Pick<BrokerContext, 'view' | 'reader' | 'scheduler'> {
  readonly log: Pick<ReplicatedLog, 'scanRows'>
  /** The timers that one count or list examines. The default is `WAITING_SCANNED_MAX`. */
  readonly timersScannedMax?: number
}

interface Candidate extends Pointer, Pick<WaitingMessage, 'dueMs' | 'transactionId' | 'parked'> {
  readonly transaction?: LogPosition
  readonly queueId?: number | undefined
  readonly topicId: TopicId
}

export class WaitingMessages {
  readonly #options: WaitingMessagesOptions

  constructor(options: WaitingMessagesOptions) {
    this.#options = options
  }

  /** The message with this id, in one topic or in all (`null`). An abort ends the search early, without an error. */
  async byId(id: string, topic: string | null, signal: AbortSignal): Promise<WaitingAnswer> {
    const { view, reader, scheduler } = this.#options
    const topicId = topic === null ? undefined : view.topic(topic)?.id
    const { timers, transactionCounts } = view
    let unseen = timers.count + transactionCounts.open
    let looked = 0
    let bytes = 0
    for await (const one of this.#candidates()) {
      const mustStop = signal.aborted || looked >= WAITING_SCANNED_MAX || bytes >= WAITING_BYTES_MAX
      if (mustStop) return { found: undefined, unseen }
      unseen--
      if (topicId !== undefined && one.topicId !== topicId) continue
      looked++
      bytes += one.size
      const stored = await reader.message(one)
      if (scheduler.mustWait(QUERIES)) await scheduler.wait(QUERIES)
      scheduler.charge(messageUnits(one.size))
      if (!hasId(stored, id)) continue
      const { dueMs, transactionId, parked, queueId = 0 } = one
      const position = one.transaction ?? one.position
      const name = view.topicById(one.topicId)?.name ?? ''
      return { found: { topic: name, stored, position, queueId, dueMs, transactionId, parked }, unseen: 0 }
    }
    return { found: undefined, unseen: 0 }
  }

  /** Whether the message that was sent at a log position is an open transaction, or a pending timer with this due time. */
  async isWaiting(position: LogPosition, dueMs: number): Promise<boolean> {
    if (this.#options.view.transaction(position) !== undefined) return true
    let scanned = 0
    for await (const timer of this.#timers({ dueMs, timerId: 0 })) {
      if (timer.position === position) return true
      if (timer.dueMs > dueMs || ++scanned >= WAITING_SCANNED_MAX) break
    }
    return false
  }

  /** Counts the pending delayed messages by topic, without reading them. `truncated`: later ones were not counted. */
  async countDelayed(signal: AbortSignal): Promise<{ topics: DelayedCount[]; truncated: boolean }> {
    const { view, timersScannedMax = WAITING_SCANNED_MAX } = this.#options
    const counts = new Map<TopicId, { messages: number; bytes: number; nextDueMs: number }>()
    let scanned = 0
    let truncated = false
    for await (const { topicId, size, dueMs } of this.#timers(FIRST_TIMER)) {
      truncated = signal.aborted || scanned++ >= timersScannedMax
      if (truncated) break
      const count = counts.get(topicId) ?? { messages: 0, bytes: 0, nextDueMs: dueMs }
      count.messages++
      count.bytes += size
      counts.set(topicId, count)
    }
    const topics = [...counts].flatMap(([id, count]) => {
      const topic = view.topicById(id)?.name
      return topic === undefined ? [] : [{ topic, ...count }]
    })
    return { topics: topics.sort((one, other) => (one.topic < other.topic ? -1 : 1)), truncated }
  }

  /** The pending delayed messages of a topic from `start` on, within the size of one response. Throws TOPIC_NOT_FOUND. */
  async listDelayed(
    topic: string,
    start: TimerPosition | null,
    messagesMax: number,
    signal: AbortSignal,
  ): Promise<DelayedPage> {
    const { view, reader, timersScannedMax = WAITING_SCANNED_MAX } = this.#options
    const topicId = requireTopic(view, topic).id
    const messages: DelayedPage['messages'][number][] = []
    let scanned = 0
    let bytes = 0
    for await (const timer of this.#timers(start ?? FIRST_TIMER)) {
      const position = { dueMs: timer.dueMs, timerId: timer.id }
      if (signal.aborted || scanned++ >= timersScannedMax) return { messages, next: position }
      if (timer.topicId !== topicId) continue
      bytes += timer.size
      const isFull = messages.length >= messagesMax || (messages.length > 0 && bytes > QUERY_BYTES_MAX)
      if (isFull) return { messages, next: position }
      messages.push({ stored: await reader.message(timer), position })
    }
    return { messages, next: undefined }
  }

  async *#candidates(): AsyncGenerator<Candidate> {
    const { view } = this.#options
    for (const { transaction } of view.transactions()) {
      const open = view.transaction(transaction)
      if (open === undefined) continue
      const { topicId, position, size, tagHash, dueAt: dueMs, parked, queueId } = open
      const transactionId = encodeTransactionId({ topicId, transaction })
      yield { topicId, position, size, tagHash, dueMs, transactionId, parked, transaction, queueId }
    }
    for await (const timer of this.#timers(FIRST_TIMER)) yield { ...timer, transactionId: '', parked: false }
  }

  async *#timers({ dueMs, timerId }: TimerPosition): AsyncGenerator<Timer> {
    const { view, log } = this.#options
    const start = timerRowKey({ dueMs: dueMs as Millis, id: timerId })
    for await (const rows of log.scanRows(start, TIMER_ROWS_END)) {
      for (const [key, value] of rows) {
        const timer = readTimer(key, value)
        if (timer !== undefined && view.isWaiting(timer)) yield timer
      }
    }
  }
}
