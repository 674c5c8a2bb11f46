/** File system changes outside the log that survive a power failure. A name is durable once its directory is synced. */
import { mkdir, rename } from 'node:fs/promises'
import { dirname, resolve } from 'node:path'
import { NodeDisk } from './node-disk.ts'

/** Creates a directory and its missing parents, private to the user, and syncs the parent of each one. */
export async function makeDirectoryDurably(path: string): Promise<void> {
  const firstCreated = await mkdir(resolve(path), { recursive: true, mode: 0o700 })
  if (firstCreated === undefined) return
  for (let created = resolve(path); created.length >= firstCreated.length; created = dirname(created)) {
    await syncDirectory(dirname(created))
  }
}

/** Renames a synced file within its directory and syncs the directory. */
export async function renameDurably(from: string, to: string): Promise<void> {
  await rename(from, to)
  await syncDirectory(dirname(to))
}

function syncDirectory(path: string): Promise<void> {
  return new NodeDisk(path).syncFolder('.')
}
