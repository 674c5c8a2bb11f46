/**
 * The end of each feed that a connection of this member reads, and the tasks to wake when it grows. All ends reflect the
 * same log index, so a connection that merges several feeds never sees a later message before an earlier one.
 */
import type { Task, WorkQueue } from '../../core/holder/work-queue.ts'

export interface Feed {
  readonly id: number
  end: number
  readonly readers: Set<Task>
}

export class FeedEnds {
  readonly #work: WorkQueue
  readonly #feeds = new Map<number, Feed>()

  constructor(work: WorkQueue) {
    this.#work = work
  }

  /** Wakes `reader` whenever the feed grows from now on. The caller must then read the feed's current end from the store. */
  watch(id: number, reader: Task): Feed {
    const feed = this.#feeds.get(id) ?? { id, end: 0, readers: new Set() }
    this.#feeds.set(id, feed)
    feed.readers.add(reader)
    return feed
  }

  unwatch(feed: Feed, reader: Task): void {
    feed.readers.delete(reader)
    if (feed.readers.size === 0) this.#feeds.delete(feed.id)
  }

  grew(id: number, end: number): void {
    const feed = this.#feeds.get(id)
    if (feed === undefined || end <= feed.end) return
    feed.end = end
    for (const reader of feed.readers) this.#work.add(reader)
  }
}
