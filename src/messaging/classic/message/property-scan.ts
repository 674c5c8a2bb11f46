/** Finds the properties of a classic message in their wire form, without making strings of them. Pure. */
import { rangeEquals, utf8, utf8Text } from '../../../base/bytes.ts'
import { TIME_TO_LIVE_PROPERTY } from '../../../broker/api/delivery.ts'
import { DISPATCH_PROPERTY, NAME_PROPERTY } from '../../../broker/api/mqtt.ts'
import { NAME_END, VALUE_END } from './format.ts'

/** The properties that the broker interprets. */
export const KNOWN = [
  'TAGS',
  'KEYS',
  'UNIQ_KEY',
  '__SHARDINGKEY',
  'TRACE_CONTEXT',
  'CLUSTER',
  'MSG_REGION',
  'TRACE_ON',
  'TRAN_MSG',
  'CHECK_IMMUNITY_TIME_IN_SECONDS',
  'DELAY',
  'TIMER_DELAY_SEC',
  'TIMER_DELAY_MS',
  'TIMER_DELIVER_MS',
  '__STARTDELIVERTIME',
  'TIMER_ENQUEUE_MS',
  'TIMER_OUT_MS',
  'TIMER_DEL_UNIQKEY',
  '_SYS_MSG_PRIORITY_',
  'RETRY_TOPIC',
  'REPLY_TO_CLIENT',
  TIME_TO_LIVE_PROPERTY,
  NAME_PROPERTY,
  DISPATCH_PROPERTY,
] as const

export type KnownProperty = (typeof KNOWN)[number]

/** One property, as positions in the scanned bytes. Its value starts at `nameEnd + 1`. */
export interface Property {
  readonly known: KnownProperty | undefined
  readonly start: number
  readonly nameEnd: number
  readonly end: number
  /** The view of the value, once it was asked for. */
  value: Uint8Array | undefined
}

const BY_LENGTH: { readonly name: KnownProperty; readonly bytes: Uint8Array }[][] = []
for (const name of KNOWN) (BY_LENGTH[name.length] ??= []).push({ name, bytes: utf8(name) })

/** As RocketMQ's parser, it skips a pair without a name or a value, and the last of two equal names counts. */
export class PropertyScan {
  readonly bytes: Uint8Array
  readonly all: Property[] = []
  /** As in `StoredHeader`. */
  isAddressed = false

  constructor(bytes: Uint8Array) {
    this.bytes = bytes
    let start = 0
    let nameEnd = -1
    for (let at = 0; at <= bytes.length; at += 1) {
      const byte = at < bytes.length ? bytes[at] : VALUE_END
      if (byte === NAME_END && nameEnd < 0) nameEnd = at
      if (byte !== VALUE_END) continue
      if (nameEnd > start && at > nameEnd + 1) {
        const known = knownName(bytes, start, nameEnd)
        this.isAddressed ||= known === NAME_PROPERTY || known === DISPATCH_PROPERTY
        this.all.push({ known, start, nameEnd, end: at, value: undefined })
      }
      start = at + 1
      nameEnd = -1
    }
  }

  /** A view of the value. */
  value(name: KnownProperty): Uint8Array | undefined {
    for (let i = this.all.length - 1; i >= 0; i -= 1) {
      const property = this.all[i] as Property
      if (property.known === name)
        return (property.value ??= this.bytes.subarray(property.nameEnd + 1, property.end))
    }
    return undefined
  }

  text(name: KnownProperty): string | undefined {
    const value = this.value(name)
    return value && utf8Text(value)
  }
}

function knownName(bytes: Uint8Array, start: number, end: number): KnownProperty | undefined {
  const candidates = BY_LENGTH[end - start]
  if (candidates === undefined) return undefined
  for (const candidate of candidates)
    if (rangeEquals(bytes, start, end, candidate.bytes)) return candidate.name
  return undefined
}
