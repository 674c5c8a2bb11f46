/** `drill`: partitions a broker group on its own hosts while `verify` checks its traffic, and prints a verdict. */
import { type Command, InvalidArgumentError } from 'commander'
import { newestState } from '../../health/status/cluster-findings.ts'
import { type GroupVerdict, activeMembers } from '../../health/status/status-facts.ts'
import { gather } from '../../health/status/status-gather.ts'
import { judgeGroup } from '../../health/status/status-verdict.ts'
import { BrokerError } from '../../base/errors.ts'
import { parseList } from '../../base/text/human-input.ts'
import { RealClock } from '../../store/real-clock.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { wholeSeconds } from '../options/duration-option.ts'
import { whole } from '../options/whole-option.ts'
import { note, say } from '../output/terminal.ts'
import { cliCommand, PARTITION_SCRIPTS_PATH } from '../../ops/program-path.ts'
import { openStatusClient } from '../../ops/clients/status-client.ts'
import {
  DRAIN_MS_DEFAULT,
  DURATION_MS_MAX,
  EXIT_CODES,
  MESSAGES_MAX,
  newRunName,
  RATE_MAX,
  runVerify,
  watchSignals,
} from '../../ops/verify/verify-run.ts'
import { FAULT_NAMES, type FaultName, isFaultName } from '../../ops/drill/drill-faults.ts'
import { groupAt, HOST_PLACEHOLDER, hostsText, SSH_DEFAULT } from '../../ops/drill/drill-hosts.ts'
import { type DrillReport, drillReport, drillText, notStarted, stepText } from './drill-report.ts'
import {
  type DrillTarget,
  REACTION_MS_MAX,
  RECOVERY_MS_MAX,
  runSteps,
  stateText,
  type StepResult,
} from '../../ops/drill/drill-steps.ts'
import { PartitionScripts } from '../../ops/drill/partition-scripts.ts'

const HOLD_SECONDS_DEFAULT = 10
const HOLD_SECONDS_MAX = 600
const FAULTS_MAX = 20
const RATE_DEFAULT = 50
const MEMBERS_MIN = 3
/** The hosts' timers outlast the longest partition by this much, so they only fire if the drill cannot heal. */
const TIMER_MARGIN_SECONDS = 30

interface DrillOptions extends CommonOptions {
  readonly brokerGroup?: string
  readonly faults?: readonly FaultName[]
  readonly hold: number
  readonly rate: number
  readonly ssh?: string
  readonly printHosts?: true
}

/** Adds the command. */
export function addDrillCommand(program: Command): void {
  const examples = `Examples:
  ${cliCommand()} drill --profile conf                               every fault, on the group that init wrote to conf
  ${cliCommand()} drill --faults isolate-leader --hold 1m --json
  ${cliCommand()} drill --ssh "ssh root@${HOST_PLACEHOLDER}"

Faults: ${FAULT_NAMES.join(', ')}.
Only the client and peer ports between the members are cut, and each host heals itself by a timer.
The scripts for single faults are in ${PARTITION_SCRIPTS_PATH}.

Exit codes: 0 pass, 1 fail, 2 inconclusive (the drill could not start, was interrupted, or a fault had no effect).
`
  withCommonOptions(program.command('drill'))
    .description('partition the hosts of a broker group over ssh under checked traffic, and print a verdict')
    .option('--faults <NAME,...>', 'the partitions to inject, in this order (default: all)', faultNames)
    .option(
      '--hold <DURATION>',
      'how long each partition lasts, in seconds',
      wholeSeconds(1, HOLD_SECONDS_MAX),
      HOLD_SECONDS_DEFAULT,
    )
    .option('--rate <N>', 'messages per second', whole(1, RATE_MAX), RATE_DEFAULT)
    .option(
      '--ssh <COMMAND>',
      `runs its arguments as root on ${HOST_PLACEHOLDER} (default: DLEDGER_SSH, or ssh and sudo without a password)`,
    )
    .option('--print-hosts', 'only print the hosts and ports, as a file for the partition scripts')
    .addHelpText('before', examples)
    .action(drill)
}

async function drill(options: DrillOptions): Promise<void> {
  checkLimits(options)
  const { addresses, given } = endpointsOf(options)
  if (!given)
    throw new UsageError(
      'name the group: give --profile with a profile or the directory of init, or --endpoints',
    )
  const ssh = options.ssh ?? (process.env['DLEDGER_SSH'] || SSH_DEFAULT)
  using ask = openStatusClient()
  const status = async (name: string | undefined): Promise<GroupVerdict> => {
    const groups = (await gather(addresses, ask)).map((facts) => judgeGroup(facts))
    const found = groupAt(groups, addresses, name)
    return { ...found, members: activeMembers(found) }
  }
  const group = await status(options.brokerGroup)
  const hosts = hostsText(group, ssh)
  if (options.printHosts === true) return say(hosts)
  // Rule: a drill that is cut short, for example by a closed pipe, never exits with 0.
  process.exitCode = EXIT_CODES.inconclusive
  const report = await runDrill(group, hosts, () => status(group.group), options)
  say(options.json === true ? JSON.stringify(report) : drillText(report))
  process.exitCode = EXIT_CODES[report.verdict]
}

async function runDrill(
  group: GroupVerdict,
  hosts: string,
  status: DrillTarget['status'],
  { faults = FAULT_NAMES, hold, rate, json }: DrillOptions,
): Promise<DrillReport> {
  if (group.verdict !== 'healthy')
    return notStarted(group.group, `the group is not healthy, but ${stateText(group)}`)
  if (group.members.length < MEMBERS_MIN)
    return notStarted(group.group, `it needs at least ${MEMBERS_MIN} members`)
  const { stop, abandon } = watchSignals('Healing and draining. Press Ctrl-C again to skip the draining.')
  // The terminal is gone, so there is nobody to report to. The exit heals the hosts.
  process.on('SIGHUP', () => process.exit())
  const healAfterSeconds = partitionSecondsMax(hold) + TIMER_MARGIN_SECONDS
  const scripts = new PartitionScripts(hosts, healAfterSeconds)
  try {
    // Rule: no host is partitioned unless all of them can be healed.
    await scripts.heal()
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error
    return notStarted(
      group.group,
      `it needs a root shell without a prompt on every host (see --ssh): ${error.message}`,
    )
  }
  note(
    `Partitioning group ${group.group} under ${rate} messages per second. If this command is lost, each host heals itself within ${healAfterSeconds} s.`,
  )

  const steps: StepResult[] = []
  const addresses = group.members.map(({ endpoint }) => endpoint)
  const plan = { name: newRunName(), rate, durationMs: DURATION_MS_MAX, drainMsMax: DRAIN_MS_DEFAULT }
  // In a cluster, sends to the other groups would hide that this one accepts none.
  const brokerGroups = newestState(group)?.brokerGroups.length ? [group.group] : []
  const verified = await runVerify(addresses, { ...plan, brokerGroups }, async (traffic) => {
    const target: DrillTarget = {
      clock: new RealClock(),
      status,
      acknowledged: () => traffic.progress.acknowledged,
      inject: (script) => scripts.inject(script),
      heal: () => scripts.heal(),
    }
    const done = new AbortController()
    const partition = async (): Promise<void> => {
      for await (const step of runSteps(target, faults, hold * 1_000, stop)) {
        steps.push(step)
        if (json === true) note(stepText(step))
        else say(stepText(step))
      }
    }
    const [observed] = await Promise.all([
      traffic.run(done.signal, abandon),
      partition().finally(() => done.abort()),
    ])
    return observed
  })
  return drillReport(group.group, steps, verified)
}

/** Throws `UsageError` if the slowest drill that can pass would exceed the history of `verify`. */
function checkLimits({ faults = FAULT_NAMES, hold, rate }: DrillOptions): void {
  const seconds = faults.length * (partitionSecondsMax(hold) + RECOVERY_MS_MAX / 1_000)
  if (rate * seconds <= MESSAGES_MAX) return
  throw new UsageError(
    `this drill can take ${seconds} s and is limited to ${MESSAGES_MAX} messages: lower --rate to ${Math.floor(MESSAGES_MAX / seconds)}, or give fewer --faults or a shorter --hold`,
  )
}

function partitionSecondsMax(holdSeconds: number): number {
  return Math.max(holdSeconds, (2 * REACTION_MS_MAX) / 1_000)
}

function faultNames(text: string): FaultName[] {
  const names = parseList(text)
  if (names.length > 0 && names.length <= FAULTS_MAX && names.every(isFaultName)) return names
  throw new InvalidArgumentError(`give 1 to ${FAULTS_MAX} of ${FAULT_NAMES.join(', ')}.`)
}
