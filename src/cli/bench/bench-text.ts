/** The result of a `bench` run as text. */
import type { Latencies } from '../../load/histogram.ts'
import { bytesText, countText } from '../../ops/format.ts'
import { tableText } from '../output/text-table.ts'
import type { BenchReport, Throughput } from '../../ops/bench/bench-report.ts'

/** A paced run below this part of its rate has not kept up. */
const RATE_KEPT = 0.95

export function reportText(report: BenchReport): string {
  const { produce, consume, seconds } = report
  const throughput = ({ messages, messagesPerSecond }: Throughput): string =>
    `${countText(messages, 'message')} in ${seconds} s: ${messagesPerSecond} messages/s`
  const withLast = (count: number, last: string | null): string =>
    last === null ? String(count) : `${count} (last: ${last})`
  const lines = [
    ...(produce === null
      ? []
      : [`Sent       ${throughput(produce)}, ${bytesText(produce.bytesPerSecond)}/s`]),
    ...(consume === null ? [] : [`Consumed   ${throughput(consume)}`]),
    ...(produce === null ? [] : [`Pause      ${produce.longestGapMs} ms at most between two accepted sends`]),
    `Errors     ${withLast(report.errors, report.lastError)}`,
    `Busy       ${withLast(report.busy, report.lastBusy)}`,
    `Generator  ${report.generator.cpuCores} cores`,
  ]
  return [lines.join('\n'), ...latencyTable(report)].join('\n\n')
}

/** What the reader must know to interpret the figures. */
export function notesOf({ generator, busy, endedBy, settings, produce, consume }: BenchReport): string[] {
  const reached = (produce ?? consume)?.messagesPerSecond ?? 0
  const notes: readonly (readonly [boolean, string])[] = [
    [
      generator.cpuBound && busy === 0,
      'the generator was CPU-bound, so the cluster may be faster than this: run several generators, or use another machine',
    ],
    [busy > 0, 'the cluster refused calls as busy, so a longer run may show a lower rate'],
    [endedBy === 'maxBytes', 'the run ended early at --max-bytes'],
    [
      endedBy === 'duration' && reached < RATE_KEPT * settings.rate,
      `the run reached ${reached} of ${settings.rate} messages/s; a late send counts from when it was due`,
    ],
  ]
  return notes.filter(([applies]) => applies).map(([, text]) => `note: ${text}`)
}

function latencyTable({ produce, endToEndLatencyMs }: BenchReport): string[] {
  if (produce === null || produce.messages === 0) return []
  const rows = [{ name: 'send', ...produce.latencyMs }]
  if (endToEndLatencyMs !== null && endToEndLatencyMs.max > 0)
    rows.push({ name: 'end to end', ...endToEndLatencyMs })
  const columns = (['p50', 'p90', 'p99', 'p999', 'max'] as const).map((key) => ({
    head: key === 'p999' ? 'P99.9' : key.toUpperCase(),
    cell: (row: Latencies) => row[key].toFixed(2),
    worth: 1,
    right: true,
  }))
  return [tableText([{ head: 'LATENCY (MS)', cell: (row) => row.name, worth: 1 }, ...columns], rows)]
}
