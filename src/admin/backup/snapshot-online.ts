/**
 * Saves a running member: its frozen tables and every entry that its log held when the save began, applied or not.
 * Every record is checked, and repaired if need be, before it is written.
 */
import { broken } from '../../base/assert.ts'
import { type LogIndex, logIndex, type NodeId } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { MACHINE_ROWS_END, MACHINE_ROWS_START } from '../../broker/machine/index.ts'
import type { LogStore } from '../../dledger/log/log-store.ts'
import { recordStarts } from '../../dledger/log/files/record-codec.ts'
import {
  SnapshotEncoder,
  type SnapshotManifest,
  tailFields,
  tailOf,
} from '../../dledger/snapshot/snapshot-frames.ts'
import type { FrozenState } from '../../dledger/snapshot/frozen-state.ts'

/** How much of the log a frame holds; a larger record stands alone. */
const LOG_FRAME_BYTES = 1024 * 1024
/** A member that has a leader applies its log within this many attempts, and its backup needs no tail. */
const FREEZE_ATTEMPTS_MAX = 5
const FREEZE_PAUSE_MS = 200

export interface SavedMember {
  readonly freeze: () => Promise<FrozenState>
  readonly log: LogStore
  readonly identity: { readonly clusterId: string; readonly group: string }
  readonly members: () => readonly NodeId[]
  readonly clock: Clock
}

/**
 * Hands the bytes to `write`, one after the other, until it says false: then nobody wants them any more. Rejects with
 * DATA_DAMAGED when a record of the log can be had nowhere, BUSY when a new leader replaces the tail meanwhile, and
 * STORAGE_FAILED.
 */
export async function saveRunning(
  member: SavedMember,
  write: (chunks: readonly Uint8Array[]) => Promise<boolean>,
): Promise<void> {
  const wanted = member.log.lastIndex
  const state = await freezeAt(member, wanted)
  try {
    const encoder = new SnapshotEncoder()
    const manifest = manifestOf(member, state, wanted)
    const tail = tailOf(manifest)
    if (!(await write(encoder.start(manifest)))) return
    let rowCount = 0
    for await (const rows of state.rows.scan(MACHINE_ROWS_START, MACHINE_ROWS_END)) {
      rowCount += rows.length
      if (!(await write(encoder.frame({ type: 'rows', rows })))) return
    }
    const { log } = member
    let logBytes = 0
    for (let first = logIndex(state.head.base.index + 1); first <= tail.lastIndex; ) {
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
    await write(encoder.frame({ type: 'end', rows: rowCount, logBytes }))
  } finally {
    await state.release()
  }
}

/** Freezes the tables once they have applied `index`, or as they are if the member does not get there soon. */
async function freezeAt({ freeze, clock }: SavedMember, index: LogIndex): Promise<FrozenState> {
  for (let attempt = 1; ; attempt++) {
    const state = await freeze()
    if (state.head.index >= index || attempt === FREEZE_ATTEMPTS_MAX) return state
    await state.release()
    await clock.sleep(FREEZE_PAUSE_MS, new AbortController().signal)
  }
}

function manifestOf(
  { identity, members, clock, log }: SavedMember,
  { head }: FrozenState,
  wanted: LogIndex,
): SnapshotManifest {
  const { base } = head
  const lastIndex = head.index >= wanted ? head.index : log.lastIndex
  const tail = { lastIndex, lastTerm: log.termOf(lastIndex), inDoubt: log.integrity.doubtTerm !== null }
  return {
    ...tailFields(head.index, tail),
    clusterId: identity.clusterId,
    group: identity.group,
    members: members(),
    savedAtMs: clock.wall(),
    appliedIndex: head.index,
    term: head.term,
    digest: head.digest,
    segmentBytes: head.segmentBytes,
    base: { position: base.position, index: base.index, term: base.term, chain: base.chain },
    end: lastIndex === head.index ? head.end : log.end,
  }
}
