/** Reads the next messages of a forward's source topic, across all its queues in log order. */
import { queueOffset, type Millis, type QueueOffset } from '../../base/brand.ts'
import { nextPresent } from '../../base/gaps.ts'
import { BATCH_MESSAGES_MAX, MOVED_BYTES_TARGET } from '../../base/limits.ts'
import { ALL_MESSAGES } from '../filter/tag-filter.ts'
import { forwardedMessage } from './forwarded-message.ts'
import type { QueueNumber } from '../machine/commands.ts'
import type { ForwardedPart } from '../machine/forward/forward-commands.ts'
import type { MachineView } from '../machine/machine-view.ts'
import type { ForwardView, TopicView } from '../machine/view.ts'
import type { MessageReader } from '../queue/message-reader.ts'

/** The content of one command. If `parts` is empty, there is nothing to propose. */
export interface ForwardBatch {
  readonly parts: readonly ForwardedPart[]
  readonly messages: readonly Uint8Array[]
}

/** A queue that is being read. */
interface Reading {
  readonly queue: QueueNumber
  readonly start: QueueOffset
  readonly end: QueueOffset
  at: QueueOffset
  /** The log position of the message at `at`; `undefined` before the lookup. */
  position: number | undefined
}

/**
 * Reads from the forward's offsets. Log order preserves FIFO order even if a message group spans several queues because
 * queues were added (docs/decisions/consuming.md). Messages that retention deletes meanwhile are skipped.
 */
export async function readForwardBatch(
  view: MachineView,
  reader: MessageReader,
  forward: ForwardView,
  topics: { readonly from: TopicView; readonly to: TopicView },
  now: Millis,
): Promise<ForwardBatch> {
  // All queue ends are captured together, so every later message follows all of this batch in the log.
  const readings = topics.from.queues.flatMap((queue) => startReading(view, forward, queue) ?? [])
  const messages: Uint8Array[] = []
  for (let bytes = 0; messages.length < BATCH_MESSAGES_MAX && bytes < MOVED_BYTES_TARGET;) {
    const next = await earliest(view, reader, readings)
    if (next === undefined) break
    const stored = await reader.read(next.queue, next.at, undefined, ALL_MESSAGES)
    next.at = queueOffset(next.at + 1)
    next.position = undefined
    if (stored === undefined) continue
    const message = forwardedMessage(stored, topics.to, now)
    messages.push(message)
    bytes += message.byteLength
  }
  const parts = readings.filter(({ at, start }) => at > start)
  return { parts: parts.map(({ queue, start, at }) => ({ queue, start, end: at })), messages }
}

function startReading(view: MachineView, forward: ForwardView, queue: QueueNumber): Reading | undefined {
  const end = view.queue(queue)?.nextOffset
  const start = forward.place(queue)
  return end === undefined || start >= end ? undefined : { queue, start, end, at: start, position: undefined }
}

/** The queue whose next message comes first in the log; `undefined` when all queues are exhausted. */
async function earliest(
  view: MachineView,
  reader: MessageReader,
  readings: readonly Reading[],
): Promise<Reading | undefined> {
  let found: Reading | undefined
  for (const reading of readings) {
    while (reading.position === undefined && reading.at < reading.end) {
      const queue = view.queue(reading.queue)
      reading.at =
        queue === undefined ? reading.end : queueOffset(Math.min(nextPresent(queue, reading.at), reading.end))
      if (reading.at === reading.end) break
      const entry = await reader.entry(reading.queue, reading.at)
      if (entry === undefined) reading.at = queueOffset(reading.at + 1)
      else reading.position = entry.position
    }
    if (reading.position !== undefined && reading.position < (found?.position ?? Number.POSITIVE_INFINITY)) {
      found = reading
    }
  }
  return found
}
