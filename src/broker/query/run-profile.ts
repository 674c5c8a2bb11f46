/**
 * Estimates from a sample how much of a stored run is still retained, and chooses the runs to rewrite. Exact counts would
 * need memory for each queue of each run. Pure.
 */
import type { QueueNumber } from '../machine/commands.ts'
import { type RunContent, type RunProfile, wordAt, wordCount } from './index-rows.ts'

const SAMPLES_MAX = 16
const SPARSE_SHARE = 1 / 2
/** The runs that one rewrite reads and replaces. */
const GROUP_RUNS_MAX = 16
/** A merge may always rewrite this share of the largest merged run, however small the newer run is. */
const FREE_MERGE_SHARE = 1 / 32

export type IsRetained = (queue: QueueNumber, offset: number) => boolean

export interface RunEstimate {
  readonly run: number
  readonly retainedEntries: number
  /** At most half of the run is retained. A rewritten run has a new sample, so it is not sparse until it loses more. */
  readonly isSparse: boolean
}

/** Samples the entries at equal distances. The rows are in hash order, which is independent of queue and age. */
export function profileOf({ ends, rows }: RunContent, generation: number): RunProfile {
  const entries = rows.reduce((sum, row) => sum + wordCount(row), ends.size)
  const step = Math.max(1, entries / SAMPLES_MAX)
  const samples: number[] = []
  let at = step / 2
  for (const row of rows) {
    for (; at < wordCount(row); at += step) {
      const { queue, offset } = wordAt(row, Math.floor(at))
      samples.push(queue, offset)
    }
    at -= wordCount(row)
  }
  // The ends count as entries, because a message need not have words.
  for (const [queue, end] of ends) {
    if (at < 1) {
      samples.push(queue, end - 1)
      at += step
    }
    at -= 1
  }
  return { generation, entries, samples }
}

/** `isThorough`: a run with any deleted sample counts as sparse. */
export function estimateOf(
  run: number,
  { entries, samples }: RunProfile,
  isRetained: IsRetained,
  isThorough: boolean,
): RunEstimate {
  let retained = 0
  for (let at = 0; at < samples.length; at += 2)
    if (isRetained(samples[at] ?? 0, samples[at + 1] ?? 0)) retained++
  const share = retained === 0 ? 0 : retained / (samples.length / 2)
  return { run, retainedEntries: entries * share, isSparse: isThorough ? share < 1 : share <= SPARSE_SHARE }
}

/**
 * The groups of runs that are each to become one run. `runs` has all runs from the oldest, with `undefined` for a run
 * without a profile. A group is consecutive, because lookups rely on the order of a queue's offsets across runs.
 *
 * A group consists either of sparse runs or of small ones, and has fewer than `mergedEntriesMax` retained entries unless
 * it is a single run. A small run absorbs a newer one of at least half its size, so the merges that copy an entry and the
 * small runs that remain side by side are both logarithmic in `mergedEntriesMax`.
 */
export function groupsToRewrite(
  runs: readonly (RunEstimate | undefined)[],
  mergedEntriesMax: number,
): RunEstimate[][] {
  const groups: RunEstimate[][] = []
  let group: RunEstimate[] = []
  let entries = 0
  for (const next of [...runs, undefined]) {
    const isSparse = group[0]?.isSparse
    const joins =
      next !== undefined &&
      next.isSparse === isSparse &&
      group.length < GROUP_RUNS_MAX &&
      entries + next.retainedEntries < mergedEntriesMax &&
      (isSparse || entries <= 2 * next.retainedEntries + FREE_MERGE_SHARE * mergedEntriesMax)
    if (!joins) {
      if (isSparse === true || group.length > 1) groups.push(group)
      group = []
      entries = 0
    }
    if (next === undefined) continue
    group.push(next)
    entries += next.retainedEntries
  }
  return groups
}
