/**
 * Converts a stored message, of either protocol, to the record that classic clients read: version 1 of RocketMQ's
 * CommitLog record. The offsets are those for IPv4; an IPv6 address takes 12 more bytes.
 *
 *   0 i32 size     4 i32 magic      8 i32 body CRC    12 i32 queue id    16 i32 flag    20 i64 queue offset
 *  28 i64 commit log offset        36 i32 sysFlag     40 i64 born time   48 born address
 *  56 i64 store time               64 store address   72 i32 reconsumeTimes             76 i64 prepared offset
 *  84 i32 length and body, i8 length and topic, i16 length and properties
 *
 * Version 2 has an i16 for the length of the topic. Only the retry topics of gRPC groups can need it.
 */
import { putUint32, putUint64, utf8Text } from '../../../base/bytes.ts'
import { crc32 } from '../../../base/crc32.ts'
import { BrokerError } from '../../../base/errors.ts'
import { MESSAGE_TYPE_TRANSACTION } from '../../../broker/api/catalog.ts'
import { reconsumeTimesOf } from '../../../broker/api/classic.ts'
import { type DecompressionBudget, gunzipBody, readStoredHeader } from '../../../broker/api/messages.ts'
import {
  addressBytes,
  IPV4_ADDRESS_BYTES,
  IPV6_ADDRESS_BYTES,
} from '../../../messaging/classic/message/address.ts'
import {
  SYS_FLAG_BORN_IPV6,
  SYS_FLAG_COMMIT,
  SYS_FLAG_STORE_IPV6,
} from '../../../messaging/classic/message/format.ts'
import { type PropertySource, RecordProperties } from './record-properties.ts'

/** One message for one classic client. */
export interface RecordSource extends PropertySource {
  readonly queueOffset: number
  /** The token that the client echoes in requests 33, 36 and 37. */
  readonly commitLogOffset: bigint
  /** Absent: the count of a stored retry or dead letter, or else what the producer sent. */
  readonly reconsumeTimes?: number | undefined
  /** When the message entered its queue, which is the record's store time. Absent: when it was stored. */
  readonly arrivedAtMs?: number | undefined
}

const MAGIC = 0xdaa3_20a7
const MAGIC_V2 = 0xdaa3_20ab
const FIXED_BYTES = 75
const V1_TOPIC_BYTES_MAX = 127
const NO_ADDRESS = new Uint8Array(IPV4_ADDRESS_BYTES)

// Reused for each record: writing is synchronous and the result is copied out.
const properties = new RecordProperties()
let lastBorn = { host: '', address: NO_ADDRESS as Uint8Array }

/**
 * The record, in bytes of its own. A gzip body of a gRPC producer is decompressed, so the record can be larger than
 * the stored message: up to the budget's body limit and 33 KiB. Throws DATA_DAMAGED if `stored` is not a message.
 * An answer with several records passes a `budget`, and ends when that is spent.
 */
export function encodeRecord(source: RecordSource, budget?: DecompressionBudget): Buffer {
  const { stored, storeAddress } = source
  const header = readStoredHeader(stored)
  if (header === undefined)
    throw new BrokerError('DATA_DAMAGED', 'the log holds bytes that are not a message')
  const storeMs = source.arrivedAtMs ?? header.storedAtMs
  properties.read(source, header, storeMs)
  const bodyStart = header.headerBytes + header.bodyStart
  const sent = stored.subarray(bodyStart, bodyStart + header.bodyLength)
  const decoded = properties.isGzip ? gunzipBody(sent, budget) : sent
  if (decoded === undefined) properties.markEncoded('gzip')
  const body = decoded ?? sent
  const { part } = properties
  const bornAddress = part?.bornAddress ?? bornAddressOf(properties.bornHost)
  let sysFlag = part?.sysFlag ?? 0
  if (header.messageType === MESSAGE_TYPE_TRANSACTION && source.isHalf !== true) sysFlag |= SYS_FLAG_COMMIT
  if (bornAddress.length === IPV6_ADDRESS_BYTES) sysFlag |= SYS_FLAG_BORN_IPV6
  if (storeAddress.length === IPV6_ADDRESS_BYTES) sysFlag |= SYS_FLAG_STORE_IPV6

  // Topic names are ASCII.
  const isV2 = source.topic.length > V1_TOPIC_BYTES_MAX
  const topicBytes = source.topic.length + (isV2 ? 1 : 0)
  const text = properties.view()
  const size = FIXED_BYTES + bornAddress.length + storeAddress.length + body.length + topicBytes + text.length
  const record = Buffer.allocUnsafe(size)
  putUint32(record, 0, size)
  putUint32(record, 4, isV2 ? MAGIC_V2 : MAGIC)
  putUint32(record, 8, (body === sent ? header.bodyCrc : crc32(body)) & 0x7fff_ffff)
  putUint32(record, 12, source.queueId)
  putUint32(record, 16, (part?.flag ?? 0) >>> 0)
  putUint64(record, 20, source.queueOffset)
  record.writeBigInt64BE(source.commitLogOffset, 28)
  putUint32(record, 36, sysFlag)
  putUint64(record, 40, properties.bornMs)
  let at = put(record, 48, bornAddress)
  putUint64(record, at, storeMs)
  at = put(record, at + 8, storeAddress)
  putUint32(record, at, source.reconsumeTimes ?? (reconsumeTimesOf(stored) || (part?.reconsumeTimes ?? 0)))
  putUint64(record, at + 4, 0)
  putUint32(record, at + 12, body.length)
  at = put(record, at + 16, body)
  at = record.writeUIntBE(source.topic.length, at, isV2 ? 2 : 1)
  at += record.write(source.topic, at, 'latin1')
  put(record, record.writeUInt16BE(text.length, at), text)
  return record
}

/** A gRPC producer names its host as text. Consecutive messages mostly share it. */
function bornAddressOf(text: Uint8Array): Uint8Array {
  const host = utf8Text(text)
  if (host !== lastBorn.host) lastBorn = { host, address: addressBytes(host, 0) }
  return lastBorn.address
}

function put(into: Uint8Array, at: number, bytes: Uint8Array): number {
  into.set(bytes, at)
  return at + bytes.length
}
