/**
 * Buffers index words in memory until they fill a run. One LevelDB row per word would cost more than all other work for
 * a message. Pure.
 */
import { queueOffset } from '../../base/brand.ts'
import type { QueueNumber } from '../machine/commands.ts'
import { rowOf, type RunContent, WORD_ROWS, WordsWriter } from './index-rows.ts'
import type { MessageLocation } from './message-location.ts'

export class WordRun {
  readonly #hashes: Uint32Array
  readonly #queues: Uint32Array
  readonly #offsets: Float64Array
  readonly #ends = new Map<QueueNumber, number>()
  #size = 0

  constructor(wordsMax: number) {
    this.#hashes = new Uint32Array(wordsMax)
    this.#queues = new Uint32Array(wordsMax)
    this.#offsets = new Float64Array(wordsMax)
  }

  get size(): number {
    return this.#size
  }

  hasRoom(words: number): boolean {
    return this.#size + words <= this.#hashes.length
  }

  /** Whether it covers no message. A message need not have words. */
  get isEmpty(): boolean {
    return this.#ends.size === 0
  }

  /** Adds the words of a message. The caller checks `hasRoom` first, and adds a queue's messages in offset order. */
  add(hashes: readonly number[], queue: QueueNumber, offset: number, count: number = hashes.length): void {
    for (let i = 0; i < count; i++) {
      this.#hashes[this.#size] = hashes[i] as number
      this.#queues[this.#size] = queue
      this.#offsets[this.#size] = offset
      this.#size++
    }
    this.#ends.set(queue, offset + 1)
  }

  /** The locations of the words with this hash, the newest first. */
  find(hash: number): MessageLocation[] {
    const locations: MessageLocation[] = []
    for (let i = this.#size - 1; i >= 0; i--) {
      if (this.#hashes[i] !== hash) continue
      locations.push({ queue: this.#queues[i] ?? 0, offset: queueOffset(this.#offsets[i] ?? 0) })
    }
    return locations
  }

  /** The run as it is stored, with every words row, including empty ones. */
  content(): RunContent {
    const counts = new Uint32Array(WORD_ROWS)
    for (let i = 0; i < this.#size; i++) {
      const row = rowOf(this.#hashes[i] ?? 0)
      counts[row] = (counts[row] ?? 0) + 1
    }
    const rows = Array.from(counts, (words) => new WordsWriter(words))
    for (let i = this.#size - 1; i >= 0; i--) {
      const hash = this.#hashes[i] ?? 0
      rows[rowOf(hash)]?.add(hash, this.#queues[i] ?? 0, this.#offsets[i] ?? 0)
    }
    return { ends: this.#ends, rows: rows.map(({ bytes }) => bytes) }
  }

  clear(): void {
    this.#size = 0
    this.#ends.clear()
  }
}
