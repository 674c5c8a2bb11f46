/**
 * Opens the tables at startup, and rebuilds them if they are corrupt, missing or older than the start of the log. The
 * sources are, in order: the checkpoint, an empty store if the log is complete, a peer's snapshot. Raft then applies
 * the committed entries again.
 *
 * A crash during a rebuild needs no marker: the partial rows fail verification, and the next startup rebuilds again.
 */
import { type LogIndex, logIndex } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import type { Disk, Kv, Logger } from '../../base/ports.ts'
import { CHECKPOINT_PATH, readCheckpointIndex, readCheckpointRows } from './checkpoint-file.ts'
import { readLogBase } from '../log/log-base.ts'
import { RecordsGone } from '../repair/records-gone.ts'
import { installSnapshot, isSnapshotReceived } from '../snapshot/snapshot-install.ts'
import { isCorruption } from './tables-damaged.ts'

/** A machine that was loaded from the tables, and whatever else its loader returns. */
interface WithMachine {
  readonly machine: { readonly appliedIndex: LogIndex }
}

export interface TableRecoveryOptions<Loaded> {
  readonly disk: Disk
  /** Opens or creates the table store. Rejects with DATA_DAMAGED when it is corrupt. */
  readonly open: () => Promise<Kv>
  /** Deletes the table store, which is closed. */
  readonly destroy: () => Promise<void>
  /** Builds the machine. Rejects with DATA_DAMAGED unless the rows are exactly those of one state. */
  readonly load: (kv: Kv) => Promise<Loaded>
  /** A faster `load` that may leave damage to be found by a later read. Not used on tables that had damage. */
  readonly resume?: ((kv: Kv) => Promise<Loaded>) | undefined
  /** Whether the group has other members that can supply a snapshot. */
  readonly hasPeers: () => boolean
  /** Damage found while the member last ran. The tables are then rebuilt even if they verify now. */
  readonly knownDamage?: string | undefined
  /** Called when the tables are about to be rebuilt, from whichever source. */
  readonly rebuilding?: () => void
  readonly logger: Logger
}

/**
 * Installs any committed snapshot, and returns the open tables with their machine. Rejects with `RecordsGone` if only a
 * peer's snapshot can help (`openOrFetchSnapshot` fetches one), with DATA_DAMAGED if there is no peer either, and with
 * disk errors. The tables are left as they are in the first two cases.
 */
export async function recoverTables<Loaded extends WithMachine>(
  options: TableRecoveryOptions<Loaded>,
): Promise<Loaded & { readonly kv: Kv }> {
  const { disk, logger } = options
  const isTaken = await isSnapshotReceived(disk)
  if (isTaken) await options.destroy()
  const knownDamage = isTaken ? undefined : options.knownDamage
  let reason = knownDamage
  if (reason === undefined) {
    const found = await attempt(options, (kv) => installSnapshot(disk, kv, logger))
    if (typeof found !== 'string') return found
    // The snapshot's rows are corrupt, and the old log may be partly deleted.
    if (await isSnapshotReceived(disk)) throw new BrokerError('DATA_DAMAGED', found)
    reason = found
  }
  const base = await readLogBase(disk)
  const checkpoint = await usableCheckpoint(options, base.index)
  if (checkpoint !== undefined || base.index === 0) {
    logger.warn({ reason, from: checkpoint ?? 0 }, PHRASES.tablesRebuilding)
    options.rebuilding?.()
    await options.destroy()
    const rebuilt = await attempt(options, (kv) => (checkpoint === undefined ? kv.sync() : fill(kv, disk)))
    if (typeof rebuilt !== 'string') return rebuilt
    reason = rebuilt
  }
  if (options.hasPeers()) {
    logger.warn({ reason, needed: base.index }, PHRASES.tablesRebuildingFromPeer)
    options.rebuilding?.()
    throw new RecordsGone(logIndex(Math.max(base.index, 1)))
  }
  if (knownDamage !== undefined)
    return recoverTables({ ...options, knownDamage: undefined, resume: undefined })
  throw new BrokerError(
    'DATA_DAMAGED',
    `The tables cannot be rebuilt, because ${CHECKPOINT_PATH} is missing or damaged and the group has no other member: restore a backup. ${reason}`,
  )
}

/** Opens the tables, prepares them and loads the machine. Returns why they are unusable, with the store closed. */
async function attempt<Loaded extends WithMachine>(
  { disk, open, load, resume = load }: TableRecoveryOptions<Loaded>,
  prepare: (kv: Kv) => Promise<void>,
): Promise<(Loaded & { readonly kv: Kv }) | string> {
  let kv: Kv | undefined
  let reason: string
  try {
    kv = await open()
    await prepare(kv)
    const loaded = await resume(kv)
    const { appliedIndex } = loaded.machine
    const base = await readLogBase(disk)
    if (appliedIndex >= base.index) return { ...loaded, kv }
    reason = `The log begins after entry ${base.index} but the tables know only entry ${appliedIndex}.`
  } catch (error) {
    if (!isCorruption(error)) {
      await kv?.close()
      throw error
    }
    reason = error.message
  }
  await kv?.close()
  return reason
}

/** The index of the checkpoint, if the log continues it and all its pages verify. */
export async function usableCheckpoint(
  { disk, logger }: { readonly disk: Disk; readonly logger: Logger },
  baseIndex: LogIndex,
): Promise<LogIndex | undefined> {
  const index = await readCheckpointIndex(disk)
  if (index === undefined || index < baseIndex) return undefined
  try {
    for await (const _ of readCheckpointRows(disk));
    return index
  } catch (error) {
    if (!isCorruption(error)) throw error
    logger.warn({ index, error: error.message }, 'checkpoint damaged')
    return undefined
  }
}

async function fill(kv: Kv, disk: Disk): Promise<void> {
  for await (const rows of readCheckpointRows(disk)) {
    await kv.batch(rows.map(([key, value]) => ({ key, value })))
  }
  await kv.sync()
}
