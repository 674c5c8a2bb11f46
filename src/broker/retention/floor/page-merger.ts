/** Proposes the commands that merge moved rows into their pages (`merge-moved.ts`). */
import { queueOffset, type QueueOffset } from '../../../base/brand.ts'
import { MOVED_BYTES_TARGET, QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'
import type { MergeMoved, QueueNumber, QueuePlace } from '../../machine/commands.ts'
import { encodeCommand } from '../../machine/index.ts'
import { PAGE_BYTES_MAX, pageOf } from '../../machine/queue/consume-queue.ts'
import type { MachineView } from '../../machine/machine-view.ts'
import type { MessageReader } from '../../queue/message-reader.ts'
import type { ReplicatedLog } from '../../replicated-log.ts'

const PAGES_PER_COMMAND = Math.floor(MOVED_BYTES_TARGET / PAGE_BYTES_MAX)
const NO_ROW = new Uint8Array(0)

export class PageMerger {
  readonly #view: MachineView
  readonly #log: ReplicatedLog
  readonly #reader: MessageReader
  readonly #pending: { readonly queue: QueueNumber; readonly page: number }[] = []

  constructor(view: MachineView, log: ReplicatedLog, reader: MessageReader) {
    this.#view = view
    this.#log = log
    this.#reader = reader
  }

  /**
   * Merges the rows that an earlier level or an interrupted move left. It stops on a full disk, where the remaining space
   * belongs to the work that frees it.
   */
  async mergeAll(hasSpace: () => boolean): Promise<void> {
    const view = this.#view
    if (view.movedCount === 0) return
    for (const { queue } of view.queues()) {
      for (const { offset } of view.movedRows(queue)) {
        if (!hasSpace()) return
        await this.add({ queue, offset })
        await this.#reader.pace(1)
      }
    }
    await this.flush()
  }

  /** Adds the page of a message whose move has been applied. */
  async add({ queue, offset }: QueuePlace): Promise<void> {
    if (!isMerged(this.#view, queue, offset)) return
    const page = pageOf(offset)
    if (this.#pending.some((one) => one.page === page && one.queue === queue)) return
    if (this.#pending.length === PAGES_PER_COMMAND) await this.flush()
    this.#pending.push({ queue, page })
  }

  async flush(): Promise<void> {
    const pages: MergeMoved['pages'][number][] = []
    for (const { queue, page } of this.#pending.splice(0)) {
      const last = queueOffset((page + 1) * QUEUE_PAGE_POINTERS - 1)
      const row = carriesPage(this.#view, { queue, offset: last })
        ? await this.#reader.page(queue, last)
        : NO_ROW
      if (row !== undefined) pages.push({ queue, page, row })
    }
    if (pages.length > 0) await this.#log.propose(encodeCommand({ type: 'mergeMoved', pages }))
  }
}

/** Whether moving a message also writes its page to the log. Every member has the newest page in memory. */
export function carriesPage(view: MachineView, { queue, offset }: QueuePlace): boolean {
  return isMerged(view, queue, offset) && pageOf(offset) < pageOf(view.queue(queue)?.nextOffset ?? 0)
}

function isMerged(view: MachineView, queue: QueueNumber, offset: QueueOffset): boolean {
  return offset >= (view.queue(queue)?.minOffset ?? Number.POSITIVE_INFINITY)
}
