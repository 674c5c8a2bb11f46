/**
 * The file `log/doubt`, which exists while this member may have lost unknown acknowledged records. It is one slot
 * (slot-pair.ts) whose first value is the highest term in which they can have been acknowledged.
 *
 * Rule: the file is durable before a truncation that causes doubt, and is deleted only when the doubt ends or an
 * operator abandons it. An unreadable file means doubt up to the member's current term.
 */
import { type Term, term } from '../../base/brand.ts'
import type { Disk, Logger } from '../../base/ports.ts'
import { readIfReadable } from '../../store/read-fully.ts'
import { MetaStore } from '../log/files/meta-store.ts'
import { LOG_FOLDER } from '../log/files/segment.ts'
import { decodeSlot, SLOT_BYTES, writeSlot } from '../log/files/slot-pair.ts'

/** Relative to the data directory. */
export const DOUBT_PATH = `${LOG_FOLDER}/doubt`
/** "DLDT". */
export const DOUBT_MAGIC = 0x444c4454

export class DoubtFile {
  readonly #disk: Disk
  #term: Term | null

  private constructor(disk: Disk, found: Term | null) {
    this.#disk = disk
    this.#term = found
  }

  /** `current` is the term that the member has on its disk. */
  static async open(disk: Disk, current: Term): Promise<DoubtFile> {
    const names = await disk.list(LOG_FOLDER)
    if (!names.includes('doubt')) return new DoubtFile(disk, null)
    const file = await disk.open(DOUBT_PATH, { create: false })
    try {
      const bytes = await readIfReadable(file, new Uint8Array(SLOT_BYTES), 0)
      const slot = bytes === undefined ? undefined : decodeSlot(DOUBT_MAGIC, bytes, 0)
      return new DoubtFile(disk, slot === undefined ? current : term(slot.first))
    } finally {
      await file.close()
    }
  }

  /** Records acknowledged in terms up to this one may be missing; `null` when none is. */
  get term(): Term | null {
    return this.#term
  }

  /** Resolves when the doubt is durable. */
  async raise(atLeast: Term): Promise<void> {
    const current = term(Math.max(atLeast, this.#term ?? 0))
    const file = await this.#disk.open(DOUBT_PATH, { create: true })
    try {
      await writeSlot(file, DOUBT_MAGIC, 0, { sequence: 1, first: current, second: 0 })
      await file.sync()
    } finally {
      await file.close()
    }
    await this.#disk.syncFolder(LOG_FOLDER)
    this.#term = current
  }

  /** Durably ends the doubt, once the member has regained whatever it may have lost. */
  async clear(): Promise<void> {
    if (this.#term === null) return
    await this.#disk.remove(DOUBT_PATH)
    await this.#disk.syncFolder(LOG_FOLDER)
    this.#term = null
  }
}

/** The term up to which a stopped member is in doubt; `null` when it is not. */
export async function readDoubt(disk: Disk, logger: Logger): Promise<Term | null> {
  const meta = await MetaStore.open(disk, { create: false }, logger)
  await meta.close()
  return (await DoubtFile.open(disk, meta.hardState.term)).term
}

/**
 * Ends the doubt of a stopped member at an operator's request, so that its vote counts again. Its term first moves past
 * the doubt: a leader of that term may still count acknowledgements that are lost (raft/doubt.ts).
 */
export async function abandonDoubt(disk: Disk, logger: Logger): Promise<void> {
  const meta = await MetaStore.open(disk, { create: false }, logger)
  try {
    const doubt = await DoubtFile.open(disk, meta.hardState.term)
    if (doubt.term !== null && meta.hardState.term <= doubt.term) {
      await meta.save({ term: term(doubt.term + 1), votedFor: 0 })
    }
    await doubt.clear()
  } finally {
    await meta.close()
  }
}
