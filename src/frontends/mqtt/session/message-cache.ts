/**
 * The recently read messages of feeds. All subscribers of a filter share one read, and connections keep only offsets, so
 * a slow subscriber holds no message.
 */
import { assert } from '../../../base/assert.ts'
import { utf8 } from '../../../base/bytes.ts'
import { MESSAGE_BODY_BYTES_MAX } from '../../../base/limits.ts'
import type { Clock } from '../../../base/ports.ts'
import type { FeedMessage, FeedPage } from '../../../broker/api/mqtt.ts'
import { PACKET_BYTES_MAX } from '../codec/encode.ts'
import type { Task, WorkQueue } from '../../../core/holder/work-queue.ts'

const CACHE_BYTES_MAX = 8 * 1024 * 1024
/** The estimated memory of a message besides its payload. */
const MESSAGE_BYTES = 512
const PAGE_MS = 2_000
/** The limit on the pages of one feed, because a lookup scans them all and a busy feed yields many small pages. */
const FEED_PAGES_MAX = 64
/** The reads that a member runs at once for its subscribers. Further reads wait. */
const READS_MAX = 32
/** The most that a page holds besides its last body. A page ends with the message that takes it beyond 256 KiB. */
const PAGE_SLACK_BYTES = PACKET_BYTES_MAX - MESSAGE_BODY_BYTES_MAX + 512 * 1024
/** Reads and the pages that their waiters have not seen take at most this share of the memory for clients. */
const READS_SHARE = 1 / 4
const RETRY_MS = 250

export interface CachedMessage {
  readonly message: FeedMessage
  readonly nameBytes: Uint8Array
  readonly expiresMono: number | undefined
}

/** The feed has no message from the requested offset up to `end`. */
export interface Gap {
  readonly end: number
}

export interface MessageCacheOptions {
  /** Reads a page from the store. Resolves to `undefined` if the read failed. */
  readonly read: (feed: number, offset: number, countMax: number) => Promise<FeedPage | undefined>
  readonly clientBytesMax: number
  /** The largest body that a read can return. Other protocols may send more than MQTT's own limit, which is the default. */
  readonly bodyBytesMax?: (() => number) | undefined
  readonly work: WorkQueue
  readonly clock: Clock
}

/** Covers the offsets `[offset, end)`, of which those before `start` were deleted. */
interface Page {
  readonly feed: number
  readonly offset: number
  readonly start: number
  readonly end: number
  readonly messages: readonly (CachedMessage | undefined)[]
  readonly bytes: number
  readonly readMono: number
  /** The page cannot be dropped, because the tasks that waited for it have not run yet. */
  isPinned: boolean
}

interface Read {
  readonly feed: number
  readonly offset: number
  readonly countMax: number
  readonly isRetained: boolean
  readonly waiters: Set<Task>
}

export class MessageCache {
  readonly #options: MessageCacheOptions
  readonly #byFeed = new Map<number, Page[]>()
  /** The pages of all feeds, oldest first. */
  readonly #pages = new Set<Page>()
  #bytes = 0
  readonly #reads = new Map<string, Read>()
  readonly #queued = new Set<Read>()
  /** The number and the memory of the reads in progress. A read counts until its waiters have run. */
  #reading = 0
  #readingBytes = 0

  constructor(options: MessageCacheOptions) {
    this.#options = options
  }

  /**
   * Returns the cached message, or else `undefined`, starts a read and runs `waiter` when that read has ended. Rule: the
   * offset is before the end of the feed.
   */
  get(feed: number, offset: number, waiter: Task, countMax: number): CachedMessage | Gap | undefined {
    return this.#get(feed, offset, false, waiter, countMax)
  }

  /** As `get`. The result is a gap if the message has been replaced or deleted. */
  getRetained(id: number, waiter: Task): CachedMessage | Gap | undefined {
    return this.#get(id, 0, true, waiter, Number.POSITIVE_INFINITY)
  }

  #get(
    feed: number,
    offset: number,
    isRetained: boolean,
    waiter: Task,
    countMax: number,
  ): CachedMessage | Gap | undefined {
    const page = this.#byFeed.get(feed)?.findLast((one) => one.offset <= offset && offset < one.end)
    if (page !== undefined)
      return page.messages[offset - page.start] ?? { end: Math.max(page.start, offset + 1) }
    const key = `${feed}:${offset}`
    let read = this.#reads.get(key)
    if (read === undefined) {
      read = { feed, offset, countMax, isRetained, waiters: new Set() }
      this.#reads.set(key, read)
      this.#queued.add(read)
      this.#startReads()
    }
    read.waiters.add(waiter)
    return undefined
  }

  get isEmpty(): boolean {
    return this.#pages.size + this.#reading === 0
  }

  /** Drops all pages when the lease is lost, because after a restore the same ids and offsets can name other messages. */
  clear(): void {
    this.#byFeed.clear()
    this.#pages.clear()
    this.#bytes = 0
  }

  /** Drops the pages that are old or exceed the limit. */
  trim(): void {
    const oldMono = this.#options.clock.mono() - PAGE_MS
    for (const page of this.#pages) {
      if (page.isPinned || (this.#bytes <= CACHE_BYTES_MAX && page.readMono > oldMono)) return
      this.#dropOldest(page.feed)
    }
  }

  #dropOldest(feed: number): void {
    const ofFeed = this.#byFeed.get(feed) ?? []
    const page = ofFeed.shift()
    assert(page?.isPinned !== true, 'a page stays until its waiters have run')
    if (page !== undefined && this.#pages.delete(page)) this.#bytes -= page.bytes
    if (ofFeed.length === 0) this.#byFeed.delete(feed)
  }

  #startReads(): void {
    // A read reserves the largest page until its size is known.
    const reservedBytes = (this.#options.bodyBytesMax?.() ?? MESSAGE_BODY_BYTES_MAX) + PAGE_SLACK_BYTES
    const bytesMax = Math.max(reservedBytes, READS_SHARE * this.#options.clientBytesMax)
    for (const read of this.#queued) {
      if (this.#reading >= READS_MAX || this.#readingBytes + reservedBytes > bytesMax) return
      this.#queued.delete(read)
      this.#reading++
      this.#readingBytes += reservedBytes
      void this.#read(read, reservedBytes)
    }
  }

  async #read({ feed, offset, countMax, isRetained, waiters }: Read, reservedBytes: number): Promise<void> {
    const { read, work, clock } = this.#options
    const found = await read(feed, offset, countMax)
    // A feed that ends at or before the offset is read again: the member that answered lags, or the subscription is ending.
    const page = found && (found.end > offset || isRetained) ? this.#add(feed, offset, found) : undefined
    const wake = (): void => {
      this.#reads.delete(`${feed}:${offset}`)
      for (const waiter of waiters) work.add(waiter)
    }
    // A failed read delays only its own waiters. Its slot is free for other feeds at once.
    if (page === undefined) clock.timer(RETRY_MS, wake)
    else wake()
    const pageBytes = page?.bytes ?? 0
    this.#readingBytes += pageBytes - reservedBytes
    this.#startReads()
    work.add(() => {
      if (page !== undefined) page.isPinned = false
      this.#reading--
      this.#readingBytes -= pageBytes
      assert(this.#reading > 0 || this.#readingBytes === 0, 'only reads in progress are charged')
      this.trim()
      this.#startReads()
    })
  }

  #add(feed: number, offset: number, found: FeedPage): Page {
    const readMono = this.#options.clock.mono()
    let bytes = MESSAGE_BYTES
    const messages = found.messages.map((message) => {
      if (message === undefined) return undefined
      bytes += MESSAGE_BYTES + message.payload.length + message.properties.length
      const expiresMono = message.expiryMs === undefined ? undefined : readMono + message.expiryMs
      return { message, nameBytes: utf8(message.name), expiresMono }
    })
    const start = found.end <= offset ? Number.POSITIVE_INFINITY : found.start
    const page = {
      feed,
      offset,
      start,
      end: start + messages.length,
      messages,
      bytes,
      readMono,
      isPinned: true,
    }
    const ofFeed = this.#byFeed.get(feed) ?? []
    this.#byFeed.set(feed, ofFeed)
    ofFeed.push(page)
    this.#pages.add(page)
    this.#bytes += bytes
    if (ofFeed.length > FEED_PAGES_MAX && ofFeed[0]?.isPinned === false) this.#dropOldest(feed)
    return page
  }
}
