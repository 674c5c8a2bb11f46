/** Prepares samples for a time chart and for its text alternative. Pure. */

export interface Sample {
  readonly timeMs: number
}

/** Equally long columns. `null` is a gap. */
export interface Columns {
  readonly timesMs: number[]
  readonly values: (number | null)[][]
}

export interface Summary {
  /** `undefined` if the last sample is a gap. */
  readonly latest: number | undefined
  readonly min: number
  readonly mean: number
  readonly max: number
}

/** One column for each reader. An absent value is a gap, and so is a step between samples that exceeds the interval. */
export function columnsOf<Row extends Sample>(
  rows: readonly Row[],
  intervalMs: number,
  readers: readonly ((row: Row) => number | undefined)[],
): Columns {
  const slots = rows.flatMap((row, at): { timeMs: number; row?: Row }[] => {
    const expectedMs = (rows[at - 1]?.timeMs ?? Infinity) + intervalMs
    const slot = { timeMs: row.timeMs, row }
    return row.timeMs - expectedMs > intervalMs / 2 ? [{ timeMs: expectedMs }, slot] : [slot]
  })
  return {
    timesMs: slots.map(({ timeMs }) => timeMs),
    values: readers.map((read) => slots.map(({ row }) => (row && read(row)) ?? null)),
  }
}

/** `undefined` if there are only gaps. */
export function summaryOf(values: readonly (number | null)[]): Summary | undefined {
  const known = values.filter((value) => value !== null)
  if (known.length === 0) return undefined
  return {
    latest: values.at(-1) ?? undefined,
    min: Math.min(...known),
    mean: known.reduce((sum, value) => sum + value, 0) / known.length,
    max: Math.max(...known),
  }
}

/** The indexes of values between two gaps. A line cannot show them, so they are drawn as dots. */
export function isolatedIndexes(values: ArrayLike<number | null | undefined>): number[] {
  const isKnown = (at: number): boolean => typeof values[at] === 'number'
  return Array.from(values, (_, at) => at).filter((at) => isKnown(at) && !isKnown(at - 1) && !isKnown(at + 1))
}
