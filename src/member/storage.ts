/**
 * Opens the contents of a member's data directory in a crash-safe order: lock, identity, vote, tables, machine, log.
 * The tables precede the log because they record how far it is committed. A directory without an identity is
 * initialized only if the configuration founds a cluster or joins one under a new id. Otherwise it is refused, because
 * an empty directory may once have held votes and messages.
 */
import { randomUUID } from 'node:crypto'
import { join } from 'node:path'
import { INDEX_FOLDER } from '../admin/member-queries.ts'
import { rethrowInvariant } from '../base/assert.ts'
import { nodeId, type NodeId } from '../base/brand.ts'
import { HOUR_MS } from '../base/units.ts'
import type { BrokerConfig } from '../config/config.ts'
import { BrokerError } from '../base/errors.ts'
import { bufferPool } from '../base/memory/buffer-pool.ts'
import { planMemory } from '../base/memory/memory-plan.ts'
import type { Clock, FolderDisk, Kv, Logger } from '../base/ports.ts'
import type { LedgerMachine } from '../broker/api/ledger.ts'
import {
  type BrokerMachine,
  examineRows,
  type LoadedMachine,
  loadVerifiedMachine,
  resumeMachine,
  withPageSummaries,
} from '../broker/api/state.ts'
import { IdentityStore } from '../dledger/membership/identity-store.ts'
import { type LogRepair, LogStore } from '../dledger/log/log-store.ts'
import { MetaStore } from '../dledger/log/files/meta-store.ts'
import { makeRoomForLock, makeRoomForStart } from '../dledger/log/start-space.ts'
import { readConflict } from '../dledger/rollback/diverged-file.ts'
import type { History } from '../dledger/rollback/history.ts'
import { refuseHalfMoved } from '../dledger/set-aside/set-aside.ts'
import { openOrFetchSnapshot } from '../dledger/snapshot/snapshot-fetcher.ts'
import type { SnapshotOptions } from '../dledger/snapshot/snapshot-transfer.ts'
import { recoverTables } from '../dledger/tables/table-recovery.ts'
import type { ConfigurationAt } from '../raft/types.ts'
import { Rebuilds } from '../dledger/tables/rebuilds.ts'
import { FolderLock } from '../store/folder-lock.ts'
import { LevelKv } from '../store/level-kv.ts'
import { NodeDisk } from '../store/node-disk.ts'
import { restrictDataDirectory } from '../store/private-files.ts'
import { DEFER_OLDER_FILES } from '../store/table-verifier.ts'
import { Scrub } from '../dledger/repair/scrub.ts'
import { ScrubFile } from '../dledger/repair/scrub-file.ts'

/** The open stores. The member closes them. */
export interface MemberStorage {
  readonly disk: FolderDisk
  readonly lock: FolderLock
  readonly identity: IdentityStore
  readonly meta: MetaStore
  readonly log: LogStore
  /** This group's Raft configurations in the log. */
  readonly configurations: readonly ConfigurationAt[]
  readonly kv: Kv
  readonly machine: BrokerMachine
  /** The ledgers, a part of the machine. */
  readonly ledgers: LedgerMachine
  readonly rebuilds: Rebuilds
}

/** The part of the peer link that storage uses. */
export interface StorageLink {
  /** Called as soon as the identity of the directory is known, before any repair. */
  open(identity: IdentityStore): void
  repair(): LogRepair
  historyOf(peer: NodeId): History | undefined
  learnsOfChange(): Promise<boolean>
  snapshots(): Pick<SnapshotOptions, 'link' | 'source'>
}

/**
 * Throws FOLDER_REFUSED, DATA_DAMAGED or STORAGE_FAILED with a one-sentence message for the operator. `onFailure`
 * reports a later disk failure of the log or the vote, after which the member must stop. A damaged log is repaired over
 * `link`, without a deadline. Damaged or missing tables are rebuilt.
 */
export async function openStorage(
  config: BrokerConfig,
  clock: Clock,
  logger: Logger,
  onFailure: (error: BrokerError) => void,
  link: StorageLink,
  rebuilds: Rebuilds = new Rebuilds(),
): Promise<MemberStorage> {
  const disk = new NodeDisk(config.dataFolder)
  // The lock reports a directory that is unusable.
  await makeRoomForLock(disk).catch(rethrowInvariant)
  const lock = await FolderLock.take(config.dataFolder)
  const closers = [() => lock.release()]
  try {
    const warning = await restrictDataDirectory(config.dataFolder)
    if (warning !== undefined) logger.warn({ warning }, 'the data directory is not private')
    await refuseHalfMoved(disk, config.dataFolder)
    await makeRoomForStart({ disk, clock, logger }, () =>
      LevelKv.destroy(join(config.dataFolder, INDEX_FOLDER)),
    )
    const file = config.members.map((member) => nodeId(member.id)).sort((a, b) => a - b)
    const clusterId = config.bootstrap ?? config.join
    const members = config.join === undefined ? file : []
    const expected = { group: config.group, memberId: nodeId(config.id), members, clusterId }
    const known = await IdentityStore.load(disk, expected)
    const create = known === undefined
    if (!create) link.open(known)
    if (create && clusterId === undefined) throw emptyFolder(config)
    const meta = await MetaStore.open(disk, { create, onFailure }, logger)
    closers.push(() => meta.close())
    const tablesPath = join(config.dataFolder, 'tables')
    const repair = link.repair()
    const { segmentBytes, catchUpBytesPerSecond } = config.log
    const options = { clock, create, onFailure, segmentBytes, term: meta.hardState.term, repair }
    const plan = planMemory(config.memory?.limitBytes)
    const caches = { tailCacheBytesMax: plan.tailCacheBytes, readCacheBytesMax: plan.readCacheBytes }
    bufferPool.spareBytesMax = plan.spareBufferBytes
    const snapshotLogger = logger.child({ part: 'state' })
    const open = async (): Promise<LoadedMachine & { readonly kv: Kv; readonly log: LogStore }> => {
      const loaded = await recoverTables({
        disk,
        open: () => LevelKv.open(tablesPath, DEFER_OLDER_FILES),
        destroy: () => LevelKv.destroy(tablesPath),
        load: loadVerifiedMachine,
        resume: resumeMachine,
        hasPeers: () => !create && repair.source.peers.length > 0,
        knownDamage: rebuilds.pendingDamage,
        rebuilding: () => rebuilds.tableCount++,
        logger: snapshotLogger,
      })
      rebuilds.opened(clock.mono())
      const committedIndex = loaded.machine.appliedIndex
      try {
        const log = await LogStore.open(
          disk,
          { ...options, ...caches, committedIndex },
          logger.child({ part: 'log' }),
        )
        return { ...loaded, kv: withPageSummaries(loaded.kv, loaded.machine), log }
      } catch (error) {
        await loaded.kv.close()
        throw error
      }
    }
    const conflict = known && (await readConflict(disk, known.identity.clusterId))
    const { kv, machine, ledgers, log } = await openOrFetchSnapshot(open, () => ({
      conflict,
      member: known && {
        disk,
        clusterId: known.identity.clusterId,
        historyOf: (peer) => link.historyOf(peer),
      },
      ...link.snapshots(),
      disk,
      clock,
      examine: examineRows,
      bytesPerSecond: catchUpBytesPerSecond,
      log: options,
      foundedAt: known?.identity.foundedAt,
      logger: snapshotLogger,
      signal: repair.signal,
    }))
    closers.push(
      () => kv.close(),
      () => log.close(),
    )
    const identity = known ?? (await IdentityStore.create(disk, expected, randomUUID()))
    const { members: founders, known: addresses, foundedAt = 0 } = identity.identity
    const configurations = log.configurations.filter(({ index }) => index > foundedAt)
    // A restore records the addresses of founders whose ids come from the backup instead of the file.
    if (configurations.length === 0 && addresses === undefined) await checkFounders(founders, file, link)
    if (create) link.open(identity)
    return { disk, lock, identity, meta, log, configurations, kv, machine, ledgers, rebuilds }
  } catch (error) {
    // A failure to close must not hide why the directory was refused.
    for (const close of closers.toReversed()) await close().catch(() => undefined)
    throw error
  }
}

/**
 * Refuses a member list that differs from the founders: it belongs to another group, or tries to change this one.
 * The exception is a change that this member has missed, which only a peer can confirm.
 */
async function checkFounders(
  founders: readonly NodeId[],
  file: readonly NodeId[],
  link: StorageLink,
): Promise<void> {
  if (founders.length === 0 || founders.join() === file.join() || (await link.learnsOfChange())) return
  const [were, are] = [founders.join(', '), file.join(', ')]
  const message = `The data folder belongs to members ${were}, not to members ${are}; members change by "dledger-cli member add" and "dledger-cli member replace". If they have changed, start the other members first.`
  throw new BrokerError('FOLDER_REFUSED', message)
}

function emptyFolder(config: BrokerConfig): BrokerError {
  return new BrokerError(
    'FOLDER_REFUSED',
    `data folder ${config.dataFolder} is empty and the configuration founds no cluster: put the member's own folder back, run "dledger-cli member init" once for each member of a new group, or "join" the id of a cluster to become a new member of it under a new id (docs/operating/recovery.md)`,
  )
}

/** The scrub reads retained data at least this many times before retention deletes it. */
const READS_MIN = 3

/** One pass takes the configured period, or a third of the retention time if that is less. */
export function openScrub(
  { log, retention }: Pick<BrokerConfig, 'log' | 'retention'>,
  storage: Pick<MemberStorage, 'log' | 'disk'>,
  clock: Clock,
  logger: Logger,
): Scrub {
  return new Scrub({
    log: storage.log.integrity,
    file: new ScrubFile(storage.disk),
    get periodMs() {
      return Math.min(log.scrubPeriodMs, (retention.hours * HOUR_MS) / READS_MIN)
    },
    clock,
    logger,
  })
}
