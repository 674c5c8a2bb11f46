/** `status`: gathers, judges and shows the state of the cluster, once or again and again. */
import { type Command, InvalidArgumentError } from 'commander'
import { EXIT } from '../exit-codes.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { openStatusClient } from './status-client.ts'
import { gather } from '../../admin/status/status-gather.ts'
import { type GroupVerdict, VERDICTS, worstOf } from '../../admin/status/status-facts.ts'
import { judgeGroup } from '../../admin/status/status-verdict.ts'
import { statusJson, statusText } from './status-render.ts'
import { dim, paintVerdict, say, terminalWidth } from '../output/terminal.ts'

const CLEAR = '\u001b[H\u001b[J'

const EXAMPLES = `Examples:
  npm run cli -- status                             check the development cluster
  npm run cli -- status --endpoints 10.0.0.1:8081   contact any member or name server
  npm run cli -- status --watch                     refresh every second
  npm run cli -- status --json                      print JSON for scripts

Exit codes: 0 healthy, 1 degraded, 2 no leader, 3 unreachable, 64 usage error.
`

interface StatusOptions extends CommonOptions {
  readonly watch?: number | true
}

/** Adds the command. */
export function addStatusCommand(program: Command): void {
  withCommonOptions(program.command('status'))
    .description('show cluster health, with the cause and remedy of each problem')
    .option('-w, --watch [SECONDS]', 'refresh at this interval (default: 1)', watchSeconds)
    .addHelpText('before', EXAMPLES)
    .action(async (options: StatusOptions) => {
      process.exitCode = await status(options)
    })
}

async function status(options: StatusOptions): Promise<number> {
  const { addresses } = endpointsOf(options)
  const seconds = options.watch === true ? 1 : (options.watch ?? 0)
  const ask = openStatusClient()
  try {
    for (;;) {
      const groups = (await gather(addresses, ask)).map(judgeGroup)
      show(groups, options)
      if (options.watch === undefined) return codeOf(groups)
      await new Promise((resolve) => setTimeout(resolve, 1_000 * seconds))
    }
  } finally {
    ask.close()
  }
}

function show(groups: readonly GroupVerdict[], options: StatusOptions): void {
  const watched = options.watch !== undefined
  if (options.json === true) {
    say(JSON.stringify(statusJson(groups), undefined, watched ? undefined : 2))
    return
  }
  const text = statusText(groups, paintVerdict, terminalWidth())
  const time = watched ? dim(`${new Date().toLocaleTimeString()}, Ctrl-C ends\n\n`) : ''
  say(`${watched && process.stdout.isTTY ? CLEAR : ''}${time}${text}${watched ? '\n' : ''}`)
}

/** Reads the value of `--watch`. Throws commander's `InvalidArgumentError`. */
export function watchSeconds(text: string): number {
  const seconds = Number(text)
  if (text.trim() !== '' && seconds >= 0.1 && seconds <= 3_600) return seconds
  throw new InvalidArgumentError('give seconds from 0.1 to 3600.')
}

function codeOf(groups: readonly GroupVerdict[]): number {
  const place = VERDICTS.indexOf(worstOf(groups.map((group) => group.verdict)))
  return place < 0 ? EXIT.failed : place
}
