/**
 * Caches a contiguous tail of the log for replication and delivery. Rule: a record that is not yet durable is never
 * evicted, whatever the limit.
 *
 * Until it is durable, a record stays in its original buffer, from which it is written and sent. Then it moves into a
 * slab. All these buffers are held here and reused (buffer-pool.ts), except those of truncated records, which the disk
 * may still be writing.
 *
 * Readers that keep up need only the newest records, so the limit starts low. It grows to twice the distance of a read
 * from the end of the log, so a reader that falls behind gradually still finds its records.
 */
import { assert } from '../../../base/assert.ts'
import { bufferPool } from '../../../base/memory/buffer-pool.ts'
import type { LogRecord } from '../files/record-codec.ts'
import { RecordSlabs } from './record-slabs.ts'

/** The number of empty leading slots tolerated before the list is compacted. */
const FRONT_MAX = 1024
const SLAB_BYTES_MAX = 2 * 1024 * 1024
const INITIAL_LIMIT_BYTES = 6 * 1024 * 1024

export class TailCache {
  readonly #bytesMin: number
  readonly #bytesMax: number
  /** Rule: bytesMin <= limitBytes <= bytesMax. */
  #limitBytes: number
  /** Slots before the oldest record are empty. */
  #records: (LogRecord | undefined)[] = []
  /** The slot of the oldest cached record. */
  #front = 0
  /** The slot of the oldest record that is not in a slab. */
  #moved = 0
  #bytes = 0
  readonly #slabs: RecordSlabs

  constructor(bytesMax: number, bytesMin: number = INITIAL_LIMIT_BYTES) {
    this.#bytesMin = Math.min(bytesMin, bytesMax)
    this.#bytesMax = bytesMax
    this.#limitBytes = this.#bytesMin
    this.#slabs = new RecordSlabs(Math.min(SLAB_BYTES_MAX, Math.ceil(bytesMax / 4)))
  }

  /** Bytes of all records kept. */
  get bytes(): number {
    return this.#bytes
  }

  get count(): number {
    return this.#records.length - this.#front
  }

  /** The cached record at `index`. Its bytes are valid only until the caller yields, unless the caller holds them. */
  get(index: number): LogRecord | undefined {
    const first = this.#records[this.#front]
    if (first === undefined) return undefined
    const record = index < first.index ? first : this.#records[this.#front + index - first.index]
    // The position of an evicted record is unknown, so its read counts as one of the oldest record.
    if (record !== undefined) this.#noteRead(record.position)
    return index < first.index ? undefined : record
  }

  /** The oldest cached index; `undefined` if the cache is empty. */
  get firstIndex(): number | undefined {
    return this.#records[this.#front]?.index
  }

  push(record: LogRecord): void {
    const last = this.#records.at(-1)
    assert(this.count === 0 || last?.index === record.index - 1, 'the cache has no gap', {
      index: record.index,
    })
    bufferPool.hold(record.bytes)
    this.#records.push(record)
    this.#bytes += record.size
  }

  /** Drops the records at or after `index`. */
  cut(index: number): void {
    for (let last = this.#records.at(-1); this.count > 0 && last !== undefined; last = this.#records.at(-1)) {
      if (last.index < index) break
      this.#records.pop()
      this.#bytes -= last.size
    }
    this.#moved = Math.min(this.#moved, this.#records.length)
    if (this.count === 0) this.#clearFront()
  }

  /** Evicts the oldest records until the limit is met, but only below `safeEnd`, the durable end. */
  shrink(safeEnd: number, bytesMax = this.#limitBytes): void {
    this.#move(safeEnd)
    while (this.#bytes > bytesMax) {
      const oldest = this.#records[this.#front]
      if (oldest === undefined || oldest.position + oldest.size > safeEnd) break
      this.#records[this.#front] = undefined
      this.#front++
      this.#bytes -= oldest.size
      bufferPool.release(oldest.bytes)
    }
    if (this.#front > FRONT_MAX && this.#front * 2 > this.#records.length) this.#clearFront()
  }

  /** Evicts every record below `safeEnd`, releases the slabs and resets the limit. */
  drop(safeEnd: number): void {
    this.shrink(safeEnd, 0)
    this.#slabs.retire()
    this.#limitBytes = this.#bytesMin
  }

  /** The bytes at `position`, if one cached record contains them all. Valid for as long as those of `get`. */
  bytesAt(position: number, size: number): Uint8Array | undefined {
    this.#noteRead(position)
    let low = this.#front
    let high = this.#records.length
    while (low < high) {
      const middle = (low + high) >>> 1
      if ((this.#records[middle] as LogRecord).position <= position) low = middle + 1
      else high = middle
    }
    const record = low > this.#front ? this.#records[low - 1] : undefined
    if (record === undefined) return undefined
    const at = position - record.position
    return at + size <= record.size ? record.bytes.subarray(at, at + size) : undefined
  }

  /** Raises the limit for a reader at `position`, unless even the largest cache could not serve that reader. */
  #noteRead(position: number): void {
    const last = this.#records.at(-1)
    const behindBytes = last === undefined ? 0 : last.position + last.size - position
    if (2 * behindBytes > this.#limitBytes && behindBytes <= this.#bytesMax)
      this.#limitBytes = Math.min(2 * behindBytes, this.#bytesMax)
  }

  #move(safeEnd: number): void {
    for (; this.#moved < this.#records.length; this.#moved++) {
      const record = this.#records[this.#moved]
      if (record === undefined) continue
      if (record.position + record.size > safeEnd) return
      this.#records[this.#moved] = { ...record, bytes: this.#slabs.keep(record.bytes) }
      bufferPool.release(record.bytes)
    }
  }

  #clearFront(): void {
    this.#records = this.#records.slice(this.#front)
    this.#moved -= this.#front
    this.#front = 0
  }
}
