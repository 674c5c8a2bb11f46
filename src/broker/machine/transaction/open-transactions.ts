/**
 * The open transactions. Each is a row that points to a half message, which is in no queue. A transaction waits to be
 * ended or checked; a parked one waits for an operator or a late producer.
 *
 * Transaction row: u8 version, u8 flags, u16 queue id (version 2, else 0), u32 topic id, u64 position, u32 size,
 * u32 tag CRC-32, u32 checks, u64 opened at, u64 due (the next check, or when it was parked).
 */
import { assert } from '../../../base/assert.ts'
import type { LogPosition, Millis } from '../../../base/brand.ts'
import type { Writer } from '../../../base/bytes.ts'
import { OPEN_TRANSACTION_BYTES_MAX, OPEN_TRANSACTIONS_MAX } from '../../../base/limits.ts'
import { ClaimHeap, type Timed } from '../consume/claims/claim-heap.ts'
import type { Pointer, TopicId } from '../commands.ts'
import { TopicTally } from '../catalog/topic-tally.ts'
import { Row } from '../rows/rows.ts'
import { CHOSEN_QUEUE_VERSION, ROW_VERSION, startKey, TABLE_TRANSACTION } from '../rows/tables.ts'
import type { TransactionNumber } from './transaction-commands.ts'
import type { TransactionView } from '../view.ts'

export const FLAG_PARKED = 1
export const FLAG_FOR_MQTT = 2

export class OpenTransaction extends Row implements Timed, Pointer, TransactionView {
  readonly transaction: TransactionNumber
  readonly topicId: TopicId
  /** The current log position of the half message. */
  position: LogPosition
  readonly size: number
  readonly tagHash: number
  readonly openedAt: Millis
  queueId: number | undefined = undefined
  /** The message also goes to MQTT subscribers. From `MQTT_DEFERRED_SENDS_LEVEL` on. */
  isForMqtt = false
  parked = false
  /** How many checks reached a producer. */
  checks = 0
  /** The time of the next check, or the time at which it was parked. */
  dueAt: Millis
  /** Incremented whenever it is rescheduled. A heap entry with an earlier value is stale. */
  turn = 0

  constructor(
    transaction: TransactionNumber,
    topicId: TopicId,
    pointer: Pointer,
    openedAt: Millis,
    dueAt: Millis,
  ) {
    super()
    this.transaction = transaction
    this.topicId = topicId
    this.position = pointer.position
    this.size = pointer.size
    this.tagHash = pointer.tagHash
    this.openedAt = openedAt
    this.dueAt = dueAt
  }

  get visibleAt(): number {
    return this.dueAt
  }

  get offset(): number {
    return this.transaction
  }

  override sizeHint(): number {
    return 54
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_TRANSACTION).uint64(this.transaction)
  }

  override writeValue(into: Writer): void {
    into
      .uint8(this.queueId === undefined ? ROW_VERSION : CHOSEN_QUEUE_VERSION)
      .uint8((this.parked ? FLAG_PARKED : 0) | (this.isForMqtt ? FLAG_FOR_MQTT : 0))
      .uint16(this.queueId ?? 0)
    into.uint32(this.topicId).uint64(this.position).uint32(this.size).uint32(this.tagHash)
    into.uint32(this.checks).uint64(this.openedAt).uint64(this.dueAt)
  }
}

/** All open transactions, by their numbers and by topic and time. */
export class OpenTransactions {
  readonly topicCounts = new TopicTally()
  readonly topicBytes = new TopicTally()
  readonly byNumber = new Map<TransactionNumber, OpenTransaction>()
  /** The transactions to check, by topic. */
  readonly #due = new Map<TopicId, ClaimHeap<OpenTransaction>>()
  /** The total size of all half messages. */
  bytes = 0
  parked = 0

  get count(): number {
    return this.byNumber.size
  }

  /** Whether `count` more transactions with `bytes` in total fit the limits. */
  hasRoom(count: number, bytes: number): boolean {
    return this.count + count <= OPEN_TRANSACTIONS_MAX && this.bytes + bytes <= OPEN_TRANSACTION_BYTES_MAX
  }

  add(open: OpenTransaction): void {
    this.topicCounts.add(open.topicId, 1)
    this.topicBytes.add(open.topicId, open.size)
    assert(!this.byNumber.has(open.transaction), 'a transaction is opened once')
    this.byNumber.set(open.transaction, open)
    this.bytes += open.size
    if (open.parked) this.parked++
    else this.#list(open)
  }

  /** Removes a transaction that has ended. The caller deletes its row. */
  remove(open: OpenTransaction): void {
    this.topicCounts.add(open.topicId, -1)
    this.topicBytes.add(open.topicId, -open.size)
    assert(this.byNumber.delete(open.transaction), 'the transaction to end is open')
    this.bytes -= open.size
    if (open.parked) this.parked--
    open.turn++
  }

  /** Records that a check reached a producer. */
  checked(open: OpenTransaction, nextAt: Millis): void {
    assert(!open.parked, 'a parked transaction is not checked')
    open.checks++
    open.dueAt = nextAt
    this.#list(open)
  }

  /** Sets `dueAt`: the time of the next check, or the time at which it was parked. */
  reschedule(open: OpenTransaction, dueAt: Millis): void {
    open.dueAt = dueAt
    if (!open.parked) this.#list(open)
  }

  park(open: OpenTransaction, now: Millis): void {
    assert(!open.parked, 'a transaction is parked once')
    open.parked = true
    open.dueAt = now
    open.turn++
    this.parked++
  }

  /** The topics with transactions to check, each with the time of the earliest check. */
  *topics(): Generator<readonly [topicId: TopicId, dueAt: Millis]> {
    for (const [topicId, heap] of this.#due) {
      const first = heap.peek()
      if (first !== undefined) yield [topicId, first.dueAt]
    }
  }

  /** The transactions of a topic whose check is due at `time`, earliest first, at most `max`. */
  dueAt(topicId: TopicId, time: Millis, max: number): readonly OpenTransaction[] {
    const heap = this.#due.get(topicId)
    if (heap === undefined) return []
    const due = heap.popUntil(time, max)
    for (const open of due) heap.push(open)
    return due
  }

  /** The open transactions of a topic. Scans all transactions. */
  *ofTopic(topicId: TopicId): Generator<OpenTransaction> {
    for (const open of this.byNumber.values()) if (open.topicId === topicId) yield open
  }

  forgetTopic(topicId: TopicId): void {
    this.#due.delete(topicId)
  }

  /** Violated invariants, as sentences. Scans all transactions. */
  faults(): string[] {
    const faults: string[] = []
    let bytes = 0
    let parked = 0
    for (const open of this.byNumber.values()) {
      bytes += open.size
      if (open.parked) parked++
      const listed = this.#due.get(open.topicId)?.has(open) === true
      if (listed === open.parked)
        faults.push('an open transaction is scheduled for a check unless it is parked')
      if (open.gone) faults.push('an open transaction has a row')
    }
    if (bytes !== this.bytes) faults.push('the bytes of open transactions are counted')
    if (parked !== this.parked) faults.push('parked transactions are counted')
    return faults
  }

  #list(open: OpenTransaction): void {
    open.turn++
    const heap = this.#due.get(open.topicId)
    if (heap !== undefined) return heap.push(open)
    const made = new ClaimHeap<OpenTransaction>()
    made.push(open)
    this.#due.set(open.topicId, made)
  }
}
