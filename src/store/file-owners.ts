/** Finds and repairs the files of a data directory that the member's user cannot use, typically because root wrote them. */
import { lchownSync, lstatSync, readdirSync, type Stats, statSync } from 'node:fs'
import { join } from 'node:path'
import { hasCode } from './has-code.ts'

/** The top-level entries that a member writes, with their temporary files. Anything else may be the operator's. */
const STORE_ENTRY =
  /^(?:log|tables|index|tls|lock\.\w+|lock-[\w-]+|(?:meta|identity\.json|restore\.json)(?:\.\w+)?)$/
/** Matches the entries of a data directory that only the commands for a stopped member write. */
const OFFLINE_ENTRY = /^(?:failovers\.json(?:\.\w+)?|before-.+-[\da-f]{8}(?:\.\w+)?)$/
const READ_WRITE = 0o6

export interface User {
  readonly uid: number
  readonly gid: number
  /** Supplementary groups. */
  readonly groups?: readonly number[]
}

export interface OwnedFile {
  readonly path: string
  readonly stats: Stats
}

/** The directory and those of the store's files in it that belong to another user and are closed to `user`. */
export function unusableFiles(directory: string, user: User): OwnedFile[] {
  if (user.uid === 0) return []
  return storeFiles(directory, user).filter(({ stats: { uid, gid, mode } }) => {
    const isInGroup = gid === user.gid || user.groups?.includes(gid) === true
    return uid !== user.uid && ((isInGroup ? mode >> 3 : mode) & READ_WRITE) !== READ_WRITE
  })
}

/** Tells the top-level entries of a directory that a program writes from those of the operator. */
export type IsOwnEntry = (name: string) => boolean

/** Gives root's files in the store to `user`. Synchronous, so that it can run while the process exits. */
export function giveFilesTo(
  directory: string,
  user: User,
  isOwn: IsOwnEntry = (name) => STORE_ENTRY.test(name) || OFFLINE_ENTRY.test(name),
): void {
  for (const { path, stats } of storeFiles(directory, user, isOwn)) {
    // A hard link may be another name of a file outside the directory.
    if (stats.uid === 0 && (stats.isDirectory() || stats.nlink === 1)) {
      try {
        lchownSync(path, user.uid, user.gid)
      } catch (error) {
        if (!hasCode(error, 'ENOENT')) throw error
      }
    }
  }
}

/** The user of this process. */
export function processUser(): User {
  return { uid: process.geteuid?.() ?? 0, gid: process.getegid?.() ?? 0, groups: process.getgroups?.() ?? [] }
}

function storeFiles(
  directory: string,
  user: User,
  isOwn: IsOwnEntry = (name) => STORE_ENTRY.test(name),
): OwnedFile[] {
  // The trailing dot makes `lchown` act on the directory even if its path is a symbolic link.
  const path = `${directory}/.`
  const stats = orNothing(() => lstatSync(path))
  if (stats === undefined) return []
  const names = namesIn(directory).filter(isOwn)
  return [{ path, stats }, ...names.flatMap((name) => treeOf(join(directory, name), user, true))]
}

/** A top-level entry can be a symbolic link to another disk. It is followed only into a directory that `user` owns. */
function treeOf(path: string, user: User, mayBeLink: boolean): OwnedFile[] {
  const stats = orNothing(() => lstatSync(path))
  if (stats === undefined) return []
  const below = (): OwnedFile[] => namesIn(path).flatMap((name) => treeOf(join(path, name), user, false))
  if (!stats.isSymbolicLink()) return [{ path, stats }, ...(stats.isDirectory() ? below() : [])]
  return mayBeLink && orNothing(() => statSync(path))?.uid === user.uid ? below() : []
}

function namesIn(directory: string): string[] {
  return (orNothing(() => readdirSync(directory)) ?? []).filter((name) => name !== 'lost+found')
}

/** A running member deletes files during the walk, and a closed directory is reported without its contents. */
function orNothing<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
