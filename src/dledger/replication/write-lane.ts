/**
 * The only write path for Raft state. One write is in flight at a time, and everything that arrives meanwhile is
 * batched into the next, so that one fdatasync serves them all (group commit).
 *
 * A write persists the hard state, then the truncation, then the records (raft/types.ts `Write`). The first failure
 * stops the lane without a retry, because a failed fsync leaves the page cache in an unknown state.
 */
import { assert } from '../../base/assert.ts'
import type { HardState } from '../../raft/types.ts'
import type { LogChange } from '../log/log-store.ts'

/** One write of the core with its records as bytes. */
export interface LaneWrite {
  readonly id: number
  readonly hardState: HardState | null
  readonly change: LogChange | null
}

export interface LaneTarget {
  /** Resolves when term and vote are durable. */
  saveHardState(hardState: HardState): Promise<void>
  /** Resolves when all the changes are durable, in order. */
  writeLog(changes: readonly LogChange[]): Promise<void>
}

export interface WriteLaneEvents {
  /** The write with this id, and all before it, are durable. */
  persisted(id: number): void
  /** A write failed, and the lane has stopped permanently. */
  failed(error: unknown): void
}

export class WriteLane {
  readonly #target: LaneTarget
  readonly #events: WriteLaneEvents
  /** The writes after `#startedId` and up to `#queuedId` wait, merged into one hard state and a list of changes. */
  #startedId = 0
  #queuedId = 0
  #hardState: HardState | null = null
  #changes: LogChange[] = []
  #busy = false
  #failed = false
  #run: Promise<void> = Promise.resolve()

  constructor(target: LaneTarget, events: WriteLaneEvents) {
    this.#target = target
    this.#events = events
  }

  /** No write is in progress or queued. */
  get idle(): boolean {
    return !this.#busy && this.#startedId === this.#queuedId
  }

  enqueue(write: LaneWrite): void {
    assert(write.id > this.#queuedId, 'write ids increase')
    this.#queuedId = write.id
    this.#hardState = write.hardState ?? this.#hardState
    if (write.change !== null) this.#changes.push(write.change)
    if (!this.#busy && !this.#failed) this.#run = this.#work()
  }

  /** Resolves when no write is in progress. */
  async drained(): Promise<void> {
    while (this.#busy && !this.#failed) await this.#run
  }

  async #work(): Promise<void> {
    this.#busy = true
    try {
      while (this.#startedId < this.#queuedId) {
        const hardState = this.#hardState
        const changes = this.#changes
        this.#startedId = this.#queuedId
        this.#hardState = null
        this.#changes = []
        if (hardState !== null) await this.#target.saveHardState(hardState)
        if (changes.length > 0) await this.#target.writeLog(changes)
        this.#events.persisted(this.#startedId)
      }
    } catch (error) {
      this.#failed = true
      this.#events.failed(error)
    } finally {
      this.#busy = false
    }
  }
}
