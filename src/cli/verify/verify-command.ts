/** `verify`: sends numbered traffic while the operator injects faults, then checks what was delivered. */
import type { Command } from 'commander'
import { type ScopeOptions, scopeOf, noteCoverage } from '../clients/cluster-scope.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { durationMs } from '../options/duration-option.ts'
import { whole } from '../options/whole-option.ts'
import { countText, durationText } from '../../ops/format.ts'
import { note, say } from '../output/terminal.ts'
import { cliCommand } from '../../ops/program-path.ts'
import {
  DRAIN_MS_DEFAULT,
  DURATION_MS_MAX,
  MESSAGES_MAX,
  newRunName,
  RATE_MAX,
  runVerify,
  type VerifyPlan,
} from '../../ops/verify/verify-run.ts'
import { EXIT_CODES, watchSignals } from './run-ending.ts'
import { progressText, reportText } from './verify-text.ts'

const DURATION_MS_DEFAULT = 60_000
/** Covers an election and two lost receive responses, each of which hides its messages for 10 s. */
const OUTAGE_MS_MAX_DEFAULT = 30_000
const RATE_DEFAULT = 100
const PROGRESS_MS = 2_000

interface VerifyOptions extends ScopeOptions {
  readonly maxOutage?: number
  readonly duration?: number
  readonly drainTimeout?: number
  readonly rate: number
}

/** Adds the command. */
export function addVerifyCommand(program: Command): void {
  const examples = `Examples:
  ${cliCommand()} verify -e vm1:8081,vm2:8081,vm3:8081   run for a minute while you inject faults
  ${cliCommand()} verify --duration 20m                  Ctrl-C ends the traffic early and still checks it

Exit codes: 0 pass, 1 a violation or too long an outage, 2 inconclusive (the run could not start or drain).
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
    .option(
      '--max-outage <DURATION>',
      'fail if sends or deliveries pause for longer in any broker group (default: 30s)',
      (text) => durationMs(text),
    )
    .addHelpText('before', examples)
    .action(verify)
}

/** Throws `UsageError` for a run that exceeds a limit. */
export function planOf(options: VerifyOptions): VerifyPlan {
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
  return {
    name: newRunName(),
    rate,
    durationMs: duration,
    drainMsMax: drainTimeout,
    outageMsMax: options.maxOutage ?? OUTAGE_MS_MAX_DEFAULT,
    ...scopeOf(options),
  }
}

async function verify(options: VerifyOptions): Promise<void> {
  const plan = planOf(options)
  const { stop, abandon } = watchSignals('Draining. Press Ctrl-C again to stop waiting.')
  // Rule: a run that is cut short, for example by a closed pipe, never exits with 0.
  process.exitCode = EXIT_CODES.inconclusive
  const io = { note, onCoverage: noteCoverage }
  const result = await runVerify(endpointsOf(options).addresses, plan, io, async (traffic) => {
    note(
      `Sending ${countText(plan.rate, 'message')} per second to ${plan.name} for ${durationText(plan.durationMs)}. Inject faults now; Ctrl-C ends the traffic.`,
    )
    const ticker = setInterval(() => note(progressText(traffic.progress)), PROGRESS_MS)
    return traffic.run(stop, abandon).finally(() => clearInterval(ticker))
  })
  process.exitCode = EXIT_CODES[result.verdict]
  if (options.json === true) say(JSON.stringify(result))
  else if ('sent' in result) say(reportText(result))
}
