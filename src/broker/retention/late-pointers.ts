/**
 * Finds the messages whose bytes lie below a rising floor although they entered their queue later: due delayed messages,
 * committed transactions, retries and dead letters. It reads only pages that have such a pointer, whatever the topic.
 */
import { type LogPosition, queueOffset, type QueueOffset } from '../../base/brand.ts'
import { QUEUE_PAGE_POINTERS } from '../../base/limits.ts'
import type { QueueNumber } from '../machine/commands.ts'
import type { MachineView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'

/** For each page, the lowest position among its late pointers that still count. */
type LowestByPage = Map<number, number>

/** Lives as long as the member, so that a page is not read again for messages that were moved long ago. */
export class LatePointers {
  readonly #view: MachineView
  readonly #reader: MessageReader
  /** Of full pages that were read. A pointer counts until its message is moved or trimmed, and neither is ever undone. */
  readonly #lowest = new Map<QueueNumber, LowestByPage>()

  constructor(view: MachineView, reader: MessageReader) {
    this.#view = view
    this.#reader = reader
  }

  /** The offsets from the queue's minimum on that were moved to below `target`, or have a late pointer that leads there. */
  async *below(queue: QueueNumber, target: LogPosition): AsyncGenerator<QueueOffset> {
    yield* this.#view.movedBelow(queue, target)
    const known = this.#lowest.get(queue)
    const current: LowestByPage = new Map()
    for (const { page, position } of this.#view.latePages(queue, target)) {
      const lowest = known?.get(page) ?? position
      if (lowest >= target) current.set(page, lowest)
      else yield* this.#readPage(queue, page, target, current)
    }
    if (current.size > 0) this.#lowest.set(queue, current)
    else this.#lowest.delete(queue)
  }

  /** Forgets deleted queues. */
  prune(): void {
    for (const queue of this.#lowest.keys()) {
      if (this.#view.queue(queue) === undefined) this.#lowest.delete(queue)
    }
  }

  async *#readPage(
    queue: QueueNumber,
    page: number,
    target: LogPosition,
    into: LowestByPage,
  ): AsyncGenerator<QueueOffset> {
    const { minOffset = 0, nextOffset = 0 } = this.#view.queue(queue) ?? {}
    const pageEnd = (page + 1) * QUEUE_PAGE_POINTERS
    const end = Math.min(pageEnd, nextOffset)
    let lowest = Number.POSITIVE_INFINITY
    for (let at = Math.max(page * QUEUE_PAGE_POINTERS, minOffset); at < end; at++) {
      const offset = queueOffset(at)
      const entry = this.#reader.cachedEntry(queue, offset) ?? (await this.#reader.entry(queue, offset))
      if (entry === undefined || entry.sinceSeconds === 0) continue
      if (this.#view.movedPointer(queue, offset) !== undefined) continue
      if (entry.position < target) yield offset
      // What was just yielded still counts, because its move may fail. What is below the floor can no longer be moved.
      if (entry.position >= this.#view.floors.position) lowest = Math.min(lowest, entry.position)
    }
    if (end === pageEnd) into.set(page, lowest)
  }
}
