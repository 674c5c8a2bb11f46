/** Serves `SaveSnapshot` and `LoadSnapshot`. The leader stores chunks and holds snapshots; any member reads chunks. */
import { BrokerError } from '../../base/errors.ts'
import { LEDGER_SNAPSHOT_CHUNK_BYTES_MAX } from '../../base/limits.ts'
import { unless } from '../../base/tasks/unless.ts'
import type { EntryReader, LedgerCommand, LedgersView, SnapshotView } from '../../broker/api/ledger.ts'
import type { Draft } from '../../rpc/draft.ts'
import type {
  LedgerSnapshot,
  LoadLedgerSnapshotRequest,
  LoadLedgerSnapshotResponse,
  SaveLedgerSnapshotRequest,
} from '../../rpc/generated/ledger-types.ts'
import type { ByteBudget } from '../../rpc/limits/byte-budget.ts'
import type { CallContext } from '../../rpc/service.ts'
import type { LedgerAnswer } from './leader-calls.ts'
import { ledgerMissing } from './ledger-leader.ts'

export interface SnapshotCallOptions {
  readonly view: LedgersView
  readonly reader: EntryReader
  readonly budget: ByteBudget | undefined
  /** A read barrier. */
  readonly catchUp: (context: CallContext) => Promise<void>
  /** Runs an idempotent command on the leader, and waits until this member has applied it. */
  readonly change: (context: CallContext, command: LedgerCommand) => Promise<LedgerAnswer>
}

export async function saveSnapshot(
  { view, reader, catchUp, change }: SnapshotCallOptions,
  context: CallContext,
  { ledger, uploadId, index, appendedAtMs, offset, data, checksum, token }: SaveLedgerSnapshotRequest,
): Promise<object> {
  if (uploadId === '') throw new BrokerError('BAD_REQUEST', 'a snapshot needs an upload id')
  if (index === 0 || appendedAtMs <= 0)
    throw new BrokerError('BAD_REQUEST', 'a snapshot needs the index and the append time of its last entry')
  if (data.byteLength > LEDGER_SNAPSHOT_CHUNK_BYTES_MAX)
    throw new BrokerError('BAD_REQUEST', `a chunk has at most ${LEDGER_SNAPSHOT_CHUNK_BYTES_MAX} bytes`)
  await catchUp(context)
  const { id: ledgerId, createdAt, nextIndex } = view.ledger(ledger) ?? ledgerMissing(ledger)
  // `apply` cannot compare the times, because the entry's page may be on disk. The id binds the command to this check.
  const storedAtMs = await reader.timeOf(ledgerId, index)
  const isSame =
    storedAtMs === undefined ? index < nextIndex && appendedAtMs >= createdAt : storedAtMs === appendedAtMs
  if (!isSame) {
    throw new BrokerError(
      'LEDGER_FORKED',
      `ledger "${ledger}" has no entry ${index} that was appended at ${appendedAtMs}: the broker group was failed over or restored, or the ledger was created again`,
    )
  }
  await change(context, {
    type: 'saveSnapshot',
    ledgerId,
    uploadId,
    index,
    appendedAtMs,
    offset,
    token,
    checksum,
    data,
  })
  return {}
}

export async function loadSnapshot(
  options: SnapshotCallOptions,
  context: CallContext,
  { ledger: name, index, offset }: LoadLedgerSnapshotRequest,
): Promise<Draft<LoadLedgerSnapshotResponse>> {
  if (index === 0 && offset > 0)
    throw new BrokerError('BAD_REQUEST', 'a chunk after the first needs the index of its snapshot')
  const { view, reader, budget } = options
  const chunksId = await hold(options, context, name, index)
  if (chunksId === 0) return {}
  const held = (): SnapshotView =>
    view.ledger(name)?.snapshots.find(({ chunks }) => chunks.id === chunksId) ?? snapshotDeleted(name)
  const snapshot = snapshotMessage(held())
  if (offset > snapshot.bytes)
    throw new BrokerError('BAD_REQUEST', `offset ${offset} is beyond the snapshot's ${snapshot.bytes} bytes`)
  if (offset === snapshot.bytes) return { snapshot }
  const memory = budget?.replyMemory(context.signal, `Ledger:${name}`)
  try {
    await memory?.reserve(Math.min(snapshot.bytes, LEDGER_SNAPSHOT_CHUNK_BYTES_MAX))
    for (;;) {
      const data = await reader.bytesAt(held().chunks.id, offset, LEDGER_SNAPSHOT_CHUNK_BYTES_MAX)
      if (data.byteLength > 0) return { snapshot, data }
    }
  } finally {
    memory?.release()
  }
}

/** Holds a snapshot, and returns the id of its chunks. Index 0 stands for the newest snapshot, and id 0 for none. */
async function hold(
  { view, change, catchUp }: SnapshotCallOptions,
  context: CallContext,
  name: string,
  index: number,
): Promise<number> {
  const answer = await unless(['DISK_FULL'], change(context, { type: 'holdSnapshot', name, index }))
  if (answer !== undefined) return answer.value
  // A disk without room for the lease has none for a newer snapshot either, so the load continues without a lease.
  await catchUp(context)
  const { snapshot, snapshots } = view.ledger(name) ?? ledgerMissing(name)
  if (index === 0) return snapshot?.chunks.id ?? 0
  return snapshots.find((one) => one.index === index)?.chunks.id ?? snapshotDeleted(name)
}

function snapshotDeleted(name: string): never {
  throw new BrokerError('SNAPSHOT_NOT_FOUND', `the snapshot of ledger "${name}" has been deleted`)
}

export function snapshotMessage({
  index,
  appendedAtMs,
  bytes,
  checksum,
  savedAtMs,
}: SnapshotView): LedgerSnapshot {
  return { index, appendedAtMs, bytes, checksum, savedAtMs }
}
