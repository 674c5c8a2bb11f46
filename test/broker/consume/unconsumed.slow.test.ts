import { expect, test } from 'vitest'
import { countReset } from '../../../src/admin/reset-counts.ts'
import { queueOffset } from '../../../src/base/brand.ts'
import { parseFilter } from '../../../src/broker/filter/parse-filter.ts'
import { keptTopics } from '../../../src/broker/groups/kept-topics.ts'
import { previewKeeping } from '../../../src/broker/settings/keeping-preview.ts'
import { groupRequest, message, requestKey } from '../../support/simulated/sim-broker.ts'
import { numbered, QUEUE, RetentionWorld } from '../support/retention-world.ts'

async function unconsumed({ sim }: RetentionWorld): Promise<number> {
  return (await sim.finish(sim.broker.retention.purge.preview('t'))).unconsumedMessages
}

/** What a purge and `--no-keep-unconsumed` announce as unconsumed. */
async function announced(world: RetentionWorld): Promise<(number | undefined)[]> {
  const { sim } = world
  const change = { name: 't', keepUnconsumed: false }
  const [effect] = await sim.finish(previewKeeping(sim.broker, sim.broker.settings.retention, change))
  expect(effect?.releasedMessages ?? 0).toBeGreaterThanOrEqual(effect?.unconsumedMessages ?? 0)
  return [await unconsumed(world), effect?.unconsumedMessages ?? 0]
}

/** Topic `t` keeps six messages, and has had no reader. */
async function waitingForFirstReader(): Promise<RetentionWorld> {
  const world = await RetentionWorld.start()
  await world.sim.finish(world.sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  await world.sim.send('t', numbered('early', 6))
  await world.sim.run(1_000, 500)
  return world
}

test('a message is unconsumed, once, until its slowest group and every forward have finished it', async () => {
  const world = await RetentionWorld.start()
  const { sim } = world
  await sim.send('t', numbered('m', 10))
  expect(await unconsumed(world)).toBe(10)
  await sim.finish(sim.admin.createGroup(groupRequest('slow', 'earliest', 0, 9)))
  await world.ack((await sim.finish(sim.receive({ messagesMax: 8 }))).slice(2))
  await world.ack((await sim.finish(sim.receive({ group: 'slow', messagesMax: 5 }))).slice(1))
  // Offsets 0 and 1 are in flight, and `slow` has yet to receive 5 to 9.
  expect(await unconsumed(world)).toBe(7)
  await sim.finish(sim.admin.updateTopic({ name: 'fill', permission: 2 }))
  await world.propose({ type: 'startForward', from: 1, to: 2, start: 'earliest' })
  expect(await unconsumed(world)).toBe(10)
})

test('messages in flight below the minimum count as unconsumed and as kept', async () => {
  const world = await RetentionWorld.start()
  const { sim } = world
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  await world.consume()
  await sim.send('t', numbered('m', 5))
  await world.ack((await sim.finish(sim.receive({ messagesMax: 4, invisibleMs: 600_000 }))).slice(3))
  await world.retain()
  await world.propose({ type: 'trim', queues: [{ queue: QUEUE, minOffset: queueOffset(4) }] })
  const { machine: view, reader, retention } = sim.broker
  expect(await sim.finish(retention.purge.preview('t'))).toMatchObject({
    messages: 1,
    heldMessages: 3,
    unconsumedMessages: 4,
  })
  expect(await sim.finish(keptTopics({ view, reader, kept: retention.kept }))).toEqual([
    { topic: 't', messages: 4, untilMs: 0, untilConsumed: true },
  ])
  const counts = { messageCount: 1, heldMessages: 3 }
  expect(sim.admin.describeTopic('t')).toMatchObject({ summary: counts, queues: [{ heldMessages: 3 }] })
  expect(sim.admin.listTopics()[0]).toMatchObject(counts)
  expect(sim.admin.describeGroup('g').balance).toMatchObject({
    entered: 5,
    waiting: 1,
    inFlight: 3,
    acknowledged: 1,
  })
  const reset = async (to: string): Promise<unknown> =>
    (await sim.finish(countReset(sim.broker, { group: 'g', topic: 't', to, value: 0 }))).queues
  expect(await reset('earliest')).toMatchObject([{ skipped: 0, redelivered: 3 }])
  expect(await reset('latest')).toMatchObject([{ offset: 5, skipped: 4, redelivered: 0 }])
})

test('messages that the only group began after are unconsumed, and so are those that it holds', async () => {
  const world = await waitingForFirstReader()
  const { sim } = world
  await sim.finish(sim.admin.createGroup(groupRequest('late', 'latest', 0, 9)))
  expect(await world.consume({ group: 'late' })).toEqual([])
  expect(await announced(world)).toEqual([6, 6])
  await sim.run(1_000, 500)
  await sim.send('t', numbered('m', 5))
  const received = await sim.finish(sim.receive({ group: 'late', messagesMax: 4, invisibleMs: 600_000 }))
  await world.ack(received.slice(2))
  expect(await announced(world)).toEqual([9, 9])
  await world.retain()
  expect(await announced(world)).toEqual([9, 9])
})

test('messages that a first reader was reset past stay unconsumed', async () => {
  const world = await waitingForFirstReader()
  const { sim } = world
  await world.ack(await sim.finish(sim.receive({ messagesMax: 2 })))
  await world.retain()
  const request = { group: 'g', topic: 't', to: 'latest', value: 0, queueId: undefined }
  await sim.finish(sim.broker.offsetReset.reset({ ...request, requestKey: requestKey() }))
  expect(await announced(world)).toEqual([4, 4])
})

test("messages that a first reader's filter passed over stay unconsumed", async () => {
  const world = await waitingForFirstReader()
  expect(await world.consume({ filter: parseFilter('tag', 'other') })).toEqual([])
  expect(await announced(world)).toEqual([6, 6])
})

test('what a first reader has acknowledged is consumed before retention releases it', async () => {
  const world = await waitingForFirstReader()
  await world.ack((await world.sim.finish(world.sim.receive({ messagesMax: 4 }))).slice(1))
  expect(await announced(world)).toEqual([3, 3])
})

test('the messages that two groups hold are all unconsumed', async () => {
  const world = await waitingForFirstReader()
  const { sim } = world
  await sim.finish(sim.admin.createGroup(groupRequest('other', 'earliest', 0, 9)))
  const invisibleMs = 600_000
  const first = await sim.finish(sim.receive({ invisibleMs }))
  const second = await sim.finish(sim.receive({ group: 'other', invisibleMs }))
  await world.ack(first.slice(2))
  await world.ack(second.slice(0, 4))
  expect(await announced(world)).toEqual([4, 4])
})

test.each([
  ['earliest', 5],
  ['latest', 2],
] as const)(
  'the reset of a group from %s that has yet to read announces what it skips',
  async (from, skipped) => {
    const { sim } = await RetentionWorld.start()
    await sim.send('t', numbered('m', 3))
    await sim.run(1_000, 500)
    await sim.finish(sim.admin.createGroup(groupRequest('new', from, 0, 9)))
    for (const body of ['a', 'b'])
      await sim.finish(sim.broker.operations.send(message('t', body, '', sim.broker.storeTime())))
    const request = { group: 'new', topic: 't', to: 'latest', value: 0, queueId: undefined }
    expect((await sim.finish(countReset(sim.broker, request))).queues).toMatchObject([{ skipped }])
    await sim.finish(sim.broker.offsetReset.reset({ ...request, requestKey: requestKey() }))
    expect(sim.admin.describeGroup('new').balance).toMatchObject({ skipped })
  },
)

test('a released message that one group holds is announced although a later group has yet to receive it', async () => {
  const world = await waitingForFirstReader()
  const { sim } = world
  await sim.finish(sim.admin.createGroup(groupRequest('first', 'latest', 0, 9)))
  await world.consume({ group: 'first' })
  await sim.run(1_000, 500)
  await sim.send('t', numbered('m', 6))
  const received = await sim.finish(sim.receive({ group: 'first', messagesMax: 4, invisibleMs: 600_000 }))
  await world.ack(received.slice(1))
  await sim.finish(sim.broker.retention.deleteExpired())
  await sim.finish(sim.admin.createGroup(groupRequest('late', 'earliest', 0, 9)))
  await sim.finish(sim.receive({ group: 'late', messagesMax: 1, invisibleMs: 600_000 }))
  // The topic keeps the six early messages, the one that `first` holds, and the last two.
  expect(await announced(world)).toEqual([12, 9])
})
