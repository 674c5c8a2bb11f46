/** AMQP links follow the queue order and the verdicts of the other protocols. */
import { expect, test } from 'vitest'
import { MESSAGE_TYPE_PRIORITY } from '../../../src/broker/machine/index.ts'
import { groupRequest } from '../../support/simulated/sim-broker.ts'
import { AmqpWorld, settleOf, takeOf } from '../support/amqp-world.ts'

const RED = { selector: "color = 'red'" }
const brief = (color: string): object => ({ body: color, ttl: 1_000, application_properties: { color } })
const expired = ({ sim }: AmqpWorld): number => sim.broker.traffic.expiredMessages

test.each([
  [100, 'one link', 0],
  [50, 'one link', 2],
  [0, 'one link', 4],
  [50, 'a link per take', 2],
])(
  'with a priority factor of %i and %s, %i of 8 takes get the low priority',
  async (priorityFactor, links, low) => {
    const world = await AmqpWorld.start()
    const { sim } = world
    await sim.finish(sim.admin.createTopic('q', MESSAGE_TYPE_PRIORITY, 2))
    const first = await world.attach()
    await sim.finish(sim.admin.updateGroup({ ...groupRequest('JMS_QUEUE_q', '', 0, 17), priorityFactor }))
    const backlog = Array.from({ length: 16 }, (_, at) => ({ body: String(at % 2), priority: at % 2 }))
    await world.send(first.connection, backlog)
    const bodies: string[] = []
    for (let take = 0; take < 8; take++)
      bodies.push(...(await world.take(links === 'one link' ? first : await world.attach(), 1)).bodies)
    expect(bodies.toSorted().join('')).toBe('0'.repeat(low).padEnd(8, '1'))
  },
)

test('a queue counts each expired message once, whether it is new, returned or left by a selector', async () => {
  const world = await AmqpWorld.start()
  const [one, two] = [await world.attach(RED), await world.attach(RED)]
  await world.send(one.connection, [brief('blue'), brief('red')])
  await world.submit(settleOf(one, (await world.drain(one)).receipts, 'release'))
  await world.send(one.connection, [brief('red')])
  await world.sim.run(1_100, 100)
  await world.submit(takeOf(one), takeOf(two))
  await world.drain(two)
  expect(expired(world)).toBe(3)
})

test('neither a browser nor a refused grant counts an expired message', async () => {
  const world = await AmqpWorld.start()
  const [closing, other] = [await world.attach(), await world.attach()]
  await world.send(other.connection, [brief('red')])
  await world.sim.run(1_100, 100)
  expect((await world.scan(await world.attach({ mode: 'browser' }))).bodies).toEqual([])
  const close = { type: 'close', connection: closing.connection, isLost: false } as const
  expect(await world.submit(close, takeOf(closing))).toMatchObject([{ type: 'done' }, { type: 'refused' }])
  expect(expired(world)).toBe(0)
  await world.drain(other)
  expect(expired(world)).toBe(1)
})

test('a subscriber counts only the expired messages that its selector matches', async () => {
  const world = await AmqpWorld.start()
  const subscriber = await world.attach({ mode: 'topic', ...RED })
  await world.send(subscriber.connection, [brief('blue'), brief('red')])
  await world.sim.run(1_100, 100)
  expect((await world.scan(subscriber)).bodies).toEqual([])
  expect(expired(world)).toBe(1)
})

test('a durable subscription counts only the expired messages that its selector matches', async () => {
  const world = await AmqpWorld.start()
  const subscription = { name: 's', isGlobal: false, isDurable: true }
  const subscriber = await world.attach({ mode: 'subscription', subscription, ...RED })
  await world.send(subscriber.connection, [brief('blue'), brief('red')])
  await world.sim.run(1_100, 100)
  expect((await world.drain(subscriber)).bodies).toEqual([])
  expect(expired(world)).toBe(1)
})
