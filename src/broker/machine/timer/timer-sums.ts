/**
 * The CRC-32 of every timer's row, by timer id. This is the only per-timer state in memory. `apply` uses it to check
 * that the timer in a command matches the table, and to compute the row's contribution to the digest.
 */
import { assert } from '../../../base/assert.ts'

/** Timers per chunk. Ids are sequential, so a chunk has gaps only where timers have ended. */
const CHUNK = 128
/** A chunk starts with a bitmap of its pending timers, followed by their CRCs. */
const LIVE_WORDS = CHUNK / 32
/** With its objects and its entry in the map. */
const CHUNK_BYTES = 4 * (LIVE_WORDS + CHUNK) + 300

interface Chunk {
  readonly words: Uint32Array
  count: number
}

/** Takes about 6 bytes per timer when chunks are dense, and at worst a whole chunk for a single timer. */
export class TimerSums {
  readonly #chunks = new Map<number, Chunk>()
  #size = 0

  get size(): number {
    return this.#size
  }

  get memoryBytes(): number {
    return this.#chunks.size * CHUNK_BYTES
  }

  set(id: number, crc: number): void {
    const number = Math.floor(id / CHUNK)
    let chunk = this.#chunks.get(number)
    if (chunk === undefined) {
      chunk = { words: new Uint32Array(LIVE_WORDS + CHUNK), count: 0 }
      this.#chunks.set(number, chunk)
    }
    const at = id % CHUNK
    if (!isLive(chunk, at)) {
      flip(chunk, at)
      chunk.count++
      this.#size++
    }
    chunk.words[LIVE_WORDS + at] = crc
  }

  /** The CRC-32 of a pending timer; `undefined` for any other id. */
  get(id: number): number | undefined {
    const chunk = this.#chunks.get(Math.floor(id / CHUNK))
    const at = id % CHUNK
    return chunk !== undefined && isLive(chunk, at) ? chunk.words[LIVE_WORDS + at] : undefined
  }

  delete(id: number): void {
    const number = Math.floor(id / CHUNK)
    const chunk = this.#chunks.get(number)
    assert(chunk !== undefined && isLive(chunk, id % CHUNK), 'a deleted timer exists', { id })
    flip(chunk, id % CHUNK)
    chunk.count--
    this.#size--
    if (chunk.count === 0) this.#chunks.delete(number)
  }
}

function isLive({ words }: Chunk, at: number): boolean {
  return (((words[at >>> 5] as number) >>> (at & 31)) & 1) === 1
}

function flip({ words }: Chunk, at: number): void {
  words[at >>> 5] = (words[at >>> 5] as number) ^ (1 << (at & 31))
}
