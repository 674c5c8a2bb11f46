/** What the commands share that work on the data directory of a stopped member. Each holds its lock meanwhile. */
import { chownSync, existsSync, mkdirSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { refuseRocketmqStore } from '../../store/rocketmq-store.ts'
import { nodeId } from '../../base/brand.ts'
import type { BrokerConfig } from '../../config/config.ts'
import { BrokerError } from '../../base/errors.ts'
import { ENTRY_BYTES_MAX, WRITE_BYTES_MAX } from '../../base/limits.ts'
import type { Clock, Disk, FolderDisk, Kv, Logger } from '../../base/ports.ts'
import {
  type Identity,
  type IdentityExpected,
  IdentityStore,
} from '../../dledger/membership/identity-store.ts'
import { RECORD_HEADER_BYTES } from '../../dledger/log/files/record-codec.ts'
import { LOG_FOLDER } from '../../dledger/log/files/segment.ts'
import { finishCut } from '../../dledger/set-aside/log-cut.ts'
import { refuseHalfMoved } from '../../dledger/set-aside/set-aside.ts'
import { installSnapshot } from '../../dledger/snapshot/snapshot-install.ts'
import { isCorruption } from '../../dledger/tables/tables-damaged.ts'
import { openLogger } from '../../observe/logger.ts'
import { processUser } from '../../store/file-owners.ts'
import { FolderLock } from '../../store/folder-lock.ts'
import { LevelKv } from '../../store/level-kv.ts'
import { refuseMissingDisks } from '../../store/missing-disks.ts'
import { NodeDisk } from '../../store/node-disk.ts'
import { createPrivateFiles, restrictDataDirectory } from '../../store/private-files.ts'
import { RealClock } from '../../store/real-clock.ts'
import { giveFilesAtEnd, memberUser } from './member-user.ts'

/** The limits with which members write their logs. */
export const LOG_LIMITS = {
  recordBytesMax: ENTRY_BYTES_MAX + RECORD_HEADER_BYTES,
  writeBytesMax: WRITE_BYTES_MAX,
}

export interface LockedDirectory {
  readonly config: BrokerConfig
  readonly disk: FolderDisk
  readonly clock: Clock
  readonly logger: Logger
}

export interface StoppedMember extends LockedDirectory {
  readonly identity: Identity
}

/** Runs `use` on the data directory, which is created if it is missing. Throws FOLDER_REFUSED while it is in use. */
export async function withDirectory<T>(
  config: BrokerConfig,
  use: (directory: LockedDirectory) => Promise<T>,
): Promise<T> {
  await refuseMissingDisks(config.dataFolder)
  refuseRocketmqStore(config.dataFolder)
  createPrivateFiles()
  using _ownership = keepOwnership(config.dataFolder)
  const lock = await FolderLock.take(config.dataFolder)
  try {
    // The member reports at its start what stays open.
    await restrictDataDirectory(config.dataFolder)
    const { logger } = openLogger({ level: 'error', file: undefined, fields: {} })
    const [disk, clock] = [new NodeDisk(config.dataFolder), new RealClock()]
    await refuseHalfMoved(disk, config.dataFolder)
    await finishCut(disk, clock)
    return await use({ config, disk, clock, logger })
  } finally {
    await lock.release()
  }
}

/**
 * Under root, gives the files of the directory to the member's user when the command ends. The command cannot simply
 * become that user, who may have no access to the backup file.
 */
export function keepOwnership(directory: string): Disposable | undefined {
  const user = memberUser(directory)
  if (user.uid === processUser().uid) return undefined
  const missing: string[] = []
  for (let path = directory; !existsSync(path); path = dirname(path)) missing.push(path)
  mkdirSync(directory, { recursive: true })
  for (const path of missing) chownSync(path, user.uid, user.gid)
  return giveFilesAtEnd(directory, user)
}

/** As `withDirectory`, for a directory that must hold the member that the configuration names. */
export async function withStoppedMember<T>(
  config: BrokerConfig,
  use: (member: StoppedMember) => Promise<T>,
): Promise<T> {
  const empty = new BrokerError('FOLDER_REFUSED', `${config.dataFolder} contains no member data.`)
  if (!existsSync(config.dataFolder)) throw empty
  return withDirectory(config, async (directory) => {
    const identity = await IdentityStore.read(directory.disk, expectedIdentity(config, undefined))
    if (identity === undefined) throw empty
    return use({ ...directory, identity })
  })
}

/**
 * Runs `use` on the tables of a stopped member, `undefined` when they are too damaged to open. First finishes the
 * installation of a snapshot that a crash interrupted, which leaves tables and log half replaced.
 */
export async function withTables<T>(
  { config, disk, logger }: StoppedMember,
  use: (kv: Kv | undefined) => Promise<T>,
): Promise<T> {
  const path = join(config.dataFolder, 'tables')
  const isInstalling = await isStateInstalling(disk)
  const kv = await LevelKv.open(path).catch((error: unknown) => {
    if (isInstalling || !isCorruption(error)) throw error
    return undefined
  })
  try {
    if (kv !== undefined && isInstalling) await installSnapshot(disk, kv, logger)
    return await use(kv)
  } finally {
    await kv?.close()
  }
}

async function isStateInstalling(disk: Disk): Promise<boolean> {
  return (await disk.list(LOG_FOLDER)).some((name) => name === 'state.taken' || name === 'state.moving')
}

/** The identity that the configuration describes; any cluster if `clusterId` is `undefined`. */
export function expectedIdentity(config: BrokerConfig, clusterId: string | undefined): IdentityExpected {
  const members = config.members.map((member) => nodeId(member.id))
  return { clusterId, group: config.group, memberId: nodeId(config.id), members }
}

/** Throws CONFIG_INVALID for a configuration that would create the directory again by itself once it is emptied. */
export function refuseSelfFounding({ bootstrap, join: joined }: BrokerConfig): void {
  if (bootstrap === undefined && joined === undefined) return
  const key = bootstrap === undefined ? 'join' : 'bootstrap'
  const message = `--cluster-id replaces "${key}": remove that key from the configuration`
  throw new BrokerError('CONFIG_INVALID', message)
}
