/** `data set-aside`: empties the data directory of a stopped member, and keeps its contents in a copy. */
import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { symlink } from 'node:fs/promises'
import { basename, join, resolve } from 'node:path'
import { rethrowInvariant } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { spaceOf } from '../../base/file-systems.ts'
import { IDENTITY_PATH } from '../../base/identity-path.ts'
import { META_PATH } from '../../dledger/log/files/meta-store.ts'
import { SYNCED_MARK_PATH } from '../../dledger/log/files/synced-mark.ts'
import { readIdentity } from '../../dledger/membership/identity-store.ts'
import { describeCopy, partsOnOtherDisks } from '../../dledger/set-aside/copy-list.ts'
import { isDiskFull } from '../../dledger/set-aside/move-files.ts'
import { setAside } from '../../dledger/set-aside/set-aside.ts'
import { FolderLock, KERNEL_LOCK, refuseInUse } from '../../store/folder-lock.ts'
import { refuseMissingDisks } from '../../store/missing-disks.ts'
import { NodeDisk } from '../../store/node-disk.ts'
import { createPrivateFiles } from '../../store/private-files.ts'
import { RealClock } from '../../store/real-clock.ts'
import { keepOwnership } from '../member/offline-member.ts'

/** With less free space, a failure to take the lock is put down to the full disk. */
const LOCK_BYTES = 1024 * 1024

export interface SetAsideOptions {
  /** A part of the copy's name; by default the time. */
  readonly label?: string | undefined
  /** A complete member of this cluster stays. */
  readonly unlessCluster?: string | undefined
}

export interface SetAsideResult {
  /** Absolute; `null` if nothing was set aside. */
  readonly path: string | null
  readonly bytes: number
}

const NOTHING: SetAsideResult = { path: null, bytes: 0 }

/** Throws FOLDER_REFUSED while a process holds the directory, or one of its disks is missing. */
export async function setAsideDirectory(
  given: string,
  options: SetAsideOptions = {},
): Promise<SetAsideResult> {
  const directory = resolve(given)
  // The data on a missing disk would meet the next member when the disk is mounted again.
  await refuseMissingDisks(directory)
  if (!existsSync(directory)) return NOTHING
  createPrivateFiles()
  using _ownership = keepOwnership(directory)
  const disk = new NodeDisk(directory)
  await using _lock = await lockIfRoom(directory, disk)
  const { label = new Date().toISOString().replace(/[-:]|\.\d+/g, ''), unlessCluster } = options
  if (unlessCluster !== undefined && (await isMemberOf(directory, unlessCluster))) return NOTHING
  const name = `before-${label}-${randomBytes(4).toString('hex')}`
  const copy = await setAside({ disk, clock: new RealClock(), name, spareFolder: KERNEL_LOCK })
  if (copy === undefined) return NOTHING
  const path = join(directory, copy)
  await linkParts(path)
  return { path, bytes: (await describeCopy(path)).bytes }
}

/** The lock needs disk space. Where it cannot be taken for that reason, no member can start either. */
async function lockIfRoom(directory: string, disk: NodeDisk): Promise<AsyncDisposable | undefined> {
  const unlessFull = async (error: unknown): Promise<undefined> => {
    const isRefused = error instanceof BrokerError && error.code === 'FOLDER_REFUSED'
    if (isRefused || !(isDiskFull(error) || spaceOf(await disk.space(), '.').freeBytes < LOCK_BYTES))
      throw error
    return undefined
  }
  const lock = await FolderLock.take(directory).catch(unlessFull)
  if (lock !== undefined) return { [Symbol.asyncDispose]: () => lock.release().catch(unlessFull) }
  await refuseInUse(directory)
  return undefined
}

/** A fenced directory is no member of any cluster. */
async function isMemberOf(directory: string, clusterId: string): Promise<boolean> {
  if (![IDENTITY_PATH, META_PATH, SYNCED_MARK_PATH].every((path) => existsSync(join(directory, path))))
    return false
  const identity = await readIdentity(new NodeDisk(directory)).catch((error: unknown) =>
    error instanceof BrokerError && error.code === 'DATA_DAMAGED' ? undefined : Promise.reject(error),
  )
  return identity?.clusterId === clusterId && identity.fenced === undefined
}

/** The links let `cp -rL` copy a whole data directory. No command needs them, so a full disk may refuse them. */
async function linkParts(path: string): Promise<void> {
  for (const folder of (await partsOnOtherDisks(path)).keys())
    await symlink(join('..', folder, basename(path)), join(path, folder)).catch(rethrowInvariant)
}
