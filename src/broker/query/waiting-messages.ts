/**
 * Finds messages that stand in no queue yet: they wait for their time or for the end of their transaction. No index leads
 * to them, so they are read one after the other, up to a limit, those first that come first.
 */
import type { Millis } from '../../base/brand.ts'
import { WAITING_BYTES_MAX, WAITING_LOOKED_AT_MAX } from '../../base/limits.ts'
import type { Clock } from '../../base/ports.ts'
import type { Pointer, TopicId } from '../machine/commands.ts'
import { encodeTransactionId, readTimer, TIMER_ROWS_END, timerRowKey } from '../machine/index.ts'
import type { MachineView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'
import type { ReplicatedLog } from '../replicated-log.ts'
import { hasId } from './message-words.ts'

/** So many are looked at before others get their turn. */
const SLICE_MESSAGES = 256
const FIRST_TIMER = timerRowKey({ dueMs: 0 as Millis, id: 0 })

/** A message that waits. */
export interface WaitingMessage {
  readonly topic: string
  /** Header and raw bytes. */
  readonly stored: Uint8Array
  /** When it comes; of a half message when its producer is asked next, or since when nobody is. */
  readonly dueMs: number
  /** Empty unless it is a half message. */
  readonly transactionId: string
  /** Of a half message: nobody is asked any more. */
  readonly parked: boolean
}

/** `unseen`: so many more wait that were not looked at. */
export interface WaitingAnswer {
  readonly found: WaitingMessage | undefined
  readonly unseen: number
}

export interface WaitingMessagesOptions {
  readonly view: MachineView
  readonly log: Pick<ReplicatedLog, 'scanRows'>
  readonly reader: MessageReader
  readonly clock: Clock
}

interface Candidate extends Pointer, Omit<WaitingMessage, 'stored' | 'topic'> {
  readonly topicId: TopicId
}

export class WaitingMessages {
  readonly #options: WaitingMessagesOptions

  constructor(options: WaitingMessagesOptions) {
    this.#options = options
  }

  /** The message with this id, of one topic or of all (`null`). When the signal aborts the search ends where it is. */
  async byId(id: string, topic: string | null, signal: AbortSignal): Promise<WaitingAnswer> {
    const { view, reader, clock } = this.#options
    const topicId = topic === null ? undefined : view.topic(topic)?.id
    const { timers, transactionCounts } = view
    let unseen = timers.count + transactionCounts.open
    let looked = 0
    let bytes = 0
    for await (const one of this.#candidates()) {
      const isOver = signal.aborted || looked >= WAITING_LOOKED_AT_MAX || bytes >= WAITING_BYTES_MAX
      if (isOver) return { found: undefined, unseen }
      unseen--
      if (topicId !== undefined && one.topicId !== topicId) continue
      looked++
      bytes += one.size
      if (looked % SLICE_MESSAGES === 0) await new Promise<void>((resolve) => void clock.timer(0, resolve))
      const stored = await reader.message(one)
      if (!hasId(stored, id)) continue
      const { dueMs, transactionId, parked } = one
      const name = view.topicById(one.topicId)?.name ?? ''
      return { found: { topic: name, stored, dueMs, transactionId, parked }, unseen: 0 }
    }
    return { found: undefined, unseen: 0 }
  }

  async *#candidates(): AsyncGenerator<Candidate> {
    const { view, log } = this.#options
    for (const { transaction } of view.transactions()) {
      const open = view.transaction(transaction)
      if (open === undefined) continue
      const { topicId, position, size, tagHash, dueAt: dueMs, parked } = open
      const transactionId = encodeTransactionId({ topicId, transaction })
      yield { topicId, position, size, tagHash, dueMs, transactionId, parked }
    }
    for await (const rows of log.scanRows(FIRST_TIMER, TIMER_ROWS_END)) {
      for (const [key, value] of rows) {
        const timer = readTimer(key, value)
        if (timer !== undefined && view.isWaiting(timer)) yield { ...timer, transactionId: '', parked: false }
      }
    }
  }
}
