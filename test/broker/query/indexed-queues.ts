/** An index store and its reclaimer over queues that are only counters. */
import type { Kv } from '../../../src/base/ports.ts'
import { Scheduler } from '../../../src/base/scheduler.ts'
import { IndexReclaimer } from '../../../src/broker/query/index-reclaimer.ts'
import { locationsWithHash } from '../../../src/broker/query/index-rows.ts'
import { IndexStore } from '../../../src/broker/query/index-store.ts'
import { WordRun } from '../../../src/broker/query/word-run.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

export class IndexedQueues {
  readonly minOffsets = new Map<number, number>()
  freeBytes = Infinity
  readonly store: IndexStore
  readonly nextOffsets: Map<number, number>
  readonly #runWords: number

  private constructor(store: IndexStore, nextOffsets: Map<number, number>, runWords: number) {
    this.store = store
    this.nextOffsets = nextOffsets
    this.#runWords = runWords
  }

  static async open(kv: Kv, runWords: number): Promise<IndexedQueues> {
    const { store, progress } = await IndexStore.open(kv)
    return new IndexedQueues(store, progress, runWords)
  }

  /** Stores one run, with a message for each of `queues`. */
  async append(
    queues: readonly number[],
    hashesOf: (queue: number, offset: number) => number[],
  ): Promise<void> {
    const run = new WordRun(this.#runWords)
    for (const queue of queues) {
      const offset = Math.max(this.nextOffsets.get(queue) ?? 0, this.minOffsets.get(queue) ?? 0)
      run.add(hashesOf(queue, offset), queue, offset)
      this.nextOffsets.set(queue, offset + 1)
    }
    await this.store.append(run, 0)
  }

  purge(queue: number): void {
    this.minOffsets.set(queue, this.nextOffsets.get(queue) ?? 0)
  }

  reclaim(isThorough = false): Promise<void> {
    const clock = new ManualClock()
    return new IndexReclaimer({
      store: this.store,
      isRetained: (queue, offset) => offset >= (this.minOffsets.get(queue) ?? 0),
      retainedEnd: (queue, end) => (end > (this.minOffsets.get(queue) ?? 0) ? end : 0),
      exclusively: (change) => change(),
      freeBytes: () => this.freeBytes,
      isThorough,
      runWords: this.#runWords,
      scheduler: new Scheduler(clock, (run) => void setImmediate(run)),
      clock,
    }).pass(new AbortController().signal)
  }

  /** The retained messages with this hash as `queue:offset`, in the order of a lookup. */
  async find(hash: number): Promise<string[]> {
    const found: string[] = []
    for await (const row of this.store.words(hash)) {
      for (const { queue, offset } of locationsWithHash(row, hash) ?? [])
        if (offset >= (this.minOffsets.get(queue) ?? 0)) found.push(`${queue}:${offset}`)
    }
    return found
  }
}
