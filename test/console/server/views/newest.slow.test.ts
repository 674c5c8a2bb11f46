import { expect, test } from 'vitest'
import { QUERY_MESSAGES_MAX } from '../../../../src/base/limits.ts'
import type { Rpc } from '../../../../src/console/server/api.ts'
import { newestOffsets, queueKey } from '../../../../src/console/server/views/messages/newest.ts'
import type { QueueStatus } from '../../../../src/rpc/generated/admin-types.ts'

interface Place {
  readonly queueId: number
  readonly offset: number
}

test('the search reads no empty queue, and leaves a queue once its messages are too old', async () => {
  const counts = [1_000, 1_000, 1_000, 0]
  const queues = counts.map((nextOffset, queueId) => ({ queueId, minOffset: 0, nextOffset }) as QueueStatus)
  const read: number[] = []
  const call = async (
    _: string,
    request: Place & { next?: Place[]; messagesMax: number },
  ): Promise<object> => {
    const places = request.next ?? [request]
    read.push(...places.map(({ queueId }) => queueId))
    const messages = places.flatMap(({ queueId, offset }) =>
      Array.from({ length: Math.min(request.messagesMax, (counts[queueId] ?? 0) - offset) }, (_, n) => ({
        queueId,
        queueOffset: offset + n,
        storedMs: 10_000 * queueId + offset + n,
      })),
    )
    return { messages }
  }
  const offsets = await newestOffsets({ call } as unknown as Rpc, 't', queues)
  expect([...offsets]).toEqual([[queueKey({ queueId: 2 }), 1_000 - QUERY_MESSAGES_MAX]])
  expect(read).not.toContain(3)
  const readsOf = (queueId: number): number => read.filter((one) => one === queueId).length
  expect(readsOf(0)).toBeLessThan(readsOf(2))
})
