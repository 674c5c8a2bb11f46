/** Opens a data directory without changing it, so that it may be on read-only media or belong to someone else. */
import { constants } from 'node:fs'
import { chmod, copyFile, mkdir, open, stat } from 'node:fs/promises'
import { dirname, join, posix } from 'node:path'
import { broken } from '../../base/assert.ts'
import type { Disk, DiskFile } from '../../base/ports.ts'
import { partsOnOtherDisks } from '../../dledger/set-aside/copy-list.ts'
import { ignoreMissing } from '../../store/has-code.ts'
import { NodeDisk } from '../../store/node-disk.ts'

/** A `Disk` whose files cannot be written. A rename or a removal changes only the view. */
export class DirectoryView implements Disk {
  /** The real path of each file. */
  readonly #files: Map<string, string>

  private constructor(files: Map<string, string>) {
    this.#files = files
  }

  /** Includes the parts of a set-aside copy that are on other disks. `path` is absolute. */
  static async open(path: string): Promise<DirectoryView> {
    const own = ['.', 'log', 'tables'].map((folder) => [folder, join(path, folder)] as const)
    const files = new Map<string, string>()
    for (const [folder, real] of [...own, ...(await partsOnOtherDisks(path))])
      for (const name of await new NodeDisk(real).list('.'))
        files.set(posix.join(folder, name), join(real, name))
    return new DirectoryView(files)
  }

  /** Copies the tables into the new directory `target`, because LevelDB writes to a store that it opens. */
  async copyTables(target: string): Promise<void> {
    await mkdir(target)
    for (const name of await this.list('tables')) {
      await copyFile(this.#realPath(`tables/${name}`), join(target, name), constants.COPYFILE_FICLONE)
      await chmod(join(target, name), 0o600)
    }
  }

  /** The names, sizes and modification times of the log's files. */
  async logStamp(): Promise<string> {
    const stamps: string[] = []
    for (const name of await this.list('log')) {
      const stats = await stat(this.#realPath(`log/${name}`)).catch(ignoreMissing)
      stamps.push(`${name} ${stats?.size} ${stats?.mtimeMs}`)
    }
    return stamps.join('\n')
  }

  async open(path: string): Promise<DiskFile> {
    const handle = await open(this.#realPath(path), 'r')
    const refuse = (): never => broken('a view of a directory writes nothing', { path })
    return {
      read: async (into, position) => (await handle.read(into, 0, into.byteLength, position)).bytesRead,
      size: async () => (await handle.stat()).size,
      close: () => handle.close(),
      discard: () => handle.close(),
      sync: async () => undefined,
      write: refuse,
      truncate: refuse,
    }
  }

  async list(folder: string): Promise<readonly string[]> {
    const paths = [...this.#files.keys()].filter((path) => dirname(path) === folder)
    return paths.map((path) => posix.basename(path)).sort()
  }

  async remove(path: string): Promise<void> {
    this.#realPath(path)
    this.#files.delete(path)
  }

  async rename(from: string, to: string): Promise<void> {
    this.#files.set(to, this.#realPath(from))
    this.#files.delete(from)
  }

  async makeFolder(): Promise<void> {}

  async syncFolder(): Promise<void> {}

  async space(): Promise<{ readonly freeBytes: number; readonly totalBytes: number }> {
    return { freeBytes: 0, totalBytes: 0 }
  }

  #realPath(path: string): string {
    const real = this.#files.get(path)
    if (real === undefined)
      throw Object.assign(new Error(`ENOENT: ${path} does not exist`), { code: 'ENOENT' })
    return real
  }
}
