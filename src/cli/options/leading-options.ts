/** Lets `--json` and the options for connecting precede a command. They are moved behind it, so that it parses them as its own. */
import type { Command } from 'commander'

/** The long flags that choose a cluster and secure the connection. All but `--tls` take a value. */
export const CONNECTION_FLAGS: readonly string[] =
  '--endpoints --endpoint --namesrv --broker-group --broker-groups --timeout --context --profile --tls --ca --cert --key-file'.split(
    ' ',
  )

export interface CommandLine {
  /** The last command that the line names. It has subcommands if the line is incomplete or mistyped. */
  readonly command: Command
  /** The words that name `command`. */
  readonly path: readonly string[]
  /** The options before and between those words. */
  readonly options: readonly string[]
  readonly rest: readonly string[]
}

export function splitCommandLine(command: Command, args: readonly string[]): CommandLine {
  const [options, rest] = command.commands.length === 0 ? [[], args] : splitLeadingOptions(args)
  const [word = ''] = rest
  const child = command.commands.find((one) => [one.name(), ...one.aliases()].includes(word))
  if (child === undefined) return { command, path: [], options, rest }
  const line = splitCommandLine(child, rest.slice(1))
  return { ...line, path: [word, ...line.path], options: [...options, ...line.options] }
}

/** The options at the start of `args`, and the other arguments. */
export function splitLeadingOptions(args: readonly string[]): [options: string[], rest: readonly string[]] {
  // After some commands, `-n` is a count.
  const first = (args[0] ?? '').replace(/^-n$/, '--namesrv').replace(/^-n(?=.)/, '--namesrv=')
  const [flag = ''] = first.startsWith('-e') ? ['-e'] : first.split('=')
  if (!['-e', '--json', ...CONNECTION_FLAGS].includes(flag)) return [[], args]
  const count = first === flag && flag !== '--json' && flag !== '--tls' ? 2 : 1
  const [options, rest] = splitLeadingOptions(args.slice(count))
  return [[first, ...args.slice(1, count), ...options], rest]
}
