/** Prepares a program for a command line that asks for help or names no command. Other command lines never load this. */
import type { Command } from 'commander'
import { type CommandLine, splitCommandLine } from '../options/leading-options.ts'
import { commandHint } from './command-hint.ts'
import { layOutHelp } from './help-layout.ts'

/** Returns the arguments to parse. `loadAll` returns the program with all of its commands. */
export async function guide(
  program: Command,
  args: readonly string[],
  loadAll: () => Promise<Command>,
): Promise<readonly string[]> {
  layOutHelp(program)
  const typed = splitCommandLine(program, args)
  const line = typed.command.commands.length > 0 ? withoutHelpCommand(program, typed) : typed
  const { command, path, options, rest } = line
  const [word, ...others] = rest
  if (command.commands.length === 0) return [...path, ...options, ...rest]
  if (word === undefined) return path
  if (word === '--') return args
  if (!word.startsWith('-') && word !== 'help') {
    const hint = commandHint(command === program ? program : await loadAll(), line)
    command.on('command:*', () => command.error([`error: unknown command '${word}'`, ...hint].join('\n')))
  }
  // The error must name the unknown word, not an option before it.
  return [...path, word, ...options, ...others]
}

/** Reads `help topic create` as `topic create --help`. Commander's own `help` takes only one word. */
function withoutHelpCommand(program: Command, typed: CommandLine): CommandLine {
  const [word, subject = '-'] = typed.rest
  if (word !== 'help' || subject.startsWith('-')) return typed
  const line = splitCommandLine(program, [...typed.path, ...typed.rest.slice(1)])
  return line.command === typed.command ? line : { ...line, rest: ['--help'] }
}
