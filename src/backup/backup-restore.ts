/**
 * Creates a data directory from a backup, and verifies it by reading it back: the tables must have the saved digest, and the
 * log must be intact and end at the saved entry. The log tail stays unapplied until the first leader of the new group commits
 * it. The caller completes the directory by writing the identity.
 */
import { logIndex, logPosition, term } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import type { Clock, Disk, DiskFile, Kv, Logger } from '../base/ports.ts'
import { FailStop } from '../dledger/log/fail-stop.ts'
import { type LogBase, writeLogBase } from '../dledger/log/log-base.ts'
import { RecordIndex } from '../dledger/log/log-index.ts'
import { checkSegmentBytes, refuseExisting } from '../dledger/log/log-options.ts'
import { LogScan } from '../dledger/log/log-scan.ts'
import { MetaStore } from '../dledger/log/files/meta-store.ts'
import {
  LOG_FOLDER,
  type LogShape,
  SegmentFiles,
  segmentPath,
  segmentStart,
} from '../dledger/log/files/segment.ts'
import { type BackupFrame, type BackupManifest, tailOf } from '../dledger/snapshot/backup-frames.ts'
import { SyncedMark } from '../dledger/log/files/synced-mark.ts'
import { writeRestoreRecord } from '../dledger/membership/restore-record.ts'
import { loadMachine } from '../broker/api/state.ts'
import { lastStampIn } from './record-chain.ts'
import { checkedFrames, rowsError } from './backup-check.ts'

export interface NewFolder {
  readonly disk: Disk
  /** Empty tables. */
  readonly kv: Kv
  readonly clock: Clock
  readonly logger: Logger
  readonly shape: LogShape
}

/**
 * Durably writes everything but the identity. Throws DATA_DAMAGED for a damaged backup, CONFIG_INVALID if the segment size
 * differs, and FOLDER_REFUSED if the directory is not empty.
 */
export async function restoreBackup(
  frames: AsyncIterable<BackupFrame>,
  folder: NewFolder,
): Promise<BackupManifest> {
  const { disk, kv, shape } = folder
  await refuseExisting(disk)
  const writer = new LogWriter(disk, shape)
  let manifest: BackupManifest | undefined
  let tailTimeMs = 0
  try {
    for await (const frame of checkedFrames(frames)) {
      if (frame.type === 'manifest') {
        manifest = frame.manifest
        checkSegmentBytes(manifest.segmentBytes, shape.segmentBytes)
      } else if (frame.type === 'rows') {
        await kv.batch(frame.rows.map(([key, value]) => ({ key, value })))
      } else if (frame.type === 'log') {
        await writer.write(frame.position, frame.bytes)
        if (manifest?.tail !== undefined) tailTimeMs = lastStampIn(frame.bytes, frame.position) ?? tailTimeMs
      }
    }
  } finally {
    await writer.close()
  }
  if (manifest === undefined) throw damaged('it has no manifest')
  await kv.sync()
  const stateTimeMs = await checkTables(kv, manifest)
  await finishLog(folder, manifest)
  await writeRestoreRecord(disk, Math.max(stateTimeMs, tailTimeMs))
  return manifest
}

/** Segment files that are written from front to end. */
class LogWriter {
  readonly #disk: Disk
  readonly #segmentBytes: number
  #start = -1
  #file: DiskFile | undefined

  constructor(disk: Disk, { segmentBytes }: LogShape) {
    this.#disk = disk
    this.#segmentBytes = segmentBytes
  }

  async write(position: number, bytes: Uint8Array): Promise<void> {
    const start = segmentStart(position, this.#segmentBytes)
    if (start !== this.#start) {
      await this.close()
      this.#file = await this.#disk.open(segmentPath(start), { create: true })
      this.#start = start
    }
    await this.#file?.write([bytes], position - start)
  }

  /** Makes the segment durable. */
  async close(): Promise<void> {
    const file = this.#file
    this.#file = undefined
    try {
      await file?.sync()
    } finally {
      await file?.close()
    }
  }
}

/** Verifies the restored tables against the manifest, and returns their log time. */
async function checkTables(kv: Kv, manifest: BackupManifest): Promise<number> {
  const { machine, problems } = await loadMachine(kv).catch((error: unknown) =>
    Promise.reject(rowsError(error)),
  )
  if (problems.length > 0) throw damaged(problems[0] ?? '')
  const { index, digest } = machine.digests().applied
  if (index === manifest.appliedIndex && digest === manifest.digest) return machine.now
  throw damaged(
    `its tables give digest ${digest} at entry ${index}, not ${manifest.digest} at ${manifest.appliedIndex}`,
  )
}

async function finishLog(folder: NewFolder, manifest: BackupManifest): Promise<void> {
  const { disk, clock, logger, shape } = folder
  const base: LogBase = {
    position: logPosition(manifest.base.position),
    index: logIndex(manifest.base.index),
    term: term(manifest.base.term),
    chain: manifest.base.chain,
    // The restored group is a new Raft cluster, so it does not inherit the saved configuration.
    configuration: null,
  }
  if (base.position > 0) await writeLogBase(disk, base)
  await disk.syncFolder(LOG_FOLDER)
  await checkLog(disk, shape, base, manifest)
  const mark = await SyncedMark.create(disk, clock, new FailStop('the log'), shape.segmentBytes)
  await mark.set(logPosition(manifest.end)).finally(() => mark.close())
  const meta = await MetaStore.open(disk, { create: true }, logger)
  await meta.save({ term: term(tailOf(manifest).lastTerm), votedFor: 0 }).finally(() => meta.close())
}

async function checkLog(disk: Disk, shape: LogShape, base: LogBase, manifest: BackupManifest): Promise<void> {
  const files = await SegmentFiles.open(disk, shape, base.position)
  try {
    const index = new RecordIndex(shape.segmentBytes, base)
    // This log is never truncated, so the index need not keep its pages in memory.
    index.settle(Number.MAX_SAFE_INTEGER)
    const fault = await new LogScan(files, index, shape, () => Promise.resolve(undefined)).toFault()
    if (fault !== undefined)
      throw damaged(`the record at position ${fault.position} is wrong: ${fault.reason}`)
    const { lastIndex, lastTerm } = tailOf(manifest)
    if (index.lastIndex !== lastIndex || index.end !== manifest.end) {
      throw damaged(`its log ends with entry ${index.lastIndex} instead of ${lastIndex}`)
    }
    const found = index.termOf(index.lastIndex)
    if (found !== lastTerm) throw damaged(`its log ends in term ${found} instead of ${lastTerm}`)
  } finally {
    await files.close()
  }
}

function damaged(reason: string): BrokerError {
  return new BrokerError('DATA_DAMAGED', `The backup cannot be restored: ${reason}.`)
}
