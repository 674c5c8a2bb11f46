/** Moves a member's files into a copy, only by renaming them. Each function can be repeated after a crash. */
import type { FolderDisk } from '../../base/ports.ts'
import { hasCode, ignoreMissing } from '../../store/has-code.ts'
import { finalName, isCopyName } from './layout.ts'

const MISSING_FILE = 'no-such-file'
/** Files that hold no data of their own, by directory, in the order in which a full disk loses them. */
const EXPENDABLE: readonly (readonly [folder: string, name: RegExp])[] = [
  ['.', /^ballast$/],
  ['log', /^ballast$/],
  ['index', /^/],
  ['tables', /^(?:ballast|LOG(?:\.old)?)$/],
  ['log', /^scrub$|\.index$/],
]

/** Durably moves all files of a store directory. One rename suffices unless it is a link or a mount point. */
export async function moveFolder(disk: FolderDisk, copy: string, folder: string): Promise<void> {
  const names = await disk.list(folder)
  if (names.length > 0 && (await renameWhole(disk, copy, folder))) return syncFolders(disk, [copy, '.'])
  await moveFiles(disk, copy, folder, names)
}

/** Durably moves these files of a store directory, in order. */
export async function moveFiles(
  disk: FolderDisk,
  copy: string,
  folder: string,
  names: readonly string[],
): Promise<void> {
  // A killed run may have moved the last file without a sync.
  await disk.syncFolder(folder).catch(ignoreMissing)
  if (names.length === 0) return
  const isLocal = await canRenameOutOf(disk, folder)
  const target = isLocal ? `${copy}/${folder}` : `${folder}/${finalName(copy)}`
  const store = isLocal ? undefined : folder
  await makeFolder(disk, target, store)
  for (const name of names) {
    await withRoom(disk, store, () => disk.rename(`${folder}/${name}`, `${target}/${name}`)).catch(
      async (error: unknown) => {
        // Making room may have deleted the file.
        if (!hasCode(error, 'ENOENT') || (await disk.list(folder)).includes(name)) throw error
      },
    )
  }
  await syncFolders(disk, [target, folder])
}

/** Durably creates a directory. `store` is the store directory on whose disk it is, if that is another disk. */
export async function makeFolder(disk: FolderDisk, path: string, store?: string): Promise<void> {
  await withRoom(disk, store, () => disk.makeFolder(path))
  await disk.syncFolder(path.includes('/') ? path.slice(0, path.lastIndexOf('/')) : '.')
}

export async function syncFolders(disk: FolderDisk, folders: readonly string[]): Promise<void> {
  for (const folder of folders) await disk.syncFolder(folder)
}

export function isDiskFull(error: unknown): boolean {
  return hasCode(error, 'ENOSPC') || hasCode(error, 'EDQUOT')
}

/** A rename between two mounts fails with EXDEV before the file is looked up, even if both show the same file system. */
async function canRenameOutOf(disk: FolderDisk, folder: string): Promise<boolean> {
  try {
    await disk.rename(`${folder}/${MISSING_FILE}`, MISSING_FILE)
    return true
  } catch (error) {
    if (hasCode(error, 'EXDEV')) return false
    if (hasCode(error, 'ENOENT')) return true
    throw error
  }
}

async function renameWhole(disk: FolderDisk, copy: string, folder: string): Promise<boolean> {
  const isPlain =
    (await disk.listFolders('.')).includes(folder) &&
    !(await disk.listFolders(folder)).some(isCopyName) &&
    !(await disk.listFolders(copy)).includes(folder)
  if (!isPlain) return false
  await disk.syncFolder(folder)
  try {
    await disk.rename(folder, `${copy}/${folder}`)
    return true
  } catch (error) {
    if (hasCode(error, 'EBUSY') || hasCode(error, 'EXDEV') || isDiskFull(error)) return false
    throw error
  }
}

/** Repeats `change` while the disk is full, and deletes one expendable file before each attempt. */
async function withRoom(
  disk: FolderDisk,
  store: string | undefined,
  change: () => Promise<void>,
): Promise<void> {
  for (;;) {
    try {
      return await change()
    } catch (error) {
      if (!isDiskFull(error) || !(await removeExpendable(disk, store))) throw error
    }
  }
}

async function removeExpendable(disk: FolderDisk, store: string | undefined): Promise<boolean> {
  for (const [folder, pattern] of EXPENDABLE) {
    if (folder !== (store ?? folder)) continue
    const name = (await disk.list(folder)).find((one) => pattern.test(one))
    if (name === undefined) continue
    await disk.remove(folder === '.' ? name : `${folder}/${name}`)
    // A journaling file system reuses the blocks only after the removal is committed.
    await disk.syncFolder(folder)
    return true
  }
  return false
}
