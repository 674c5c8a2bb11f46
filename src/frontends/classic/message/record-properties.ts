/** Writes the properties of a record from a stored message, and collects the other facts that the record needs. */
import { putAscii, rangeEquals, utf8 } from '../../../base/bytes.ts'
import { timestampMs, WireReader } from '../../../base/encoding/wire.ts'
import {
  holdsOldMessages,
  isRetryTopic,
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_TRANSACTION,
} from '../../../broker/api/catalog.ts'
import { originTokenOf } from '../../../broker/api/classic.ts'
import {
  CLASSIC_PART_FIELD,
  type ClassicPart,
  ENCODED_BODY_PROPERTY,
  MESSAGE,
  readClassicPart,
  RESERVED_PROPERTY_FIELD,
  type StoredHeader,
  SYSTEM,
  topicOf,
} from '../../../broker/api/messages.ts'
import { offsetMessageId } from '../../../messaging/classic/message/address.ts'
import {
  NAME_END,
  RECORD_PROPERTIES_BYTES_MAX,
  REGION,
  VALUE_END,
} from '../../../messaging/classic/message/format.ts'

const ENCODING_GZIP = 2
const SPACE = 0x20
const QUESTION_MARK = 0x3f
const EMPTY = new Uint8Array(0)
const DIGIT_1 = 0x31
const TRAN_MSG = utf8('TRAN_MSG')
const POP_CK = utf8('POP_CK')
const DELAY = utf8('DELAY')
const RETRY_TOPIC = utf8('RETRY_TOPIC')
const ORIGIN_MESSAGE_ID = utf8('ORIGIN_MESSAGE_ID')
/**
 * A retry or dead letter has served its delay, and would otherwise serve it again if it is sent on. If a consumer sends a
 * first delivery on, its delay level starts again, but its timer does not.
 */
const OF_FIRST_DELIVERY = [
  'DELAY',
  'TIMER_DELAY_SEC',
  'TIMER_DELAY_MS',
  'TIMER_DELIVER_MS',
  'REAL_TOPIC',
  'REAL_QID',
].map((name) => utf8(name))

/** The facts from which the properties of a record derive. */
export interface PropertySource {
  /** The stored message. It is only read during the call. */
  readonly stored: Uint8Array
  /** The topic that the client reads. If the message was sent to another, a `%RETRY%` or `%DLQ%` record names that in `RETRY_TOPIC`. */
  readonly topic: string
  readonly queueId: number
  /** From `addressBytes`. */
  readonly storeAddress: Uint8Array
  /** The value of `CLUSTER`, from which a responder derives the reply topic. */
  readonly cluster: string
  /** The value of `POP_CK`, for a popped message. */
  readonly popReceipt?: string | undefined
  /** The message of an open transaction. */
  readonly isHalf?: boolean | undefined
  /** Of a check of a half message, from 1. */
  readonly checkNumber?: number | undefined
}

/** Which of the stored properties to write. `origin` are the reserved ones that name the first topic and id. */
type Selection = 'origin' | 'user' | 'reserved'

/**
 * One instance serves all records; its fields describe the message that was read last. The properties are written in the
 * order of their importance, and one that does not fit is left out. The limit on sends leaves room for all that the
 * producer set, also in a dead letter.
 */
export class RecordProperties {
  readonly #bytes = new Uint8Array(RECORD_PROPERTIES_BYTES_MAX)
  #at = 0
  #isHalf = false
  #isPopped = false
  #isRedelivery = false
  #hasRetryTopic = false
  #hasOrigin = false
  #hasLevel = false
  #messageId: Uint8Array = EMPTY
  #traceContext: Uint8Array = EMPTY
  part: ClassicPart | undefined
  isGzip = false
  bornMs = 0
  bornHost: Uint8Array = EMPTY

  /** Clients keep the last value of a name, so an added property replaces that of a message that was sent on. */
  read(source: PropertySource, header: StoredHeader, storeMs: number): void {
    const { stored } = source
    this.#at = 0
    this.#isHalf = source.isHalf === true
    this.#isRedelivery = holdsOldMessages(source.topic)
    this.#hasLevel = false
    this.part = undefined
    this.#isPopped = source.popReceipt !== undefined
    if (source.popReceipt !== undefined) this.#addText('POP_CK', source.popReceipt)
    this.#readSystem(stored, header)
    if (this.#isRedelivery) this.#addOrigin(source, header)
    this.#readMessage(stored, header, 'user')
    if (header.isClassic === true) this.#readMessage(stored, header, 'reserved')
    this.#addText('CLUSTER', source.cluster)
    this.#addText('MSG_REGION', REGION)
    this.#addText('TRACE_ON', 'true')
    this.#addStage(source, header, storeMs)
    this.#add('TRACE_CONTEXT', this.#traceContext)
    if (header.isClassic !== true) this.#add('__BORNHOST', this.bornHost)
  }

  /** Reports that the body is delivered compressed. */
  markEncoded(encoding: string): void {
    this.#addText(ENCODED_BODY_PROPERTY, encoding)
  }

  /** Valid until the next `read`. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#at)
  }

  #addOrigin({ stored, topic, storeAddress }: PropertySource, header: StoredHeader): void {
    this.#hasRetryTopic = false
    this.#hasOrigin = false
    if (header.isClassic === true) this.#readMessage(stored, header, 'origin')
    const sentTo = topicOf(stored) ?? topic
    if (!this.#hasRetryTopic && sentTo !== topic) this.#addText('RETRY_TOPIC', sentTo)
    if (this.#hasOrigin) return
    const origin = originTokenOf(header)
    if (origin === undefined) this.#add('ORIGIN_MESSAGE_ID', this.#messageId)
    else this.#addText('ORIGIN_MESSAGE_ID', offsetMessageId(storeAddress, origin))
  }

  /** What RocketMQ adds while it keeps a half, delayed or retried message in a topic of its own. */
  #addStage({ topic, queueId, checkNumber }: PropertySource, header: StoredHeader, storeMs: number): void {
    const { messageType, value: dueMs, storedAtMs } = header
    if (checkNumber !== undefined) this.#addText('TRANSACTION_CHECK_TIMES', String(checkNumber))
    if (messageType === MESSAGE_TYPE_TRANSACTION) this.#add('__transactionId__', this.#messageId)
    const isDelayed = !this.#isRedelivery && messageType === MESSAGE_TYPE_DELAY && dueMs > storedAtMs
    if (isDelayed && !this.#hasLevel) {
      // From these two a send recognizes a delay that has been served (`message-type.ts`).
      this.#addText('TIMER_ENQUEUE_MS', String(storedAtMs))
      this.#addText('TIMER_OUT_MS', String(dueMs))
      if (storeMs >= dueMs) this.#addText('TIMER_DEQUEUE_MS', String(storeMs))
    }
    if (isDelayed || this.#isHalf || (this.#isRedelivery && isRetryTopic(topic))) {
      this.#addText('REAL_TOPIC', topic)
      this.#addText('REAL_QID', String(queueId))
    }
  }

  #readMessage(stored: Uint8Array, header: StoredHeader, selection: Selection): void {
    const field = selection === 'user' ? MESSAGE.userProperty : RESERVED_PROPERTY_FIELD
    const outer = new WireReader(stored, header.headerBytes, header.headerBytes + header.rawLength)
    const entry = new WireReader(stored)
    while (outer.next()) {
      if (selection === 'reserved' && outer.field === CLASSIC_PART_FIELD) {
        this.part = readClassicPart(stored, outer.valueStart, outer.valueEnd)
      }
      if (outer.field !== field) continue
      let nameStart = 0
      let nameEnd = 0
      let valueStart = 0
      let valueEnd = 0
      entry.reset(outer.valueStart, outer.valueEnd)
      while (entry.next()) {
        if (entry.field === 1) {
          nameStart = entry.valueStart
          nameEnd = entry.valueEnd
        } else if (entry.field === 2) {
          valueStart = entry.valueStart
          valueEnd = entry.valueEnd
        }
      }
      if (selection !== 'user' && this.#selectionOf(stored, nameStart, nameEnd) !== selection) continue
      if (selection === 'reserved' && rangeEquals(stored, nameStart, nameEnd, DELAY)) {
        this.#hasLevel = (stored[valueStart] as number) >= DIGIT_1
      }
      if (!this.#fits(nameEnd - nameStart + valueEnd - valueStart)) continue
      this.#copy(stored, nameStart, nameEnd, NAME_END)
      this.#copy(stored, valueStart, valueEnd, VALUE_END)
    }
  }

  /** Where a property with a reserved name belongs; `undefined` if it is left out. */
  #selectionOf(stored: Uint8Array, start: number, end: number): Selection | undefined {
    // A consumer that sends a committed message on would otherwise open a transaction.
    if (!this.#isHalf && rangeEquals(stored, start, end, TRAN_MSG)) return undefined
    if (this.#isPopped && rangeEquals(stored, start, end, POP_CK)) return undefined
    if (!this.#isRedelivery) return 'reserved'
    if (rangeEquals(stored, start, end, RETRY_TOPIC)) this.#hasRetryTopic = true
    else if (rangeEquals(stored, start, end, ORIGIN_MESSAGE_ID)) this.#hasOrigin = true
    else
      return OF_FIRST_DELIVERY.some((name) => rangeEquals(stored, start, end, name)) ? undefined : 'reserved'
    return 'origin'
  }

  #readSystem(stored: Uint8Array, header: StoredHeader): void {
    this.isGzip = false
    this.bornMs = header.storedAtMs
    this.bornHost = EMPTY
    this.#messageId = EMPTY
    this.#traceContext = EMPTY
    const isGrpc = header.isClassic !== true
    const start = header.headerBytes + header.systemStart
    const reader = new WireReader(stored, start, start + header.systemLength)
    let hasKeys = false
    while (reader.next()) {
      const { field, valueStart, valueEnd } = reader
      if (field === SYSTEM.keys) hasKeys = true
      else if (field === SYSTEM.tag) this.#add('TAGS', stored, valueStart, valueEnd)
      else if (field === SYSTEM.messageId) this.#messageId = stored.subarray(valueStart, valueEnd)
      else if (field === SYSTEM.bornTimestamp) this.bornMs = millisOf(stored, valueStart, valueEnd)
      else if (field === SYSTEM.messageGroup) this.#add('__SHARDINGKEY', stored, valueStart, valueEnd)
      else if (field === SYSTEM.traceContext) this.#traceContext = stored.subarray(valueStart, valueEnd)
      else if (isGrpc) this.#readGrpcField(stored, reader)
    }
    this.#add('UNIQ_KEY', this.#messageId)
    if (!hasKeys) return
    reader.reset(start, start + header.systemLength)
    this.#addKeys(stored, reader)
  }

  /** A classic message has these among its reserved properties or in its classic part. */
  #readGrpcField(stored: Uint8Array, { field, valueStart, valueEnd, low }: WireReader): void {
    if (field === SYSTEM.bodyEncoding) this.isGzip = low === ENCODING_GZIP
    else if (field === SYSTEM.bornHost) this.bornHost = stored.subarray(valueStart, valueEnd)
    else if (field === SYSTEM.liteTopic) this.#add('__LITE_TOPIC', stored, valueStart, valueEnd)
    else if (field === SYSTEM.priority) this.#addText('_SYS_MSG_PRIORITY_', String(low | 0))
    else if (field === SYSTEM.deliveryTimestamp) {
      this.#addText('TIMER_DELIVER_MS', String(millisOf(stored, valueStart, valueEnd)))
    }
  }

  #addKeys(stored: Uint8Array, reader: WireReader): void {
    let isFirst = true
    while (reader.next()) {
      const { field, valueStart, valueEnd } = reader
      if (field !== SYSTEM.keys || valueStart === valueEnd) continue
      if (isFirst) {
        isFirst = !this.#add('KEYS', stored, valueStart, valueEnd)
      } else if (this.#fits(valueEnd - valueStart)) {
        this.#bytes[this.#at - 1] = SPACE
        this.#copy(stored, valueStart, valueEnd, VALUE_END)
      }
    }
  }

  #addText(name: string, value: string): void {
    const valueAt = this.#at + name.length + 1
    if (!this.#fits(name.length + value.length) || !putAscii(this.#bytes, valueAt, value)) {
      this.#add(name, utf8(value))
      return
    }
    this.#name(name)
    this.#at += value.length
    this.#bytes[this.#at++] = VALUE_END
  }

  #add(name: string, value: Uint8Array, start = 0, end = value.length): boolean {
    if (start === end || !this.#fits(name.length + end - start)) return false
    this.#name(name)
    this.#copy(value, start, end, VALUE_END)
    return true
  }

  #fits(nameAndValueBytes: number): boolean {
    return this.#at + nameAndValueBytes + 2 <= RECORD_PROPERTIES_BYTES_MAX
  }

  #name(name: string): void {
    putAscii(this.#bytes, this.#at, name)
    this.#at += name.length
    this.#bytes[this.#at++] = NAME_END
  }

  /** A gRPC producer can put the separator into an id or a host name, where it would start another property. */
  #copy(from: Uint8Array, start: number, end: number, separator: number): void {
    const bytes = this.#bytes
    let at = this.#at
    for (let i = start; i < end; i += 1) {
      const byte = from[i] as number
      bytes[at++] = byte === VALUE_END ? QUESTION_MARK : byte
    }
    bytes[at] = separator
    this.#at = at + 1
  }
}

/** A Timestamp in milliseconds. One before 1970 becomes 0. */
function millisOf(bytes: Uint8Array, start: number, end: number): number {
  return Math.max(0, timestampMs(bytes, start, end))
}
