import { expect, test } from 'vitest'
import {
  type Filter,
  SENDER_SETTLE_MODE,
  type Source,
} from '../../../../src/frontends/amqp/codec/performatives.ts'
import { DESCRIPTOR } from '../../../../src/base/amqp/descriptors.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { ACCEPTED, type AmqpClient, textMessage } from '../../../support/clients/amqp-client.ts'
import { marked, numbered, SimEndpoint } from '../../../support/simulated/sim-amqp-endpoint.ts'

const TOPIC: Source = { address: 't', capabilities: ['topic'] }
const DURABLE: Source = { ...TOPIC, durable: 2, expiryPolicy: 'never', distributionMode: 'copy' }
const RED: Filter = {
  name: 's',
  descriptor: DESCRIPTOR.selectorFilter,
  value: { type: 'string', value: "color = 'red'" },
}
const NO_LOCAL: Filter = {
  name: 'n',
  descriptor: DESCRIPTOR.noLocalFilter,
  value: { type: 'string', value: '' },
}

const colored = (color: string): Uint8Array => textMessage(color, { properties: { color } })

async function filled(texts: readonly (string | Uint8Array)[]) {
  const amqp = await SimEndpoint.start()
  await amqp.fill('q', texts)
  return { amqp, session: await amqp.session() }
}

test('a link claims no more than its credit, and is woken by new messages', async () => {
  const { amqp, session } = await filled(['a', 'b', 'c'])
  const receiver = await session.receiver('q')
  receiver.flow(2)
  await receiver.receive(2)
  expect(await amqp.empty('q')).toEqual(['c'])
  receiver.flow(5)
  await amqp.run(500)
  await amqp.fill('q', ['d'])
  expect(await receiver.receive(3)).toEqual(['a', 'b', 'd'])
})

test('claimed messages that await their read count against the credit', async () => {
  const amqp = await SimEndpoint.start()
  await amqp.fill('q', ['a', 'b', 'c', 'd'])
  const at = amqp.addHolder({}, () => ({ read: () => new Promise(() => undefined) }))
  const receiver = await (await amqp.session({ at })).receiver('q')
  receiver.flow(2)
  await amqp.run(200)
  expect(await amqp.empty('q')).toEqual(['c', 'd'])
})

test('credit counts the deliveries that the client has not seen yet', async () => {
  const { amqp, session } = await filled(numbered(9))
  const receiver = await session.receiver('q')
  await receiver.drain(3)
  receiver.flow(4, { deliveryCount: 0 })
  await amqp.run(500)
  expect(receiver.texts).toEqual(numbered(4))
})

test.each([
  ['queue', { address: 't' }],
  ['topic', TOPIC],
  ['browser', { address: 't', distributionMode: 'copy' }],
])('the drain of a %s includes a send that is still pending, and uses up the credit', async (_, source) => {
  const amqp = await SimEndpoint.start()
  const session = await amqp.session()
  const [sender, receiver] = [await session.sender('t'), await session.receiver(source)]
  expect([await receiver.drain(), receiver.credit]).toEqual([[], 0])
  const startMono = amqp.sim.clock.mono()
  for (const text of numbered(600)) sender.transfer(text)
  expect([marked(await receiver.drain()), receiver.credit]).toEqual([numbered(600), 0])
  expect(amqp.sim.clock.mono() - startMono).toBeLessThan(1_000)
  await sender.send('later')
  await amqp.run(300)
  expect(receiver.messages.length).toBe(600)
})

test('each outcome has its effect, and returned messages come first', async () => {
  const { amqp, session } = await filled([
    'accepted',
    'released',
    'failed',
    'rejected',
    'undeliverable',
    'new',
  ])
  const receiver = await session.receiver('q')
  await receiver.drain(5)
  session.settle(0)
  session.settle(1, 1, { type: 'released' })
  session.settle(2, 2, { type: 'modified', deliveryFailed: true })
  session.settle(3, 3, { type: 'rejected' })
  session.settle(4, 4, { type: 'modified', undeliverableHere: true })
  receiver.flow(10)
  await receiver.receive(8)
  expect(marked(receiver.messages.slice(5))).toEqual(['released', 'failed+', 'new'])
  expect(await amqp.empty('%DLQ%JMS_QUEUE_q')).toEqual([expect.stringMatching(/^rejected/)])
  expect(await amqp.empty('q')).toEqual(['undeliverable+'])
})

test('a message that expired in the buffer of its client is not a dead letter', async () => {
  const { amqp, session } = await filled(['barred'])
  await amqp.fill('q', [textMessage('expired', { expiresAtMs: amqp.sim.clock.wall() + 2_000 })])
  expect((await (await session.receiver('q')).drain()).length).toBe(2)
  await amqp.run(2_000, 100)
  session.settle(0, 1, { type: 'modified', deliveryFailed: true, undeliverableHere: true })
  await session.client.close()
  expect([await amqp.empty('q'), await amqp.empty('DLQ')]).toEqual([['barred+'], []])
})

test('a disposition may name any range, also one that wraps', async () => {
  const { amqp, session } = await filled(numbered(5))
  await (await session.receiver('q')).drain()
  session.settle(4, 1)
  await session.client.close()
  expect(await amqp.empty('q')).toEqual(['2', '3'])
})

test.each<[string, string, (client: AmqpClient) => void]>([
  ['detach', 'b', (client) => client.send(0, { type: 'detach', handle: 0, closed: true })],
  ['end', 'b', (client) => client.send(0, { type: 'end' })],
  ['close', 'b', (client) => client.send(0, { type: 'close' })],
  ['close with an error', 'b+', (client) => client.send(0, { type: 'close', error: { condition: 'x' } })],
  ['lost connection', 'b+', (client) => client.drop()],
  ['malformed frame', 'b+', (client) => client.sendBytes(new Uint8Array(8))],
])('after a %s, the acknowledgement holds and the unsettled message returns as %s', async (_, text, end) => {
  const { amqp, session } = await filled(['a', 'b'])
  const { client } = session
  await (await session.receiver('q')).drain()
  client.inbox.length = 0
  session.settle(0)
  end(client)
  await amqp.until('the server answers', () => client.inbox.length > 0 || client.isEnded)
  expect(await amqp.empty('q')).toEqual([text])
})

test.each(['detach', 'no credit'])('what is granted after %s is released', async (event) => {
  const amqp = await SimEndpoint.start()
  await amqp.fill('q', ['a', 'b'])
  const at = amqp.addHolder()
  const receiver = await (await amqp.session({ at })).receiver('q')
  at.link = 'down'
  receiver.flow(10)
  await amqp.run(100)
  if (event === 'detach') receiver.session.send({ type: 'detach', handle: 0 })
  else receiver.flow(0)
  await amqp.run(100)
  at.link = 'up'
  await amqp.run(500)
  expect([receiver.texts, await amqp.empty('q')]).toEqual([[], ['a', 'b']])
})

test('short and failed reads lose and repeat nothing', async () => {
  const amqp = await SimEndpoint.start()
  await amqp.fill('q', numbered(20))
  let reads = 0
  const at = amqp.addHolder({}, (store) => ({
    read: async (...call) => {
      if (++reads % 3 === 0) throw new BrokerError('NO_LEADER', 'later')
      return (await store.read(...call)).slice(0, 3)
    },
  }))
  expect(marked(await (await (await amqp.session({ at })).receiver('q')).drain())).toEqual(numbered(20))
})

test('deliveries follow the frame size and the window of the session', async () => {
  const texts = ['x'.repeat(3_000), 'y'.repeat(3_000)]
  const { amqp } = await filled(texts)
  const session = (await amqp.connect({ maxFrameSize: 512 })).begin({ incomingWindow: 3 })
  const receiver = await session.receiver('q')
  receiver.flow(5, { drain: true })
  for (let frames = 3; receiver.messages.length < 2; frames += 3) {
    await amqp.run(200)
    if (receiver.messages.length < 2) expect([session.frameCount, receiver.drains]).toEqual([frames, 0])
    session.flow()
  }
  await amqp.run(200)
  expect([receiver.texts, receiver.drains]).toEqual([texts, 1])
})

test('a detach releases the deliveries that wait for the window', async () => {
  const texts = ['x'.repeat(3_000), 'y']
  const { amqp } = await filled(texts)
  const session = (await amqp.connect({ maxFrameSize: 512 })).begin({ incomingWindow: 1 })
  const first = await session.receiver('q')
  first.flow(5)
  await amqp.until('a frame arrives', () => session.frameCount === 1)
  await first.detach()
  session.window = 100
  expect(marked(await (await session.receiver('q')).drain())).toEqual(texts)
})

test('a message over the limit of a receiver is left to other receivers, and blocks nothing', async () => {
  const large = 'x'.repeat(200)
  const { amqp, session } = await filled(['a', large, 'b'])
  const receiver = await session.receiver('q', { maxMessageSize: 100 })
  receiver.flow(2)
  expect([await receiver.receive(2), await receiver.drain()]).toEqual([['a', 'b'], []])
  await amqp.run(3_000, 200)
  expect([receiver.detached, await amqp.empty('q')]).toEqual([undefined, [`${large}+`]])
})

test('a topic subscriber is detached rather than miss a message over its limit', async () => {
  const { amqp, session } = await filled([])
  const receiver = await session.receiver({ address: 't', capabilities: ['topic'] }, { maxMessageSize: 100 })
  receiver.flow(1)
  await amqp.fill('t', ['x'.repeat(200)])
  expect(await receiver.ended()).toBe('amqp:link:message-size-exceeded')
})

test('a presettled link consumes what it delivers', async () => {
  const { amqp, session } = await filled(['a', 'b'])
  const receiver = await session.receiver('q', { sndSettleMode: SENDER_SETTLE_MODE.settled })
  expect(await receiver.drain(1)).toMatchObject([{ text: 'a', isSettled: true }])
  session.client.drop()
  await session.client.ended()
  expect(await amqp.empty('q')).toEqual(['b'])
})

test('a receiver that settles second is answered once its outcome is in the log', async () => {
  const amqp = await SimEndpoint.start()
  await amqp.fill('q', ['a', 'b'])
  const at = amqp.addHolder()
  const session = await amqp.session({ at })
  await (await session.receiver('q', { rcvSettleMode: 1 })).drain()
  at.link = 'down'
  session.send({ type: 'disposition', role: 'receiver', first: 0, last: 1, state: ACCEPTED })
  await amqp.run(300)
  expect(session.confirmed.size).toBe(0)
  at.link = 'up'
  expect(await session.client.next('disposition')).toMatchObject({
    role: 'sender',
    first: 0,
    last: 1,
    settled: true,
  })
})

test('only the filters that are applied are echoed', async () => {
  const { amqp, session } = await filled([colored('blue'), colored('red')])
  const unknown = { ...RED, name: 'u', descriptor: 1 }
  expect((await session.receiver({ address: 'q', filters: [unknown] })).condition).toBe(
    'amqp:not-implemented',
  )
  const receiver = await session.receiver({ address: 'q', filters: [RED, NO_LOCAL] })
  expect([receiver.remote?.source?.filters, marked(await receiver.drain())]).toEqual([[RED], ['red']])
  expect(await amqp.empty('q')).toEqual(['blue'])
  const invalid = { ...RED, value: { type: 'string', value: 'color =' } } as const
  expect((await session.receiver({ address: 'q', filters: [invalid] })).condition).toBe('amqp:invalid-field')
})

test('a browser leaves the messages in the queue', async () => {
  const { amqp, session } = await filled(['a', 'b'])
  const browser = await session.receiver({ address: 'q', capabilities: ['queue'], distributionMode: 'copy' })
  expect([marked(await browser.drain(1)), marked(await browser.drain())]).toEqual([['a'], ['b']])
  expect(await amqp.empty('q')).toEqual(['a', 'b'])
})

test('each subscriber of a topic gets the later messages, and with no-local not its own', async () => {
  const amqp = await SimEndpoint.start()
  await amqp.fill('t', ['early'])
  const session = await amqp.session()
  const [all, foreign] = [
    await session.receiver(TOPIC),
    await session.receiver({ ...TOPIC, filters: [NO_LOCAL] }),
  ]
  for (const receiver of [all, foreign]) receiver.flow(10)
  await (await session.sender('t')).send('own')
  await amqp.fill('t', ['other'])
  expect([await all.receive(2), await foreign.receive(1)]).toEqual([['own', 'other'], ['other']])
})

test('a message that a subscriber returns during a scan comes before those of the scan', async () => {
  const amqp = await SimEndpoint.start()
  let duringScan = async (): Promise<void> => {}
  const at = amqp.addHolder({}, (store) => ({
    scan: async (...call) => {
      await duringScan()
      return store.scan(...call)
    },
  }))
  const session = await amqp.session({ at })
  const receiver = await session.receiver(TOPIC)
  await amqp.fill('t', ['a', 'b'])
  await receiver.drain(1)
  let resume: (() => void) | undefined
  duringScan = () => new Promise((resolve) => (resume = resolve))
  receiver.flow(10)
  await amqp.until('a scan begins', () => resume !== undefined)
  duringScan = async () => {}
  session.settle(0, 0, { type: 'released' })
  await amqp.run(100)
  resume?.()
  expect(await receiver.receive(3)).toEqual(['a', 'a', 'b'])
})

test('a message that a subscriber releases keeps the count of its failed attempts', async () => {
  const amqp = await SimEndpoint.start()
  const session = await amqp.session()
  const receiver = await session.receiver(TOPIC)
  await amqp.fill('t', ['a'])
  receiver.flow(10)
  await receiver.receive(1)
  session.settle(0, 0, { type: 'modified', deliveryFailed: true })
  await receiver.receive(2)
  session.settle(1, 1, { type: 'released' })
  await receiver.receive(3)
  expect(marked(receiver.messages)).toEqual(['a', 'a+', 'a+'])
})

test('a durable subscription outlives a detach, and is deleted through a link without a source', async () => {
  const amqp = await SimEndpoint.start()
  const session = await amqp.session()
  const subscribe = () => session.receiver({ ...DURABLE, filters: [RED] }, { name: 'sub' })
  const lookup = () => session.receiver(undefined, { name: 'sub' })
  await (await subscribe()).detach(false)
  await amqp.fill('t', [colored('blue'), colored('red')])
  const active = await subscribe()
  expect(marked(await active.drain())).toEqual(['red'])
  expect(await (await lookup()).detach()).toBe('amqp:resource-locked')
  await active.detach(false)
  const found = await lookup()
  expect(found.remote?.source).toMatchObject({ ...DURABLE, filters: [{ value: RED.value }] })
  expect([await found.drain(), await found.detach(), (await lookup()).condition]).toEqual([
    [],
    undefined,
    'amqp:not-found',
  ])
})

test('the links of a global shared subscription divide its messages', async () => {
  const amqp = await SimEndpoint.start()
  const source = { ...TOPIC, capabilities: ['topic', 'shared', 'global'] }
  const first = await (await amqp.session()).receiver(source, { name: 'sub|global-volatile1' })
  const second = await (await amqp.session()).receiver(source, { name: 'sub|global-volatile2' })
  await amqp.fill('t', ['a', 'b'])
  expect([marked(await first.drain(1)), marked(await second.drain())]).toEqual([['a'], ['b']])
})

test('a dynamic source is a temporary queue that ends with its link', async () => {
  const amqp = await SimEndpoint.start()
  const session = await amqp.session()
  const receiver = await session.receiver({ dynamic: true })
  const address = receiver.remote?.source?.address ?? ''
  await amqp.fill(address, ['reply'])
  expect([marked(await receiver.drain()), await receiver.detach()]).toEqual([['reply'], undefined])
  expect((await session.sender(address)).condition).toBe('amqp:not-found')
})
