/** Loads only the command that a command line names, so that no process pays for the code of the others. */
import type { Command, Option } from 'commander'

/** Each module of commands, in the order of the help, with the commands that run without the other modules. */
export type CommandTable = readonly (readonly [
  names: readonly string[],
  load: () => Promise<(program: Command) => void>,
])[]

/**
 * Adds the command that `args` name after any of the program's `options`. If they name none of the table, it adds all
 * commands, which the help and the suggestion for a mistyped name need.
 */
export async function addCommands(
  program: Command,
  table: CommandTable,
  args: readonly string[],
  options: readonly Option[] = [],
): Promise<void> {
  const name = commandName(args, options)
  const named = table.filter(([names]) => names.includes(name))
  for (const [, load] of named.length > 0 ? named : table) (await load())(program)
}

function commandName([first = '', ...rest]: readonly string[], options: readonly Option[]): string {
  const option = options.find(({ long }) => long === first.split('=')[0])
  if (option === undefined) return first
  return commandName(option.required && first === option.long ? rest.slice(1) : rest, options)
}
