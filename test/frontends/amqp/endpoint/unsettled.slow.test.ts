/** What the outcomes of real clients do to a message, up to its dead letter. */
import rhea from 'rhea'
import { expect, test } from 'vitest'
import type { Outcome } from '../../../../src/frontends/amqp/codec/performatives.ts'
import { DELIVERY_ATTEMPTS_DEFAULT } from '../../../../src/base/limits.ts'
import { ACCEPTED, textMessage, within } from '../../../support/clients/amqp-client.ts'
import { marked, SimEndpoint } from '../../../support/simulated/sim-amqp-endpoint.ts'

const JMS = { desiredCapabilities: ['sole-connection-for-container'] }
const RELEASED: Outcome = { type: 'released' }
const NOT_HERE: Outcome = { type: 'modified', deliveryFailed: true, undeliverableHere: true }

test.each([
  ['queue', ['bad']],
  ['topic', []],
])('a JMS listener that throws uses the attempts of a message from a %s', async (kind, dead) => {
  const amqp = await SimEndpoint.start()
  const session = await amqp.session(JMS)
  const receiver = await session.receiver({ address: 'q', capabilities: [kind] })
  await amqp.fill('q', ['bad'])
  for (let id = 0; id < DELIVERY_ATTEMPTS_DEFAULT; id++) {
    expect(await receiver.drain()).toMatchObject([{ deliveryCount: id }])
    session.settle(id, id, RELEASED)
  }
  expect([await receiver.drain(), await amqp.empty('DLQ')]).toEqual([[], dead])
})

test.each(['transacted', 'unacknowledged'])(
  'the prefetch behind a %s message is released unmarked',
  async (mode) => {
    const amqp = await SimEndpoint.start()
    await amqp.fill('q', ['a', 'b', 'c'])
    const session = await amqp.session(JMS)
    const receiver = await session.receiver('q')
    await receiver.drain()
    if (mode === 'transacted')
      session.settle(0, 0, within(await (await session.coordinator()).declare(), ACCEPTED))
    session.settle(1, 2, RELEASED)
    expect(marked(await receiver.drain())).toEqual(['b', 'c'])
  },
)

test('a message that has expired only by the clock of one JMS client goes to another', async () => {
  const amqp = await SimEndpoint.start()
  const expiresAtMs = amqp.sim.clock.wall() + 60_000
  await amqp.fill('q', [textMessage('early', { expiresAtMs }), 'given up', 'next'])
  const session = await amqp.session(JMS)
  const receiver = await session.receiver('q')
  await receiver.drain(2)
  session.settle(0, 1, NOT_HERE)
  expect(marked(await receiver.drain())).toEqual(['next'])
  expect([await amqp.empty('q'), await amqp.empty('DLQ')]).toEqual([['early+'], ['given up']])
})

test('a waiting DLQ consumer gets a dead letter with its reason and origin, and without its expiry', async () => {
  const amqp = await SimEndpoint.start()
  const dead = await (await amqp.session()).receiver('ActiveMQ.DLQ')
  dead.flow(1)
  const kept = {
    body: 'x',
    group_id: 'g',
    message_annotations: { 'x-opt-a': 1 },
    application_properties: { own: 7 },
  }
  const expiry = { ttl: 60_000, absolute_expiry_time: new Date(amqp.sim.clock.wall() + 60_000) }
  await amqp.fill('a.b', [rhea.message.encode({ ...kept, ...expiry })])
  const session = await amqp.session()
  await (await session.receiver('a.b')).drain()
  session.settle(0, 0, {
    type: 'rejected',
    error: { condition: 'app:bad', description: `x\n${'é'.repeat(600)}` },
  })
  await dead.receive(1)
  const message = rhea.message.decode(Buffer.from(dead.messages[0]?.bytes ?? []))
  const added = { dlqDeliveryFailureCause: `app:bad: x ${'é'.repeat(250)}`, _AMQ_ORIG_ADDRESS: 'a.b' }
  expect({ ...message }).toMatchObject({ ...kept, application_properties: { own: 7, ...added } })
  expect([message['ttl'], message['absolute_expiry_time']]).toEqual([undefined, undefined])
})
