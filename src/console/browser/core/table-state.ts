/** The search text, order and page of a table, which live in the URL, and their application to rows. */
import { param } from './router.ts'

export const PAGE_SIZE = 50

export interface TableState {
  readonly search: string
  /** A column's key; empty for the order of the rows as given. */
  readonly sort: string
  readonly isDescending: boolean
  /** The index of the page's first row. */
  readonly offset: number
  readonly limit: number
}

export interface TableOptions {
  /** Prefixes the URL parameters `q`, `sort` and `page`, for a page with several tables. */
  readonly prefix?: string | undefined
  /** A column's key, with a leading `-` for descending order. */
  readonly defaultSort?: string | undefined
  readonly pageSize?: number | undefined
}

export type SortValue = string | number | null | undefined

const collator = new Intl.Collator('en', { numeric: true })

/** Reads the state from the URL. A page whose server sorts and pages passes it on in its request. */
export function tableState({
  prefix = '',
  defaultSort = '',
  pageSize = PAGE_SIZE,
}: TableOptions = {}): TableState {
  const sort = param(`${prefix}sort`, defaultSort)
  const page = param(`${prefix}page`)
  return {
    search: param(`${prefix}q`),
    sort: sort.replace(/^-/, ''),
    isDescending: sort.startsWith('-'),
    offset: /^[1-9]\d{0,5}$/.test(page) ? (Number(page) - 1) * pageSize : 0,
    limit: pageSize,
  }
}

/** A sorted copy. Unknown values come last in both directions, and `topic-2` comes before `topic-10`. */
export function sortRows<Row>(
  rows: readonly Row[],
  valueOf: (row: Row) => SortValue,
  isDescending: boolean,
): Row[] {
  return rows.toSorted((left, right) => {
    const a = valueOf(left) ?? undefined
    const b = valueOf(right) ?? undefined
    if (a === undefined || b === undefined) return Number(a === undefined) - Number(b === undefined)
    const order =
      typeof a === 'number' && typeof b === 'number' ? a - b : collator.compare(String(a), String(b))
    return isDescending ? -order : order
  })
}
