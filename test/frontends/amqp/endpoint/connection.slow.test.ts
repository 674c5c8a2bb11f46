import { expect, test } from 'vitest'
import { encodeSasl, HEARTBEAT } from '../../../../src/frontends/amqp/codec/encode.ts'
import { PROTOCOL_HEADER } from '../../../../src/frontends/amqp/codec/frame-reader.ts'
import { type Performative, SASL_CODE } from '../../../../src/frontends/amqp/codec/performatives.ts'
import { AUTHENTICATION_MS_MAX, IN_USE_MS_MAX } from '../../../../src/frontends/amqp/endpoint/connection.ts'
import type { Authenticate, Fault } from '../../../../src/frontends/amqp/endpoint/ports.ts'
import {
  IDLE_TIMEOUT_MS_DEFAULT,
  LINKS_PER_CONNECTION_MAX,
  SESSIONS_PER_CONNECTION_MAX,
} from '../../../../src/base/amqp/amqp-limits.ts'
import { DELIVERY_ATTEMPTS_DEFAULT } from '../../../../src/base/limits.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { verdictOf, within } from '../../../support/clients/amqp-client.ts'
import { recordDefects } from '../../../support/defects.ts'
import { AMQP_ALLOW_ALL, admitting, SimEndpoint } from '../../../support/simulated/sim-amqp-endpoint.ts'

const SOLE = { containerId: 'app', desiredCapabilities: ['sole-connection-for-container'] }
const DENIED: Fault = { condition: 'amqp:unauthorized-access', description: 'denied' }
const BEGIN = {
  type: 'begin',
  nextOutgoingId: 0,
  incomingWindow: 1,
  outgoingWindow: 1,
  handleMax: 1,
} as const

/** It passes a client that answers its challenge with the byte 7. */
const challenging: Authenticate = () => ({
  mechanisms: ['TEST'],
  start: async (mechanism) =>
    mechanism === 'TEST'
      ? { type: 'challenge', data: Uint8Array.of(1) }
      : { type: 'failed', isTransient: mechanism === 'LATER', text: 'no' },
  next: async ([byte]) =>
    byte === 7
      ? { type: 'passed', data: Uint8Array.of(2), permissions: AMQP_ALLOW_ALL }
      : { type: 'failed', isTransient: false, text: 'wrong' },
})

test('a client passes a SASL challenge, and is offered the capabilities of JMS', async () => {
  const amqp = await SimEndpoint.start()
  const client = amqp.client(amqp.addHolder({ authenticate: challenging }))
  client.sendBytes(PROTOCOL_HEADER.sasl)
  expect((await client.next('saslMechanisms')).mechanisms).toEqual(['TEST'])
  client.sendBytes(encodeSasl({ type: 'saslInit', mechanism: 'TEST' }))
  expect([...(await client.next('saslChallenge')).challenge]).toEqual([1])
  client.sendBytes(encodeSasl({ type: 'saslResponse', response: Uint8Array.of(7) }))
  expect(await client.next('saslOutcome')).toMatchObject({
    code: SASL_CODE.ok,
    additionalData: Uint8Array.of(2),
  })
  client.sendBytes(PROTOCOL_HEADER.amqp)
  const { offeredCapabilities } = await client.open()
  expect(offeredCapabilities).toEqual(
    expect.arrayContaining(['ANONYMOUS-RELAY', 'DELAYED_DELIVERY', 'SHARED-SUBS']),
  )
  expect([await client.close(), client.headers, client.types]).toEqual([
    undefined,
    ['sasl', 'amqp'],
    ['close'],
  ])
})

test.each([
  ['OTHER', SASL_CODE.auth],
  ['LATER', SASL_CODE.sysTemporary],
])('a failed authentication with %s has the code %d, and ends the connection', async (mechanism, code) => {
  const amqp = await SimEndpoint.start()
  const client = amqp.client(amqp.addHolder({ authenticate: challenging }))
  client.sendBytes(Buffer.concat([PROTOCOL_HEADER.sasl, encodeSasl({ type: 'saslInit', mechanism })]))
  await client.ended()
  expect(client.inbox.at(-1)).toMatchObject({ type: 'saslOutcome', code })
})

test('a client may skip SASL only if anonymous clients pass', async () => {
  const amqp = await SimEndpoint.start()
  const [passed, refused] = [amqp.client(), amqp.client(amqp.addHolder({ authenticate: challenging }))]
  for (const client of [passed, refused]) client.sendBytes(PROTOCOL_HEADER.amqp)
  await passed.open()
  await refused.ended()
  expect([passed.headers, refused.headers, refused.types]).toEqual([['amqp'], ['sasl'], []])
})

test('another protocol is answered with the header of AMQP 1.0', async () => {
  const client = (await SimEndpoint.start()).client()
  client.sendBytes(Buffer.from('AMQP\x00\x00\x09\x01'))
  await client.ended()
  expect([client.headers, client.types]).toEqual([['sasl'], []])
})

test('only the time before authentication is short', async () => {
  const amqp = await SimEndpoint.start()
  const [silent, waiting] = [amqp.client(), amqp.client()]
  waiting.authenticate()
  await amqp.run(AUTHENTICATION_MS_MAX + 2_000, 200)
  expect(silent.isEnded).toBe(true)
  await amqp.run(2 * IDLE_TIMEOUT_MS_DEFAULT, 200)
  await waiting.open()
  expect(waiting.isEnded).toBe(false)
})

test('the server sends heartbeats, and closes a connection that sends none', async () => {
  const amqp = await SimEndpoint.start()
  const [silent, beating] = [await amqp.connect(), await amqp.connect({ idleTimeOut: 2_000 })]
  for (let round = 0; round < 2; round++) {
    beating.sendBytes(HEARTBEAT)
    await amqp.run(IDLE_TIMEOUT_MS_DEFAULT / 2 + 1_000, 200)
  }
  expect([silent.error?.condition, silent.heartbeats]).toEqual(['amqp:resource-limit-exceeded', 0])
  expect(beating.heartbeats).toBeGreaterThanOrEqual(IDLE_TIMEOUT_MS_DEFAULT / 1_000)
  expect(beating.isEnded).toBe(false)
})

test('a client id in use is refused as Qpid JMS expects, unless it becomes free in time', async () => {
  const amqp = await SimEndpoint.start()
  const first = await amqp.connect(SOLE)
  const at = amqp.addHolder()
  const [second, third] = [amqp.client(at), amqp.client(at)]
  for (const client of [second, third]) client.authenticate()
  expect((await second.open(SOLE)).properties?.has('amqp:connection-establishment-failed')).toBe(true)
  expect(await second.ended()).toBe('amqp:invalid-field')
  expect(second.error?.info?.get('invalid-field')?.value).toBe('container-id')
  amqp.sim.clock.timer(IN_USE_MS_MAX / 2, () => first.drop())
  expect((await third.open(SOLE)).properties?.has('amqp:connection-establishment-failed')).toBe(false)
})

test('a connection that ends while it opens does not keep its client id', async () => {
  const amqp = await SimEndpoint.start()
  amqp.addHolder()
  const at = amqp.addHolder()
  const client = amqp.client(at)
  client.authenticate()
  const opened = client.open(SOLE)
  client.drop()
  await opened
  await client.ended()
  expect((await amqp.connect(SOLE)).isEnded).toBe(false)
})

test.each([{ maxFrameSize: 511 }, { idleTimeOut: 1 }, { containerId: 'x'.repeat(256) }])(
  'the open %# is refused as an invalid field',
  async (open) => {
    const client = await (await SimEndpoint.start()).connect(open)
    expect(await client.ended()).toBe('amqp:invalid-field')
  },
)

test.each<[string, number, Performative]>([
  ['amqp:illegal-state', 0, { type: 'open', containerId: 'c', maxFrameSize: 512, channelMax: 1 }],
  ['amqp:illegal-state', 0, BEGIN],
  ['amqp:connection:framing-error', SESSIONS_PER_CONNECTION_MAX, BEGIN],
  ['amqp:connection:framing-error', 1, { type: 'end' }],
])('%s ends the connection after the answers to earlier sends (%#)', async (condition, channel, frame) => {
  const session = await (await SimEndpoint.start()).session()
  const id = (await session.sender('q')).transfer('a')
  session.client.send(channel, frame)
  expect([await session.client.ended(), verdictOf(session.outcomes.get(id))]).toEqual([condition, 'accepted'])
})

test.each<[string, Performative]>([
  ['amqp:session:unattached-handle', { type: 'detach', handle: 9 }],
  [
    'amqp:session:handle-in-use',
    { type: 'attach', name: 'n', handle: 0, role: 'sender', sndSettleMode: 0, rcvSettleMode: 0 },
  ],
])('%s ends only its session, and fails a transaction that loses a send', async (condition, frame) => {
  const amqp = await SimEndpoint.start()
  const client = await amqp.connect()
  const [session, coordinator] = [client.begin(), await client.begin().coordinator()]
  const [sender, txnId] = [await session.sender('q'), await coordinator.declare()]
  sender.transfer('a')
  session.send(frame)
  sender.transfer('crossed', { state: within(txnId) })
  expect([(await client.next('end')).error?.condition, session.outcomes.size]).toEqual([condition, 1])
  expect(verdictOf(await coordinator.discharge(txnId))).toBe('amqp:transaction:rollback')
  session.send({ type: 'end' })
  await (await client.begin({}, 0).sender('q')).send('b')
  expect([client.types.includes('end'), await amqp.empty('q')]).toEqual([false, ['a', 'b']])
})

test('an illegal transfer ends only its link, and a malformed control only its delivery', async () => {
  const session = await (await SimEndpoint.start()).session()
  const [sender, receiver] = [await session.sender('q'), await session.receiver('q')]
  for (const { handle } of [sender, receiver]) session.send({ type: 'transfer', handle })
  expect([await sender.ended(), await receiver.ended()]).toEqual(['amqp:invalid-field', 'amqp:illegal-state'])
  const coordinator = await session.coordinator()
  expect(verdictOf(await coordinator.send('text'))).toBe('amqp:decode-error')
  await coordinator.declare()
})

test('a pooled connection has 500 sessions with three links each', async () => {
  const client = await (await SimEndpoint.start()).connect()
  for (let count = 0; count < 500; count++) {
    const session = client.begin()
    for (const type of ['coordinator', 'target', 'target']) session.link({ role: 'sender', target: { type } })
  }
  expect(verdictOf(await (await client.begin().sender('q')).send('a'))).toBe('accepted')
})

test('the idle timeout is configurable, and a multiple of it bounds the wait for open', async () => {
  const amqp = await SimEndpoint.start()
  amqp.addHolder({ idleTimeoutMs: 1_000 })
  const [opened, unopened] = [amqp.client(), amqp.client()]
  for (const client of [opened, unopened]) client.authenticate()
  expect((await opened.open()).idleTimeOut).toBe(500)
  await amqp.run(3_000, 200)
  expect([opened.error?.description, unopened.isEnded]).toEqual([
    expect.stringContaining('amqp.idleTimeoutMs'),
    false,
  ])
  await amqp.run(60_000, 200)
  expect(unopened.isEnded).toBe(true)
})

test('a frame that is too large is refused by its head', async () => {
  const client = await (await SimEndpoint.start()).connect()
  client.sendBytes(Uint8Array.of(0, 1, 0, 1, 2, 0, 0, 0))
  expect(await client.ended()).toBe('amqp:connection:framing-error')
})

test('a link beyond the limit is refused, and the connection goes on', async () => {
  const session = await (await SimEndpoint.start()).session()
  const links = Array.from({ length: LINKS_PER_CONNECTION_MAX }, () =>
    session.link({ role: 'sender', target: { type: 'target' } }),
  )
  const refused = await session.sender('q')
  expect(refused.condition).toBe('amqp:resource-limit-exceeded')
  await refused.detach()
  await links[0]?.detach()
  expect(verdictOf(await (await session.sender('q')).send('a'))).toBe('accepted')
})

test('pipelined frames that reuse a handle and a channel are answered in order', async () => {
  const amqp = await SimEndpoint.start()
  const client = await amqp.connect()
  for (const text of ['a', 'b']) {
    const session = client.begin({}, 0)
    for (const suffix of ['1', '2']) {
      session
        .link({ role: 'sender', handle: 0, target: { type: 'target', address: 'q' } })
        .transfer(text + suffix)
      session.send({ type: 'detach', handle: 0, closed: true })
    }
    session.send({ type: 'end' })
  }
  await client.close()
  const link = ['attach', 'flow', 'disposition', 'detach']
  const session = ['begin', ...link, ...link, 'end']
  expect(client.types.slice(2)).toEqual([...session, ...session, 'close'])
  expect(await amqp.empty('q')).toEqual(['a1', 'a2', 'b1', 'b2'])
})

test('a planned stop records the acknowledgements that it has not handled yet', async () => {
  const amqp = await SimEndpoint.start()
  await amqp.fill('q', ['a', 'b'])
  const at = amqp.addHolder()
  const session = await amqp.session({ at })
  await (await session.receiver('q')).drain()
  // The pending attach keeps the disposition unread.
  session.link({ role: 'sender', target: { type: 'target', address: 'q' } })
  session.settle(0)
  await Promise.resolve()
  const closed = at.holder.close(5_000)
  expect(await session.client.ended()).toBe('amqp:connection:forced')
  await closed
  expect([at.holder.connectionCount, await amqp.empty('q')]).toEqual([0, ['b+']])
})

test('a member that cannot commit closes its connections without an answer', async () => {
  const amqp = await SimEndpoint.start()
  const at = amqp.addHolder()
  const session = await amqp.session({ at })
  const sender = await session.sender('q')
  at.link = 'down'
  sender.transfer('a')
  expect([await session.client.close(), session.outcomes.size]).toEqual(['amqp:connection:forced', 0])
  at.link = 'up'
  await amqp.fill('q', ['b'])
  expect(await amqp.empty('q')).toEqual(['b'])
})

test('a suspended client is neither read nor served, and a revoked one is closed', async () => {
  const amqp = await SimEndpoint.start()
  amqp.addHolder()
  let fault: Fault | undefined
  let closes = 0
  const permissions = { ...AMQP_ALLOW_ALL, review: () => fault, close: () => void closes++ }
  const session = await amqp.session({ at: amqp.addHolder({ authenticate: admitting(permissions) }) })
  const [sender, receiver] = [await session.sender('other'), await session.receiver('q')]
  receiver.flow(10)
  await amqp.run(100)
  permissions.isSuspended = true
  const id = sender.transfer('x')
  await amqp.fill('q', ['a'])
  await amqp.run(2_000, 100)
  expect([receiver.texts, session.outcomes.size]).toEqual([[], 0])
  permissions.isSuspended = false
  expect([await receiver.receive(1), verdictOf(await session.outcomeOf(id))]).toEqual([['a'], 'accepted'])
  fault = DENIED
  await amqp.fill('q', ['b'])
  expect([await session.client.ended(), receiver.texts, closes]).toEqual([DENIED.condition, ['a'], 1])
})

test('revocations use none of the attempts of a message', async () => {
  const amqp = await SimEndpoint.start()
  await amqp.fill('q', ['a'])
  let fault: Fault | undefined
  const at = amqp.addHolder({ authenticate: admitting({ ...AMQP_ALLOW_ALL, review: () => fault }) })
  for (let round = 0; round <= DELIVERY_ATTEMPTS_DEFAULT; round++) {
    fault = undefined
    const receiver = await (await amqp.session({ at })).receiver('q')
    await receiver.drain()
    expect(receiver.texts).toEqual(['a'])
    fault = DENIED
    await amqp.run(1_400, 200)
  }
})

test('a defect ends only its connection', async () => {
  const amqp = await SimEndpoint.start()
  const admit = (address: string): undefined => {
    if (address === 'bad') throw new TypeError('a defect')
  }
  amqp.addHolder({ authenticate: admitting({ ...AMQP_ALLOW_ALL, admit }) })
  const [failing, healthy] = [await amqp.session(), await amqp.session()]
  const defects = recordDefects()
  const sender = await failing.sender('bad')
  sender.transfer('a')
  expect(await failing.client.ended()).toBe('amqp:internal-error')
  expect([defects.length, verdictOf(await (await healthy.sender('q')).send('a'))]).toEqual([1, 'accepted'])
})

test.each([
  ['the changes name it', false],
  ['the changes were missed', true],
])(
  'a connection that an operator ends is closed, and its links are not detached, if %s',
  async (_, isMissed) => {
    const amqp = await SimEndpoint.start()
    const at = amqp.addHolder({}, (store) => ({
      changes: async (...call) => {
        const changes = await store.changes(...call)
        return isMissed && changes.ended.length > 0 ? { ...changes, ended: [], existing: [] } : changes
      },
    }))
    const session = await amqp.session({ at })
    const receiver = await session.receiver('q')
    const [connection = 0] = amqp.sim.broker.machine.amqp.connections.keys()
    const command = encodeCommand({ type: 'amqpMaintain', steps: [{ type: 'disconnect', connection }] })
    await amqp.sim.finish(amqp.sim.broker.log.propose(command))
    expect([await session.client.ended(), receiver.detached]).toEqual(['amqp:connection:forced', undefined])
  },
)

test('a begin with a remote channel starts a session', async () => {
  const client = await (await SimEndpoint.start()).connect()
  for (const text of ['a', 'b']) {
    const sender = await client.begin({ remoteChannel: 0 }).sender('q')
    expect(verdictOf(await sender.send(text))).toBe('accepted')
  }
})
