/**
 * What a message of the Remoting protocol has beyond `apache.rocketmq.v2.Message`. It is stored as two more fields of
 * that message, which count only if the stored header has the classic flag, so a gRPC client cannot forge them.
 *
 *   1000  { 1 flag (the 32 bits, unsigned), 2 sysFlag, 3 reconsumeTimes, 4 producer group, 5 born address }
 *   1001  repeated { 1 name, 2 value }: the properties with reserved names that have no field in `SystemProperties`
 *
 * Pure.
 */
import { utf8Text } from '../../base/bytes.ts'
import { WireReader } from '../../base/encoding/wire.ts'
import type { WireWriter } from '../../base/encoding/wire-writer.ts'
import { readStoredHeader, type StoredHeader } from '../machine/queue/stored-message.ts'

export const CLASSIC_PART_FIELD = 1000
export const RESERVED_PROPERTY_FIELD = 1001

const FLAG = 1
const SYS_FLAG = 2
const RECONSUME_TIMES = 3
const PRODUCER_GROUP = 4
const BORN_ADDRESS = 5

const EMPTY = new Uint8Array(0)

export interface ClassicPart {
  /** The application's own signed 32 bits. */
  readonly flag: number
  /** The compression and multi-tag bits of RocketMQ's `MessageSysFlag`. */
  readonly sysFlag: number
  readonly reconsumeTimes: number
  /** UTF-8. */
  readonly producerGroup: Uint8Array
  /** An IPv4 or IPv6 address and an i32 port: 8 or 20 bytes. */
  readonly bornAddress: Uint8Array
}

/** Writes the content of field 1000. */
export function writeClassicPart(into: WireWriter, part: ClassicPart): WireWriter {
  if (part.flag !== 0) into.number(FLAG, part.flag >>> 0)
  if (part.sysFlag !== 0) into.number(SYS_FLAG, part.sysFlag)
  if (part.reconsumeTimes !== 0) into.number(RECONSUME_TIMES, part.reconsumeTimes)
  return into.bytes(PRODUCER_GROUP, part.producerGroup).bytes(BORN_ADDRESS, part.bornAddress)
}

/** Reads the content of field 1000 in `bytes[start, end)`. The result holds views of `bytes`. */
export function readClassicPart(bytes: Uint8Array, start: number, end: number): ClassicPart {
  let flag = 0
  let sysFlag = 0
  let reconsumeTimes = 0
  let producerGroup: Uint8Array = EMPTY
  let bornAddress: Uint8Array = EMPTY
  const reader = new WireReader(bytes, start, end)
  while (reader.next()) {
    if (reader.field === FLAG) flag = reader.low | 0
    else if (reader.field === SYS_FLAG) sysFlag = reader.low
    else if (reader.field === RECONSUME_TIMES) reconsumeTimes = reader.low
    else if (reader.field === PRODUCER_GROUP)
      producerGroup = bytes.subarray(reader.valueStart, reader.valueEnd)
    else if (reader.field === BORN_ADDRESS) bornAddress = bytes.subarray(reader.valueStart, reader.valueEnd)
  }
  return { flag, sysFlag, reconsumeTimes, producerGroup, bornAddress }
}

/** The classic part of a stored message; `undefined` for a message that was sent through gRPC. */
export function classicPartOf(
  stored: Uint8Array,
  header: StoredHeader | undefined = readStoredHeader(stored),
): ClassicPart | undefined {
  if (header?.isClassic !== true) return undefined
  const reader = new WireReader(stored, header.headerBytes, header.headerBytes + header.rawLength)
  while (reader.next()) {
    if (reader.field === CLASSIC_PART_FIELD)
      return readClassicPart(stored, reader.valueStart, reader.valueEnd)
  }
  return undefined
}

/** The producer group that sent a stored message; `undefined` for a message that was sent through gRPC. */
export function producerGroupOf(stored: Uint8Array): string | undefined {
  const part = classicPartOf(stored)
  return part && utf8Text(part.producerGroup)
}
