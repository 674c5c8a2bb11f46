/** Appends the exported entries that a running ledger lacks, in their order. The ledger itself is the only record of progress. */
import { createHash } from 'node:crypto'
import type { EntryOrigin, ExportedEntry } from '../../backup/exported-entry.ts'
import { BrokerError } from '../../base/errors.ts'
import { ENTRY_BYTES_TARGET, LEDGER_APPEND_ENTRIES_MAX } from '../../base/limits.ts'
import type { Kv } from '../../base/ports.ts'
import { WhenFull } from '../../rpc/generated/dledger-enums.ts'
import { ClusterLedger, LEDGER_CALL, type LedgerClient } from './cluster-ledger.ts'

export interface Appending extends Pick<EntryOrigin, 'ledger' | 'common' | 'retention'> {
  readonly client: LedgerClient
  readonly scratch: Kv
  /** Whether, and in which broker group, a missing ledger is created. */
  readonly creation: { readonly brokerGroup: string | undefined } | undefined
  readonly onStored: () => void
}

export type AppendCounts = Record<'appended' | 'present', number>

/** `saved` is read twice. Throws BAD_REQUEST for a missing ledger, and LIMIT_REACHED for a full one. */
export async function appendMissing(
  saved: () => AsyncIterable<ExportedEntry>,
  appending: Appending,
): Promise<AppendCounts> {
  const { ledger, client, onStored } = appending
  const running = await requireLedger(appending)
  const isMissing = await findMissing(saved(), running, appending)
  const counts = { appended: 0, present: 0 }
  const batch: ExportedEntry[] = []
  let [number, bytes] = [0, 0]
  const flush = async (): Promise<void> => {
    if (batch.length === 0) return
    const request = { ledger, entries: batch.map(({ body }) => body), idempotencyKey: keyOf(batch) }
    const { repeated } = await client.call('Append', request, LEDGER_CALL)
    counts[repeated ? 'present' : 'appended'] += batch.splice(0).length
    bytes = 0
    onStored()
  }
  for await (const entry of saved()) {
    if (isMissing[number++] !== true) {
      counts.present++
      continue
    }
    if (batch.length === LEDGER_APPEND_ENTRIES_MAX || bytes + entry.body.length > ENTRY_BYTES_TARGET)
      await flush()
    batch.push(entry)
    bytes += entry.body.length
  }
  await flush()
  return counts
}

async function requireLedger({
  ledger,
  retention,
  client,
  scratch,
  creation,
}: Appending): Promise<ClusterLedger> {
  const found = await ClusterLedger.find(ledger, client, scratch)
  if (found !== undefined) return found
  if (creation !== undefined) {
    const { dropOldest, ...limits } = retention
    const whenFull = dropOldest ? WhenFull.WHEN_FULL_DROP_OLDEST : WhenFull.WHEN_FULL_REFUSE
    await client.call(
      'CreateLedger',
      { name: ledger, retention: { ...limits, whenFull }, ...creation },
      LEDGER_CALL,
    )
  }
  const created = creation && (await ClusterLedger.find(ledger, client, scratch))
  if (created !== undefined) return created
  throw new BrokerError(
    'BAD_REQUEST',
    `the cluster has no ledger "${ledger}": repeat the command with --create, or without the lines of that ledger`,
  )
}

/** For each saved entry, whether it must be appended. Throws ILLEGAL_OPERATION if a wrong guess could delete entries. */
async function findMissing(
  saved: AsyncIterable<ExportedEntry>,
  running: ClusterLedger,
  { ledger, common }: Appending,
): Promise<boolean[]> {
  const { retention } = running
  const matches = await running.entriesAfter(common)
  const isMissing: boolean[] = []
  let [oldestAt, oldestIndex, restBytes] = [-1, 0, 0]
  for await (const { index, body } of saved) {
    if (oldestAt < 0 && matches.afterGap !== undefined && Buffer.compare(body, matches.afterGap) === 0)
      [oldestAt, oldestIndex] = [isMissing.length, index]
    if (oldestAt >= 0) restBytes += body.length
    isMissing.push(!(await matches.take(body)))
  }
  const lacksOnlyStart = oldestAt >= 0 && isMissing.includes(true) && !isMissing.includes(true, oldestAt)
  if (!lacksOnlyStart || retention?.whenFull !== WhenFull.WHEN_FULL_DROP_OLDEST) return isMissing
  // The rest alone fills the ledger, so it would have displaced the earlier lines.
  if (isMissing.length - oldestAt >= retention.entriesMax || restBytes >= retention.bytesMax)
    return isMissing.fill(false)
  // Bodies can repeat, so a ledger that begins with the rest of the file need not have had the earlier lines.
  throw new BrokerError(
    'ILLEGAL_OPERATION',
    `ledger "${ledger}" may have had the file's first entries and dropped them, and they could displace newer ones. If you have resent this file before, delete that ledger's lines; otherwise keep those with an "index" below ${oldestIndex}. Then repeat the command`,
  )
}

/** An append with an unknown outcome can commit after the next attempt has read the ledger. */
function keyOf(batch: readonly ExportedEntry[]): string {
  const digest = createHash('sha256')
  for (const { index, appendedAtMs, body } of batch)
    digest.update(`${index}/${appendedAtMs}/${body.length}/`).update(body)
  return `resend/${digest.digest('base64')}`
}
