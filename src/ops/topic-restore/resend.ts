/** `produce --resend`: appends the messages in a file of `site return` or `data export` that their topics lack. */
import { tmpdir } from 'node:os'
import { type Origin, parseExportedLine } from '../../backup/exported-message.ts'
import type { SavedMessage } from '../../backup/saved-topic.ts'
import { utf8, utf8Text } from '../../base/bytes.ts'
import { BrokerError } from '../../base/errors.ts'
import { MESSAGE_BODY_BYTES_MAX } from '../../base/limits.ts'
import type { Kv } from '../../base/ports.ts'
import type { StorageCalls } from '../../rpc/generated/storage-types.ts'
import { listBackupGroups } from '../clients/snapshot-client.ts'
import { withScratch } from '../backup/verify-backup.ts'
import { AdminClient, type CoverageListener } from '../clients/admin-client.ts'
import { openFailoverClient } from '../clients/connections.ts'
import { copyMissing } from './copy-missing.ts'
import { leaderOf } from './restore-topic.ts'
import { resuming } from './resuming.ts'
import { describe, queuesOf } from './target-topic.ts'
import { type Input, type OpenInput, readLines } from '../byte-input.ts'
import type { Operator } from '../operator.ts'

const LINE_BYTES_MAX = 4 * MESSAGE_BODY_BYTES_MAX

export interface ResendRequest {
  readonly path: string
  /** Default: all topics of the file. */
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
export type ResendCounts = Readonly<Record<'sent' | 'present' | 'expired' | 'undecided' | 'skipped', number>>

/** The lines of one topic in one broker group. Their keys in the scratch store start with `id`. */
interface Part extends Pick<Origin, 'group' | 'topic' | 'creation'> {
  readonly id: number
}

export function resend(request: ResendRequest, io: ResendIo): Promise<ResendCounts> {
  const { path, topic } = request
  return withScratch(tmpdir(), async (scratch) => {
    const { parts, undecided, skipped } = await sortByTopic(io.openInput(path), request, scratch)
    if (topic !== undefined && parts.length + undecided + skipped === 0)
      throw new BrokerError('BAD_REQUEST', `${path} has no message of topic "${topic}"`)
    return { ...(await sendParts(parts, scratch, request, io)), undecided, skipped }
  })
}

/** Checks the whole file before anything is sent. */
async function sortByTopic(
  input: Input,
  { topic: selected, skipsConsumed = false }: ResendRequest,
  scratch: Kv,
): Promise<{ readonly parts: readonly Part[]; readonly undecided: number; readonly skipped: number }> {
  const parts = new Map<string, Part>()
  let [number, undecided, skipped] = [0, 0, 0]
  for await (const lines of readLines(input, LINE_BYTES_MAX, 'text')) {
    for (const value of lines) {
      number++
      if (value.length === 0) continue
      const line = parseExportedLine(value.toString(), `line ${number} of ${input.name}`)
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
  return { parts: [...parts.values()], undecided, skipped }
}

async function sendParts(
  parts: readonly Part[],
  scratch: Kv,
  { addresses, createsTopics }: ResendRequest,
  io: ResendIo,
): Promise<Record<'sent' | 'present' | 'expired', number>> {
  const hasGroups = (await listBackupGroups(addresses)).length > 1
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

function lineKey({ id }: Part, number: number): Uint8Array {
  return utf8(`${id}/${String(number).padStart(16, '0')}`)
}
