/**
 * Merges moved rows into the pages of their queues, so that moved messages take no memory. `apply` cannot read a page, so
 * the command carries its value, and `apply` compares that with the page's checksum. Rows below a queue's minimum stay,
 * because their pages are about to be dropped.
 *
 * The cost is up to 4 KiB of log for each page.
 */
import { assert } from '../../../base/assert.ts'
import type { QueueOffset } from '../../../base/brand.ts'
import { QUEUE_PAGE_POINTERS } from '../../../base/limits.ts'
import type { MergeMoved, Reply } from '../commands.ts'
import { LEGACY_RETENTION } from './legacy.ts'
import { latePageOf, type Queue } from '../queue/consume-queue.ts'
import type { MachineState } from '../state.ts'
import { removeMovedRow } from './move-up.ts'
import type { Moved } from './moved.ts'

/** Skips a page that changed after the leader read it. `bodyPosition` is the log position of the command's body. */
export function mergeMoved(state: MachineState, { pages }: MergeMoved, bodyPosition: number): Reply {
  const legacy = LEGACY_RETENTION[state.level]?.mergeMoved
  if (legacy !== undefined) return legacy()
  let bytes = 0
  for (const { queue: number, page, row } of pages) {
    const queue = state.topics.queues.get(number)
    if (queue !== undefined) mergePage(state, queue, page, row)
    bytes += row.byteLength
  }
  if (state.isCompacting)
    state.compaction.addCopies(state.rows, bodyPosition, bytes, state.rising - state.floor)
  // A message can be moved again before the deletion of its row is drained.
  state.rows.expectKeysAgain()
  // The pages and the deleted rows stay in memory until they are drained.
  state.rows.requestDrain()
  return { type: 'done' }
}

function mergePage(state: MachineState, queue: Queue, number: number, row: Uint8Array): void {
  const pageStart = number * QUEUE_PAGE_POINTERS
  const start = Math.max(pageStart, queue.minOffset)
  const end = Math.min(pageStart + QUEUE_PAGE_POINTERS, queue.nextOffset)
  const merged: Moved[] = []
  for (let offset = start; offset < end; offset++) {
    const moved = queue.moved.get(offset as QueueOffset)
    if (moved !== undefined) merged.push(moved)
  }
  const page = merged.length === 0 ? undefined : queue.reopenPage(state.rows, number, row)
  if (page === undefined) return
  for (const moved of merged) {
    page.move(moved.offset - pageStart, moved.position)
    removeMovedRow(state, queue, moved)
  }
  const described = latePageOf(number, page.encode())
  assert(described !== undefined, 'a merged page has a moved pointer', { page: number })
  state.movedBytes -= queue.mergedBytes(start, end)
  queue.latePages().set(described)
  state.movedBytes += queue.mergedBytes(start, end)
}
