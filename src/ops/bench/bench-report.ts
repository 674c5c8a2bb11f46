/** The result of a `bench` run, as `--json` prints it. */
import type { Latencies } from '../../load/histogram.ts'
import type { Measurement } from '../../load/load.ts'
import type { Tally } from '../../load/tally.ts'
import type { BenchMode, BenchPlan } from './bench-plan.ts'

/** Above this utilization of its event loop, the generator delays calls. */
const CPU_BOUND_UTILIZATION = 0.85

/** Why a run ended. `refused`: the cluster refuses the calls for a reason that a retry does not change. */
export type Ending = 'duration' | 'maxBytes' | 'drained' | 'interrupted' | 'refused'

export interface Throughput {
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

function rounded(value: number): number {
  return Math.round(value * 100) / 100
}
