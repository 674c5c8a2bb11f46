/** Backup storage in a directory of the file system. */
import { createReadStream } from 'node:fs'
import { open, readdir, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { BrokerError } from '../../base/errors.ts'
import { makeDirectoryDurably, renameDurably } from '../../store/durable-files.ts'
import { tryKernelLock } from '../../store/kernel-lock.ts'
import { NodeDisk } from '../../store/node-disk.ts'
import { LOCK_NAME, partName } from '../backup-manifest.ts'
import { type BackupStore, isMissing, type NewFile, READ_BYTES } from './backup-store.ts'

export class DirectoryStore implements BackupStore {
  readonly path: string

  constructor(path: string) {
    this.path = path
  }

  child(name: string): BackupStore {
    return new DirectoryStore(join(this.path, name))
  }

  async children(): Promise<string[]> {
    const names: string[] = []
    for (const name of await readdir(this.path)) {
      // The root of a file system has an unreadable lost+found.
      if (name !== 'lost+found' && (await stat(join(this.path, name))).isDirectory()) names.push(name)
    }
    return names
  }

  async sizes(isWanted: (name: string) => boolean): Promise<Map<string, number>> {
    const sizes = new Map<string, number>()
    for (const name of (await readdir(this.path)).filter(isWanted)) {
      try {
        sizes.set(name, (await stat(join(this.path, name))).size)
      } catch (error) {
        // A concurrent backup has renamed or pruned the file.
        if (!isMissing(error)) throw error
      }
    }
    return sizes
  }

  read(name: string): AsyncIterable<Uint8Array> {
    return createReadStream(join(this.path, name), { highWaterMark: READ_BYTES })
  }

  async create(name: string): Promise<NewFile> {
    const part = join(this.path, partName(name))
    await rm(part, { force: true })
    const file = await open(part, 'wx', 0o600)
    return {
      write: (bytes) => file.writeFile(bytes),
      publish: async () => {
        await file.sync()
        await file.close()
        await renameDurably(part, join(this.path, name))
      },
      close: () => file.close(),
    }
  }

  async remove(names: readonly string[]): Promise<void> {
    for (const name of names) await rm(join(this.path, name))
    await new NodeDisk(this.path).syncFolder('.')
  }

  /** Creates the directory if needed. */
  async withLock<T>(change: () => Promise<T>): Promise<T> {
    await makeDirectoryDurably(this.path)
    const lock = await tryKernelLock(join(this.path, LOCK_NAME))
    if (lock === undefined)
      throw new BrokerError('BUSY', `another backup or prune is running in ${this.path}`)
    try {
      return await change()
    } finally {
      await lock.release()
    }
  }
}

/** A string is the path of an unencrypted directory. */
export function storeAt(place: BackupStore | string): BackupStore {
  return typeof place === 'string' ? new DirectoryStore(place) : place
}
