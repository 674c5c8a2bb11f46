/**
 * Saves a running member: its frozen tables and every entry that its log held when the save began, applied or not.
 * Every record is checked, and repaired if need be, before it is written.
 */
import { broken } from '../base/assert.ts'
import { type LogIndex, logIndex } from '../base/brand.ts'
import { BrokerError, messageOf } from '../base/errors.ts'
import type { Clock, KvRows } from '../base/ports.ts'
import { examineRows, MACHINE_ROWS_END, MACHINE_ROWS_START } from '../broker/api/state.ts'
import { NEWEST_LEVEL } from '../broker/machine/levels.ts'
import type { LogStore } from '../dledger/log/log-store.ts'
import { parseHeader, recordStarts } from '../dledger/log/files/record-codec.ts'
import type { KnownMember } from '../dledger/membership/known-members.ts'
import {
  BackupEncoder,
  type BackupManifest,
  type BackupRow,
  tailFields,
  tailOf,
} from '../dledger/snapshot/backup-frames.ts'
import type { FrozenSnapshot } from '../dledger/snapshot/frozen-snapshot.ts'
import type { SnapshotHead } from '../dledger/snapshot/snapshot-head.ts'
import type { CopyContinuation } from '../rpc/generated/snapshot-types.ts'
import { levelOfRows } from './backup-verify.ts'
import { isActivation, splitRawRecords } from './record-chain.ts'
import { savedPeers } from './restored-members.ts'
import { RowWrapper, UNWRAPPED_LEVEL_MAX } from './wrapped-rows.ts'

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

interface Caller {
  readonly after?: Continuation | undefined
  /** The highest format level whose rows the caller verifies. It is 0 from the CLI of 1.0.0 and earlier. */
  readonly levelKnown: number
}

type WriteRows = (rows: readonly BackupRow[]) => Promise<boolean>

/**
 * Passes the bytes of a backup file to `write`. Rejects with DATA_DAMAGED when no member has an intact copy of a record,
 * BUSY when a new leader replaces the tail meanwhile, and STORAGE_FAILED.
 */
export async function saveRunning(
  member: SavedMember,
  write: WriteChunks,
  levelKnown = NEWEST_LEVEL,
): Promise<void> {
  const wanted = member.log.lastIndex
  const snapshot = await freezeAt(member, wanted)
  try {
    await writeFrames(member, snapshot, manifestOf(member, snapshot, wanted), { levelKnown }, write)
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
  levelKnown = NEWEST_LEVEL,
): Promise<void> {
  const snapshot = await member.freeze()
  try {
    const manifest = { ...manifestOf(member, snapshot, snapshot.head.index), savedAtMs: Math.floor(now()) }
    const reason = after && (await discontinuity(member, snapshot.head, after))
    if (reason !== undefined) throw new BrokerError('ILLEGAL_OPERATION', reason)
    await writeFrames(member, snapshot, manifest, { after, levelKnown }, write)
  } finally {
    await snapshot.release()
  }
}

async function writeFrames(
  member: SavedMember,
  snapshot: FrozenSnapshot,
  manifest: BackupManifest,
  caller: Caller,
  write: WriteChunks,
): Promise<void> {
  const { log, members } = member
  const { head } = snapshot
  const encoder = new BackupEncoder()
  const tail = tailOf(manifest)
  const peers = savedPeers(members())
  const rowCount = await writeState(member, snapshot, manifest, caller, encoder, write)
  if (rowCount === undefined) return
  let logBytes = 0
  for (let first = logIndex((caller.after ?? head.base).index + 1); first <= tail.lastIndex;) {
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

/** Writes the manifest, and the rows if they are due. Returns their count, or `undefined` when the reader has gone. */
async function writeState(
  { log, clock }: SavedMember,
  { head, rows: frozenRows }: FrozenSnapshot,
  manifest: BackupManifest,
  { after, levelKnown }: Caller,
  encoder: BackupEncoder,
  write: WriteChunks,
): Promise<number | undefined> {
  const scan = (): KvRows => frozenRows.scan(MACHINE_ROWS_START, MACHINE_ROWS_END)
  const unknownLevel = await levelAbove(levelKnown || UNWRAPPED_LEVEL_MAX, scan)
  // A restore reads the level from the rows. With those of an earlier backup, the caller would restore a log that it cannot apply.
  const hasRows =
    after === undefined ||
    head.end >= after.rowsFromPosition ||
    (unknownLevel !== undefined && (await hasActivation(log, after.index + 1, head.index)))
  const wrapper =
    hasRows && unknownLevel !== undefined && levelKnown === 0
      ? new RowWrapper(manifest, unknownLevel)
      : undefined
  let rowCount = 0
  const writeRows: WriteRows = (rows) => {
    rowCount += rows.length
    return write(encoder.frame({ type: 'rows', rows }))
  }
  if (!(await write(encoder.start(wrapper?.manifest ?? manifest)))) return undefined
  if (wrapper !== undefined && !(await writeRows(wrapper.cover))) return undefined
  if (hasRows && unknownLevel !== undefined) {
    if (!(await writeVerified(scan(), head, clock, (rows) => writeRows(wrapper?.wrap(rows) ?? rows))))
      return undefined
  } else if (hasRows) {
    for await (const rows of scan()) if (!(await writeRows(rows))) return undefined
  }
  return rowCount
}

/** The format level of the rows if it is above `known`; otherwise `undefined`. */
async function levelAbove(known: number, scan: () => KvRows): Promise<number | undefined> {
  if (known >= NEWEST_LEVEL) return undefined
  for await (const rows of scan()) {
    const level = levelOfRows(rows)
    return level > known ? level : undefined
  }
  return undefined
}

async function hasActivation(log: LogStore, first: number, last: LogIndex): Promise<boolean> {
  for (let next = logIndex(first); next <= last;) {
    const bytes = await log.readRecords(
      next,
      logIndex(Math.min(last, log.lastOfSegment(next))),
      LOG_FRAME_BYTES,
    )
    const { records } = splitRawRecords(bytes, 'the log')
    if (records.some(isActivation)) return true
    next = logIndex(next + records.length)
  }
  return false
}

/**
 * Writes the rows, and loads them on behalf of a caller that cannot. Resolves to false when the reader has gone, and rejects with
 * DATA_DAMAGED unless the rows give the digest of `head`.
 */
async function writeVerified(
  chunks: KvRows,
  head: SnapshotHead,
  clock: Clock,
  write: WriteRows,
): Promise<boolean> {
  let isRead = true
  async function* written(): KvRows {
    for await (const rows of chunks) {
      isRead = await write(rows)
      if (!isRead) throw new BrokerError('CLOSED', 'the reader has gone')
      yield rows
    }
  }
  try {
    const { index, digest } = await examineRows(
      written(),
      () => new Promise((resolve) => clock.timer(0, resolve)),
    )
    if (index === head.index && digest === head.digest) return true
    throw new BrokerError('DATA_DAMAGED', `The rows give digest ${digest}, not ${head.digest}.`)
  } catch (cause) {
    if (!isRead) return false
    if (cause instanceof BrokerError) throw cause
    // A corrupt row can make the loader fail in any way.
    throw new BrokerError('DATA_DAMAGED', `The rows are damaged: ${messageOf(cause)}`, { cause })
  }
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
