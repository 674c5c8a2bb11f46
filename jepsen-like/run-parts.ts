/** Code shared by single-group and multi-group runs: starting the workloads, and writing the report. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { GroupTimeout } from '../harness/group.ts'
import { messageOf } from '../src/base/errors.ts'
import { History } from './history.ts'
import { HistoryFile } from './history-file.ts'
import type { RunOptions } from './options.ts'
import { UNKNOWN_CODE } from './outcome.ts'
import type { RunPlace } from './place.ts'
import { htmlReport } from './report/html.ts'
import { SUMMARY_FILE, summaryOf } from './report/summary.ts'
import { type RunReport, textReport } from './report/text.ts'
import type { Stalls } from './stalls.ts'
import { HANG_MS, type Judgement, type Machine, type Verdict } from './verdict.ts'
import { WORKLOADS } from './workloads/all.ts'
import type { RunningWorkload, WorkloadSetting } from './workloads/workload.ts'

/** If the harness stalls for a larger share of the run, the machine is too busy to distinguish slow from stuck. */
const BUSY_SHARE = 0.1
const EXIT_CODES = new Map<Verdict, number>([
  [true, 0],
  [false, 1],
  ['unknown', UNKNOWN_CODE],
])

/**
 * With `--ci`, the share of operations that may time out or fail because the machine is slow. It is well below the half
 * that two groups without a failover would lose.
 */
export const CI_SHARE_MAX = 0.2

export interface Running {
  readonly name: string
  readonly history: History
  readonly run: RunningWorkload
  /** Waits until the group acknowledges a new write of this workload. Rejects with `GroupTimeout`. */
  readonly nextWrite: () => Promise<void>
}

/** Starts each workload with its own history file in the run's directory. */
export async function startWorkloads(
  { options, folder }: RunPlace,
  setting: Omit<WorkloadSetting, 'history' | 'rate'>,
): Promise<readonly Running[]> {
  const wanted = WORKLOADS.filter(({ name }) => options.workloads.includes(name))
  const files: HistoryFile[] = []
  process.once('exit', () => {
    for (const file of files) file.write()
  })
  return Promise.all(
    wanted.map(async ({ name, start }) => {
      const file = new HistoryFile(join(folder, `history-${name}.ndjson`))
      files.push(file)
      const history = new History(() => performance.now(), file)
      const run = await start({ ...setting, history, rate: options.rate })
      return { name, history, run, nextWrite: () => file.nextWrite(HANG_MS) }
    }),
  )
}

/** The workloads reread their topics, unless `whyGone` explains why messages were legitimately deleted. */
export async function rereadAll(
  running: readonly Running[],
  whyGone: string | undefined,
): Promise<Judgement[]> {
  const judge = 'reread'
  if (whyGone !== undefined) return [{ judge, verdict: true, details: [`not done, because ${whyGone}`] }]
  try {
    return await Promise.all(running.flatMap(({ run }) => run.reread?.() ?? []))
  } catch (error) {
    return [{ judge, verdict: false, details: [messageOf(error)] }]
  }
}

export function machineOf(stalls: Stalls, { ci }: RunOptions): Machine {
  return { wasStalled: stalls.share() > BUSY_SHARE, isShared: ci }
}

/** Writes and prints the report, and exits with the code of its verdict. */
export function conclude(report: RunReport, { folder }: RunPlace): never {
  const text = textReport(report)
  writeFileSync(join(folder, 'summary.txt'), text)
  writeFileSync(join(folder, SUMMARY_FILE), JSON.stringify(summaryOf(report), null, 2))
  writeFileSync(join(folder, 'report.html'), htmlReport(report, text))
  console.log(`\n${text}\nthe whole run: ${join(folder, 'report.html')}`)
  process.exit(EXIT_CODES.get(report.verdict))
}

/** Exits with the verdict `unknown` if the group did not start in time, because the machine may be overloaded. */
export function notBegun(error: unknown): never {
  if (!(error instanceof GroupTimeout)) throw error
  console.error(error.message)
  process.exit(UNKNOWN_CODE)
}
