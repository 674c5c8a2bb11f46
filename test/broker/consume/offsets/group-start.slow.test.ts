import { expect, test } from 'vitest'
import { queueOffset } from '../../../../src/base/brand.ts'
import { queueLag } from '../../../../src/broker/consume/offsets/group-lags.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { JMS_QUEUE_START_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { ConsumerHarness, FakeConnection } from '../../../frontends/classic/consumer/harness.ts'
import { bodyText, groupRequest, message, type SimBroker } from '../../../support/simulated/sim-broker.ts'
import { AmqpScene } from '../../machine/support/amqp-scene.ts'
import { LiteWorld } from '../../support/lite-world.ts'

const POLICIES = ['default', 'latest'] as const
const GET_OFFSET = {
  code: RequestCode.QUERY_CONSUMER_OFFSET,
  fields: { consumerGroup: 'g', topic: 't', queueId: 0 },
}

async function createGroup(sim: SimBroker, from: string): Promise<void> {
  await sim.run(10)
  await sim.finish(sim.admin.createGroup(groupRequest('g', from, 0, 3)))
}

/** Offset 0 is purged, 1 is older than the group, and 2 is younger. */
async function afterPurge(
  from: string,
): Promise<{ classic: ConsumerHarness; sim: SimBroker; lag(): unknown }> {
  const classic = await ConsumerHarness.start()
  const { sim } = classic
  const { machine, operations, log } = sim.broker
  const send = (body: string): Promise<unknown> =>
    sim.finish(operations.send(message('t', body, '', sim.broker.storeTime())))
  const queue = machine.topic('t')?.queues[0] ?? 0
  for (const body of ['purged', 'before']) await send(body)
  await sim.finish(
    log.propose(encodeCommand({ type: 'purge', queues: [{ queue, minOffset: queueOffset(1) }] })),
  )
  await createGroup(sim, from)
  await send('after')
  await sim.run(10)
  return { classic, sim, lag: () => queueLag(machine, machine.group('g')?.id ?? 0, queue) }
}

test.each(POLICIES)(
  'a receiving group with the policy %s starts at its creation after a purge',
  async (from) => {
    const world = await afterPurge(from)
    expect((await world.sim.finish(world.sim.receive())).map(bodyText)).toEqual(['after'])
    expect(world.lag()).toBe(1)
  },
)

test.each(POLICIES)(
  'a pulling group with the policy %s starts at its creation, and its lag agrees',
  async (from) => {
    const world = await afterPurge(from)
    await world.classic.heartbeat(new FakeConnection(2), 'a', {
      consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
    })
    expect((await world.classic.ask(GET_OFFSET)).fields['offset']).toBe('2')
    expect(world.lag()).toBe(1)
  },
)

test('a pulling client whose wish is unknown skips nothing', async () => {
  const { classic } = await afterPurge('default')
  expect((await classic.ask(GET_OFFSET)).fields['offset']).toBe('1')
})

test.each(POLICIES)('a group with the policy %s starts at its creation in each lite topic', async (from) => {
  const world = await LiteWorld.start()
  await world.send('old', ['before'])
  await createGroup(world.sim, from)
  for (const name of ['old', 'young', 'skipped']) await world.send(name, [name])
  await world.sync('c', ['old', 'young'])
  await world.sync('c', ['skipped'], { start: { from: 'max' } })
  expect((await world.take('c')).sort()).toEqual(['old', 'young'])
  await world.sync('c', ['old', 'young'], { action: 'replace' })
  expect(await world.take('c')).toEqual([])
})

test.each(POLICIES)('a JMS queue whose group has the policy %s starts at its oldest message', (from) => {
  const scene = new AmqpScene()
  const connection = scene.open()
  scene.send(connection, ['a', 'b'])
  scene.apply([
    { type: 'activate', level: JMS_QUEUE_START_LEVEL },
    { type: 'purge', queues: [{ queue: 1, minOffset: queueOffset(1) }] },
    { type: 'createGroup', name: 'JMS_QUEUE_q', start: { from }, ...plainPolicy(5) },
  ])
  expect(scene.shown(scene.take(scene.attach(connection), 2))).toEqual(['b#1'])
})
