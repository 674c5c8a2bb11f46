/** What programs that were written for Mosquitto rely on. */
import { generate } from 'mqtt-packet'
import { expect, test } from 'vitest'
import { decodePacket } from '../../../../src/frontends/mqtt/codec/decode.ts'
import { ProtocolFault } from '../../../../src/frontends/mqtt/codec/packets.ts'
import { ALLOW_ALL, persistent, SimMqtt } from '../../../support/simulated/sim-mqtt.ts'

const LEGACY = { protocolId: 'MQIsdp', protocolVersion: 3 } as const
const STATE = '$SYS/broker/connection/edge/state'

test.each([LEGACY, {}])(
  'a bridge gets RETAIN as published and no echo, and reports its state (%j)',
  async (protocol) => {
    const mqtt = await SimMqtt.start()
    const centre = await mqtt.connect()
    await centre.subscribe('$SYS/broker/connection/+/state')
    const will = { topic: STATE, payload: '0', qos: 1, retain: true } as const
    const bridge = await mqtt.connect({ version: 4, clientId: 'edge', bridgeMode: true, will, ...protocol })
    await bridge.subscribe('#')
    await bridge.publish(STATE, '1', { retain: true })
    await bridge.publish('a', 'up')
    await centre.publish('a', 'down', { retain: true })
    expect(await bridge.receive(1)).toEqual(['down'])
    expect(bridge.messages[0]?.retain).toBe(true)
    bridge.drop()
    expect(await centre.receive(2)).toEqual(['1', '0'])
  },
)

test('MQTT 3.1 may set DUP on SUBSCRIBE, and resumes without Session Present', async () => {
  const mqtt = await SimMqtt.start()
  const options = { ...persistent('old'), ...LEGACY }
  const first = await mqtt.connect({ version: 4, ...options })
  first.sendBytes(
    generate({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'a', qos: 1 }] }).fill(0x8a, 0, 1),
  )
  await first.next('suback')
  await first.disconnect()
  await (await mqtt.connect()).publish('a', 'kept')
  const second = mqtt.open({ version: 4 })
  expect(await second.connect(options)).toMatchObject({ returnCode: 0, sessionPresent: false })
  expect(await second.receive(1)).toEqual(['kept'])
})

test('a client without Clean Start is offered no aliases', async () => {
  const { properties } = await (await SimMqtt.start()).open().connect({ clientId: 'a', clean: false })
  expect(properties?.topicAliasMaximum).toBe(0)
})

test('statistics arrive as retained and then when they change, while subscribed and permitted', async () => {
  const mqtt = await SimMqtt.start()
  let isDenied = false
  const subscribeFault = () => (isDenied ? ({ reason: 'notAuthorized', text: '' } as const) : undefined)
  mqtt.addHolder({ authenticate: async () => ({ ...ALLOW_ALL, subscribeFault }) })
  const client = await mqtt.connect()
  const addClient = async (): Promise<void> => {
    await mqtt.connect()
    await mqtt.run(12_000, 200)
  }
  await client.subscribe('#')
  await client.subscribe('$SYS/+/clients/connected')
  await addClient()
  isDenied = true
  await addClient()
  await client.unsubscribe('$SYS/+/clients/connected')
  isDenied = false
  await addClient()
  expect(client.payloads).toEqual(['1', '2'])
  expect(client.messages.map(({ retain }) => retain)).toEqual([true, false])
})

test('the statistics count bytes, and a load decays over its window even without clients', async () => {
  const mqtt = await SimMqtt.start()
  const first = await mqtt.connect()
  await first.subscribe('a', { qos: 0 })
  for (const name of ['a', 'b']) await first.publish(name, 'x'.repeat(10_000))
  await mqtt.run(1_000, 200)
  first.send({ cmd: 'disconnect' })
  await mqtt.run(59_000, 500)
  const client = await mqtt.connect()
  await client.subscribe('$SYS/#')
  await mqtt.run(200, 200)
  const read = (name: string): number =>
    Number(client.messages.find(({ topic }) => topic === `$SYS/broker/${name}`)?.payload.toString())
  expect(read('bytes/received')).toBeCloseTo(20_000, -3)
  expect(read('bytes/sent')).toBeCloseTo(10_000, -3)
  expect(read('load/publish/received/1min')).toBeCloseTo(2 / Math.E, 1)
  expect(read('load/bytes/sent/5min')).toBeCloseTo(2_000 * Math.exp(-1 / 5), -2)
})

test.each([
  ['will QoS and RETAIN without a will', 0x28],
  ['a user name and a password that are absent', 0xc0],
])('only a CONNECT of MQTT 3.1 may flag %s', (_, flags) => {
  const decode = (protocol: object, flagsAt: number) => {
    const body = generate({ cmd: 'connect', clientId: 'a', ...protocol }).subarray(2)
    return decodePacket(0x10, body.fill(flags, flagsAt, flagsAt + 1), 4)
  }
  expect(decode(LEGACY, 9)).toMatchObject({ will: undefined, userName: undefined, password: undefined })
  expect(() => decode({}, 7)).toThrow(ProtocolFault)
})

test('a denied publish of QoS 0 is dropped, and its 3.1.1 device stays connected', async () => {
  const mqtt = await SimMqtt.start()
  const admit = (name: string) =>
    name === 'discovery' ? ({ reason: 'notAuthorized', text: '' } as const) : undefined
  mqtt.addHolder({ authenticate: async () => ({ ...ALLOW_ALL, admit }) })
  const plug = await mqtt.connect({ version: 4 })
  await plug.subscribe('#')
  plug.send(plug.publishPacket('discovery', 'denied', { qos: 0 }))
  await plug.publish('state', 'on')
  expect(await plug.receive(1)).toEqual(['on'])
})
