import { expect, test } from 'vitest'
import { countReset } from '../../../src/admin/reset-counts.ts'
import { queueOffset } from '../../../src/base/brand.ts'
import { keptTopics } from '../../../src/broker/groups/kept-topics.ts'
import { groupRequest, message, requestKey } from '../../support/sim-broker.ts'
import { numbered, QUEUE, RetentionWorld } from '../support/retention-world.ts'

async function unconsumed({ sim }: RetentionWorld): Promise<number> {
  return (await sim.finish(sim.broker.retention.purge.preview('t'))).unconsumedMessages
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
