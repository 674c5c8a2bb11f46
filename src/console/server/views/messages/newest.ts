/** Finds where the newest messages of a topic start in each of its queues, which can be unevenly used. */
import { extentOf, presentCount, startOfNewest } from '../../../../base/gaps.ts'
import { QUERY_MESSAGES_MAX } from '../../../../base/limits.ts'
import type { QueueStatus } from '../../../../rpc/generated/admin-types.ts'
import type { QueuePlace, StoredMessage } from '../../../../rpc/generated/query-types.ts'
import type { Rpc } from '../../api.ts'
import { scopeOf } from './search.ts'

/** The bodies are not requested. */
type Header = Pick<StoredMessage, 'queueId' | 'brokerGroup' | 'queueOffset' | 'storedMs'>

/**
 * By `queueKey`, the offset of a queue's first message among the topic's newest `QUERY_MESSAGES_MAX`. A queue without
 * such a message is absent. The search reads the last message of every queue, and then doubles its window in each queue
 * whose oldest known message is still among the newest.
 */
export async function newestOffsets(
  rpc: Rpc,
  topic: string,
  queues: readonly QueueStatus[],
): Promise<ReadonlyMap<string, number>> {
  let newest = newestOf(await lastMessages(rpc, topic, queues))
  let open = queues
  for (let known = 1; known < QUERY_MESSAGES_MAX; known *= 2) {
    const offsets = firstOffsets(newest)
    open = open.filter(
      (queue) =>
        presentCount(extentOf(queue)) > known &&
        offsets.get(queueKey(queue)) === startOfNewest(extentOf(queue), known),
    )
    for (const queue of open) {
      const { messages } = await rpc.call('dledger.v1.Query/BrowseMessages', {
        topic,
        queueId: queue.queueId,
        offset: startOfNewest(extentOf(queue), 2 * known),
        messagesMax: known,
        ...scopeOf(queue.brokerGroup ?? ''),
      })
      const end = startOfNewest(extentOf(queue), known)
      newest = newestOf([...newest, ...messages.filter(({ queueOffset }) => queueOffset < end)])
    }
  }
  return firstOffsets(newest)
}

export function queueKey({ queueId, brokerGroup = '' }: Pick<QueuePlace, 'queueId' | 'brokerGroup'>): string {
  return `${queueId}.${brokerGroup}`
}

async function lastMessages(rpc: Rpc, topic: string, queues: readonly QueueStatus[]): Promise<Header[]> {
  const found: Header[] = []
  const unread = new Map(
    queues.filter((queue) => presentCount(extentOf(queue)) > 0).map((queue) => [queueKey(queue), queue]),
  )
  while (unread.size > 0) {
    const batch = [...unread.values()].slice(0, QUERY_MESSAGES_MAX)
    const next = batch.map((queue) => ({
      queueId: queue.queueId,
      offset: startOfNewest(extentOf(queue), 1),
      ...(queue.brokerGroup && { brokerGroup: queue.brokerGroup }),
    }))
    const { messages } = await rpc.call('dledger.v1.Query/BrowseMessages', {
      topic,
      next,
      messagesMax: batch.length,
    })
    // A response can end early at its size limit. The remaining queues are asked again unless it had none of them.
    const last = messages.filter((message) => unread.delete(queueKey(message)))
    if (last.length === 0) for (const queue of batch) unread.delete(queueKey(queue))
    found.push(...last)
  }
  return found
}

function newestOf(headers: readonly Header[]): Header[] {
  return headers
    .toSorted((a, b) => b.storedMs - a.storedMs || b.queueOffset - a.queueOffset)
    .slice(0, QUERY_MESSAGES_MAX)
}

function firstOffsets(headers: readonly Header[]): Map<string, number> {
  const descending = headers.toSorted((a, b) => b.queueOffset - a.queueOffset)
  return new Map(descending.map((header) => [queueKey(header), header.queueOffset]))
}
