/** `data`: sets a member's data aside, lists and deletes such copies, and exports their messages. */
import { type Command, InvalidArgumentError } from 'commander'
import { shellWord } from '../../base/text/shell-word.ts'
import { loadBrokerConfig } from '../../config/config-file.ts'
import { listCopiesBelow } from '../../dledger/set-aside/copy-list.ts'
import { deletableCopy, deleteCopy } from '../../ops/data/delete-copy.ts'
import { setAsideDirectory, type SetAsideOptions } from '../../ops/data/set-aside-directory.ts'
import { SECRET_FILES, SECRETS_DIRECTORY } from '../../ops/deployment/host-set.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { bytesText } from '../../ops/format.ts'
import { cliCommand } from '../../ops/program-path.ts'
import { confirmDeletion } from '../input/confirmation.ts'
import { withCommonOptions } from '../options/cli-options.ts'
import { say } from '../output/terminal.ts'
import type { ExportOptions } from './run-export.ts'

interface DirectoryOptions {
  readonly config?: string
  readonly data?: string
  readonly json?: true
}

export function addDataCommand(program: Command): void {
  const data = program.command('data').description("set a member's data aside, and get its messages back")
  const onDirectory = (name: string, description: string): Command =>
    data
      .command(name)
      .description(description)
      .option('-c, --config <FILE>', 'YAML configuration of the member')
      .option('--data <DIR>', 'data directory of the member, instead of --config')
      .option('--json', 'print the result as JSON')
  onDirectory('set-aside', 'empty the data directory of a stopped member, and keep its data in DIR/before-*')
    .option('--label <WORD>', 'part of the name of the copy (default: the time)', labelOption)
    .option('--unless-cluster <ID>', 'do nothing if the directory holds a complete member of this cluster')
    .action(setAside)
  onDirectory('list', 'list the set-aside data in a data directory, or in the parent of several').action(list)
  withCommonOptions(data.command('export <DIR>'))
    .description('save the messages of a set-aside or foreign data directory that the running cluster lacks')
    .requiredOption('-o, --output <FILE>', 'the file to write, for "produce --resend"')
    .option('--overwrite', 'replace the file if it exists and is not empty')
    .option(
      '--skip-deleted',
      'from format level 17: leave out the messages that the cluster once had, and has consumed or deleted',
    )
    .option(
      '--into <GROUP>',
      'broker group that gets the messages (default: the one of the same name, or the first)',
    )
    .option('--scratch <DIR>', 'where to keep a copy of the tables meanwhile (default: TMPDIR or /tmp)')
    .action(async (directory: string, options: ExportOptions) =>
      (await import('./run-export.ts')).runExport(directory, options),
    )
  data
    .command('delete <PATH>')
    .description('permanently delete one set-aside copy, after confirmation')
    .option('-y, --yes', 'do not ask')
    .option('--json', 'print the result as JSON')
    .action(remove)
}

async function setAside(options: DirectoryOptions & SetAsideOptions): Promise<void> {
  const result = await setAsideDirectory(directoryOf(options), options)
  if (options.json === true) say(JSON.stringify(result))
  else if (result.path === null) say('Nothing was set aside.')
  else say(`Set aside ${bytesText(result.bytes)} in ${result.path}.\n${nextSteps(result.path)}`)
}

async function list(options: DirectoryOptions): Promise<void> {
  const copies = await listCopiesBelow(directoryOf(options))
  if (options.json === true) return say(JSON.stringify({ setAside: copies }))
  for (const { path, bytes, createdAtMs, clusterId, group } of copies) {
    const origin = clusterId === undefined ? '' : `  group ${group} of cluster ${clusterId}`
    say(`${path}  ${bytesText(bytes)}  ${new Date(createdAtMs).toISOString()}${origin}`)
  }
  say(copies.length === 0 ? 'No data is set aside.' : nextSteps('PATH'))
}

async function remove(given: string, options: { readonly yes?: true; readonly json?: true }): Promise<void> {
  const { path, bytes } = await deletableCopy(given)
  if (options.yes !== true && !(await confirmDeletion(`${path} (${bytesText(bytes)}) with its messages`)))
    return
  // The copy is checked again, because it may have changed while the prompt was open.
  await deleteCopy(await deletableCopy(path))
  say(options.json === true ? JSON.stringify({ path, bytes }) : `Deleted ${path} (${bytesText(bytes)}).`)
}

function nextSteps(path: string): string {
  return `\
Save the messages that the cluster lacks: ${cliCommand()} data export ${shellWord(path)} --output lost.jsonl -e RUNNING_MEMBER
For a secured cluster, add its CA and a super user, as in: --ca ${SECRETS_DIRECTORY}/${SECRET_FILES.ca} --profile ${SECRETS_DIRECTORY}/${SECRET_FILES.firstUser}
Then send the messages with "produce --resend", and free the space: ${cliCommand()} data delete ${shellWord(path)}`
}

function directoryOf({ config, data }: DirectoryOptions): string {
  if (config !== undefined && data === undefined) return loadBrokerConfig(config).dataFolder
  if (config === undefined && data !== undefined && data !== '') return data
  throw new UsageError('give either --config FILE or --data DIR')
}

function labelOption(text: string): string {
  if (/^[\w.@-]{1,100}$/.test(text)) return text
  throw new InvalidArgumentError('give 1 to 100 letters, digits, ".", "@", "_" or "-".')
}
