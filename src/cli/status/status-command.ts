/** `status`: gathers, judges and shows the state of the cluster, once or again and again. */
import { type Command, InvalidArgumentError, Option } from 'commander'
import { RealClock } from '../../store/real-clock.ts'
import { obstacleTo, waitForVerdict } from '../../ops/clients/status-wait.ts'
import { cliCommand, devCommand, locatePages } from '../../ops/program-path.ts'
import { EXIT, UsageError } from '../../ops/exit-codes.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { openStatusClient } from '../../ops/clients/status-client.ts'
import { gather } from '../../health/status/status-gather.ts'
import { type GroupVerdict, type Verdict, worstOf } from '../../health/status/status-facts.ts'
import { judgeCluster } from '../../health/status/cluster/cluster-verdict.ts'
import { statusJson, statusText } from './status-render.ts'
import { CLEAR_SCREEN, dim, note, paintVerdict, say, terminalWidth } from '../output/terminal.ts'

export const WAIT_MS_DEFAULT = 60_000
const BRIEF_COLUMNS_MAX = 100
const EXIT_CODES: Readonly<Record<Verdict, number>> = {
  healthy: 0,
  degraded: 1,
  'refusing sends': 2,
  'no leader': 2,
  unreachable: 3,
}

const EXAMPLES = `Examples:
  dledger-cli status                             check the development cluster
  dledger-cli status --endpoints 10.0.0.1:8081   contact any member or name server
  dledger-cli status --details                   add disks, versions, backups and security
  dledger-cli status --watch                     refresh every second
  dledger-cli status --wait healthy              wait up to --timeout (default: 60s)
  dledger-cli status --json                      print JSON for scripts

Exit codes: 0 healthy, 1 degraded, 2 no leader or refusing sends,
3 unreachable, 64 usage error.
With --watch: 0 after Ctrl-C.
With --wait: 0 when the verdict is reached, otherwise the code of the last verdict.
Sends that the quota for kept data refuses do not prolong the wait.
`

interface StatusOptions extends CommonOptions {
  readonly brokerGroup?: string
  readonly details?: true
  readonly watch?: number | true
  readonly wait?: 'healthy' | 'degraded' | 'joined'
}

/** Adds the command. */
export function addStatusCommand(program: Command): void {
  withCommonOptions(program.command('status'))
    .description('show cluster health, with the cause and remedy of each problem')
    .option('--details', 'show all columns and details on a terminal, as a pipe gets them')
    .option('-w, --watch [SECONDS]', 'refresh at this interval until Ctrl-C (default: 1)', watchSeconds)
    .addOption(
      new Option(
        '--wait <VERDICT>',
        'wait until every group has this verdict or a better one; joined: healthy and in one cluster',
      )
        .choices(['healthy', 'degraded', 'joined'])
        .conflicts('watch'),
    )
    .addHelpText('before', EXAMPLES)
    .action(async (options: StatusOptions) => {
      process.exitCode = await status(options)
    })
}

async function status(options: StatusOptions): Promise<number> {
  const { addresses, given } = endpointsOf(options)
  const commands = { cli: cliCommand(), ...(given ? {} : { dev: devCommand() }) }
  using ask = openStatusClient()
  const check = async (): Promise<GroupVerdict[]> => {
    const found = await gather(addresses, ask)
    // The default endpoints are guesses, so it is no problem if some of them do not answer.
    const all = judgeCluster(
      given ? found : found.map((facts) => ({ ...facts, failedEndpoints: [] })),
      commands,
    )
    return options.brokerGroup === undefined ? all : onlyGroup(options.brokerGroup, all)
  }
  if (options.wait !== undefined) {
    const timeoutMs = options.timeout ?? WAIT_MS_DEFAULT
    const groups = await waitForVerdict(check, options.wait, timeoutMs, new RealClock())
    show(groups, options)
    const obstacle = obstacleTo(options.wait, groups)
    if (obstacle === undefined) return EXIT.ok
    note(`error: the cluster did not become ${options.wait} within ${timeoutMs / 1_000} s: ${obstacle}`)
    return Math.max(codeOf(groups), EXIT.failed)
  }
  if (options.watch !== undefined) {
    const { watchStatus } = await import('./status-watch.ts')
    await watchStatus(
      check,
      (groups) => show(groups, options),
      1_000 * (options.watch === true ? 1 : options.watch),
    )
    return EXIT.ok
  }
  const groups = await check()
  show(groups, options)
  return codeOf(groups)
}

/** If nobody answers, the one nameless group stands for the named one. Throws `UsageError`. */
export function onlyGroup(name: string, all: readonly GroupVerdict[]): GroupVerdict[] {
  const named = all.filter(({ group }) => group === name || group === '')
  if (named.length > 0) return named
  throw new UsageError(
    `no broker group "${name}" is registered, only ${all.map(({ group }) => group).join(', ')}`,
  )
}

function show(groups: readonly GroupVerdict[], options: StatusOptions): void {
  const watched = options.watch !== undefined
  if (options.json === true) {
    say(JSON.stringify(statusJson(groups), undefined, watched ? undefined : 2))
    return
  }
  const isBrief = process.stdout.isTTY && options.details !== true
  const width = isBrief ? Math.min(terminalWidth() || BRIEF_COLUMNS_MAX, BRIEF_COLUMNS_MAX) : undefined
  const text = locatePages(statusText(groups, paintVerdict, width))
  const time = watched ? dim(`${new Date().toLocaleTimeString()}, press Ctrl-C to exit\n\n`) : ''
  say(`${watched && process.stdout.isTTY ? CLEAR_SCREEN : ''}${time}${text}${watched ? '\n' : ''}`)
}

/** Reads the value of `--watch`. Throws commander's `InvalidArgumentError`. */
export function watchSeconds(text: string): number {
  const seconds = Number(text)
  if (text.trim() !== '' && seconds >= 0.1 && seconds <= 3_600) return seconds
  throw new InvalidArgumentError('give seconds from 0.1 to 3600.')
}

export function codeOf(groups: readonly GroupVerdict[]): number {
  return EXIT_CODES[worstOf(groups.map((group) => group.verdict))]
}
