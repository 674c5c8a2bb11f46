/**
 * Finds the messages below a position whose pointers are out of log order: moved messages, due delayed messages, committed
 * transactions, retries and dead letters. It reads only pages that have such a pointer, whatever the topic.
 */
import { type LogPosition, queueOffset, type QueueOffset } from '../../../base/brand.ts'
import { isDeleted } from '../../../base/gaps.ts'
import { QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'
import type { QueueNumber } from '../../machine/commands.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { MessageReader } from '../../queue/message-reader.ts'

export class LatePointers {
  readonly #view: MachineView
  readonly #reader: MessageReader

  constructor(view: MachineView, reader: MessageReader) {
    this.#view = view
    this.#reader = reader
  }

  /** The offsets from the queue's minimum on that were moved to below `target`, or have a late pointer that leads there. */
  async *below(queue: QueueNumber, target: LogPosition): AsyncGenerator<QueueOffset> {
    const view = this.#view
    await this.#reader.pace(1)
    // The rows come first, so a row that is merged during the search is found in its page.
    for (const { offset, position } of view.movedRows(queue)) {
      if (position < target && offset >= (view.queue(queue)?.minOffset ?? 0)) yield offset
      await this.#reader.pace(1)
    }
    for (const { page } of view.latePages(queue, target)) yield* await this.#inPage(queue, page, target)
  }

  async #inPage(queue: QueueNumber, page: number, target: LogPosition): Promise<QueueOffset[]> {
    const view = this.#view
    const start = queueOffset(page * QUEUE_PAGE_POINTERS)
    await this.#reader.pace(QUEUE_PAGE_POINTERS)
    const row = await this.#reader.page(queue, queueOffset(start + QUEUE_PAGE_POINTERS - 1))
    const found: QueueOffset[] = []
    if (row === undefined) return found
    for (let at = Math.max(start, view.queue(queue)?.minOffset ?? 0); ; at++) {
      const offset = queueOffset(at)
      const [entry, pointer] = [view.entryInPage(row, offset), view.pointerInPage(row, offset)]
      if (entry === undefined || pointer === undefined) return found
      if (pointer.position >= target || view.movedPointer(queue, offset) !== undefined) continue
      if (isDeleted(view.queue(queue), offset)) continue
      if (entry.sinceSeconds > 0 || pointer.position !== entry.position) found.push(offset)
    }
  }
}
