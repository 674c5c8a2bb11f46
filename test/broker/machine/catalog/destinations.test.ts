import { expect, test } from 'vitest'
import { DESTINATION_KINDS as KINDS } from '../../../../src/base/attributes/topic.ts'
import { withdrawCopy } from '../../../../src/broker/catalog/unused-copies.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { AmqpWorld, settleOf } from '../../support/amqp-world.ts'
import { Harness } from '../support/harness.ts'

async function start() {
  const world = await AmqpWorld.start()
  const { sim } = world
  const update = (change: object) => sim.finish(sim.admin.updateTopic({ name: 'q', ...change }))
  return { world, sim, update, machine: sim.broker.machine, sender: await world.open() }
}

test('a new queue has a backlog before its first consumer, and its group cannot be taken away', async () => {
  const { world, sim, sender } = await start()
  await world.send(sender, ['a', 'b'])
  expect(sim.admin.listGroups()).toMatchObject([{ name: 'JMS_QUEUE_q', lag: 2 }])
  await expect(sim.finish(sim.admin.deleteGroup('JMS_QUEUE_q'))).rejects.toThrow('amqp queue delete')
  await expect(sim.finish(sim.admin.leaveTopic('JMS_QUEUE_q', 'q'))).rejects.toThrow('amqp queue delete')
})

test('a queue and its attributes are loaded from the tables', () => {
  const harness = new Harness()
  harness.apply([
    { type: 'activate', level: NEWEST_LEVEL },
    { type: 'createTopic', name: 'q', messageType: 127, queueCount: 1, destination: KINDS.queue },
  ])
  const machine = harness.reload()
  expect(machine.topic('q')).toMatchObject({
    destination: KINDS.queue,
    keepUnconsumed: true,
    jmsPriority: true,
  })
  expect(machine.amqp.reserves('JMS_QUEUE_q')).toBe(true)
})

test('the kind comes from the link, the message, or else the first receiver', async () => {
  const { world, machine, sender } = await start()
  await world.submit({ type: 'declare', connection: sender, address: 'link', kind: 'topic' })
  await world.send(sender, [{ body: '', message_annotations: { 'x-opt-jms-dest': 1 } }], 'message')
  for (const mode of ['queue', 'topic'] as const) {
    await world.send(sender, ['a'], mode)
    await world.attach({ address: mode, mode })
  }
  for (const name of ['link', 'message', 'topic'])
    expect(machine.topic(name)).toMatchObject({ destination: KINDS.topic, keepUnconsumed: false })
  await world.attach({ address: 'queue', mode: 'topic' })
  expect(machine.topic('queue')).toMatchObject({ destination: KINDS.queue, keepUnconsumed: true })
  expect([...machine.groups()].map(({ name }) => name)).toEqual(['JMS_QUEUE_queue'])
  expect(machine.faults()).toEqual([])
})

test('a new queue delivers by priority, but keeps equal priorities and message groups in order', async () => {
  const { world, sim, update, machine, sender } = await start()
  await world.send(sender, [
    'a',
    { body: 'g1', group_id: 'g', priority: 0 },
    { body: 'g2', group_id: 'g', priority: 9 },
  ])
  expect(machine.topic('q')?.queueCount).toBe(1)
  await expect(update({ queueCount: 4 })).rejects.toThrow('JMS priorities')
  await world.send(
    sender,
    [0, 3, 9, 4, 5, 200].map((priority) => ({ body: `${priority}`, priority })),
  )
  const order = ['9', '200', '5', 'a', 'g1', 'g2', '4', '3', '0']
  expect((await world.scan(await world.attach({ mode: 'browser' }))).bodies).toEqual(order)
  expect((await world.drain(await world.attach())).bodies).toEqual(order)
  await expect(update({ writeQueueCount: 0 })).rejects.toThrow('JMS priorities')
  await expect(update({ jmsPriority: false })).rejects.toThrow('one queue')
  await sim.finish(sim.admin.createTopic('q', 127, 1, 0, KINDS.queue))
  expect(machine.faults()).toEqual([])
})

test('an existing topic becomes a queue as it is, and grows only without unconsumed messages', async () => {
  const { world, sim, update, machine, sender } = await start()
  await sim.finish(sim.admin.createTopic('q', 127, 1))
  await world.send(sender, ['a'])
  const consumer = await world.attach()
  expect(machine.topic('q')).toMatchObject({
    destination: KINDS.queue,
    keepUnconsumed: false,
    jmsPriority: false,
  })
  const { receipts } = await world.drain(consumer)
  await expect(update({ queueCount: 4 })).rejects.toThrow('unconsumed JMS messages')
  await world.submit(settleOf(consumer, receipts))
  await update({ queueCount: 4 })
  await sim.finish(sim.admin.deleteGroup('JMS_QUEUE_q'))
  expect(machine.topic('q')?.destination).toBe(KINDS.none)
})

test('dead letters are not redriven through a topic that the links do not read', async () => {
  const { world, sim, machine, sender } = await start()
  for (const address of ['q', 'other']) await world.send(sender, ['a'], address)
  const consumer = await world.attach()
  await world.submit(settleOf(consumer, (await world.drain(consumer)).receipts, 'reject'))
  await sim.run(2_000, 500)
  const command = {
    type: 'redrive',
    groupId: machine.group('JMS_QUEUE_q')?.id,
    queue: machine.topic('%DLQ%JMS_QUEUE_q')?.queues[0],
    start: 0,
    items: [{ topicId: machine.topic('other')?.id, position: 0, size: 100, tagHash: 0 }],
  }
  const { reply } = await sim.finish(sim.broker.log.propose(encodeCommand(command as never)))
  expect(reply).toMatchObject({ message: expect.stringContaining('only their own destination') })
})

test('a copy of a topic is withdrawn only if it never had a message', async () => {
  const { world, sim, machine, sender } = await start()
  const { log } = sim.broker
  for (const name of ['q', 'unused']) await sim.finish(sim.admin.createTopic(name, 127, 1))
  await world.send(sender, ['a'])
  await sim.finish(log.propose(encodeCommand({ type: 'deleteTopic', name: 'q', ifUnused: true })))
  expect(await sim.finish(withdrawCopy(machine, log, { topic: 'q', dryRun: true }))).toBe(false)
  expect(await sim.finish(withdrawCopy(machine, log, { topic: 'unused', dryRun: false }))).toBe(true)
  expect([...machine.topics()].map(({ name }) => name)).toEqual(['q'])
})
