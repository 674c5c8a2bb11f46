/** One `bench` run from the first check to the exit code. */
import type { AdminClient } from '../../ops/clients/admin-client.ts'
import { EXIT } from '../../ops/exit-codes.ts'
import { type CommonOptions, endpointsOf } from '../options/cli-options.ts'
import { startProgress } from '../output/progress.ts'
import { note, say } from '../output/terminal.ts'
import type { BenchPlan } from '../../ops/bench/bench-plan.ts'
import type { BenchReport } from '../../ops/bench/bench-report.ts'
import { notesOf, reportText } from './bench-text.ts'
import { openAdmin, withGroupHint, withTopicHint } from '../clients/admin-calls.ts'
import { unless } from '../../base/tasks/unless.ts'
import { checkDiskSpace } from '../../ops/bench/bench-resources.ts'
import { measureCluster, noteLeftovers } from '../../ops/bench/measure.ts'

/** npm forwards the terminal's Ctrl-C, so one key press can arrive as two signals. */
const SIGNAL_ECHO_MS = 1_000

/** Sets the exit code. Throws `BrokerError` if the run cannot start. */
export async function runBench(plan: BenchPlan, options: CommonOptions): Promise<void> {
  const { addresses } = endpointsOf(options)
  using admin = openAdmin(addresses)
  await checkDiskSpace(admin, plan)
  if (!plan.isTemporary) await requireNames(admin, plan)
  const operator = { note, startProgress: () => startProgress() }
  const { report, cleanedUp } = await measureCluster(plan, {
    admin,
    addresses,
    operator,
    interrupted: watchSignals(plan),
  })
  const failure = failureOf(report)
  if (failure !== undefined || !cleanedUp) process.exitCode = EXIT.failed
  say(options.json === true ? JSON.stringify({ ...report, cleanedUp }) : reportText(report))
  for (const line of failure === undefined ? notesOf(report) : [`error: ${failure}`]) note(line)
}

/** A check that the user has no permission for is left out. Throws `BrokerError`. */
async function requireNames(admin: AdminClient, { topic, group }: BenchPlan): Promise<void> {
  await unless(
    ['FORBIDDEN'],
    withTopicHint(admin, topic, () => admin.call('DescribeTopic', { name: topic })),
  )
  if (group === '') return
  await unless(
    ['FORBIDDEN'],
    withGroupHint(admin, group, () => admin.call('DescribeGroup', { name: group })),
  )
}

function failureOf({ endedBy, produce, consume, lastError, lastBusy }: BenchReport): string | undefined {
  const cause = lastError ?? lastBusy
  if (endedBy === 'refused') return `the cluster refused the run: ${cause ?? 'no send was accepted'}`
  if (endedBy === 'interrupted' || (produce?.messages !== 0 && consume?.messages !== 0)) return undefined
  return `no message was ${produce?.messages === 0 ? 'sent' : 'consumed'}${cause === null ? '' : `: ${cause}`}`
}

/** The first signal ends the traffic, and a later one ends the process. A closed standard error ends neither. */
function watchSignals(plan: BenchPlan): AbortSignal {
  const interrupt = new AbortController()
  let firstAt: number | undefined
  const onSignal = (): void => {
    firstAt ??= performance.now()
    interrupt.abort()
    if (performance.now() - firstAt < SIGNAL_ECHO_MS) return
    if (plan.isTemporary) noteLeftovers(plan, { note })
    process.exit(EXIT.failed)
  }
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal).on('SIGHUP', onSignal)
  process.stderr.on('error', () => {})
  return interrupt.signal
}
