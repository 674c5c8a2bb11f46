/** Whatever retention removes before it was consumed is counted in the replicated state, logged and reported. */
import { expect, test, vi } from 'vitest'
import { PHRASES } from '../../../src/base/health/event-phrases.ts'
import { queueOffset } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import {
  groupRequest,
  requestKey,
  SimBroker,
  type SimBrokerOptions,
} from '../../support/simulated/sim-broker.ts'
import { sendMany } from '../machine/support/messages.ts'
import { retentionStatus } from '../../../src/health/status/member/describe-member.ts'

const SEGMENT_BYTES = 1 << 17
const HOUR_MS = 3_600_000
const OPTIONS = { segmentBytes: SEGMENT_BYTES, retention: { hours: 0.1, hoursMax: 0.1, awayBytes: 0 } }

/** Topic `t` holds ten messages. Group g has `attempts` and has received the first three. */
async function start(attempts: number, fifo = false, more: SimBrokerOptions = {}): Promise<SimBroker> {
  const sim = await SimBroker.start({ ...OPTIONS, ...more })
  for (const topic of ['t', 'bulk']) await sim.finish(sim.admin.createTopic(topic, 0, 1))
  await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'earliest', 0, attempts), fifo }))
  await sim.send(
    't',
    Array.from({ length: 10 }, (_, i) => String(i)),
  )
  await sim.finish(sim.receive({ messagesMax: 3, invisibleMs: 1_000 }))
  return sim
}

/** Lets everything that was sent so far expire. */
async function expire(sim: SimBroker): Promise<void> {
  await sim.run(5_000, 500)
  for (let at = 0; at < 900; at += 50) {
    await sim.send(
      'bulk',
      Array.from({ length: 50 }, (_, i) => String(at + i).padEnd(100, '.')),
    )
  }
  await sim.run(0.11 * HOUR_MS, 5_000)
  expect(sim.broker.machine.floor).toBeGreaterThanOrEqual(SEGMENT_BYTES)
}

test('undelivered and unacknowledged messages are counted, logged and reported, also after a restart', async () => {
  const first = await start(9)
  await expire(first)
  expect(first.logger.phrases.filter((phrase) => phrase.includes('lost messages'))).toHaveLength(1)
  first.crash(new Prng(1))
  const sim = await SimBroker.start({ ...OPTIONS, after: first })
  const { losses } = sim.admin.describeGroup('g')
  expect(losses).toMatchObject({ undelivered: 7, unacknowledged: 3, deadLetters: 0 })
  expect(losses.lastAtMs).toBeGreaterThan(sim.broker.now() - 60_000)
  expect(retentionStatus(sim.broker)).toMatchObject({ losses, groups: ['g'] })
})

test('parked messages count as undelivered', async () => {
  const sim = await start(9, true)
  expect(await sim.finish(sim.receive())).toEqual([])
  expect(sim.broker.machine.consumer(1, 1)?.parked).toBe(7)
  await expire(sim)
  expect(sim.admin.describeGroup('g').losses).toMatchObject({ undelivered: 7, unacknowledged: 3 })
})

test('dead letters count for their group unless another group has read them', async () => {
  const sim = await start(1)
  await sim.run(2_000, 100)
  await sim.finish(sim.admin.createGroup(groupRequest('audit', 'earliest', 0, 9)))
  const read = await sim.finish(sim.receive({ group: 'audit', topic: '%DLQ%g', messagesMax: 1 }))
  const receipts = read.map(({ receipt }) => receipt)
  await sim.finish(sim.broker.operations.ack({ requestKey: requestKey(), clientId: 'client', receipts }))
  await expire(sim)
  expect(sim.admin.describeGroup('g').losses).toMatchObject({ unacknowledged: 0, deadLetters: 2 })
  expect(sim.admin.describeGroup('audit').losses).toMatchObject({ undelivered: 2, deadLetters: 0 })
})

test('a group that pulls loses what lies after its stored offset, once', async () => {
  const sim = await start(9)
  await sim.finish(sim.admin.createGroup(groupRequest('puller', 'earliest', 0, 9)))
  const { log } = sim.broker
  const stored = { request: requestKey(), groupId: 2, queue: 1, offset: queueOffset(4) }
  await sim.finish(log.propose(encodeCommand({ type: 'updateOffset', ...stored })))
  for (const min of [6, 9]) {
    const queues = [{ queue: 1, minOffset: queueOffset(min) }]
    await sim.finish(log.propose(encodeCommand({ type: 'trim', queues })))
  }
  expect(sim.admin.describeGroup('puller').losses.undelivered).toBe(5)
})

test('the total outlives a deleted group, whose own counters are removed', async () => {
  const sim = await start(9)
  await expire(sim)
  await sim.finish(sim.admin.deleteGroup('g'))
  await sim.finish(sim.broker.log.propose(encodeCommand({ type: 'trim', queues: [] })))
  expect(retentionStatus(sim.broker)).toMatchObject({ losses: { undelivered: 7 }, groups: [] })
  expect(sim.broker.machine.losses().size).toBe(1)
})

test('dead letters whose group is gone are logged without a group', async () => {
  const sim = await start(9)
  await sim.finish(
    sim.broker.log.propose(
      encodeCommand({ type: 'createTopic', name: '%DLQ%gone', messageType: 1, queueCount: 1 }),
    ),
  )
  const { id } = sim.broker.machine.topic('%DLQ%gone')
  await sim.finish(sim.broker.log.propose(encodeCommand(sendMany(id, 0, 2))))
  await expire(sim)
  expect(sim.logger.phrases).toContain(PHRASES.retentionLoss)
})

test('segments that a member lacks stay, up to retention.awayBytes', async () => {
  const sim = await SimBroker.start({
    ...OPTIONS,
    retention: { hours: 1_000, bytes: 2 * SEGMENT_BYTES, awayBytes: 8 * SEGMENT_BYTES },
  })
  const lagging = vi.spyOn(sim.broker.log.retained, 'sharedEnd', 'get').mockReturnValue(0)
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  for (let count = 0; count < 16; count++) await sim.send('t', [`${count}`.padEnd(SEGMENT_BYTES / 4)])
  await sim.finish(sim.broker.retention.deleteExpired())
  expect(sim.broker.machine.floor).toBe(0)
  lagging.mockRestore()
  await sim.finish(sim.broker.retention.deleteExpired())
  expect(sim.broker.machine.floor).toBeGreaterThan(0)
})
