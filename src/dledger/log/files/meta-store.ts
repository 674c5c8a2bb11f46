/**
 * Stores this member's term and vote in the file `meta`. It has two slots (slot-pair.ts), each with the term as its
 * first value and the vote (0 for none) as its second.
 *
 * A save writes and syncs both slots in turn. If one slot is torn or later corrupted, the other still has every vote
 * that was sent, so the member never votes twice in a term and its term never decreases (thesis 3.8). If neither slot
 * is intact, the member refuses to start.
 */
import { assert } from '../../../base/assert.ts'
import { nodeId, term } from '../../../base/brand.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { Disk, DiskFile, Logger } from '../../../base/ports.ts'
import type { HardState } from '../../../raft/types.ts'
import { FailStop } from '../fail-stop.ts'
import { otherSlot, readSlots, type Slot, type SlotNumber, writeSlot } from './slot-pair.ts'

/** Relative to the data directory. */
export const META_PATH = 'meta'
/** "DLMT". */
export const META_MAGIC = 0x444c4d54
/** A save syncs each of the two slots in turn. */
export const SYNCS_PER_SAVE = 2

export interface MetaStoreOptions {
  /** True creates the file, on a directory's first start. If false, a missing file is an error. */
  readonly create: boolean
  /** Called once, with STORAGE_FAILED, when a save fails. */
  readonly onFailure?: (error: BrokerError) => void
}

export class MetaStore {
  readonly #file: DiskFile
  readonly #failStop: FailStop
  #sequence: number
  #hardState: HardState
  #saving = false

  private constructor(file: DiskFile, failStop: FailStop, found: Slot) {
    this.#file = file
    this.#failStop = failStop
    this.#sequence = found.sequence
    this.#hardState = { term: term(found.first), votedFor: found.second === 0 ? 0 : nodeId(found.second) }
  }

  /**
   * With `create`, throws FOLDER_REFUSED if a term is already stored. Without it, a missing or unreadable file is
   * DATA_DAMAGED. Throws STORAGE_FAILED.
   */
  static async open(disk: Disk, options: MetaStoreOptions, logger: Logger): Promise<MetaStore> {
    const failStop = new FailStop('the meta store', options.onFailure)
    try {
      return await openFile(
        disk,
        options.create,
        logger,
        (file, found) => new MetaStore(file, failStop, found),
      )
    } catch (error) {
      if (error instanceof BrokerError) throw error
      throw failStop.fail('opening it', error)
    }
  }

  /** The durable term and vote. */
  get hardState(): HardState {
    return this.#hardState
  }

  /**
   * Resolves when `state` is durable. One call at a time. Rule: the term never decreases, and a vote never changes
   * within a term. Throws STORAGE_FAILED, permanently after the first failure.
   */
  async save(state: HardState): Promise<void> {
    this.#failStop.check()
    const old = this.#hardState
    assert(state.term >= old.term, 'the term never decreases', { old, state })
    const voteStays = state.term > old.term || old.votedFor === 0 || state.votedFor === old.votedFor
    assert(voteStays, 'the vote does not change within a term', { old, state })
    if (state.term === old.term && state.votedFor === old.votedFor) return
    await this.reset(state)
  }

  /** As `save`, but the term may decrease. Only a member that moves to another cluster may do that. */
  async reset(state: HardState): Promise<void> {
    assert(!this.#saving, 'at most one save is in progress')
    this.#saving = true
    try {
      this.#sequence++
      const slot = { sequence: this.#sequence, first: state.term, second: state.votedFor }
      await saveBoth(this.#file, slot, 0)
      this.#hardState = state
    } catch (error) {
      throw this.#failStop.fail('saving term and vote', error)
    } finally {
      this.#saving = false
    }
  }

  async close(): Promise<void> {
    await this.#file.close()
  }
}

async function openFile<T>(
  disk: Disk,
  create: boolean,
  logger: Logger,
  make: (file: DiskFile, found: Slot) => T,
): Promise<T> {
  const exists = (await disk.list('.')).includes(META_PATH)
  if (!exists && !create) {
    throw new BrokerError('DATA_DAMAGED', `The file ${META_PATH} with term and vote is missing.`)
  }
  const file = await disk.open(META_PATH, { create })
  try {
    const found = await readSlots(file, META_MAGIC)
    if (create) return make(file, await initializeFile(disk, file, found?.newest))
    if (found === undefined) {
      throw new BrokerError(
        'DATA_DAMAGED',
        `Both slots of the file ${META_PATH} with term and vote are damaged.`,
      )
    }
    const { newest, number, other } = found
    if (other?.sequence !== newest.sequence) logger.warn({ slot: otherSlot(number) }, 'meta slot repaired')
    // After a failed save, the slot may exist only in the page cache. Make it durable before using it.
    const renewed = { ...newest, sequence: newest.sequence + 1 }
    await saveBoth(file, renewed, otherSlot(number))
    return make(file, renewed)
  } catch (error) {
    await file.close()
    throw error
  }
}

async function initializeFile(disk: Disk, file: DiskFile, found: Slot | undefined): Promise<Slot> {
  if (found !== undefined && found.first !== 0) {
    throw new BrokerError(
      'FOLDER_REFUSED',
      'The data directory already holds a term and vote, but no identity.',
    )
  }
  const slot = { sequence: 1, first: 0, second: 0 }
  await saveBoth(file, slot, 0)
  await disk.syncFolder('.')
  return slot
}

/** Writes both slots, `first` first. The second is touched only when the first is durable. */
async function saveBoth(file: DiskFile, slot: Slot, first: SlotNumber): Promise<void> {
  for (const number of [first, otherSlot(first)]) {
    await writeSlot(file, META_MAGIC, number, slot)
    await file.sync()
  }
}
