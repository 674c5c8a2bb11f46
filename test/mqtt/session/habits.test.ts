/** What programs that were written for Mosquitto rely on. */
import { generate } from 'mqtt-packet'
import { expect, test } from 'vitest'
import { ALLOW_ALL, persistent, SimMqtt } from '../../support/sim-mqtt.ts'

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
