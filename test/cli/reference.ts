/** Renders the tables of docs/reference/cli.md from the command definitions. `npm run generate` writes them. */
import { type Command, Help, type Option } from 'commander'
import { cliProgram } from '../../src/cli/cli-program.ts'
import { allCommands } from '../../src/cli/run-program.ts'
import { serverProgram } from '../../src/cli/server-program.ts'
import { table, withGenerated } from '../support/generated-tables.ts'

export const REFERENCE_PATH = 'docs/reference/cli.md'

/** An option that this many commands share is described once. */
const COMMON_COMMANDS_MIN = 10

const help = new Help()
const cli = await cliProgram()
const server = await serverProgram()

/** The page with current tables between its `generated` markers. Throws when a marker is missing. */
export function withCurrentTables(page: string): string {
  const common = commonOptions(cli)
  return withGenerated(page, {
    dledger: commandTable(server, new Set()),
    'common options': [...common].map((text) => `- ${text}`).join('\n'),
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
  const flags = (command: Command): string =>
    command.options
      .filter((option) => !option.hidden && !common.has(optionText(option)))
      .map(({ long, mandatory }) => (mandatory ? `**\`${long}\`**` : `\`${long}\``))
      .join(' ')
  const rows = leaves(program).map((command) => {
    const usage = [...pathOf(command), command.usage().replace('[options]', '').trim()].join(' ').trim()
    return [`\`${usage}\``, [prose(command.description()), flags(command)].filter(Boolean).join('<br>')]
  })
  return table(['Command', 'Purpose and options'], rows)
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
