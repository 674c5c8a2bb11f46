/** Computes the time on which a majority of clocks agrees. Pure. */

/** Clocks agree if they differ by at most this much. */
export const CLOCKS_AGREE_MS = 1_000

/**
 * The median of the largest group of simultaneous readings that lie within a second of each other. Of two equally large
 * groups the earlier wins. `undefined` if the group is smaller than `quorum`.
 */
export function agreedReading(readings: readonly number[], quorum: number): number | undefined {
  const sorted = [...readings].sort((one, other) => one - other)
  let best: readonly number[] = []
  for (const [start, first] of sorted.entries()) {
    const group = sorted.slice(start).filter((reading) => reading - first <= CLOCKS_AGREE_MS)
    if (group.length > best.length) best = group
  }
  if (best.length < Math.max(1, quorum)) return undefined
  const middle = Math.floor(best.length / 2)
  const upper = best[middle] as number
  return best.length % 2 === 1 ? upper : ((best[middle - 1] as number) + upper) / 2
}
