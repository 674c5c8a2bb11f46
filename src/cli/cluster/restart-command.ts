/** `cluster restart`: a rolling restart or upgrade through a command that the operator supplies. */
import type { Command } from 'commander'
import { countText } from '../../ops/format.ts'
import { commandTemplate } from '../../ops/restart/command-template.ts'
import { openRestartPorts } from '../../ops/restart/restart-ports.ts'
import { planRestart, restartMembers, stepName } from '../../ops/restart/rolling-restart.ts'
import { endpointsOf, type LocateOptions, withCommonOptions } from '../options/cli-options.ts'
import { wholeSeconds } from '../options/duration-option.ts'
import { say } from '../output/terminal.ts'
import { terminalOperator } from '../terminal-operator.ts'
import { type ChangeOptions, DRY_RUN } from './changes-text.ts'

const EXAMPLES = `Examples:
  dledger-cli cluster restart --exec 'ssh {host} sudo systemctl restart dledger-broker'
  dledger-cli cluster restart --exec 'ssh {host} sudo reboot || true' --broker-group broker-1
  dledger-cli cluster restart --exec './upgrade.sh {host} {group} {id}' --dry-run

The command runs on this machine, in sh, once for each member. {host} and {port} are those of the member's client address.
`
const WAIT_SECONDS = 600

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
  // The command gets the terminal, so that ssh and sudo can prompt. With `--json`, its output goes to standard error.
  const stdio = [0, isJson ? 2 : 1, 2] as const
  const access = { addresses: endpointsOf(flags).addresses, brokerGroup: flags.brokerGroup, stdio }
  using ports = openRestartPorts(access, terminalOperator(flags))
  const plan = await planRestart(options, ports)
  const steps = dryRun ? plan : await restartMembers(plan, options, ports)
  if (isJson) return say(JSON.stringify({ steps, dryRun }))
  if (!dryRun) return say(`Restarted ${countText(steps.length, 'member')}.`)
  for (const step of steps) say(`Would restart ${stepName(step)}: ${step.command}`)
  say('Dry run: nothing was changed.')
}
