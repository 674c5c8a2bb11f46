/** Brings the data of a stopped member to the end of its log, in spare tables, and reads the messages of that state. */
import type { Clock, Disk, Kv, Logger } from '../base/ports.ts'
import type { LedgerMachine } from '../broker/api/ledger.ts'
import { headerOf, requireWellFormed } from '../broker/api/queries.ts'
import { type BrokerMachine, type MachineView, machineOf } from '../broker/api/state.ts'
import { LOG_FOLDER, type LogShape } from '../dledger/log/files/segment.ts'
import { LogReader } from '../dledger/log/log-reader.ts'
import { openOfflineLog } from '../dledger/log/offline-log.ts'
import { isPartial, setPartial } from '../dledger/log/partial-marker.ts'
import { readCut } from '../dledger/set-aside/log-cut.ts'
import { installSnapshot, isSnapshotReceived } from '../dledger/snapshot/snapshot-install.ts'
import { verifiedTables } from './backup-save.ts'
import { applyRecords, checkedRecords } from './export-messages.ts'
import { type Extent, ignoreDamage, SavedLog } from './saved-log.ts'

export interface SourceDirectory {
  /**
   * The member's directory. Files are never written, but they are renamed and removed, so a real directory needs a view that
   * only records those changes.
   */
  readonly disk: Disk
  /** A writable copy of the member's tables; `undefined` if they are too damaged to open. */
  readonly kv: Kv | undefined
  /** Empty tables, for a state from another source. */
  readonly spareKv: Kv
  readonly clock: Clock
  readonly logger: Logger
  readonly limits: Omit<LogShape, 'segmentBytes'>
}

/** The state at the end of a stopped member's log. It is valid only during the callback that receives it. */
export interface DirectoryState {
  readonly view: MachineView
  readonly ledgers: LedgerMachine
  readonly kv: Kv
  readonly log: SavedLog
  /** The directory holds only the end of a log, and its cluster kept everything below this position. Otherwise 0. */
  readonly startPosition: number
  /** The verified bytes; `undefined` if they are damaged or gone. */
  readonly read: (pointer: Extent) => Promise<Uint8Array | undefined>
  /** Why the state may lack messages that the member accepted. */
  readonly warnings: readonly string[]
}

/**
 * The whole log counts, because a member cannot know which of its last entries were acknowledged. Throws DATA_DAMAGED if
 * neither the tables nor the checkpoint are usable and retention has deleted the start of the log.
 */
export async function withDirectoryState<Result>(
  source: SourceDirectory,
  use: (state: DirectoryState) => Promise<Result>,
): Promise<Result> {
  const { disk, clock, limits, spareKv } = source
  const warnings: string[] = []
  const ownKv = await afterSnapshot(source)
  if (await isPartial(disk)) {
    warnings.push('the member had deleted old segments to make room, so it lacks messages')
    await setPartial(disk, false)
  }
  const tables = await verifiedTables(disk, ownKv)
  if (tables.kv === undefined) {
    for await (const rows of tables.rows()) await spareKv.batch(rows.map(([key, value]) => ({ key, value })))
  }
  const kv = tables.kv ?? spareKv
  const { machine, ledgers } = await machineOf(tables.rows())
  const startPosition = (await readCut(disk))?.keptPosition ?? 0
  // A scan of the whole log would end at the first damaged record.
  const log = await openOfflineLog(disk, clock, limits, { trustsIndexFiles: true })
  try {
    const { lastIndex } = log.index
    const reader = new LogReader(log.files, log.index, log.shape.segmentBytes)
    if (log.damage !== undefined) warnings.push(`the log is damaged after entry ${lastIndex}: ${log.damage}`)
    await replay(machine, kv, reader, lastIndex)
    if (machine.appliedIndex < lastIndex)
      warnings.push(
        `entry ${machine.appliedIndex + 1} is damaged, so the entries up to ${lastIndex} were not read`,
      )
    const saved = new SavedLog(log, reader)
    const read = (pointer: Extent): Promise<Uint8Array | undefined> =>
      saved.bytes(pointer).then(checkedMessage).catch(ignoreDamage)
    return await use({ view: machine, ledgers, kv, startPosition, read, log: saved, warnings })
  } finally {
    await log.files.close()
  }
}

/** Completes the installation of a snapshot that a crash interrupted, and returns the tables. */
async function afterSnapshot({ disk, kv, spareKv, logger }: SourceDirectory): Promise<Kv | undefined> {
  const isReceived = await isSnapshotReceived(disk)
  if (isReceived || (await disk.list(LOG_FOLDER)).includes('state.moving'))
    await installSnapshot(disk, spareKv, logger)
  return isReceived ? spareKv : kv
}

/** Applies the log to the machine, up to the first damaged record. */
async function replay(machine: BrokerMachine, kv: Kv, reader: LogReader, lastIndex: number): Promise<void> {
  let isNearDamage = false
  while (machine.appliedIndex < lastIndex) {
    const first = machine.appliedIndex + 1
    const records = await checkedRecords(reader, first, isNearDamage ? first : lastIndex).catch(ignoreDamage)
    if (records === undefined && isNearDamage) return
    if (records === undefined) isNearDamage = true
    else await kv.batch(applyRecords(machine, records))
  }
}

/** `produce --resend` refuses a whole file for one malformed message. */
function checkedMessage(stored: Uint8Array | undefined): Uint8Array | undefined {
  if (stored !== undefined) requireWellFormed(stored, headerOf(stored))
  return stored
}
