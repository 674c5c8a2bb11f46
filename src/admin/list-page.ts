/** Selects one page from many unordered rows. It holds at most two pages, and yields to the event loop. */
import { BrokerError } from '../base/errors.ts'
import { HOME_LIST_DEFAULT, HOME_LIST_MAX } from '../base/limits.ts'
import type { Scheduler } from '../base/scheduler.ts'
import { visitRows } from './visit-rows.ts'

/** The order is by descending weight, and then by key. Rule: keys are unique. */
export interface Place {
  readonly weight: number
  readonly key: string
}

export interface Page<Row> {
  readonly rows: readonly Row[]
  /** The matches on all pages. */
  readonly total: number
  /** Empty on the last page. */
  readonly next: string
}

/** `placeOf` returns `undefined` for a row that does not match. `rows` must not grow meanwhile. */
export async function selectPage<Row>(
  rows: Iterable<Row>,
  placeOf: (row: Row) => Place | undefined,
  { limit, cursor }: { readonly limit: number; readonly cursor: string },
  scheduler: Scheduler,
): Promise<Page<Row>> {
  const size = pageSize(limit)
  const after = cursor === '' ? undefined : parseCursor(cursor)
  const best: (Place & { readonly row: Row })[] = []
  /** The last row of the page so far, once a row has been dropped. */
  let last: Place | undefined
  let total = 0
  const cut = (): void => {
    if (best.sort(compare).splice(size).length > 0) last = best.at(-1)
  }
  await visitRows(scheduler, rows, (row) => {
    const place = placeOf(row)
    if (place === undefined) return
    total++
    if (after !== undefined && compare(place, after) <= 0) return
    if (last !== undefined && compare(place, last) > 0) return
    if (best.push({ weight: place.weight, key: place.key, row }) === 2 * size) cut()
  })
  cut()
  return { rows: best.map(({ row }) => row), total, next: last === undefined ? '' : cursorOf(last) }
}

/** The number of rows that a request's `limit` stands for. */
export function pageSize(limit: number): number {
  return Math.min(limit || HOME_LIST_DEFAULT, HOME_LIST_MAX)
}

function compare(one: Place, other: Place): number {
  return other.weight - one.weight || (one.key < other.key ? -1 : Number(one.key > other.key))
}

/** Encodes a place as a cursor. The key is arbitrary text, so base64url keeps the cursor safe to paste into a shell. */
export function cursorOf({ weight, key }: Place): string {
  return `${weight}.${Buffer.from(key).toString('base64url')}`
}

function parseCursor(cursor: string): Place {
  const [, weight, key = ''] = /^(\d{1,16})\.([\w-]*)$/.exec(cursor) ?? []
  if (weight === undefined) throw new BrokerError('BAD_REQUEST', 'the cursor is not one that a list returned')
  return { weight: Number(weight), key: Buffer.from(key, 'base64url').toString() }
}
