/** The text report of a run. Pure. */
import { ackTimes } from '../../src/ops/verify/checkers/pauses.ts'
import type { Availability } from '../checkers/availability.ts'
import type { Known } from '../checkers/known.ts'
import type { HistoryEvent } from '../history.ts'
import type { Judgement, Verdict } from '../verdict.ts'

/** Wider than any checker's name. */
const NAME_WIDTH = 24

export interface RunReport {
  readonly verdict: Verdict
  readonly judgements: readonly Judgement[]
  readonly availability: Availability
  /** The history of the first workload. */
  readonly history: readonly HistoryEvent[]
  /** Operations of all workloads that were acknowledged. */
  readonly operations: number
  readonly known: Known
  /** The command line that repeats the run. */
  readonly again: string
  readonly folder: string
}

export function textReport(report: RunReport): string {
  const { verdict, judgements, availability, history, operations, again } = report
  const lines = [`verdict: ${String(verdict)}`, '']
  for (const { judge, verdict: one, details } of judgements) {
    lines.push(`${judge.padEnd(NAME_WIDTH - 1)} ${String(one)}`, ...details.map((detail) => `  ${detail}`))
  }
  const acks = ackTimes(history).length
  const faults = availability.windows.length
  lines.push('', `${acks} sends of the first workload and ${operations} operations of all acknowledged`)
  lines.push(`${faults} faults`, '')
  lines.push('longest pause of writes by kind of fault, from its begin until it is healed, when it was alone')
  for (const { fault, count, alone, pauseMs, pauseMsMax } of availability.kinds) {
    const pause = alone === 0 ? 'never alone' : `${pauseMs} ms`
    const bound = pauseMsMax === undefined ? 'stops writes' : `at most ${pauseMsMax} ms`
    lines.push(`  ${fault.padEnd(22)}${String(count).padStart(3)} times  ${pause.padStart(12)}  (${bound})`)
  }
  lines.push('', `again: ${again}`, '')
  return lines.join('\n')
}
