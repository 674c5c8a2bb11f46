/**
 * Refuses sends before the disk is full. Reads, acknowledgements, elections and retention continue within the reserve,
 * and sends resume when retention has freed space. The last part of the reserve is kept for the small entries that
 * free space, because a failed write stops the member.
 *
 * Members on one file system each count an equal share of its size and free space, so their reserves and quotas add up.
 * If the data directory spans several file systems, each has the reserve, and the one with the least room decides.
 */
import { assert } from '../../../base/assert.ts'
import { BrokerError } from '../../../base/errors.ts'
import { type FileSystem, fileSystemsOf, type FileSystemSpace } from '../../../base/file-systems.ts'
import { PHRASES } from '../../../base/health/event-phrases.ts'
import { JobHealth } from '../../../base/health/job-health.ts'
import type { Clock, Disk, Logger } from '../../../base/ports.ts'
import { aligned, repeat, type Repeater } from '../../../base/tasks/repeat.ts'

/** Also while the log is idle: another program can fill the disk, and a send cannot wait for a measurement. */
const CHECK_EVERY_MS = 1_000
/** The last reserve, as a share of the reserve. */
export const LAST_SHARE = 1 / 16
/** A member with less than this share of its reserve free gets no entries while the others form a majority. */
export const SPARED_SHARE = 1 / 4
/** Enough for the files that the tables, the index and the log create before sends have stopped. */
const FREE_INODES_MIN = 64
/** With fewer inodes, only this share of the reserve counts as free: the member is spared, and consumers continue. */
const NO_INODES_SHARE = 3 / 16

/**
 * What copies may take of a disk: all but the last reserve. Of a disk that something else has filled beyond that, they
 * may take half of the rest, or one small message would keep a whole segment from being deleted.
 */
export function roomOf(space: { readonly freeBytes: number; readonly reserveBytes: number }): number {
  const roomBytes = space.freeBytes - LAST_SHARE * space.reserveBytes
  return roomBytes >= 0 ? roomBytes : space.freeBytes / 2
}

/**
 * The part of the reserve that a checkpoint must leave free: the last share, and the copies that a compaction makes of
 * one segment. Otherwise a checkpoint could block the work that frees space.
 */
export function checkpointSpareBytes(reserveBytes: number, segmentBytes: number, sharedBy = 1): number {
  return sharedBy * Math.min(reserveBytes, LAST_SHARE * reserveBytes + segmentBytes)
}

/** The measurements of a `DiskGuard`. */
export type DiskGuardState = Pick<
  DiskGuard,
  | 'space'
  | 'measuredSpace'
  | 'currentSpace'
  | 'fileSystems'
  | 'logSpace'
  | 'detail'
  | 'totalBytes'
  | 'low'
  | 'isScarce'
>

export class DiskGuard {
  readonly health: JobHealth
  readonly #disk: Disk
  readonly #reserveBytes: number
  readonly #sharedBy: number
  readonly #logger: Logger
  readonly #clock: Clock
  #measuredBytes = Number.POSITIVE_INFINITY
  readonly #unwrittenBytes: () => number
  #appendedBytesTotal = 0
  /** The measured free space, less the appended entries that the measurement may not include. */
  #freeBytes = Number.POSITIVE_INFINITY
  #refusedMono = Number.NEGATIVE_INFINITY
  #totalBytes = 0
  #fileSystems: readonly FileSystem[] = []
  #fullest: FileSystem | undefined
  readonly #checks: Repeater
  readonly #listeners = new Set<() => void>()

  /** `unwrittenBytes` returns the size of the log entries that are still only in memory. */
  constructor(
    disk: Disk,
    reserveBytes: number,
    clock: Clock,
    logger: Logger,
    sharedBy = 1,
    unwrittenBytes = (): number => 0,
  ) {
    this.#unwrittenBytes = unwrittenBytes
    this.#sharedBy = sharedBy
    this.#disk = disk
    this.#reserveBytes = reserveBytes
    this.#clock = clock
    this.#logger = logger
    this.health = new JobHealth('disk_space', 'free space could not be read', { clock, logger })
    this.#checks = repeat(clock, aligned(clock, CHECK_EVERY_MS), async () => {
      await this.#check()
      for (const listener of this.#listeners) listener()
    })
  }

  /** The space of the file system with the least room. */
  get space(): { readonly freeBytes: number; readonly totalBytes: number; readonly reserveBytes: number } {
    return { freeBytes: this.#freeBytes, totalBytes: this.#totalBytes, reserveBytes: this.#reserveBytes }
  }

  /** `space` for the leader, which may ask before `start` and would mistake an unmeasured disk for an empty one. */
  async measuredSpace(): Promise<DiskGuard['space']> {
    if (this.#totalBytes === 0) await this.#check()
    return this.space
  }

  /** `space`, measured now. */
  async currentSpace(): Promise<DiskGuard['space']> {
    await this.#check()
    return this.space
  }

  /** This member's share of each file system, as last measured. */
  get fileSystems(): readonly FileSystem[] {
    return this.#fileSystems
  }

  get logSpace(): FileSystemSpace {
    return this.#fileSystems.find(({ folders }) => folders.includes('log')) ?? this.space
  }

  /** A suffix for a sentence about `space`: which of several disks is meant, and why `df` may show more room. Usually empty. */
  get detail(): string {
    const fullest = this.#fullest
    if (fullest === undefined) return ''
    const [folder] = fullest.folders
    const name = folder === '.' ? 'the data directory' : `${folder}/`
    if (this.#usableBytes(fullest) < fullest.freeBytes)
      return ` (the disk of ${name} is out of inodes: see df -i)`
    const disk = this.#fileSystems.length > 1 ? `the disk of ${name}` : undefined
    if (this.#sharedBy > 1) return ` (log.diskSharedBy gives it 1/${this.#sharedBy} of ${disk ?? 'the disk'})`
    return disk === undefined ? '' : ` (${disk})`
  }

  /** The size of the log's disk; Infinity until it has been measured. */
  get totalBytes(): number {
    return this.#totalBytes === 0 ? Number.POSITIVE_INFINITY : this.logSpace.totalBytes
  }

  get low(): boolean {
    return this.#freeBytes < this.#reserveBytes
  }

  /** The disk is so full that this member may not receive entries. Work that can wait must not write to it. */
  get isScarce(): boolean {
    const hasRefused = this.#clock.mono() - this.#refusedMono < 2 * CHECK_EVERY_MS
    return hasRefused || this.#freeBytes < SPARED_SHARE * this.#reserveBytes
  }

  /** Counts log entries at once, because a fast writer can fill the reserve between two measurements. */
  appended(bytes: number): void {
    assert(bytes >= 0, 'an append frees no space')
    this.#appendedBytesTotal += bytes
    this.#freeBytes = Math.max(0, this.#freeBytes - bytes)
  }

  /**
   * Whether a follower stores an append of `bytes`, which then counts as appended. The follower uses its last reserve
   * only if half of its free space holds `backlogBytes`, all that it lacks: otherwise it could not help to commit anything.
   */
  admit(bytes: number, backlogBytes: number): boolean {
    const fits =
      this.#freeBytes - bytes >= LAST_SHARE * this.#reserveBytes ||
      this.#freeBytes - backlogBytes >= this.#measuredBytes / 2
    if (fits) this.appended(bytes)
    else this.#refusedMono = this.#clock.mono()
    return fits
  }

  /** Calls `listener` after each periodic check, until the returned function is called. */
  onChecked(listener: () => void): () => void {
    this.#listeners.add(listener)
    return () => void this.#listeners.delete(listener)
  }

  /** Checks now and then every second. */
  start(): Promise<void> {
    this.#checks.startNow()
    return this.#checks.settled()
  }

  stop(): void {
    this.#checks.stop()
  }

  /** DISK_FULL when less than the reserve is left; otherwise `null`. */
  writeRefusal(): BrokerError | null {
    if (!this.low) return null
    const free = Math.floor(this.#freeBytes / 1048576)
    const reserve = Math.floor(this.#reserveBytes / 1048576)
    return new BrokerError(
      'DISK_FULL',
      `the leader's disk has ${free} MiB left and keeps ${reserve} MiB${this.detail}`,
    )
  }

  #usableBytes({ freeBytes, freeInodes = Number.POSITIVE_INFINITY }: FileSystem): number {
    if (freeInodes >= FREE_INODES_MIN || this.#reserveBytes === 0) return freeBytes
    return Math.min(freeBytes, Math.floor(NO_INODES_SHARE * this.#reserveBytes))
  }

  async #check(): Promise<void> {
    const wasLow = this.#measuredBytes < this.#reserveBytes
    const writtenBytesTotal = this.#appendedBytesTotal - this.#unwrittenBytes()
    try {
      this.#fileSystems = fileSystemsOf(await this.#disk.space()).map((one) => ({
        ...one,
        freeBytes: Math.floor(one.freeBytes / this.#sharedBy),
        totalBytes: Math.floor(one.totalBytes / this.#sharedBy),
      }))
      this.#fullest = this.#fileSystems.reduce((least, one) =>
        this.#usableBytes(one) < this.#usableBytes(least) ? one : least,
      )
      this.#measuredBytes = this.#usableBytes(this.#fullest)
      this.#freeBytes = Math.max(0, this.#measuredBytes - (this.#appendedBytesTotal - writtenBytesTotal))
      this.#totalBytes = this.#fullest.totalBytes
      this.health.clear()
    } catch (error) {
      this.health.failed(error)
    }
    if (this.low && !wasLow)
      this.#logger.warn(
        {
          freeBytes: this.#freeBytes,
          directory: this.#fullest?.folders[0],
          freeInodes: this.#fullest?.freeInodes,
        },
        PHRASES.diskLow,
      )
    if (!this.low && wasLow) this.#logger.info({ freeBytes: this.#freeBytes }, PHRASES.diskFreed)
  }
}
