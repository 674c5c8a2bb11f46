/**
 * The `Disk` port on the files of one directory. Operating system errors are passed through unchanged.
 *
 * Concurrent reads are limited, so that they never occupy all libuv threads and a write of Raft state always finds a
 * free one. This holds as long as UV_THREADPOOL_SIZE exceeds the sum of all readers' limits.
 *
 * The log is written on a pool thread too. Writing on the main thread would save the hand-off, but a stalled write
 * would then stop the heartbeats.
 */
import { constants, type Dirent, fdatasync, writev } from 'node:fs'
import { type FileHandle, mkdir, open, readdir, rename, rm, rmdir, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { assert } from '../base/assert.ts'
import type { DirectorySpace } from '../base/file-systems.ts'
import type { DiskFile, FileSize, FolderDisk, OpenOptions } from '../base/ports.ts'
import { directorySpace } from './directory-space.ts'
import { DirectWriter } from './direct-writer.ts'
import { hasCode, ignoreMissing } from './has-code.ts'
import { Semaphore } from './semaphore.ts'
import { writeFully } from './write-fully.ts'

/** The limit on concurrent reads across all files of a disk. */
const READS_MAX = 4

/**
 * Space is freed in steps of this size, with a pause after each. On ext4 with online discard, freeing a 256 MiB file
 * in one step stalls every fdatasync for 100 to 250 ms.
 */
const DISCARD_BYTES = 8 * 1024 * 1024
const DISCARD_PAUSE_MS = 10

/**
 * On Linux, O_DSYNC writes and syncs in one call, which saves a busy member one event loop turn. On other systems such
 * a write may remain in the disk's cache, so a sync follows each write.
 */
const DURABLE_WRITES = process.platform === 'linux' ? constants.O_DSYNC : 0

/** Only the owner may access the files, because they contain messages. */
const FILE_MODE = 0o600
const FOLDER_MODE = 0o700

export class NodeDisk implements FolderDisk {
  readonly #root: string
  readonly #reads = new Semaphore(READS_MAX)
  readonly #direct = new DirectWriter(DURABLE_WRITES)
  readonly #syncsFolders: boolean

  /** `root` is an existing directory. */
  constructor(root: string, platform: NodeJS.Platform = process.platform) {
    this.#root = root
    // Windows refuses to sync a directory (EPERM), but NTFS journals directory entries.
    this.#syncsFolders = platform !== 'win32'
  }

  async open(path: string, { create, isDurable = false }: OpenOptions): Promise<DiskFile> {
    const flags = constants.O_RDWR | (create ? constants.O_CREAT : 0) | (isDurable ? DURABLE_WRITES : 0)
    const handle = await open(this.#path(path), flags, FILE_MODE)
    return new NodeFile(
      handle,
      this.#reads,
      isDurable && DURABLE_WRITES === 0,
      isDurable ? this.#direct : null,
    )
  }

  list(folder: string): Promise<readonly string[]> {
    return this.#names(folder, (entry) => entry.isFile())
  }

  listFolders(folder: string): Promise<readonly string[]> {
    return this.#names(folder, (entry) => entry.isDirectory())
  }

  /** Examines one file at a time, so that it occupies one libuv thread. */
  async fileSizes(folder: string): Promise<readonly FileSize[]> {
    const files: FileSize[] = []
    for (const name of await this.list(folder)) {
      const stats = await stat(join(this.#path(folder), name), { bigint: true }).catch(ignoreMissing)
      if (stats) files.push({ name, bytes: Number(stats.size), identity: `${stats.dev}:${stats.ino}` })
    }
    return files
  }

  async #names(folder: string, isWanted: (entry: Dirent) => boolean): Promise<readonly string[]> {
    try {
      const entries = await readdir(this.#path(folder), { withFileTypes: true })
      return entries
        .filter(isWanted)
        .map((entry) => entry.name)
        .sort()
    } catch (error) {
      if (hasCode(error, 'ENOENT')) return []
      throw error
    }
  }

  async makeFolder(folder: string): Promise<void> {
    await mkdir(this.#path(folder), { recursive: true, mode: FOLDER_MODE })
  }

  async removeFolder(folder: string): Promise<void> {
    await rmdir(this.#path(folder))
  }

  async remove(path: string): Promise<void> {
    await rm(this.#path(path))
  }

  async rename(from: string, to: string): Promise<void> {
    await rename(this.#path(from), this.#path(to))
  }

  async syncFolder(folder: string): Promise<void> {
    if (!this.#syncsFolders) return
    const handle = await open(this.#path(folder), constants.O_RDONLY | constants.O_DIRECTORY)
    try {
      await handle.sync()
    } finally {
      await handle.close()
    }
  }

  async space(): Promise<DirectorySpace> {
    return directorySpace(this.#root)
  }

  #path(path: string): string {
    assert(!path.startsWith('/') && !path.split('/').includes('..'), 'a path stays within its directory', {
      path,
    })
    return join(this.#root, path)
  }
}

/** Closes a file that was dropped while open. Node would end the process when it collects the handle. */
const droppedFiles = new FinalizationRegistry<() => Promise<void>>(
  (close) => void close().catch(() => undefined),
)

function closerOf(handle: FileHandle, direct: DirectWriter | null): () => Promise<void> {
  return async () => {
    await direct?.leave(handle)
    await handle.close()
  }
}

class NodeFile implements DiskFile {
  readonly #handle: FileHandle
  readonly #reads: Semaphore
  readonly #syncsWrites: boolean
  readonly #direct: DirectWriter | null
  /** After a truncation, the next sync includes all metadata. */
  #truncated = false

  /** With `syncsWrites`, a sync follows each write. `direct` performs the writes that it accepts. */
  constructor(handle: FileHandle, reads: Semaphore, syncsWrites: boolean, direct: DirectWriter | null) {
    this.#handle = handle
    this.#reads = reads
    this.#syncsWrites = syncsWrites
    this.#direct = direct
    droppedFiles.register(this, closerOf(handle, direct), this)
  }

  async read(into: Uint8Array, position: number): Promise<number> {
    const result = await this.#reads.run(() => this.#handle.read(into, 0, into.byteLength, position))
    return result.bytesRead
  }

  async write(chunks: readonly Uint8Array[], position: number): Promise<void> {
    await writeFully((left, at) => this.#writeSome(left, at), chunks, position)
    if (this.#syncsWrites) await this.sync()
  }

  #writeSome(chunks: readonly Uint8Array[], position: number): Promise<number> {
    if (this.#direct?.takes(chunks, position)) return this.#direct.write(this.#handle, chunks, position)
    return writeAt(this.#handle.fd, chunks, position)
  }

  async sync(): Promise<void> {
    if (!this.#truncated) return dataSync(this.#handle.fd)
    await this.#handle.sync()
    this.#truncated = false
  }

  async truncate(size: number): Promise<void> {
    this.#truncated = true
    await this.#handle.truncate(size)
  }

  async size(): Promise<number> {
    return (await this.#handle.stat()).size
  }

  close(): Promise<void> {
    droppedFiles.unregister(this)
    return closerOf(this.#handle, this.#direct)()
  }

  async discard(): Promise<void> {
    try {
      // Truncation would also cut a hard-linked copy, such as one made with `cp -al`.
      if ((await this.#handle.stat()).nlink > 0) return
      for (let size = await this.size(); size > DISCARD_BYTES; size -= DISCARD_BYTES) {
        await this.#handle.truncate(size - DISCARD_BYTES)
        // The timer does not keep the process alive.
        await sleep(DISCARD_PAUSE_MS, undefined, { ref: false })
      }
    } finally {
      await this.close()
    }
  }
}

// These use the callback API: they run on every turn of a busy member, and `FileHandle` promises cost 10% more.

/** Issues one system call and returns the number of bytes written. */
function writeAt(descriptor: number, chunks: readonly Uint8Array[], position: number): Promise<number> {
  return new Promise((resolve, reject) => {
    writev(descriptor, chunks, position, (error, written) => {
      if (error === null) resolve(written)
      else reject(error)
    })
  })
}

function dataSync(descriptor: number): Promise<void> {
  return new Promise((resolve, reject) => {
    fdatasync(descriptor, (error) => {
      if (error === null) resolve()
      else reject(error)
    })
  })
}
