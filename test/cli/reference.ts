/** Renders the tables of docs/reference/cli.md from the command definitions. `npm run generate` writes them. */
import { type Command, Help, type Option } from 'commander'
import { cliProgram } from '../../src/cli/cli-program.ts'
import { allCommands } from '../../src/cli/run-program.ts'
import { serverProgram } from '../../src/cli/server-program.ts'
import { table, withGenerated } from '../support/generated-tables.ts'

export const REFERENCE_PATH = 'docs/reference/cli.md'

/** An option that this many commands share is described once. */
const COMMON_COMMANDS_MIN = 10

/** Options that several commands take together. A row names the set instead of its options. */
const OPTION_SETS: Readonly<Record<string, readonly string[]>> = {
  backup: ['--s3-config', '--backup-key-file', '--broker-group', '--backup', '--time'],
  load: [
    '--size',
    '--rate',
    '--duration',
    '--batch',
    '--inflight',
    '--connections',
    '--max-bytes',
    '--queues',
    '--namespace',
    '--topic',
  ],
}

const help = new Help()
const cli = await cliProgram()
const server = await serverProgram()

/** The page with current tables between its `generated` markers. Throws when a marker is missing. */
export function withCurrentTables(page: string): string {
  const common = commonOptions(cli)
  return withGenerated(page, {
    dledger: commandTable(server, new Set()),
    'common options': [...common].map((text) => `- ${text}`).join('\n'),
    'option sets': Object.entries(OPTION_SETS)
      .map(([name, flags]) => `- *${name} options*: ${flags.map((flag) => `\`${flag}\``).join(' ')}`)
      .join('\n'),
    'dledger-cli': commandTable(cli, common),
  })
}

function commonOptions(program: Command): Set<string> {
  // A script must see in each row whether the command takes `--yes`.
  const all = leaves(program)
    .flatMap(optionTexts)
    .filter((text) => !text.startsWith('`--yes`'))
  return new Set(all.filter((text) => all.filter((other) => other === text).length >= COMMON_COMMANDS_MIN))
}

/** Options are only named, because `--help` describes them. */
function commandTable(program: Command, common: ReadonlySet<string>): string {
  const isCommon = (option: Option): boolean =>
    common.has(optionText(option)) || (program === cli && option.long === '--json')
  const rows = leaves(program).map((command) => {
    const usage = [...pathOf(command), command.usage().replace('[options]', '').trim()].join(' ').trim()
    const options = command.options.filter((option) => !option.hidden && !isCommon(option))
    return [`\`${usage}\``, [prose(command.description()), flagsText(options)].filter(Boolean).join('<br>')]
  })
  return table(['Command', 'Purpose and options'], rows)
}

function flagsText(options: readonly Option[]): string {
  const has = (flag: string): boolean => options.some(({ long, mandatory }) => long === flag && !mandatory)
  const isSwitch = (flag: string): boolean => options.some((one) => one.long === flag && one.isBoolean())
  const sets = Object.entries(OPTION_SETS).filter(([, flags]) => flags.every(has))
  const flags = options.flatMap(({ long = '', mandatory, negate }) => {
    if (sets.some(([, members]) => members.includes(long))) return []
    if (negate && isSwitch(long.replace('--no-', '--'))) return []
    const flag = isSwitch(long) && has(long.replace('--', '--no-')) ? long.replace('--', '--[no-]') : long
    return mandatory ? `**\`${flag}\`**` : `\`${flag}\``
  })
  return [...flags, ...sets.map(([name]) => `*${name} options*`)].join(' ')
}

function leaves(program: Command): Command[] {
  return allCommands(program).filter((command) => command.commands.length === 0)
}

function pathOf(command: Command): string[] {
  return command.parent === null ? [] : [...pathOf(command.parent), command.name()]
}

function optionTexts(command: Command): string[] {
  return command.options.filter((option) => !option.hidden).map(optionText)
}

function optionText(option: Option): string {
  const description = help.optionDescription(option).replace(/ \(default: (?:""|false)\)$/, '')
  return `\`${option.flags}\`${option.mandatory ? ' (required)' : ''}: ${prose(description)}`
}

/** Help is plain text, in which Markdown would take `<` for a tag and `*` for emphasis. */
function prose(text: string): string {
  return text
    .replace(/\s+/g, ' ')
    .replace(/`[^`]*`|[<*]/g, (found) => (found.length > 1 ? found : `\\${found}`))
}
