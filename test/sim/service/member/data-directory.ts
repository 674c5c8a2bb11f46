/** The simulated data directory of one member, which the production code opens, backs up and restores. */
import type { IndexStore } from '../../../../src/admin/member-queries.ts'
import { assert } from '../../../../src/base/assert.ts'
import { nodeId } from '../../../../src/base/brand.ts'
import type { BrokerError } from '../../../../src/base/errors.ts'
import type { Clock, Kv, Logger } from '../../../../src/base/ports.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { TABLE_PAGE } from '../../../../src/broker/machine/rows/tables.ts'
import { resumeMachine, withPageSummaries } from '../../../../src/broker/resume-machine.ts'
import { type LogRepair, LogStore } from '../../../../src/dledger/log/log-store.ts'
import { MetaStore } from '../../../../src/dledger/log/files/meta-store.ts'
import {
  readBackup,
  type BackupFrame,
  type BackupManifest,
} from '../../../../src/dledger/snapshot/backup-frames.ts'
import { installSnapshot } from '../../../../src/dledger/snapshot/snapshot-install.ts'
import { openOrFetchSnapshot } from '../../../../src/dledger/snapshot/snapshot-fetcher.ts'
import type { SnapshotOptions } from '../../../../src/dledger/snapshot/snapshot-transfer.ts'
import { recoverTables } from '../../../../src/dledger/tables/table-recovery.ts'
import { type LoadedMachine, loadVerifiedMachine } from '../../../../src/broker/load-machine.ts'
import type { Rebuilds } from '../../../../src/dledger/tables/rebuilds.ts'
import { restoreBackup } from '../../../../src/backup/backup-restore.ts'
import { saveBackup } from '../../../../src/backup/backup-save.ts'
import { verifyBackup } from '../../../../src/backup/backup-verify.ts'
import { SimDisk } from '../../../support/simulated/sim-disk.ts'
import { SimKv } from '../../../support/simulated/sim-kv.ts'
import { LOG_SHAPE } from '../settings.ts'

/** Runs of the index are small, as segments are. */
export const INDEX_RUN_WORDS = 1024

export interface OpenOptions {
  readonly clock: Clock
  readonly logger: Logger
  readonly repair: LogRepair
  readonly snapshots: SnapshotOptions
  readonly rebuilds: Rebuilds
  readonly tailCacheBytesMax: number
  readonly onFailure: (error: BrokerError) => void
}

/** The storage of a member that is about to run. */
export interface OpenedDirectory extends LoadedMachine {
  readonly meta: MetaStore
  readonly log: LogStore
  readonly kv: Kv
}

export interface Backup {
  readonly manifest: BackupManifest
  readonly frames: readonly BackupFrame[]
}

/** A disk and tables. Each process gets its own objects, so that pending writes of a dead process have no effect. */
export class DataDirectory {
  shape = LOG_SHAPE
  readonly disk: SimDisk
  kv: SimKv
  /** The message index. Only a year of the delivery ring stores one. */
  index = new SimKv()
  /** Whether the tables and the index take space on the disk. */
  countsStores = false
  /** Whether a fault has ever damaged or deleted the tables. Otherwise a rebuild indicates a bug. */
  wasDamaged = false
  /** Whether the current tables are corrupt. */
  isCorrupt = false

  constructor(disk = new SimDisk(), kv = new SimKv()) {
    // The hole in `log/base` is half a segment here, which is more than the last part of the reserve.
    disk.hasSparseFiles = true
    this.disk = disk
    this.kv = kv
    disk.storeBytes = () => (this.countsStores ? { tables: this.kv.bytes, index: this.index.bytes } : {})
  }

  get indexStore(): IndexStore {
    return {
      open: async () => this.index,
      destroy: async () => void (this.index = new SimKv()),
      runWords: INDEX_RUN_WORDS,
    }
  }

  /** Restores a backup, as `dledger snapshot restore` does. */
  static async restore(frames: readonly BackupFrame[], clock: Clock, logger: Logger): Promise<DataDirectory> {
    const directory = new DataDirectory()
    const { disk, kv } = directory
    await restoreBackup(streamOf(frames), { disk, kv: withBuffers(kv), clock, logger, shape: LOG_SHAPE })
    return directory
  }

  /** Backs up a stopped member, as `dledger snapshot save` does. Rejects unless `snapshot verify` accepts the result. */
  async save(clock: Clock, logger: Logger): Promise<Backup> {
    const { disk, kv } = this
    await installSnapshot(disk, kv, logger)
    const identity = { clusterId: 'simulated', group: 'simulated', members: [1, 2, 3].map(nodeId) }
    const chunks: Uint8Array[] = []
    const manifest = await saveBackup({ disk, kv, identity, clock, limits: LOG_SHAPE }, async (some) => {
      chunks.push(Buffer.concat(some))
    })
    const frames: BackupFrame[] = []
    for await (const frame of readBackup(streamOf(chunks))) frames.push(frame)
    await verifyBackup(streamOf(frames))
    return { manifest, frames }
  }

  /** Opens storage in the order of `openStorage`, which cannot run here because it creates the real disk and LevelDB. */
  async open({ logger, snapshots, rebuilds, ...rest }: OpenOptions): Promise<OpenedDirectory> {
    const { disk } = this
    const { clock, onFailure, repair } = rest
    const meta = await MetaStore.open(disk, { create: false, onFailure }, logger)
    const options = { ...rest, ...this.shape, create: false, term: meta.hardState.term }
    const open = async (): Promise<OpenedDirectory> => {
      const loaded = await recoverTables({
        disk,
        open: async () => withBuffers(this.kv),
        destroy: async () => this.#deleteTables(),
        load: loadVerifiedMachine,
        resume: resumeMachine,
        hasPeers: () => true,
        knownDamage: rebuilds.pendingDamage,
        rebuilding: () => assert(this.wasDamaged, 'only damaged tables are rebuilt'),
        logger,
      })
      rebuilds.opened(clock.mono())
      const committedIndex = loaded.machine.appliedIndex
      const kv = withPageSummaries(loaded.kv, loaded.machine)
      return { ...loaded, kv, meta, log: await LogStore.open(disk, { ...options, committedIndex }, logger) }
    }
    return openOrFetchSnapshot(open, () => ({
      ...snapshots,
      clock,
      log: options,
      logger,
      signal: repair.signal,
    }))
  }

  /** The directory that the next process opens. `powerLoss`, if given, selects which unsynced writes survive. */
  afterStop(powerLoss: Prng | null): DataDirectory {
    const disk = this.disk.copy()
    if (powerLoss === null) this.kv.settle()
    else {
      disk.crash(powerLoss)
      this.kv.crash(powerLoss)
    }
    if (powerLoss === null) this.index.settle()
    const { wasDamaged, isCorrupt, countsStores } = this
    const carried = { wasDamaged, isCorrupt, countsStores, index: this.index.durable() }
    return Object.assign(new DataDirectory(disk, this.kv.durable()), carried)
  }

  /** Deletes the tables of a stopped member. */
  loseTables(): void {
    this.wasDamaged = true
    this.#deleteTables()
  }

  /** Flips one bit of a row, or deletes the row. The member is not notified, and no simulated time passes. */
  async corruptTables(prng: Prng): Promise<void> {
    const { kv } = this
    kv.settle()
    const rows: (readonly [Uint8Array, Uint8Array])[] = []
    for await (const some of kv.durable().scan(new Uint8Array(0), Uint8Array.of(0xff))) rows.push(...some)
    if (rows.length === 0) return
    // Queue pages are favored, because they are the rows that a running member reads.
    const table = prng.chance(0.5) ? TABLE_PAGE : prng.pick([...new Set(rows.map(([key]) => key[1]))])
    const inTable = rows.filter(([other]) => other[1] === table)
    const [key, value] = prng.pick(inTable.length > 0 ? inTable : rows)
    const at = prng.below(value.byteLength)
    value[at] = (value[at] ?? 0) ^ (1 << prng.below(8))
    this.wasDamaged = this.isCorrupt = true
    const { hook } = kv
    kv.hook = undefined
    await kv.batch([{ key, value: prng.chance(0.2) ? null : value }])
    kv.hook = hook
    kv.settle()
  }

  #deleteTables(): void {
    this.isCorrupt = false
    this.kv = Object.assign(new SimKv(), { hook: this.kv.hook })
  }
}

/** Returns rows as `Buffer`s, as LevelDB does: `Buffer.slice` shares memory, whereas `Uint8Array.slice` copies. */
function withBuffers(kv: Kv): Kv {
  return {
    get: async (key) => {
      const value = await kv.get(key)
      return value && Buffer.from(value)
    },
    batch: (writes) =>
      kv.batch(writes.map(({ key, value }) => ({ key, value: value && new Uint8Array(value) }))),
    sync: () => kv.sync(),
    scan: (start, end) => kv.scan(start, end),
    snapshot: () => kv.snapshot(),
    close: () => kv.close(),
  }
}

export async function* streamOf<T>(items: readonly T[]): AsyncGenerator<T> {
  yield* items
}
