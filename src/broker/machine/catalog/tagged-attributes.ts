/**
 * The list of attributes in the commands and rows of topics and groups, from format level 11: u8 count, then for each
 * u8 tag and u64 value. A boolean is 0 or 1. The tables in `base/attributes` assign the tags.
 */
import {
  type Attributes,
  collect,
  entriesOf,
  type Given,
  type Settings,
} from '../../../base/attributes/attribute.ts'
import { BytesError, type Reader, type Writer } from '../../../base/bytes.ts'

/** Writes the given values of the attributes that have a tag, in the order of the table. */
export function writeTagged<T extends Attributes>(into: Writer, table: T, given: Given<T>): void {
  const items = entriesOf(table).flatMap(([key, { tag }]) => {
    const value = given[key] ?? undefined
    return tag === undefined || value === undefined ? [] : [{ tag, value: Number(value) }]
  })
  into.uint8(items.length)
  for (const { tag, value } of items) into.uint8(tag).uint64(value)
}

/** Throws `BytesError`. */
export function readTagged<T extends Attributes>(from: Reader, table: T): Partial<Settings<T>> {
  const count = from.uint8()
  const values = new Map(Array.from({ length: count }, () => [from.uint8(), from.uint64()]))
  const settings = collect(table, ({ tag, kind }) => {
    const value = tag === undefined ? undefined : values.get(tag)
    return kind === 'boolean' && value !== undefined ? value !== 0 : value
  })
  if (Object.keys(settings).length !== count) throw new BytesError('unknown or repeated attribute tag')
  return settings
}
