/** Messages for MQTT devices in a cluster: broker group `b` stores them, and the home group `a` has their subscribers. */
import { expect, test } from 'vitest'
import { MqttWorld, PERSISTENT } from '../../frontends/mqtt/groups/mqtt-world.ts'
import { copyOf, linesAfter, SimCluster } from '../../support/sim-resend.ts'

const DELAYED = { TIMER_DELAY_MS: '1000' }
const SKIP = { skipsAbsentReaders: true }

async function visit(mqtt: MqttWorld): Promise<string[]> {
  const device = await mqtt.connect('a', PERSISTENT)
  await device.subscribe('orders/#', { qos: 1 })
  await mqtt.run(2_000)
  await device.disconnect()
  await mqtt.run(100)
  return device.payloads
}

/** After the backups, a device subscribes, and `b` accepts two equal messages for it. Then the groups `lost` are restored. */
async function disaster(lost: readonly string[], properties = {}, isShared = false) {
  const mqtt = await MqttWorld.joined('a', 'b')
  const { world } = mqtt
  await (await mqtt.connect('a', { ...PERSISTENT, clientId: 'older' })).disconnect()
  if (isShared) await mqtt.send('b', 'x', properties)
  const backups = { a: await world.backUp('a'), b: await world.backUp('b') }
  await visit(mqtt)
  for (const _ of isShared ? [] : [1, 2]) await mqtt.send('b', 'x', properties)
  await mqtt.run(3_000)
  const copies = { a: copyOf(world.at('a').sim), b: copyOf(world.at('b').sim) }
  for (const name of lost) {
    await world.restore(backups[name])
    mqtt.open(name)
  }
  await world.join(['a', 'b'])
  await mqtt.run(2_000)
  const cluster = new SimCluster({ a: world.at('a').sim, b: world.at('b').sim })
  const [a, b] = [(await cluster.export(copies.a)).lines, (await cluster.export(copies.b)).lines]
  return { mqtt, cluster, a, b, returned: await linesAfter(copies.b, backups.b.lastIndex) }
}

test.each([false, true])(
  'the subscribers that a restored home group may have lost are listed (shared: %s)',
  async (isShared) => {
    const { cluster, b, returned } = await disaster(
      ['a', 'b'],
      isShared ? { TIMER_DELAY_MS: '60000' } : {},
      isShared,
    )
    for (const lines of [b, returned])
      expect(await cluster.resend(lines)).toMatchObject({
        sent: 0,
        unserved: [{ otherGroups: ['a-1'], isAbsent: true, count: isShared ? 1 : 2 }],
      })
  },
)

test('nothing is held back if the home group has lost nothing', async () => {
  const { cluster, b } = await disaster(['b'])
  expect(await cluster.resend(b)).toMatchObject({ sent: 2, unserved: [] })
})

test.each([{}, DELAYED])(
  'a device gets the messages %j that were relayed again before it returned',
  async (properties) => {
    const { mqtt, cluster, a } = await disaster(['a'], properties)
    expect(await cluster.resend(a)).toMatchObject({ heldBack: 2 })
    expect(await visit(mqtt)).toEqual([])
    for (const _ of [1, 2]) await cluster.resend(a)
    expect(await visit(mqtt)).toEqual(['x', 'x'])
  },
)

test.each(['in turn', 'concatenated'])(
  'the files of both groups, %s, deliver a message once',
  async (how) => {
    const { mqtt, cluster, a, b } = await disaster(['a', 'b'])
    await visit(mqtt)
    await cluster.resend(a)
    await cluster.resend(how === 'in turn' ? b : [...a, ...b], SKIP)
    expect(await cluster.resend(a)).toMatchObject({ sent: 0, present: 2, unserved: [] })
    expect(await visit(mqtt)).toEqual(['x', 'x'])
  },
)

test('the file of the home group alone brings the relayed messages', async () => {
  const { mqtt, cluster, a } = await disaster(['a', 'b'])
  await visit(mqtt)
  for (const line of a) await cluster.resend([line], SKIP)
  expect(await visit(mqtt)).toEqual(['x', 'x'])
})
