/** `verify`: sends numbered traffic while the operator injects faults, then checks what was delivered. */
import { randomBytes } from 'node:crypto'
import type { Command } from 'commander'
import { BrokerError } from '../../base/errors.ts'
import { accessFailureOf } from '../../client/access-failure.ts'
import { MessagingClient } from '../../client/messaging.ts'
import { RealClock } from '../../store/real-clock.ts'
import { AdminClient } from '../clients/admin-client.ts'
import { EXIT, UsageError } from '../exit-codes.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { durationMs } from '../options/duration-option.ts'
import { whole } from '../options/whole-option.ts'
import { durationText } from '../output/format.ts'
import { note, say } from '../output/terminal.ts'
import { cliCommand } from '../program-path.ts'
import { reportOf } from './report.ts'
import { createResources, deleteResources } from './resources.ts'
import { type Observations, Traffic, type TrafficPlan } from './traffic.ts'
import { progressText, reportText } from './verify-text.ts'
import { openMessaging } from '../clients/connections.ts'

const DURATION_MS_DEFAULT = 60_000
const DRAIN_MS_DEFAULT = 60_000
const RATE_DEFAULT = 100
const RATE_MAX = 1_000
/** The history of a run stays in memory, so these two limit it. */
const MESSAGES_MAX = 120_000
const DURATION_MS_MAX = 6 * 3_600_000
/** For each member that is tried. A member that drops packets adds this to the measured outage. */
const CALL_MS = 2_000
const PROGRESS_MS = 2_000
/** npm forwards the terminal's Ctrl-C, so one key press can arrive as two signals. */
const SIGNAL_ECHO_MS = 1_000
const EXIT_CODES = { pass: EXIT.ok, fail: EXIT.failed, inconclusive: 2 } as const

interface VerifyOptions extends CommonOptions {
  readonly duration?: number
  readonly drainTimeout?: number
  readonly rate: number
}

/** Adds the command. */
export function addVerifyCommand(program: Command): void {
  const examples = `Examples:
  ${cliCommand()} verify -e vm1:8081,vm2:8081,vm3:8081   run for a minute while you inject faults
  ${cliCommand()} verify --duration 20m                  Ctrl-C ends the traffic early and still checks it

Exit codes: 0 pass, 1 a violation was found, 2 inconclusive (the run could not start or drain).
`
  withCommonOptions(program.command('verify'))
    .description('send numbered messages, then report loss, duplicates, reordering and outages')
    .option('--duration <DURATION>', 'how long to send (default: 60s)', (text) => durationMs(text))
    .option('--rate <N>', 'messages per second', whole(1, RATE_MAX), RATE_DEFAULT)
    .option(
      '--drain-timeout <DURATION>',
      'how long to wait for outstanding messages (default: 60s)',
      (text) => durationMs(text),
    )
    .addHelpText('before', examples)
    .action(verify)
}

/** Throws `UsageError` for a run that exceeds a limit. */
export function planOf(options: VerifyOptions): TrafficPlan {
  const { rate, duration = DURATION_MS_DEFAULT, drainTimeout = DRAIN_MS_DEFAULT } = options
  if (Math.max(duration, drainTimeout) > DURATION_MS_MAX) {
    throw new UsageError(
      `--duration and --drain-timeout are each limited to ${durationText(DURATION_MS_MAX)}`,
    )
  }
  if ((rate * duration) / 1_000 > MESSAGES_MAX) {
    const longest = durationText((MESSAGES_MAX / rate) * 1_000)
    throw new UsageError(
      `a run is limited to ${MESSAGES_MAX} messages, which is ${longest} at ${rate} per second: lower --rate or --duration`,
    )
  }
  if (options.timeout !== undefined && options.timeout <= duration) {
    throw new UsageError('--timeout would end the run before it is checked: raise it, or lower --duration')
  }
  const name = `dledger-verify-${randomBytes(6).toString('hex')}`
  return { name, rate, durationMs: duration, drainMsMax: drainTimeout }
}

async function verify(options: VerifyOptions): Promise<void> {
  const plan = planOf(options)
  const { name } = plan
  const { addresses } = endpointsOf(options)
  const admin = new AdminClient(addresses)
  const { stop, abandon } = watchSignals()
  // Rule: a run that is cut short, for example by a closed pipe, never exits with 0.
  process.exitCode = EXIT_CODES.inconclusive
  try {
    const refusal = await setUp(admin, name)
    if (refusal !== undefined) {
      note(`error: could not create the topic and consumer group ${name}: ${refusal.message}`)
      // Without a login or a handshake, the first call has created nothing.
      const isUntouched = refusal.outcome === 'none' && (accessFailureOf(refusal) ?? 'denied') !== 'denied'
      const cleanedUp = isUntouched || (await cleanUp(admin, name, 'If they were created, delete them'))
      if (options.json === true)
        say(
          JSON.stringify({
            verdict: 'inconclusive',
            drained: false,
            lastError: refusal.message,
            topic: name,
            group: name,
            cleanedUp,
          }),
        )
      return
    }
    note(
      `Sending ${plan.rate} messages per second to ${name} for ${durationText(plan.durationMs)}. Inject faults now; Ctrl-C ends the traffic.`,
    )
    const report = reportOf(await runTraffic(addresses, plan, stop, abandon))
    const cleanedUp = await cleanUp(
      admin,
      name,
      'The topic and consumer group could not be deleted. Delete them',
    )
    process.exitCode = EXIT_CODES[report.verdict]
    say(
      options.json === true
        ? JSON.stringify({ ...report, topic: name, group: name, cleanedUp })
        : reportText(report),
    )
  } finally {
    admin.close()
  }
}

/** Returns why the setup failed, if it did. */
async function setUp(admin: AdminClient, name: string): Promise<BrokerError | undefined> {
  try {
    await createResources(admin, name)
    return undefined
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return error
  }
}

async function cleanUp(admin: AdminClient, name: string, advice: string): Promise<boolean> {
  if (await deleteResources(admin, name)) return true
  note(
    `${advice} when the cluster is available:\n  ${cliCommand()} topic delete ${name}\n  ${cliCommand()} group delete ${name}`,
  )
  return false
}

async function runTraffic(
  addresses: readonly string[],
  plan: TrafficPlan,
  stop: AbortSignal,
  abandon: AbortSignal,
): Promise<Observations> {
  const client = new MessagingClient(addresses, openMessaging, CALL_MS)
  const traffic = new Traffic(client, new RealClock(), plan)
  const ticker = setInterval(() => note(progressText(traffic.progress)), PROGRESS_MS)
  try {
    return await traffic.run(stop, abandon)
  } finally {
    clearInterval(ticker)
    await client.close(plan.name)
  }
}

/** The first SIGINT or SIGTERM aborts `stop`, and a later one aborts `abandon`. */
function watchSignals(): { readonly stop: AbortSignal; readonly abandon: AbortSignal } {
  const [stop, abandon] = [new AbortController(), new AbortController()]
  let firstMs: number | undefined
  const onSignal = (): void => {
    if (firstMs === undefined) {
      firstMs = performance.now()
      note('Draining. Press Ctrl-C again to stop waiting.')
      stop.abort()
    } else if (performance.now() - firstMs > SIGNAL_ECHO_MS) {
      abandon.abort()
    }
  }
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal)
  return { stop: stop.signal, abandon: abandon.signal }
}
