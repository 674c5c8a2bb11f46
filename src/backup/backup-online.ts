/**
 * Saves a running member: its frozen tables and every entry that its log held when the save began, applied or not.
 * Every record is checked, and repaired if need be, before it is written.
 */
import { broken } from '../base/assert.ts'
import { type LogIndex, logIndex } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import type { Clock } from '../base/ports.ts'
import { MACHINE_ROWS_END, MACHINE_ROWS_START } from '../broker/api/state.ts'
import type { LogStore } from '../dledger/log/log-store.ts'
import { parseHeader, recordStarts } from '../dledger/log/files/record-codec.ts'
import type { KnownMember } from '../dledger/membership/known-members.ts'
import { BackupEncoder, type BackupManifest, tailFields, tailOf } from '../dledger/snapshot/backup-frames.ts'
import type { FrozenSnapshot } from '../dledger/snapshot/frozen-snapshot.ts'
import type { SnapshotHead } from '../dledger/snapshot/snapshot-head.ts'
import type { CopyContinuation } from '../rpc/generated/snapshot-types.ts'
import { savedPeers } from './restored-members.ts'

/** The target size of a log frame. A larger record gets a frame of its own. */
const LOG_FRAME_BYTES = 1024 * 1024
/**
 * How often to try for a snapshot that includes the whole log, so that the backup needs no tail. A member with a leader
 * normally succeeds.
 */
const FREEZE_ATTEMPTS_MAX = 5
const FREEZE_PAUSE_MS = 200

export interface SavedMember {
  readonly freeze: () => Promise<FrozenSnapshot>
  readonly log: LogStore
  readonly identity: { readonly clusterId: string; readonly group: string }
  readonly members: () => readonly KnownMember[]
  readonly clock: Clock
}

/** Resolves to false when the reader has gone. */
export type WriteChunks = (chunks: readonly Uint8Array[]) => Promise<boolean>

/** The end of an earlier backup. Its `chain` identifies the whole log up to its last entry. */
export type Continuation = CopyContinuation

/**
 * Passes the bytes of a backup file to `write`. Rejects with DATA_DAMAGED when no member has an intact copy of a record,
 * BUSY when a new leader replaces the tail meanwhile, and STORAGE_FAILED.
 */
export async function saveRunning(member: SavedMember, write: WriteChunks): Promise<void> {
  const wanted = member.log.lastIndex
  const snapshot = await freezeAt(member, wanted)
  try {
    await writeFrames(member, snapshot, manifestOf(member, snapshot, wanted), undefined, write)
  } finally {
    await snapshot.release()
  }
}

/**
 * As `saveRunning`, but only up to the applied index, so that no leader can replace a copied entry. With `after`, only
 * the records that follow it are written; rejects with ILLEGAL_OPERATION if this log does not continue it.
 */
export async function copyCommitted(
  member: SavedMember,
  after: Continuation | undefined,
  now: () => number,
  write: WriteChunks,
): Promise<void> {
  const snapshot = await member.freeze()
  try {
    const manifest = { ...manifestOf(member, snapshot, snapshot.head.index), savedAtMs: Math.floor(now()) }
    const reason = after && (await discontinuity(member, snapshot.head, after))
    if (reason !== undefined) throw new BrokerError('ILLEGAL_OPERATION', reason)
    await writeFrames(member, snapshot, manifest, after, write)
  } finally {
    await snapshot.release()
  }
}

async function writeFrames(
  { log, members }: SavedMember,
  { head, rows: frozenRows }: FrozenSnapshot,
  manifest: BackupManifest,
  after: Continuation | undefined,
  write: WriteChunks,
): Promise<void> {
  const encoder = new BackupEncoder()
  const tail = tailOf(manifest)
  const peers = savedPeers(members())
  if (!(await write(encoder.start(manifest)))) return
  let rowCount = 0
  if (head.end >= (after?.rowsFromPosition ?? 0)) {
    for await (const rows of frozenRows.scan(MACHINE_ROWS_START, MACHINE_ROWS_END)) {
      rowCount += rows.length
      if (!(await write(encoder.frame({ type: 'rows', rows })))) return
    }
  }
  let logBytes = 0
  for (let first = logIndex((after ?? head.base).index + 1); first <= tail.lastIndex; ) {
    // Log Matching: while the last entry keeps its term, every entry before it is unchanged.
    if (log.lastIndex < tail.lastIndex || log.termOf(logIndex(tail.lastIndex)) !== tail.lastTerm) {
      throw new BrokerError('BUSY', 'a new leader replaced the log tail during the backup; save again')
    }
    const last = logIndex(Math.min(tail.lastIndex, log.lastOfSegment(first)))
    const bytes = await log.readRecords(first, last, LOG_FRAME_BYTES)
    const starts = recordStarts(bytes)
    const { position } = starts[0] ?? broken('a read returns a record', { first })
    logBytes += bytes.byteLength
    const frame = encoder.frame({ type: 'log', position, bytes })
    if (!(await write(frame))) return
    first = logIndex(first + starts.length)
  }
  await write(encoder.frame({ type: 'end', rows: rowCount, logBytes, ...peers }))
}

/** Why the frozen log does not continue an earlier backup; `undefined` if it does. */
async function discontinuity(
  { identity, log }: SavedMember,
  { base, index: appliedIndex }: SnapshotHead,
  { clusterId, index, chain }: Continuation,
): Promise<string | undefined> {
  if (clusterId !== identity.clusterId) return `the cluster id has changed to ${identity.clusterId}`
  if (index < base.index)
    return `retention or a compaction has deleted entries ${index + 1} to ${base.index} since the last backup`
  const otherHistory = `the log has another history than the last backup at entry ${index}`
  if (index > appliedIndex) return otherHistory
  if (index === base.index) return chain === base.chain ? undefined : otherHistory
  const parsed = parseHeader(await log.readRecords(logIndex(index), logIndex(index), 0))
  return parsed.type === 'ok' && parsed.header.headerCrc === chain ? undefined : otherHistory
}

/** Freezes the tables once they have applied `index`, or as they are if the member does not get there soon. */
async function freezeAt({ freeze, clock }: SavedMember, index: LogIndex): Promise<FrozenSnapshot> {
  for (let attempt = 1; ; attempt++) {
    const snapshot = await freeze()
    if (snapshot.head.index >= index || attempt === FREEZE_ATTEMPTS_MAX) return snapshot
    await snapshot.release()
    await clock.sleep(FREEZE_PAUSE_MS, new AbortController().signal)
  }
}

function manifestOf(
  { identity, members, clock, log }: SavedMember,
  { head }: FrozenSnapshot,
  wanted: LogIndex,
): BackupManifest {
  const { base } = head
  const lastIndex = head.index >= wanted ? head.index : log.lastIndex
  const tail = { lastIndex, lastTerm: log.termOf(lastIndex), inDoubt: log.integrity.doubtTerm !== null }
  return {
    ...tailFields(head.index, tail),
    clusterId: identity.clusterId,
    group: identity.group,
    members: members().map(({ id }) => id),
    savedAtMs: clock.wall(),
    appliedIndex: head.index,
    term: head.term,
    digest: head.digest,
    segmentBytes: head.segmentBytes,
    base: { position: base.position, index: base.index, term: base.term, chain: base.chain },
    end: lastIndex === head.index ? head.end : log.end,
  }
}
