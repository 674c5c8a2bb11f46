/**
 * Applies committed entries to the state machine, in order and exactly once. It is the only caller of
 * `StateMachine.apply`. Cached entries are applied synchronously in time slices, so that a long backlog never blocks
 * the event loop; others are read from disk first.
 */
import { assert } from '../../base/assert.ts'
import type { LogIndex, LogPosition } from '../../base/brand.ts'
import type { Clock } from '../../base/ports.ts'
import type { StateMachine } from '../../base/state-machine.ts'

/** The lane yields to the event loop after this long. */
const SLICE_MS = 8
/** A backlog of this many entries takes a noticeable part of a second to apply. */
const BEHIND_ENTRIES = 1_000

/** The body of an entry and its position in the log. */
export interface EntryBody {
  readonly position: LogPosition
  readonly body: Uint8Array
}

export interface EntrySource {
  cachedBody(index: LogIndex): EntryBody | undefined
  /** May read ahead up to `last`, because those entries can no longer be truncated. */
  readBody(index: LogIndex, last: LogIndex): Promise<EntryBody>
}

export interface ApplyLaneEvents<Reply> {
  applied(index: LogIndex, replies: readonly Reply[]): void
  /** A slice of entries was applied. */
  sliceDone(): void
  failed(error: unknown): void
}

export class ApplyLane<Reply> {
  readonly #machine: StateMachine<Reply>
  readonly #source: EntrySource
  readonly #clock: Clock
  readonly #schedule: (run: () => void) => void
  readonly #events: ApplyLaneEvents<Reply>
  #target: LogIndex
  /** A pending read or a scheduled slice will resume the lane. */
  #waiting = false
  #stopped = false

  constructor(
    machine: StateMachine<Reply>,
    source: EntrySource,
    clock: Clock,
    schedule: (run: () => void) => void,
    events: ApplyLaneEvents<Reply>,
  ) {
    this.#machine = machine
    this.#source = source
    this.#clock = clock
    this.#schedule = schedule
    this.#events = events
    this.#target = machine.appliedIndex
  }

  /** Whether the backlog would keep a leader from serving for a while. */
  get isBehind(): boolean {
    return this.#target - this.#machine.appliedIndex > BEHIND_ENTRIES
  }

  /** Entries up to `index` are committed and durable here. */
  advanceTo(index: LogIndex): void {
    assert(index >= this.#target, 'the apply target never decreases', { index, target: this.#target })
    this.#target = index
    if (!this.#waiting && this.#machine.appliedIndex < index) this.#slice()
  }

  stop(): void {
    this.#stopped = true
  }

  #slice(): void {
    if (this.#stopped) return
    const end = this.#clock.mono() + SLICE_MS
    try {
      while (this.#machine.appliedIndex < this.#target) {
        const index = (this.#machine.appliedIndex + 1) as LogIndex
        const entry = this.#source.cachedBody(index)
        if (entry === undefined) {
          this.#waiting = true
          void this.#load(index)
          break
        }
        this.#apply(index, entry)
        if (index < this.#target && this.#clock.mono() > end) {
          this.#later()
          break
        }
      }
    } catch (error) {
      // Skip `sliceDone`: the failure stops the owner, and that event would make it serve again.
      return this.#fail(error)
    }
    this.#events.sliceDone()
  }

  #later(): void {
    this.#waiting = true
    this.#schedule(() => {
      this.#waiting = false
      this.#slice()
    })
  }

  async #load(index: LogIndex): Promise<void> {
    try {
      const entry = await this.#source.readBody(index, this.#target)
      this.#waiting = false
      if (this.#stopped) return
      this.#apply(index, entry)
      this.#slice()
    } catch (error) {
      this.#fail(error)
    }
  }

  #apply(index: LogIndex, entry: EntryBody): void {
    const replies = this.#machine.apply({ index, position: entry.position }, entry.body)
    assert(this.#machine.appliedIndex === index, 'each entry is applied once', { index })
    this.#events.applied(index, replies)
  }

  #fail(error: unknown): void {
    if (this.#stopped) return
    this.#stopped = true
    this.#events.failed(error)
  }
}
