/** Makes a data directory private to its owner, including files that earlier versions created. */
import { chmod, lstat, readdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { messageOf } from '../base/errors.ts'
import { ignoreMissing } from './has-code.ts'

const OWNER_BITS = 0o700
const OTHERS_BITS = 0o077
const STICKY_BIT = 0o1000
/** The subdirectories that hold only files of the store. Each can be a mount point or a symbolic link. */
const STORE_DIRECTORIES = ['log', 'tables', 'index', 'lock.kernel']

/** Makes every file that this process creates from now on private. LevelDB takes the mode of its files only from the umask. */
export function createPrivateFiles(): void {
  process.umask(OTHERS_BITS)
}

/**
 * Removes group and other permissions from the files of the store. The directory itself is restricted only if it holds
 * nothing else that other users can read. Returns a warning if anything remains accessible.
 */
export async function restrictDataDirectory(directory: string): Promise<string | undefined> {
  try {
    for (const name of STORE_DIRECTORIES) await restrictTree(join(directory, name)).catch(ignoreMissing)
    const { mode } = await stat(directory)
    if ((mode & OTHERS_BITS) === 0) return undefined
    const shared = await sharedEntryOf(directory)
    if (shared === undefined && (mode & STICKY_BIT) === 0) {
      await chmod(directory, mode & OWNER_BITS)
      return undefined
    }
    const reason = shared === undefined ? 'it has the sticky bit' : `other users may need ${shared} in it`
    return `the data directory ${directory} stays open to other users, because ${reason}; the stored data is private`
  } catch (error) {
    return `other users may be able to read the data directory ${directory}: ${messageOf(error)}; restrict it with chmod -R go-rwx`
  }
}

async function restrictTree(directory: string): Promise<void> {
  await restrict(directory)
  for (const entry of await readdir(directory, { withFileTypes: true })) {
    if (entry.isFile()) await restrict(join(directory, entry.name)).catch(ignoreMissing)
  }
}

async function restrict(path: string): Promise<void> {
  const { mode } = await stat(path)
  if ((mode & OTHERS_BITS) !== 0) await chmod(path, mode & OWNER_BITS)
}

async function sharedEntryOf(directory: string): Promise<string | undefined> {
  for (const name of await readdir(directory)) {
    if (STORE_DIRECTORIES.includes(name)) continue
    const stats = await lstat(join(directory, name)).catch(ignoreMissing)
    if (stats !== undefined && (stats.mode & OTHERS_BITS) !== 0) return name
  }
  return undefined
}
