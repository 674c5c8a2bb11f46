/**
 * Maps a message key to the pages of the send window that may hold it, in 8 bytes per message. It is derived from the
 * pages, and `apply` only appends to it.
 *
 * A fingerprint has 58 bits. Ten select a partition, which is an array in send order. Its entries hold the other 48
 * and the lower 16 bits of the page number. A lookup scans one partition, and a Bloom filter of 2 bytes per message
 * spares it the scan for 99 % of new keys. The first lookup in a partition builds its filter, so a follower has none,
 * and a new leader has nothing to build before it serves.
 */
import type { MessageKey } from './message-key.ts'

const PARTITION_BITS = 10
const PARTITIONS = 1 << PARTITION_BITS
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
  readonly #partitions: (Partition | undefined)[] = Array.from({ length: PARTITIONS })
  #swept = 0

  constructor(pages: PageRange) {
    this.#pages = pages
  }

  get allocatedBytes(): number {
    return this.#partitions.reduce((sum, partition) => sum + (partition?.allocatedBytes ?? 0), 0)
  }

  add({ high, low }: MessageKey, page: number): void {
    const partition = (this.#partitions[high >>> (32 - PARTITION_BITS)] ??= new Partition())
    partition.add(low, (high << 16) | (page & PAGE_MASK))
  }

  /** The retained pages with a message that has the fingerprint of `key`. */
  pagesOf({ high, low }: MessageKey): readonly number[] {
    const partition = this.#partitions[high >>> (32 - PARTITION_BITS)]
    if (partition === undefined || !partition.mayHold(low, high << 16)) return NO_PAGES
    return partition.scan(low, high << 16, this.#pages)
  }

  /** Frees entries of dropped pages, in proportion to the number of pages that were just dropped. */
  sweep(droppedPages: number): void {
    for (let left = Math.min(PARTITIONS, droppedPages * SWEPT_PER_PAGE); left > 0; left--) {
      this.#swept = (this.#swept + 1) % PARTITIONS
      const partition = this.#partitions[this.#swept]
      partition?.trim(this.#pages)
      if (partition?.isEmpty === true) this.#partitions[this.#swept] = undefined
    }
  }
}

/** An entry is two words: `low`, and `tagged`, which has 16 bits of the fingerprint above those of the page. */
class Partition {
  #words = NO_WORDS
  /** The entries are in the words `[start, end)`. */
  #start = 0
  #end = 0
  /** One word for two entries. Each entry sets five bits of one word. */
  #filter: Int32Array | undefined

  get isEmpty(): boolean {
    return this.#start === this.#end
  }

  get allocatedBytes(): number {
    return this.#words.byteLength + (this.#filter?.byteLength ?? 0)
  }

  add(low: number, tagged: number): void {
    if (this.#end === this.#words.length) this.#refit()
    this.#words[this.#end++] = low
    this.#words[this.#end++] = tagged
    if (this.#filter !== undefined) addToFilter(this.#filter, low, tagged)
  }

  mayHold(low: number, tagged: number): boolean {
    const filter = this.#filter ?? this.#buildFilter()
    const bits = filterBitsOf(low)
    return ((filter[filterWordOf(filter, tagged)] as number) & bits) === bits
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

  /** Removes the leading entries of dropped pages. */
  trim({ first = 0, count }: PageRange): void {
    const words = this.#words
    while (!this.isEmpty && (((words[this.#start + 1] as number) - first) & PAGE_MASK) >= count)
      this.#start += 2
    if (!this.isEmpty && words.length > 2 * roomFor(this.#end - this.#start)) this.#refit()
  }

  /** Moves the entries to the start of an array with spare room. The filter is rebuilt without the removed entries. */
  #refit(): void {
    const used = this.#end - this.#start
    const room = roomFor(used)
    const words = this.#words
    // Under a steady load, the array is reused.
    if (Math.abs(words.length - room) < (room - used) / 2) words.copyWithin(0, this.#start, this.#end)
    else {
      this.#words = new Int32Array(room)
      this.#words.set(words.subarray(this.#start, this.#end))
    }
    this.#start = 0
    this.#end = used
    this.#filter = undefined
  }

  #buildFilter(): Int32Array {
    const words = this.#words
    const filter = new Int32Array(Math.min(words.length >>> 2, 1 << 15))
    for (let at = this.#start, end = this.#end; at < end; at += 2)
      addToFilter(filter, words[at] as number, words[at + 1] as number)
    this.#filter = filter
    return filter
  }
}

/** The words for an eighth more entries than `used` words hold. */
function roomFor(used: number): number {
  return used + 2 * ((used >>> 4) + SPARE_ENTRIES_MIN)
}

function addToFilter(filter: Int32Array, low: number, tagged: number): void {
  const at = filterWordOf(filter, tagged)
  filter[at] = (filter[at] as number) | filterBitsOf(low)
}

function filterWordOf(filter: Int32Array, tagged: number): number {
  return Math.imul(tagged >>> 16, filter.length) >>> 16
}

/** A shift uses the lowest five bits of its count. */
function filterBitsOf(low: number): number {
  return (1 << low) | (1 << (low >>> 5)) | (1 << (low >>> 10)) | (1 << (low >>> 15)) | (1 << (low >>> 20))
}
