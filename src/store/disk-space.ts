/**
 * The size and free space of a file system. Linux counts blocks in fragments (`f_frsize`), but Node's `statfs` reports
 * only the preferred I/O size (`f_bsize`). The two differ on virtiofs (4 KiB and 1 MiB) and on some FUSE file systems,
 * so the fragment size is read with stat(1).
 */
import { execFile } from 'node:child_process'
import { statfs } from 'node:fs/promises'
import { promisify } from 'node:util'
import type { FileSystemSpace } from '../base/file-systems.ts'

const STAT_MS_MAX = 5_000
/** A file system with blocks up to this size is taken to have no smaller fragments, which saves a child process. */
const PLAIN_BLOCK_BYTES_MAX = 4096

export type DiskSpace = FileSystemSpace

/** The system queries about the file system of a path. */
export interface SpaceSource {
  statfs(path: string): Promise<{
    readonly bavail: number
    readonly blocks: number
    readonly bsize: number
    readonly files?: number
    readonly ffree?: number
  }>
  /** `undefined` if the size cannot be determined. Rejects if the failure may be transient. */
  fragmentBytes(path: string): Promise<number | undefined>
}

/** The space of the file system that holds `path`. Rejects with the error of `statfs`. */
export const diskSpace: (path: string) => Promise<DiskSpace> = spaceReader({ statfs, fragmentBytes })

/** Creates a `diskSpace` that asks for the fragment size once per path, and uses the block size while it is unknown. */
export function spaceReader(source: SpaceSource): (path: string) => Promise<DiskSpace> {
  const fragments = new Map<string, Promise<number | undefined>>()
  const fragmentOf = (path: string): Promise<number | undefined> => {
    const fragment =
      fragments.get(path) ??
      source.fragmentBytes(path).catch(() => {
        fragments.delete(path)
        return undefined
      })
    fragments.set(path, fragment)
    return fragment
  }
  return async (path) => {
    const { bavail, blocks, bsize, files = 0, ffree = 0 } = await source.statfs(path)
    const unitBytes = bsize <= PLAIN_BLOCK_BYTES_MAX ? bsize : ((await fragmentOf(path)) ?? bsize)
    return {
      freeBytes: bavail * unitBytes,
      totalBytes: blocks * unitBytes,
      ...(files > 0 && { freeInodes: ffree }),
    }
  }
}

/** See `SpaceSource.fragmentBytes`. Needs the `stat` of GNU coreutils or BusyBox. */
export async function fragmentBytes(path: string): Promise<number | undefined> {
  if (process.platform !== 'linux') return undefined
  try {
    const { stdout } = await promisify(execFile)('stat', ['-f', '-c', '%S', '--', path], {
      timeout: STAT_MS_MAX,
    })
    const bytes = Number(stdout)
    return Number.isSafeInteger(bytes) && bytes > 0 ? bytes : undefined
  } catch (error) {
    const code = error instanceof Error && 'code' in error ? error.code : undefined
    // The `stat` binary is missing, or it ran and failed. Any other error is a possibly transient lack of resources.
    if (code === 'ENOENT' || typeof code === 'number') return undefined
    throw error
  }
}
