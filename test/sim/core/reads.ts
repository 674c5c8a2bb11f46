/**
 * Checks linearizable reads: a read index must cover everything committed anywhere before the read began. That is
 * slightly stricter than covering everything acknowledged.
 */
import { assert } from '../../../src/base/assert.ts'
import type { Ready } from '../../../src/raft/index.ts'

export class ReadChecker {
  #lastId = 0
  /** The commit index when each read began. */
  readonly #floors = new Map<number, number>()

  /** Registers a read and returns its id. */
  begin(committed: number): number {
    const id = ++this.#lastId
    this.#floors.set(id, committed)
    return id
  }

  /** Checks the reads that a step completed or refused. Each read ends only once. */
  ended({ reads, readsRefused }: Ready): void {
    for (const { id, index } of reads) {
      const floor = this.#floors.get(id)
      assert(floor !== undefined, 'a read ends once', { id })
      assert(index >= floor, 'a read covers what was acknowledged before it began', { id, index, floor })
      this.#floors.delete(id)
    }
    for (const id of readsRefused) assert(this.#floors.delete(id), 'a read ends once', { id })
  }
}
