import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { serveReadCounts } from '../../../src/routing/groups/read-counts.ts'

/** Groups whose calls go through their codecs. A group that is not started answers as an older version does. */
function cluster() {
  const served = new Map()
  return (group, topics) =>
    serveReadCounts(
      {
        ownGroup: group,
        isAvailable: (other) => other !== 'down',
        calls: {
          serve: (_call, handler) => served.set(group, handler),
          async toLeader({ request, reply }, topic, target) {
            const handler = served.get(target.group)
            if (handler === undefined) throw new BrokerError('NOT_IMPLEMENTED', 'unknown call')
            const count = handler(request.decode(Buffer.concat(request.encode(topic))))
            return reply.decode(Buffer.concat(reply.encode(count)))
          },
        },
      },
      { topic: (name) => topics[name] },
    )
}

test('each group reports its own read count, and 0 for a topic that it lacks', async () => {
  const start = cluster()
  const counts = start('a', { orders: { queueCount: 8 } })
  start('b', { orders: { queueCount: 300, readQueueCount: 260 } })
  expect(await counts('a', 'orders')).toBe(8)
  expect(await counts('b', 'orders')).toBe(260)
  expect(await counts('b', 'other')).toBe(0)
})

test('a group that is down or older has no count', async () => {
  const counts = cluster()('a', {})
  expect(await counts('down', 'orders')).toBeUndefined()
  expect(await counts('older', 'orders')).toBeUndefined()
})
