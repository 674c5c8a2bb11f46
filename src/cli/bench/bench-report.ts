/** The result of a `bench` run, as `--json` prints it and as text. */
import type { Latencies } from '../../load/histogram.ts'
import type { Measurement } from '../../load/load.ts'
import type { Tally } from '../../load/tally.ts'
import { binaryText } from '../../ops/format.ts'
import { tableText } from '../output/text-table.ts'
import type { BenchMode, BenchPlan } from './bench-plan.ts'

/** Above this utilization of its event loop, the generator delays calls. */
const CPU_BOUND_UTILIZATION = 0.85
/** A paced run below this part of its rate has not kept up. */
const RATE_KEPT = 0.95

/** Why a run ended. `refused`: the cluster refuses the calls for a reason that a retry does not change. */
export type Ending = 'duration' | 'maxBytes' | 'drained' | 'interrupted' | 'refused'

interface Throughput {
  readonly messages: number
  readonly messagesPerSecond: number
}

/** A part that the mode does not measure is `null`. */
export interface BenchReport {
  readonly mode: BenchMode
  readonly topic: string
  readonly group: string | null
  readonly settings: Pick<
    BenchPlan,
    'sizeBytes' | 'rate' | 'batch' | 'inflight' | 'connections' | 'receivers'
  >
  readonly endedBy: Ending
  readonly seconds: number
  readonly produce:
    | (Throughput & {
        readonly bytesPerSecond: number
        readonly latencyMs: Latencies
        readonly longestGapMs: number
      })
    | null
  readonly consume: Throughput | null
  readonly endToEndLatencyMs: Latencies | null
  /** These four cover the warm-up too. */
  readonly errors: number
  readonly busy: number
  readonly lastError: string | null
  readonly lastBusy: string | null
  readonly generator: { readonly cpuCores: number; readonly utilization: number; readonly cpuBound: boolean }
}

export function reportOf(
  plan: BenchPlan,
  measured: Measurement,
  { errors, busy, lastError, lastBusy }: Pick<Tally, 'errors' | 'busy' | 'lastError' | 'lastBusy'>,
  endedBy: Ending,
): BenchReport {
  const { mode, sizeBytes, rate, batch, inflight, connections, receivers } = plan
  const { seconds, sent, consumed, utilization } = measured
  const perSecond = (count: number): number => Math.round(count / seconds)
  const produce = {
    messages: sent,
    messagesPerSecond: perSecond(sent),
    bytesPerSecond: perSecond(sent * sizeBytes),
    latencyMs: measured.sendLatencyMs,
    longestGapMs: measured.longestGapMs,
  }
  return {
    mode,
    topic: plan.topic,
    group: mode === 'produce' ? null : plan.group,
    settings: { sizeBytes, rate, batch, inflight, connections, receivers },
    endedBy,
    seconds: rounded(seconds),
    produce: mode === 'consume' ? null : produce,
    consume: mode === 'produce' ? null : { messages: consumed, messagesPerSecond: perSecond(consumed) },
    endToEndLatencyMs: mode === 'both' ? measured.endToEndLatencyMs : null,
    errors,
    busy,
    lastError: lastError?.message ?? null,
    lastBusy: lastBusy?.message ?? null,
    generator: {
      cpuCores: rounded(measured.cpuMicros / 1e6 / seconds),
      utilization: rounded(utilization),
      cpuBound: utilization > CPU_BOUND_UTILIZATION,
    },
  }
}

export function reportText(report: BenchReport): string {
  const { produce, consume, seconds } = report
  const throughput = ({ messages, messagesPerSecond }: Throughput): string =>
    `${messages} messages in ${seconds} s: ${messagesPerSecond} messages/s`
  const withLast = (count: number, last: string | null): string =>
    last === null ? String(count) : `${count} (last: ${last})`
  const lines = [
    ...(produce === null
      ? []
      : [`Sent       ${throughput(produce)}, ${binaryText(produce.bytesPerSecond)}/s`]),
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

function rounded(value: number): number {
  return Math.round(value * 100) / 100
}
