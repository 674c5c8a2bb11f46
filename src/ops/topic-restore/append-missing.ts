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

/** `saved` is read several times. Throws BAD_REQUEST for a missing ledger, and LIMIT_REACHED for a full one. */
export async function appendMissing(
  saved: () => AsyncIterable<ExportedEntry>,
  appending: Appending,
): Promise<AppendCounts> {
  const { ledger, client, onStored } = appending
  const running = await requireLedger(appending)
  const isMissing = await findMissing(saved, running, appending)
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

/** For each saved entry, whether it must be appended. Throws ILLEGAL_OPERATION if that would displace newer entries. */
async function findMissing(
  saved: () => AsyncIterable<ExportedEntry>,
  running: ClusterLedger,
  { ledger, common }: Appending,
): Promise<boolean[]> {
  const limits =
    running.retention?.whenFull === WhenFull.WHEN_FULL_DROP_OLDEST ? running.retention : undefined
  const held = await running.entriesAfter(common)
  const displaced = limits && held.afterGap ? await countDisplaced(saved(), held.afterGap, limits) : 0
  const isMissing: boolean[] = []
  let { count, bytes } = held
  for await (const { body } of saved()) {
    const isPresent = isMissing.length < displaced || (await held.take(body))
    isMissing.push(!isPresent)
    if (isPresent) continue
    count++
    bytes += body.length
  }
  const firstMissing = isMissing.indexOf(true)
  // A ledger that holds only earlier lines of the file has no newer entry.
  if (limits === undefined || firstMissing < 0 || firstMissing === displaced + held.count) return isMissing
  if (count <= limits.entriesMax && bytes <= limits.bytesMax) return isMissing
  throw new BrokerError(
    'ILLEGAL_OPERATION',
    `ledger "${ledger}" would drop newer entries to make room for those of the file: delete its lines, or give them a new "ledger" and add --create`,
  )
}

/** The number of lines before the one with the ledger's `oldest` body, if the rest alone fills the ledger. Otherwise 0. */
async function countDisplaced(
  saved: AsyncIterable<ExportedEntry>,
  oldest: Uint8Array,
  { entriesMax, bytesMax }: NonNullable<ClusterLedger['retention']>,
): Promise<number> {
  const starts: { readonly count: number; readonly bytes: number }[] = []
  let [count, bytes] = [0, 0]
  for await (const { body } of saved) {
    if (Buffer.compare(body, oldest) === 0) starts.push({ count, bytes })
    count++
    bytes += body.length
  }
  return (
    starts.findLast((start) => count - start.count >= entriesMax || bytes - start.bytes >= bytesMax)?.count ??
    0
  )
}

/** An append with an unknown outcome can commit after the next attempt has read the ledger. */
function keyOf(batch: readonly ExportedEntry[]): string {
  const digest = createHash('sha256')
  for (const { index, appendedAtMs, body } of batch)
    digest.update(`${index}/${appendedAtMs}/${body.length}/`).update(body)
  return `resend/${digest.digest('base64')}`
}
