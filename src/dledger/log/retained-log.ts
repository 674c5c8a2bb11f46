/** The retention policy's view of this member's log, and the trigger for deleting old segments. */
import type { LogIndex, LogPosition } from '../../base/brand.ts'
import type { JobHealth } from '../../base/health/job-health.ts'
import type { PeerProgress } from '../../raft/types.ts'
import type { CheckpointKeeper } from '../tables/checkpoint-keeper.ts'
import { FloorKeeper, type FloorKeeperOptions } from '../tables/floor-keeper.ts'
import { RECORD_HEADER_BYTES, recordStarts } from './files/record-codec.ts'
import type { LogStore } from './log-store.ts'

const READ_BYTES_MAX = 64 * 1024

export interface RetainedLogOptions extends FloorKeeperOptions {
  /** The leader's replication progress for each peer. */
  readonly peers: () => readonly PeerProgress[]
  readonly isDiskScarce?: () => boolean
}

export class RetainedLog {
  /** Whether the group may lack committed entries of this log, to which its floor then does not apply. */
  mayHaveForked: () => boolean = () => false
  readonly #log: LogStore
  readonly #options: RetainedLogOptions
  readonly #floor: FloorKeeper
  #seenFloor: LogPosition | undefined

  constructor(options: RetainedLogOptions) {
    this.#log = options.log
    this.#options = options
    this.#floor = new FloorKeeper(options)
  }

  get health(): JobHealth {
    return this.#floor.health
  }

  get checkpoint(): CheckpointKeeper {
    return this.#floor.checkpoint
  }

  /** The position range of this member's log, and its segment size. */
  get span(): { readonly start: LogPosition; readonly end: LogPosition; readonly segmentBytes: number } {
    return this.#log.start.span
  }

  /** The size of the log between two positions. It is less than their difference if a segment was closed early. */
  bytesBetween(start: number, end: number): number {
    return this.#log.start.bytesBefore(end) - this.#log.start.bytesBefore(start)
  }

  /** The size of all applied entries, from an origin that is fixed while the log is open. */
  get appliedBytes(): number {
    return this.#log.start.bytesBefore(this.appliedEnd)
  }

  /** Up to here this member has applied the log. */
  get appliedEnd(): LogPosition {
    return this.#log.start.endOf(this.#options.machine.appliedIndex)
  }

  /** Up to here every member holds the log and this one has applied it. Known on the leader only. */
  get sharedEnd(): LogPosition {
    let index: number = this.#options.machine.appliedIndex
    for (const { matchIndex } of this.#options.peers()) index = Math.min(index, matchIndex)
    return this.#log.start.endOf(index as LogIndex)
  }

  /**
   * The bodies of the applied entries that have commands, from the first one that starts at or after the position. Most
   * callers want only that one, so the reads start with one record and double.
   */
  async *bodiesFrom(position: LogPosition): AsyncGenerator<Uint8Array> {
    const { machine } = this.#options
    let index: number = await this.#log.start.firstFrom(position)
    for (let bytesMax = 0; index <= machine.appliedIndex;) {
      const records = await this.#log.readRecords(index as LogIndex, machine.appliedIndex, bytesMax)
      const starts = recordStarts(records)
      for (const [n, { at }] of starts.entries()) {
        const [start, end] = [at + RECORD_HEADER_BYTES, starts[n + 1]?.at ?? records.byteLength]
        if (start < end && !this.#log.isConfiguration((index + n) as LogIndex))
          yield records.subarray(start, end)
      }
      index += starts.length
      bytesMax = Math.min(2 * records.byteLength, READ_BYTES_MAX)
    }
  }

  /** The body of the applied entry that holds a position, which may be any number; `undefined` if there is none. */
  async bodyAround(position: LogPosition): Promise<{ position: LogPosition; body: Uint8Array } | undefined> {
    if (position < this.span.start || position >= this.appliedEnd) return undefined
    const index = ((await this.#log.start.firstFrom((position + 1) as LogPosition)) - 1) as LogIndex
    const record = await this.#log.readRecords(index, index, 0)
    const [start] = recordStarts(record)
    if (start === undefined || this.#log.isConfiguration(index)) return undefined
    const body = record.subarray(RECORD_HEADER_BYTES)
    return { position: (start.position + RECORD_HEADER_BYTES) as LogPosition, body }
  }

  /** Call it after applying entries. Only a new floor starts work at once; all other work waits for `tick`. */
  onApplied(): void {
    const { floor } = this.#options.machine
    if (floor === this.#seenFloor) return
    this.#seenFloor = floor
    this.#floor.onApplied()
    this.#log.indexer.onApplied(this.#options.machine.appliedIndex, this.#options.isDiskScarce?.())
  }

  /** See `FloorKeeper.releaseBelow`. */
  releaseBelow(floor: LogPosition): void {
    if (!this.mayHaveForked()) this.#floor.releaseBelow(floor)
  }

  /** Indexes the segments that have become complete, and retries postponed deletions. */
  tick(): void {
    this.#floor.tick()
    this.#log.indexer.onApplied(this.#options.machine.appliedIndex, this.#options.isDiskScarce?.())
  }

  /** Resolves when no work is in progress. */
  async drained(): Promise<void> {
    await this.#floor.drained()
  }
}
