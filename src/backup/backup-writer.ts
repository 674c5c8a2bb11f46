/**
 * Adds a backup to a group's directory. It continues the newest backup with the records after it, or starts a new chain
 * if it cannot. Rows are stored again once the log after the stored ones is as large as they are, so they at most
 * double what is copied, and a restore has little to apply.
 */
import { BrokerError } from '../base/errors.ts'
import { segmentStart } from '../dledger/log/files/segment.ts'
import {
  readBackup,
  BackupEncoder,
  type BackupFrame,
  type BackupManifest,
  type BackupRow,
} from '../dledger/snapshot/backup-frames.ts'
import { BackupDirectory, type Pruned } from './backup-directory.ts'
import {
  type Backup,
  backupId,
  encodeBackup,
  type LogPoint,
  logName,
  manifestName,
  stateName,
} from './backup-manifest.ts'
import { checkListed, extended, readBack, type WrittenFile, writtenFile } from './read-back.ts'
import { follow, splitRawRecords } from './record-chain.ts'
import type { Continuation } from './backup-online.ts'
import { verifySaved } from './backup-verify.ts'
import { type BackupStore, type NewFile, putFile, StoreError } from './storage/backup-store.ts'
import { storeAt } from './storage/directory-store.ts'

/** The rows are stored again at this age even if the group writes little, because the log after them cannot be pruned. */
const STATE_AGE_MS_MAX = 24 * 3_600_000
/** A log file is gathered in memory up to this size: its name depends on its end, and an object cannot be renamed. */
const LOG_FILE_BYTES = 32 * 1024 * 1024
const SOURCE = 'the data from the member'

/** Copies the committed log of the group: all of it, or what follows `after`. Throws as `copyCommitted` does. */
export type CopySource = (after: Continuation | undefined) => AsyncIterable<BackupFrame>

export interface AddedBackup {
  readonly backup: Backup
  readonly copiedBytes: number
  /** Why the backup is a full one; `undefined` if it is incremental. */
  readonly fullReason: string | undefined
  /** What was deleted before the copy. */
  readonly pruned: Pruned
}

export interface AddOptions {
  /** Starts a new chain in any case. */
  readonly isFull?: boolean | undefined
  /** The retention period to prune to before the copy. Pruning only after a successful backup could never free a full disk. */
  readonly keepMs?: number | undefined
}

/** Resolves when the backup is durable, and its manifest, its rows and its largest log file have been read back. The caller holds the lock. */
export async function addBackup(
  place: BackupStore | string,
  copy: CopySource,
  { isFull = false, keepMs = Infinity }: AddOptions = {},
): Promise<AddedBackup> {
  const store = storeAt(place)
  const directory = await BackupDirectory.readEnds(store, keepMs)
  const pruned = await makeRoom(directory, keepMs)
  const newest = directory.listed.at(-1)
  const add = async (previous: Backup | undefined, fullReason?: string): Promise<AddedBackup> => {
    const frames = copy(previous && continuationOf(previous))
    return { ...(await storeFrames(store, frames, previous, newest?.id)), fullReason, pruned }
  }
  try {
    if (isFull) return await add(undefined, 'it was requested')
    if (newest === undefined) return await add(undefined, 'it is the first')
    if (newest.fault !== undefined) {
      return await add(undefined, `backup ${newest.id} is unusable: ${newest.fault}`)
    }
    return await add(newest.backup).catch((error: unknown) => {
      if (!(error instanceof BrokerError) || error.code !== 'ILLEGAL_OPERATION') throw error
      return add(undefined, error.message)
    })
  } catch (error) {
    // Removes the partial files. A failure to do so must not hide the original error, and the next backup tries again.
    await BackupDirectory.readEnds(store, Infinity)
      .then((left) => makeRoom(left, Infinity))
      .catch(() => undefined)
    throw error
  }
}

/** Deletes expired backups and the files of interrupted ones, unless an unreadable manifest may need them. */
function makeRoom(directory: BackupDirectory, keepMs: number): Promise<Pruned> {
  return directory.prune(keepMs).catch((error: unknown) => {
    if (!(error instanceof BrokerError) || error.code !== 'DATA_DAMAGED') throw error
    return { backups: 0, bytes: 0 }
  })
}

function continuationOf({ clusterId, last, state, savedAtMs }: Backup): Continuation {
  const isStateOld = savedAtMs - state.savedAtMs >= STATE_AGE_MS_MAX
  const rowsFromPosition = state.end + (isStateOld ? 1 : state.bytes)
  return { clusterId, index: last.index, chain: last.chain, rowsFromPosition }
}

async function storeFrames(
  store: BackupStore,
  frames: AsyncIterable<BackupFrame>,
  previous: Backup | undefined,
  newestId: string | undefined,
): Promise<Pick<AddedBackup, 'backup' | 'copiedBytes'>> {
  let writer: BackupWriter | undefined
  try {
    for await (const frame of frames) {
      if (frame.type === 'manifest') {
        writer ??= new BackupWriter(
          store,
          backupId(frame.manifest.savedAtMs, newestId),
          frame.manifest,
          previous,
        )
      } else if (writer === undefined) break
      else if (frame.type === 'rows') await writer.addRows(frame.rows)
      else if (frame.type === 'log') await writer.addRecords(frame.position, frame.bytes)
      else return { backup: await writer.finish(frame.peers), copiedBytes: writer.bytes }
    }
    throw incomplete('it lacks its manifest or its end')
  } finally {
    await writer?.close()
  }
}

/** Writes the files of one backup. */
class BackupWriter {
  /** The bytes written to the `.state` and log files. */
  bytes = 0
  readonly #store: BackupStore
  readonly #id: string
  readonly #manifest: BackupManifest
  readonly #previous: Backup | undefined
  readonly #base: LogPoint
  readonly #encoder = new BackupEncoder()
  #state: NewFile | undefined
  #stateFile: WrittenFile
  /** The log file to read back. The largest is the most likely to take several parts and ranges. */
  #sample: WrittenFile | undefined
  readonly #sizes = new Map<string, number>()
  #rows = 0
  #log:
    | { readonly chunks: Uint8Array[]; bytes: number; readonly first: number; readonly segment: number }
    | undefined
  #last: LogPoint

  constructor(store: BackupStore, id: string, manifest: BackupManifest, previous: Backup | undefined) {
    this.#store = store
    this.#id = id
    this.#stateFile = writtenFile(stateName(id))
    this.#manifest = manifest
    this.#previous = previous
    const { position: end, ...entry } = manifest.base
    // Members delete segments at different times, and no later state needs a segment that any of them has deleted.
    this.#base = previous !== undefined && previous.base.end > end ? previous.base : { ...entry, end }
    this.#last = previous?.last ?? this.#base
  }

  get #chain(): string {
    return this.#previous?.chain ?? this.#id
  }

  async addRows(rows: readonly BackupRow[]): Promise<void> {
    if (this.#state === undefined) {
      this.#state = await this.#store.create(stateName(this.#id))
      await this.#writeState(this.#state, this.#encoder.start(this.#manifest))
    }
    await this.#writeState(this.#state, this.#encoder.frame({ type: 'rows', rows }))
    this.#rows += rows.length
  }

  async addRecords(position: number, bytes: Uint8Array): Promise<void> {
    const { segmentBytes } = this.#manifest
    const segment = segmentStart(position, segmentBytes)
    if (this.#log?.segment !== segment || this.#log.bytes >= LOG_FILE_BYTES) await this.#finishLogFile()
    const first = this.#last.index + 1
    this.#log ??= { chunks: [], bytes: 0, first, segment }
    const { records, rest } = splitRawRecords(bytes, SOURCE)
    if (rest.byteLength > 0) throw incomplete('a record is cut off')
    for (const record of records) this.#last = follow(this.#last, record, segmentBytes, SOURCE)
    this.#log.chunks.push(Buffer.from(bytes))
    this.#log.bytes += bytes.byteLength
  }

  /** Makes the data durable, reads it back, and then writes the manifest. */
  async finish(peers: Backup['peers']): Promise<Backup> {
    const { clusterId, group, members, savedAtMs, segmentBytes, appliedIndex, digest } = this.#manifest
    if (this.#last.index !== appliedIndex) {
      throw incomplete(`its log ends with entry ${this.#last.index} instead of ${appliedIndex}`)
    }
    await this.#finishLogFile()
    const last = { ...this.#last, digest }
    const stored = this.#state === undefined ? this.#previous : await this.#finishState(this.#state, last)
    if (stored === undefined) throw incomplete('it has no rows')
    const { base, state } = stored
    const names = { id: this.#id, chain: this.#chain, clusterId, group, members, peers }
    const backup = { ...names, savedAtMs, segmentBytes, base, state, last }
    if (this.#sample !== undefined) await readBack(this.#store, this.#sample)
    await this.#writeManifest(backup)
    return backup
  }

  async close(): Promise<void> {
    await this.#state?.close()
  }

  async #writeManifest(backup: Backup): Promise<void> {
    const chunks = [encodeBackup(backup)]
    const file = writtenFile(manifestName(this.#id), chunks)
    await putFile(this.#store, file.name, chunks)
    try {
      await readBack(this.#store, file)
      await checkListed(this.#store, this.#sizes.set(file.name, file.bytes))
    } catch (error) {
      // An unreadable manifest would prevent all pruning. A failure to delete it must not hide the original error.
      await this.#store.remove([file.name]).catch(() => undefined)
      throw error
    }
  }

  async #writeState(file: NewFile, chunks: readonly Uint8Array[]): Promise<void> {
    const bytes = Buffer.concat(chunks)
    await file.write(bytes)
    this.#stateFile = extended(this.#stateFile, bytes)
  }

  async #finishState(file: NewFile, last: Backup['last']): Promise<Pick<Backup, 'base' | 'state'>> {
    await this.#writeState(file, this.#encoder.frame({ type: 'end', rows: this.#rows, logBytes: 0 }))
    await file.publish()
    const { name, bytes } = this.#stateFile
    await verifySaved(readBackup(this.#store.read(name))).catch(async (error: unknown) => {
      // The member is at fault only if the store returns what was written.
      if (!(error instanceof StoreError)) await readBack(this.#store, this.#stateFile)
      throw error
    })
    this.#sizes.set(name, bytes)
    this.bytes += bytes
    const { savedAtMs } = this.#manifest
    return { base: this.#base, state: { ...last, id: this.#id, savedAtMs, bytes } }
  }

  async #finishLogFile(): Promise<void> {
    if (this.#log === undefined) return
    const { chunks, first, bytes } = this.#log
    const name = logName({ chain: this.#chain, first, last: this.#last.index, bytes })
    if (bytes > (this.#sample?.bytes ?? 0)) this.#sample = writtenFile(name, chunks)
    await putFile(this.#store, name, chunks)
    this.#sizes.set(name, bytes)
    this.bytes += bytes
    this.#log = undefined
  }
}

function incomplete(reason: string): BrokerError {
  return new BrokerError('DATA_DAMAGED', `The member sent an incomplete backup: ${reason}.`)
}
