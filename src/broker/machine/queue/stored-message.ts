/**
 * The layout of a message in the log: a fixed header with the fields that the broker needs, followed by the client's
 * protobuf `Message` exactly as it was received.
 *
 *   0  u8   version: 1, or 2 for a type whose header has two more fields
 *   1  u8   message type (apache.rocketmq.v2: 1 NORMAL)
 *   2  u16  flags: 1 has a time to live (a user property, `time-to-live.ts`); 2 has a classic part (`classic-part.ts`);
 *           4 has an MQTT part (`mqtt-message.ts`); 8 has a user property that can name an MQTT name (`addressed-name.ts`);
 *           16 has an AMQP part (`amqp-part.ts`)
 *   4  u32  identity A  \ two independent hashes of client id, topic and message id:
 *   8  u32  identity B  / a duplicate matches both, and also the size and CRC of the body
 *           (`attributes-hash.ts`, `amqp-transfer.ts` and `mqtt-message.ts` say what else they cover)
 *  12  u32  body CRC-32
 *  16  u32  tag CRC-32, 0 without a tag
 *  20  u32  length of the raw message
 *  24  u32  where the content of field 3 (system_properties) starts in the raw message
 *  28  u32  its length
 *  32  u32  where the content of field 4 (body) starts in the raw message
 *  36  u32  its length
 *  40  u64  store time, milliseconds since 1970 by the leader's clock
 *  48       raw message; in version 2 first:
 *  48  u64  value, by type: due time (DELAY), ms until the first check (TRANSACTION), priority (PRIORITY)
 *  56  u64  hash, by type: of the message group (FIFO) or of the lite topic (LITE)
 *  64       raw message
 */
import { putUint32, putUint64, uint32At, uint64At, viewOf } from '../../../base/bytes.ts'
import { assert } from '../../../base/assert.ts'

export const STORED_HEADER_BYTES = 48
export const SYSTEM_START_AT = 24
export const SYSTEM_LENGTH_AT = 28
const FLAG_TIME_TO_LIVE = 1
const FLAG_CLASSIC = 2
const FLAG_MQTT = 4
const FLAG_ADDRESSED = 8
const FLAG_AMQP = 16
export const STORED_VERSION = 1
/** The header of messages that are not NORMAL. */
export const TYPED_HEADER_BYTES = 64
export const TYPED_VERSION = 2

export interface StoredHeader extends NewStoredHeader {
  /** Where the raw message begins. */
  readonly headerBytes: number
  /** 0 in version 1. */
  readonly value: number
  readonly hash: bigint
}

/** The fields of a header. Setting `value` or `hash` selects version 2. */
export interface NewStoredHeader {
  readonly messageType: number
  readonly identityA: number
  readonly identityB: number
  readonly bodyCrc: number
  readonly tagHash: number
  readonly rawLength: number
  readonly systemStart: number
  readonly systemLength: number
  readonly bodyStart: number
  readonly bodyLength: number
  readonly storedAtMs: number
  /** Absent means false. */
  readonly hasTimeToLive?: boolean
  /** Sent through the Remoting protocol. Absent means false. */
  readonly isClassic?: boolean
  /** Published through MQTT. Absent means false. */
  readonly isMqtt?: boolean
  /** Sent through AMQP. Absent means false. */
  readonly isAmqp?: boolean
  /** A RocketMQ producer may have addressed it to MQTT subscribers. Absent means false. */
  readonly isAddressed?: boolean
  readonly value?: number | undefined
  readonly hash?: bigint | undefined
}

/** A queue stores the upper half of a FIFO message's hash. 0 is reserved for messages without a message group. */
export function orderHashOf(upperHalf: number): number {
  return upperHalf || 1
}

/** The length of the header of version 1 or 2; `undefined` for another version. */
export function storedHeaderBytes(version: number): number | undefined {
  if (version === STORED_VERSION) return STORED_HEADER_BYTES
  return version === TYPED_VERSION ? TYPED_HEADER_BYTES : undefined
}

export function writeStoredHeader(into: Uint8Array, header: NewStoredHeader): void {
  const typed = header.value !== undefined || header.hash !== undefined
  assert(into.length >= (typed ? TYPED_HEADER_BYTES : STORED_HEADER_BYTES), 'a stored header has room')
  into[0] = typed ? TYPED_VERSION : STORED_VERSION
  into[1] = header.messageType
  const timeToLive = header.hasTimeToLive === true ? FLAG_TIME_TO_LIVE : 0
  into[2] = 0
  into[3] =
    timeToLive |
    (header.isClassic === true ? FLAG_CLASSIC : 0) |
    (header.isMqtt === true ? FLAG_MQTT : 0) |
    (header.isAmqp === true ? FLAG_AMQP : 0) |
    (header.isAddressed === true ? FLAG_ADDRESSED : 0)
  putUint32(into, 4, header.identityA)
  putUint32(into, 8, header.identityB)
  putUint32(into, 12, header.bodyCrc)
  putUint32(into, 16, header.tagHash)
  putUint32(into, 20, header.rawLength)
  putUint32(into, 24, header.systemStart)
  putUint32(into, 28, header.systemLength)
  putUint32(into, 32, header.bodyStart)
  putUint32(into, 36, header.bodyLength)
  putUint64(into, 40, header.storedAtMs)
  if (!typed) return
  putUint64(into, 48, header.value ?? 0)
  viewOf(into).setBigUint64(56, header.hash ?? 0n)
}

/**
 * The length of the header at `at`. `undefined` if the bytes before `end` are not a stored message: they are too short,
 * have an unknown version, or have ranges outside the raw message.
 */
export function checkedHeaderBytes(bytes: Uint8Array, at: number, end: number): number | undefined {
  if (end - at < STORED_HEADER_BYTES) return undefined
  const headerBytes = storedHeaderBytes(bytes[at] ?? 0)
  const rawLength = uint32At(bytes, at + 20)
  if (headerBytes === undefined || at + headerBytes + rawLength > end) return undefined
  if (uint32At(bytes, at + 40) > 0x1f_ffff) return undefined
  if (headerBytes === TYPED_HEADER_BYTES && uint32At(bytes, at + 48) > 0x1f_ffff) return undefined
  if (uint32At(bytes, at + SYSTEM_START_AT) + uint32At(bytes, at + SYSTEM_LENGTH_AT) > rawLength)
    return undefined
  return uint32At(bytes, at + 32) + uint32At(bytes, at + 36) > rawLength ? undefined : headerBytes
}

/** Reads the header at `at`; `undefined` if `checkedHeaderBytes` refuses it. */
export function readStoredHeader(bytes: Uint8Array, at = 0): StoredHeader | undefined {
  const headerBytes = checkedHeaderBytes(bytes, at, bytes.length)
  if (headerBytes === undefined) return undefined
  const typed = headerBytes === TYPED_HEADER_BYTES
  return {
    messageType: bytes[at + 1] as number,
    identityA: uint32At(bytes, at + 4),
    identityB: uint32At(bytes, at + 8),
    bodyCrc: uint32At(bytes, at + 12),
    tagHash: uint32At(bytes, at + 16),
    rawLength: uint32At(bytes, at + 20),
    systemStart: uint32At(bytes, at + 24),
    systemLength: uint32At(bytes, at + 28),
    bodyStart: uint32At(bytes, at + 32),
    bodyLength: uint32At(bytes, at + 36),
    storedAtMs: uint64At(bytes, at + 40),
    hasTimeToLive: ((bytes[at + 3] as number) & FLAG_TIME_TO_LIVE) !== 0,
    isClassic: isClassicBy(bytes[at + 3] as number),
    isMqtt: ((bytes[at + 3] as number) & FLAG_MQTT) !== 0,
    isAmqp: ((bytes[at + 3] as number) & FLAG_AMQP) !== 0,
    isAddressed: isAddressedBy(bytes[at + 3] as number),
    headerBytes,
    value: typed ? uint64At(bytes, at + 48) : 0,
    hash: typed ? viewOf(bytes).getBigUint64(at + 56) : 0n,
  }
}

/** `StoredHeader.hasTimeToLive`, from byte 3 of the header. */
export function hasTimeToLiveBy(flags: number): boolean {
  return (flags & FLAG_TIME_TO_LIVE) !== 0
}

/** `StoredHeader.isClassic`, from byte 3 of the header. */
export function isClassicBy(flags: number): boolean {
  return (flags & FLAG_CLASSIC) !== 0
}

/** `StoredHeader.isAddressed`, from byte 3 of the header. */
export function isAddressedBy(flags: number): boolean {
  return (flags & FLAG_ADDRESSED) !== 0
}

/** The store time of a message, from its first `STORED_HEADER_BYTES` bytes alone. */
export function storedAtOf(header: Uint8Array): number {
  return uint64At(header, 40)
}
