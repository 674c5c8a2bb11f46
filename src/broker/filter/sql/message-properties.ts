/**
 * Reads named properties from a stored message without decoding it: user properties, and system properties under their
 * RocketMQ names (MessageConst). The body is skipped.
 */
import { utf8, utf8TextWithBom } from '../../../base/bytes.ts'
import { timestampMs, WIRE_BYTES, WireError, WireReader } from '../../../base/encoding/wire.ts'
import { readStoredHeader } from '../../machine/queue/stored-message.ts'
import { RESERVED_PROPERTY_FIELD } from '../../message/classic-part.ts'

// Fields of `Message` and of a map entry.
const USER_PROPERTIES = 2
const KEY = 1
const VALUE = 2
// Fields of `SystemProperties`.
const KEYS = 2
/** The `SystemProperties` field number for each RocketMQ property name. */
const SYSTEM_TEXTS: ReadonlyMap<string, number> = new Map([
  ['TAGS', 1],
  ['KEYS', KEYS],
  ['UNIQ_KEY', 3],
  ['__BORNHOST', 8],
  ['__SHARDINGKEY', 17],
  ['TRACE_CONTEXT', 18],
])
const SYSTEM_TIMES: ReadonlyMap<string, number> = new Map([
  ['BORN_TIMESTAMP', 7],
  ['TIMER_DELIVER_MS', 11],
])
const TIME_FIELDS: ReadonlySet<number> = new Set(SYSTEM_TIMES.values())

/** Reads a fixed list of names. Not reentrant: the result array is reused. */
export class MessageProperties {
  readonly #user: readonly Uint8Array[]
  /** The result slot for each requested field of the system properties. */
  readonly #system = new Map<number, number>()
  readonly #texts: (string | null)[]

  constructor(names: readonly string[]) {
    this.#user = names.map((name) => utf8(name))
    this.#texts = names.map(() => null)
    for (const [slot, name] of names.entries()) {
      const field = SYSTEM_TEXTS.get(name) ?? SYSTEM_TIMES.get(name)
      if (field !== undefined) this.#system.set(field, slot)
    }
  }

  /**
   * The values in the order of the names; `null` for a missing or empty one, because RocketMQ stores no empty property.
   * `undefined` if the bytes are not a message. Valid until the next call.
   */
  read(stored: Uint8Array): readonly (string | null)[] | undefined {
    this.#texts.fill(null)
    const header = readStoredHeader(stored)
    if (header === undefined) return undefined
    const start = header.headerBytes
    try {
      this.#readUser(stored, start, start + header.rawLength, header.isClassic === true)
      const system = start + header.systemStart
      if (this.#system.size > 0) this.#readSystem(stored, system, system + header.systemLength)
    } catch (error) {
      if (error instanceof WireError) return undefined
      throw error
    }
    return this.#texts
  }

  #readUser(bytes: Uint8Array, start: number, end: number, isClassic: boolean): void {
    const outer = new WireReader(bytes, start, end)
    const entry = new WireReader(bytes)
    while (outer.next()) {
      const isProperty =
        outer.field === USER_PROPERTIES || (isClassic && outer.field === RESERVED_PROPERTY_FIELD)
      if (!isProperty || outer.wireType !== WIRE_BYTES) continue
      let slot = -1
      let valueStart = 0
      let valueEnd = 0
      entry.reset(outer.valueStart, outer.valueEnd)
      while (entry.next()) {
        if (entry.field === KEY) slot = this.#slotOf(bytes, entry.valueStart, entry.valueEnd)
        else if (entry.field === VALUE) [valueStart, valueEnd] = [entry.valueStart, entry.valueEnd]
      }
      if (slot !== -1) this.#texts[slot] = textOf(bytes, valueStart, valueEnd)
    }
  }

  #slotOf(bytes: Uint8Array, start: number, end: number): number {
    for (const [slot, name] of this.#user.entries()) {
      if (name.byteLength === end - start && hasBytes(bytes, start, name)) return slot
    }
    return -1
  }

  #readSystem(bytes: Uint8Array, start: number, end: number): void {
    const reader = new WireReader(bytes, start, end)
    while (reader.next()) {
      const slot = reader.wireType === WIRE_BYTES ? this.#system.get(reader.field) : undefined
      if (slot === undefined) continue
      const before = this.#texts[slot] ?? null
      const { field, valueStart, valueEnd } = reader
      const text = TIME_FIELDS.has(field)
        ? String(timestampMs(bytes, valueStart, valueEnd))
        : textOf(bytes, valueStart, valueEnd)
      // Several keys form one property, separated by spaces.
      this.#texts[slot] = field === KEYS && before !== null && text !== null ? `${before} ${text}` : text
    }
  }
}

function textOf(bytes: Uint8Array, start: number, end: number): string | null {
  return start === end ? null : utf8TextWithBom(bytes.subarray(start, end))
}

function hasBytes(bytes: Uint8Array, start: number, wanted: Uint8Array): boolean {
  for (let i = 0; i < wanted.byteLength; i += 1) if (bytes[start + i] !== wanted[i]) return false
  return true
}
