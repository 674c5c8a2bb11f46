import { expect, test, vi } from 'vitest'
import { ALLOW_ALL, persistent, SimMqtt } from '../../../support/simulated/sim-mqtt.ts'

test.each([4, 5] as const)(
  'a message is delivered at the lower QoS, through two members (level %i)',
  async (version) => {
    const mqtt = await SimMqtt.start()
    const publisher = await mqtt.connect({ version })
    const at = mqtt.addHolder()
    const subscribers = []
    for (const qos of [0, 1, 2] as const) {
      const subscriber = await mqtt.connect({ version, at })
      expect(await subscriber.subscribe('a/+', { qos })).toBe(qos)
      subscribers.push(subscriber)
    }
    for (const qos of [0, 1, 2] as const) expect(await publisher.publish('a/b', `m${qos}`, { qos })).toBe(0)
    for (const subscriber of subscribers) expect(await subscriber.receive(3)).toEqual(['m0', 'm1', 'm2'])
    expect(subscribers.map(({ messages }) => messages.map(({ qos }) => qos).join(''))).toEqual([
      '000',
      '011',
      '012',
    ])
  },
)

const DENIED = { reason: 'notAuthorized', text: 'not allowed' } as const
const denying = {
  authenticate: async () => ({
    ...ALLOW_ALL,
    admit: (name: string) => (name === 'denied' ? DENIED : undefined),
  }),
}

/** A broker with a subscriber of every name. */
async function watched() {
  const mqtt = await SimMqtt.start()
  const watcher = await mqtt.connect()
  await watcher.subscribe('#', { qos: 2 })
  return { mqtt, watcher }
}

test('a repeated PUBLISH of QoS 2 is stored once within a connection, whatever its DUP flag says, until its id is released', async () => {
  const { mqtt, watcher } = await watched()
  const client = await mqtt.connect(persistent('c'))
  const packet = client.publishPacket('a', 'first', { qos: 2, messageId: 7 })
  client.send(packet, packet)
  await client.next('pubrec')
  await client.next('pubrec')
  expect(await client.publish('a', 'first', { qos: 2, messageId: 7, dup: true })).toBe(0)
  expect(await client.publish('a', 'second', { qos: 2, messageId: 7 })).toBe(0)
  expect(await watcher.receive(2)).toEqual(['first', 'second'])
  expect(mqtt.sim.broker.repeats.counts.mqtt).toBe(2)
})

test('a packet id of an earlier connection drops only an equal PUBLISH with DUP', async () => {
  const { mqtt, watcher } = await watched()
  const original = { qos: 2, properties: { messageExpiryInterval: 60 } } as const
  const later = [
    ['a', '0', { dup: true, properties: { messageExpiryInterval: 50 } }],
    ['a', '1', { dup: false }],
    ['a', 'other', { dup: true }],
    ['b', '3', { dup: true }],
    ['a', '4', { dup: true, retain: true }],
    ['a', '5', { dup: true, properties: { messageExpiryInterval: 60, contentType: 'x' } }],
  ] as const
  const before = await mqtt.connect(persistent('c'))
  before.send(
    ...later.map((_, at) => before.publishPacket('a', String(at), { ...original, messageId: at + 1 })),
  )
  await watcher.receive(later.length)
  before.drop()
  const after = await mqtt.connect(persistent('c'))
  for (const [at, [name, payload, changes]] of later.entries())
    expect(await after.publish(name, payload, { ...original, ...changes, messageId: at + 1 })).toBe(0)
  await mqtt.run(100)
  expect(watcher.payloads.slice(later.length)).toEqual(['1', 'other', '3', '4', '5'])
  expect([mqtt.sim.broker.repeats.counts.mqtt, mqtt.sim.broker.machine.mqtt.receipts]).toEqual([1, 0])
})

test('for a receipt from level 14, which has no fingerprint, DUP decides', async () => {
  const mqtt = await SimMqtt.start()
  const before = await mqtt.connect(persistent('c'))
  before.send(...[1, 2].map((messageId) => before.publishPacket('a', 'old', { qos: 2, messageId })))
  await mqtt.until('both are stored', () => mqtt.sim.broker.machine.mqtt.receipts === 2)
  before.drop()
  const store = mqtt.sim.broker.mqtt
  const session = store.session.bind(store)
  vi.spyOn(store, 'session').mockImplementation(async (...call) => {
    const stored = await session(...call)
    return stored && { ...stored, receipts: stored.receipts.map(({ packetId }) => ({ packetId })) }
  })
  const after = await mqtt.connect(persistent('c'))
  await after.subscribe('a')
  await after.publish('a', 'old', { qos: 2, messageId: 1, dup: true })
  await after.publish('a', 'new', { qos: 2, messageId: 2 })
  expect(await after.receive(1)).toEqual(['new'])
})

test.each([persistent('c'), {}])(
  'a PUBREL in the same read as its PUBLISH releases the id (%j)',
  async (options) => {
    const { mqtt, watcher } = await watched()
    const client = await mqtt.connect(options)
    const exchange = (payload: string) => [
      client.publishPacket('a', payload, { qos: 2, messageId: 7 }),
      { cmd: 'pubrel', messageId: 7 } as const,
    ]
    client.send(...exchange('one'), ...exchange('two'))
    await mqtt.run(200)
    expect(client.inbox).toMatchObject(
      ['pubrec', 'pubcomp', 'pubrec', 'pubcomp'].map((cmd) => ({ cmd, reasonCode: 0 })),
    )
    expect(watcher.payloads).toEqual(['one', 'two'])
  },
)

test('a PUBREL with an unknown id gets a PUBCOMP that says so', async () => {
  const client = await (await SimMqtt.start()).connect()
  client.send({ cmd: 'pubrel', messageId: 9 })
  expect(await client.next('pubcomp')).toMatchObject({ messageId: 9, reasonCode: 0x92 })
})

test('a PUBLISH of QoS 2 whose member died before the PUBREC is stored once', async () => {
  const { mqtt, watcher } = await watched()
  const at = mqtt.addHolder()
  const first = await mqtt.connect({ ...persistent('c'), at })
  at.link = 'deaf'
  first.send(first.publishPacket('a', 'once', { qos: 2, messageId: 7 }))
  await watcher.receive(1)
  at.link = 'down'
  const second = await mqtt.connect(persistent('c'))
  expect(await second.publish('a', 'once', { qos: 2, messageId: 7, dup: true })).toBe(0)
  await second.publish('a', 'next', { qos: 2, messageId: 7 })
  expect(await watcher.receive(2)).toEqual(['once', 'next'])
  expect(first.inbox).toEqual([])
})

test('in 5.0 a refusal is answered in its turn, and frees its packet id', async () => {
  const { mqtt, watcher } = await watched()
  const client = await mqtt.connect({ at: mqtt.addHolder(denying) })
  client.send(...['a', 'denied', '$SYS/x', 'b'].map((name) => client.publishPacket(name, name)))
  await mqtt.run(200)
  expect(client.inbox.splice(0)).toMatchObject([0, 0x87, 0x90, 0].map((reasonCode) => ({ reasonCode })))
  expect(await client.publish('denied', '', { qos: 2, messageId: 7 })).toBe(0x87)
  expect(await client.publish('c', 'c', { qos: 2, messageId: 7 })).toBe(0)
  expect(await watcher.receive(3)).toEqual(['a', 'b', 'c'])
})

test('in 3.1.1 a refusal closes after the earlier answers, and nothing behind it is stored', async () => {
  const { mqtt, watcher } = await watched()
  const client = await mqtt.connect({ version: 4, at: mqtt.addHolder(denying) })
  client.send(...['a', 'denied', 'b'].map((name) => client.publishPacket(name, name)))
  await client.ended()
  await mqtt.run(200)
  expect(client.inbox).toMatchObject([{ cmd: 'puback', messageId: 1 }])
  expect(watcher.payloads).toEqual(['a'])
})

test('in 3.1.1 a refusal by the log drops the publishes that wait for the next batch', async () => {
  const { mqtt, watcher } = await watched()
  const at = mqtt.addHolder({}, (store) => ({
    submit: (batch, signal) => {
      const operations = batch.operations.map((one) =>
        one.type === 'publish' && one.message.name === 'full'
          ? ({ type: 'refused', refusal: 'diskFull' } as const)
          : one,
      )
      return store.submit({ ...batch, operations }, signal)
    },
  }))
  const client = await mqtt.connect({ version: 4, at })
  at.link = 'down'
  for (const name of ['full', 'later']) {
    client.send(client.publishPacket(name, name))
    await mqtt.run(20)
  }
  at.link = 'up'
  await client.ended()
  await mqtt.run(200)
  expect([client.inbox, watcher.payloads]).toEqual([[], []])
})

test.each([
  [4, 1, ['before', 'of another client']],
  [5, 0, ['before', 'of another client']],
  [5, 1, ['before', 'behind', 'further behind', 'of another client']],
] as const)(
  'a publish behind a refusal that closes the connection is not stored (level %i, QoS %i)',
  async (version, qos, stored) => {
    const { mqtt, watcher } = await watched()
    const at = mqtt.addHolder({}, (store) => ({
      submit: (batch, signal) => {
        const operations = batch.operations.map((one) =>
          one.type === 'publish' && one.message.isRetained
            ? ({ type: 'refused', refusal: 'retentionLimit' } as const)
            : one,
        )
        return store.submit({ ...batch, operations }, signal)
      },
    }))
    const [client, other] = [await mqtt.connect({ version, at }), await mqtt.connect({ version, at })]
    client.send(
      client.publishPacket('a', 'before'),
      client.publishPacket('a', 'refused', { qos, retain: true }),
      client.publishPacket('a', 'behind'),
      client.publishPacket('a', 'further behind'),
    )
    await other.publish('a', 'of another client')
    expect(await watcher.receive(stored.length)).toEqual(stored)
  },
)

test('a burst of QoS 1 is slowed down and keeps its order', async () => {
  const { mqtt, watcher } = await watched()
  const client = await mqtt.connect()
  const payloads = Array.from({ length: 1_200 }, (_, at) => String(at))
  client.send(...payloads.map((payload) => client.publishPacket('a', payload)))
  expect(await watcher.receive(payloads.length)).toEqual(payloads)
  expect(client.inbox.map(({ messageId }) => messageId)).toEqual(payloads.map((_, at) => at + 1))
})

test('a burst of QoS 2 arrives once and in order', async () => {
  const { mqtt, watcher } = await watched()
  const client = await mqtt.connect()
  const payloads = Array.from({ length: 600 }, (_, at) => String(at))
  client.send(...payloads.map((payload) => client.publishPacket('a', payload, { qos: 2 })))
  expect(await watcher.receive(payloads.length)).toEqual(payloads)
  expect(client.kinds).toEqual(payloads.map(() => 'pubrec'))
})

test('more unreleased publishes of QoS 2 than the Receive Maximum end the connection', async () => {
  const client = await (await SimMqtt.start()).connect()
  client.send(...Array.from({ length: 2_049 }, () => client.publishPacket('a', '', { qos: 2 })))
  expect(await client.ended()).toBe(0x93)
  expect(client.kinds.filter((kind) => kind === 'pubrec')).toHaveLength(2_048)
})

test('an alias stands for its latest name, and an invalid one ends the connection', async () => {
  const { mqtt, watcher } = await watched()
  const client = await mqtt.connect()
  for (const name of ['a', '', 'b', '']) await client.publish(name, '', { properties: { topicAlias: 32 } })
  await watcher.receive(4)
  expect(watcher.messages.map(({ topic, properties }) => [topic, properties])).toEqual(
    ['a', 'a', 'b', 'b'].map((name) => [name, undefined]),
  )
  for (const [name, topicAlias, code] of [
    ['a', 33, 0x94],
    ['a', 0, 0x94],
    ['', 32, 0x82],
    ['a/+', 1, 0x90],
  ] as const) {
    const other = await mqtt.connect()
    other.send(other.publishPacket(name, '', { properties: { topicAlias } }))
    expect(await other.ended()).toBe(code)
  }
})

test('the properties of a publish reach subscribers, and its DUP flag does not', async () => {
  const { mqtt, watcher } = await watched()
  const old = await mqtt.connect({ version: 4 })
  await old.subscribe('a')
  const properties = {
    payloadFormatIndicator: true,
    contentType: 'text/plain',
    responseTopic: 'reply',
    correlationData: Buffer.of(0, 255),
    userProperties: { b: ['2', '1'], a: 'é' },
  }
  await (await mqtt.connect()).publish('a', 'text', { properties, dup: true })
  await watcher.receive(1)
  expect(watcher.messages).toMatchObject([{ dup: false, properties }])
  expect(await old.receive(1)).toEqual(['text'])
})

test('a client that has closed its side still gets its answers, and its publishes are counted', async () => {
  const mqtt = await SimMqtt.start()
  const at = mqtt.addHolder()
  const client = await mqtt.connect()
  client.send(client.publishPacket('a', '', { qos: 0 }), client.publishPacket('a', ''))
  client.drop()
  await client.ended()
  expect(client.kinds).toEqual(['puback'])
  expect(at.holder.counters.published).toBe(2)
})
