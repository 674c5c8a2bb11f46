/** Runs one job on several contenders in turns, and prints the medians. */
import { median, printTable, short, sum } from '../support/report.ts'
import { interleave, ratiosOf, spreadOf } from '../support/rounds.ts'
import type { Contender, JobRound } from './driver.ts'
import { isTimed, type Job } from './turn.ts'

export type Field = Exclude<keyof JobRound, 'lastError'>

export const DELIVERY_TIMES = ['p50Ms', 'p99Ms'] as const

export function column(rounds: readonly JobRound[] | undefined, field: Field): number[] {
  return (rounds ?? []).map((round) => round[field])
}

/** A paced job is judged by its latency. */
export function mainField({ rate }: Job): Field {
  return rate > 0 ? 'p99Ms' : 'perSecond'
}

/** dledger is the first contender. */
export async function runRounds(
  title: string,
  job: Job,
  contenders: readonly Contender[],
  rounds: number,
): Promise<JobRound[][]> {
  console.log(title)
  const runs = await interleave(contenders, rounds, (contender) => contender.run(job))
  const main = mainField(job)
  const cell = (n: number, field: Field): string => short(median(column(runs[n], field)))
  printTable(
    [
      title,
      'deliveries/s',
      'p50 ms',
      'p99 ms',
      'CPU µs',
      'driver µs',
      'peak MB',
      'failed',
      'dledger relative to it',
    ],
    contenders.map(({ name }, n) => [
      name,
      cell(n, 'perSecond'),
      ...DELIVERY_TIMES.map((field) => (isTimed(job, runs[n]?.[0]) ? cell(n, field) : '')),
      ...(['serverCpuMicros', 'driverCpuMicros', 'megabytes'] as const).map((field) => cell(n, field)),
      String(sum(column(runs[n], 'failed'))),
      n === 0 ? '' : spreadOf(ratiosOf(column(runs[0], main), column(runs[n], main))),
    ]),
  )
  return runs
}
