/** Sorting and paging of the catalog's views, and the notes that mark a result as partial. */
import { z } from 'zod'
import type { Coverage } from '../../../../rpc/generated/admin-types.ts'

const PAGE_ROWS_MAX = 100
const PAGE_ROWS_DEFAULT = 25
const SEARCH_LENGTH_MAX = 256
const WARNINGS_MAX = 10

/** The name of a topic, a consumer group or a broker group. The method that receives it checks its characters. */
export const NAME = z.string().max(256)

/** The request fields of every list. */
export const PAGING = {
  search: z.string().trim().max(SEARCH_LENGTH_MAX).default(''),
  isDescending: z.boolean().default(false),
  offset: z.int().min(0).default(0),
  limit: z.int().min(1).max(PAGE_ROWS_MAX).default(PAGE_ROWS_DEFAULT),
}

/** A sort key or a filter. It comes from a URL, so any other text selects the first value. */
export function choice<const Value extends string>(
  values: readonly [Value, ...Value[]],
): z.ZodPipe<z.ZodOptional<z.ZodString>, z.ZodTransform<Value, string | undefined>> {
  return z
    .string()
    .optional()
    .transform((text) => values.find((value) => value === text) ?? values[0])
}

export interface Paged<Row> {
  readonly rows: readonly Row[]
  /** The rows of all pages. */
  readonly total: number
}

/** What a result lacks. */
export interface Gaps {
  /** All broker groups that were asked; empty outside a joined cluster. */
  readonly brokerGroups: readonly string[]
  /** The broker groups that did not answer. */
  readonly missing: Coverage['missing']
  /** The first few warnings, and the number of all. */
  readonly warnings: readonly string[]
  readonly warningCount: number
}

export type SortKey<Row> = (row: Row) => string | number

/** One page of the rows, ordered by `key`. Rows with equal keys are in ascending order of `tie`. */
export function pageOf<Row>(
  rows: readonly Row[],
  request: { readonly isDescending: boolean; readonly offset: number; readonly limit: number },
  key: SortKey<Row>,
  tie: SortKey<Row> = key,
): Paged<Row> {
  const { offset, limit } = request
  const sign = request.isDescending ? -1 : 1
  const sorted = rows.toSorted((a, b) => sign * compare(key(a), key(b)) || compare(tie(a), tie(b)))
  return { rows: sorted.slice(offset, offset + limit), total: rows.length }
}

/** The gaps of several responses together. */
export function gapsOf(coverages: readonly (Coverage | undefined)[], more: readonly string[] = []): Gaps {
  const missing = new Map(coverages.flatMap((one) => one?.missing ?? []).map((one) => [one.brokerGroup, one]))
  const warnings = [...new Set([...more, ...coverages.flatMap((one) => one?.warnings ?? [])])]
  return {
    brokerGroups: [
      ...new Set([...coverages.flatMap((one) => one?.brokerGroups ?? []), ...missing.keys()]),
    ].sort(),
    missing: [...missing.values()],
    warnings: warnings.slice(0, WARNINGS_MAX),
    warningCount: warnings.length,
  }
}

function compare(a: string | number, b: string | number): number {
  return a < b ? -1 : Number(a > b)
}
