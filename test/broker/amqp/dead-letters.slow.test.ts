/** The common dead letter queue, and the reasons of dead letters. */
import { expect, test } from 'vitest'
import { subscriptionGroupName } from '../../../src/base/amqp/names.ts'
import { Prng } from '../../../src/base/prng.ts'
import { groupOrigin } from '../../../src/broker/access/group-origin.ts'
import { Reasons, REASONS_MAX } from '../../../src/broker/machine/amqp/reasons.ts'
import { RowTracker } from '../../../src/broker/machine/rows/rows.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'
import { AmqpWorld, decode, settleOf } from '../support/amqp-world.ts'

async function reject(world: AmqpWorld, address: string): Promise<void> {
  const consumer = await world.attach({ address })
  const { connection } = consumer
  await world.send(connection, [address], address)
  const { receipts } = await world.take(consumer)
  const reasons = receipts.map(
    (receipt) => ({ type: 'explain', connection, receipt, reason: 'why' }) as const,
  )
  await world.submit(...reasons, settleOf(consumer, receipts, 'reject'))
  await world.sim.run(100)
}

async function reasonsIn(world: AmqpWorld, address: string): Promise<unknown[]> {
  const { messages } = await world.scan(await world.attach({ address, mode: 'browser' }))
  return messages.map((one) => Object(decode(one)['application_properties']).dlqDeliveryFailureCause)
}

test('DLQ gives each user only the dead letters that the user may read, and never its own', async () => {
  const world = await AmqpWorld.start()
  world.sim.host.mayUseTopic = ({ user }, _, topic) => topic === 'DLQ' || topic === `%DLQ%JMS_QUEUE_${user}`
  await reject(world, 'ann')
  const ann = await world.attach({ address: 'DLQ' }, await world.open({ user: 'ann' }))
  await reject(world, 'bob')
  await world.send(ann.connection, ['direct'], 'DLQ')
  const browser = await world.attach({ address: 'DLQ', mode: 'browser' }, ann.connection)
  expect((await world.scan(browser)).bodies).toEqual(['ann', 'direct'])
  const { bodies, receipts } = await world.drain(ann)
  expect(bodies).toEqual(['ann', 'direct'])
  await world.submit(settleOf(ann, receipts, 'reject'))
  await world.sim.run(100)
  expect((await world.drain(await world.attach({ address: 'DLQ' }))).bodies).toEqual(['bob'])
})

test('a reason survives a restart', async () => {
  const world = await AmqpWorld.start()
  await reject(world, 'q')
  await world.sim.run(1_500, 100)
  world.sim.crash(new Prng(1))
  world.sim = await SimBroker.start({ after: world.sim })
  expect([await reasonsIn(world, 'DLQ'), world.sim.broker.machine.faults()]).toEqual([['why'], []])
})

test('a flood of reasons displaces only the oldest of its own queue', () => {
  const reasons = new Reasons(new RowTracker())
  for (let id = 0; id <= REASONS_MAX; id++)
    reasons.set(id, { group: 0, queue: Math.sign(id), offset: id, text: 'x' })
  expect([0, 1, 2].map((id) => reasons.ofDeadLetter(Math.sign(id), id))).toEqual(['x', undefined, 'x'])
})

test('the dead letters of an ended wildcard subscription derive from the matching topics', async () => {
  const world = await AmqpWorld.start()
  const subscription = { name: 's', isDurable: true, isGlobal: true }
  const consumer = await world.attach({ address: 'a.#', mode: 'subscription', subscription, isShared: true })
  const { connection, link } = consumer
  for (const address of ['a.b', 'c']) await world.send(connection, ['m'], address)
  await world.submit(settleOf(consumer, (await world.take(consumer)).receipts, 'reject'))
  await world.sim.run(100)
  await world.submit({ type: 'detach', connection, link, unsubscribes: true })
  const { machine } = world.sim.broker
  expect(machine.amqp.subscriptions.size).toBe(0)
  expect(groupOrigin(machine, subscriptionGroupName(subscription, ''))?.topics).toEqual(['a|2E|23', 'a|2Eb'])
})

test('a consumer of DLQ needs neither automatic creation nor Create', async () => {
  const world = await AmqpWorld.start()
  await reject(world, 'q')
  await world.setAutoCreate(false)
  world.sim.host.mayUseTopic = (_, action) => action === 'Sub'
  const link = await world.attach({ address: 'DLQ' }, await world.open({ user: 'ann' }))
  expect((await world.drain(link)).bodies).toEqual(['q'])
})
