/** Reads the records of a pull response, in both of RocketMQ's versions. record.ts has the layout. Pure. */
import { BytesError } from '../../../base/bytes.ts'
import { IPV4_ADDRESS_BYTES, IPV6_ADDRESS_BYTES } from '../../../messaging/classic/message/address.ts'
import {
  RECORD_PROPERTIES_BYTES_MAX,
  SYS_FLAG_BORN_IPV6,
  SYS_FLAG_STORE_IPV6,
} from '../../../messaging/classic/message/format.ts'
import { IllegalMessage } from '../../../messaging/classic/message/illegal-message.ts'

/** The bytes that hold the length of the topic, by magic number. */
const TOPIC_LENGTH_BYTES: ReadonlyMap<number, number> = new Map([
  [0xdaa3_20a7, 1],
  [0xdaa3_20ab, 2],
])

/** Its buffers are views of the bytes that were read. */
export interface MessageRecord {
  readonly bytes: Buffer
  readonly flag: number
  readonly queueOffset: number
  readonly commitLogOffset: bigint
  readonly sysFlag: number
  readonly bornMs: number
  readonly bornAddress: Buffer
  readonly storedMs: number
  readonly storeAddress: Buffer
  readonly reconsumeTimes: number
  readonly body: Buffer
  readonly topic: Buffer
  /** In wire form. */
  readonly properties: Buffer
}

/** Throws `BytesError`. */
export function readRecords(bytes: Buffer): MessageRecord[] {
  const records: MessageRecord[] = []
  for (let at = 0; at < bytes.length;) {
    const record = readRecord(bytes.subarray(at))
    records.push(record)
    at += record.bytes.length
  }
  return records
}

/** The record at the start of `from`. Throws `BytesError`. */
export function readRecord(from: Buffer): MessageRecord {
  const bytes = from.subarray(0, from.length < 4 ? 0 : from.readUInt32BE(0))
  let at = 0
  const take = (count: number): Buffer => {
    if (at + count > bytes.length) throw new BytesError('a message record is truncated')
    at += count
    return bytes.subarray(at - count, at)
  }
  const sized = (lengthBytes: number): Buffer => take(take(lengthBytes).readUIntBE(0, lengthBytes))
  const head = take(48)
  const topicLengthBytes = TOPIC_LENGTH_BYTES.get(head.readUInt32BE(4))
  if (topicLengthBytes === undefined) throw new BytesError('a message record has an unknown version')
  const sysFlag = head.readInt32BE(36)
  const bornAddress = take(sysFlag & SYS_FLAG_BORN_IPV6 ? IPV6_ADDRESS_BYTES : IPV4_ADDRESS_BYTES)
  const storedMs = Number(take(8).readBigInt64BE())
  const storeAddress = take(sysFlag & SYS_FLAG_STORE_IPV6 ? IPV6_ADDRESS_BYTES : IPV4_ADDRESS_BYTES)
  const reconsumeTimes = take(12).readInt32BE()
  const body = sized(4)
  const topic = sized(topicLengthBytes)
  const properties = sized(2)
  if (at !== head.readUInt32BE(0)) throw new BytesError('a message record has the wrong size')
  return {
    bytes,
    flag: head.readInt32BE(16),
    queueOffset: Number(head.readBigInt64BE(20)),
    commitLogOffset: head.readBigInt64BE(28),
    sysFlag,
    bornMs: Number(head.readBigInt64BE(40)),
    bornAddress,
    storedMs,
    storeAddress,
    reconsumeTimes,
    body,
    topic,
    properties,
  }
}

/** As RocketMQ's clients read them: a property without a name or a value does not count. */
export function propertiesOf({ properties }: MessageRecord): Map<string, string> {
  const found = new Map<string, string>()
  for (const item of properties.toString().split('\u0002')) {
    const nameEnd = item.indexOf('\u0001')
    if (nameEnd > 0 && nameEnd < item.length - 1) found.set(item.slice(0, nameEnd), item.slice(nameEnd + 1))
  }
  return found
}

/** The bytes of the record with other properties. Throws `IllegalMessage`. */
export function withProperties(record: MessageRecord, properties: ReadonlyMap<string, string>): Buffer {
  const text = Buffer.from([...properties].map(([name, value]) => `${name}\u0001${value}\u0002`).join(''))
  if (text.length > RECORD_PROPERTIES_BYTES_MAX) throw new IllegalMessage('the properties are too long')
  const textAt = record.bytes.length - record.properties.length
  const bytes = Buffer.concat([record.bytes.subarray(0, textAt), text])
  bytes.writeUInt32BE(bytes.length, 0)
  bytes.writeUInt16BE(text.length, textAt - 2)
  return bytes
}
