/** Applies one chunk of a snapshot's upload. The last chunk makes the snapshot visible. */
import { assert } from '../../../base/assert.ts'
import { crc32 } from '../../../base/crc32.ts'
import {
  IDS_END,
  LEDGER_PAGES_MAX,
  LEDGER_SNAPSHOT_BYTES_MAX,
  LEDGER_SNAPSHOT_CHUNK_BYTES_MAX,
  LEDGER_SNAPSHOT_CHUNKS_MAX,
  LEDGER_SNAPSHOT_HOLD_MS_MAX,
  LEDGER_SNAPSHOTS_MAX,
  LEDGER_UPLOAD_IDLE_MS,
  LEDGER_UPLOADS_MAX,
} from '../../../base/limits.ts'
import { ledgerRefused, type LedgerReply, type Retention, type SaveSnapshot } from './commands.ts'
import { Ledger } from './ledger.ts'
import { chunksOf, expireSnapshots, removeSnapshots } from './snapshot-leases.ts'
import { CHUNKS_NAME, Snapshot } from './snapshot.ts'
import type { LedgerState } from './state.ts'
import { tokenRefusal } from './writer-commands.ts'

const DONE: LedgerReply = { part: 'ledger', type: 'done' }
const CHUNKS_RETENTION: Retention = {
  entriesMax: LEDGER_SNAPSHOT_CHUNKS_MAX,
  bytesMax: LEDGER_SNAPSHOT_BYTES_MAX,
  ageMsMax: 0,
  dropOldest: false,
}

/** `position` is the log position of the chunk's data. */
export function saveSnapshot(state: LedgerState, command: SaveSnapshot, position: number): LedgerReply {
  const { uploadId, index, appendedAtMs, data, token } = command
  const ledger = state.byId.get(command.ledgerId)
  if (ledger === undefined || ledger.name === CHUNKS_NAME)
    return ledgerRefused('LEDGER_NOT_FOUND', 'the ledger does not exist any more')
  expireSnapshots(state, ledger)
  const known = [...ledger.uploads, ...ledger.snapshots].find((one) => one.uploadId === uploadId)
  if (known !== undefined) {
    if (known.index !== index || known.appendedAtMs !== appendedAtMs)
      return ledgerRefused('BAD_REQUEST', 'the upload id was used for another snapshot')
    if (isRepeat(known, command)) return DONE
  }
  const checksum = crc32(data, known?.checksum)
  const refusal =
    (token === 0 ? undefined : tokenRefusal(state, ledger.name, token)) ??
    indexRefusal(ledger, index) ??
    chunkRefusal(known, command, checksum) ??
    limitRefusal(state, ledger, known, command)
  if (refusal !== undefined) return refusal

  const upload = known ?? startUpload(state, ledger, command)
  assert(!upload.isComplete, 'a complete snapshot does not change')
  const chunks = chunksOf(state, upload)
  if (data.byteLength > 0) chunks.append(position, data.byteLength, state.now)
  upload.checksum = checksum
  upload.savedAtMs = state.now
  upload.heldUntil = state.timeWithLeader + LEDGER_UPLOAD_IDLE_MS
  state.rows.touch(chunks)
  state.rows.touch(upload)
  if (command.checksum !== undefined) complete(state, ledger, upload)
  return DONE
}

/** A repeat with other data is not detected here, but fails the checksum of the last chunk. */
function isRepeat(known: Snapshot, { offset, data, checksum }: SaveSnapshot): boolean {
  const end = offset + data.byteLength
  if (checksum === undefined) return end <= known.bytes
  return known.isComplete && end === known.bytes && checksum === known.checksum
}

function indexRefusal(
  { name, snapshot, firstIndex, nextIndex }: Ledger,
  index: number,
): LedgerReply | undefined {
  if (index === 0) return ledgerRefused('BAD_REQUEST', 'the index of a snapshot is at least 1')
  if (index >= nextIndex)
    return ledgerRefused(
      'LEDGER_FORKED',
      `ledger "${name}" ends at ${nextIndex - 1}, before the snapshot's index ${index}`,
    )
  if (snapshot !== undefined && snapshot.index >= index)
    return ledgerRefused(
      'CONDITION_FAILED',
      `ledger "${name}" already has a snapshot at index ${snapshot.index}`,
    )
  if (index + 1 < firstIndex)
    return ledgerRefused(
      'INDEX_OUT_OF_RANGE',
      `ledger "${name}" begins at ${firstIndex}, so a snapshot at index ${index} would leave a gap`,
    )
  return undefined
}

function chunkRefusal(
  upload: Snapshot | undefined,
  { offset, data, checksum }: SaveSnapshot,
  computed: number,
): LedgerReply | undefined {
  if (data.byteLength > LEDGER_SNAPSHOT_CHUNK_BYTES_MAX)
    return ledgerRefused('BAD_REQUEST', `a chunk has at most ${LEDGER_SNAPSHOT_CHUNK_BYTES_MAX} bytes`)
  if (upload === undefined && offset > 0)
    return ledgerRefused(
      'SNAPSHOT_NOT_FOUND',
      'the upload is unknown or has expired: start again at offset 0',
    )
  if (upload !== undefined && offset !== upload.bytes)
    return ledgerRefused('BAD_REQUEST', `the next chunk has offset ${upload.bytes}, not ${offset}`)
  if (checksum !== undefined && checksum !== computed)
    return ledgerRefused('BAD_REQUEST', `the checksum of the uploaded bytes is ${computed}, not ${checksum}`)
  return undefined
}

/** The ledger's own limits and its share of the pages do not apply, because a full ledger needs a snapshot to trim. */
function limitRefusal(
  state: LedgerState,
  { name, uploads, snapshots }: Ledger,
  upload: Snapshot | undefined,
  { offset, data, checksum }: SaveSnapshot,
): LedgerReply | undefined {
  const refused = (message: string): LedgerReply => ledgerRefused('LIMIT_REACHED', message)
  if (offset + data.byteLength > LEDGER_SNAPSHOT_BYTES_MAX)
    return refused(`a snapshot has at most ${LEDGER_SNAPSHOT_BYTES_MAX} bytes`)
  if (data.byteLength > 0 && upload?.chunks.entries === LEDGER_SNAPSHOT_CHUNKS_MAX)
    return refused(`a snapshot has at most ${LEDGER_SNAPSHOT_CHUNKS_MAX} chunks: send larger ones`)
  if (state.accounting.count >= LEDGER_PAGES_MAX)
    return refused(`all ${LEDGER_PAGES_MAX} pages for the ledgers of this broker group are in use`)
  if (snapshots.length >= LEDGER_SNAPSHOTS_MAX)
    return refused(
      `ledger "${name}" keeps ${LEDGER_SNAPSHOTS_MAX} snapshots for their readers: try again later`,
    )
  if (upload !== undefined) return undefined
  if (checksum === undefined && uploads.length >= LEDGER_UPLOADS_MAX)
    return refused(`ledger "${name}" has ${LEDGER_UPLOADS_MAX} unfinished uploads: try again later`)
  return state.meta.nextId >= IDS_END ? refused('all ledger ids of this broker group are used up') : undefined
}

function startUpload(
  state: LedgerState,
  ledger: Ledger,
  { index, appendedAtMs, uploadId }: SaveSnapshot,
): Snapshot {
  const chunks = new Ledger(state.meta.nextId++, CHUNKS_NAME, CHUNKS_RETENTION, state.now, state.accounting)
  state.add(chunks)
  state.rows.touch(state.meta)
  const upload = new Snapshot(chunks, { ownerId: ledger.id, index, appendedAtMs, uploadId })
  ledger.adopt(upload)
  return upload
}

function complete(state: LedgerState, ledger: Ledger, upload: Snapshot): void {
  const replaced = ledger.snapshot
  if (replaced !== undefined) {
    replaced.heldUntilMax = state.timeWithLeader + LEDGER_SNAPSHOT_HOLD_MS_MAX
    state.rows.touch(replaced)
  }
  upload.isComplete = true
  upload.heldUntil = 0
  ledger.uploads = ledger.uploads.filter((one) => one !== upload)
  ledger.adopt(upload)
  const overtaken = ledger.uploads.filter(({ index }) => index <= upload.index)
  removeSnapshots(state, ledger, overtaken)
  expireSnapshots(state, ledger)
  assert(ledger.snapshot === upload, 'a completed snapshot is the newest')
}
