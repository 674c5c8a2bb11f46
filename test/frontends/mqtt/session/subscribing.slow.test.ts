import { expect, test } from 'vitest'
import { BrokerError } from '../../../../src/base/errors.ts'
import { ALLOW_ALL, persistent, SimMqtt } from '../../../support/simulated/sim-mqtt.ts'

async function started() {
  const mqtt = await SimMqtt.start()
  return { mqtt, publisher: await mqtt.connect() }
}

const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => String(at))

test('filters match as the standard says', async () => {
  const { mqtt, publisher } = await started()
  const names = ['a', 'a/', 'a/b', 'a/b/c', '/a', 'A', '$x/b']
  const expected = {
    'a/#': ['a', 'a/', 'a/b', 'a/b/c'],
    'a/+': ['a/', 'a/b'],
    '+/+': ['a/', 'a/b', '/a'],
    '#': names.slice(0, -1),
    '$x/#': ['$x/b'],
  }
  const clients = []
  for (const filter of Object.keys(expected)) {
    clients.push(await mqtt.connect())
    await clients.at(-1)?.subscribe(filter)
  }
  for (const name of names) await publisher.publish(name, name)
  await mqtt.run(100)
  expect(clients.map(({ payloads }) => payloads)).toEqual(Object.values(expected))
})

test.each([
  [4, [0x80, 2, 0x80, 1]],
  [5, [0x8f, 2, 0x87, 1]],
] as const)('each filter has its own outcome (level %i)', async (version, granted) => {
  const mqtt = await SimMqtt.start()
  const subscribeFault = (text: string) =>
    text === 'denied' ? ({ reason: 'notAuthorized', text: 'no' } as const) : undefined
  mqtt.addHolder({ authenticate: async () => ({ ...ALLOW_ALL, subscribeFault }) })
  const client = await mqtt.connect({ version })
  const subscriptions = ['a/#/b', 'a', 'denied', '$share/s/a'].map((topic) => ({ topic, qos: 2 as const }))
  client.send({ cmd: 'subscribe', messageId: 1, subscriptions })
  expect((await client.next('suback')).granted).toEqual(granted)
})

test('nothing follows an UNSUBSCRIBE, even one in the same read as its SUBSCRIBE', async () => {
  const { mqtt, publisher } = await started()
  const client = await mqtt.connect()
  for (const filter of ['a', 'kept']) await client.subscribe(filter)
  expect([await client.unsubscribe('a'), await client.unsubscribe('a')]).toEqual([0, 0x11])
  await publisher.subscribe('b')
  client.send(
    { cmd: 'subscribe', messageId: 8, subscriptions: [{ topic: 'b', qos: 1 }] },
    { cmd: 'unsubscribe', messageId: 9, unsubscriptions: ['b'] },
  )
  await client.next('unsuback')
  for (const name of ['a', 'b', 'kept']) await publisher.publish(name, name)
  expect(await client.receive(1)).toEqual(['kept'])
})

test('the messages of several subscriptions arrive in the order of the log, also from a backlog', async () => {
  const { mqtt, publisher } = await started()
  const live = await mqtt.connect({ at: mqtt.addHolder() })
  const away = await mqtt.connect(persistent('away'))
  for (const client of [live, away])
    for (const filter of ['0', '1', '2']) await client.subscribe(filter, { qos: 2 })
  await away.disconnect()
  const payloads = numbers(500)
  publisher.send(
    ...payloads.map((payload, at) =>
      publisher.publishPacket(String(((at * at) % 7) % 3), payload, { qos: at % 5 === 0 ? 2 : 1 }),
    ),
  )
  expect(await live.receive(500)).toEqual(payloads)
  expect(await (await mqtt.connect(persistent('away'))).receive(500)).toEqual(payloads)
})

test("another client's SUBSCRIBE does not let one feed overtake another", async () => {
  const { mqtt, publisher } = await started()
  let isLate = false
  const at = mqtt.addHolder({}, (store) => ({
    changes: async (request, signal) => {
      const changes = await store.changes(request, signal)
      if (isLate) await mqtt.sim.clock.sleep(500, signal)
      return changes
    },
  }))
  const client = await mqtt.connect({ at })
  for (const filter of ['a', 'b']) await client.subscribe(filter)
  isLate = true
  for (const name of ['a', 'b']) await publisher.publish(name, name)
  await (await mqtt.connect({ at })).subscribe('b')
  expect(await client.receive(2)).toEqual(['a', 'b'])
})

test('a read from a member that lags, or one that fails, skips no message', async () => {
  const { mqtt, publisher } = await started()
  let reads = 0
  const at = mqtt.addHolder({}, (store) => ({
    read: async (request, signal) => {
      if (++reads === 2) throw new BrokerError('NO_LEADER', 'not connected')
      return reads === 1
        ? { start: request.offset, messages: [], end: request.offset }
        : store.read(request, signal)
    },
  }))
  const client = await mqtt.connect({ at })
  await client.subscribe('a')
  await publisher.publish('a', 'kept')
  expect(await client.receive(1)).toEqual(['kept'])
  expect(at.logger.phrases).toEqual(['MQTT messages could not be read'])
})

test('a member that has missed changes reads its sessions again', async () => {
  const { mqtt, publisher } = await started()
  const at = mqtt.addHolder({}, (store) => ({
    changes: async (request, signal) => ({
      ...(await store.changes(request, signal)),
      isComplete: false,
      feeds: [],
      evicted: [],
    }),
  }))
  const client = await mqtt.connect({ at, clientId: 'c' })
  await client.subscribe('a')
  await publisher.publish('a', 'found')
  expect(await client.receive(1)).toEqual(['found'])
  await mqtt.connect({ clientId: 'c' })
  expect(await client.ended()).toBe(0x8e)
})

test('overlapping subscriptions each get a copy with their identifier', async () => {
  const { mqtt, publisher } = await started()
  const client = await mqtt.connect()
  await client.subscribe('a/#', { properties: { subscriptionIdentifier: 268_435_455 } })
  await client.subscribe('a/+', { qos: 0, properties: { subscriptionIdentifier: 2 } })
  await publisher.publish('a/b', '')
  await client.receive(2)
  expect(client.messages.map(({ qos, properties }) => [qos, properties?.subscriptionIdentifier])).toEqual([
    [1, 268_435_455],
    [0, 2],
  ])
})

test('No Local compares client ids, and is a protocol error on a share', async () => {
  const { mqtt, publisher } = await started()
  const client = await mqtt.connect()
  await client.subscribe('a', { nl: true })
  await client.publish('a', 'own')
  await publisher.publish('a', 'other')
  expect(await client.receive(1)).toEqual(['other'])
  client.send({ cmd: 'subscribe', messageId: 9, subscriptions: [{ topic: '$share/s/a', qos: 1, nl: true }] })
  expect(await client.ended()).toBe(0x82)
})

test('retained messages follow the SUBACK with their flag, and live ones have it only on request', async () => {
  const { mqtt, publisher } = await started()
  for (const [name, payload] of [
    ['r/a', 'old'],
    ['r/b', 'b'],
    ['r/a', 'a'],
    ['r/c', 'c'],
    ['r/c', ''],
  ] as const)
    await publisher.publish(name, payload, { retain: true })
  const [plain, asPublished] = [await mqtt.connect({ version: 4 }), await mqtt.connect()]
  plain.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'r/+', qos: 1 }] })
  await asPublished.subscribe('r/+', { rap: true, rh: 2 })
  await publisher.publish('r/a', '', { retain: true })
  await mqtt.run(100)
  expect(plain.kinds[0]).toBe('suback')
  expect(plain.messages.map(({ payload, retain }) => [String(payload), retain])).toEqual([
    ['b', true],
    ['a', true],
    ['', false],
  ])
  expect(asPublished.messages).toMatchObject([{ retain: true }])
})

test.each([
  [0, 2],
  [1, 1],
  [2, 0],
])('with Retain Handling %i, two SUBSCRIBEs get %i retained messages', async (rh, count) => {
  const { mqtt, publisher } = await started()
  await publisher.publish('a', 'a', { retain: true })
  for (const qos of [0, 1] as const) {
    await publisher.subscribe('a', { rh, qos })
    await mqtt.run(50)
  }
  expect(publisher.messages).toHaveLength(count)
})

test('retained messages are paced by the window, and a successor sends the rest', async () => {
  const { mqtt, publisher } = await started()
  for (const name of numbers(20)) await publisher.publish(name, name, { retain: true })
  const first = await mqtt.connect(persistent('c', { receiveMaximum: 3 }))
  first.acknowledges = false
  await first.subscribe('+')
  await mqtt.run(100)
  expect(first.payloads).toEqual(numbers(3))
  first.drop()
  expect(await (await mqtt.connect(persistent('c'))).receive(20)).toEqual(numbers(20))
})

test('a slot of the Receive Maximum is free at PUBCOMP, or at a PUBREC with an error', async () => {
  const { mqtt, publisher } = await started()
  const client = await mqtt.connect(persistent('c', { receiveMaximum: 1 }))
  client.acknowledges = false
  await client.subscribe('a', { qos: 2 })
  for (const payload of numbers(3)) await publisher.publish('a', payload, { qos: 2 })
  const { messageId } = await client.next('publish')
  client.send({ cmd: 'puback', messageId }, { cmd: 'pubrec', messageId })
  await client.next('pubrel')
  await mqtt.run(100)
  expect(client.inbox).toEqual([])
  client.send({ cmd: 'pubcomp', messageId })
  client.send({ cmd: 'pubrec', messageId: (await client.next('publish')).messageId, reasonCode: 0x80 })
  expect(await client.receive(3)).toEqual(numbers(3))
  expect(client.kinds).toEqual(['publish'])
})

test("a message beyond the client's Maximum Packet Size counts as delivered", async () => {
  const { mqtt, publisher } = await started()
  const client = await mqtt.connect(persistent('c', { maximumPacketSize: 64, receiveMaximum: 1 }))
  await client.subscribe('a', { qos: 2 })
  for (const qos of [0, 1, 2] as const) await publisher.publish('a', 'x'.repeat(64), { qos })
  await publisher.publish('a', 'small')
  expect(await client.receive(1)).toEqual(['small'])
  await client.disconnect()
  const next = await mqtt.connect(persistent('c'))
  await mqtt.run(100)
  expect(next.inbox).toEqual([])
})

test('a message expires, also a retained one, and loses the time that it has waited', async () => {
  const { mqtt, publisher } = await started()
  const away = await mqtt.connect(persistent('c'))
  await away.subscribe('+')
  await away.disconnect()
  for (const seconds of [2, 60])
    await publisher.publish(`n${seconds}`, 'x', {
      retain: true,
      properties: { messageExpiryInterval: seconds },
    })
  await mqtt.run(5_200, 100)
  const back = await mqtt.connect(persistent('c'))
  await back.subscribe('+')
  await mqtt.run(100)
  expect(back.messages.map(({ topic, properties }) => [topic, properties?.messageExpiryInterval])).toEqual([
    ['n60', 55],
    ['n60', 55],
  ])
})

test('a message with an expiry of 0 reaches only the subscribers that are connected', async () => {
  const { mqtt, publisher } = await started()
  const [present, away] = [await mqtt.connect(), await mqtt.connect(persistent('c'))]
  for (const client of [present, away]) await client.subscribe('a')
  await away.disconnect()
  await publisher.publish('a', 'now', { retain: true, properties: { messageExpiryInterval: 0 } })
  await mqtt.run(1_000, 100)
  const back = await mqtt.connect(persistent('c'))
  await back.subscribe('a')
  await mqtt.run(100)
  expect(present.messages).toMatchObject([{ properties: { messageExpiryInterval: 0 } }])
  expect(back.messages).toEqual([])
})

test('feeds that cannot be read do not delay the others', async () => {
  const { mqtt, publisher } = await started()
  let readable: number | undefined
  const at = mqtt.addHolder({}, (store) => ({
    read: async (request, signal) => {
      if (request.feed !== (readable ??= request.feed)) throw new BrokerError('NO_LEADER', 'unreadable')
      return store.read(request, signal)
    },
  }))
  const [healthy, failing] = [await mqtt.connect({ at }), await mqtt.connect({ at })]
  await healthy.subscribe('a')
  await publisher.publish('a', 'first')
  await healthy.receive(1)
  const names = numbers(200)
  failing.send({ cmd: 'subscribe', messageId: 1, subscriptions: names.map((topic) => ({ topic, qos: 1 })) })
  await failing.next('suback')
  publisher.send(...names.map((name) => publisher.publishPacket(name, '')))
  await mqtt.run(100)
  await publisher.publish('a', 'second')
  await mqtt.run(100)
  expect(healthy.payloads).toEqual(['first', 'second'])
})

test('the members of a share take turns across members, and get no retained message', async () => {
  const { mqtt, publisher } = await started()
  await publisher.publish('a', 'retained', { retain: true })
  const clients = [await mqtt.connect(), await mqtt.connect({ at: mqtt.addHolder(), version: 4 })]
  for (const [at, client] of clients.entries())
    await client.subscribe('$share/s/a', { qos: at === 0 ? 1 : 0 })
  for (const payload of numbers(4)) await publisher.publish('a', payload)
  await mqtt.run(100)
  expect(clients.map(({ payloads }) => payloads)).toEqual([
    ['0', '2'],
    ['1', '3'],
  ])
  publisher.send(...numbers(400).map((payload) => publisher.publishPacket('a', `burst ${payload}`)))
  await mqtt.until('all have arrived', () => clients.flatMap(({ payloads }) => payloads).length === 404)
  expect(new Set(clients.flatMap(({ payloads }) => payloads)).size).toBe(404)
})

test('a share does not pass on a message of QoS 0 that a lost member may have sent', async () => {
  const { mqtt, publisher } = await started()
  const at = mqtt.addHolder({}, (store) => ({
    submit: (batch, signal) =>
      batch.operations.some(({ type }) => type === 'progress')
        ? new Promise(() => undefined)
        : store.submit(batch, signal),
  }))
  const [lost, staying] = [await mqtt.connect({ at }), await mqtt.connect()]
  await lost.subscribe('$share/s/a')
  publisher.send(publisher.publishPacket('a', 'at most once', { qos: 0 }))
  await publisher.publish('a', 'at least once')
  expect(await lost.receive(2)).toEqual(['at most once', 'at least once'])
  await staying.subscribe('$share/s/a')
  await mqtt.run(12_000, 100)
  publisher.send(publisher.publishPacket('a', 'new', { qos: 0 }))
  await mqtt.run(100)
  expect(staying.payloads).toEqual(['at least once', 'new'])
})

test.each(['drop', 'unsubscribe'] as const)(
  'after a %s, another member of the share gets only what was unacknowledged',
  async (how) => {
    const { mqtt, publisher } = await started()
    const [leaving, staying] = [await mqtt.connect(), await mqtt.connect()]
    leaving.acknowledges = false
    await leaving.subscribe('$share/s/a')
    for (const payload of numbers(3)) await publisher.publish('a', payload)
    await leaving.receive(3)
    await staying.subscribe('$share/s/a')
    leaving.send({ cmd: 'puback', messageId: leaving.messages[1]?.messageId })
    if (how === 'drop') leaving.drop()
    else await leaving.unsubscribe('$share/s/a')
    await mqtt.run(200)
    expect(staying.payloads).toEqual(['0', '2'])
  },
)
