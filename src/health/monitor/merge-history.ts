/** Merges the members' samples into one series for each broker group and one for the cluster. Pure. */
import type { ClusterHistory, HistoryPoint } from '../../rpc/generated/monitor-types.ts'
import { type MemberRecords, type Sample, SAMPLE_INTERVAL_MS, SAMPLES_MAX } from './records.ts'
import { PROBE_MS, slotOf } from './sampler.ts'

/** The overlap between consecutive history calls, so that the samples of a member that answered late still reach the caller. */
const REPEATED_MS = 60_000

const RATES = [
  'messagesInPerSecond',
  'messagesOutPerSecond',
  'bytesInPerSecond',
  'bytesOutPerSecond',
] as const
const LATENCIES = ['commitP50Ms', 'commitP99Ms', 'fsyncP99Ms', 'eventLoopDelayMs'] as const

type Point = { -readonly [Name in keyof HistoryPoint]: HistoryPoint[Name] }

/** The points from `sinceMs` to the last interval that was complete when the members were asked, at `askedMs`. */
export function mergeHistory(
  members: readonly MemberRecords[],
  sinceMs: number,
  askedMs: number,
): Omit<ClusterHistory, 'missing'> {
  const lastMs = slotOf(askedMs - 2 * PROBE_MS)
  const oldestMs = Math.min(...members.map(({ samples }) => Math.min(...samples.keys())))
  const firstMs = Math.max(
    slotOf(sinceMs + SAMPLE_INTERVAL_MS - 1),
    oldestMs,
    lastMs - (SAMPLES_MAX - 1) * SAMPLE_INTERVAL_MS,
  )
  const times: number[] = []
  for (let timeMs = firstMs; timeMs <= lastMs; timeMs += SAMPLE_INTERVAL_MS) times.push(timeMs)
  const groups = [...new Set(members.map(({ group }) => group))].sort().map((group) => {
    const own = members.filter((member) => member.group === group)
    return { group, points: times.map((timeMs) => groupPoint(timeMs, own)) }
  })
  const pointsAt = (at: number): HistoryPoint[] => groups.flatMap(({ points }) => points[at] ?? [])
  return {
    intervalMs: SAMPLE_INTERVAL_MS,
    total: times.map((timeMs, at) => totalPoint(timeMs, pointsAt(at))),
    groups,
    nextSinceMs: Math.max(0, lastMs - REPEATED_MS),
  }
}

/** Traffic is counted by leaders, so it is known only if every member that led during the interval has a sample. */
function groupPoint(timeMs: number, members: readonly MemberRecords[]): HistoryPoint {
  const sampleOf = (id: number): Sample | undefined =>
    members.find((one) => one.id === id)?.samples.get(timeMs)
  const samples = members.flatMap((member) => member.samples.get(timeMs) ?? [])
  const leaders = samples.flatMap((sample) => sample.leaders)
  const point = worstLatencies(timeMs, samples)
  if (leaders.length > 0 && leaders.every((id) => sampleOf(id)?.leaders.includes(id))) {
    for (const name of RATES) point[name] = sum(samples.map((sample) => sample[name]))
  }
  const lag = samples.toSorted((a, b) => b.term - a.term).find((one) => one.consumerLag !== undefined)
  if (lag?.consumerLag !== undefined) point.consumerLag = lag.consumerLag
  return point
}

function totalPoint(timeMs: number, points: readonly HistoryPoint[]): HistoryPoint {
  const total = worstLatencies(timeMs, points)
  for (const name of [...RATES, 'consumerLag'] as const) {
    const values = points.flatMap((point) => point[name] ?? [])
    if (values.length === points.length) total[name] = sum(values)
  }
  return total
}

function worstLatencies(timeMs: number, parts: readonly (Sample | HistoryPoint)[]): Point {
  const point: Point = { timeMs }
  for (const name of LATENCIES) {
    const values = parts.flatMap((part) => part[name] ?? [])
    if (values.length > 0) point[name] = Math.max(...values)
  }
  return point
}

function sum(values: readonly number[]): number {
  return Math.round(100 * values.reduce((total, value) => total + value, 0)) / 100
}
