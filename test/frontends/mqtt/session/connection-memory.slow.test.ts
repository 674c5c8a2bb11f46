import { generate } from 'mqtt-packet'
import { expect, test } from 'vitest'
import { MESSAGE_BODY_BYTES_MAX, RAISED_BODY_BYTES_MAX } from '../../../../src/base/limits.ts'
import { clientMemoryOf } from '../../../../src/core/holder/connection-memory.ts'
import { ByteBudget } from '../../../../src/rpc/limits/byte-budget.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'
import { SimMqtt } from '../../../support/simulated/sim-mqtt.ts'

const KIB = 1024

/** The publisher is on a member without a budget. */
async function budgeted(limitBytes: number) {
  const mqtt = await SimMqtt.start()
  const publisher = await mqtt.connect()
  const budget = new ByteBudget(limitBytes, mqtt.sim.clock, new QuietLogger())
  return { mqtt, publisher, budget, at: mqtt.addHolder({ memory: clientMemoryOf(budget) }) }
}

const large = (bytes: number): Buffer =>
  generate(
    {
      cmd: 'publish',
      topic: 'a',
      payload: Buffer.alloc(bytes),
      qos: 1,
      messageId: 1,
      dup: false,
      retain: false,
    },
    { protocolVersion: 5 },
  )

test('a slow subscriber holds one write, delays nobody and later gets everything', async () => {
  const { mqtt, publisher, budget, at } = await budgeted(1024 * KIB)
  const [slow, quick] = [await mqtt.connect({ at }), await mqtt.connect({ at })]
  for (const client of [slow, quick]) await client.subscribe('a', { qos: 0 })
  slow.stall()
  const payloads = Array.from({ length: 200 }, (_, count) => String(count).padEnd(10 * KIB))
  publisher.send(...payloads.map((payload) => publisher.publishPacket('a', payload)))
  await quick.receive(200)
  expect(slow.unreadBytes).toBeLessThan(80 * KIB)
  expect(budget.usedBytes).toBeGreaterThanOrEqual(slow.unreadBytes)
  await mqtt.run(3_000, 100)
  slow.unstall()
  expect(await slow.receive(200)).toEqual(payloads)
  expect(budget.usedBytes).toBe(0)
})

test('a delivery waits for memory, which the eviction of a stalled subscriber frees', async () => {
  const { mqtt, publisher, budget, at } = await budgeted(512 * KIB)
  const [stalled, waiting] = [await mqtt.connect({ at }), await mqtt.connect({ at })]
  for (const client of [stalled, waiting]) await client.subscribe('a')
  stalled.stall()
  await publisher.publish('a', Buffer.alloc(300 * KIB))
  await mqtt.run(500)
  expect([stalled.isEnded, waiting.messages.length]).toEqual([false, 0])
  await waiting.receive(1)
  expect([stalled.isEnded, budget.usedBytes]).toEqual([true, 0])
})

test('a message that waits for memory is not trimmed from its queue', async () => {
  const { mqtt, publisher, budget, at } = await budgeted(512 * KIB)
  const client = await mqtt.connect({ at })
  await client.subscribe('a')
  publisher.send(...Array.from({ length: 200 }, () => publisher.publishPacket('a', '')))
  await client.receive(200)
  budget.overdraw(512 * KIB)
  await publisher.publish('a', 'waits')
  await mqtt.run(25_000, 100)
  budget.release(512 * KIB)
  await mqtt.run(1_500, 100)
  expect(client.payloads.slice(200)).toEqual(['waits'])
})

test.each([
  [MESSAGE_BODY_BYTES_MAX, 3],
  [RAISED_BODY_BYTES_MAX, 1],
])('with bodies of up to %i bytes, a small budget allows %i reads at once', async (bytes, reads) => {
  const { mqtt, publisher, budget } = await budgeted(64 * KIB * KIB)
  let [reading, readingMax] = [0, 0]
  const at = mqtt.addHolder({ memory: clientMemoryOf(budget), bodyBytesMax: () => bytes }, (store) => ({
    read: (...call) => {
      readingMax = Math.max(readingMax, ++reading)
      return store.read(...call).finally(() => reading--)
    },
  }))
  const client = await mqtt.connect({ at })
  const names = Array.from({ length: 40 }, (_, name) => String(name))
  for (const name of names) await client.subscribe(name)
  publisher.send(...names.map((name) => publisher.publishPacket(name, name)))
  expect([await client.receive(40), readingMax]).toEqual([names, reads])
})

test('a partial packet is charged in full once much has arrived, and is evicted once it has stalled', async () => {
  const { mqtt, budget, at } = await budgeted(512 * KIB)
  const [stalled, healthy] = [await mqtt.connect({ at }), await mqtt.connect({ at })]
  const packet = large(400 * KIB)
  stalled.sendBytes(packet.subarray(0, 60 * KIB))
  await mqtt.run(10)
  expect(budget.usedBytes).toBe(60 * KIB)
  stalled.sendBytes(packet.subarray(60 * KIB, 300 * KIB))
  await mqtt.run(10)
  expect(budget.usedBytes).toBe(packet.length)
  for (const part of [packet.subarray(0, 100 * KIB), packet.subarray(100 * KIB)]) healthy.sendBytes(part)
  expect(await healthy.next('puback')).toMatchObject({ reasonCode: 0 })
  expect([await stalled.ended(), budget.usedBytes]).toEqual([0x89, 0])
})

test('beside a subscriber that does not read, a publisher waits and an idle client stays', async () => {
  const { mqtt, publisher, budget, at } = await budgeted(512 * KIB)
  const [idle, stalled, healthy] = [
    await mqtt.connect({ at }),
    await mqtt.connect({ at }),
    await mqtt.connect({ at }),
  ]
  idle.send(
    ...[1, 2, 3].map((topicAlias) => idle.publishPacket('n'.repeat(KIB), '', { properties: { topicAlias } })),
  )
  await stalled.subscribe('feed')
  stalled.stall()
  await publisher.publish('feed', Buffer.alloc(400 * KIB))
  await mqtt.until('the memory is taken', () => budget.usedBytes > 400 * KIB)
  const packet = large(300 * KIB)
  for (const part of [packet.subarray(0, 200 * KIB), packet.subarray(200 * KIB)]) healthy.sendBytes(part)
  expect(await healthy.next('puback')).toMatchObject({ reasonCode: 0 })
  expect([idle.isEnded, stalled.isEnded]).toEqual([false, true])
})

test('a wait for memory is bounded', async () => {
  const { mqtt, budget, at } = await budgeted(256 * KIB)
  const client = await mqtt.connect({ at })
  client.sendBytes(large(400 * KIB).subarray(0, 300 * KIB))
  await mqtt.run(7_000, 100)
  expect([client.isEnded, budget.usedBytes]).toEqual([true, 0])
})

test('while nothing commits, publishers are paused at the limit and none is disconnected', async () => {
  const { mqtt, budget, at } = await budgeted(256 * KIB)
  const clients = [await mqtt.connect({ at }), await mqtt.connect({ at }), await mqtt.connect({ at })]
  at.link = 'down'
  for (const client of clients) for (let count = 0; count < 60; count++) client.sendBytes(large(10 * KIB))
  await mqtt.run(3_000, 100)
  expect(clients.map(({ isPaused }) => isPaused)).toEqual([true, true, true])
  expect(budget.usedBytes).toBeGreaterThan(256 * KIB)
  expect(budget.usedBytes).toBeLessThan(290 * KIB)
  at.link = 'up'
  await mqtt.until('all are acknowledged', () => clients.every(({ inbox }) => inbox.length === 60))
  expect(budget.usedBytes).toBe(0)
})

test('the requests of a member that has lost its lease are released', async () => {
  const { mqtt, budget, at } = await budgeted(256 * KIB)
  const client = await mqtt.connect({ at })
  at.link = 'down'
  client.sendBytes(Buffer.concat(Array.from({ length: 40 }, () => large(10 * KIB))))
  await mqtt.run(16_000, 100)
  expect([client.isEnded, budget.usedBytes]).toEqual([true, 0])
})

test('a client that does not read its answers is not read either', async () => {
  const { mqtt, budget, at } = await budgeted(1024 * KIB)
  const client = await mqtt.connect({ at })
  client.stall()
  for (let round = 0; round < 10; round++) {
    client.send(...Array.from({ length: 500 }, () => ({ cmd: 'pingreq' }) as const))
    await mqtt.run(10)
  }
  expect(client.isPaused).toBe(true)
  expect(client.unreadBytes).toBeLessThan(4 * KIB)
  client.unstall()
  await mqtt.until('all are answered', () => client.inbox.length === 5_000)
  expect(budget.usedBytes).toBe(0)
})

test('aliases are charged, and a client whose aliases do not fit is closed', async () => {
  const { mqtt, budget, at } = await budgeted(32 * KIB)
  const client = await mqtt.connect({ at })
  const alias = (topicAlias: number) =>
    client.publishPacket('n'.repeat(KIB), '', { properties: { topicAlias } })
  client.send(alias(1), alias(2), alias(3), alias(3))
  await mqtt.run(100)
  expect(budget.usedBytes).toBe(2 * KIB)
  client.send(...Array.from({ length: 32 }, (_, count) => alias(count + 1)))
  expect(await client.ended()).toBe(0x89)
  await mqtt.run(100)
  expect(budget.usedBytes).toBe(0)
})

test('the ids of the retained messages that a client is owed are charged until they are sent', async () => {
  const { mqtt, publisher, budget, at } = await budgeted(1024 * KIB)
  publisher.send(
    ...Array.from({ length: 800 }, (_, name) => publisher.publishPacket(String(name), 'x', { retain: true })),
  )
  await mqtt.until('all are stored', () => publisher.inbox.length === 800)
  const client = await mqtt.connect({ at, properties: { receiveMaximum: 32 } })
  client.acknowledges = false
  await client.subscribe('+')
  await client.receive(32)
  expect(budget.usedBytes).toBe(8 * (800 - 32) - 4 * KIB)
  client.acknowledges = true
  client.send(...client.messages.map(({ messageId }) => ({ cmd: 'puback', messageId }) as const))
  await client.receive(800)
  expect(budget.usedBytes).toBe(0)
})

test('the waiting deliveries of many stalled subscribers do not take all the memory that evictions free', async () => {
  const { mqtt, publisher, budget, at } = await budgeted(2048 * KIB)
  for (let count = 0; count < 60; count++) {
    const stalled = await mqtt.connect({ at })
    await stalled.subscribe('a')
    stalled.stall()
  }
  const other = await mqtt.connect({ at })
  await other.subscribe('b')
  await publisher.publish('a', Buffer.alloc(200 * KIB))
  await mqtt.run(1_500, 100)
  for (let count = 1; count <= 5; count++) {
    await publisher.publish('b', Buffer.alloc(200 * KIB))
    await mqtt.run(300)
    expect(other.messages.length).toBe(count)
  }
  expect(budget.evicted.total).toBeGreaterThan(0)
})
