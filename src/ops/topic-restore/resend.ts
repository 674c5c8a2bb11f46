/** `produce --resend`: appends the lines of a file of `site return` or `data export` that their topics and ledgers lack. */
import { tmpdir } from 'node:os'
import { type EntryOrigin, type ExportedEntry, entryOfLine } from '../../backup/exported-entry.ts'
import { type Origin, parseAnyLine, parseExportedLine } from '../../backup/exported-message.ts'
import { utf8, utf8Text } from '../../base/bytes.ts'
import type { GroupDirectory } from '../../base/cluster/broker-groups.ts'
import { BrokerError } from '../../base/errors.ts'
import { MESSAGE_BODY_BYTES_MAX } from '../../base/limits.ts'
import type { Kv } from '../../base/ports.ts'
import { unless } from '../../base/tasks/unless.ts'
import { DEAD_LETTER_PREFIX, isDeadLetterTopic, retryTopicName } from '../../broker/api/catalog.ts'
import { topicOf } from '../../broker/api/messages.ts'
import { knownGroup } from '../../cluster/growth/survey.ts'
import { parseJson } from '../../config/json-reader.ts'
import type { LedgerCalls } from '../../rpc/generated/ledger-types.ts'
import type { StorageCalls } from '../../rpc/generated/storage-types.ts'
import { withScratch } from '../backup/verify-backup.ts'
import { AdminClient, type CoverageListener } from '../clients/admin-client.ts'
import { callCluster } from '../clients/cluster-client.ts'
import { openFailoverClient } from '../clients/connections.ts'
import { readJsonRecords } from '../json-records.ts'
import { type AppendCounts, appendMissing } from './append-missing.ts'
import { copyMissingAmong, type Shard } from './copy-missing.ts'
import { type Holder, type RoutedMessage, routeAmong } from './resend-route.ts'
import { leaderOf } from './restore-topic.ts'
import { resuming } from './resuming.ts'
import { queuesOf } from './target-topic.ts'
import { type Input, type OpenInput } from '../byte-input.ts'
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

type Groups = GroupDirectory['groups']

/** The lines of one topic. Their keys in the scratch store start with `id`. */
interface Part extends Pick<Origin, 'topic'> {
  readonly id: number
  /** For each broker group that the lines name. */
  readonly creations: Map<string, Origin['creation']>
  /** The topics into which a redrive moves these dead letters. */
  readonly retryTopics: Set<string>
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
    const groups = await listGroups(request.addresses)
    const counts = { ...(await sendParts(parts, scratch, { ...request, groups }, io)), undecided, skipped }
    if (ledgers.length === 0) return counts
    return { ...counts, ledgerEntries: await appendParts(ledgers, scratch, { ...request, groups }, io) }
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
  for await (const { text, firstLine } of readJsonRecords(input, LINE_BYTES_MAX)) {
    number++
    const value = utf8(text)
    const line = parseAnyLine(text, `line ${firstLine} of ${input.name}`, firstLine)
    if ('ledger' in line) {
      if (selected === undefined)
        await scratch.batch([{ key: lineKey(addToLedger(ledgers, line), number), value }])
      continue
    }
    if (line.topic !== (selected ?? line.topic)) continue
    if (line.undecided) {
      undecided++
      continue
    }
    if (skipsConsumed && line.consumed === true) {
      skipped++
      continue
    }
    await scratch.batch([{ key: lineKey(addToTopic(parts, line), number), value }])
  }
  return { parts: [...parts.values()], ledgers: [...ledgers.values()], undecided, skipped }
}

function addToTopic(
  parts: Map<string, Part>,
  { group, topic, creation, stored }: Origin & RoutedMessage,
): Part {
  const part: Part = parts.get(topic) ?? {
    topic,
    id: parts.size,
    creations: new Map(),
    retryTopics: new Set(),
  }
  parts.set(topic, part)
  if (!part.creations.has(group)) part.creations.set(group, creation)
  if (isDeadLetterTopic(topic))
    part.retryTopics.add(retryTopicName(topic.slice(DEAD_LETTER_PREFIX.length), topicOf(stored) ?? ''))
  return part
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
  { addresses, createsTopics, groups }: ResendRequest & { readonly groups: Groups },
  io: ResendIo,
): Promise<AppendCounts> {
  using client = openFailoverClient<LedgerCalls>(addresses, 'dledger.v1.Ledger')
  using progress = io.startProgress()
  const total = { appended: 0, present: 0 }
  for (const part of parts) {
    progress.update(`Ledger ${part.ledger}`)
    const [brokerGroup] = scopeOf(activeInsteadOf(part.group, groups), groups)
    const creation = createsTopics ? { brokerGroup } : undefined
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
  { addresses, createsTopics, groups }: ResendRequest & { readonly groups: Groups },
  io: ResendIo,
): Promise<Record<'sent' | 'present' | 'expired', number>> {
  using admin = new AdminClient(addresses, io.onCoverage)
  using storage = openFailoverClient<StorageCalls>(addresses, 'dledger.v1.Storage')
  using progress = io.startProgress()
  const total = { sent: 0, present: 0, expired: 0 }
  for (const part of parts) {
    const name = part.topic
    if (createsTopics) await createMissing(admin, part, groups)
    const { restored, present, expired } = await resuming(async (onStored) => {
      // An earlier run may have chosen other groups, so every holder is read.
      const shardsOf = async (topic: string): Promise<(Holder & Shard & { name: string })[]> =>
        (await holdersOf(admin, topic, groups)).map((holder) => ({
          ...holder,
          name: topic,
          leader: leaderOf(storage, scopeOf(holder.group, groups), onStored),
        }))
      const shards = await shardsOf(name)
      return copyMissingAmong(messagesOf(part, scratch), {
        name,
        shards,
        otherTopics: (await Promise.all([...part.retryTopics].map(shardsOf))).flat(),
        route: routeAmong(name, shards),
        scratch,
        savedAtMs: Date.now(),
        dryRun: false,
        onProgress: (text) => progress.update(`Topic ${name}: ${text}`),
      })
    }, io)
    total.sent += restored
    total.present += present
    total.expired += expired
  }
  return total
}

async function listGroups(addresses: readonly string[]): Promise<Groups> {
  const { groups } = await callCluster({ addresses }, 'List', {})
  return new Map(groups.flatMap(({ group }) => (group === null ? [] : [[group.name, knownGroup(group)]])))
}

/** The value of `brokerGroups` that selects the group. */
function scopeOf(group: string, groups: Groups): string[] {
  return groups.size > 1 ? [group] : []
}

/** The group itself if it is active, and otherwise the first one that is. */
function activeInsteadOf(group: string, groups: Groups): string {
  return [group, ...groups.keys()].find((name) => groups.get(name)?.state === 'active') ?? group
}

/** Creates the topic in the active groups of its lines. Another group gets it only if no active group would have it. */
async function createMissing(admin: AdminClient, { topic, creations }: Part, groups: Groups): Promise<void> {
  const isActive = (group: string): boolean => groups.get(group)?.state === 'active'
  const activeFirst = [...creations].sort(([a], [b]) => Number(isActive(b)) - Number(isActive(a)))
  for (const [group, { destination, ...creation }] of activeFirst) {
    const holders = await holdersOf(admin, topic, groups)
    if (holders.some((one) => one.isActive && (one.group === group || !isActive(group)))) continue
    const place = { name: topic, brokerGroups: scopeOf(activeInsteadOf(group, groups), groups) }
    await admin.call('CreateTopic', { ...place, ...creation, ...(destination > 0 && { destination }) })
  }
}

/** Throws if a group does not answer, because that group may have the messages. */
async function holdersOf(
  admin: AdminClient,
  name: string,
  groups: Groups,
): Promise<(Holder & Pick<Shard, 'target'>)[]> {
  const holders = [...groups].map(async ([group, { state }]) => {
    const place = { name, brokerGroups: scopeOf(group, groups) }
    const { summary, placement } =
      (await unless(['TOPIC_NOT_FOUND'], admin.call('DescribeTopic', place))) ?? {}
    return summary ? [{ group, isActive: state === 'active', placement, target: queuesOf(summary) }] : []
  })
  return (await Promise.all(holders)).flat()
}

async function* messagesOf(part: Part, scratch: Kv): AsyncGenerator<RoutedMessage> {
  for await (const rows of scratch.scan(lineKey(part, 0), lineKey(part, Number.MAX_SAFE_INTEGER)))
    for (const [, line] of rows) yield parseExportedLine(utf8Text(line), 'a line of the temporary copy')
}

async function* entriesOf(part: LedgerPart, scratch: Kv): AsyncGenerator<ExportedEntry> {
  for await (const rows of scratch.scan(lineKey(part, 0), lineKey(part, Number.MAX_SAFE_INTEGER)))
    for (const [, line] of rows) yield entryOfLine(parseJson(utf8Text(line)))
}

function lineKey({ id }: Part | LedgerPart, number: number): Uint8Array {
  return utf8(`${id}/${String(number).padStart(16, '0')}`)
}
