/** Runs one job on several contenders in turns, and prints the medians. */
import { median, printTable, short, sum } from '../report.ts'
import { interleave, ratiosOf, spreadOf } from '../rounds.ts'
import type { Contender, JobRound } from './driver.ts'
import type { Job } from './turn.ts'

export type Field = Exclude<keyof JobRound, 'lastError'>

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
  const fields = [main, 'serverCpuMicros', 'driverCpuMicros', 'megabytes'] as const
  printTable(
    [
      title,
      job.rate > 0 ? 'p99 ms' : 'deliveries/s',
      'CPU µs',
      'driver µs',
      'peak MB',
      'failed',
      'dledger relative to it',
    ],
    contenders.map(({ name }, n) => [
      name,
      ...fields.map((field) => short(median(column(runs[n], field)))),
      String(sum(column(runs[n], 'failed'))),
      n === 0 ? '' : spreadOf(ratiosOf(column(runs[0], main), column(runs[n], main))),
    ]),
  )
  return runs
}
