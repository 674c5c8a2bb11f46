/**
 * The key-value configuration that RocketMQ keeps in its name servers. Name servers here are stateless, so each broker
 * group stores it. Nothing in the broker depends on a value.
 *
 * Row. Key: namespace, key. Value: u8 version, value. Texts have a u16 length.
 */
import { Reader, utf8, type Writer } from '../../../base/bytes.ts'
import {
  FIELD_BYTES_MAX,
  NAME_BYTES_MAX,
  NAME_VALUES_BYTES_MAX,
  NAME_VALUES_MAX,
} from '../../../base/limits.ts'
import type { RequestKey } from '../primitives.ts'
import { Row, type RowTracker } from '../rows/rows.ts'
import { ROW_VERSION, startKey, TABLE_NAME_VALUE } from '../rows/tables.ts'

/** Sets or deletes one value. It names its request, so a repeat does not undo a later change. */
export interface SetNameValue {
  readonly type: 'setNameValue'
  readonly request: RequestKey
  readonly namespace: string
  readonly key: string
  /** `null` deletes the key. */
  readonly value: string | null
}

export type NameValueView = Pick<NameValues, 'get' | 'list'>

/** Why the command is invalid in any state; `undefined` if it is valid. A valid command can be encoded. */
export function nameValueFault({ namespace, key, value }: SetNameValue): string | undefined {
  if (bytesOf(namespace) > NAME_BYTES_MAX || bytesOf(key) > NAME_BYTES_MAX)
    return `a namespace and a key have at most ${NAME_BYTES_MAX} bytes each`
  return bytesOf(value ?? '') > FIELD_BYTES_MAX ? `a value has at most ${FIELD_BYTES_MAX} bytes` : undefined
}

export class NameValues {
  readonly #rows: RowTracker
  /** Rule: no inner map is empty. */
  readonly #byNamespace = new Map<string, Map<string, NameValueRow>>()
  #count = 0
  #bytes = 0

  constructor(rows: RowTracker) {
    this.#rows = rows
  }

  get(namespace: string, key: string): string | undefined {
    return this.#byNamespace.get(namespace)?.get(key)?.value
  }

  /** The keys and values of a namespace. */
  list(namespace: string): [key: string, value: string][] {
    return Array.from(this.#byNamespace.get(namespace)?.values() ?? [], ({ key, value }) => [key, value])
  }

  /** Returns false, and changes nothing, if the value would exceed the limits of the table. */
  set({ namespace, key, value }: SetNameValue): boolean {
    const known = this.#byNamespace.get(namespace)?.get(key)
    if (value === null) {
      if (known !== undefined) this.#delete(known)
      return true
    }
    const bytes = this.#bytes - (known?.bytes ?? 0) + bytesOf(namespace + key + value)
    if (bytes > NAME_VALUES_BYTES_MAX || (known === undefined && this.#count >= NAME_VALUES_MAX)) return false
    const row = known ?? this.#add(new NameValueRow(namespace, key, value))
    row.value = value
    this.#bytes = bytes
    this.#rows.touch(row)
    return true
  }

  /** Loads a row. Throws `BytesError`. */
  restore(key: Uint8Array, value: Uint8Array): void {
    const [keyReader, reader] = [new Reader(key, 2), new Reader(value, 1)]
    const row = new NameValueRow(keyReader.text16(), keyReader.text16(), reader.text16())
    keyReader.end()
    reader.end()
    this.#bytes += row.bytes
    this.#rows.restore(this.#add(row), key, value)
  }

  #add(row: NameValueRow): NameValueRow {
    const rows = this.#byNamespace.get(row.namespace) ?? new Map<string, NameValueRow>()
    this.#byNamespace.set(row.namespace, rows.set(row.key, row))
    this.#count++
    return row
  }

  #delete(row: NameValueRow): void {
    const rows = this.#byNamespace.get(row.namespace)
    rows?.delete(row.key)
    if (rows?.size === 0) this.#byNamespace.delete(row.namespace)
    this.#count--
    this.#bytes -= row.bytes
    this.#rows.expectKeysAgain()
    this.#rows.remove(row)
  }
}

class NameValueRow extends Row {
  readonly namespace: string
  readonly key: string
  value: string

  constructor(namespace: string, key: string, value: string) {
    super()
    this.namespace = namespace
    this.key = key
    this.value = value
  }

  get bytes(): number {
    return bytesOf(this.namespace + this.key + this.value)
  }

  override sizeHint(): number {
    return 16 + this.namespace.length + this.key.length + this.value.length
  }

  override writeKey(into: Writer): void {
    startKey(into, TABLE_NAME_VALUE).text16(this.namespace).text16(this.key)
  }

  override writeValue(into: Writer): void {
    into.uint8(ROW_VERSION).text16(this.value)
  }
}

function bytesOf(text: string): number {
  return utf8(text).length
}
