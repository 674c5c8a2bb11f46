/**
 * Binary layouts that are declared once and both read and written. The declaration is the format: fields are stored in
 * the order in which it lists them, without names. Reading throws `BytesError`.
 *
 * Pure.
 */
import { assert } from '../assert.ts'
import { BytesError, Reader, Writer } from '../bytes.ts'

export interface Layout<Value> {
  write(into: Writer, value: Value): void
  read(from: Reader): Value
}

/** A whole number below 2^53, as a varint. */
export const NUMBER: Layout<number> = {
  write: (into, value) => into.varint(value),
  read: (from) => from.varint(),
}

export const U8: Layout<number> = { write: (into, value) => into.uint8(value), read: (from) => from.uint8() }
export const U16: Layout<number> = {
  write: (into, value) => into.uint16(value),
  read: (from) => from.uint16(),
}
export const U32: Layout<number> = {
  write: (into, value) => into.uint32(value),
  read: (from) => from.uint32(),
}
/** A whole number below 2^53, in eight bytes. */
export const U64: Layout<number> = {
  write: (into, value) => into.uint64(value),
  read: (from) => from.uint64(),
}

/** One byte, 0 or 1. */
export const FLAG: Layout<boolean> = choice([false, true])

/** A flag that was added to the end of a value. It is written only if set, so older values keep their bytes. */
export const TRAILING_FLAG: Layout<boolean> = {
  write: (into, isSet) => {
    if (isSet) FLAG.write(into, true)
  },
  read: (from) => from.left > 0 && FLAG.read(from),
}

/** A u16 length and UTF-8. */
export const TEXT: Layout<string> = {
  write: (into, text) => into.text16(text),
  read: (from) => from.text16(),
}

/** A varint length and the bytes. Reading returns a view. */
export const BYTES: Layout<Uint8Array> = {
  write: (into, bytes) => into.varint(bytes.byteLength).raw(bytes),
  read: (from) => from.take(from.varint()),
}

/** A u32 length and the bytes. Reading returns a view. */
export const BYTES32: Layout<Uint8Array> = {
  write: (into, bytes) => into.bytes32(bytes),
  read: (from) => from.bytes32(),
}

/** All remaining bytes. Reading returns a view. */
export const REST: Layout<Uint8Array> = {
  write: (into, bytes) => into.raw(bytes),
  read: (from) => from.take(from.left),
}

/** Exactly `length` bytes. Reading returns a view. */
export function fixedBytes(length: number): Layout<Uint8Array> {
  return {
    write: (into, bytes) => {
      assert(bytes.byteLength === length, 'a field of fixed size has that size')
      into.raw(bytes)
    },
    read: (from) => from.take(length),
  }
}

/** A constant that takes no bytes. */
export function implied<const Value>(value: Value): Layout<Value> {
  return { write: () => undefined, read: () => value }
}

/** One byte, the index of the value; `undefined` marks an invalid index. Rule: values are only appended. */
export function choice<const Value>(values: readonly (Value | undefined)[]): Layout<Value> {
  return {
    write: (into, value) => into.uint8(values.indexOf(value)),
    read: (from) => {
      const value = values[from.uint8()]
      if (value === undefined) throw new BytesError('a value is out of range')
      return value
    },
  }
}

/** A flag, and the value if there is one. */
export function optional<Value>(layout: Layout<Value>): Layout<Value | undefined> {
  return {
    write: (into, value) => {
      FLAG.write(into, value !== undefined)
      if (value !== undefined) layout.write(into, value)
    },
    read: (from) => (FLAG.read(from) ? layout.read(from) : undefined),
  }
}

/** A flag, and then the value, or `filler` in place of `null`. */
export function nullable<Value>(layout: Layout<Value>, filler: NoInfer<Value>): Layout<Value | null> {
  return {
    write: (into, value) => {
      FLAG.write(into, value !== null)
      layout.write(into, value ?? filler)
    },
    read: (from) => {
      const isSet = FLAG.read(from)
      const value = layout.read(from)
      return isSet ? value : null
    },
  }
}

/** A varint count and the items. Rule: an item has at least one byte. */
export function list<Item>(item: Layout<Item>): {
  write(into: Writer, items: readonly Item[]): void
  read(from: Reader): Item[]
} {
  return {
    write: (into, items) => {
      into.varint(items.length)
      for (const one of items) item.write(into, one)
    },
    read: (from) => {
      const items: Item[] = []
      for (let left = from.varint(); left > 0; left--) items.push(item.read(from))
      return items
    },
  }
}

/** A u32 count and the items. Rule: an item has at least one byte. */
export function list32<Item>(item: Layout<Item>): Layout<readonly Item[]> {
  return {
    write: (into, items) => {
      into.uint32(items.length)
      for (const one of items) item.write(into, one)
    },
    read: (from) => readItems(from, from.uint32(), item),
  }
}

export function readItems<Item>(from: Reader, count: number, item: Layout<Item>): Item[] {
  if (count > from.left) throw new BytesError('a list count exceeds the remaining bytes')
  const items: Item[] = []
  for (let left = count; left > 0; left--) items.push(item.read(from))
  return items
}

/** Reading refuses an invalid value with the message `fault`. */
export function checked<Value>(
  layout: Layout<Value>,
  isValid: (value: Value) => boolean,
  fault: string,
): Layout<Value> {
  return {
    write: (into, value) => layout.write(into, value),
    read: (from) => {
      const value = layout.read(from)
      if (!isValid(value)) throw new BytesError(fault)
      return value
    },
  }
}

/** The fields of `first` and then those of `second`, as one object. */
export function merged<First, Second>(first: Layout<First>, second: Layout<Second>): Layout<First & Second> {
  return {
    write: (into, value) => {
      first.write(into, value)
      second.write(into, value)
    },
    read: (from) => ({ ...first.read(from), ...second.read(from) }),
  }
}

/** A value that is stored as another one. */
export function converted<Value, Stored>(
  layout: Layout<Stored>,
  toStored: (value: Value) => Stored,
  fromStored: (stored: Stored) => Value,
): Layout<Value> {
  return {
    write: (into, value) => layout.write(into, toStored(value)),
    read: (from) => fromStored(layout.read(from)),
  }
}

type Fields<Value> = { readonly [Name in keyof Value]-?: Layout<Value[Name]> }

/** The fields in the order given. */
export function struct<Value>(fields: Fields<Value>): Layout<Value> {
  const ordered = (Object.keys(fields) as (keyof Value)[]).map((name) => ({ name, layout: fields[name] }))
  return {
    write: (into, value) => {
      for (const { name, layout } of ordered) layout.write(into, value[name])
    },
    read: (from) => {
      const value = {} as Value
      for (const { name, layout } of ordered) value[name] = layout.read(from)
      return value
    },
  }
}

type Variants<Value extends { readonly type: string }> = {
  readonly [Type in Value['type']]: Fields<Omit<Extract<Value, { readonly type: Type }>, 'type'>>
}

/** One byte, the index of the variant, and then its fields. Rule: variants are only appended. */
export function union<Value extends { readonly type: string }>(variants: Variants<Value>): Layout<Value> {
  const layouts = new Map<string, Layout<Value>>()
  for (const [type, fields] of Object.entries<object>(variants)) {
    layouts.set(type, struct({ type: implied(type), ...fields } as Fields<Value>))
  }
  const variant = choice([...layouts.values()])
  return {
    write: (into, value) => {
      const layout = layouts.get(value.type) as Layout<Value>
      variant.write(into, layout)
      layout.write(into, value)
    },
    read: (from) => variant.read(from).read(from),
  }
}

export function encoded<Value>(layout: Layout<Value>, value: Value): Uint8Array {
  const into = new Writer()
  layout.write(into, value)
  return into.done()
}

/** Reads all of `bytes` from `start` on. */
export function decoded<Value>(layout: Layout<Value>, bytes: Uint8Array, start = 0): Value {
  const from = new Reader(bytes, start)
  const value = layout.read(from)
  from.end()
  return value
}
