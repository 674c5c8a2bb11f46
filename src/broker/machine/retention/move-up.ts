/**
 * Moves up messages that are needed for longer than their log segments are kept. Their bytes are appended again, and
 * the same entry switches the queue's pointer to the new copy.
 */
import type { LogPosition, QueueOffset } from '../../../base/brand.ts'
import { isDeleted } from '../../../base/gaps.ts'
import type { MovedItem, MoveUp, Reply } from '../commands.ts'
import type { Queue } from '../queue/consume-queue.ts'
import { isLightQueue } from '../queue/light-queues.ts'
import type { Consumer } from '../consume/consumer.ts'
import { Moved } from './moved.ts'
import { DONE, type MachineState } from '../state.ts'
import { readStoredHeader } from '../queue/stored-message.ts'

/** The size of each item in the list that precedes the stored messages of a `moveUp`. */
const MOVED_ITEM_BYTES = 24

/** `bodyPosition` is the log position of the command's body. Items that changed since they were read are skipped. */
export function moveUp(state: MachineState, command: MoveUp, bodyPosition: number): Reply {
  let position = bodyPosition + 4 + MOVED_ITEM_BYTES * command.items.length
  for (const item of command.items) {
    moveItem(state, item, position as LogPosition)
    position += item.stored.byteLength
  }
  if (state.isCompacting) {
    // A compaction raises the floor by one segment.
    state.compaction.addCopies(state.rows, bodyPosition, position - bodyPosition, state.rising - state.floor)
  }
  return DONE
}

function moveItem(state: MachineState, item: MovedItem, position: LogPosition): void {
  const queue = state.topics.queues.get(item.queue)
  if (
    queue === undefined ||
    item.offset >= queue.nextOffset ||
    !isNeeded(queue, item.offset, consumersOf(state, queue))
  )
    return
  const known = queue.moved.get(item.offset)
  if (known !== undefined) {
    if (known.position !== item.position) return
    known.position = position
    state.rows.touch(known)
    return
  }
  const tagHash = readStoredHeader(item.stored)?.tagHash ?? 0
  const moved = new Moved(queue.queue, item.offset, { position, size: item.stored.byteLength, tagHash })
  queue.moved.set(item.offset, moved)
  state.movedRows++
  state.movedBytes += moved.size
  state.rows.touch(moved)
}

/** The positions of all groups in a queue. Scans every group. */
export function* consumersOf(state: MachineState, queue: Queue): Generator<Consumer> {
  if (isLightQueue(queue)) return
  for (const group of state.groups.byId.values()) {
    const consumer = group.consumers.get(queue.queue)
    if (consumer !== undefined) yield consumer
  }
}

/** Whether the message is in its queue, or a group has it in flight or parked. */
function isNeeded(queue: Queue, offset: QueueOffset, consumers: Iterable<Consumer>): boolean {
  if (!isDeleted(queue, offset)) return true
  for (const { inFlight, stranded } of consumers)
    if (inFlight.has(offset) || stranded.has(offset)) return true
  return false
}

/**
 * Deletes the moved rows of those messages that are no longer needed. Call it whenever a message may have become
 * unneeded, with all such offsets together, so that the groups are scanned only once.
 */
export function forgetMoved(state: MachineState, queue: Queue, offsets: Iterable<QueueOffset>): void {
  if (queue.moved.size === 0) return
  let consumers: readonly Consumer[] | undefined
  for (const offset of offsets) {
    const moved = queue.moved.get(offset)
    if (moved === undefined) continue
    consumers ??= [...consumersOf(state, queue)]
    if (!isNeeded(queue, offset, consumers)) removeMovedRow(state, queue, moved)
  }
}

/** As `forgetMoved`, for the offsets `[start, end)`. */
export function forgetMovedBetween(state: MachineState, queue: Queue, start: number, end: number): void {
  const offsets: QueueOffset[] = []
  if (end - start < queue.moved.size) {
    for (let offset = start; offset < end; offset++) offsets.push(offset as QueueOffset)
  } else {
    for (const offset of queue.moved.keys()) if (offset >= start && offset < end) offsets.push(offset)
  }
  forgetMoved(state, queue, offsets)
}

/** Forgets the moved messages of a queue that is being deleted. */
export function forgetAllMoved(state: MachineState, queue: Queue): void {
  for (const moved of queue.moved.values()) removeMovedRow(state, queue, moved)
  state.movedBytes -= queue.mergedBytes()
}

export function removeMovedRow(state: MachineState, queue: Queue, moved: Moved): void {
  queue.moved.delete(moved.offset)
  state.movedRows--
  state.movedBytes -= moved.size
  state.rows.remove(moved)
}
