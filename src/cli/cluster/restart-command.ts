/** `cluster restart`: a rolling restart or upgrade through a command that the operator supplies. */
import { spawn } from 'node:child_process'
import type { Command } from 'commander'
import { judgeCluster } from '../../health/status/cluster-verdict.ts'
import type { GroupVerdict } from '../../health/status/status-facts.ts'
import { type Ask, gather } from '../../health/status/status-gather.ts'
import { BrokerError } from '../../base/errors.ts'
import type { MembersCalls } from '../../rpc/generated/members-types.ts'
import { RealClock } from '../../store/real-clock.ts'
import { openFailoverClient } from '../../ops/clients/connections.ts'
import { endpointsOf, type LocateOptions, withCommonOptions } from '../options/cli-options.ts'
import { wholeSeconds } from '../options/duration-option.ts'
import { countText } from '../../ops/format.ts'
import { progressFor } from '../output/progress.ts'
import { note, say } from '../output/terminal.ts'
import { cliCommand } from '../../ops/program-path.ts'
import { openStatusClient } from '../../ops/clients/status-client.ts'
import { type ChangeOptions, DRY_RUN } from './changes-text.ts'
import { commandTemplate } from '../../ops/restart/command-template.ts'
import {
  planRestart,
  restartMembers,
  type RestartPorts,
  stepName,
} from '../../ops/restart/rolling-restart.ts'

const EXAMPLES = `Examples:
  dledger-cli cluster restart --exec 'ssh {host} sudo systemctl restart dledger-broker'
  dledger-cli cluster restart --exec 'ssh {host} sudo reboot || true' --broker-group broker-1
  dledger-cli cluster restart --exec './upgrade.sh {host} {group} {id}' --dry-run

The command runs on this machine, in sh, once for each member. {host} and {port} are those of the member's client address.
`
const WAIT_SECONDS = 600
const TRANSFER_MS = 20_000

interface RestartFlags extends ChangeOptions, LocateOptions {
  readonly exec: string
  readonly wait: number
  readonly allowDowntime?: true
}

/** Adds the verb to the command `cluster`. */
export function addRestartCommand(cluster: Command): void {
  withCommonOptions(cluster.command('restart'))
    .description('restart or upgrade the members one at a time, waiting for health between them')
    .requiredOption(
      '--exec <COMMAND>',
      'shell command that restarts one member; {host}, {port}, {id} and {group} are replaced',
    )
    .option(
      '--wait <DURATION>',
      'maximum time to wait for health after each command, in seconds or as in 10m',
      wholeSeconds(1, 86_400),
      WAIT_SECONDS,
    )
    .option('--allow-downtime', 'also restart a group of one or two voters, which stops serving meanwhile')
    .option(...DRY_RUN)
    .addHelpText('before', EXAMPLES)
    .action(restart)
}

async function restart(flags: RestartFlags): Promise<void> {
  const options = {
    commandFor: commandTemplate(flags.exec),
    waitMs: flags.wait * 1_000,
    allowsDowntime: flags.allowDowntime === true,
  }
  const isJson = flags.json === true
  const dryRun = flags.dryRun === true
  using progress = progressFor(flags)
  using ask = openStatusClient()
  const ports: RestartPorts = {
    clock: new RealClock(),
    check: groupCheck(endpointsOf(flags).addresses, flags.brokerGroup, ask),
    transfer,
    run: (command) => runShell(command, isJson),
    report: isJson ? note : say,
    waiting: (reason) => progress.update(`Waiting: ${reason}`),
  }
  const plan = await planRestart(options, ports)
  const steps = dryRun ? plan : await restartMembers(plan, options, ports)
  if (isJson) return say(JSON.stringify({ steps, dryRun }))
  if (!dryRun) return say(`Restarted ${countText(steps.length, 'member')}.`)
  for (const step of steps) say(`Would restart ${stepName(step)}: ${step.command}`)
  say('Dry run: nothing was changed.')
}

/**
 * Judges the groups that `entries` lead to, or the named one. Members that were found become entry points too: the
 * first ones may be restarting, and a restarted name server has forgotten its groups.
 */
function groupCheck(entries: readonly string[], name: string | undefined, ask: Ask): RestartPorts['check'] {
  const addresses = new Set(entries)
  return async () => {
    const all = judgeCluster(await gather([...addresses], ask), { cli: cliCommand() })
    const groups = all.filter(({ group }) => name === undefined || group === name || group === '')
    const names = groups.map(({ group }) => group)
    const repeated = names.find((one, at) => names.indexOf(one) !== at)
    if (repeated !== undefined) {
      throw new BrokerError(
        'ILLEGAL_OPERATION',
        `the endpoints lead to two different groups named ${repeated}`,
      )
    }
    for (const { endpoint } of groups.flatMap(({ members }) => members)) addresses.add(endpoint)
    return groups
  }
}

async function transfer({ members }: GroupVerdict, to: number): Promise<void> {
  const endpoints = members.map(({ endpoint }) => endpoint)
  using client = openFailoverClient<MembersCalls>(endpoints, 'dledger.v1.Members')
  await client.call('Transfer', { to }, { timeoutMs: TRANSFER_MS })
}

/** The command gets the terminal, so that ssh and sudo can prompt. With `--json`, its output goes to standard error. */
function runShell(command: string, isJson: boolean): Promise<void> {
  return new Promise((resolve, reject) => {
    spawn(command, { shell: true, stdio: [0, isJson ? 2 : 1, 2] })
      .once('error', reject)
      .once('exit', (code, signal) => {
        if (code === 0) resolve()
        else reject(new Error(`the command ended with ${signal ?? `exit code ${code}`}: ${command}`))
      })
  })
}
