/** `context`: names clusters, and selects the one that commands use by default. */
import { existsSync } from 'node:fs'
import { resolve } from 'node:path'
import type { Command } from 'commander'
import { BrokerError } from '../../base/errors.ts'
import { UsageError } from '../../ops/exit-codes.ts'
import { parseAddresses } from '../../ops/clients/endpoints.ts'
import { note, say } from '../output/terminal.ts'
import { type Column, tableText } from '../output/text-table.ts'
import { cliCommand } from '../../ops/program-path.ts'
import { type Context, contextNamed, type Contexts, readContexts, writeContexts } from './contexts-file.ts'
import { contextsPath, overrideNotice, settingsOf } from './select-context.ts'

const EXAMPLES = `Examples:
  dledger-cli context set prod conf                a profile, or the directory of init
  dledger-cli context set test vm1:8081,vm2:8081   a cluster without access control
  dledger-cli context use test                     make it the default
  dledger-cli status --context prod                use another one for this command
`

interface Options {
  readonly json?: true
}

/** Adds the command. */
export function addContextCommand(program: Command): void {
  const context = program
    .command('context')
    .description('name clusters and switch between them')
    .addHelpText('before', EXAMPLES)
  const verb = (usage: string, description: string): Command =>
    context.command(usage).description(description).option('--json', 'print the contexts as JSON')
  verb('set <NAME> <PATH>', 'name a profile, the directory of init, or a list of HOST:PORT').action(set)
  verb('list', 'list the contexts').action(list)
  verb('use <NAME>', 'select the current context').action((name: string, options: Options) => {
    const stored = read()
    save({ ...stored, current: contextNamed(stored, name).name }, options, `The current context is ${name}.`)
  })
  verb('current', 'print the name of the current context').action((options: Options) => {
    const stored = read()
    if (stored.current === null)
      throw new BrokerError('BAD_REQUEST', 'no context is current; select one with "context use"')
    show(stored, options, stored.current)
  })
  verb('unset', 'select no context').action((options: Options) =>
    save({ ...read(), current: null }, options, 'No context is current.'),
  )
  verb('delete <NAME>', 'delete a context, but not its profile').action(remove)
}

async function set(name: string, target: string, options: Options): Promise<void> {
  if (!/^[\p{L}\d][\p{L}\d_.@-]*$/u.test(name))
    throw new UsageError('a context name has letters, digits and "_.@-", and starts with a letter or a digit')
  const isAddresses = !existsSync(target) && /:\d/.test(target)
  const context: Context = isAddresses
    ? { name, endpoints: parseAddresses(target).join(',') }
    : { name, profile: resolve(target) }
  const { endpoints } = await settingsOf(context, {}, {})
  const stored = read()
  const contexts = [...stored.contexts.filter((one) => one.name !== name), context].sort((one, other) =>
    one.name.localeCompare(other.name),
  )
  const hint = stored.current === name ? '' : ` To make it the default: ${cliCommand()} context use ${name}`
  save({ ...stored, contexts }, options, `Context ${name} is the cluster at ${endpoints}.${hint}`)
}

function list(options: Options): void {
  const stored = read()
  const columns: Column<Context>[] = [
    { head: 'CURRENT', worth: 9, cell: ({ name }) => (name === stored.current ? '*' : '') },
    { head: 'NAME', worth: 9, cell: ({ name }) => name },
    { head: 'CLUSTER', worth: 9, cell: (one) => ('profile' in one ? one.profile : one.endpoints) },
  ]
  const empty = `There are no contexts. To add one: ${cliCommand()} context set NAME PATH`
  show(stored, options, stored.contexts.length === 0 ? empty : tableText(columns, stored.contexts))
}

function remove(name: string, options: Options): void {
  const stored = read()
  const deleted = contextNamed(stored, name)
  const contexts = stored.contexts.filter((one) => one !== deleted)
  save(
    {
      ...stored,
      contexts,
      current: stored.current?.trim().normalize() === deleted.name.normalize() ? null : stored.current,
    },
    options,
    `Deleted context ${name}.`,
  )
}

function read(): Contexts {
  return readContexts(contextsPath(process.env))
}

function save(contexts: Contexts, options: Options, text: string): void {
  writeContexts(contextsPath(process.env), contexts)
  show(contexts, options, text)
}

function show({ current, contexts }: Contexts, { json }: Options, text: string): void {
  say(json === true ? JSON.stringify({ current, contexts }) : text)
  const notice = current === null ? undefined : overrideNotice(current, process.env, process.cwd())
  if (notice !== undefined) note(notice)
}
