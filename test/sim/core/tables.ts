/**
 * The simulated table store of one member: batches of rows from the state machine, each with its applied index. Batches
 * are not synced, so a crash keeps only a prefix of them.
 */
import { logIndex, type LogIndex } from '../../../src/base/brand.ts'
import type { KvWrite } from '../../../src/base/ports.ts'
import type { Prng } from '../../../src/base/prng.ts'

export type Row = readonly [key: Uint8Array, value: Uint8Array]

interface Batch {
  readonly index: LogIndex
  readonly writes: readonly KvWrite[]
}

export class SimTables {
  /** The durable rows. Keys are Latin-1 strings, so that they sort as bytes. */
  readonly #rows = new Map<string, Uint8Array>()
  #flushedIndex = logIndex(0)
  #unflushed: Batch[] = []

  /** The applied index of the durable rows. */
  get flushedIndex(): LogIndex {
    return this.#flushedIndex
  }

  /** The applied index of the newest batch. */
  get index(): LogIndex {
    return this.#unflushed.at(-1)?.index ?? this.#flushedIndex
  }

  batch(index: LogIndex, writes: readonly KvWrite[]): void {
    this.#unflushed.push({ index, writes })
    if (this.#unflushed.length > 200) this.#flush(100)
  }

  /** Keeps a random prefix of the batches, never part of a batch. */
  crash(prng: Prng): void {
    this.#flush(prng.below(this.#unflushed.length + 1))
    this.#unflushed = []
  }

  /** Makes all batches durable. */
  sync(): void {
    this.#flush(this.#unflushed.length)
  }

  /** Replaces all rows atomically. */
  install(index: LogIndex, rows: readonly Row[]): void {
    this.#rows.clear()
    for (const [key, value] of rows) this.#rows.set(textOf(key), value)
    this.#flushedIndex = index
    this.#unflushed = []
  }

  /** The durable rows in key order. */
  rows(): Row[] {
    return [...this.#rows]
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([key, value]) => [Buffer.from(key, 'latin1'), value])
  }

  #flush(count: number): void {
    for (const { index, writes } of this.#unflushed.splice(0, count)) {
      this.#flushedIndex = index
      for (const { key, value } of writes) {
        const name = textOf(key)
        if (value === null) this.#rows.delete(name)
        else this.#rows.set(name, value.slice())
      }
    }
  }
}

/** One character per byte, so that strings sort as the bytes do. */
function textOf(key: Uint8Array): string {
  return Buffer.from(key.buffer, key.byteOffset, key.byteLength).toString('latin1')
}
