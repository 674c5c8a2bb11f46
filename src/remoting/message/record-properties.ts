/** Writes the properties of a record from a stored message, and collects the other facts that the record needs. */
import { putAscii, utf8 } from '../../base/bytes.ts'
import { WIRE_VARINT, WireReader } from '../../base/encoding/wire.ts'
import type { StoredHeader } from '../../broker/machine/queue/stored-message.ts'
import {
  CLASSIC_PART_FIELD,
  type ClassicPart,
  RESERVED_PROPERTY_FIELD,
  readClassicPart,
} from '../../broker/message/classic-part.ts'
import { ENCODED_BODY_PROPERTY } from '../../broker/message/compression.ts'
import { isKey } from '../../broker/message/reserved-keys.ts'
import { topicOf } from '../../broker/queue/stored-field.ts'
import { MESSAGE, NAME_END, RECORD_PROPERTIES_BYTES_MAX, REGION, SYSTEM, VALUE_END } from './format.ts'

const ENCODING_GZIP = 2
const SPACE = 0x20
const QUESTION_MARK = 0x3f
const EMPTY = new Uint8Array(0)
const RETRY_TOPIC = utf8('RETRY_TOPIC')
const ORIGIN_MESSAGE_ID = utf8('ORIGIN_MESSAGE_ID')
const TRAN_MSG = utf8('TRAN_MSG')
const REDELIVERY_TOPIC = /^%(?:RETRY|DLQ)%/

interface Target {
  readonly topic: string
  readonly cluster: string
  readonly popReceipt?: string | undefined
  readonly isHalf?: boolean | undefined
}

/**
 * One instance serves all records; its fields describe the message that was read last. The limits on sends leave room
 * for every property but the born host and the trace context of a gRPC producer, which are left out if they do not fit.
 */
export class RecordProperties {
  readonly #bytes = new Uint8Array(RECORD_PROPERTIES_BYTES_MAX)
  #at = 0
  #hasRetryTopic = false
  #hasOrigin = false
  #messageId: Uint8Array = EMPTY
  #traceContext: Uint8Array = EMPTY
  part: ClassicPart | undefined
  isGzip = false
  bornMs = 0
  bornHost: Uint8Array = EMPTY

  read(stored: Uint8Array, header: StoredHeader, target: Target): void {
    this.#at = 0
    this.#readMessage(stored, header, target.isHalf === true)
    this.#readSystem(stored, header)
    if (REDELIVERY_TOPIC.test(target.topic)) {
      const sentTo = topicOf(stored) ?? target.topic
      if (!this.#hasRetryTopic && sentTo !== target.topic) this.#addText('RETRY_TOPIC', sentTo)
      if (!this.#hasOrigin) this.#add('ORIGIN_MESSAGE_ID', this.#messageId)
    }
    // Clients keep the last value of a name, so this replaces the receipt of a popped message that was sent on.
    if (target.popReceipt !== undefined) this.#addText('POP_CK', target.popReceipt)
    this.#addText('CLUSTER', target.cluster)
    this.#addText('MSG_REGION', REGION)
    this.#addText('TRACE_ON', 'true')
    this.#add('TRACE_CONTEXT', this.#traceContext)
    if (this.part === undefined) this.#add('__BORNHOST', this.bornHost)
  }

  /** Reports that the body is delivered compressed. */
  markEncoded(encoding: string): void {
    this.#addText(ENCODED_BODY_PROPERTY, encoding)
  }

  /** Valid until the next `read`. */
  view(): Uint8Array {
    return this.#bytes.subarray(0, this.#at)
  }

  #readMessage(stored: Uint8Array, header: StoredHeader, isHalf: boolean): void {
    this.part = undefined
    this.#hasRetryTopic = false
    this.#hasOrigin = false
    const outer = new WireReader(stored, header.headerBytes, header.headerBytes + header.rawLength)
    const entry = new WireReader(stored)
    while (outer.next()) {
      const isReserved = header.isClassic === true && outer.field === RESERVED_PROPERTY_FIELD
      if (header.isClassic === true && outer.field === CLASSIC_PART_FIELD) {
        this.part = readClassicPart(stored, outer.valueStart, outer.valueEnd)
      }
      if (outer.field !== MESSAGE.userProperty && !isReserved) continue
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
      if (isReserved) {
        // A consumer that sends a committed message on would otherwise open a transaction.
        if (!isHalf && isKey(stored, nameStart, nameEnd, TRAN_MSG)) continue
        this.#hasRetryTopic ||= isKey(stored, nameStart, nameEnd, RETRY_TOPIC)
        this.#hasOrigin ||= isKey(stored, nameStart, nameEnd, ORIGIN_MESSAGE_ID)
      }
      if (!this.#fits(nameEnd - nameStart + valueEnd - valueStart)) continue
      this.#copy(stored, nameStart, nameEnd, NAME_END)
      this.#copy(stored, valueStart, valueEnd, VALUE_END)
    }
  }

  #readSystem(stored: Uint8Array, header: StoredHeader): void {
    this.isGzip = false
    this.bornMs = header.storedAtMs
    this.bornHost = EMPTY
    this.#messageId = EMPTY
    this.#traceContext = EMPTY
    const isGrpc = this.part === undefined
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
  const reader = new WireReader(bytes, start, end)
  let ms = 0
  while (reader.next()) {
    if (reader.wireType !== WIRE_VARINT) continue
    if (reader.field === 1) ms += reader.signed() * 1000
    else if (reader.field === 2) ms += Math.floor(reader.low / 1_000_000)
  }
  return Math.max(0, ms)
}
