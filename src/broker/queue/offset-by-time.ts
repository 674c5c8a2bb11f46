/** Finds the first message that entered a queue at or after a given time. */
import type { Millis, QueueOffset } from '../../base/brand.ts'
import { searchQueue } from './binary-search.ts'
import type { QueueNumber } from '../machine/commands.ts'
import { readStoredHeader } from '../machine/queue/stored-message.ts'
import type { QueueView } from '../machine/view.ts'
import type { MessageReader } from './message-reader.ts'

/** Between the queue's minimum and its end; the end when every message is older. */
export async function offsetByTime(
  reader: MessageReader,
  queue: QueueView,
  time: Millis,
): Promise<QueueOffset> {
  return searchQueue(queue, queue.nextOffset, async (offset) => {
    const entry = await reader.entry(queue.queue, offset)
    if (entry !== undefined && entry.sinceSeconds > 0) return entry.sinceSeconds >= Math.floor(time / 1000)
    const stored = await reader.read(queue.queue, offset)
    const header = stored && readStoredHeader(stored)
    // A message that retention deleted meanwhile counts as older than any requested time.
    return stored !== undefined && (header === undefined || header.storedAtMs >= time)
  })
}

/** When a message entered its queue, which can be after its store time; `undefined` if it is unreadable. */
export async function entryTimeOf(
  reader: MessageReader,
  queue: QueueNumber,
  offset: QueueOffset,
): Promise<number | undefined> {
  const entry = await reader.entry(queue, offset)
  if (entry !== undefined && entry.sinceSeconds > 0) return entry.sinceSeconds * 1000
  const stored = await reader.read(queue, offset)
  return stored && readStoredHeader(stored)?.storedAtMs
}
