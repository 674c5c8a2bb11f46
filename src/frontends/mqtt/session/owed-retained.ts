/** The retained messages that a subscription is owed because of its SUBSCRIBE: those with ids in `[start, end)`. */
import { assert } from '../../../base/assert.ts'
import type { Cursor } from '../../../broker/api/mqtt.ts'
import type { CachedMessage, Gap } from './message-cache.ts'
import type { SessionHost } from './session-host.ts'
import type { Task } from '../../../core/holder/work-queue.ts'

/** Retained messages are read one by one, so this many are requested ahead. */
const READ_AHEAD = 8
/** The most ids that one request lists. The next ids are requested when these messages have been sent. */
const LISTED_MAX = 16_384
const ID_BYTES = 8

export class OwedRetained {
  start = 0
  end = 0
  readonly #filter: string
  readonly #host: SessionHost
  readonly #wake: Task
  /** The ids in `[start, #listedEnd)`, descending. */
  #ids: number[] = []
  #listedEnd = 0
  #isListing = false

  constructor(filter: string, host: SessionHost, wake: Task) {
    this.#filter = filter
    this.#host = host
    this.#wake = wake
  }

  get isEmpty(): boolean {
    return this.start >= this.end
  }

  /** Sets the range of owed ids. A different end means a new SUBSCRIBE, which sends the retained messages from the start again. */
  owe({ retainedStart, retainedEnd }: Pick<Cursor, 'retainedStart' | 'retainedEnd'>): void {
    if (retainedEnd === this.end) return
    this.start = retainedStart
    this.end = retainedEnd
    this.#isListing = false
    this.#hold([], 0)
  }

  /** The message with the id `start`; `undefined` while it is being read, after which the connection is woken. */
  peek(): CachedMessage | Gap | undefined {
    if (this.#ids.length === 0) {
      this.#list()
      return undefined
    }
    const { cache } = this.#host.shared
    const found = cache.getRetained(this.start, this.#wake)
    if (found === undefined)
      for (const id of this.#ids.slice(-READ_AHEAD, -1)) cache.getRetained(id, this.#wake)
    return found
  }

  advance(): void {
    assert(this.#ids.at(-1) === this.start, 'the cursor passes the first listed message')
    this.#ids.pop()
    this.start = this.#ids.at(-1) ?? this.#listedEnd
    this.#host.memory.keep(-ID_BYTES)
  }

  #list(): void {
    if (this.#isListing) return
    this.#isListing = true
    const { shared, failed } = this.#host
    const { start, end } = this
    const listed = (ids: readonly number[]): void => {
      if (end !== this.end) return
      this.#isListing = false
      this.start = ids[0] ?? end
      this.#hold(ids.slice(0, LISTED_MAX).reverse(), ids[LISTED_MAX] ?? end)
      shared.work.add(this.#wake)
    }
    shared
      .retained({ filter: this.#filter, start, end, countMax: LISTED_MAX + 1 })
      .then(listed)
      .catch(failed)
  }

  #hold(ids: number[], listedEnd: number): void {
    const change = ID_BYTES * (ids.length - this.#ids.length)
    this.#ids = ids
    this.#listedEnd = listedEnd
    this.#host.memory.keep(change)
  }
}
