/**
 * The backups of one broker group in a backup directory: which exist, which have all their files, and pruning. Files
 * are immutable, and a manifest is written after the files that it needs and deleted before them. A copy may arrive in
 * any order, so a manifest alone is never taken as proof that its files are there.
 */
import { buffer } from 'node:stream/consumers'
import { BrokerError, messageOf } from '../base/errors.ts'
import { lastNotAbove } from '../dledger/log/index-page.ts'
import {
  type Backup,
  decodeBackup,
  isDataName,
  LOCK_NAME,
  type LogFile,
  logFileOf,
  manifestIdOf,
  manifestName,
  stateName,
} from './backup-manifest.ts'
import { type BackupStore, isMissing, StoreError } from './storage/backup-store.ts'
import { storeAt } from './storage/directory-store.ts'
import { ENCRYPTED_MAGIC } from './storage/encrypted-store.ts'

const CONCURRENT_READS = 16
/** How many kept backups `readEnds` reads at each end, at least. */
const END_BACKUPS = 4
const MANIFEST_BYTES_MAX = 64 * 1024

/** A manifest in the directory. `fault` says why the backup cannot be restored. */
export type Listed =
  | { readonly id: string; readonly backup: Backup; readonly fault: undefined }
  | { readonly id: string; readonly backup: Backup | undefined; readonly fault: string }

/** Consecutive entries of one chain. */
type Run = Pick<LogFile, 'chain' | 'first' | 'last'>

/** The manifests between these two ids were not read. */
interface Gap {
  readonly afterId: string
  readonly beforeId: string
}

/** What pruning deleted. */
export interface Pruned {
  readonly backups: number
  readonly bytes: number
}

/** The contents of a group's directory at one moment. */
export class BackupDirectory {
  readonly store: BackupStore
  readonly path: string
  /** Oldest first. */
  readonly listed: readonly Listed[]
  readonly #sizes: ReadonlyMap<string, number>
  /** The complete log files, whose size matches their name. They are sorted by first index, and then by descending length. */
  readonly #logFiles: readonly LogFile[]
  /** The ranges of entries in `#logFiles`, by chain. */
  readonly #runs: ReadonlyMap<string, readonly Run[]>
  readonly #gap: Gap | undefined
  /** By chain, the first index of each log file and the size of the files up to it. */
  readonly #totals = new Map<string, { readonly first: number; readonly bytes: number }[]>()

  private constructor(
    store: BackupStore,
    sizes: ReadonlyMap<string, number>,
    manifests: readonly Listed[],
    gap?: Gap,
  ) {
    this.#gap = gap
    this.store = store
    this.path = store.path
    this.#sizes = new Map([...sizes].filter(([name]) => isDataName(name)))
    this.#logFiles = [...sizes]
      .flatMap(([name, size]) => {
        const file = logFileOf(name)
        return file?.bytes === size ? [file] : []
      })
      .sort((a, b) => a.first - b.first || b.last - a.last)
    this.#runs = merged(this.#logFiles)
    for (const { chain, first, bytes } of this.#logFiles) {
      const totals = this.#totals.getOrInsertComputed(chain, () => [])
      totals.push({ first, bytes: bytes + (totals.at(-1)?.bytes ?? 0) })
    }
    this.listed = manifests.map((listed) => {
      const fault = listed.fault ?? this.#missingFrom(listed.backup)
      return fault === undefined ? listed : { ...listed, fault }
    })
  }

  /** Reads the names, the sizes and the manifests, but no data. */
  static async read(place: BackupStore | string): Promise<BackupDirectory> {
    const store = storeAt(place)
    const sizes = await store.sizes(isBackupEntry)
    return new BackupDirectory(store, sizes, await readManifests(store, manifestIds(sizes), sizes))
  }

  /**
   * Reads only the manifests that a new backup and `prune(keepMs)` need: the expired ones, the oldest kept ones and the
   * newest. A year of backups has tens of thousands, and each is a request to an object store. The caller holds the lock.
   */
  static async readEnds(store: BackupStore, keepMs: number): Promise<BackupDirectory> {
    const sizes = await store.sizes(isBackupEntry)
    const ids = manifestIds(sizes)
    const newest = await readManifests(store, ids.splice(-END_BACKUPS), sizes)
    const startMs = Math.min(newest.at(-1)?.backup?.savedAtMs ?? 0, Date.now()) - keepMs
    const isExpired = ({ backup }: Listed): boolean => backup !== undefined && backup.savedAtMs <= startMs
    const oldest: Listed[] = []
    do oldest.push(...(await readManifests(store, ids.splice(0, END_BACKUPS), sizes)))
    while (ids.length > 0 && oldest.slice(-END_BACKUPS).some(isExpired))
    const [afterId, beforeId] = [oldest.at(-1)?.id, newest[0]?.id]
    if (ids.length === 0) return new BackupDirectory(store, sizes, [...oldest, ...newest])
    if (afterId === undefined || beforeId === undefined) return BackupDirectory.read(store)
    return new BackupDirectory(store, sizes, [...oldest, ...newest], { afterId, beforeId })
  }

  /** The total size of the `.state` and log files. */
  get bytes(): number {
    return this.#sizes.values().reduce((sum, size) => sum + size, 0)
  }

  /** The size of a backup's log. Its positions overstate it if segments were closed early, and its files if they overlap. */
  logBytes({ chain, base, last }: Backup): number {
    const totals = this.#totals.get(chain) ?? []
    const upTo = (index: number): number =>
      totals[lastNotAbove(totals.length, index, (at) => totals[at]?.first ?? 0)]?.bytes ?? 0
    return Math.min(last.end - base.end, upTo(last.index) - upTo(base.index))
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
      const message = `nothing was pruned, because backup ${id} is unusable: ${fault}. If it is lost, delete ${this.path}/${manifestName(id)}.`
      throw new BrokerError('DATA_DAMAGED', message)
    })
    const { complete } = this
    const startMs = Math.min(complete.at(-1)?.savedAtMs ?? 0, nowMs) - keepMs
    const oldestId = complete.findLast(({ savedAtMs }) => savedAtMs <= startMs)?.id ?? ''
    const kept = backups.filter(({ id }) => id >= oldestId)
    const expired = backups.filter(({ id }) => id < oldestId)
    if (!this.#canInferGap(kept, expired))
      return (await BackupDirectory.read(this.store)).prune(keepMs, nowMs)
    await this.store.remove(expired.map(({ id }) => manifestName(id)))
    const states = new Set(kept.map(({ state }) => stateName(state.id)))
    const needed = merged([
      ...kept.map(({ chain, base, last }) => ({ chain, first: base.index + 1, last: last.index })),
      ...this.#runsOfGap(kept),
    ])
    const unneeded: string[] = []
    let bytes = 0
    for (const [name, size] of this.#sizes) {
      const file = logFileOf(name)
      if (
        file
          ? needed.get(file.chain)?.some(({ first, last }) => file.last >= first && file.first <= last)
          : states.has(name) || this.#isInGap(name)
      )
        continue
      unneeded.push(name)
      bytes += size
    }
    await this.store.remove(unneeded)
    return { backups: expired.length, bytes }
  }

  /** `name` is an id, or a file name that starts with one. */
  #isInGap(name: string): boolean {
    return this.#gap !== undefined && name > this.#gap.afterId && name < this.#gap.beforeId
  }

  /** The entries that the unread backups may need. Along a chain, neither end of a backup's log moves backward. */
  #runsOfGap(kept: readonly Backup[]): Run[] {
    const { afterId = '' } = this.#gap ?? {}
    const newest = kept.at(-1)
    return [
      ...kept.filter(({ id }) => id <= afterId).map(({ chain, base }) => ({ chain, first: base.index + 1 })),
      ...[...this.#runs.keys()].filter((chain) => this.#isInGap(chain)).map((chain) => ({ chain, first: 0 })),
    ].map((run) => ({ ...run, last: run.chain === newest?.chain ? newest.last.index : Infinity }))
  }

  /**
   * Whether all unread backups are kept, and none continues a chain that seems to end before them. Merged directories
   * and wrong clocks can break that order.
   */
  #canInferGap(kept: readonly Backup[], expired: readonly Backup[]): boolean {
    if (this.#gap === undefined) return true
    const { afterId } = this.#gap
    const open = new Set(kept.filter(({ id }) => id <= afterId).map(({ chain }) => chain))
    const ends = new Map(expired.map(({ chain, last }) => [chain, last.index]))
    return (
      open.size > 0 &&
      this.#logFiles.every(
        ({ chain, last }) => chain > afterId || open.has(chain) || last <= (ends.get(chain) ?? 0),
      )
    )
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
export function groupStore(root: BackupStore, group: string): BackupStore {
  return root.child(encodeURIComponent(group).replace(/^\./, '%2E'))
}

/** The directories within a backup directory that hold at least one manifest. */
export async function groupStores(root: BackupStore): Promise<BackupStore[]> {
  const stores: BackupStore[] = []
  for (const name of (await root.children()).sort()) {
    const store = root.child(name)
    if ((await store.sizes((file) => manifestIdOf(file) !== undefined)).size > 0) stores.push(store)
  }
  return stores
}

/** Whether a file of this name in a group's directory belongs to the backups. */
export function isBackupEntry(name: string): boolean {
  return name === LOCK_NAME || isDataName(name) || manifestIdOf(name) !== undefined
}

function manifestIds(sizes: ReadonlyMap<string, number>): string[] {
  return [...sizes.keys()].flatMap((name) => manifestIdOf(name) ?? []).sort()
}

async function readManifests(
  store: BackupStore,
  ids: readonly string[],
  sizes: ReadonlyMap<string, number>,
): Promise<Listed[]> {
  const manifests: Listed[] = []
  for (let at = 0; at < ids.length; at += CONCURRENT_READS) {
    const reads = ids
      .slice(at, at + CONCURRENT_READS)
      .map((id) => readManifest(store, id, sizes.get(manifestName(id)) ?? 0))
    manifests.push(...(await Promise.all(reads)).filter((listed) => listed !== undefined))
  }
  return manifests
}

/** Resolves to `undefined` if a concurrent backup has pruned the manifest. */
async function readManifest(store: BackupStore, id: string, size: number): Promise<Listed | undefined> {
  if (size > MANIFEST_BYTES_MAX) return { id, backup: undefined, fault: 'its manifest is too large' }
  try {
    const text = (await buffer(store.read(manifestName(id)))).toString()
    if (text.startsWith(ENCRYPTED_MAGIC))
      throw new StoreError('refused', `the backups in ${store.path} are encrypted: give --backup-key-file`)
    const backup = decodeBackup(text)
    if (backup.id === id) return { id, backup, fault: undefined }
    return { id, backup: undefined, fault: `its manifest is that of backup ${backup.id}` }
  } catch (error) {
    if (isMissing(error)) return undefined
    if (error instanceof StoreError || !(error instanceof BrokerError)) throw error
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
