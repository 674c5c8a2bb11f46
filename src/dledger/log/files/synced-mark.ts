/**
 * The file `log/synced` (slot-pair.ts), which stores a position up to which the log is known to be durable, and the
 * log's fixed segment size. Recovery uses the mark to distinguish a torn tail, which it truncates, from corruption of
 * acknowledged records, which it must not.
 *
 * Rule: on disk, mark <= the durable end of the log at all times. The mark therefore advances after the log's sync,
 * and is lowered durably before a truncation.
 *
 * The mark is written several times a second without a sync, which survives a process crash, and synced about once a
 * second. Only one slot is written between two syncs, so the other is always intact.
 */
import { assert } from '../../../base/assert.ts'
import { type LogPosition, logPosition } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { Clock, Disk, DiskFile } from '../../../base/ports.ts'
import type { FailStop } from '../fail-stop.ts'
import { LOG_FOLDER } from './segment.ts'
import { otherSlot, readSlots, type Slot, type SlotNumber, writeSlot } from './slot-pair.ts'

/** Relative to the data directory. */
export const SYNCED_MARK_PATH = `${LOG_FOLDER}/synced`
/** "DLSM". */
export const SYNCED_MARK_MAGIC = 0x444c534d

/** The mark is written at most this often. */
const WRITE_EVERY_MS = 50
/** The mark is synced at most this often. */
const SYNC_EVERY_MS = 1000

export class SyncedMark {
  /** The segment size with which the log was created. */
  readonly segmentBytes: number
  readonly #file: DiskFile
  readonly #clock: Clock
  readonly #failStop: FailStop
  #sequence: number
  /** The slot for the next write; never the newest durable one. */
  #slot: SlotNumber
  /** The latest value, which may not be written yet. */
  #position: number
  #written: number
  #durable: number
  #syncedAt: number
  #cancelTimer: (() => void) | undefined
  /** The timer is armed only for the next sync. */
  #isOnlyForSync = false
  #inProgress: Promise<void> | undefined
  #closed = false

  private constructor(
    file: DiskFile,
    clock: Clock,
    failStop: FailStop,
    found: Slot & { readonly number: SlotNumber },
  ) {
    this.#file = file
    this.#clock = clock
    this.#failStop = failStop
    this.#sequence = found.sequence
    this.#slot = otherSlot(found.number)
    this.#position = found.first
    this.#written = found.first
    this.#durable = found.first
    this.segmentBytes = found.second
    this.#syncedAt = clock.mono()
  }

  /** Durably creates the file for an empty log. */
  static async create(
    disk: Disk,
    clock: Clock,
    failStop: FailStop,
    segmentBytes: number,
  ): Promise<SyncedMark> {
    const file = await disk.open(SYNCED_MARK_PATH, { create: true })
    try {
      for (const number of [0, 1] as const) {
        await writeSlot(file, SYNCED_MARK_MAGIC, number, {
          sequence: number + 1,
          first: 0,
          second: segmentBytes,
        })
        await file.sync()
      }
      await disk.syncFolder(LOG_FOLDER)
    } catch (error) {
      await file.close()
      throw error
    }
    return new SyncedMark(file, clock, failStop, { sequence: 2, first: 0, second: segmentBytes, number: 1 })
  }

  /** Reads the mark of an existing log. Throws DATA_DAMAGED if neither slot is intact. */
  static async open(disk: Disk, clock: Clock, failStop: FailStop): Promise<SyncedMark> {
    const names = await disk.list(LOG_FOLDER)
    if (!names.includes('synced')) {
      throw new BrokerError(
        'DATA_DAMAGED',
        `The file ${SYNCED_MARK_PATH} of an existing log is missing. If the log was moved, link "${LOG_FOLDER}" to the directory that has this file (docs/operating/disks.md).`,
      )
    }
    const file = await disk.open(SYNCED_MARK_PATH, { create: false })
    try {
      const found = await readSlots(file, SYNCED_MARK_MAGIC)
      if (found === undefined)
        throw new BrokerError('DATA_DAMAGED', `Both slots of the file ${SYNCED_MARK_PATH} are damaged.`)
      return new SyncedMark(file, clock, failStop, { ...found.newest, number: found.number })
    } catch (error) {
      await file.close()
      throw error
    }
  }

  get position(): LogPosition {
    return logPosition(this.#position)
  }

  /** The log is durable up to `position` now. Writes the mark soon, in the background. */
  advance(position: LogPosition): void {
    assert(position >= this.#position, 'the mark advances', { position, mark: this.#position })
    this.#position = position
    if (this.#isOnlyForSync) this.#disarm()
    if (this.#inProgress === undefined) this.#arm()
  }

  /** Durably sets both slots, before a truncation below the mark or after recovery. */
  async set(position: LogPosition): Promise<void> {
    this.#disarm()
    while (this.#inProgress !== undefined) await this.#inProgress
    this.#position = position
    for (let i = 0; i < 2; i++) {
      await this.#write()
      await this.#sync()
    }
  }

  /** Syncs the last advance, unless the store has failed, and closes the file. */
  async close(): Promise<void> {
    this.#closed = true
    this.#disarm()
    while (this.#inProgress !== undefined) await this.#inProgress
    try {
      if (!this.#failStop.failed && this.#durable !== this.#position) {
        await this.#write()
        await this.#sync()
      }
    } finally {
      await this.#file.close()
    }
  }

  #arm(): void {
    if (this.#cancelTimer !== undefined || this.#closed || this.#durable === this.#position) return
    this.#isOnlyForSync = this.#written === this.#position
    const untilSync = this.#syncedAt + SYNC_EVERY_MS - this.#clock.mono()
    const after = this.#isOnlyForSync ? Math.max(WRITE_EVERY_MS, untilSync) : WRITE_EVERY_MS
    this.#cancelTimer = this.#clock.timer(after, () => {
      this.#cancelTimer = undefined
      this.#isOnlyForSync = false
      this.#inProgress = this.#flush()
    })
  }

  #disarm(): void {
    this.#cancelTimer?.()
    this.#cancelTimer = undefined
    this.#isOnlyForSync = false
  }

  /** Never rejects: a failure goes to the store's `FailStop`. */
  async #flush(): Promise<void> {
    try {
      // Yield, so that the caller stores this promise before `finally` clears it.
      await Promise.resolve()
      if (this.#failStop.failed) return
      if (this.#written !== this.#position) await this.#write()
      if (this.#clock.mono() - this.#syncedAt >= SYNC_EVERY_MS) await this.#sync()
    } catch (error) {
      this.#failStop.fail('writing the synced mark', error)
    } finally {
      this.#inProgress = undefined
      if (!this.#failStop.failed) this.#arm()
    }
  }

  async #write(): Promise<void> {
    const position = this.#position
    this.#sequence++
    await writeSlot(this.#file, SYNCED_MARK_MAGIC, this.#slot, {
      sequence: this.#sequence,
      first: position,
      second: this.segmentBytes,
    })
    this.#written = position
  }

  async #sync(): Promise<void> {
    const position = this.#written
    await this.#file.sync()
    this.#durable = position
    this.#slot = otherSlot(this.#slot)
    this.#syncedAt = this.#clock.mono()
  }
}
