/** The part of `MachineView` that reads queues, their pages and their pointers. */
import type { LogPosition, QueueOffset } from '../../../base/brand.ts'
import type { Pointer, QueueEntry, QueueNumber } from '../commands.ts'
import { entryInPage, pageOf, pointerInPage } from '../queue/consume-queue.ts'
import type { LatePage } from '../queue/late-pages.ts'
import { pageRowKey } from '../rows/tables.ts'
import type { AppendListener } from '../rows/rows.ts'
import type { QueueView } from '../view.ts'
import { CatalogReads } from './catalog-reads.ts'

export abstract class QueueReads extends CatalogReads {
  queue(queue: QueueNumber): QueueView | undefined {
    return this.state.topics.queues.get(queue)
  }

  /** Every queue that `queue` finds, including those of lite topics. */
  queues(): Iterable<QueueView> {
    return this.state.topics.queues.values()
  }

  /** Sets the only listener for appends to queues, and returns a function that removes it. */
  watchAppends(listener: AppendListener): () => void {
    const { rows } = this.state
    rows.onAppend = listener
    return () => {
      if (rows.onAppend === listener) rows.onAppend = undefined
    }
  }

  /** The end of the block of an offset (`queue-bytes.ts`), and the size of the messages after that block. */
  blockAt(number: QueueNumber, offset: QueueOffset): { readonly end: number; readonly laterBytes: number } {
    const queue = this.state.topics.queues.get(number)
    if (queue === undefined) return { end: offset, laterBytes: 0 }
    const { end, bytes } = queue.bytes.head(offset, queue.nextOffset)
    return { end, laterBytes: queue.bytes.total - bytes }
  }

  /** The row value of the page that holds an offset, if the page is in memory. */
  pageInMemory(queue: QueueNumber, offset: QueueOffset): Uint8Array | undefined {
    return this.state.topics.queues.get(queue)?.pageAt(offset)?.encode()
  }

  /** The pages from the queue's minimum on with a late or moved pointer below `position`, ignoring moved rows. */
  latePages(number: QueueNumber, position: LogPosition): Iterable<LatePage> {
    const queue = this.state.topics.queues.get(number)
    return queue?.late?.find(pageOf(queue.minOffset), Number.POSITIVE_INFINITY, position) ?? []
  }

  /** The pointer of a message that has a moved row or whose page is in memory (the newest page always is). */
  pointerInMemory(queue: QueueNumber, offset: QueueOffset): Pointer | undefined {
    return this.state.topics.queues.get(queue)?.pointerInMemory(offset)
  }

  /** The table key of the page that holds this pointer. */
  pageKey(queue: QueueNumber, offset: QueueOffset): Uint8Array {
    return pageRowKey(queue, pageOf(offset))
  }

  /** The pointer inside a page read from the table, or `undefined` when the page does not hold it. */
  pointerInPage(page: Uint8Array, offset: QueueOffset): Pointer | undefined {
    return pointerInPage(page, offset)
  }

  /** Like `pointerInMemory`, but returns the whole page entry and ignores moves. */
  entryInMemory(queue: QueueNumber, offset: QueueOffset): QueueEntry | undefined {
    return this.state.topics.queues.get(queue)?.entryInMemory(offset)
  }

  entryInPage(page: Uint8Array, offset: QueueOffset): QueueEntry | undefined {
    return entryInPage(page, offset)
  }
}
