import { expect, test } from 'vitest'
import type { Source } from '../../../../src/frontends/amqp/codec/performatives.ts'
import { DESCRIPTOR } from '../../../../src/base/amqp/descriptors.ts'
import { topicOfAddress } from '../../../../src/base/amqp/names.ts'
import { AmqpWriter } from '../../../../src/base/amqp/writer.ts'
import { encodeCommand, TOPIC_TYPE_MIXED } from '../../../../src/broker/machine/index.ts'
import { textMessage } from '../../../support/clients/amqp-client.ts'
import {
  admitting,
  AMQP_ALLOW_ALL,
  marked,
  SimEndpoint,
} from '../../../support/simulated/sim-amqp-endpoint.ts'

const topic = (address: string): Source => ({ address, capabilities: ['topic'] })
const durable = (address: string): Source => ({ ...topic(address), durable: 2, expiryPolicy: 'never' })
const annotated = (key: string, value: number): Uint8Array =>
  new AmqpWriter()
    .descriptor(DESCRIPTOR.messageAnnotations)
    .map()
    .symbol(key)
    .long(value)
    .end()
    .raw(textMessage(key))
    .done()

async function start() {
  const amqp = await SimEndpoint.start()
  return { amqp, session: await amqp.session() }
}

test.each<[string, (string | Source)[]]>([
  ['topic://t', [{ address: 'topic://t' }, topic('t'), { address: 't' }, { address: 't' }]],
  ['q', [{ address: 'queue://q' }]],
  ['q::q', ['q::q']],
  ['VirtualTopic.T', ['Consumer.A.VirtualTopic.T', 'Consumer.B.VirtualTopic.T', 'Consumer.C.VirtualTopic.>']],
  ['t', [topic('t::a'), 't::b', { address: 't::c' }]],
  ['a.b.c', [topic('a.>'), { address: 'a.#' }, durable('a.*.c')]],
])('every receiver of %s gets every message', async (target, sources) => {
  const { amqp, session } = await start()
  const receivers = []
  for (const source of sources) receivers.push(await session.receiver(source))
  for (const receiver of receivers) receiver.flow(9)
  await amqp.run(200)
  await amqp.fill(target, ['1', '2'])
  for (const receiver of receivers) expect(await receiver.receive(2)).toEqual(['1', '2'])
})

test('the anonymous relay interprets addresses, and keeps the order', async () => {
  const { amqp, session } = await start()
  const sender = await session.sender({})
  const addresses = ['queue://q', 'q', 'queue://q', 'q::q']
  for (const id of addresses.map((to) => sender.transfer(textMessage(to, { to }))))
    await session.outcomeOf(id)
  expect(await amqp.empty('q')).toEqual(addresses)
})

test('the queue of a topic outlives its consumers, whose selectors leave messages for others', async () => {
  const { amqp, session } = await start()
  const address = 'Consumer.A.VirtualTopic.T'
  await (await session.receiver(address)).detach()
  await amqp.fill('VirtualTopic.T', ['kept'])
  const value = { type: 'string', value: 'x = 1' } as const
  const picky = await session.receiver({
    address,
    filters: [{ name: 's', descriptor: DESCRIPTOR.selectorFilter, value }],
  })
  expect([picky.remote?.source?.address, await picky.drain()]).toEqual([address, []])
  expect(await amqp.empty(address)).toEqual(['kept'])
})

test.each([topic, durable])(
  'a wildcard reads new messages of the permitted topics, and no queue (%#)',
  async (sourceOf) => {
    const amqp = await SimEndpoint.start()
    amqp.addHolder({ authenticate: admitting({ ...AMQP_ALLOW_ALL, user: 'ann' }) })
    amqp.sim.host.mayUseTopic = (_, action, name) => action !== 'Sub' || name !== topicOfAddress('a.secret')
    const session = await amqp.session()
    await amqp.fill('a.old', ['before'])
    await session.receiver('a.queue')
    const receiver = await session.receiver(sourceOf('a.*'))
    for (const name of ['a.old', 'a.new', 'a.secret', 'a.queue', 'b.other']) await amqp.fill(name, [name])
    expect(marked(await receiver.drain()).sort()).toEqual(['a.new', 'a.old'])
  },
)

test('a durable wildcard collects while it is detached, and survives the deletion of a topic', async () => {
  const { amqp, session } = await start()
  const subscribe = (address: string) => session.receiver(durable(address), { name: 's' })
  await (await subscribe('a.#')).detach(false)
  for (const name of ['a.x', 'a.y']) await amqp.fill(name, [name])
  await amqp.sim.finish(
    amqp.sim.broker.log.propose(encodeCommand({ type: 'deleteTopic', name: topicOfAddress('a.x') })),
  )
  const again = await subscribe('a.#')
  expect(marked(await again.drain())).toEqual(['a.y'])
  await again.detach(false)
  expect(await (await subscribe('b.#')).drain()).toEqual([])
})

test('a topic with the literal name of an address keeps that address', async () => {
  const { amqp } = await start()
  for (const address of ['topic://t', 'a::b', 'a.*', 'a,b']) {
    const name = topicOfAddress(address)
    await amqp.sim.finish(
      amqp.sim.broker.log.propose(
        encodeCommand({ type: 'createTopic', name, messageType: TOPIC_TYPE_MIXED, queueCount: 1 }),
      ),
    )
    await amqp.fill(name, ['old'])
    await amqp.fill(address, ['new'])
    expect(await amqp.empty(address)).toEqual(['old', 'new'])
  }
})

test('forms that are not served are refused, and create nothing', async () => {
  const { amqp, session } = await start()
  const browser = { address: 'Consumer.A.VirtualTopic.T', capabilities: ['queue'], distributionMode: 'copy' }
  for (const source of ['a,b', 'q?consumer.exclusive=true', 'a.>', 'queue://queue://q', 'a::', browser])
    expect((await session.receiver(source)).condition).toBe('amqp:not-implemented')
  for (const target of ['a.*', 'topic://t::q', 'Consumer.A.VirtualTopic.T'])
    expect((await session.sender(target)).condition).toBe('amqp:not-implemented')
  expect([...amqp.sim.broker.machine.topics()]).toEqual([])
})

test('a schedule applies wherever it stands among the annotations', async () => {
  const { amqp } = await start()
  const afterDeliveryTime = (key: string, value: number): Uint8Array =>
    new AmqpWriter()
      .descriptor(DESCRIPTOR.messageAnnotations)
      .map()
      .symbol('x-opt-delivery-time')
      .long(0)
      .symbol(key)
      .long(value)
      .end()
      .raw(textMessage(key))
      .done()
  await amqp.fill('q', [afterDeliveryTime('x-opt-delivery-delay', 2_000)])
  expect(await amqp.empty('q')).toEqual([])
  await amqp.run(4_000, 100)
  expect(await amqp.empty('q')).toHaveLength(1)
  await expect(amqp.fill('q', [afterDeliveryTime('x-opt-delivery-repeat', 3)])).rejects.toThrow('repeat')
})

test('the delays of other brokers apply, and their repetitions are refused by name', async () => {
  const { amqp } = await start()
  const withProperty = (key: string, value: string) => textMessage(key, { properties: { [key]: value } })
  await amqp.fill('q', [
    annotated('x-opt-delivery-delay', 2_000),
    withProperty('AMQ_SCHEDULED_DELAY', '2100'),
  ])
  expect(await amqp.empty('q')).toEqual([])
  await amqp.run(4_000, 100)
  expect(await amqp.empty('q')).toHaveLength(2)
  await expect(amqp.fill('q', [withProperty('AMQ_SCHEDULED_CRON', '0 * * * *')])).rejects.toThrow('CRON')
  await expect(amqp.fill('q', [withProperty('_AMQ_SCHED_DELIVERY', 'soon')])).rejects.toThrow('not a number')
})
