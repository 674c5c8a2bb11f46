/** `drill`: partitions a broker group on its own hosts while `verify` checks its traffic, and prints a verdict. */
import { type Command, InvalidArgumentError } from 'commander'
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { parseList } from '../../base/text/human-input.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { wholeSeconds } from '../options/duration-option.ts'
import { whole } from '../options/whole-option.ts'
import { say } from '../output/terminal.ts'
import { cliCommand, PARTITION_SCRIPTS_PATH } from '../../ops/program-path.ts'
import { openStatusClient } from '../../ops/clients/status-client.ts'
import { EXIT_CODES, watchSignals } from '../verify/run-ending.ts'
import { RATE_MAX, type RunSignals } from '../../ops/verify/verify-run.ts'
import { FAULT_NAMES, type FaultName, isCut, isFaultName } from '../../ops/drill/drill-faults.ts'
import { hostsText } from '../../ops/drill/drill-hosts.ts'
import { HOST_PLACEHOLDER, SSH_DEFAULT } from '../../ops/hosts/ssh-template.ts'
import { drillText } from './drill-text.ts'
import { checkLimits, drilledGroup, runDrill } from '../../ops/drill/run-drill.ts'
import { terminalOperator } from '../terminal-operator.ts'
import { noteCoverage } from '../clients/cluster-scope.ts'

const HOLD_SECONDS_DEFAULT = 10
const HOLD_SECONDS_MAX = 600
const FAULTS_MAX = 20
const RATE_DEFAULT = 50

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

Faults: ${FAULT_NAMES.filter(isCut).join(', ')}.
With nftables also black-hole-PLACE, lossy-PLACE, trickle-PLACE and stall-PLACE, where PLACE is leader, follower or clients.
The name half-working stands for these twelve.
Only the client and peer ports of the members are affected, and each host heals itself by a timer.
The scripts for single faults are in ${PARTITION_SCRIPTS_PATH}.

Exit codes: 0 pass, 1 fail, 2 inconclusive (the drill could not start, was interrupted, or a fault had no effect).
`
  withCommonOptions(program.command('drill'))
    .description('partition the hosts of a broker group over ssh under checked traffic, and print a verdict')
    .option(
      '--faults <NAME,...>',
      'the partitions to inject, in this order (default: the six clean cuts)',
      faultNames,
    )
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
  const plan = {
    faults: options.faults ?? FAULT_NAMES.filter(isCut),
    holdSeconds: options.hold,
    rate: options.rate,
  }
  checkLimits(plan)
  const { addresses, given } = endpointsOf(options)
  if (!given)
    throw new UsageError(
      'name the group: give --endpoints, or --profile with the directory of init or a profile that has endpoints',
    )
  const ssh = options.ssh ?? (process.env['DLEDGER_SSH'] || SSH_DEFAULT)
  using ask = openStatusClient()
  const group = await drilledGroup(ask, addresses, options.brokerGroup)
  const hosts = hostsText(group, ssh)
  if (options.printHosts === true) return say(hosts)
  // Rule: a drill that is cut short, for example by a closed pipe, never exits with 0.
  process.exitCode = EXIT_CODES.inconclusive
  const status = (): Promise<GroupVerdict> => drilledGroup(ask, addresses, group.group)
  const io = { ...terminalOperator(options), onCoverage: noteCoverage, watchSignals: watchDrillSignals }
  const report = await runDrill({ ...plan, group, hosts }, status, io)
  say(options.json === true ? JSON.stringify(report) : drillText(report))
  process.exitCode = EXIT_CODES[report.verdict]
}

function watchDrillSignals(): RunSignals {
  const signals = watchSignals('Healing and draining. Press Ctrl-C again to skip the draining.')
  // The terminal is gone, so there is nobody to report to. The exit heals the hosts.
  process.on('SIGHUP', () => process.exit())
  return signals
}

function faultNames(text: string): FaultName[] {
  const names = parseList(text).flatMap((name) =>
    name === 'half-working' ? FAULT_NAMES.filter((fault) => !isCut(fault)) : [name],
  )
  if (names.length > 0 && names.length <= FAULTS_MAX && names.every(isFaultName)) return names
  throw new InvalidArgumentError(`give 1 to ${FAULTS_MAX} of ${FAULT_NAMES.join(', ')}.`)
}
