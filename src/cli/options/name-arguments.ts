/** Lets every command take and show the display names of topics and consumer groups. Its action sees stored names. */
import type { Command } from 'commander'
import { displayName, storedName } from '../../base/text/display-names.ts'
import { MQADMIN_COMMANDS } from '../classic/mqadmin-names.ts'
import { showDisplayNames, writeText } from '../output/terminal.ts'

/** These commands print data of clients, which must stay exact, so they call `displayName` for each name themselves. */
const PRINTS_CLIENT_DATA: ReadonlySet<string> = new Set(
  'amqp client consume dlq message mqtt trace transaction'.split(' '),
)
/** These commands print the names of Apache RocketMQ or of ledgers, or a script. */
const PRINTS_STORED_NAMES: ReadonlySet<string> = new Set([
  'completion',
  'import',
  'ledger',
  'migrate',
  ...MQADMIN_COMMANDS,
])

/** Call it after parsing, and before the action of `command`. */
export function resolveNames(command: Command): void {
  let top = command
  while (top.parent?.parent) top = top.parent
  const noun = top.name()
  const args: unknown[] = command.processedArgs
  const takesOnlyNames = noun === 'topic' || noun === 'group' || (noun === 'quota' && args[0] === 'topic')
  for (const [at, argument] of command.registeredArguments.entries()) {
    // The groups of `cluster` are broker groups.
    const isName = argument.name() === 'TOPIC' || (argument.name() === 'GROUP' && noun !== 'cluster')
    if (takesOnlyNames || isName) args[at] = resolved(args[at])
  }
  for (const option of command.options) {
    const key = option.attributeName()
    const value: unknown = command.getOptionValue(key)
    const isName = ['topic', 'group', 'unfinishedBy'].includes(key) || option.flags.endsWith('<TOPIC>')
    if (isName && value !== undefined) command.setOptionValue(key, resolved(value))
  }
  if (command.getOptionValue('json') !== true && !PRINTS_STORED_NAMES.has(noun))
    showDisplayNames(PRINTS_CLIENT_DATA.has(noun) ? 'notes' : 'all')
}

/** Prints the stored name of a new topic or consumer group, if it differs from the display name. */
export function noteStoredName(name: string): void {
  if (displayName(name) !== name) writeText(process.stderr, `RocketMQ clients must use the name ${name}.\n`)
}

function resolved(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(resolved)
  return typeof value === 'string' ? storedName(value) : value
}
