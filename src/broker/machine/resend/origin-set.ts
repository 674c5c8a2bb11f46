/**
 * A bounded, replicated set of origins. When it is full, it forgets the page that was filled first.
 *
 * Page row. Key: u64 page number. Value: u8 version, `PAGE`.
 */
import { checked, type Layout, list, NUMBER, struct } from '../../../base/encoding/layout.ts'
import { NumberedRow, type NumberedTable, readNumbered } from '../rows/numbered-row.ts'
import type { RowTracker } from '../rows/rows.ts'

/** Identifies a message, a ledger entry or a recalled send among all histories (`restore/origin.ts`). */
export interface Origin {
  readonly position: number
  /** Tells apart what different histories have at the position. Rule: below `CHECK_END`. */
  readonly check: number
}

export const CHECK_END = 2 ** 48
export const CHECK: Layout<number> = checked(NUMBER, (check) => check < CHECK_END, 'a check has 48 bits')
export const ORIGIN: Layout<Origin> = struct<Origin>({ position: NUMBER, check: CHECK })

/** Sorted by position, and then by check. Two arrays of numbers take a fraction of the memory of objects. */
interface Page {
  readonly positions: number[]
  readonly checks: number[]
}

const PAGE: Layout<Page> = checked(
  struct<Page>({ positions: list(NUMBER), checks: list(CHECK) }),
  ({ positions, checks }) => positions.length === checks.length,
  'a page has one check for each position',
)
/** A lookup searches every page, so their number is fixed, and their size follows from the capacity. */
const FULL_PAGES_MAX = 1_024

export type OriginSetView = Pick<OriginSet, 'has' | 'all'>

export class OriginSet {
  readonly #rows: RowTracker
  readonly #table: NumberedTable<Page>
  readonly #pageLength: number
  /** Oldest first. Rule: all but the last are full. */
  readonly #pages: NumberedRow<Page>[] = []

  /** The set holds at least the last `capacity` origins. */
  constructor(rows: RowTracker, table: number, capacity: number) {
    this.#rows = rows
    this.#table = { number: table, layout: PAGE }
    this.#pageLength = Math.ceil(capacity / FULL_PAGES_MAX)
  }

  has(origin: Origin): boolean {
    for (const { fields } of this.#pages) {
      if (origin.position > (fields.positions.at(-1) ?? 0)) continue
      const slot = slotOf(fields, origin)
      if (fields.positions[slot] === origin.position && fields.checks[slot] === origin.check) return true
    }
    return false
  }

  *all(): Generator<Origin> {
    for (const { fields } of this.#pages)
      for (const [slot, position] of fields.positions.entries())
        yield { position, check: fields.checks[slot] ?? 0 }
  }

  add(origin: Origin): void {
    const page = this.#pageWithRoom()
    const slot = slotOf(page.fields, origin)
    page.fields.positions.splice(slot, 0, origin.position)
    page.fields.checks.splice(slot, 0, origin.check)
    this.#rows.touch(page)
  }

  /** Loads a row, in any order. Throws `BytesError`. */
  restore(key: Uint8Array, value: Uint8Array): void {
    const page = new NumberedRow(this.#table, ...readNumbered(this.#table, { key, value }))
    this.#pages.splice(this.#pages.findLastIndex(({ id }) => id < page.id) + 1, 0, page)
    this.#rows.restore(page, key, value)
  }

  #pageWithRoom(): NumberedRow<Page> {
    const last = this.#pages.at(-1)
    if (last !== undefined && last.fields.positions.length < this.#pageLength) return last
    for (const oldest of this.#pages.splice(0, this.#pages.length - FULL_PAGES_MAX)) this.#rows.remove(oldest)
    const page = new NumberedRow<Page>(this.#table, (last?.id ?? 0) + 1, { positions: [], checks: [] })
    this.#pages.push(page)
    return page
  }
}

/** The first slot whose origin does not precede this one. */
function slotOf({ positions, checks }: Page, { position, check }: Origin): number {
  let start = 0
  let end = positions.length
  while (start < end) {
    const middle = (start + end) >>> 1
    if (((positions[middle] ?? 0) - position || (checks[middle] ?? 0) - check) < 0) start = middle + 1
    else end = middle
  }
  return start
}
