/**
 * An exclusive lock that the kernel holds for this process: it is visible in every pid and network namespace, and it
 * ends with the process. Node has no binding for it, so it is the fcntl lock that LevelDB takes on the file `LOCK` of a
 * database, here an empty one.
 *
 * An fcntl lock belongs to the process, and closing any descriptor of the file drops it. LevelDB opens and closes the
 * file even to refuse a second lock, so this module never asks it for a lock that this process holds.
 */
import { existsSync } from 'node:fs'
import { mkdir, readdir, realpath, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { Level } from 'level'
import { BrokerError, messageOf } from '../base/errors.ts'
import { hasCode } from './has-code.ts'

const LOCK_FILE = 'LOCK'

/** By real path; `undefined` while the lock is being taken. The reference keeps the garbage collector from closing it. */
const held = new Map<string, Level | undefined>()

export interface KernelLock {
  /** Call it once. */
  release(): Promise<void>
}

/** Locks `directory`, which holds nothing else. `undefined` when any process has the lock. Throws STORAGE_FAILED. */
export async function tryKernelLock(directory: string): Promise<KernelLock | undefined> {
  await mkdir(directory, { recursive: true, mode: 0o700 })
  const path = await realpath(directory)
  if (held.has(path)) return undefined
  held.set(path, undefined)
  try {
    const database = await openEmpty(path)
    held.set(path, database)
    return { release: () => database.close().finally(() => held.delete(path)) }
  } catch (error) {
    held.delete(path)
    if (isLocked(error)) return undefined
    const message = `The lock ${path} could not be taken: ${messageOf(causeOf(error))}`
    throw new BrokerError('STORAGE_FAILED', message, { cause: error })
  }
}

/** Whether another process has this LevelDB database open. Changes none of its data. This process must not have it open. */
export async function isOpenElsewhere(database: string): Promise<boolean> {
  if (!existsSync(join(database, LOCK_FILE))) return false
  // LevelDB takes the lock first, and then one of these two options fails the open before any recovery.
  const probe = new Level(database, { createIfMissing: false, errorIfExists: true })
  return probe.open().then(() => false, isLocked)
}

/** The database has no content, so whatever a power failure or corruption left of it is discarded. */
async function openEmpty(path: string): Promise<Level> {
  try {
    return await open(path)
  } catch (error) {
    if (isLocked(error)) throw error
    for (const name of await readdir(path))
      if (name !== LOCK_FILE) await rm(join(path, name), { force: true })
    return open(path)
  }
}

async function open(path: string): Promise<Level> {
  const database = new Level(path)
  await database.open()
  return database
}

function isLocked(error: unknown): boolean {
  return hasCode(causeOf(error), 'LEVEL_LOCKED')
}

function causeOf(error: unknown): unknown {
  return error instanceof Error && error.cause !== undefined ? error.cause : error
}
