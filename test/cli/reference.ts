/** Renders the tables of docs/reference/cli.md from the command definitions. `npm run generate` writes them. */
import { type Command, Help, type Option } from 'commander'
import { cliProgram } from '../../src/cli/cli-program.ts'
import { allCommands } from '../../src/cli/run-program.ts'
import { serverProgram } from '../../src/cli/server-program.ts'
import { table, withGenerated } from '../support/source/generated-tables.ts'

export const REFERENCE_PATH = 'docs/reference/cli.md'

/** An option that this many commands share is described once. */
const COMMON_COMMANDS_MIN = 10

const help = new Help()
const cli = await cliProgram()
const server = await serverProgram()

/** The page with current tables between its `generated` markers. Throws when a marker is missing. */
export function withCurrentTables(page: string): string {
  return withGenerated(page, {
    dledger: commandTable(server),
    'common options': [...commonOptions(cli)].map((text) => `- ${text}`).join('\n'),
    'dledger-cli': commandTable(cli),
  })
}

function commonOptions(program: Command): Set<string> {
  // The section on confirmations explains `--yes`.
  const all = leaves(program)
    .flatMap(optionTexts)
    .filter((text) => !text.startsWith('`--yes`'))
  return new Set(all.filter((text) => all.filter((other) => other === text).length >= COMMON_COMMANDS_MIN))
}

/** Subcommands are only named, because `--help` describes them with their options. */
function commandTable(program: Command): string {
  const rows = program.commands.map((command) => {
    const subcommands = command.commands.length === 0 ? [] : leaves(command)
    const names = subcommands.map((one) => `\`${pathOf(one).slice(1).join(' ')}\``).join(', ')
    return [`\`${command.name()}\``, [prose(command.description()), names].filter(Boolean).join(':<br>')]
  })
  return table(['Command', 'Purpose and subcommands'], rows)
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
