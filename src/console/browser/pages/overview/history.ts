/** Keeps the page's copy of the history current from responses that hold only the newest points. Pure. */
import type { ClusterHistory } from '../../../../rpc/generated/monitor-types.ts'
import type { Sample } from '../../charts/series.ts'

/** What a member keeps. */
export const HISTORY_MS = 3_600_000
const WINDOW_MS_MIN = 60_000

/** The points of `update` replace those of the same or a later time. Points older than `HISTORY_MS` are dropped. */
export function mergeHistory(known: ClusterHistory | undefined, update: ClusterHistory): ClusterHistory {
  if (known === undefined) return update
  return {
    ...update,
    total: mergePoints(known.total, update.total),
    groups: update.groups.map(({ group, points }) => ({
      group,
      points: mergePoints(known.groups.find((one) => one.group === group)?.points ?? [], points),
    })),
  }
}

/** Whether `update` has a source that `known` lacked. Its older points can then fill gaps, so all are loaded again. */
export function hasNewSource(known: ClusterHistory, update: ClusterHistory): boolean {
  return (
    known.missing.some(
      (one) => !update.missing.some(({ group, id }) => group === one.group && id === one.id),
    ) || update.groups.some(({ group }) => !known.groups.some((one) => one.group === group))
  )
}

/** The time axis for the last `rangeMs`. It is shorter while the history is, so that a new cluster's lines are legible. */
export function windowOf(
  points: readonly Sample[],
  rangeMs: number,
): { readonly firstMs: number; readonly lastMs: number } {
  const lastMs = points.at(-1)?.timeMs ?? 0
  const knownMs = lastMs - (points[0]?.timeMs ?? 0)
  return { firstMs: lastMs - Math.min(rangeMs, Math.max(WINDOW_MS_MIN, knownMs)), lastMs }
}

export function mergePoints<Point extends Sample>(
  known: readonly Point[],
  update: readonly Point[],
): Point[] {
  const startMs = update[0]?.timeMs ?? Infinity
  const points = [...known.filter(({ timeMs }) => timeMs < startMs), ...update]
  const oldestMs = (points.at(-1)?.timeMs ?? 0) - HISTORY_MS
  return points.filter(({ timeMs }) => timeMs >= oldestMs)
}
