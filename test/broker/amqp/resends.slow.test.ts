/** Which AMQP sends are dropped as resends. */
import { expect, test } from 'vitest'
import { DEDUPE_MS } from '../../../src/base/limits.ts'
import { Prng } from '../../../src/base/prng.ts'
import { LOST_PER_CLIENT_MAX } from '../../../src/broker/machine/amqp/lost-connections.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { AmqpWorld } from '../support/amqp-world.ts'

const JOB = { body: 'job', message_id: 'ID:1' }
const CLIENT = { containerId: 'c', isSole: true }

/** How many of the messages are stored. */
async function stored(world: AmqpWorld, connection: number, ...messages: object[]): Promise<number> {
  const { totals } = world.sim.broker.traffic
  const before = totals.messagesIn
  await world.send(connection, messages)
  return totals.messagesIn - before
}

/** Sends a message, ends the connection and returns its successor. */
async function reconnected(world: AmqpWorld, message: object, isLost = true): Promise<number> {
  const connection = await world.open(CLIENT)
  await world.send(connection, [message])
  await world.submit({ type: 'close', connection, isLost })
  return world.open(CLIENT)
}

/** Lets time pass while the member renews its lease. */
async function stay(world: AmqpWorld, ms: number): Promise<void> {
  for (let passedMs = 0; passedMs <= ms; passedMs += 5_000) {
    await world.sim.run(5_000, 1_000)
    await world.submit()
  }
}

test('a message is stored each time that one connection sends it, and after an orderly close', async () => {
  const world = await AmqpWorld.start()
  const connection = await reconnected(world, JOB, false)
  expect([await stored(world, connection, JOB, JOB), await stored(world, connection, JOB)]).toEqual([2, 1])
})

test('after a lost connection, only the first equal message is a resend', async () => {
  const world = await AmqpWorld.start()
  const connection = await reconnected(world, JOB)
  world.sim.crash(new Prng(1))
  world.sim = await SimBroker.start({ after: world.sim })
  for (const change of [{ application_properties: { tries: 1 } }, { priority: 9 }, { reply_to: 'r' }])
    expect(await stored(world, connection, { ...JOB, ...change })).toBe(1)
  expect([await stored(world, connection, JOB, JOB), await stored(world, connection, JOB)]).toEqual([1, 1])
  expect(world.sim.broker.repeats.counts.amqp).toBe(1)
})

test.each([
  ['a worker may be sending the job back', JOB, 1],
  ['a JMS client is resending', { ...JOB, message_annotations: { 'x-opt-jms-dest': 0 } }, 0],
])('on a new connection that has received, %s', async (_what, message, count) => {
  const world = await AmqpWorld.start()
  const connection = await reconnected(world, message)
  const consumer = await world.attach({}, connection)
  expect((await world.take(consumer)).bodies).toEqual(['job'])
  await world.submit({ type: 'detach', connection, link: consumer.link, unsubscribes: false })
  expect(await stored(world, connection, message)).toBe(count)
})

test('connections of one container that are open together do not repeat each other', async () => {
  const world = await AmqpWorld.start()
  const pool = [await world.open({ containerId: 'c' }), await world.open({ containerId: 'c' })]
  for (const connection of pool) expect(await stored(world, connection, JOB)).toBe(1)
})

test('a lost connection is repeated only by one of the same user', async () => {
  const world = await AmqpWorld.start()
  await world.send(await world.open(), ['creates the topic'])
  const counts = []
  for (const user of ['ann', 'bob', 'ann']) {
    const connection = await world.open({ containerId: 'c', user })
    counts.push(await stored(world, connection, JOB))
    await world.submit({ type: 'close', connection, isLost: true })
  }
  expect(counts).toEqual([1, 1, 0])
})

test('the lost connections of a client are limited in number and age', async () => {
  const world = await AmqpWorld.start()
  for (let count = 0; count <= LOST_PER_CLIENT_MAX; count++)
    await world.submit({ type: 'close', connection: await world.open(CLIENT), isLost: true })
  await world.open(CLIENT)
  const { connections, lost } = world.sim.broker.machine.amqp
  const remembered = (): number[] => [...connections.values()].flatMap((one) => lost.ofSameClient(one))
  expect(remembered()).toHaveLength(LOST_PER_CLIENT_MAX)
  await stay(world, DEDUPE_MS)
  expect([connections.size, remembered()]).toEqual([1, []])
})
