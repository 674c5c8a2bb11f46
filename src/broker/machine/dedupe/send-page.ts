/**
 * A page of the send window: the keys and results of up to 128 messages, in about 21 bytes each.
 *
 * Page row: u8 version, u8 count of slots, u64 `timeWithLeader` of the newest slot, then the slots:
 *   u32 identity A, u32 identity B, u32 body CRC; the rest are varints:
 *   body length, topic id, `timeWithLeader` minus that of the previous slot (of 0 for the first), and one of
 *     0, transaction                      a half message
 *     1, timer id, due time, position     a delayed message
 *     2 + queue id, offset                any other message
 */
import type { LogPosition, Millis, QueueOffset } from '../../../base/brand.ts'
import { BytesError, Reader, Writer } from '../../../base/bytes.ts'
import type { SentMessage } from '../commands.ts'
import type { PageSums } from '../queue/page-sums.ts'
import { Row } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_SEND_PAGE } from '../rows/tables.ts'
import { MessageKey } from './message-key.ts'

export const SEND_PAGE_SLOTS = 128
const KEY_BYTES = 10
const HEADER_BYTES = 10
const SLOT_BYTES_TYPICAL = 24
const PLACE_HALF = 0
const PLACE_TIMER = 1
const PLACE_QUEUE = 2
const NO_OFFSET = 0 as QueueOffset

/** What a retry is answered with. */
export interface Original {
  readonly sent: SentMessage
  /** The log position of a delayed message. */
  readonly position?: LogPosition
}

export interface SendSlot extends Original {
  readonly key: MessageKey
  /** The `timeWithLeader` at which the message was stored. */
  readonly stampMs: number
}

export interface SendPageHeader {
  readonly count: number
  readonly newestMs: number
}

/** A page in memory: the newest, or a full one that is not drained yet. */
export class SendPage extends Row {
  readonly number: number
  count = 0
  newestMs = 0
  readonly #slots = new Writer(SEND_PAGE_SLOTS * SLOT_BYTES_TYPICAL)
  readonly #sums: PageSums
  readonly #undrained: Map<number, SendPage>

  /** The page keeps its entry in `sums` current, and leaves `undrained` when it is drained. */
  constructor(number: number, sums: PageSums, undrained: Map<number, SendPage>) {
    super()
    this.number = number
    this.#sums = sums
    this.#undrained = undrained
  }

  add(
    key: MessageKey,
    { queueId, offset, timer, transaction }: SentMessage,
    position: number,
    now: Millis,
  ): void {
    const slots = this.#slots
    slots.uint32(key.identityA).uint32(key.identityB).uint32(key.bodyCrc)
    slots.varint(key.bodyLength).varint(key.topicId)
    slots.varint(now - this.newestMs)
    if (transaction !== undefined) slots.varint(PLACE_HALF).varint(transaction)
    else if (timer !== undefined)
      slots.varint(PLACE_TIMER).varint(timer.id).varint(timer.dueMs).varint(position)
    else slots.varint(PLACE_QUEUE + queueId).varint(offset)
    this.newestMs = now
    this.count++
  }

  /** Loads a page row. */
  fill(value: Uint8Array): void {
    const { count, newestMs } = readSendPageHeader(value)
    this.count = count
    this.newestMs = newestMs
    this.#slots.raw(value.subarray(HEADER_BYTES))
  }

  slots(): SendSlot[] {
    return readSlots(new Reader(this.#slots.done()), this.count)
  }

  override sizeHint(): number {
    return KEY_BYTES + HEADER_BYTES + this.#slots.length
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_SEND_PAGE).uint64(this.number)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).uint8(this.count).uint64(this.newestMs).raw(this.#slots.done())
  }

  override lanesMoved(deltaA: number, deltaB: number): void {
    if (!this.gone) this.#sums.move(this.number, deltaA, deltaB)
  }

  override handedOut(): void {
    this.#undrained.delete(this.number)
  }
}

export function sendPageKey(page: number): Uint8Array {
  return startKey(new Writer(KEY_BYTES), TABLE_SEND_PAGE).uint64(page).done()
}

/** Throws `BytesError`. */
export function readSendPageHeader(value: Uint8Array): SendPageHeader {
  const reader = new Reader(value, 1)
  const count = reader.uint8()
  if (count === 0 || count > SEND_PAGE_SLOTS) throw new BytesError('a send page has an invalid count')
  return { count, newestMs: reader.uint64() }
}

/** The slots of a page row. Throws `BytesError`. */
export function readSendPage(value: Uint8Array): SendSlot[] {
  return readSlots(new Reader(value, HEADER_BYTES), readSendPageHeader(value).count)
}

function readSlots(reader: Reader, count: number): SendSlot[] {
  const slots: SendSlot[] = []
  for (let stampMs = 0; slots.length < count;) {
    const key = new MessageKey(
      reader.uint32(),
      reader.uint32(),
      reader.uint32(),
      reader.varint(),
      reader.varint(),
    )
    stampMs += reader.varint()
    const sent = readResult(reader)
    const position = (sent.timer === undefined ? 0 : reader.varint()) as LogPosition
    slots.push({ key, stampMs, sent, position })
  }
  reader.end()
  return slots
}

function readResult(reader: Reader): SentMessage {
  const place = reader.varint()
  const isQueued = place >= PLACE_QUEUE
  return {
    queueId: isQueued ? place - PLACE_QUEUE : 0,
    offset: isQueued ? (reader.varint() as QueueOffset) : NO_OFFSET,
    repeated: true,
    timer: place === PLACE_TIMER ? { id: reader.varint(), dueMs: reader.varint() as Millis } : undefined,
    transaction: place === PLACE_HALF ? (reader.varint() as LogPosition) : undefined,
  }
}
