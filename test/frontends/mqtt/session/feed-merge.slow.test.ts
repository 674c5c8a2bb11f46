/** Sessions with many subscriptions, or with overlapping ones. */
import { expect, test } from 'vitest'
import type { MqttClient } from '../../../support/clients/mqtt-client.ts'
import { persistent, SimMqtt } from '../../../support/simulated/sim-mqtt.ts'

async function started() {
  const mqtt = await SimMqtt.start()
  return { mqtt, publisher: await mqtt.connect() }
}

const numbers = (count: number): string[] => Array.from({ length: count }, (_, at) => String(at))

async function subscribeAll(client: MqttClient, names: readonly string[]): Promise<void> {
  client.send({ cmd: 'subscribe', messageId: 1, subscriptions: names.map((topic) => ({ topic, qos: 1 })) })
  expect((await client.next('suback')).granted).toEqual(names.map(() => 1))
}

test('a hub subscribes in one packet, and gets all retained messages and its whole backlog in order', async () => {
  const { mqtt, publisher } = await started()
  const names = numbers(1_100)
  const publishAll = async (all: readonly string[], retain: boolean): Promise<void> => {
    publisher.send(...all.map((name) => publisher.publishPacket(name, name, { retain })))
    await publisher.publish('end', '', { qos: 2 })
  }
  let sessionReads = 0
  const at = mqtt.addHolder({}, (store) => ({
    session: (...call) => {
      sessionReads++
      return store.session(...call)
    },
  }))
  await publishAll(names, true)
  const hub = await mqtt.connect({ at, ...persistent('hub') })
  await subscribeAll(hub, names)
  await hub.subscribe('end', { qos: 0 })
  expect(await hub.receive(names.length)).toEqual(names)
  expect(sessionReads).toBe(1)
  await hub.disconnect()
  const backlog = [...names.toReversed(), ...numbers(50)]
  await publishAll(backlog, false)
  const back = await mqtt.connect(persistent('hub'))
  await publisher.publish('end', 'live')
  expect(await back.receive(backlog.length + 1)).toEqual([...backlog, 'live'])
  await mqtt.connect({ clientId: 'hub' })
  await mqtt.until('the old session is deleted', () => mqtt.sim.broker.machine.mqtt.filters.size === 0)
})

test('a packet behind a long SUBSCRIBE waits for all its filters', async () => {
  const { publisher: client } = await started()
  const subscribed = subscribeAll(client, numbers(600))
  client.send(client.publishPacket('599', 'behind'))
  await subscribed
  expect(await client.receive(1)).toEqual(['behind'])
})

test.each([true, false])(
  'a message that precedes the result of its SUBSCRIBE arrives (changes complete: %s)',
  async (isComplete) => {
    const { mqtt, publisher } = await started()
    const at = mqtt.addHolder({}, (store) => ({
      submit: async (batch, signal) => {
        const submitted = await store.submit(batch, signal)
        if (batch.operations.some(({ type }) => type === 'subscribe')) {
          publisher.send(publisher.publishPacket('a', 'early'))
          await mqtt.sim.clock.sleep(600, signal)
        }
        return submitted
      },
      changes: async (...call) => {
        const changes = await store.changes(...call)
        return isComplete || changes.feeds.length === 0 ? changes : { ...changes, isComplete, feeds: [] }
      },
    }))
    const client = await mqtt.connect({ at })
    await client.subscribe('a')
    expect(await client.receive(1)).toEqual(['early'])
  },
)

test('a steady stream over many feeds does not postpone deliveries', async () => {
  const { mqtt, publisher } = await started()
  const at = mqtt.addHolder({}, (store) => ({
    read: async (request, signal) => {
      await mqtt.sim.clock.sleep(50, signal)
      return store.read(request, signal)
    },
  }))
  const hub = await mqtt.connect({ at })
  await subscribeAll(hub, numbers(40))
  for (const name of numbers(40)) {
    publisher.send(publisher.publishPacket(name, name))
    await mqtt.run(20)
  }
  expect(hub.payloads.slice(0, 20)).toEqual(numbers(20))
})

test.each([4, 5] as const)(
  'overlapping filters get one copy at their highest QoS (level %i)',
  async (version) => {
    const { mqtt, publisher } = await started()
    const options = { version, ...persistent('c') }
    const client = await mqtt.connect(options)
    for (const [filter, qos] of [
      ['a/b', 0],
      ['a/+', 2],
      ['#', 1],
    ] as const)
      await client.subscribe(filter, { qos })
    for (const name of ['a/b', 'b']) await publisher.publish(name, name, { qos: 2 })
    await mqtt.run(100)
    expect(client.messages).toMatchObject([
      { topic: 'a/b', qos: 2 },
      { topic: 'b', qos: 1 },
    ])
    await client.disconnect()
    for (const name of ['a/b', 'b']) await publisher.publish(name, name)
    expect(await (await mqtt.connect(options)).receive(2)).toEqual(['a/b', 'b'])
  },
)

test('neither No Local nor a share takes the copy of an overlapping filter', async () => {
  const { mqtt, publisher: client } = await started()
  await client.subscribe('a', { nl: true })
  await client.subscribe('+', { qos: 0 })
  await client.subscribe('$share/s/a')
  await client.publish('a', 'own')
  await mqtt.run(100)
  expect(client.messages.map(({ qos }) => qos)).toEqual([0, 1])
})

test('an unacknowledged copy outlasts the UNSUBSCRIBE of one overlapping filter', async () => {
  const { mqtt, publisher } = await started()
  const client = await mqtt.connect(persistent('c'))
  client.acknowledges = false
  for (const filter of ['a', '+']) await client.subscribe(filter)
  await publisher.publish('a', 'owed')
  await client.receive(1)
  await client.unsubscribe('a')
  client.drop()
  expect(await (await mqtt.connect(persistent('c'))).receive(1)).toEqual(['owed'])
})
