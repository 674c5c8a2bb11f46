/** The operations of `dledger.v1.Amqp` and the metrics, with scripted clients. */
import rhea from 'rhea'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { amqpFamilies } from '../../../../src/health/metrics/home-families.ts'
import { AmqpAdmin } from '../../../../src/frontends/amqp/admin/amqp-admin.ts'
import { holderMetrics } from '../../../../src/frontends/amqp/admin/holder-metrics.ts'
import { visibleBacklogs } from '../../../../src/frontends/amqp/admin/listings.ts'
import type { Permission } from '../../../../src/auth/permission.ts'
import { grants } from '../../../../src/auth/policy.ts'
import type { Family } from '../../../../src/observe/prometheus.ts'
import type { AmqpCalls, AmqpQueueList } from '../../../../src/rpc/generated/amqp-types.ts'
import { entryOf } from '../../../auth/support/world.ts'
import { SimEndpoint } from '../../../support/simulated/sim-amqp-endpoint.ts'

const PAGE = { contains: '', limit: 0, cursor: '' }
const CONNECTIONS = { ...PAGE, user: '', member: '' }
const BACKLOGS = { ...PAGE, largestBacklogFirst: false }

let amqp: SimEndpoint

beforeEach(async () => {
  amqp = await SimEndpoint.start()
})

afterEach(() => amqp.sim.broker.close())

function call<Name extends keyof AmqpCalls>(name: Name, request: AmqpCalls[Name]['request']) {
  return amqp.sim.finish(new AmqpAdmin(amqp.sim.broker, 'group').run(name, request))
}

function valuesOf(families: readonly Family[]): Record<string, unknown> {
  return Object.fromEntries(
    families.map(({ name, samples }) => [name.replace('rocketmq_dledger_amqp_', ''), samples[0]?.value]),
  )
}

test('the pages list each connection once, also if their container ids are equal', async () => {
  const second = [amqp.addHolder(), amqp.addHolder()][1] ?? expect.fail()
  for (const containerId of ['same', 'same', 'other']) await amqp.connect({ containerId })
  await amqp.connect({ containerId: 'same', at: second })
  const first = await call('ListConnections', { ...CONNECTIONS, contains: 'sam', limit: 2 })
  const rest = await call('ListConnections', { ...CONNECTIONS, contains: 'sam', cursor: first.next ?? '' })
  expect([first.total, first.connections?.length, rest.connections?.length, rest.next]).toEqual([3, 2, 1, ''])
  expect(await call('ListConnections', { ...CONNECTIONS, member: 'group/2' })).toMatchObject({ total: 1 })
  expect(await call('ListConnections', { ...CONNECTIONS, user: 'nobody' })).toMatchObject({ total: 0 })
  await expect(call('ListConnections', { ...CONNECTIONS, member: '2' })).rejects.toThrow('GROUP/ID')
})

test('a returned message is backlog again, and a browser is no consumer of the queue', async () => {
  expect(await amqpFamilies(amqp.sim.broker.machine, amqp.sim.broker.scheduler)).toEqual([])
  await amqp.fill('orders.in', ['one', 'two', 'three'])
  const session = await amqp.session()
  await session.receiver({ address: 'orders.in', distributionMode: 'copy' })
  const [first] = await (await session.receiver('orders.in')).drain(2)
  const queues = async () => (await call('ListQueues', BACKLOGS)).queues
  expect(await queues()).toEqual([
    {
      address: 'orders.in',
      topic: 'orders|2Ein',
      group: 'JMS_QUEUE_orders|2Ein',
      consumers: 1,
      backlog: 1,
      inFlight: 2,
    },
  ])
  session.settle(first?.id ?? 0, first?.id, { type: 'released' })
  await amqp.run(500)
  expect(await queues()).toMatchObject([{ backlog: 2, inFlight: 1 }])
  expect(valuesOf(await amqpFamilies(amqp.sim.broker.machine, amqp.sim.broker.scheduler))).toMatchObject({
    consumers: 2,
    queues: 1,
    backlog_messages: 2,
    inflight_messages: 1,
  })
  const { holder } = amqp.holders[0] ?? expect.fail()
  expect(valuesOf(holderMetrics(holder))).toMatchObject({
    connections: 1,
    published_total: 3,
    delivered_total: 2,
    closed_connections_total: 1,
  })
})

test('a queue has a backlog before its first consumer, but a JMS topic has none', async () => {
  const sentTo = (kind: number) =>
    rhea.message.encode({ body: 'x', message_annotations: { 'x-opt-jms-dest': rhea.types.wrap_byte(kind) } })
  await amqp.fill('reports', [sentTo(0)])
  await amqp.fill('prices', [sentTo(1)])
  expect((await call('ListQueues', BACKLOGS)).queues).toMatchObject([{ address: 'reports', backlog: 1 }])
  await (await amqp.session()).receiver('reports')
  expect(await call('GetSummary', {})).toMatchObject({ queues: 1, backlog: 1 })
})

test('deleting a subscription ends its link, and an id of another kind is refused', async () => {
  const session = await amqp.session({ containerId: 'shop' })
  const link = await session.receiver(
    { address: 'prices', capabilities: ['topic'], durable: 2, expiryPolicy: 'never' },
    { name: 'audit' },
  )
  await amqp.fill('prices', ['low'])
  const { subscriptions } = await call('ListSubscriptions', BACKLOGS)
  expect(subscriptions).toMatchObject([
    { name: 'audit', containerId: 'shop', durable: true, consumers: 1, backlog: 1 },
  ])
  const id = subscriptions?.[0]?.id ?? 0
  await expect(call('Disconnect', { id })).rejects.toMatchObject({ code: 'CLIENT_NOT_FOUND' })
  await call('DeleteSubscription', { id })
  expect(await link.ended()).toBe('amqp:resource-deleted')
  await expect(call('DeleteSubscription', { id })).rejects.toMatchObject({ code: 'GROUP_NOT_FOUND' })
})

test('the rows, the total and the cursor of a list reveal only what the caller may list', async () => {
  const session = await amqp.session()
  for (const address of ['payroll', 'shop.a', 'shop.b', 'tax']) await session.receiver(address)
  const caller = {
    may: (permission: Permission): boolean => grants([entryOf('List Topic:shop*')], 'main', permission),
  }
  const list = async (changes: Partial<typeof BACKLOGS>): Promise<Partial<AmqpQueueList>> =>
    visibleBacklogs(
      amqp.sim.broker.scheduler,
      caller,
      { ...BACKLOGS, ...changes },
      async (request) => (await call('ListQueues', { ...request, limit: 2 })) as AmqpQueueList,
    )
  const first = await list({ limit: 1 })
  expect(first).toMatchObject({ queues: [{ address: 'shop.a' }], total: 2 })
  expect(await list({ limit: 1, cursor: first.next ?? '' })).toMatchObject({
    queues: [{ address: 'shop.b' }],
    next: '',
  })
  expect(await list({ contains: 'pay' })).toEqual({ queues: [], total: 0, next: '' })
})
