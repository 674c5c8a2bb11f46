/** Loads only the command that a command line names, so that no process pays for the code of the others. */
import type { Command } from 'commander'
import { splitLeadingOptions } from './options/leading-options.ts'

/** Each module of commands, in the order of the reference, with the commands that run without the other modules. */
export type CommandTable = readonly (readonly [
  names: readonly string[],
  load: () => Promise<(program: Command) => void>,
])[]

/**
 * Adds the command that `args` name after any leading options. If they name none of the table, it adds all
 * commands, which the help and the suggestion for a mistyped name need.
 */
export async function addCommands(
  program: Command,
  table: CommandTable,
  args: readonly string[],
): Promise<void> {
  const [, [name = '']] = splitLeadingOptions(args)
  const named = table.filter(([names]) => names.includes(name))
  for (const [, load] of named.length > 0 ? named : table) (await load())(program)
}
