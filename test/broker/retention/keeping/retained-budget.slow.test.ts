import { expect, test } from 'vitest'
import { largestRetainedOwner } from '../../../../src/health/status/member/largest-owners.ts'
import { OWNER_HELD_PER_FREE } from '../../../../src/base/access/fair-share.ts'
import { OPEN_TRANSACTION_BYTES_MAX, OPEN_TRANSACTIONS_MAX, TIMERS_MAX } from '../../../../src/base/limits.ts'
import { parseTransactionId } from '../../../../src/broker/machine/index.ts'
import type { SendRequest } from '../../../../src/broker/leader-port.ts'
import { KeptBytes } from '../../../../src/broker/retention/keeping/kept-bytes.ts'
import { RetainedBudget } from '../../../../src/broker/retention/keeping/retained-budget.ts'
import { delayed, half, SimBroker } from '../../../support/simulated/sim-broker.ts'
import { Harness, START_MS } from '../../machine/support/harness.ts'
import { sendOf, storedMessage } from '../../machine/support/messages.ts'

const SEGMENT_BYTES = 1 << 17
const RETENTION = { hours: 1_000, bytes: 2 * SEGMENT_BYTES, awayBytes: 0 }
const TRANSACTION = 4
const DELAY = 3
const SENDS = 450

let sent = 0

/** Sends as many as fit into the room for live messages; the results of those that did, and the first refusal. */
async function sendAll(sim: SimBroker, make: (body: string) => SendRequest) {
  const ends = []
  for (let at = 0; at < SENDS; at += 50) {
    const sends = Array.from({ length: 50 }, () => make(`${++sent}`.padEnd(100, 'x')))
    ends.push(...(await sim.finish(Promise.allSettled(sends.map((one) => sim.broker.operations.send(one))))))
  }
  const stored = ends.flatMap((end) => (end.status === 'fulfilled' ? end.value : []))
  const refused = ends.find((end) => end.status === 'rejected')
  return { stored, refusal: refused?.reason as unknown }
}

test('open transactions and delayed messages share half of the retention size, and what ends makes room', async () => {
  const sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, retention: RETENTION })
  await sim.finish(sim.admin.createTopic('t', TRANSACTION, 1))
  await sim.finish(sim.admin.createTopic('later', DELAY, 1))
  const later = (body: string): SendRequest => delayed('later', body, sim.broker.now() + 3_600_000)
  const timers = await sendAll(sim, later)
  expect(timers.refusal).toBeUndefined()
  const halves = await sendAll(sim, (body) => half('t', body))
  expect(halves.refusal).toMatchObject({ code: 'LIMIT_REACHED', outcome: 'none' })
  const live = (): number => sim.broker.machine.timers.bytes + sim.broker.machine.transactionCounts.bytes
  expect(halves.stored.length).toBeGreaterThan(50)
  expect(live()).toBeLessThanOrEqual(SEGMENT_BYTES)
  expect(live()).toBeGreaterThan((SEGMENT_BYTES * 16) / 17)
  expect((await sendAll(sim, later)).stored).toEqual([])

  const id = parseTransactionId(halves.stored[0]?.transactionId ?? '')
  if (id === undefined) throw new Error('a half message has a transaction id')
  await sim.finish(sim.broker.operations.endTransaction({ topic: 't', id, resolution: 'rollback' }))
  await sim.finish(sim.broker.operations.send(half('t', 'fits again'.padEnd(100, 'x'))))
})

test('a topic that delays all it can leaves room for another', async () => {
  const sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, retention: RETENTION })
  for (const topic of ['greedy', 'other']) await sim.finish(sim.admin.createTopic(topic, DELAY, 1))
  const to =
    (topic: string) =>
    (body: string): SendRequest =>
      delayed(topic, body.repeat(10), sim.broker.now() + 3_600_000)
  expect((await sendAll(sim, to('greedy'))).refusal).toMatchObject({ code: 'LIMIT_REACHED' })
  expect((await sendAll(sim, to('other'))).stored.length).toBeGreaterThan(3)
  expect(largestRetainedOwner(sim.broker.machine)).toBe('topic "greedy"')
})

test.each([
  ['timers', 'timers', TIMERS_MAX, DELAY],
  ['open transactions', 'halves', OPEN_TRANSACTIONS_MAX, TRANSACTION],
  ['bytes of open transactions', 'bytes', OPEN_TRANSACTION_BYTES_MAX, TRANSACTION],
])('only the %s of a topic itself count against its share', (_what, unit, capacity, messageType) => {
  const harness = new Harness()
  const { machine } = harness
  const typed = { messageType, value: messageType === DELAY ? START_MS + 60_000 : 0 }
  const messages = Array.from({ length: 100 }, (_, id) => storedMessage(id, 'held', typed))
  for (const name of ['holder', 'other'])
    harness.one({ type: 'createTopic', name, messageType, queueCount: 1 })
  harness.one(sendOf(1, messages))
  const free = capacity - (unit === 'bytes' ? machine.transactionCounts.bytes : messages.length)
  // The growth is the whole share of a topic that holds nothing.
  const share = Math.floor((free * OWNER_HELD_PER_FREE) / (OWNER_HELD_PER_FREE + 1))
  const growth = { timers: 0, halves: messageType === DELAY ? 0 : 1, bytes: 1, [unit]: share }
  const budget = new RetainedBudget(machine, () => Number.POSITIVE_INFINITY, new KeptBytes({ view: machine }))
  expect(() => budget.require(1, growth)).toThrow(`${capacity}`)
  expect(() => budget.require(2, growth)).not.toThrow()
})

test('a batch with both delayed and half messages needs a share', async () => {
  const sim = await SimBroker.start({ segmentBytes: SEGMENT_BYTES, retention: RETENTION })
  const { room } = sim.broker
  const batch = { messageTypes: new Set([DELAY, TRANSACTION]), count: 2, bytes: room.quotaBytes + 1 }
  expect(() => room.admit(1, batch, async () => undefined)).toThrow('half of the retention size')
})
