/**
 * The files of an incoming snapshot (head, rows and log), stored beside the live ones (side-files.ts). They have no
 * effect until `commit`, an atomic rename, after which the next startup completes the installation (snapshot-install.ts).
 * After a crash or a broken connection, the transfer resumes from the intact part.
 */
import { assert, rethrowInvariant } from '../../base/assert.ts'
import type { LogIndex } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock, Disk, Logger } from '../../base/ports.ts'
import { readFully } from '../../store/read-fully.ts'
import { type LogBase, writeLogBase } from '../log/log-base.ts'
import { LogStore } from '../log/log-store.ts'
import { parseHeader } from '../log/files/record-codec.ts'
import { LOG_FOLDER, type LogShape } from '../log/files/segment.ts'
import type { Row } from './row-pages.ts'
import { RowsFile } from './rows-file.ts'
import { SIDE_ENDING, SideFiles } from './side-files.ts'
import { decodeHead, encodeHead, isSameSnapshot, type SnapshotHead } from './snapshot-head.ts'

/** The head, among the side files. */
const HEAD_PATH = `${LOG_FOLDER}/state`
/** The head's name after `commit`. It marks the old tables and log for deletion. */
export const TAKEN_PATH = `${LOG_FOLDER}/state.taken`

/** The incoming log needs little cache, because it serves no reads until it is installed. */
const TAIL_CACHE_BYTES = 4 * 1024 * 1024

/**
 * Loads a temporary state machine from rows and returns its index and digest. Rejects with DATA_DAMAGED. Long work
 * awaits `pause`.
 */
export type ExamineRows = (
  rows: AsyncIterable<readonly Row[]>,
  pause?: () => Promise<void>,
) => Promise<{ readonly index: LogIndex; readonly digest: string }>

export interface IncomingSnapshotOptions {
  readonly disk: Disk
  readonly shape: LogShape
  readonly clock: Clock
  readonly logger: Logger
  readonly examine: ExamineRows
}

export class IncomingSnapshot {
  readonly #options: IncomingSnapshotOptions
  readonly #side: SideFiles
  readonly #rows: RowsFile
  #head: SnapshotHead | null
  #log: LogStore | null = null
  #isSealed = false

  private constructor(
    options: IncomingSnapshotOptions,
    side: SideFiles,
    rows: RowsFile,
    head: SnapshotHead | null,
  ) {
    this.#options = options
    this.#side = side
    this.#rows = rows
    this.#head = head
  }

  /** Opens whatever an earlier attempt received. */
  static async open(options: IncomingSnapshotOptions): Promise<IncomingSnapshot> {
    const side = new SideFiles(options.disk)
    const head = await readHead(side)
    const snapshot = new IncomingSnapshot(options, side, await RowsFile.open(side), head)
    try {
      if (head === null) await snapshot.#rows.clear()
    } catch (error) {
      await snapshot.close()
      throw error
    }
    return snapshot
  }

  /** Deletes all received files. */
  static async discard(disk: Disk): Promise<void> {
    const names = (await disk.list(LOG_FOLDER)).filter((name) => name.endsWith(SIDE_ENDING))
    for (const name of names) await disk.remove(`${LOG_FOLDER}/${name}`)
    if (names.length > 0) await disk.syncFolder(LOG_FOLDER)
  }

  /** The head of the incoming snapshot; `null` before the first `begin`. */
  get head(): SnapshotHead | null {
    return this.#head
  }

  get rows(): RowsFile {
    return this.#rows
  }

  get log(): LogStore {
    assert(this.#log !== null, 'a snapshot transfer is in progress')
    return this.#log
  }

  /** The snapshot is complete, verified and durable. */
  get isSealed(): boolean {
    return this.#isSealed
  }

  /**
   * Starts or resumes receiving the offered snapshot. An earlier one is continued instead if it is at `needed` or later
   * and has all its rows: it lacks only log records, which any peer that still retains them can supply.
   */
  async begin(offered: SnapshotHead, needed: LogIndex): Promise<SnapshotHead> {
    if (this.#head === null || !this.#serves(this.#head, offered, needed)) {
      this.#isSealed = false
      await this.#rows.clear()
      await this.#writeHead(offered)
      this.#head = offered
    }
    if (!this.#isSealed) this.#log ??= await this.#openLog(this.#head.base)
    if (this.#log !== null && this.#log.lastIndex < offered.base.index) {
      // The sender has deleted the records that would follow.
      await this.dropLog()
      this.#log = await this.#openLog(offered.base)
    }
    return this.#head
  }

  #serves(head: SnapshotHead, offered: SnapshotHead, needed: LogIndex): boolean {
    if (isSameSnapshot(head, offered)) return true
    return this.#rows.isComplete && head.index >= needed && head.index > offered.base.index
  }

  /** Deletes the received log, because it cannot be continued or is corrupt. */
  async dropLog(): Promise<void> {
    await this.#log?.close()
    this.#log = null
    for (const name of await this.#side.list(LOG_FOLDER)) {
      if (name !== 'state' && name !== 'rows') await this.#side.remove(`${LOG_FOLDER}/${name}`)
    }
    await this.#side.syncFolder(LOG_FOLDER)
  }

  /**
   * Verifies and syncs the complete snapshot. Throws DATA_DAMAGED if it does not match its head; the caller must then
   * discard all of it.
   */
  async seal(): Promise<void> {
    const head = this.#head
    assert(head !== null && this.#rows.isComplete, 'a snapshot is complete before it is sealed')
    if (this.#isSealed) return
    const { log } = this
    const parsed = parseHeader(await log.readRecords(head.index, head.index, 0))
    const isEnd = parsed.type === 'ok' && parsed.header.headerCrc === head.chain
    if (!isEnd || log.termOf(head.index) !== head.term) throw damaged('its log does not match')
    const { index, digest } = await this.#options.examine(this.#rows.rows())
    if (index !== head.index || digest !== head.digest) {
      throw damaged(`its rows give ${digest} at ${index}, not ${head.digest} at ${head.index}`)
    }
    await this.#rows.sync()
    log.indexer.onApplied(log.lastIndex)
    this.#log = null
    await log.close()
    await this.#side.syncFolder(LOG_FOLDER)
    this.#isSealed = true
  }

  /** Durably marks the snapshot to replace the tables and the log at the next startup. */
  async commit(): Promise<void> {
    assert(this.#isSealed, 'a snapshot is sealed before it is committed')
    await this.#options.disk.rename(HEAD_PATH + SIDE_ENDING, TAKEN_PATH)
    await this.#options.disk.syncFolder(LOG_FOLDER)
  }

  async close(): Promise<void> {
    await this.#rows.close()
    await this.#log?.close().catch(rethrowInvariant)
    this.#log = null
  }

  async #writeHead(head: SnapshotHead): Promise<void> {
    const path = `${HEAD_PATH}.new`
    const file = await this.#side.open(path, { create: true })
    try {
      await file.truncate(0)
      await file.write([encodeHead(head)], 0)
      await file.sync()
    } finally {
      await file.close()
    }
    await this.#side.rename(path, HEAD_PATH)
    await this.#side.syncFolder(LOG_FOLDER)
  }

  /** Opens the intact part of the received log, or creates an empty one at `base`. */
  async #openLog(base: LogBase): Promise<LogStore> {
    const { clock, shape, logger } = this.#options
    const options = { ...shape, clock, tailCacheBytesMax: TAIL_CACHE_BYTES }
    const names = await this.#side.list(LOG_FOLDER)
    if (names.includes('synced') && names.includes('base')) {
      try {
        return await LogStore.open(this.#side, { ...options, create: false }, logger)
      } catch (error) {
        if (!(error instanceof BrokerError) || error.code === 'STORAGE_FAILED') throw error
      }
    }
    await this.dropLog()
    await writeLogBase(this.#side, base)
    return LogStore.open(this.#side, { ...options, create: true }, logger)
  }
}

async function readHead(side: Disk): Promise<SnapshotHead | null> {
  if (!(await side.list(LOG_FOLDER)).includes('state')) return null
  const file = await side.open(HEAD_PATH, { create: false })
  try {
    return decodeHead(await readFully(file, new Uint8Array(await file.size()), 0))
  } catch (error) {
    if (error instanceof BrokerError) return null
    throw error
  } finally {
    await file.close()
  }
}

function damaged(reason: string): BrokerError {
  return new BrokerError('DATA_DAMAGED', `The received snapshot is incomplete: ${reason}.`)
}
