import { expect, test, vi } from 'vitest'
import { largestRetainedOwner } from '../../../../src/health/status/member/largest-owners.ts'
import { HOUR_MS } from '../../../../src/base/units.ts'
import { storeInParts, storeMessages } from '../../../../src/messaging/classic/message/store-message.ts'
import { batchBody, classicSend } from '../../../frontends/classic/message/classic-messages.ts'
import { groupRequest, message, type SimBroker } from '../../../support/simulated/sim-broker.ts'
import { AmqpWorld, sendOf, settleOf } from '../../support/amqp-world.ts'
import { MqttWorld, publishOf } from '../../support/mqtt-world.ts'
import { numbered, QUEUE, RetentionWorld, SEGMENT_BYTES } from '../../support/retention-world.ts'

const OPTIONS = {
  segmentBytes: SEGMENT_BYTES,
  retention: { hours: 30_000 / HOUR_MS, bytes: 2 * SEGMENT_BYTES, awayBytes: 0 },
}
const DURABLE = {
  mode: 'subscription',
  subscription: { name: 's', isDurable: true, isGlobal: true },
} as const
const LARGE = 'x'.repeat(SEGMENT_BYTES / 4)
let serial = 0
/** Equal bodies would be dropped as repeats. */
const large = (): string => ++serial + LARGE

/** Lets retention delete every present segment, and the retention time pass. */
async function turnOver(sim: SimBroker): Promise<void> {
  const { end } = sim.broker.log.retained.span
  await sim.finish(sim.admin.createTopic('fill', 1, 1))
  for (let count = 0; count < 14; count++) await sim.send('fill', [large()])
  await sim.run(45_000, 1_000)
  expect(sim.broker.machine.floors.position).toBeGreaterThan(end)
  expect(sim.broker.machine.faults()).toEqual([])
}

async function keeping(change: object = { keepUnconsumed: true }): Promise<RetentionWorld> {
  const world = await RetentionWorld.start(OPTIONS)
  await world.sim.finish(world.sim.admin.updateTopic({ name: 't', ...change }))
  return world
}

test('a topic keeps messages for its first group and for its slowest one, through a restart, and then deletes them', async () => {
  const world = await keeping()
  const bodies = numbered('m', 200)
  await world.sim.send('t', bodies)
  await turnOver(world.sim)
  await world.sim.finish(world.sim.admin.createGroup(groupRequest('slow', 'earliest', 0, 9)))
  await world.sim.finish(world.sim.receive({ group: 'slow' }))
  expect(await world.consume()).toEqual(bodies)
  await world.restart(OPTIONS)
  for (let turn = 0; turn < 3; turn++) await turnOver(world.sim)
  expect((await world.consume({ group: 'slow' })).toSorted()).toEqual(bodies.toSorted())
  await turnOver(world.sim)
  expect([world.machine.queue(QUEUE)?.minOffset, world.machine.movedBytes]).toEqual([200, 0])
})

test('a longer retention outlasts the size and the time of the log, reports its cost, and ends', async () => {
  const world = await keeping({ retentionMs: 120_000 })
  await world.send(['a', 'b'].map((body) => message('t', body, '', world.sim.broker.now())))
  await world.consume()
  await turnOver(world.sim)
  await world.sim.run(60_000, 1_000)
  expect(await world.pull('grpc')).toEqual([0, 1])
  const keptBytes = world.machine.storedBytes(1)
  expect(world.sim.broker.retention.keptBytes.ofTopic(1)).toEqual({
    keptBytes,
    rewrittenBytesPerDay: 2_880 * keptBytes,
  })
  await world.sim.run(30_000, 1_000)
  expect(world.machine.storedBytes(1)).toBe(0)
})

test.each(['consuming', 'a purge'])(
  'a full budget refuses only the topic that filled it, until %s',
  async (remedy) => {
    const world = await keeping()
    const { sim } = world
    for (let count = 0; count < 3; count++) await sim.send('t', [large()])
    await expect(sim.send('t', [large()])).rejects.toMatchObject({ code: 'LIMIT_REACHED' })
    await turnOver(sim)
    await expect(sim.send('t', [large()])).rejects.toThrow(/topic t keeps \d+ bytes/)
    expect(largestRetainedOwner(world.machine, sim.broker.room.kept.byTopic)).toBe('topic "t"')
    if (remedy === 'consuming') expect(await world.consume()).toHaveLength(3)
    else await sim.finish(sim.broker.retention.purge.run('t'))
    await world.retain()
    await sim.send('t', [large()])
  },
)

test('a size below what is kept deletes nothing, and the copying ends', async () => {
  const world = await RetentionWorld.start()
  await world.sim.finish(world.sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  for (let count = 0; count < 12; count++) await world.sim.send('t', [large()])
  for (let count = 0; count < 24; count++) await world.sim.send('fill', [large()])
  await world.restart({ retention: { ...OPTIONS.retention, hours: 72 } })
  await world.sim.run(60_000, 1_000)
  const { position } = world.machine.floors
  await world.sim.run(60_000, 1_000)
  expect([position > 0, world.machine.floors.position]).toEqual([true, position])
  expect(await world.consume()).toHaveLength(12)
})

test('a JMS queue keeps a message that no selector takes and a dead letter, but nothing consumed or expired', async () => {
  const world = await AmqpWorld.start(OPTIONS)
  const red = await world.attach({ selector: "color = 'red'" })
  const reds = ['dead', LARGE].map((body) => ({ body, application_properties: { color: 'red' } }))
  await world.send(red.connection, ['orphan', ...reds])
  const { receipts } = await world.drain(red)
  await world.submit(settleOf(red, receipts.slice(0, 1), 'reject'), settleOf(red, receipts.slice(1)))
  await world.send(red.connection, [{ body: LARGE, ttl: 1_000 }, 'last'])
  for (let turn = 0; turn < 3; turn++) await turnOver(world.sim)
  expect(world.sim.broker.machine.movedBytes).toBeLessThan(LARGE.length)
  expect(world.sim.broker.room.kept.total).toBeLessThan(LARGE.length)
  const later = world.member('g/2')
  expect((await later.scan(await later.attach({ mode: 'browser' }))).bodies).toEqual(['orphan', 'last'])
  expect((await later.drain(await later.attach())).bodies).toEqual(['orphan', 'last'])
  expect((await later.drain(await later.attach({ address: 'DLQ' }))).bodies).toEqual(['dead'])
})

test('a durable subscription stops senders until the upgrade, and then only holds its messages', async () => {
  const world = await AmqpWorld.start({ ...OPTIONS, oldLevel: 18 })
  await world.send((await world.attach(DURABLE)).connection, [LARGE, LARGE, LARGE])
  await world.sim.run(12_000, 1_000)
  const sender = world.member('g/2')
  const connection = await sender.open()
  expect((await sender.outcomes(sendOf(connection, LARGE)))[0]).toMatch(/^limit: topic q keeps/)
  await world.sim.upgrade()
  await turnOver(world.sim)
  const later = world.member('g/3')
  const consumer = await later.attach(DURABLE)
  expect(await later.outcomes(sendOf(consumer.connection, 'new'))).toEqual(['done'])
  expect((await later.drain(consumer)).bodies).toHaveLength(4)
})

test.each(['single', 'staged'])('a full budget refuses a %s classic send', async (kind) => {
  const { sim, machine } = await keeping()
  const { classic } = sim.broker
  for (let count = 0; count < 3; count++) await sim.send('t', [large()])
  const target = { topic: 't', queueId: 0 }
  const body = batchBody([{ flag: 0, body: Buffer.from(LARGE), properties: { UNIQ_KEY: 'A' } }])
  const send = classicSend({}, { ...target, isBatch: true, body })
  const sending =
    kind === 'single'
      ? classic.send(storeMessages(send))
      : classic.sendStaged({ ...target, parts: storeInParts(send, 1) })
  await expect(sim.finish<unknown>(sending)).rejects.toThrow('topic t keeps')
  expect(machine.queue(QUEUE)?.nextOffset).toBe(3)
})

test('MQTT publishes fill the budget, which then refuses only those to the keeping topic', async () => {
  const world = await MqttWorld.start(OPTIONS)
  const { sim } = world
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  await world.publish('t/a', [LARGE, LARGE, LARGE])
  const connection = await world.connect('c')
  const publishes = ['t/a', 'other'].map((name) => publishOf(connection, name, LARGE))
  expect(await world.submit(...publishes)).toEqual(['retentionLimit', 'done'])
})

test('a durable wildcard keeps only the topics that its user may read', async () => {
  const world = await AmqpWorld.start(OPTIONS)
  const { broker } = world.sim
  world.sim.host.isBarred = (user, topic) => user === 'ann' && topic === 'secret'
  await world.attach({ ...DURABLE, address: '#' }, await world.open({ user: 'ann' }))
  for (const address of ['open', 'secret'])
    await world.send((await world.attach({ address, mode: 'topic' })).connection, ['m'], address)
  await turnOver(world.sim)
  expect([1, 2].map((id) => broker.machine.storedBytes(id) > 0)).toEqual([true, false])
})

test.each(['nothing', 'RocketMQ', 'MQTT', 'a wildcard', 'a barred wildcard'])(
  'a destination without a kind waits for a queue consumer only while it has no other reader: %s',
  async (reader) => {
    const world = await AmqpWorld.start(OPTIONS)
    const { sim } = world
    sim.host.isBarred = () => reader === 'a barred wildcard'
    const application_properties = reader === 'MQTT' ? { originMqttTopic: 't/a' } : {}
    await world.send(await world.open(), [{ body: 'm', application_properties }], 't')
    if (reader === 'RocketMQ') {
      await sim.finish(sim.admin.createGroup(groupRequest('other', 'latest', 0, 9)))
      await sim.finish(sim.receive({ group: 'other' }))
    }
    if (reader.endsWith('wildcard')) await world.attach({ address: '#', mode: 'topic' })
    await sim.finish(sim.broker.room.kept.measure())
    expect(sim.broker.room.kept.total > 0).toBe(['nothing', 'a barred wildcard'].includes(reader))
  },
)

test('a refusal names the group that is furthest behind', async () => {
  const world = await AmqpWorld.start(OPTIONS)
  const { connection } = await world.attach()
  await world.send(connection, [LARGE, LARGE, LARGE])
  await world.sim.finish(world.sim.broker.room.kept.measure())
  expect((await world.outcomes(sendOf(connection, LARGE)))[0]).toContain('group JMS_QUEUE_q')
})

test('a full disk deletes nothing kept, and accepts sends again after consuming', async () => {
  const world = await keeping()
  const { sim } = world
  for (let count = 0; count < 3; count++) await sim.send('t', [large()])
  await sim.finish(sim.admin.createTopic('fill', 1, 1))
  for (let count = 0; count < 2; count++) await sim.send('fill', [large()])
  await world.restart({ ...OPTIONS, diskReserveBytes: SEGMENT_BYTES })
  world.sim.disk.hasSparseFiles = true
  world.sim.disk.capacityBytes = world.sim.disk.usedBytes + SEGMENT_BYTES / 2
  await world.sim.run(60_000, 1_000)
  await expect(world.sim.send('fill', ['m'])).rejects.toMatchObject({ code: 'DISK_FULL' })
  expect(await world.consume()).toHaveLength(3)
  await world.sim.run(60_000, 1_000)
  await world.sim.send('t', ['m'])
})

test('a failing measurement of kept messages is reported and does not stop retention', async () => {
  const { sim } = await keeping()
  const { retention } = sim.broker
  vi.spyOn(retention.kept, 'bytesOf').mockRejectedValue(new Error('a read failed'))
  await turnOver(sim)
  expect(retention.health.failuresTotal).toBeGreaterThan(0)
})
