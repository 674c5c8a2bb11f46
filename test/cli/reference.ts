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

/** The page with current tables between its `generated` markers. Throws when a marker is missing. */
export function withCurrentTables(page: string): string {
  const cli = cliProgram()
  const common = commonOptions(cli)
  return withGenerated(page, {
    dledger: commandTable(serverProgram(), new Set()),
    'common options': [...common].map((text) => `- ${text}`).join('\n'),
    'dledger-cli': commandTable(cli, common),
  })
}

function commonOptions(program: Command): Set<string> {
  const all = leaves(program).flatMap(optionTexts)
  return new Set(all.filter((text) => all.filter((other) => other === text).length >= COMMON_COMMANDS_MIN))
}

function commandTable(program: Command, common: ReadonlySet<string>): string {
  const rows = leaves(program).map((command) => {
    const usage = [...pathOf(command), command.usage().replace('[options]', '').trim()].join(' ').trim()
    return [`\`${usage}\``, [prose(command.description()), ...details(command, common)].join('<br>')]
  })
  return table(['Command', 'Purpose, arguments and options'], rows)
}

/** The arguments and options of a command. Options that an earlier subcommand has too are only named. */
function details(command: Command, common: ReadonlySet<string>): string[] {
  const siblings = command.parent?.parent ? command.parent.commands : [command]
  const described = new Set(siblings.slice(0, siblings.indexOf(command)).flatMap(optionTexts))
  const options = command.options.filter((option) => !option.hidden && !common.has(optionText(option)))
  const repeated = options.filter((option) => described.has(optionText(option)))
  return [
    ...command.registeredArguments
      .filter((argument) => argument.description !== '')
      .map((argument) => `\`${argument.name()}\`: ${prose(help.argumentDescription(argument))}`),
    ...options.filter((option) => !repeated.includes(option)).map(optionText),
    ...(repeated.length === 0 ? [] : [`${repeated.map(({ long }) => `\`${long}\``).join(', ')}: as above`]),
  ]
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
