/**
 * The file `log/scrub`, which stores the scrub's progress so that a restart loses at most a minute of it. It is one
 * slot (slot-pair.ts) with the next index and the elapsed milliseconds of the pass. If it is missing or corrupt, the
 * pass starts over.
 */
import { type LogIndex, logIndex } from '../../base/brand.ts'
import type { Disk } from '../../base/ports.ts'
import { LOG_FOLDER } from '../log/files/segment.ts'
import { decodeSlot, SLOT_BYTES, writeSlot } from '../log/files/slot-pair.ts'

/** Relative to the data directory. */
export const SCRUB_PATH = `${LOG_FOLDER}/scrub`
/** "DLSC". */
export const SCRUB_MAGIC = 0x444c5343

/** The progress of a pass. */
export interface ScrubProgress {
  /** The next index to read. */
  readonly next: LogIndex
  /** How long the member has run since the pass began. */
  readonly elapsedMs: number
}

export class ScrubFile {
  readonly #disk: Disk

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** `undefined` if the file is missing or corrupt. */
  async read(): Promise<ScrubProgress | undefined> {
    if (!(await this.#disk.list(LOG_FOLDER)).includes('scrub')) return undefined
    const file = await this.#disk.open(SCRUB_PATH, { create: false })
    try {
      const bytes = new Uint8Array(SLOT_BYTES)
      const slot = decodeSlot(SCRUB_MAGIC, bytes.subarray(0, await file.read(bytes, 0)), 0)
      return slot === undefined ? undefined : { next: logIndex(slot.first), elapsedMs: slot.second }
    } finally {
      await file.close()
    }
  }

  /** Resolves when it is durable. */
  async write({ next, elapsedMs }: ScrubProgress): Promise<void> {
    const file = await this.#disk.open(SCRUB_PATH, { create: true })
    try {
      await writeSlot(file, SCRUB_MAGIC, 0, { sequence: 1, first: next, second: Math.round(elapsedMs) })
      await file.sync()
    } finally {
      await file.close()
    }
  }
}
