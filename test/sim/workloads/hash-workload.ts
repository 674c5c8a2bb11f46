/**
 * Clients that append numbered records. They never retry, so each record is in the log at most once. An acknowledged
 * record is there exactly once, at the reported index.
 */
import { assert } from '../../../src/base/assert.ts'
import type { LogIndex } from '../../../src/base/brand.ts'
import type { Prng } from '../../../src/base/prng.ts'
import { HashMachine } from './hash-machine.ts'
import type { Row } from '../core/tables.ts'
import type { Action, Workload } from './workload.ts'

export class HashWorkload implements Workload<number, HashMachine> {
  readonly counts = {}
  #numbers = 0
  /** The log index of each record. */
  readonly #indexes = new Map<number, LogIndex>()
  readonly #acknowledged = new Map<number, LogIndex>()
  readonly #failed = new Set<number>()

  start(rows: readonly Row[]): HashMachine {
    return HashMachine.fromRows(rows)
  }

  act(_client: number, _asked: unknown, prng: Prng): Action<number> {
    const number = ++this.#numbers
    const data = Buffer.alloc(4 + prng.below(prng.chance(0.1) ? 400 : 40))
    data.writeUInt32BE(number)
    return {
      data,
      done: (outcome) => {
        if (outcome.type === 'applied') this.#acknowledged.set(number, outcome.index)
        if (outcome.type === 'none') this.#failed.add(number)
      },
    }
  }

  observe(index: LogIndex, data: Uint8Array): void {
    if (data.byteLength === 0) return
    const number = Buffer.from(data.buffer, data.byteOffset, data.byteLength).readUInt32BE()
    assert(!this.#indexes.has(number), 'a record is in the log at most once', { number })
    this.#indexes.set(number, index)
  }

  finish(): void {
    for (const [number, index] of this.#acknowledged) {
      assert(this.#indexes.get(number) === index, 'an acknowledged record is in the log', { number, index })
    }
    for (const number of this.#failed) {
      assert(!this.#indexes.has(number), 'a rejected record is not in the log', { number })
    }
  }

  get acknowledgedCount(): number {
    return this.#acknowledged.size
  }
}
