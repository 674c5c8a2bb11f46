/** A failover and a restore both return a group to an earlier state under a new cluster id, so a backup stands for a standby. */
import { expect, test } from 'vitest'
import { loadMachine } from '../../../src/broker/load-machine.ts'
import { relayBacklog } from '../../../src/broker/machine/mqtt/addressed-sends.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import type { Backup } from '../../cluster/growth/world.ts'
import { MqttWorld, PERSISTENT } from '../../frontends/mqtt/groups/mqtt-world.ts'

/** `a` is the home group, and has the session of an offline device. */
async function withOfflineDevice(...names: readonly string[]): Promise<MqttWorld> {
  const mqtt = await MqttWorld.joined(...names)
  const device = await mqtt.connect('a', PERSISTENT)
  await device.subscribe('orders/#', { qos: 1 })
  await device.disconnect()
  await mqtt.until('the device is offline', () => mqtt.machine('a').mqtt.byConnection.size === 0)
  return mqtt
}

async function relay(mqtt: MqttWorld, group: string, ...bodies: readonly string[]): Promise<void> {
  for (const body of bodies) await mqtt.send(group, body)
  await mqtt.until('the messages are relayed', () => relayBacklog(mqtt.machine(group).mqtt) === 0)
}

async function failOver(mqtt: MqttWorld, generation: number, ...standbys: readonly Backup[]): Promise<void> {
  for (const standby of standbys) {
    await mqtt.world.restore(standby, `${standby.name}-${generation}`)
    mqtt.open(standby.name)
  }
  await mqtt.world.join(['a', 'b'])
}

/** All that the device receives before a last message from `b`. */
async function received(mqtt: MqttWorld): Promise<string[]> {
  await relay(mqtt, 'b', 'last')
  const device = await mqtt.connect('a', PERSISTENT)
  await mqtt.until('the last message arrives', () => device.payloads.includes('last'))
  return device.payloads.slice(0, -1)
}

test('an idle group relays again what the standby of the home group lacked', async () => {
  const mqtt = await withOfflineDevice('a', 'b')
  const home = await mqtt.world.backUp('a')
  const commands = Array.from({ length: 10 }, (_, at) => `unlock-${at}`)
  await relay(mqtt, 'b', ...commands)
  await failOver(mqtt, 2, home, await mqtt.world.backUp('b'))
  const device = await mqtt.connect('a', PERSISTENT)
  expect(await device.receive(10)).toEqual(commands)
})

test('a restored home group gets the messages after its backup, and no earlier one twice', async () => {
  const mqtt = await withOfflineDevice('a', 'b')
  await relay(mqtt, 'b', '1', '2')
  const home = await mqtt.world.backUp('a')
  await relay(mqtt, 'b', '3')
  await failOver(mqtt, 2, home)
  expect(await received(mqtt)).toEqual(['1', '2', '3'])
})

test('the home group keeps its position for a failed-over group while another group relays', async () => {
  const mqtt = await withOfflineDevice('a', 'b', 'c')
  await relay(mqtt, 'b', 'b1')
  const home = await mqtt.world.backUp('a')
  await relay(mqtt, 'b', 'b2')
  for (const standby of [home, await mqtt.world.backUp('b')]) await mqtt.world.restore(standby)
  mqtt.member('b').groups.relay.stop()
  mqtt.open('a')
  await mqtt.world.join(['a', 'b'])
  await relay(mqtt, 'c', 'c1')
  mqtt.open('b')
  expect(await received(mqtt)).toEqual(['b1', 'c1', 'b2'])
})

test('a position from a lost branch skips no message that reuses its offsets, also at a later failover', async () => {
  const mqtt = await withOfflineDevice('a', 'b')
  await relay(mqtt, 'b', 'common')
  const source = await mqtt.world.backUp('b')
  await relay(mqtt, 'b', 'lost-1', 'lost-2')
  const home = await mqtt.world.backUp('a')
  await failOver(mqtt, 2, home, source)
  await relay(mqtt, 'b', 'new-1', 'new-2', 'new-3')
  await failOver(mqtt, 3, home, await mqtt.world.backUp('b'))
  expect(await received(mqtt)).toEqual(['common', 'lost-1', 'lost-2', 'new-1', 'new-2', 'new-3'])
})

test('a group that has not rejoined relays nothing under its former cluster id', async () => {
  const mqtt = await withOfflineDevice('a', 'b')
  await mqtt.send('b', 'delayed', { TIMER_DELAY_MS: '3000' })
  const source = await mqtt.world.backUp('b')
  await relay(mqtt, 'b', 'lost')
  // The home group admits a successor of the recorded cluster id.
  await mqtt.world.restore(source, 'b-1.r1-0000000a')
  mqtt.open('b')
  await mqtt.run(5_000)
  expect(relayBacklog(mqtt.machine('b').mqtt)).toBe(1)
  await mqtt.world.join(['a', 'b'])
  expect(await received(mqtt)).toEqual(['lost', 'delayed'])
})

test.each([
  { lost: ['1'], later: ['2', '3'], isCutOff: false },
  { lost: ['1', '2', '3'], later: ['4'], isCutOff: false },
  { lost: ['1'], later: ['2', '3', '4'], isCutOff: true },
  { lost: ['same'], later: ['same'], isCutOff: true },
])('a reverted group relays the messages that reuse its offsets: %j', async ({ lost, later, isCutOff }) => {
  const mqtt = await withOfflineDevice('a', 'b')
  await relay(mqtt, 'b', '0')
  const snapshot = await mqtt.world.backUp('b')
  await relay(mqtt, 'b', ...lost)
  await failOver(mqtt, 1, snapshot)
  if (isCutOff) mqtt.world.down.add('a')
  for (const body of later) await mqtt.send('b', body)
  mqtt.world.down.clear()
  await relay(mqtt, 'b')
  await mqtt.run(2_000)
  const { machine } = await loadMachine(mqtt.world.at('a').sim.kv)
  expect(machine.mqtt.cluster.fields).toEqual(mqtt.machine('a').mqtt.cluster.fields)
  expect(await received(mqtt)).toEqual(['0', ...lost, ...later])
})

test('a new home group does not get the messages that were relayed to the former one', async () => {
  const mqtt = await MqttWorld.joined('a', 'b', 'c')
  await relay(mqtt, 'c', 'old')
  await mqtt.drain('a', 'b')
  const device = await mqtt.connect('b')
  await device.subscribe('orders/#')
  await relay(mqtt, 'c', 'new')
  await mqtt.world.restore(await mqtt.world.backUp('c'))
  mqtt.open('c')
  await mqtt.world.join(['b', 'c'])
  await relay(mqtt, 'c', 'last')
  await mqtt.until('the last message arrives', () => device.payloads.includes('last'))
  expect([mqtt.elected, device.payloads]).toEqual([['b'], ['new', 'last']])
})

test('retention trims the relay queue, and counts only the unrelayed messages as lost', async () => {
  const mqtt = await withOfflineDevice('a', 'b')
  const { broker, kv } = mqtt.world.at('b').sim
  await relay(mqtt, 'b', '1', '2')
  mqtt.world.down.add('a')
  await mqtt.send('b', 'waiting')
  const { relayQueue, counters } = broker.machine.mqtt
  if (relayQueue === undefined) throw new Error('there is no relay queue')
  expect(relayQueue.minOffset).toBe(0)
  const queues = [{ queue: relayQueue.queue, minOffset: relayQueue.nextOffset }]
  await mqtt.world.finish(broker.log.propose(encodeCommand({ type: 'trim', queues })))
  expect([counters.fields.lost, relayBacklog(broker.machine.mqtt)]).toEqual([1, 0])
  await mqtt.run(2_000)
  const { machine, problems } = await loadMachine(kv)
  expect([problems, machine.mqtt.cluster.fields]).toEqual([[], broker.machine.mqtt.cluster.fields])
})

test('a compaction neither plans nor copies the relayed messages of a deleted topic', async () => {
  const segmentBytes = 1 << 18
  const mqtt = await MqttWorld.withSegments(segmentBytes, 'a', 'b')
  await mqtt.world.record('a', 'b')
  await relay(mqtt, 'b', '1', '2')
  for (let count = 0; count < 12; count++) await mqtt.send('b', 'x'.repeat(50_000), { originMqttTopic: '' })
  const { broker, admin } = mqtt.world.at('b').sim
  await mqtt.world.finish(admin.deleteTopic('orders'))
  const { compaction } = broker.retention
  const { target, copiedBytes } = await mqtt.world.finish(compaction.plan({ ignoreLagging: false }))
  expect([target > 0, copiedBytes]).toEqual([true, 0])
  await mqtt.world.finish(compaction.step({ ignoreLagging: false, target }))
  expect([broker.machine.copiedBytesFrom(0), broker.machine.mqtt.counters.fields.lost]).toEqual([0, 0])
})
