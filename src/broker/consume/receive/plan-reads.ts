/**
 * Reads from disk the pointers and messages that the plans of a wait list have missed.
 *
 * Rule: a list has at most one read in progress, and is not planned meanwhile, because each plan would miss the same data.
 * The pass that follows the read finds the messages whatever the cache has evicted, and they are kept no longer.
 */
import { assert, broken } from '../../../base/assert.ts'
import type { Missing } from '../../delivery/draft.ts'
import { type MessageLookup, UNREADABLE } from '../../delivery/scanner.ts'
import type { MessageReader } from '../../queue/message-reader.ts'

export type PlanReader = Pick<MessageReader, 'entry' | 'read' | 'cachedNoCopy'>

/** Stored messages by log position. */
type Fetched = Map<number, Uint8Array>

export class PlanReads {
  readonly #reader: PlanReader
  /** Set from `start` until `finish`. */
  #fetching: Fetched | undefined
  /** Set during the pass that `finish` runs. */
  #fetched: Fetched | undefined

  constructor(reader: PlanReader) {
    this.#reader = reader
  }

  get isReading(): boolean {
    return this.#fetching !== undefined
  }

  /** The messages that are in memory for the current pass. */
  lookup(): MessageLookup {
    return (pointer) => this.#fetched?.get(pointer.position) ?? this.#reader.cachedNoCopy(pointer)
  }

  /** The caller must call `finish` after the result, even if that is an error. */
  start(missing: readonly Missing[]): Promise<unknown> {
    assert(this.#fetching === undefined, 'a wait list has at most one read in progress')
    const fetching: Fetched = new Map()
    this.#fetching = fetching
    return Promise.all(missing.map((one) => this.#fetch(one, fetching)))
  }

  /** Ends the read, and runs the planning pass that uses it. That pass may start the next read. */
  finish(pass: () => void): void {
    this.#fetched = this.#fetching ?? broken('only a read in progress finishes')
    this.#fetching = undefined
    pass()
    this.#fetched = undefined
  }

  async #fetch({ queue, offset, pointer }: Missing, into: Fetched): Promise<void> {
    // The page itself: ordered plans need it even for a message that was moved.
    if (pointer === undefined) await this.#reader.entry(queue, offset)
    else into.set(pointer.position, (await this.#reader.read(queue, offset, pointer)) ?? UNREADABLE)
  }
}
