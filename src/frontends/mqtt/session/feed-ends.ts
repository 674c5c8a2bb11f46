/**
 * The end of each feed that a connection of this member reads, and the tasks to run when it grows. All ends reflect the
 * same log index, so a connection that merges several feeds never sees a later message before an earlier one.
 */
import type { Task } from '../../../core/holder/work-queue.ts'

export interface Feed {
  readonly id: number
  end: number
  readonly readers: Set<Task>
}

export class FeedEnds {
  /** The number of SUBSCRIBE packets that await their results. */
  subscribing = 0
  readonly #feeds = new Map<number, Feed>()
  /** The growth of other feeds while `subscribing`, because a change can arrive before the result that names its feed. */
  readonly #unwatched = new Map<number, { readonly end: number; readonly index: number }>()
  /** The log index of the latest growth. */
  #index = 0

  /**
   * Runs `reader` whenever the feed grows from now on. The caller must then read the feed's current end from the store,
   * unless it is handling the result of a `subscribe`.
   */
  watch(id: number, reader: Task): Feed {
    const feed = this.#feeds.get(id) ?? { id, end: this.#unwatched.get(id)?.end ?? 0, readers: new Set() }
    this.#feeds.set(id, feed)
    feed.readers.add(reader)
    return feed
  }

  unwatch(feed: Feed, reader: Task): void {
    feed.readers.delete(reader)
    if (feed.readers.size > 0) return
    this.#feeds.delete(feed.id)
    this.grew(feed.id, feed.end, this.#index)
  }

  grew(id: number, end: number, index: number): void {
    const feed = this.#feeds.get(id)
    this.#index = index
    if (feed === undefined && this.subscribing > 0) this.#unwatched.set(id, { end, index })
    if (feed === undefined || end <= feed.end) return
    feed.end = end
    for (const reader of feed.readers) reader()
  }

  /** Drops the growth up to a log index. Every pending subscription must start after that index. */
  forgetUnwatched(lastIndex: number): void {
    for (const [id, { index }] of this.#unwatched) if (index <= lastIndex) this.#unwatched.delete(id)
  }
}
