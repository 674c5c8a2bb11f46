/**
 * The backups of one broker group in a backup directory: which exist, which have all their files, and pruning. Files
 * are immutable, and a manifest is written after the files that it needs and deleted before them. A copy may arrive in
 * any order, so a manifest alone is never taken as proof that its files are there.
 */
import { readdir, readFile, rm, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { BrokerError, messageOf } from '../../base/errors.ts'
import { makeDirectoryDurably } from '../../store/durable-files.ts'
import { hasCode } from '../../store/has-code.ts'
import { tryKernelLock } from '../../store/kernel-lock.ts'
import { NodeDisk } from '../../store/node-disk.ts'
import {
  type Backup,
  decodeBackup,
  isDataName,
  type LogFile,
  logFileOf,
  manifestIdOf,
  manifestName,
  stateName,
} from './backup-manifest.ts'

const LOCK = 'lock'
const MANIFEST_BYTES_MAX = 64 * 1024

/** A manifest in the directory. `fault` says why the backup cannot be restored. */
export type Listed =
  | { readonly id: string; readonly backup: Backup; readonly fault: undefined }
  | { readonly id: string; readonly backup: Backup | undefined; readonly fault: string }

/** Consecutive entries of one chain. */
type Run = Pick<LogFile, 'chain' | 'first' | 'last'>

/** What pruning deleted. */
export interface Pruned {
  readonly backups: number
  readonly bytes: number
}

/** The contents of a group's directory at one moment. */
export class BackupDirectory {
  readonly path: string
  /** Oldest first. */
  readonly listed: readonly Listed[]
  readonly #sizes: ReadonlyMap<string, number>
  /** The complete log files, whose size matches their name. They are sorted by first index, and then by descending length. */
  readonly #logFiles: readonly LogFile[]
  /** The ranges of entries in `#logFiles`, by chain. */
  readonly #runs: ReadonlyMap<string, readonly Run[]>

  private constructor(path: string, sizes: ReadonlyMap<string, number>, manifests: readonly Listed[]) {
    this.path = path
    this.#sizes = sizes
    this.#logFiles = [...sizes]
      .flatMap(([name, size]) => {
        const file = logFileOf(name)
        return file?.bytes === size ? [file] : []
      })
      .sort((a, b) => a.first - b.first || b.last - a.last)
    this.#runs = merged(this.#logFiles)
    this.listed = manifests.map((listed) => {
      const fault = listed.fault ?? this.#missingFrom(listed.backup)
      return fault === undefined ? listed : { ...listed, fault }
    })
  }

  /** Reads the names, the sizes and the manifests, but no data. */
  static async read(path: string): Promise<BackupDirectory> {
    const sizes = new Map<string, number>()
    const manifests: Listed[] = []
    for (const name of (await readdir(path)).sort()) {
      const id = manifestIdOf(name)
      if (id === undefined && !isDataName(name)) continue
      try {
        const { size } = await stat(join(path, name))
        if (id === undefined) sizes.set(name, size)
        else manifests.push(await readManifest(join(path, name), id, size))
      } catch (error) {
        // A concurrent backup has renamed or pruned the file.
        if (!hasCode(error, 'ENOENT')) throw error
      }
    }
    return new BackupDirectory(path, sizes, manifests)
  }

  /** The total size of the `.state` and log files. */
  get bytes(): number {
    return [...this.#sizes.values()].reduce((sum, size) => sum + size, 0)
  }

  /** The backups that have all their files, oldest first. */
  get complete(): Backup[] {
    return this.listed.flatMap((listed) => (listed.fault === undefined ? [listed.backup] : []))
  }

  /**
   * The files with the entries from `first` to `last`, in order and up to the first gap. They overlap if a copy of the
   * directory has kept a file of an interrupted backup.
   */
  logFiles(chain: string, first: number, last: number): LogFile[] {
    const files: LogFile[] = []
    let next = first
    for (const file of this.#logFiles) {
      if (next > last || file.first > next) break
      if (file.chain !== chain || file.last < next) continue
      files.push(file)
      next = file.last + 1
    }
    return files
  }

  /**
   * Keeps what restores any time within `keepMs` before the newest complete backup, or before `nowMs` if a member's
   * clock has dated that backup later, and deletes the rest. The caller holds the lock.
   * Throws DATA_DAMAGED, and deletes nothing, if a manifest is unreadable: it may need any file.
   */
  async prune(keepMs: number, nowMs = Date.now()): Promise<Pruned> {
    const backups = this.listed.map(({ id, backup, fault }) => {
      if (backup !== undefined) return backup
      const message = `nothing was pruned, because backup ${id} is unusable: ${fault}. If it is lost, delete ${join(this.path, manifestName(id))}.`
      throw new BrokerError('DATA_DAMAGED', message)
    })
    const { complete } = this
    const startMs = Math.min(complete.at(-1)?.savedAtMs ?? 0, nowMs) - keepMs
    const oldestId = complete.findLast(({ savedAtMs }) => savedAtMs <= startMs)?.id ?? ''
    const kept = backups.filter(({ id }) => id >= oldestId)
    const expired = backups.filter(({ id }) => id < oldestId)
    for (const { id } of expired) await rm(join(this.path, manifestName(id)))
    await new NodeDisk(this.path).syncFolder('.')
    const states = new Set(kept.map(({ state }) => stateName(state.id)))
    const needed = merged(
      kept.map(({ chain, base, last }) => ({ chain, first: base.index + 1, last: last.index })),
    )
    let bytes = 0
    for (const [name, size] of this.#sizes) {
      const file = logFileOf(name)
      if (
        file
          ? needed.get(file.chain)?.some(({ first, last }) => file.last >= first && file.first <= last)
          : states.has(name)
      )
        continue
      await rm(join(this.path, name))
      bytes += size
    }
    return { backups: expired.length, bytes }
  }

  #missingFrom({ chain, base, state, last }: Backup): string | undefined {
    if (this.#sizes.get(stateName(state.id)) !== state.bytes) {
      return `${stateName(state.id)} is missing or incomplete`
    }
    const reached = Math.max(
      base.index,
      this.#runs.get(chain)?.findLast(({ first }) => first <= base.index + 1)?.last ?? 0,
    )
    return reached < last.index
      ? `the log file with entry ${reached + 1} is missing or incomplete`
      : undefined
  }
}

/** The directory of a group within a backup directory. The name comes from a member, so it is escaped. */
export function groupPath(root: string, group: string): string {
  return join(root, encodeURIComponent(group).replace(/^\./, '%2E'))
}

/** The directories within a backup directory that hold at least one manifest. */
export async function groupPaths(root: string): Promise<string[]> {
  const paths: string[] = []
  for (const name of (await readdir(root)).sort()) {
    const names = await readdir(join(root, name)).catch((error: unknown) => {
      // The root of a file system has an unreadable lost+found.
      if (hasCode(error, 'ENOTDIR') || name === 'lost+found') return []
      throw error
    })
    if (names.some((one) => manifestIdOf(one) !== undefined)) paths.push(join(root, name))
  }
  return paths
}

/** Whether a file of this name in a group's directory belongs to the backups. */
export function isBackupEntry(name: string): boolean {
  return name === LOCK || isDataName(name) || manifestIdOf(name) !== undefined
}

/**
 * Runs `change` as the only writer of a group's directory, which is created if needed. Throws BUSY if another writer holds the
 * lock.
 */
export async function withBackupLock<T>(path: string, change: () => Promise<T>): Promise<T> {
  await makeDirectoryDurably(path)
  const lock = await tryKernelLock(join(path, LOCK))
  if (lock === undefined) throw new BrokerError('BUSY', `another backup or prune is running in ${path}`)
  try {
    return await change()
  } finally {
    await lock.release()
  }
}

async function readManifest(path: string, id: string, size: number): Promise<Listed> {
  if (size > MANIFEST_BYTES_MAX) return { id, backup: undefined, fault: 'its manifest is too large' }
  const text = await readFile(path, 'utf8')
  try {
    const backup = decodeBackup(text)
    if (backup.id === id) return { id, backup, fault: undefined }
    return { id, backup: undefined, fault: `its manifest is that of backup ${backup.id}` }
  } catch (error) {
    return { id, backup: undefined, fault: messageOf(error) }
  }
}

/** Merges the adjacent and overlapping runs of each chain. A year of backups has tens of thousands of files, but few runs. */
function merged(runs: readonly Run[]): Map<string, Run[]> {
  const chains = new Map<string, Run[]>()
  for (const run of runs.toSorted((a, b) => a.first - b.first)) {
    const own = chains.get(run.chain) ?? []
    const previous = own.at(-1)
    if (previous === undefined || run.first > previous.last + 1) own.push(run)
    else own[own.length - 1] = { ...previous, last: Math.max(previous.last, run.last) }
    chains.set(run.chain, own)
  }
  return chains
}
