/** The hint after an unknown command: the whole command line that the user probably meant. */
import type { Command, Option } from 'commander'
import { shellWord } from '../../base/text/shell-word.ts'
import { cliCommand, devCommand, serverCommand } from '../../ops/program-path.ts'
import { type CommandLine, splitCommandLine } from '../options/leading-options.ts'
import { CLI_GROUPS, type CommandGroups, namesIn, SERVER_GROUPS } from './command-groups.ts'
import { isCli } from './help-layout.ts'
import { byPhrase, byWords, type Meaning, type Outline } from './meant-command.ts'
import { CLI_PHRASES, MQADMIN_PHRASES, SERVER_PHRASES } from './synonyms.ts'

/** By short flag of mqadmin, the long flag here. Its name in capitals is the argument that may take the value instead. */
const MQADMIN_FLAGS: ReadonlyMap<string, string> = new Map([
  ['-n', '--namesrv'],
  ['-t', '--topic'],
  ['-g', '--group'],
  ['-i', '--id'],
  ['-k', '--key'],
  ['-p', '--body'],
  ['-u', '--user'],
])

/** `program` has all of its commands. Returns no lines rather than a far-fetched suggestion. */
export function commandHint(program: Command, line: CommandLine): string[] {
  const words = [...line.path, ...line.rest]
  const own = outlineOf(program)
  const [cli, server] = isCli(program) ? [own, namesOnly(SERVER_GROUPS)] : [namesOnly(CLI_GROUPS), own]
  const mqadmin = byPhrase(MQADMIN_PHRASES, words[0] === 'mqadmin' ? words.slice(1) : words, 1)
  const candidates: readonly (readonly [Outline, Meaning | undefined])[] = [
    [cli, mqadmin && fromMqadmin(program, mqadmin)],
    [cli, words[0] === 'mqadmin' ? byWords(cli, words.slice(1), false) : undefined],
    [cli, byPhrase(CLI_PHRASES, words, 2)],
    [server, byPhrase(SERVER_PHRASES, words, 2)],
    [own, byWords(own, words, false)],
    [cli, byPhrase(CLI_PHRASES, words, 1)],
    [server, byPhrase(SERVER_PHRASES, words, 1)],
    // Below a command of this program, the other program has nothing to offer.
    ...(line.path.length > 0 ? [] : [cli, server]).map(
      (root) => [root, byWords(root, words, false)] as const,
    ),
    [own, byWords(own, words, true)],
  ]
  const [root, meaning] = candidates.find(([, found]) => found !== undefined) ?? []
  if (meaning === undefined) {
    const names = line.command.commands.map((command) => command.name())
    return line.path.length === 0 ? [] : [`The commands of ${line.path.join(' ')} are: ${names.join(', ')}.`]
  }
  const isOwn = root === own || meaning.path[0] === '--version'
  const args = isOwn ? completed(program, meaning) : [...meaning.path, ...meaning.rest]
  const end = args.includes('--') ? args.indexOf('--') : args.length
  const isForCli = isOwn ? isCli(program) : root === cli
  const options = line.options.filter((option) => isForCli || option === '--json')
  const text = commandText(isForCli, args.toSpliced(end, 0, ...options))
  const other =
    root === cli ? 'dledger-cli, which works with a running cluster' : 'dledger, which runs the servers'
  return [isOwn ? 'Did you mean:' : `That is a task of ${other}:`, `  ${text}`]
}

function outlineOf(command: Command): Outline {
  return { name: command.name(), children: command.commands.map(outlineOf) }
}

function namesOnly(groups: CommandGroups): Outline {
  return { name: '', children: namesIn(groups).map((name) => ({ name })) }
}

function commandText(isForCli: boolean, args: readonly string[]): string {
  const words = args.map((arg) =>
    arg.replace(/^(--[\w-]+=)?(.*)$/s, (_, flag = '', value) => flag + shellWord(value)),
  )
  if (!isForCli && args[0] === 'dev') return devCommand(words.slice(1).join(' '))
  return [isForCli ? cliCommand() : serverCommand(), ...words].join(' ')
}

/** Adds placeholders for what the command requires. Without a name to describe, the list is the closest command. */
function completed(program: Command, { path, rest }: Meaning): string[] {
  const { command, ...line } = splitCommandLine(program, [...path, ...rest])
  if (command === program) return [...path]
  if (command.commands.length > 0) return [...line.path, '--help']
  const typed = [...line.options, ...line.rest]
  if (typed.includes('--help') || typed.includes('-h')) return [...line.path, ...typed]
  const operands = operandIndexes(command, typed)
  const { registeredArguments } = command
  // The other tool takes other arguments, as `nats consumer info STREAM CONSUMER` does.
  const isExcess =
    operands.length > registeredArguments.length && registeredArguments.at(-1)?.variadic !== true
  const args = typed.filter((_, at) => !isExcess || !operands.includes(at))
  const missing = registeredArguments
    .slice(isExcess ? 0 : operands.length)
    .filter(({ required }) => required)
    .map((argument) => argument.name())
  const hasList = command.parent?.commands.some((sibling) => sibling.name() === 'list') === true
  if (operands.length === 0 && hasList && command.name() === 'describe')
    return [...line.path.slice(0, -1), 'list', ...args]
  const options = command.options
    .filter((option) => option.mandatory && !args.some((arg) => names(arg.split('=')[0], option)))
    .flatMap(({ long = '', flags }) => [long, /<(\w+)/.exec(flags)?.[1] ?? 'VALUE'])
  return [...line.path, ...args, ...missing, ...options]
}

/** An unknown flag is assumed to take a value. */
function operandIndexes(command: Command, args: readonly string[]): number[] {
  const end = args.includes('--') ? args.indexOf('--') : args.length
  const takesValue = (flag: string = ''): boolean =>
    /^-[\w-]+$/.test(flag) && (command.options.find((option) => names(flag, option))?.required ?? true)
  return args.flatMap((arg, at) =>
    at > end || (!arg.startsWith('-') && !takesValue(args[at - 1])) ? at : [],
  )
}

function names(arg: string | undefined, { short, long }: Option): boolean {
  return arg !== undefined && (arg === short || arg === long)
}

/** Keeps only the values that have a place in the command, because mqadmin's other flags mean something else here. */
function fromMqadmin(program: Command, { path, rest }: Meaning): Meaning {
  if (!isCli(program)) return { path, rest: ['--help'] }
  const { command } = splitCommandLine(program, path)
  const values = new Map(rest.map((arg, at) => [MQADMIN_FLAGS.get(arg) ?? arg, rest[at + 1]]))
  const operands = command.registeredArguments.flatMap((argument) => {
    const name = argument.name() === 'NAME' ? (path[0] ?? '') : argument.name().toLowerCase()
    return values.get(`--${name}`) ?? (argument.required || name === 'topic' ? argument.name() : [])
  })
  const options = [...MQADMIN_FLAGS.values()].flatMap((flag) => {
    const value = values.get(flag)
    return value !== undefined && command.options.some(({ long }) => long === flag) ? [flag, value] : []
  })
  return { path, rest: [...operands, ...options] }
}
