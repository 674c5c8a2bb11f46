/** A row whose key is a u64 id that is never reused, and whose value is a version and a declared layout. */
import { Reader, type Writer } from '../../../base/bytes.ts'
import { decoded, type Layout } from '../../../base/encoding/layout.ts'
import { Row } from './rows.ts'
import { ROW_VERSION, startKey } from './tables.ts'

const SIZE_HINT = 128

export interface NumberedTable<Fields> {
  readonly number: number
  readonly layout: Layout<Fields>
  /** The versions from 2 on, each for the rows that the earlier ones cannot represent. */
  readonly later?: readonly { readonly layout: Layout<Fields>; isNeeded(fields: Fields): boolean }[]
}

export class NumberedRow<Fields> extends Row {
  readonly id: number
  /** What is stored. A subclass adds what is derived. */
  readonly fields: Fields
  readonly #table: NumberedTable<Fields>

  constructor(table: NumberedTable<Fields>, id: number, fields: Fields) {
    super()
    this.#table = table
    this.id = id
    this.fields = fields
  }

  override sizeHint(): number {
    return SIZE_HINT
  }

  override writeKey(into: Writer): void {
    startKey(into, this.#table.number).uint64(this.id)
  }

  override writeValue(into: Writer): void {
    const { later } = this.#table
    const version = ROW_VERSION + 1 + (later?.findLastIndex((one) => one.isNeeded(this.fields)) ?? -1)
    layoutOf(this.#table, version).write(into.uint8(version), this.fields)
  }
}

/** The id and the fields of a stored row. Throws `BytesError`. */
export function readNumbered<Fields>(
  table: NumberedTable<Fields>,
  { key, value }: { readonly key: Uint8Array; readonly value: Uint8Array },
): [id: number, fields: Fields] {
  const reader = new Reader(key, 2)
  const id = reader.uint64()
  reader.end()
  return [id, decoded(layoutOf(table, value[0] ?? ROW_VERSION), value, 1)]
}

function layoutOf<Fields>(table: NumberedTable<Fields>, version: number): Layout<Fields> {
  return (table.later?.[version - ROW_VERSION - 1] ?? table).layout
}
