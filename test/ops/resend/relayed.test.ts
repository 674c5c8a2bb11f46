/** Messages for MQTT devices in a cluster: broker group `b` stores them, and the home group `a` has their subscribers. */
import { expect, test } from 'vitest'
import { trimRelayed } from '../../../src/broker/mqtt/mqtt-maintenance.ts'
import { MqttWorld, PERSISTENT } from '../../frontends/mqtt/groups/mqtt-world.ts'
import { copyOf, linesAfter, SimCluster } from '../../support/simulated/sim-resend.ts'
import { SMALL } from './site.ts'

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
async function disaster(
  lost: readonly string[],
  { properties = {}, isShared = false, isReverted = false, isDeviceOlder = false, isTrimmed = false } = {},
) {
  const mqtt = await MqttWorld.withOptions({ peerLevels: { peers: () => [2], levelOf: () => 18 } }, 'a', 'b')
  const { world } = mqtt
  await world.record('a', 'b')
  if (isDeviceOlder) await visit(mqtt)
  await (await mqtt.connect('a', { ...PERSISTENT, clientId: 'older' })).disconnect()
  if (isShared) await mqtt.send('b', 'x', properties)
  const backups = { a: await world.backUp('a'), b: await world.backUp('b') }
  await visit(mqtt)
  for (const _ of isShared ? [] : [1, 2]) await mqtt.send('b', 'x', properties)
  await mqtt.run(3_000)
  const { machine, log } = world.at('b').sim.broker
  if (isTrimmed) await world.finish(trimRelayed({ view: machine, log }))
  const copies = { a: copyOf(world.at('a').sim), b: copyOf(world.at('b').sim) }
  for (const name of lost) {
    await world.restore(backups[name], isReverted && name === 'a' ? 'a-1' : undefined)
    mqtt.open(name)
  }
  await world.join(['a', 'b'])
  await mqtt.run(2_000)
  const cluster = new SimCluster({ a: world.at('a').sim, b: world.at('b').sim })
  const [a, b] = [(await cluster.export(copies.a)).lines, (await cluster.export(copies.b)).lines]
  const returned = {
    a: await linesAfter(copies.a, backups.a.lastIndex),
    b: await linesAfter(copies.b, backups.b.lastIndex),
  }
  return { mqtt, cluster, a, b, returned }
}

test.each([false, true])(
  'the subscribers that a restored home group may have lost are listed (shared: %s)',
  async (isShared) => {
    const { cluster, b, returned } = await disaster(['a', 'b'], {
      properties: isShared ? { TIMER_DELAY_MS: '60000' } : {},
      isShared,
    })
    for (const lines of [b, returned.b])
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
    const { mqtt, cluster, a } = await disaster(['a'], { properties })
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

const DISASTERS = [
  { lost: ['a'], isReverted: true, command: 'data export' },
  { lost: ['a', 'b'], isReverted: true, command: 'data export' },
  { lost: ['a'], isReverted: false, command: 'data export' },
  { lost: ['a'], isReverted: false, command: 'site return' },
]

test.each(DISASTERS)(
  'the file of the home group lists an absent device, and then serves it: %j',
  async ({ lost, command, ...options }) => {
    const { mqtt, cluster, returned, ...exported } = await disaster(lost, options)
    const { a, b } = command === 'site return' ? returned : exported
    if (lost.includes('b')) await cluster.resend(b)
    await mqtt.run(2_000)
    const { heldBack, unserved } = await cluster.resend(a)
    expect([heldBack, unserved[0]]).toMatchObject([2, { clientId: 'device', isAbsent: true }])
    expect(await visit(mqtt)).toEqual([])
    if (lost.includes('b')) await cluster.resend(b, SKIP)
    await cluster.resend(a, lost.includes('b') ? SKIP : {})
    expect(await visit(mqtt)).toEqual(['x', 'x'])
  },
)

test('site return and data export give a relayed message one origin', async () => {
  const { mqtt, cluster, a, returned } = await disaster(['a'])
  await visit(mqtt)
  expect(await cluster.resend([...returned.a, ...a])).toMatchObject({ sent: 2, present: 2 })
})

test('site return brings an older subscription the messages that their source has trimmed', async () => {
  const { mqtt, cluster, returned } = await disaster(['a'], { isDeviceOlder: true, isTrimmed: true })
  expect(await visit(mqtt)).toEqual([])
  expect(await cluster.resend(returned.a)).toMatchObject({ sent: 2, unserved: [] })
  expect(await visit(mqtt)).toEqual(['x', 'x'])
})

test('site return has the relayed messages also after retention has passed the fork', async () => {
  const mqtt = await MqttWorld.withOptions(SMALL, 'a', 'b')
  await mqtt.world.record('a', 'b')
  const { sim } = mqtt.world.at('a')
  const fork = sim.log.lastIndex
  await visit(mqtt)
  await sim.finish(sim.admin.createTopic('filler', 0, 1))
  for (let n = 0; n < 30; n++) await sim.send('filler', [`${n}`.padEnd(16_000)])
  for (const group of ['a', 'b']) await mqtt.send(group, group)
  await mqtt.run(1_000)
  await sim.run(25_000, 500)
  expect(sim.log.base.index).toBeGreaterThan(fork)
  const lines = (await linesAfter(copyOf(sim), fork)).map((line) => JSON.parse(line))
  expect(
    lines.flatMap(({ topic, preview, relayed }) => (topic === 'orders' ? [[preview, relayed]] : [])),
  ).toEqual([
    ['a', undefined],
    ['b', true],
  ])
})
