/** Builds classic sends and decodes records as the Java client does, independently of the code under test. */
import { MESSAGE_TYPE_NORMAL } from '../../../../src/broker/machine/index.ts'
import { addressBytes } from '../../../../src/messaging/classic/message/address.ts'
import { type ClassicSend, storeMessages } from '../../../../src/messaging/classic/message/store-message.ts'

export const NOW_MS = 1_790_000_000_123

const MAGIC_V2 = -626_843_477

export type Properties = Readonly<Record<string, string>>

export function propertiesText(properties: Properties): string {
  return Object.entries(properties)
    .map(([name, value]) => `${name}\u0001${value}\u0002`)
    .join('')
}

export function parseProperties(text: string): Properties {
  const pairs = text.split('\u0002').filter((pair) => pair !== '')
  return Object.fromEntries(
    pairs.map((pair) => [pair.slice(0, pair.indexOf('\u0001')), pair.slice(pair.indexOf('\u0001') + 1)]),
  )
}

export function classicSend(properties: Properties = {}, rest: Partial<ClassicSend> = {}): ClassicSend {
  return {
    requestKey: new Uint8Array(16).fill(7),
    topic: 'orders',
    topicType: MESSAGE_TYPE_NORMAL,
    queueId: 3,
    producerGroup: 'shop',
    sysFlag: 0,
    flag: 0,
    reconsumeTimes: 0,
    bornMs: NOW_MS - 5,
    bornHost: '10.1.2.3',
    bornAddress: addressBytes('10.1.2.3', 40_000),
    properties: Buffer.from(propertiesText({ UNIQ_KEY: 'ID1', ...properties })),
    isBatch: false,
    body: Buffer.from('body'),
    nowMs: NOW_MS,
    delayLevelsMs: [1000, 5000, 10_000],
    delayMsMax: 3600_000,
    checkAfterMs: 6000,
    ...rest,
  }
}

/** The stored form of each message of a send. */
export function storedOf(send: ClassicSend): Buffer[] {
  const { messages, count } = storeMessages(send)
  return Array.from({ length: count }, (_, i) => Buffer.concat(messages.slice(2 * i, 2 * i + 2)))
}

export function storedOne(properties: Properties = {}, rest: Partial<ClassicSend> = {}): Buffer {
  return Buffer.concat(storedOf(classicSend(properties, rest)))
}

export function batchBody(
  items: readonly { flag: number; body: Uint8Array; properties: Properties }[],
): Buffer {
  return Buffer.concat(
    items.map(({ flag, body, properties }) => {
      const text = Buffer.from(propertiesText(properties))
      const item = Buffer.alloc(22 + body.length + text.length)
      item.writeInt32BE(item.length, 0)
      item.writeInt32BE(flag, 12)
      item.writeInt32BE(body.length, 16)
      item.set(body, 20)
      item.set(text, item.writeInt16BE(text.length, 20 + body.length))
      return item
    }),
  )
}

export interface DecodedRecord {
  readonly size: number
  readonly magic: number
  readonly bodyCrc: number
  readonly queueId: number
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
  readonly topic: string
  readonly properties: Properties
}

/** Decodes the first record of `bytes`. */
export function decodeRecord(bytes: Uint8Array): DecodedRecord {
  let at = 0
  const take = (length: number): Buffer => Buffer.from(bytes.subarray(at, (at += length)))
  const i32 = (): number => take(4).readInt32BE()
  const i64 = (): bigint => take(8).readBigInt64BE()
  const head = {
    size: i32(),
    magic: i32(),
    bodyCrc: i32(),
    queueId: i32(),
    flag: i32(),
    queueOffset: Number(i64()),
    commitLogOffset: i64(),
    sysFlag: i32(),
    bornMs: Number(i64()),
  }
  const bornAddress = take(head.sysFlag & 0x10 ? 20 : 8)
  const storedMs = Number(i64())
  const storeAddress = take(head.sysFlag & 0x20 ? 20 : 8)
  const reconsumeTimes = i32()
  i64()
  const body = take(i32())
  const topic = take(head.magic === MAGIC_V2 ? take(2).readInt16BE() : take(1).readInt8()).toString()
  const properties = parseProperties(take(take(2).readInt16BE()).toString())
  if (at !== head.size) throw new Error(`the record has ${at} bytes and says ${head.size}`)
  return { ...head, bornAddress, storedMs, storeAddress, reconsumeTimes, body, topic, properties }
}
