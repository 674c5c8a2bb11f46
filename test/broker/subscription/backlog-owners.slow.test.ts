/** The preview of a subscription's deletion, for readers that see a topic differently. */
import { expect, test } from 'vitest'
import { Keeping } from '../../../src/broker/machine/retention/keeping.ts'
import { backlogAfterDeletion } from '../../../src/broker/subscription/backlog-owners.ts'
import { groupRequest, message, type SimBroker } from '../../support/simulated/sim-broker.ts'
import { AmqpWorld } from '../support/amqp-world.ts'
import { FilterWorld } from '../support/filter-world.ts'

function previewOf({ broker: { machine } }: SimBroker): ReturnType<typeof backlogAfterDeletion> {
  const readers = new Keeping(machine, () => false).of(machine.topic('t'))
  return backlogAfterDeletion(machine, readers, machine.group('g'))
}

test("a queue that a classic group cannot see is no part of that group's backlog", async () => {
  const world = await FilterWorld.start({ queueCount: 2 })
  const { sim } = world
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  for (const queueId of [0, 1])
    await sim.finish(sim.broker.classic.send({ ...message('t', `m${queueId}`), queueId }))
  await sim.finish(sim.admin.updateTopic({ name: 't', writeQueueCount: 1, readQueueCount: 1 }))
  await world.heartbeat('c', '*')
  await world.pull('c', 0)
  expect(previewOf(sim)).toEqual({ keptForOthers: 0, keptForNext: 1 })
})

test('a message that only a JMS wildcard holds stays for that wildcard', async () => {
  const world = await AmqpWorld.start()
  const { sim } = world
  const { connection } = await world.attach({ address: 't', mode: 'topic' })
  await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 9)))
  await sim.finish(sim.receive())
  const subscription = { name: 's', isDurable: true, isGlobal: true }
  const wildcard = await world.attach({ address: '#', mode: 'subscription', subscription })
  await world.send(connection, ['held by both', 'held by the wildcard'], 't')
  await sim.finish(sim.receive({ messagesMax: 1 }))
  expect((await world.drain(wildcard)).receipts).toHaveLength(2)
  expect(previewOf(sim)).toEqual({ keptForOthers: 1, keptForNext: 1 })
})
