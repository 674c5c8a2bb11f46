/** `produce --resend`: appends the lines of a file of `site return` or `data export` that their topics and ledgers lack. */
import { tmpdir } from 'node:os'
import { type EntryOrigin, type ExportedEntry, entryOfLine } from '../../backup/exported-entry.ts'
import { type Origin, parseAnyLine, parseExportedLine } from '../../backup/exported-message.ts'
import type { SavedMessage } from '../../backup/saved-topic.ts'
import { utf8, utf8Text } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import { MESSAGE_BODY_BYTES_MAX } from '../../base/limits.ts'
import type { Kv } from '../../base/ports.ts'
import type { LedgerCalls } from '../../rpc/generated/ledger-types.ts'
import type { StorageCalls } from '../../rpc/generated/storage-types.ts'
import { listBackupGroups } from '../clients/snapshot-client.ts'
import { withScratch } from '../backup/verify-backup.ts'
import { AdminClient, type CoverageListener } from '../clients/admin-client.ts'
import { openFailoverClient } from '../clients/connections.ts'
import { type AppendCounts, appendMissing } from './append-missing.ts'
import { copyMissing } from './copy-missing.ts'
import { leaderOf } from './restore-topic.ts'
import { resuming } from './resuming.ts'
import { describe, queuesOf } from './target-topic.ts'
import { type Input, type OpenInput, readLines } from '../byte-input.ts'
import type { Operator } from '../operator.ts'

const LINE_BYTES_MAX = 4 * MESSAGE_BODY_BYTES_MAX

export interface ResendRequest {
  readonly path: string
  /** Default: all topics and ledgers of the file. */
  readonly topic: string | undefined
  readonly addresses: readonly string[]
  readonly createsTopics: boolean
  /** Leaves out the messages that `data export` marked as consumed. */
  readonly skipsConsumed?: boolean
}

export interface ResendIo extends Pick<Operator, 'note' | 'startProgress'> {
  readonly openInput: OpenInput
  readonly onCoverage: CoverageListener
}

/** `undecided` counts the open transactions, and `skipped` the consumed messages, that are left out. */
export interface ResendCounts
  extends Readonly<Record<'sent' | 'present' | 'expired' | 'undecided' | 'skipped', number>> {
  /** Only for a file with ledger entries. */
  readonly ledgerEntries?: AppendCounts
}

/** The lines of one topic in one broker group. Their keys in the scratch store start with `id`. */
interface Part extends Pick<Origin, 'group' | 'topic' | 'creation'> {
  readonly id: number
}

/** The lines of one ledger, whose name is unique in a cluster. `common` is the earliest of the lines. */
interface LedgerPart extends Pick<EntryOrigin, 'group' | 'ledger' | 'common' | 'retention'> {
  readonly id: string
}

interface Sorted extends Pick<ResendCounts, 'undecided' | 'skipped'> {
  readonly parts: readonly Part[]
  readonly ledgers: readonly LedgerPart[]
}

export function resend(request: ResendRequest, io: ResendIo): Promise<ResendCounts> {
  const { path, topic } = request
  return withScratch(tmpdir(), async (scratch) => {
    const { parts, ledgers, undecided, skipped } = await sortByTopic(io.openInput(path), request, scratch)
    if (topic !== undefined && parts.length + undecided + skipped === 0)
      throw new BrokerError('BAD_REQUEST', `${path} has no message of topic "${topic}"`)
    const hasGroups = (await listBackupGroups(request.addresses)).length > 1
    const counts = { ...(await sendParts(parts, scratch, { ...request, hasGroups }, io)), undecided, skipped }
    if (ledgers.length === 0) return counts
    return { ...counts, ledgerEntries: await appendParts(ledgers, scratch, { ...request, hasGroups }, io) }
  })
}

/** Checks the whole file before anything is sent. */
async function sortByTopic(
  input: Input,
  { topic: selected, skipsConsumed = false }: ResendRequest,
  scratch: Kv,
): Promise<Sorted> {
  const parts = new Map<string, Part>()
  const ledgers = new Map<string, LedgerPart>()
  let [number, undecided, skipped] = [0, 0, 0]
  for await (const lines of readLines(input, LINE_BYTES_MAX, 'text')) {
    for (const value of lines) {
      number++
      if (value.length === 0) continue
      const line = parseAnyLine(value.toString(), `line ${number} of ${input.name}`)
      if ('ledger' in line) {
        if (selected === undefined)
          await scratch.batch([{ key: lineKey(addToLedger(ledgers, line), number), value }])
        continue
      }
      const { group, topic, creation } = line
      if (topic !== (selected ?? topic)) continue
      if (line.undecided) {
        undecided++
        continue
      }
      if (skipsConsumed && line.consumed === true) {
        skipped++
        continue
      }
      const part = parts.get(`${group}/${topic}`) ?? { group, topic, creation, id: parts.size }
      parts.set(`${group}/${topic}`, part)
      await scratch.batch([{ key: lineKey(part, number), value }])
    }
  }
  return { parts: [...parts.values()], ledgers: [...ledgers.values()], undecided, skipped }
}

function addToLedger(
  ledgers: Map<string, LedgerPart>,
  { group, ledger, common, retention }: EntryOrigin,
): LedgerPart {
  const known = ledgers.get(ledger) ?? { group, ledger, common, retention, id: `ledger-${ledgers.size}` }
  const part = common.index < known.common.index ? { ...known, common } : known
  ledgers.set(ledger, part)
  return part
}

async function appendParts(
  parts: readonly LedgerPart[],
  scratch: Kv,
  { addresses, createsTopics, hasGroups }: ResendRequest & { readonly hasGroups: boolean },
  io: ResendIo,
): Promise<AppendCounts> {
  using client = openFailoverClient<LedgerCalls>(addresses, 'dledger.v1.Ledger')
  using progress = io.startProgress()
  const total = { appended: 0, present: 0 }
  for (const part of parts) {
    progress.update(`Ledger ${part.ledger}`)
    const creation = createsTopics ? { brokerGroup: hasGroups ? part.group : undefined } : undefined
    const { appended, present } = await resuming(
      (onStored) =>
        appendMissing(() => entriesOf(part, scratch), { ...part, client, scratch, creation, onStored }),
      io,
    )
    total.appended += appended
    total.present += present
  }
  return total
}

async function sendParts(
  parts: readonly Part[],
  scratch: Kv,
  { addresses, createsTopics, hasGroups }: ResendRequest & { readonly hasGroups: boolean },
  io: ResendIo,
): Promise<Record<'sent' | 'present' | 'expired', number>> {
  using admin = new AdminClient(addresses, io.onCoverage)
  using storage = openFailoverClient<StorageCalls>(addresses, 'dledger.v1.Storage')
  using progress = io.startProgress()
  const total = { sent: 0, present: 0, expired: 0 }
  for (const part of parts) {
    const { group, topic: name } = part
    const place = { name, brokerGroups: hasGroups ? [group] : [] }
    const { destination, ...creation } = part.creation
    if (createsTopics && (await describe(admin, place)) === undefined)
      await admin.call('CreateTopic', { ...place, ...creation, ...(destination > 0 && { destination }) })
    const topic = await describe(admin, place)
    if (topic === undefined)
      throw new BrokerError(
        'BAD_REQUEST',
        `broker group ${group} has no topic "${name}": repeat the command with --create, or without the lines of that topic`,
      )
    const { restored, present, expired } = await resuming(
      (onStored) =>
        copyMissing(messagesOf(part, scratch), {
          name,
          leader: leaderOf(storage, place.brokerGroups, onStored),
          target: queuesOf(topic),
          scratch,
          savedAtMs: Date.now(),
          dryRun: false,
          onProgress: (text) => progress.update(`Topic ${name}: ${text}`),
        }),
      io,
    )
    total.sent += restored
    total.present += present
    total.expired += expired
  }
  return total
}

async function* messagesOf(part: Part, scratch: Kv): AsyncGenerator<SavedMessage> {
  for await (const rows of scratch.scan(lineKey(part, 0), lineKey(part, Number.MAX_SAFE_INTEGER)))
    for (const [, line] of rows) yield parseExportedLine(utf8Text(line), 'a line of the temporary copy')
}

async function* entriesOf(part: LedgerPart, scratch: Kv): AsyncGenerator<ExportedEntry> {
  for await (const rows of scratch.scan(lineKey(part, 0), lineKey(part, Number.MAX_SAFE_INTEGER)))
    for (const [, line] of rows) yield entryOfLine(JSON.parse(utf8Text(line)))
}

function lineKey({ id }: Part | LedgerPart, number: number): Uint8Array {
  return utf8(`${id}/${String(number).padStart(16, '0')}`)
}
