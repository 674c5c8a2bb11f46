/** The back-off of a JMS queue's consumer group. */
import { expect, test } from 'vitest'
import { groupSettingsIn } from '../../../src/base/attributes/group.ts'
import { Prng } from '../../../src/base/prng.ts'
import { SimBroker, type SimBrokerOptions } from '../../support/simulated/sim-broker.ts'
import { AmqpWorld, settleOf } from '../support/amqp-world.ts'

/** The first message of the message group `a` has failed once. */
async function afterFailure(backoffInitialMs: number, options?: SimBrokerOptions) {
  const world = await AmqpWorld.start(options)
  const consumer = await world.attach()
  const settings = groupSettingsIn({
    attemptsMax: 3,
    backoffInitialMs,
    backoffMaxMs: 60_000,
    backoffMultiplier: 10,
  })
  await world.sim.finish(world.sim.admin.updateGroup({ name: 'JMS_QUEUE_q', ...settings }))
  await world.send(
    consumer.connection,
    ['a1', 'a2'].map((body) => ({ body, group_id: 'a' })),
  )
  const fail = async (): Promise<readonly string[]> => {
    const { receipts, bodies } = await world.take(consumer, 1)
    await world.submit(settleOf(consumer, receipts, 'fail'))
    return bodies
  }
  await fail()
  return { world, consumer, fail }
}

test('a failed message holds back only its message group, and wakes the link after each delay', async () => {
  const { world, consumer, fail } = await afterFailure(150)
  await world.send(consumer.connection, ['other'])
  expect((await world.drain(consumer)).bodies).toEqual(['other'])
  expect(await world.woken(() => world.sim.run(200))).toEqual([consumer.link])
  expect(await fail()).toEqual(['a1'])
  await world.sim.run(1_000, 100)
  expect(await fail()).toEqual([])
  await world.sim.run(700, 100)
  expect(await fail()).toEqual(['a1'])
  await world.sim.run(100)
  expect(world.sim.admin.describeTopic('%DLQ%JMS_QUEUE_q').summary.messageCount).toBe(1)
  expect(await fail()).toEqual(['a2'])
})

test('makeDue ends a back-off and wakes the link, but leaves an unsettled delivery', async () => {
  const { world, consumer } = await afterFailure(60_000)
  const makeDue = (): Promise<void> => world.sim.finish(world.sim.broker.makeDue('q'))
  expect((await world.drain(consumer)).bodies).toEqual([])
  expect(await world.woken(makeDue)).toEqual([consumer.link])
  expect((await world.take(consumer, 1)).bodies).toEqual(['a1'])
  await makeDue()
  expect((await world.drain(consumer)).bodies).toEqual(['a2'])
})

test('a back-off survives a restart', async () => {
  const { world, fail } = await afterFailure(3_000)
  await world.sim.run(1_500, 100)
  world.sim.crash(new Prng(1))
  world.sim = await SimBroker.start({ after: world.sim })
  expect(world.sim.broker.machine.faults()).toEqual([])
  expect(await fail()).toEqual([])
  await world.sim.run(3_000, 100)
  expect(await fail()).toEqual(['a1'])
})
