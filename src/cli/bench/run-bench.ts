/** One `bench` run from the first check to the exit code. Whatever ends the traffic, the temporary resources are deleted. */
import { BrokerError } from '../../base/errors.ts'
import { AdminClient } from '../../ops/clients/admin-client.ts'
import { memberSecurity } from '../../ops/clients/connections.ts'
import { EXIT } from '../../ops/exit-codes.ts'
import { type CommonOptions, endpointsOf } from '../options/cli-options.ts'
import { binaryText } from '../../ops/format.ts'
import { startProgress } from '../output/progress.ts'
import { note, say } from '../output/terminal.ts'
import { cliCommand } from '../../ops/program-path.ts'
import type { BenchPlan } from './bench-plan.ts'
import { type BenchReport, notesOf, reportText } from './bench-report.ts'
import { bytesMaxOf, checkCluster, createResources, deleteResources } from './bench-resources.ts'
import { runTraffic } from './bench-traffic.ts'

/** npm forwards the terminal's Ctrl-C, so one key press can arrive as two signals. */
const SIGNAL_ECHO_MS = 1_000

/** Sets the exit code. Throws `BrokerError` if the run cannot start. */
export async function runBench(plan: BenchPlan, options: CommonOptions): Promise<void> {
  const { addresses } = endpointsOf(options)
  using admin = new AdminClient(addresses)
  await checkCluster(admin, plan)
  const interrupted = watchSignals(plan)
  if (plan.isTemporary) await setUp(admin, plan)
  let report: BenchReport
  let cleanedUp: boolean
  try {
    report = await measure(plan, addresses, interrupted)
  } finally {
    cleanedUp = !plan.isTemporary || (await cleanUp(admin, plan))
  }
  const failure = failureOf(report)
  if (failure !== undefined || !cleanedUp) process.exitCode = EXIT.failed
  say(options.json === true ? JSON.stringify({ ...report, cleanedUp }) : reportText(report))
  for (const line of failure === undefined ? notesOf(report) : [`error: ${failure}`]) note(line)
}

async function setUp(admin: AdminClient, plan: BenchPlan): Promise<void> {
  try {
    await createResources(admin, plan)
  } catch (error) {
    const isDenied = error instanceof BrokerError && error.code === 'FORBIDDEN'
    // A user who may not create the topic may not delete it either.
    if (isDenied) await deleteResources(admin, plan)
    else await cleanUp(admin, plan)
    throw error
  }
}

async function measure(
  plan: BenchPlan,
  addresses: readonly string[],
  interrupted: AbortSignal,
): Promise<BenchReport> {
  const writes = plan.callsMax === 0 ? '' : `, writing up to ${binaryText(bytesMaxOf(plan))}`
  note(`Using ${plan.isTemporary ? 'the temporary ' : ''}topic ${plan.topic}${writes}. Ctrl-C ends the run.`)
  using progress = startProgress()
  const targets = addresses.map((address) => ({ address, ...memberSecurity() }))
  return await runTraffic(plan, { targets, progress, interrupted })
}

function failureOf({ endedBy, produce, consume, lastError, lastBusy }: BenchReport): string | undefined {
  const cause = lastError ?? lastBusy
  if (endedBy === 'refused') return `the cluster refused the run: ${cause ?? 'no send was accepted'}`
  if (endedBy === 'interrupted' || (produce?.messages !== 0 && consume?.messages !== 0)) return undefined
  return `no message was ${produce?.messages === 0 ? 'sent' : 'consumed'}${cause === null ? '' : `: ${cause}`}`
}

async function cleanUp(admin: AdminClient, plan: BenchPlan): Promise<boolean> {
  if (await deleteResources(admin, plan)) return true
  noteLeftovers(plan)
  return false
}

function noteLeftovers({ mode, topic, group }: BenchPlan): void {
  note(`The temporary resources may still exist. To delete them:\n  ${cliCommand()} topic delete '${topic}'`)
  if (mode !== 'produce') note(`  ${cliCommand()} group delete '${group}'`)
}

/** The first signal ends the traffic, and a later one ends the process. A closed standard error ends neither. */
function watchSignals(plan: BenchPlan): AbortSignal {
  const interrupt = new AbortController()
  let firstAt: number | undefined
  const onSignal = (): void => {
    firstAt ??= performance.now()
    interrupt.abort()
    if (performance.now() - firstAt < SIGNAL_ECHO_MS) return
    if (plan.isTemporary) noteLeftovers(plan)
    process.exit(EXIT.failed)
  }
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal).on('SIGHUP', onSignal)
  process.stderr.on('error', () => {})
  return interrupt.signal
}
