/**
 * Maps a message key to the pages of the send window that may hold it, in 8 bytes per message. It is derived from the
 * pages, and `apply` only appends to it.
 *
 * A fingerprint has 58 bits. Ten select a partition, which is an array in send order. Its entries hold the other 48
 * and the lower 16 bits of the page number. A lookup scans one partition, and a Bloom filter of 2 bytes per message
 * spares it the scan for 99 % of new keys. The first lookup in a partition builds its filter, so a follower has none,
 * and a new leader has nothing to build before it serves.
 *
 * Keys are random, so a visit to a partition misses the CPU cache several times in a row. A *shard* of 64 partitions
 * therefore keeps their filters in one array and buffers their newest entries in another, and most messages touch only
 * these two arrays.
 */
import type { MessageKey } from './message-key.ts'

const PARTITION_BITS = 10
const PARTITIONS = 1 << PARTITION_BITS
const SHARD_BITS = 4
const SHARD_PARTITIONS = PARTITIONS >> SHARD_BITS
/** The buffer of one partition holds 16 entries. */
const BUFFER_WORDS = 32
/** The filters of a shard last for at least this many added or removed entries. */
const FILTER_CHANGES_MIN = 2048
const PAGE_MASK = 0xffff
/** Rule: entries of a dropped page are removed long before its lower bits are those of a retained page again. */
const SWEPT_PER_PAGE = 2
const SPARE_ENTRIES_MIN = 8
const NO_PAGES: readonly number[] = []
const NO_WORDS = new Int32Array(0)

/** The retained pages are `[first, first + count)`. Rule: count <= 2^15. */
export interface PageRange {
  readonly first: number | undefined
  readonly count: number
}

export class Fingerprints {
  readonly #pages: PageRange
  readonly #shards: (Shard | undefined)[] = Array.from({ length: 1 << SHARD_BITS })
  #swept = 0

  constructor(pages: PageRange) {
    this.#pages = pages
  }

  get allocatedBytes(): number {
    return this.#shards.reduce((sum, shard) => sum + (shard?.allocatedBytes ?? 0), 0)
  }

  add({ high, low }: MessageKey, page: number): void {
    const shard = (this.#shards[high >>> (32 - SHARD_BITS)] ??= new Shard())
    shard.add(partitionOf(high), low, (high << 16) | (page & PAGE_MASK))
  }

  /** The retained pages with a message that has the fingerprint of `key`. */
  pagesOf({ high, low }: MessageKey): readonly number[] {
    const shard = this.#shards[high >>> (32 - SHARD_BITS)]
    const partition = partitionOf(high)
    if (shard === undefined || !shard.mayHold(partition, low, high << 16)) return NO_PAGES
    return shard.flushed(partition).scan(low, high << 16, this.#pages)
  }

  /** Frees entries of dropped pages, in proportion to the number of pages that were just dropped. */
  sweep(droppedPages: number): void {
    for (let left = Math.min(PARTITIONS, droppedPages * SWEPT_PER_PAGE); left > 0; left--) {
      this.#swept = (this.#swept + 1) % PARTITIONS
      const at = Math.floor(this.#swept / SHARD_PARTITIONS)
      const shard = this.#shards[at]
      shard?.trim(this.#swept % SHARD_PARTITIONS, this.#pages)
      if (shard?.isEmpty === true) this.#shards[at] = undefined
    }
  }
}

/** The number of a key's partition within its shard. */
function partitionOf(high: number): number {
  return (high >>> (32 - PARTITION_BITS)) & (SHARD_PARTITIONS - 1)
}

class Shard {
  readonly #partitions: (Partition | undefined)[] = Array.from({ length: SHARD_PARTITIONS })
  readonly #buffers = new Int32Array(SHARD_PARTITIONS * BUFFER_WORDS)
  readonly #bufferedWords = new Uint8Array(SHARD_PARTITIONS)
  #entries = 0
  /** `#filterWords` for each partition, about one word for two entries. Each entry sets five bits of one word. */
  #filters = NO_WORDS
  #filterWords = 0
  /** Rule: if a partition is marked, its filter covers all its entries, including the buffered ones. */
  readonly #hasFilter = new Uint8Array(SHARD_PARTITIONS)
  #filterChangesLeft = 0

  get isEmpty(): boolean {
    return this.#entries === 0
  }

  get allocatedBytes(): number {
    const own = this.#buffers.byteLength + this.#filters.byteLength
    return this.#partitions.reduce((sum, partition) => sum + (partition?.allocatedBytes ?? 0), own)
  }

  add(partition: number, low: number, tagged: number): void {
    const used = this.#bufferedWords[partition] as number
    this.#buffers[partition * BUFFER_WORDS + used] = low
    this.#buffers[partition * BUFFER_WORDS + used + 1] = tagged
    this.#bufferedWords[partition] = used + 2
    if (used + 2 === BUFFER_WORDS) this.flushed(partition)
    this.#entries++
    if (this.#filterWords === 0) return
    addToFilter(this.#filters, filterWordOf(partition, this.#filterWords, tagged), low)
    this.#ageFilters(1)
  }

  mayHold(partition: number, low: number, tagged: number): boolean {
    if (this.#hasFilter[partition] === 0) this.#buildFilter(partition)
    const bits = filterBitsOf(low)
    return ((this.#filters[filterWordOf(partition, this.#filterWords, tagged)] as number) & bits) === bits
  }

  /** Moves the buffered entries into a partition, and returns the partition. */
  flushed(partition: number): Partition {
    const target = (this.#partitions[partition] ??= new Partition())
    target.append(this.#buffers, partition * BUFFER_WORDS, this.#bufferedWords[partition] as number)
    this.#bufferedWords[partition] = 0
    return target
  }

  trim(partition: number, pages: PageRange): void {
    const target = this.flushed(partition)
    const removed = target.trim(pages)
    if (target.isEmpty) this.#partitions[partition] = undefined
    this.#entries -= removed
    if (this.#filterWords > 0) this.#ageFilters(removed)
  }

  /** A filter can neither grow nor forget, so the filters are dropped when a quarter of the entries have changed. */
  #ageFilters(changes: number): void {
    this.#filterChangesLeft -= changes
    if (this.#filterChangesLeft > 0) return
    this.#filters = NO_WORDS
    this.#filterWords = 0
    this.#hasFilter.fill(0)
  }

  #buildFilter(partition: number): void {
    if (this.#filterWords === 0) {
      this.#filterChangesLeft = (this.#entries >>> 2) + FILTER_CHANGES_MIN
      const entries = (this.#entries + this.#filterChangesLeft / 2) / SHARD_PARTITIONS
      this.#filterWords = Math.min(entries >>> 1, 1 << 15)
      this.#filters = new Int32Array(SHARD_PARTITIONS * this.#filterWords)
    }
    const filters = this.#filters
    const filterWords = this.#filterWords
    const words = this.flushed(partition).entries()
    for (let at = 0; at < words.length; at += 2)
      addToFilter(filters, filterWordOf(partition, filterWords, words[at + 1] as number), words[at] as number)
    this.#hasFilter[partition] = 1
  }
}

/** An entry is two words: `low`, and `tagged`, which has 16 bits of the fingerprint above those of the page. */
class Partition {
  #words = NO_WORDS
  /** The entries are in the words `[start, end)`. */
  #start = 0
  #end = 0

  get isEmpty(): boolean {
    return this.#start === this.#end
  }

  get allocatedBytes(): number {
    return this.#words.byteLength
  }

  entries(): Int32Array {
    return this.#words.subarray(this.#start, this.#end)
  }

  append(from: Int32Array, start: number, length: number): void {
    if (this.#end + length > this.#words.length) this.#refit(length)
    const words = this.#words
    const end = this.#end
    for (let i = 0; i < length; i++) words[end + i] = from[start + i] as number
    this.#end = end + length
  }

  scan(low: number, tagged: number, { first = 0, count }: PageRange): number[] {
    const words = this.#words
    const pages: number[] = []
    for (let at = this.#start, end = this.#end; at < end; at += 2) {
      if (words[at] !== low) continue
      const found = words[at + 1] as number
      const distance = (found - first) & PAGE_MASK
      if ((found ^ tagged) >>> 16 === 0 && distance < count) pages.push(first + distance)
    }
    return pages
  }

  /** Removes the leading entries of dropped pages, and returns their number. */
  trim({ first = 0, count }: PageRange): number {
    const start = this.#start
    const words = this.#words
    while (!this.isEmpty && (((words[this.#start + 1] as number) - first) & PAGE_MASK) >= count)
      this.#start += 2
    const removed = (this.#start - start) >>> 1
    if (!this.isEmpty && words.length > 2 * roomFor(this.#end - this.#start)) this.#refit(0)
    return removed
  }

  /** Moves the entries to the start of an array with room for `addedWords` and more. */
  #refit(addedWords: number): void {
    const used = this.#end - this.#start
    const room = roomFor(used + addedWords)
    const words = this.#words
    // Under a steady load, the array is reused.
    if (Math.abs(words.length - room) < (room - used - addedWords) / 2)
      words.copyWithin(0, this.#start, this.#end)
    else {
      this.#words = new Int32Array(room)
      this.#words.set(words.subarray(this.#start, this.#end))
    }
    this.#start = 0
    this.#end = used
  }
}

/** The words for an eighth more entries than `used` words hold. */
function roomFor(used: number): number {
  return used + 2 * ((used >>> 4) + SPARE_ENTRIES_MIN)
}

function addToFilter(filters: Int32Array, at: number, low: number): void {
  filters[at] = (filters[at] as number) | filterBitsOf(low)
}

function filterWordOf(partition: number, filterWords: number, tagged: number): number {
  return partition * filterWords + (Math.imul(tagged >>> 16, filterWords) >>> 16)
}

/** A shift uses the lowest five bits of its count. */
function filterBitsOf(low: number): number {
  return (1 << low) | (1 << (low >>> 5)) | (1 << (low >>> 10)) | (1 << (low >>> 15)) | (1 << (low >>> 20))
}
