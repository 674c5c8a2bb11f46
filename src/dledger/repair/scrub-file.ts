/**
 * The file `log/scrub`: how far the scrub of the log is, so that a restart costs no more than a minute of it. One slot
 * of slot-pair.ts, first value the next index, second value the milliseconds that the pass has taken. It is worth
 * nothing else: when it is missing, torn or damaged, the pass begins anew.
 */
import { type LogIndex, logIndex } from '../../base/brand.ts'
import type { Disk } from '../../base/ports.ts'
import { LOG_FOLDER } from '../log/files/segment.ts'
import { decodeSlot, SLOT_BYTES, writeSlot } from '../log/files/slot-pair.ts'

/** The path of the file below the data folder. */
export const SCRUB_PATH = `${LOG_FOLDER}/scrub`
/** "DLSC". */
export const SCRUB_MAGIC = 0x444c5343

/** How far a pass is. */
export interface ScrubPlace {
  /** What it reads next. */
  readonly next: LogIndex
  /** How long the member has run since the pass began. */
  readonly elapsedMs: number
}

export class ScrubFile {
  readonly #disk: Disk

  constructor(disk: Disk) {
    this.#disk = disk
  }

  /** `undefined` when nothing is known. */
  async read(): Promise<ScrubPlace | undefined> {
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
  async write({ next, elapsedMs }: ScrubPlace): Promise<void> {
    const file = await this.#disk.open(SCRUB_PATH, { create: true })
    try {
      await writeSlot(file, SCRUB_MAGIC, 0, { sequence: 1, first: next, second: Math.round(elapsedMs) })
      await file.sync()
    } finally {
      await file.close()
    }
  }
}
