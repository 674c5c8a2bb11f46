import { expect, test, vi } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { SEGMENT_BYTES, SMALL_RETENTION } from '../../support/simulated/derived-data.ts'
import { connectOf, progressOf, subscribeOf } from '../machine/support/mqtt-scene.ts'
import { MqttWorld, publicationOf, publishOf } from '../support/mqtt-world.ts'

const RETAINED = { isRetained: true }
const WILL = publicationOf('state', 'offline')

test('the first level chooses an existing topic, and the default topic is created when it is first needed', async () => {
  const world = await MqttWorld.start()
  const { sim } = world
  const counts = (): unknown[] =>
    Array.from(sim.broker.machine.topics(), ({ name }) => [
      name,
      sim.admin.describeTopic(name).summary.messageCount,
    ])
  await sim.finish(sim.admin.createTopic('orders', 1, 2))
  await world.publish('orders/eu', ['x'])
  expect(counts()).toEqual([['orders', 1]])
  await world.connect('c', { will: WILL })
  await world.publish('/orders', ['x'])
  expect(counts()).toEqual([
    ['orders', 1],
    ['MQTT', 1],
  ])
})

test('beyond its share of the memory, MQTT can replace and delete, and add nothing', async () => {
  const memory = { admit: (): null => null, homeStateBytesMax: Number.POSITIVE_INFINITY }
  const world = await MqttWorld.start({ memory })
  await world.close(await world.connect('offline'))
  await world.connect('willing', { will: WILL })
  const connection = await world.connect('c')
  await world.submit(subscribeOf(connection, 'a'), publishOf(connection, 'a', 'x', RETAINED))
  memory.homeStateBytesMax = world.mqtt.memoryBytes
  const adding = [
    connectOf('new'),
    connectOf('offline', { will: WILL }),
    subscribeOf(connection, 'b'),
    publishOf(connection, 'b', 'x', RETAINED),
  ]
  expect(await world.submit(...adding)).toEqual(adding.map(() => 'memoryLimit'))
  expect(
    await world.submit(
      connectOf('offline'),
      connectOf('willing', { will: WILL, force: true }),
      subscribeOf(connection, 'a', { qos: 2 }),
      publishOf(connection, 'a', 'y', RETAINED),
      publishOf(connection, 'b', 'x'),
      publishOf(connection, 'b', '', RETAINED),
      { type: 'unsubscribe', connection, text: 'a' },
    ),
  ).toEqual(['connected', 'connected', 'subscribed', 'done', 'done', 'done', 'done'])
  expect(await world.submit(connectOf('new'))).toEqual(['connected'])
})

test('while a member is out of memory, only the publishes of a batch are refused', async () => {
  const admit = vi.fn<() => BrokerError>(() => new BrokerError('BUSY', 'exhausted'))
  const world = await MqttWorld.start({ memory: { admit, homeStateBytesMax: Number.POSITIVE_INFINITY } })
  const connection = await world.connect('c', { will: WILL })
  const subscription = await world.subscribe(connection, 'a')
  expect(await world.submit(publishOf(connection, 'a', 'x'), progressOf(subscription, 0))).toEqual([
    'memoryExhausted',
    'done',
  ])
  expect(admit).toHaveBeenCalledOnce()
})

test('wills and retained messages take at most half of the retention size, and can then be replaced', async () => {
  const world = await MqttWorld.start(SMALL_RETENTION)
  const body = '.'.repeat(SEGMENT_BYTES / 4 - 1_000)
  const will = publicationOf('state', body)
  await world.connect('willing', { will })
  const connection = await world.connect('c')
  const retain = (name: string): ReturnType<typeof publishOf> => publishOf(connection, name, body, RETAINED)
  for (const name of 'abcde') expect(await world.submit(retain(name))).toEqual(['done'])
  expect(await world.submit(retain('g'), retain('h'))).toEqual(['done', 'retentionLimit'])
  expect(await world.submit(connectOf('new', { will }), connectOf('late', { will }))).toEqual([
    'connected',
    'retentionLimit',
  ])
  expect(await world.submit(retain('a'), connectOf('willing', { will, force: true }))).toEqual([
    'done',
    'connected',
  ])
})

test('a batch is cut short once its connects and closes concern too many subscriptions', async () => {
  const world = await MqttWorld.start()
  const connections: number[] = []
  for (let client = 0; client < 18; client++) {
    const connection = await world.connect(`c${client}`)
    await world.submit(...Array.from({ length: 256 }, (_, at) => subscribeOf(connection, `a/${at}`)))
    connections.push(connection)
  }
  const endings = connections.map((connection, client) =>
    client % 2 === 0
      ? ({ type: 'close', connection, discardsWill: true, sessionExpiryMs: 0 } as const)
      : connectOf(`c${client}`, { cleanStart: true, force: true }),
  )
  expect(await world.submit(...endings)).toHaveLength(16)
  expect(world.mqtt.subscriptions.size).toBe(2 * 256)
  expect(await world.submit(...endings.slice(16))).toEqual(['done', 'connected'])
})

test('a will enters the queue that its name has when it is published', async () => {
  const world = await MqttWorld.start()
  const { sim } = world
  await sim.finish(sim.admin.createTopic('state', 1, 1))
  const connection = await world.connect('c', { will: WILL })
  await sim.finish(sim.admin.updateTopic({ name: 'state', queueCount: 31, permission: 0 }))
  await world.publish('state', ['online'])
  await world.close(connection)
  const { machine } = sim.broker
  const counts = machine.topic('state')?.queues.map((queue) => machine.queue(queue)?.nextOffset)
  expect(counts?.filter((count) => count !== 0)).toEqual([2])
})

test('a device that retains all it can in one batch leaves memory for others, and can connect again', async () => {
  const world = await MqttWorld.start({ memory: { admit: (): null => null, homeStateBytesMax: 200_000 } })
  const greedy = await world.connect('17', { user: 'fleet', sessionExpiryMs: 0 })
  const names = Array.from({ length: 100 }, (_, at) => `cars/17/${at}${'/a'.repeat(9)}`)
  expect(await world.submit(...names.map((name) => publishOf(greedy, name, 'x', RETAINED)))).toContain(
    'memoryLimit',
  )
  for (const name of names.slice(-20)) await world.submit(publishOf(greedy, name, 'x', RETAINED))
  await world.close(greedy)
  await world.subscribe(await world.connect('service', { user: 'backend' }), 'lamps/hall')
  const again = await world.connect('17', { user: 'fleet' })
  expect(await world.submit(publishOf(again, 'cars/17/more', 'x', RETAINED))).toEqual(['memoryLimit'])
})

test('the report of a repeat is accepted', async () => {
  const world = await MqttWorld.start()
  const connection = await world.connect('c')
  expect(await world.submit({ type: 'repeat', connection, receipt: 1, fingerprint: 1 })).toEqual(['done'])
})
