/** AMQP state stays in its broker group when a cluster changes. */
import { expect, test } from 'vitest'
import { catalogSummary } from '../../../src/health/status/cluster/describe-cluster.ts'
import type { Request } from '../../../src/broker/machine/amqp/operations.ts'
import { MESSAGE_TYPE_NORMAL, TOPIC_TYPE_MIXED } from '../../../src/broker/machine/index.ts'
import { NEVER, World } from './world.ts'

/** Gives the group a JMS queue on a new topic. Its connection is closed again. */
async function addQueue(world: World, name: string, address: string): Promise<void> {
  const { sim } = world.at(name)
  await world.finish(sim.admin.createTopic(address, MESSAGE_TYPE_NORMAL, 1))
  let sequence = 0
  const submit = async (...operations: Request[]) => {
    const batch = { member: `${name}/1`, incarnation: 1, sequence: sequence++, operations }
    return (await world.finish(sim.broker.amqp.submit(batch, NEVER))).results?.[0]
  }
  await submit()
  const opened = await submit({ type: 'open', containerId: 'c', isSole: false, user: '', peerAddress: '' })
  const connection = opened?.type === 'opened' ? opened.connection : expect.unreachable()
  const source = {
    address,
    mode: 'queue',
    subscription: undefined,
    isShared: false,
    selector: '',
    noLocal: false,
  } as const
  expect(await submit({ type: 'attach', connection, source })).toMatchObject({ type: 'attached' })
  await submit({ type: 'close', connection, isLost: false })
}

async function joinedWithQueue(): Promise<World> {
  const world = await World.start('a', 'b')
  await addQueue(world, 'a', 'orders')
  await world.join(['a', 'b'])
  return world
}

function extend(world: World, ...topics: string[]) {
  const request = { topics, all: topics.length === 0, brokerGroups: [], fenceMs: 200, dryRun: false }
  return world.finish(world.at('b').admin.extend(request, NEVER))
}

test('two groups with JMS queues cannot join', async () => {
  const world = await World.start('a', 'b')
  for (const name of 'ab') await addQueue(world, name, `queue-${name}`)
  await expect(world.join(['a', 'b'])).rejects.toThrow(
    'and b (0 connections, 0 subscriptions, 1 queue) have AMQP state',
  )
})

test('the consumer group of a queue is neither copied nor reported as a difference', async () => {
  const world = await joinedWithQueue()
  const synced = await world.finish(world.at('b').admin.sync({ importFrom: ['a'], dryRun: false }, NEVER))
  expect(synced).toEqual({ changes: [], warnings: [] })
  expect([...world.at('b').sim.broker.machine.groups()]).toEqual([])
  expect(catalogSummary(world.at('a').sim.broker.machine).consumerGroups).toEqual([])
})

test('the topic of a queue is not extended, and one that looks like a destination only by name', async () => {
  const world = await joinedWithQueue()
  const { admin } = world.at('a').sim
  await world.finish(admin.createTopic('unread', TOPIC_TYPE_MIXED, 1))
  await world.finish(admin.createTopic('plain', MESSAGE_TYPE_NORMAL, 1))
  expect(await extend(world)).toEqual({
    changes: ['create topic plain in b'],
    warnings: [
      expect.stringContaining('"orders" has a JMS queue'),
      expect.stringContaining('"unread" may be'),
    ],
  })
  await expect(extend(world, 'orders')).rejects.toThrow('has a JMS queue or subscription')
  expect((await extend(world, 'unread')).changes).toContain('create topic unread in b')
})

test('a group is drained only once its queues are deleted', async () => {
  const world = await joinedWithQueue()
  const request = { group: 'a', cancel: false, fenceMs: 200, dryRun: false }
  const drain = () => world.finish(world.at('b').admin.drain(request, NEVER))
  await expect(drain()).rejects.toThrow('it holds the AMQP state (0 connections, 0 subscriptions, 1 queue)')
  await world.finish(world.at('a').steps.deleteTopic({ name: 'orders' }))
  expect(await drain()).toMatchObject({ drained: true })
})
