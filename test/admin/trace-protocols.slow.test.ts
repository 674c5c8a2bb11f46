/** What `TraceMessage` reports of JMS deliveries, and of readers whose deliveries are not in the log. */
import { afterEach, beforeEach, expect, test } from 'vitest'
import type { TraceMessageResponse } from '../../src/rpc/generated/query-types.ts'
import { callsOf } from '../../src/rpc/protos.ts'
import { AmqpWorld, type Consumer, settleOf, takeOf } from '../broker/support/amqp-world.ts'
import { type SimAdmin, simAdmin } from '../support/simulated/sim-admin.ts'
import { SimFacade } from '../support/simulated/sim-facade.ts'
import { SimMqtt } from '../support/simulated/sim-mqtt.ts'

const QUEUE = 'JMS_QUEUE_q'
let world: AmqpWorld
let facade: SimFacade
let admin: SimAdmin
let sender: number

beforeEach(async () => {
  world = await AmqpWorld.start()
  await world.sim.finish(world.sim.admin.createTopic('q', 0, 1))
  facade = new SimFacade(world.sim)
  admin = await simAdmin(world.sim, facade)
  facade.add(admin.methods)
  sender = await world.open()
})

afterEach(async () => {
  await admin.close()
  await facade.messaging.close()
})

async function trace(): Promise<TraceMessageResponse> {
  const { path, request, response } = callsOf('dledger.v1.Query')['TraceMessage']
  const [answer] = await facade.call(path, request.encode({ topic: 'q', queueId: 0, queueOffset: 0 }))
  return response.decode(answer)
}

async function history(prefix = QUEUE): Promise<string> {
  const events = (await trace()).events.filter(({ group }) => group.startsWith(prefix))
  return events.map(({ type, attempt }) => `${type} ${attempt}`).join(', ')
}

function close({ connection }: Consumer, isLost = false): Promise<unknown> {
  return world.submit({ type: 'close', connection, isLost })
}

function subscribe(name: string, selector = ''): Promise<Consumer> {
  return world.attach({
    mode: 'subscription',
    selector,
    subscription: { name, isGlobal: false, isDurable: true },
  })
}

test('a trace shows each JMS outcome and the dead letter, also after the consumers have closed', async () => {
  const [consumer, subscriber] = [await world.attach(), await subscribe('s')]
  await world.send(sender, ['one'])
  await world.submit(settleOf(subscriber, (await world.take(subscriber)).receipts))
  for (const outcome of ['release', 'fail', 'excuse', 'reject'] as const)
    await world.submit(settleOf(consumer, (await world.take(consumer)).receipts, outcome))
  await world.sim.run(2_000, 100)
  expect(await history()).toBe(
    'delivered 1, released 1, delivered 1, failed 1, delivered 2, released 2, delivered 3, rejected 3, dead 3',
  )
  expect(await history('JMS_SUB_')).toBe('delivered 1, acked 1')
  const { events } = await trace()
  await close(consumer)
  await close(subscriber)
  expect(await trace()).toMatchObject({ events, eventsComplete: true })
})

test('a trace shows the deliveries to connections that ended without a settlement', async () => {
  await world.send(sender, ['one'])
  for (const isLost of [false, true, true]) {
    const consumer = await world.attach()
    await world.take(consumer)
    await close(consumer, isLost)
  }
  expect(await history()).toBe('delivered 1, released 1, delivered 1, released 1, delivered 2, released 2')
})

test('a trace does not guess among several groups', async () => {
  const consumers = [await world.attach(), await subscribe('s')]
  await world.send(sender, ['one'])
  for (const consumer of consumers) await world.take(consumer)
  for (const consumer of consumers) await close(consumer, true)
  expect(await history('group of closed')).toBe('delivered 1, delivered 1, released 1, released 1')
  const next = await world.attach()
  await world.submit(settleOf(next, (await world.take(next)).receipts))
  expect(await history()).toBe('delivered 2, acked 2')
})

test('a trace shows expiry before and after a delivery, and no event for a selector mismatch', async () => {
  const [consumer, late, selective] = [
    await world.attach(),
    await subscribe('s'),
    await subscribe('t', 'a = 1'),
  ]
  await world.send(sender, [{ body: 'one', ttl: 1_000 }])
  await world.take(selective)
  await world.submit(settleOf(consumer, (await world.take(consumer)).receipts, 'fail'))
  await world.sim.run(1_500, 100)
  await world.take(consumer)
  await world.take(late)
  expect(await history()).toBe('delivered 1, failed 1, expired 1')
  expect(await history('JMS_SUB_')).toBe('expired 0')
})

test('a trace omits a repeated batch and a refused transaction', async () => {
  const consumer = await world.attach()
  await world.send(sender, ['one'])
  const [receipt] = (await world.take(consumer)).receipts
  const commit = (...receipts: object[]) =>
    world.outcomes({ ...settleOf(consumer, receipts), type: 'commit', messages: [] })
  expect(await commit(receipt, { ...receipt, offset: 9 })).toEqual([expect.stringContaining('staleReceipt')])
  await world.submit(settleOf(consumer, [receipt], 'fail'))
  await world.sim.finish(world.propose([takeOf(consumer)], world.sequence - 1))
  await commit(...(await world.take(consumer)).receipts)
  expect(await history()).toBe('delivered 1, failed 1, delivered 2, acked 2')
})

test.each(['topic', 'browser'] as const)(
  'a trace is incomplete with a JMS reader in mode %s',
  async (mode) => {
    await world.send(sender, ['one'])
    const reader = await world.attach({ mode })
    if (mode === 'browser') await close(reader)
    expect(await trace()).toMatchObject({ eventsComplete: false, truncated: false, unloggedReaders: ['jms'] })
  },
)

test('a trace of an MQTT message is incomplete', async () => {
  await (await new SimMqtt(world.sim).connect()).publish('q/1', 'one')
  expect(await trace()).toMatchObject({ eventsComplete: false, unloggedReaders: ['mqtt'] })
})
