import { expect, test } from 'vitest'
import { Prng } from '../../../../src/base/prng.ts'
import { QuietLogger, settle } from '../../../support/simulated/manual-clock.ts'
import { SimBroker } from '../../../support/simulated/sim-broker.ts'
import { ALLOW_ALL, persistent, SimMqtt } from '../../../support/simulated/sim-mqtt.ts'

const WILL = { topic: 'will', payload: 'gone', qos: 1 } as const

/** A broker with a subscriber of every name, and a second member. */
async function watched() {
  const mqtt = await SimMqtt.start()
  const watcher = await mqtt.connect()
  await watcher.subscribe('#')
  return { mqtt, watcher, at: mqtt.addHolder() }
}

/** Counts the permissions that are open. */
function counting(delay: () => Promise<void> = async () => undefined) {
  const state = {
    open: 0,
    authenticate: async () => {
      await delay()
      state.open++
      return { ...ALLOW_ALL, close: () => void state.open-- }
    },
  }
  return state
}

test('CONNACK states the limits, an assigned client id and a lowered expiry', async () => {
  const mqtt = await SimMqtt.start()
  const { properties } = await mqtt.open().connect({ properties: { sessionExpiryInterval: 0xffff_ffff } })
  expect(properties).toMatchObject({
    receiveMaximum: 2_048,
    sessionExpiryInterval: 30 * 24 * 3_600,
  })
  expect(properties?.assignedClientIdentifier).toMatch(/^dledger-/)
})

test.each([
  [0, 32],
  [60, 0],
])('a session with an expiry of %i s has %i topic aliases', async (sessionExpiryInterval, count) => {
  const client = (await SimMqtt.start()).open()
  const { properties } = await client.connect({ properties: { sessionExpiryInterval } })
  expect(properties?.topicAliasMaximum).toBe(count)
  client.send(client.publishPacket('a', '', { properties: { topicAlias: count + 1 } }))
  expect(await client.ended()).toBe(0x94)
})

test.each([
  ['an unknown level', 4, '100c00044d515454060200000000', 1],
  ['the name of MQTT 3.1 and another level', 4, '100f00064d514973647004020000000163', 1],
  ['a persistent session without a client id', 4, '100c00044d515454040000000000', 2],
  ['the reserved flag', 4, '100c00044d515454040300000000', undefined],
  ['the reserved flag', 5, '100d00044d51545405030000000000', 0x81],
  ['a wildcard in the will', 4, '101100044d5154540406000000000001230000', undefined],
  ['enhanced authentication', 5, '101100044d5154540502000004150001780000', 0x8c],
  ['more than 128 KiB, from its length alone', 5, '10ffff7f', undefined],
] as const)('a CONNECT with %s is refused (level %i)', async (_, version, hex, code) => {
  const client = (await SimMqtt.start()).open({ version })
  client.sendBytes(Buffer.from(hex, 'hex'))
  await client.ended()
  expect(client.inbox).toMatchObject(
    code === undefined ? [] : [{ [version === 4 ? 'returnCode' : 'reasonCode']: code }],
  )
})

test('a first byte of another protocol closes at once, and each cause is logged at a bounded rate', async () => {
  const mqtt = await SimMqtt.start()
  const lines: unknown[] = []
  const logger = Object.assign(new QuietLogger(), { warn: (facts: unknown) => lines.push(facts) })
  const { holder } = mqtt.addHolder({ logger })
  for (const bytes of [[0x47], [0x16], [0x10, 0xff, 0xff, 0x7f]]) {
    const client = mqtt.open()
    client.sendBytes(Uint8Array.from(bytes))
    await settle()
    expect(client.isEnded).toBe(true)
  }
  expect(lines).toMatchObject([
    {
      cause: 'protocolError',
      host: '127.0.0.1',
      reason: 'the first byte is 71, which starts no MQTT CONNECT',
    },
    { cause: 'packetTooLarge' },
  ])
  expect(Object.fromEntries(holder.counters.ended)).toEqual({ protocolError: 2, packetTooLarge: 1 })
})

test('a second CONNECT, and a DISCONNECT that sets an expiry after none, are protocol errors', async () => {
  const { mqtt, watcher } = await watched()
  for (const packet of [
    mqtt.open().connectPacket(),
    { cmd: 'disconnect', properties: { sessionExpiryInterval: 5 } } as const,
  ]) {
    const client = await mqtt.connect({ will: WILL })
    client.send(packet)
    expect(await client.ended()).toBe(0x82)
  }
  expect(await watcher.receive(2)).toEqual(['gone', 'gone'])
})

test('a connection without a CONNECT is closed after 10 s, even if bytes trickle in', async () => {
  const mqtt = await SimMqtt.start()
  const client = mqtt.open()
  client.sendBytes(Uint8Array.of(0x10, 100))
  for (let second = 1; second <= 12; second++) {
    expect(client.isEnded).toBe(second === 12)
    client.sendBytes(Uint8Array.of(0))
    await mqtt.run(1_000, 100)
  }
})

test('silence for one and a half times the keep alive closes, and 0 is never', async () => {
  const { mqtt, watcher } = await watched()
  const client = await mqtt.connect({ keepalive: 2, will: WILL })
  for (let ping = 0; ping < 2; ping++) {
    await mqtt.run(2_900, 100)
    client.send({ cmd: 'pingreq' })
    await client.next('pingresp')
  }
  await mqtt.run(4_100, 100)
  expect(client.inbox).toMatchObject([{ cmd: 'disconnect', reasonCode: 0x8d }])
  expect(await watcher.receive(1)).toEqual(['gone'])
})

test('time in which the server does not read does not count against the keep alive', async () => {
  const { mqtt, at } = await watched()
  const client = await mqtt.connect({ at, keepalive: 1 })
  at.link = 'down'
  client.send(...Array.from({ length: 600 }, () => client.publishPacket('$unwatched', '')))
  await mqtt.run(5_000, 100)
  expect([client.isPaused, client.isEnded]).toEqual([true, false])
  at.link = 'up'
  await mqtt.until('all are acknowledged', () => client.inbox.length === 600)
  expect(client.isEnded).toBe(false)
})

test('a will is published at every end but DISCONNECT 0x00, after the publishes before it', async () => {
  const { mqtt, watcher } = await watched()
  await (await mqtt.connect({ will: { ...WILL, payload: 'discarded' } })).disconnect()
  await (await mqtt.connect({ will: { ...WILL, payload: 'asked for' } })).disconnect({ reasonCode: 4 })
  const client = await mqtt.connect({ version: 4, will: { ...WILL, retain: true } })
  client.send(client.publishPacket('a', 'last', { qos: 0 }))
  client.drop()
  expect(await watcher.receive(3)).toEqual(['asked for', 'last', 'gone'])
  const late = await mqtt.connect()
  await late.subscribe('will')
  expect(await late.receive(1)).toEqual(['gone'])
})

test('a will waits for its delay or the end of the session, and a resumption cancels it', async () => {
  const { mqtt, watcher } = await watched()
  for (const [clientId, willDelayInterval, sessionExpiryInterval] of [
    ['delay', 2, 60],
    ['expiry', 60, 4],
    ['back', 2, 60],
  ] as const) {
    const will = { ...WILL, payload: clientId, properties: { willDelayInterval } }
    ;(await mqtt.connect({ ...persistent(clientId, { sessionExpiryInterval }), will })).drop()
  }
  await mqtt.connect(persistent('back'))
  for (const payloads of [[], ['delay'], ['delay', 'expiry']]) {
    await mqtt.run(1_700, 100)
    expect(watcher.payloads).toEqual(payloads)
  }
})

test('the will of a connection that is taken over precedes the messages of its successor', async () => {
  const { mqtt, watcher, at } = await watched()
  await mqtt.connect({ at, clientId: 'c', will: WILL })
  at.link = 'down'
  await (await mqtt.connect({ clientId: 'c' })).publish('will', 'back')
  at.link = 'up'
  await mqtt.run(3_000, 100)
  expect(watcher.payloads).toEqual(['gone', 'back'])
})

test('packets that come with the CONNECT are handled, even if a successor is already waiting', async () => {
  const { mqtt, watcher, at } = await watched()
  const [first, second] = [mqtt.open({ at }), mqtt.open({ at })]
  first.send(first.connectPacket({ clientId: 'c', will: WILL }), first.publishPacket('a', 'sent'), {
    cmd: 'disconnect',
  })
  first.drop()
  expect(await second.connect({ clientId: 'c' })).toMatchObject({ reasonCode: 0 })
  await mqtt.run(100)
  expect(first.kinds).toEqual(['connack', 'puback'])
  expect(watcher.payloads).toEqual(['sent'])
})

test('a CONNECT whose client has left while the member was cut off does not take its session over', async () => {
  const { mqtt, watcher, at } = await watched()
  const other = await mqtt.connect({ at })
  at.link = 'down'
  other.send(other.publishPacket('a', 'in flight'))
  await mqtt.run(100)
  const abandoned = mqtt.open({ at })
  abandoned.send(abandoned.connectPacket({ clientId: 'c' }))
  await mqtt.run(2_000, 100)
  abandoned.drop()
  const moved = await mqtt.connect({ clientId: 'c', will: WILL })
  await mqtt.run(2_000, 100)
  at.link = 'up'
  await mqtt.run(500)
  expect([moved.isEnded, watcher.payloads]).toEqual([false, ['in flight']])
})

test('an abandoned CONNECT is left out when its batch is repeated', async () => {
  const { mqtt, watcher, at } = await watched()
  await mqtt.connect({ at })
  at.link = 'down'
  const abandoned = mqtt.open({ at })
  abandoned.send(abandoned.connectPacket({ clientId: 'c' }))
  await mqtt.run(2_000, 100)
  abandoned.drop()
  const moved = await mqtt.connect({ clientId: 'c', will: WILL })
  await mqtt.run(2_000, 100)
  at.link = 'up'
  await mqtt.run(500)
  expect([moved.isEnded, watcher.payloads]).toEqual([false, []])
})

test('a CONNECT that has waited for a leader still gives the old connection time for its DISCONNECT', async () => {
  const { mqtt, watcher, at } = await watched()
  const other = mqtt.addHolder()
  const first = await mqtt.connect({ at, clientId: 'c', will: WILL })
  at.link = other.link = 'down'
  first.send(first.publishPacket('a', 'last', { qos: 0 }), { cmd: 'disconnect' })
  const second = mqtt.open({ at: other })
  second.send(second.connectPacket({ clientId: 'c' }))
  await mqtt.run(2_000, 100)
  other.link = 'up'
  await mqtt.run(300)
  at.link = 'up'
  await second.next('connack')
  await mqtt.run(100)
  expect(watcher.payloads).toEqual(['last'])
})

test('a takeover does not overtake the answers to what was stored', async () => {
  const { mqtt, watcher } = await watched()
  let delayMs = 0
  const at = mqtt.addHolder({}, (store) => ({
    submit: async (batch, signal) => {
      const submitted = await store.submit(batch, signal)
      await mqtt.sim.clock.sleep(delayMs, signal)
      return submitted
    },
  }))
  const first = await mqtt.connect({ at, clientId: 'c' })
  delayMs = 300
  first.send(first.publishPacket('a', 'stored'))
  await watcher.receive(1)
  await mqtt.connect({ clientId: 'c' })
  expect(await first.ended()).toBe(0x8e)
  expect(first.kinds).toEqual(['puback', 'disconnect'])
})

test('a revoked permission ends the connection and discards a will that is no longer allowed', async () => {
  const { mqtt, watcher } = await watched()
  let fault: { reason: 'notAuthorized'; text: string } | undefined
  const at = mqtt.addHolder({
    authenticate: async () => ({ ...ALLOW_ALL, review: () => fault, willFault: () => fault }),
  })
  const client = await mqtt.connect({ at, will: WILL })
  fault = { reason: 'notAuthorized', text: 'revoked' }
  expect(await client.ended()).toBe(0x87)
  await mqtt.run(100)
  expect(watcher.payloads).toEqual([])
})

test('a leader change disconnects nobody, publishes no will and stores each publish once', async () => {
  const { mqtt, watcher, at } = await watched()
  const client = await mqtt.connect({ at, will: WILL })
  at.link = 'deaf'
  client.send(client.publishPacket('a', 'before'))
  await watcher.receive(1)
  for (const one of mqtt.holders) one.link = 'down'
  mqtt.sim.crash(new Prng(1))
  client.send(client.publishPacket('a', 'during'))
  await mqtt.run(12_000, 100)
  mqtt.sim = await SimBroker.start({ after: mqtt.sim })
  for (const one of mqtt.holders) one.link = 'up'
  await mqtt.run(12_000, 100)
  expect(client.kinds).toEqual(['puback', 'puback'])
  expect(watcher.payloads).toEqual(['before', 'during'])
  expect([client.isEnded, watcher.isEnded]).toEqual([false, false])
})

test.each([12_000, 18_000])(
  'a member that is cut off for %i ms closes its connections, and later takes new ones',
  async (ms) => {
    const { mqtt, watcher } = await watched()
    const permissions = counting()
    const at = mqtt.addHolder(permissions)
    const client = await mqtt.connect({ at, will: WILL })
    at.link = 'down'
    await mqtt.run(ms - 5_000, 100)
    const connecting = mqtt.open({ at })
    connecting.send(connecting.connectPacket())
    client.send(client.publishPacket('a', 'unanswered'))
    await mqtt.run(5_000, 100)
    at.link = 'up'
    expect(await client.ended()).toBe(0x89)
    expect(await connecting.next('connack')).toMatchObject({ reasonCode: 0x88 })
    await mqtt.run(10)
    expect([client.kinds, permissions.open]).toEqual([['disconnect'], 0])
    const next = await mqtt.connect({ at })
    await next.subscribe('a')
    await next.publish('a', 'again')
    expect([await next.receive(1), await watcher.receive(2)]).toEqual([['again'], ['gone', 'again']])
  },
)

test('a member that stops answers what it has read, records progress and refuses new connections', async () => {
  const { mqtt, watcher, at } = await watched()
  const client = await mqtt.connect({ ...persistent('c'), at })
  await client.subscribe('a')
  await watcher.publish('a', 'acknowledged')
  await client.receive(1)
  client.inbox.length = 0
  client.send(client.publishPacket('b', ''))
  await settle()
  await mqtt.sim.finish(at.holder.close(1_000))
  expect(client.inbox).toMatchObject([{ cmd: 'puback' }, { cmd: 'disconnect', reasonCode: 0x8b }])
  await mqtt.open({ at }).ended()
  const next = await mqtt.connect(persistent('c'))
  await mqtt.run(100)
  expect([next.messages, at.logger.phrases]).toEqual([[], []])
})

test('a member that stops without a leader gives up after its grace period', async () => {
  const { mqtt, at } = await watched()
  const client = await mqtt.connect({ at })
  at.link = 'down'
  client.send(client.publishPacket('a', ''))
  await mqtt.run(10)
  await mqtt.sim.finish(at.holder.close(500))
  expect([client.isEnded, at.holder.connectionCount]).toEqual([true, 0])
})

test('a member that stops at any step of a CONNECT leaves nothing behind', async () => {
  const mqtt = await SimMqtt.start()
  const { clock, broker } = mqtt.sim
  const pause = (): Promise<void> => new Promise((resolve) => clock.timer(10, resolve))
  for (let ms = 0; ms <= 120; ms += 10) {
    const permissions = counting(pause)
    const at = mqtt.addHolder(permissions, (store) => ({
      submit: (...call) => pause().then(() => store.submit(...call)),
      session: (...call) => pause().then(() => store.session(...call)),
    }))
    const client = mqtt.open({ at })
    client.send(client.connectPacket())
    await mqtt.run(ms)
    await mqtt.sim.finish(at.holder.close(1_000))
    await mqtt.run(50)
    expect([ms, client.isEnded, permissions.open, broker.machine.mqtt.sessions.size]).toEqual([
      ms,
      true,
      0,
      0,
    ])
  }
})
