import { expect, test, vi } from 'vitest'
import { ClaimFeed } from '../../../../src/frontends/amqp/endpoint/claim-feed.ts'

test.each([
  ['never', 1, 1],
  ['before its read', 0, 0],
  ['during its read', 1, 0],
])('a feed reads and delivers only while it is open (closed %s)', async (when, readCount, deliveryCount) => {
  const taken = {
    type: 'taken',
    receipts: [{ group: 1, queue: 1, offset: 0, attempt: 1 }],
    isExhausted: true,
  }
  const waitingReads: (() => Promise<void>)[] = []
  const [read, deliver] = [vi.fn(async () => [{}]), vi.fn(() => 1)]
  const host = {
    permissions: { user: '' },
    requests: { submit: (_request, done) => done(taken) },
    settlements: { add: vi.fn() },
    shared: { pauses: new Map(), read, reads: { add: (_user, waiting) => waitingReads.push(waiting) } },
  }
  const feed = new ClaimFeed(
    host,
    { credit: 1, checkReady: () => true, deliver, wake: vi.fn(), retry: vi.fn() },
    1,
  )
  // The first pump claims the message, and the second queues its read.
  feed.pump()
  feed.pump()
  if (when === 'before its read') feed.close()
  const reading = waitingReads[0]()
  if (when === 'during its read') feed.close()
  await reading
  expect([read.mock.calls.length, deliver.mock.calls.length]).toEqual([readCount, deliveryCount])
})
