/** `ledger create|list|status|trim|delete`; appending and reading are in `ledger-entries-command.ts`. */
import { type Command, Option } from 'commander'
import { LEDGER_BYTES_MAX, LEDGER_ENTRIES_MAX } from '../../base/limits.ts'
import { openFailoverClient } from '../../ops/clients/connections.ts'
import { WhenFull } from '../../rpc/generated/dledger-enums.ts'
import type { LedgerCalls, LedgerStatus } from '../../rpc/generated/ledger-types.ts'
import { callerOf } from '../clients/service-calls.ts'
import { type ConfirmOptions, confirmOnTerminal } from '../input/confirmation.ts'
import { type CommonOptions, endpointsOf, withCommonOptions } from '../options/cli-options.ts'
import { addEntriesCommands } from './ledger-entries-command.ts'
import { durationMs } from '../options/duration-option.ts'
import { sizeBytes } from '../options/size-option.ts'
import { whole } from '../options/whole-option.ts'
import { say, terminalWidth } from '../output/terminal.ts'
import { tableText } from '../output/text-table.ts'
import { cliCommand } from '../../ops/program-path.ts'

const EXAMPLES = `Examples:
  npm run cli -- ledger create events                          keep up to 1 GiB, then reject appends
  npm run cli -- ledger create audit --bytes 10GiB --age 30d   delete entries after 30 days
  npm run cli -- ledger create recent --entries 1000 --drop-oldest
  npm run cli -- ledger append events "first" "second"
  npm run cli -- ledger read events --from 1
  npm run cli -- ledger tail events
`
/** The timeout of a call to one member, long enough to outlast an election. */
const CALL_MS = 15_000
const call = callerOf<LedgerCalls>('dledger.v1.Ledger', CALL_MS)
const BYTE_UNITS = { KiB: 1024, MiB: 1024 ** 2, GiB: 1024 ** 3, TiB: 1024 ** 4 } as const

interface GroupOptions extends CommonOptions {
  readonly brokerGroup?: string
}

interface CreateOptions extends GroupOptions {
  readonly entries: number
  readonly bytes: number
  readonly age: number
  readonly dropOldest?: true
}

/** Adds the command with its verbs. */
export function addLedgerCommand(program: Command): void {
  const ledger = program
    .command('ledger')
    .description('manage, append to and read ledgers (general-purpose replicated logs)')
  ledger.addHelpText('before', EXAMPLES)
  withCommonOptions(ledger.command('create <NAME>'))
    .description('create a ledger')
    .addOption(
      new Option('--entries <N>', 'maximum number of entries')
        .argParser(whole(1, LEDGER_ENTRIES_MAX))
        .default(0, String(LEDGER_ENTRIES_MAX)),
    )
    .addOption(
      new Option('--bytes <SIZE>', 'maximum size, such as 10GiB')
        .argParser(sizeBytes(LEDGER_BYTES_MAX, '1TiB'))
        .default(0, '1GiB'),
    )
    .addOption(
      new Option('--age <TIME>', 'maximum age of entries, such as 12h or 30d')
        .argParser((text) => durationMs(text, 'give a time such as 90s, 30m, 12h or 30d.'))
        .default(0, 'no limit'),
    )
    .option('--drop-oldest', 'at a limit, delete the oldest entries instead of rejecting appends')
    .action(create)
  addEntriesCommands(ledger)
  withCommonOptions(ledger.command('list')).description('list ledgers').action(list)
  withCommonOptions(ledger.command('status <NAME>'))
    .description('show the retention and the first and last index of a ledger')
    .action(status)
  withCommonOptions(ledger.command('trim <NAME>'))
    .argument('<INDEX>', 'first index to keep', whole(1, Number.MAX_SAFE_INTEGER))
    .description('delete the entries before an index')
    .option('--yes', 'skip the confirmation on a terminal')
    .action(trim)
  withCommonOptions(ledger.command('delete <NAME>'))
    .description('delete a ledger')
    .option('--yes', 'skip the confirmation on a terminal')
    .action(remove)
}

async function create(name: string, options: CreateOptions): Promise<void> {
  const whenFull = options.dropOldest === true ? WhenFull.WHEN_FULL_DROP_OLDEST : WhenFull.WHEN_FULL_REFUSE
  const retention = { entriesMax: options.entries, bytesMax: options.bytes, ageMsMax: options.age, whenFull }
  using client = openFailoverClient<LedgerCalls>(endpointsOf(options).addresses, 'dledger.v1.Ledger')
  await client.call('CreateLedger', { name, retention, ...groupOf(options) }, { timeoutMs: CALL_MS })
  const made = await client.call('Status', { ledger: name }, { timeoutMs: CALL_MS })
  if (options.json === true) say(JSON.stringify(made))
  else say(`Created ledger ${name}${placeText(made)}: it keeps ${retentionText(made)}.`)
}

function groupOf({ brokerGroup }: GroupOptions): { brokerGroup?: string } {
  return brokerGroup === undefined ? {} : { brokerGroup }
}

function placeText({ brokerGroup }: LedgerStatus): string {
  return brokerGroup === undefined ? '' : ` in broker group ${brokerGroup}`
}

function retentionText({ retention }: LedgerStatus): string {
  if (retention === null) return 'an unknown number of entries'
  const parts = [`up to ${retention.entriesMax} entries`, sizeText(retention.bytesMax)]
  if (retention.ageMsMax > 0) parts.push(`${retention.ageMsMax / 1_000} s`)
  const full =
    retention.whenFull === WhenFull.WHEN_FULL_DROP_OLDEST ? 'then drops the oldest' : 'then rejects appends'
  return `${parts.join(', ')}, ${full}`
}

function sizeText(size: number): string {
  for (const unit of ['TiB', 'GiB', 'MiB', 'KiB'] as const) {
    if (size >= BYTE_UNITS[unit] && size % BYTE_UNITS[unit] === 0) return `${size / BYTE_UNITS[unit]} ${unit}`
  }
  return `${size} bytes`
}

async function list(options: GroupOptions): Promise<void> {
  const { ledgers } = await call(options, 'ListLedgers', groupOf(options))
  if (options.json === true) say(JSON.stringify({ ledgers }))
  else if (ledgers.length === 0)
    say(`There is no ledger yet. To create one: ${cliCommand()} ledger create NAME`)
  else say(ledgerTable([...ledgers].sort((a, b) => (a.name < b.name ? -1 : 1))))
}

function ledgerTable(ledgers: readonly LedgerStatus[]): string {
  const group = { head: 'BROKER GROUP', worth: 8, cell: (ledger: LedgerStatus) => ledger.brokerGroup ?? '' }
  return tableText(
    [
      { head: 'LEDGER', worth: 9, cell: (ledger) => ledger.name },
      ...(ledgers.some(({ brokerGroup }) => brokerGroup !== undefined) ? [group] : []),
      { head: 'FIRST', worth: 7, right: true, cell: (ledger) => String(ledger.firstIndex) },
      { head: 'LAST', worth: 8, right: true, cell: (ledger) => String(ledger.lastIndex) },
      { head: 'ENTRIES', worth: 6, right: true, cell: (ledger) => String(ledger.entries) },
      { head: 'BYTES', worth: 5, right: true, cell: (ledger) => String(ledger.bytes) },
      { head: 'KEEPS', worth: 2, cell: retentionText },
    ],
    ledgers,
    terminalWidth(),
  )
}

async function status(name: string, options: CommonOptions): Promise<void> {
  const ledger = await call(options, 'Status', { ledger: name })
  if (options.json === true) {
    say(JSON.stringify(ledger))
    return
  }
  const { firstIndex, lastIndex, entries, bytes: size, leaderId, term } = ledger
  const range = entries === 0 ? `none, the next is ${lastIndex + 1}` : `${firstIndex} to ${lastIndex}`
  say(`Ledger ${name}${placeText(ledger)}: ${entries} entries (${range}), ${size} bytes.`)
  say(`It keeps ${retentionText(ledger)}. Member ${leaderId} leads in term ${term}.`)
}

async function trim(
  name: string,
  firstIndex: number,
  options: CommonOptions & ConfirmOptions,
): Promise<void> {
  if (!(await confirmOnTerminal(options, `Trim ledger ${name}?`, () => preview(name, firstIndex, options))))
    return
  const trimmed = await call(options, 'Trim', { ledger: name, firstIndex })
  say(options.json === true ? JSON.stringify(trimmed) : `Ledger ${name} begins at ${trimmed.firstIndex}.`)
}

async function remove(name: string, options: CommonOptions & ConfirmOptions): Promise<void> {
  if (!(await confirmOnTerminal(options, `Delete ledger ${name}?`, () => preview(name, Infinity, options))))
    return
  await call(options, 'DeleteLedger', { name })
  say(options.json === true ? JSON.stringify({ deleted: name }) : `Deleted ledger ${name}.`)
}

/** The lines of the confirmation prompt, which count the entries before `end` that would be deleted. */
async function preview(name: string, end: number, options: CommonOptions): Promise<string[]> {
  const { firstIndex, entries } = await call(options, 'Status', { ledger: name })
  return [`Entries that will be deleted: ${Math.min(entries, Math.max(0, end - firstIndex))} of ${entries}.`]
}
