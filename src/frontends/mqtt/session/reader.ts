/** One subscription's place in its retained messages and in its feed. The retained ones come first. */
import { assert } from '../../../base/assert.ts'
import { splitShare } from '../../../base/mqtt/names.ts'
import type { Cursor, Delivery, StoredSubscription, SubscriptionOptions } from '../../../broker/api/mqtt.ts'
import type { Feed } from './feed-ends.ts'
import type { CachedMessage, Gap } from './message-cache.ts'
import { OwedRetained } from './owed-retained.ts'
import type { SessionHost } from './session-host.ts'
import type { Shared } from './shared.ts'
import type { Task } from '../../../core/holder/work-queue.ts'

/** Where a message of a subscription is stored. */
export type Place = Pick<Delivery, 'isRetained' | 'source'>

/** The parts of a connection that its subscriptions notify. */
export interface ReaderOwner {
  /** Runs after a read has ended. */
  readonly wake: Task
  readonly merge: {
    readonly readCountMax: number
    add(reader: SubscriptionReader): void
    delete(reader: SubscriptionReader): void
  }
  readonly moved: (reader: SubscriptionReader) => void
}

/** A method returns `unknown` while the message is being read. The connection is woken when that read has ended. */
export class SubscriptionReader {
  readonly id: number
  readonly isShared: boolean
  options: SubscriptionOptions
  /** The user lacks the permission, so nothing is sent and the cursor stays. */
  isSuspended = false
  /** For a member of a share: the value of `isSuspended` that was last submitted to the log. */
  isSuspendedInLog = false
  readonly #shared: Shared
  readonly #owner: ReaderOwner
  readonly #retained: OwedRetained
  readonly #feed: Feed
  /** The end of the feed when the session was last read. */
  #storedEnd = 0
  /** The end of the feed for the current round of the merge. */
  #end = 0
  /** A message of QoS 0 before this offset was published before the connection began, so it is skipped. */
  readonly #freshFrom: number
  /** Every message before this offset is skipped, because a subscription of QoS 0 has no backlog. */
  readonly #resumesAt: number
  #offset: number
  /** The log order of the message at `#offset`. Keeping it lets the outbox merge feeds without reading the message again. */
  #order: number | undefined
  #isClosed = false

  constructor(
    { text, options, feed, feedEnd, cursor }: StoredSubscription,
    host: SessionHost,
    owner: ReaderOwner,
  ) {
    const { share, filter } = splitShare(text)
    this.id = cursor.subscription
    this.isShared = share !== ''
    this.options = options
    this.#shared = host.shared
    this.#owner = owner
    this.#feed = host.shared.feeds.watch(feed, this.#grew)
    this.#freshFrom = this.isShared ? 0 : feedEnd
    this.#resumesAt = options.qos === 0 ? this.#freshFrom : 0
    this.#offset = cursor.offset
    this.#retained = new OwedRetained(filter, host, owner.wake)
    this.#retained.owe(cursor)
  }

  get cursor(): Cursor {
    const { start, end } = this.#retained
    return { subscription: this.id, offset: this.#offset, retainedStart: start, retainedEnd: end }
  }

  get isActive(): boolean {
    return !this.isSuspended && !this.#isClosed
  }

  get owesRetained(): boolean {
    return this.isActive && !this.#retained.isEmpty
  }

  /** The place of the message that `peek` returns. */
  get place(): Place {
    const isRetained = !this.#retained.isEmpty
    return { isRetained, source: isRetained ? this.#retained.start : this.#offset }
  }

  /** A repeated SUBSCRIBE keeps the place in the feed. */
  replace({ options, cursor }: StoredSubscription): void {
    this.options = options
    this.#retained.owe(cursor)
  }

  reached(feed: number, feedEnd: number): void {
    if (feed !== this.#feed.id || feedEnd <= this.#storedEnd) return
    this.#storedEnd = feedEnd
    this.#grew()
  }

  /** Takes in the messages that the feed has now, and returns whether any is unsent. */
  startRound(): boolean {
    this.#end = Math.max(this.#feed.end, this.#storedEnd)
    return this.#offset < this.#end
  }

  /** Returns whether the next retained message has been read, and otherwise starts the read. */
  loadRetained(): boolean {
    return this.#retained.peek() !== undefined
  }

  /** Moves the cursor past the messages that the share reassigned while this subscription was suspended. */
  skipTo(offset: number): void {
    if (offset > this.#offset) this.#moveTo(offset)
  }

  /** The log order of the next message of this round. */
  peekOrder(): number | 'none' | 'unknown' {
    if (!this.isActive) return 'none'
    assert(this.#retained.isEmpty, 'retained messages precede the feed')
    this.skipTo(this.#resumesAt)
    while (this.#order === undefined && this.#offset < this.#end) {
      const found = this.peek()
      if (found === 'unknown') return found
      if (found !== 'skipped') this.#order = found.message.order
    }
    return this.#order ?? 'none'
  }

  /** Returns the next message, or `skipped` after moving the cursor past one that is not to be sent. Rule: a next message exists. */
  peek(): CachedMessage | 'skipped' | 'unknown' {
    const isRetained = !this.#retained.isEmpty
    const found = isRetained ? this.#retained.peek() : this.#read(this.#offset)
    if (found === undefined) return 'unknown'
    if ('message' in found) {
      if (isRetained || found.message.qos > 0 || this.#offset >= this.#freshFrom) return found
      this.advance()
    } else if (isRetained) this.advance()
    else this.#moveTo(Math.min(found.end, this.#end))
    return 'skipped'
  }

  /** Moves the cursor past the message that `peek` returned. */
  advance(): void {
    assert(!this.isSuspended, 'a suspended subscription passes no message')
    if (this.#retained.isEmpty) return this.#moveTo(this.#offset + 1)
    this.#owner.moved(this)
    this.#retained.advance()
  }

  /** A message that the cursor has passed; `undefined` while it is being read. After `close`, the result is always a gap. */
  messageAt({ isRetained, source }: Place): CachedMessage | Gap | undefined {
    if (this.#isClosed) return { end: source + 1 }
    return isRetained ? this.#shared.cache.getRetained(source, this.#owner.wake) : this.#read(source)
  }

  close(): void {
    this.#isClosed = true
    this.isSuspended = false
    this.#shared.feeds.unwatch(this.#feed, this.#grew)
    this.#owner.merge.delete(this)
    this.#retained.owe({ retainedStart: 0, retainedEnd: 0 })
  }

  readonly #grew: Task = () => this.#owner.merge.add(this)

  #read(offset: number): CachedMessage | Gap | undefined {
    const { wake, merge } = this.#owner
    return this.#shared.cache.get(this.#feed.id, offset, wake, merge.readCountMax)
  }

  #moveTo(offset: number): void {
    assert(offset > this.#offset, 'a cursor moves forward')
    this.#offset = offset
    this.#order = undefined
    this.#owner.moved(this)
  }
}
