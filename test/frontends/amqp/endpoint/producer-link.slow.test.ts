import { expect, test } from 'vitest'
import { LINK_CREDIT } from '../../../../src/frontends/amqp/endpoint/inbound-link.ts'
import { textMessage, verdictOf } from '../../../support/clients/amqp-client.ts'
import { ManualClock } from '../../../support/simulated/manual-clock.ts'
import {
  AMQP_ALLOW_ALL,
  admitting,
  numbered,
  SimEndpoint,
} from '../../../support/simulated/sim-amqp-endpoint.ts'

test('pipelined sends keep their order, and are answered in ranges while credit is renewed', async () => {
  const amqp = await SimEndpoint.start()
  const session = await amqp.session()
  const sender = await session.sender('orders.in')
  const texts = numbered(3 * LINK_CREDIT)
  for (const text of texts) {
    if (sender.credit === 0) await session.client.wait('credit arrives', () => sender.credit > 0)
    sender.transfer(text)
  }
  await session.outcomeOf(texts.length - 1)
  expect(new Set([...session.outcomes.values()].map(verdictOf))).toEqual(new Set(['accepted']))
  expect(session.client.writes).toBeLessThan(50)
  expect(session.client.inbox.length).toBeLessThan(50)
  expect(await amqp.empty('orders.in')).toEqual(texts)
})

test('after two sends are answered together, the next batch waits for two more', async () => {
  const amqp = await SimEndpoint.start()
  // The holder's time moves only during a batch, so the wait does not run out.
  const clock = new ManualClock()
  amqp.addHolder({ clock }, (store) => ({
    submit: (...call) => store.submit(...call).finally(() => clock.advance(8)),
  }))
  const session = await amqp.session()
  const sender = await session.sender('q')
  sender.transfer('a')
  await session.outcomeOf(sender.transfer('b'))
  sender.transfer('c')
  await amqp.run(100)
  expect(session.outcomes.size).toBe(2)
  await session.outcomeOf(sender.transfer('d'))
  expect(session.outcomes.size).toBe(4)
})

test('delivery ids wrap', async () => {
  const amqp = await SimEndpoint.start()
  const session = (await amqp.connect()).begin({ nextOutgoingId: 2 ** 32 - 2 })
  const sender = await session.sender('q')
  const ids = numbered(4).map((text) => sender.transfer(text))
  await session.outcomeOf(1)
  session.client.inbox.length = 0
  session.flow({ echo: true })
  expect([[...session.outcomes.keys()], (await session.client.next('flow')).nextIncomingId]).toEqual([ids, 2])
})

test('a message in several frames is assembled, and an aborted one is dropped', async () => {
  const amqp = await SimEndpoint.start()
  const session = await amqp.session()
  const [sender, other] = [await session.sender('q'), await session.sender('q')]
  sender.transfer('aborted', { more: true })
  session.send({ type: 'transfer', handle: sender.handle, aborted: true, more: true })
  const bytes = textMessage('whole')
  const id = sender.transfer(bytes.subarray(0, 5), { more: true })
  other.transfer('between')
  session.send({ type: 'transfer', handle: sender.handle }, bytes.subarray(5))
  await session.outcomeOf(id)
  expect([session.outcomes.size, await amqp.empty('q')]).toEqual([2, ['between', 'whole']])
})

test('a message over the announced size is rejected, and its link goes on', async () => {
  const amqp = await SimEndpoint.start()
  amqp.addHolder({ messageBytesMax: () => 70_000 })
  const sender = await (await amqp.session()).sender('q')
  expect(sender.remote?.maxMessageSize).toBe(70_000)
  for (const bytes of [70_000, 200_000])
    expect(verdictOf(await sender.send('x'.repeat(bytes)))).toBe('amqp:link:message-size-exceeded')
  await sender.send('a')
  expect(await amqp.empty('q')).toEqual(['a'])
})

test('a transfer beyond the credit detaches its link', async () => {
  const amqp = await SimEndpoint.start()
  const at = amqp.addHolder()
  const sender = await (await amqp.session()).sender('q')
  at.link = 'down'
  for (const text of numbered(LINK_CREDIT + 1)) sender.transfer(text)
  await amqp.run(500)
  at.link = 'up'
  expect([await sender.ended(), sender.session.outcomes.size]).toEqual([
    'amqp:link:transfer-limit-exceeded',
    LINK_CREDIT,
  ])
})

test('a malformed message is rejected, or detaches its link if it was presettled', async () => {
  const amqp = await SimEndpoint.start()
  const sender = await (await amqp.session()).sender('q')
  expect(verdictOf(await sender.send(Uint8Array.of(1, 2, 3)))).toBe('amqp:invalid-field')
  expect(verdictOf(await sender.send('a', { messageFormat: 1 }))).toBe('amqp:not-implemented')
  sender.transfer('presettled', { settled: true })
  sender.transfer(Uint8Array.of(1, 2, 3), { settled: true })
  expect([await sender.ended(), sender.session.outcomes.size]).toEqual(['amqp:invalid-field', 2])
  expect(await amqp.empty('q')).toEqual(['presettled'])
})

test('the anonymous relay resolves and authorizes each message', async () => {
  const amqp = await SimEndpoint.start()
  const fault = { condition: 'amqp:unauthorized-access', description: 'é'.repeat(2_000) }
  const check = (address: string) => (address === 'secret' ? fault : undefined)
  const permissions = { ...AMQP_ALLOW_ALL, admit: check, targetFault: check, sourceFault: () => fault }
  amqp.addHolder()
  const session = await amqp.session({
    at: amqp.addHolder({ authenticate: admitting(permissions) }),
    maxFrameSize: 512,
  })
  const relay = await session.sender({})
  const verdicts = []
  for (const to of ['q', 'secret', undefined])
    verdicts.push(verdictOf(await relay.send(textMessage('a', { to }))))
  expect(verdicts).toEqual(['accepted', fault.condition, 'amqp:invalid-field'])
  const [sender, receiver] = [await session.sender('secret'), await session.receiver('q')]
  expect([sender.remote?.target, sender.condition]).toEqual([undefined, fault.condition])
  expect([receiver.remote?.source, receiver.condition]).toEqual([undefined, fault.condition])
  expect(await amqp.empty('q')).toEqual(['a'])
})

test.each(['queue', 'topic'])('a temporary %s lives as long as its link', async (kind) => {
  const amqp = await SimEndpoint.start()
  const [owner, other] = [await amqp.session(), await amqp.session()]
  const capabilities = [`temporary-${kind}`]
  const creator = await owner.sender({ dynamic: true, capabilities })
  const address = (creator.remote?.target?.type === 'target' && creator.remote.target.address) || ''
  const receiver = await owner.receiver({ address, capabilities })
  receiver.flow(10)
  const sender = await other.sender(address)
  await sender.send('reply')
  expect(await receiver.receive(1)).toEqual(['reply'])
  expect((await other.receiver({ address, capabilities })).condition).toBe('amqp:not-allowed')
  expect([await creator.detach(), await receiver.ended()]).toEqual([undefined, 'amqp:resource-deleted'])
  expect([verdictOf(await sender.send('late')), (await other.sender(address)).condition]).toEqual([
    'amqp:not-found',
    'amqp:not-found',
  ])
})
