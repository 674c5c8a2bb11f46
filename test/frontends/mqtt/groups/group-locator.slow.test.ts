import { expect, test } from 'vitest'
import type { Step } from '../../../../src/broker/machine/mqtt/operations.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { proposeSteps } from '../../../../src/broker/mqtt/mqtt-maintenance.ts'
import { MqttAdmin } from '../../../../src/frontends/mqtt/admin/mqtt-admin.ts'
import { NEVER } from '../../../cluster/growth/world.ts'
import { MqttWorld, PERSISTENT } from './mqtt-world.ts'

function step(mqtt: MqttWorld, name: string, one: Step): Promise<void> {
  return mqtt.world.finish(proposeSteps(mqtt.world.at(name).sim.broker.log, [one]))
}

/** The administration of the group that answers a command sent to `name`. */
function adminAt(mqtt: MqttWorld, name: string): Promise<MqttAdmin> {
  const open = async (group: string) => new MqttAdmin(mqtt.world.at(group).sim.broker, group)
  return mqtt.world.finish(mqtt.member(name).groups.locator.at(open))
}

test('an administrative call holds no election, and does not answer for a group that is down', async () => {
  const mqtt = await MqttWorld.joined('a', 'b')
  const summary = async () => mqtt.world.finish((await adminAt(mqtt, 'b')).run('GetSummary', {}))
  expect(await summary()).toMatchObject({ brokerGroup: 'a', sessions: 0 })
  expect(mqtt.elected).toEqual([])
  await mqtt.connect('b')
  expect(await summary()).toMatchObject({ brokerGroup: 'a', sessions: 1 })
  mqtt.world.down.add('a')
  await expect(summary()).rejects.toThrow('a does not answer')
})

test('the state of a restored group can be deleted when it prevents the rejoin', async () => {
  const mqtt = await MqttWorld.joined('a', 'b')
  await (await mqtt.connect('a', PERSISTENT)).disconnect()
  const backup = await mqtt.world.backUp('a')
  const deletion = async () =>
    mqtt.world.finish((await adminAt(mqtt, 'a')).run('DeleteSession', { clientId: 'device' }))
  await deletion()
  await mqtt.drain('a', 'b')
  await mqtt.connect('b', PERSISTENT)
  await mqtt.world.restore(backup)
  mqtt.open('a')
  await expect(mqtt.world.join(['a', 'b'])).rejects.toThrow('have MQTT state')
  await deletion()
  await mqtt.world.join(['a', 'b'])
  expect([mqtt.elected, mqtt.machine('b').mqtt.sessions.size]).toEqual([['b'], 1])
})

test('clients of different groups meet in one elected group', async () => {
  const mqtt = await MqttWorld.joined('a', 'b', 'c')
  expect(mqtt.elected).toEqual([])
  const [subscriber, publisher] = await Promise.all([mqtt.connect('b'), mqtt.connect('c')])
  await subscriber.subscribe('#')
  await publisher.publish('orders/1', 'x')
  expect(await subscriber.receive(1)).toEqual(['x'])
  expect(mqtt.elected).toEqual(['a'])
  expect(['a', 'b', 'c'].map((name) => mqtt.machine(name).mqtt.sessions.size)).toEqual([2, 0, 0])
})

test('a first level whose topic is only in another group goes to the default topic', async () => {
  const mqtt = await MqttWorld.joined('a', 'b')
  await mqtt.world.finish(mqtt.world.at('b').sim.admin.createTopic('meters', 0, 1))
  expect(await (await mqtt.connect('b')).publish('meters/1', 'x')).toBe(0)
  expect(mqtt.machine('a').topic('MQTT')).toBeDefined()
  expect(mqtt.machine('b').topic('MQTT')).toBeUndefined()
})

test('a candidate that has yielded since its epoch was read is not elected, and only the home group applies a batch', async () => {
  const mqtt = await MqttWorld.joined('a', 'b')
  const { epoch } = mqtt.machine('b').mqtt.cluster.fields
  expect(await mqtt.find('a')).toBe('a')
  await step(mqtt, 'b', { type: 'takeRole', epoch })
  expect(mqtt.elected).toEqual(['a'])
  const batch = { type: 'mqttBatch', member: 'b/2', incarnation: 1, sequence: 0, operations: [] } as const
  const { reply } = await mqtt.world.finish(mqtt.world.at('b').sim.broker.log.propose(encodeCommand(batch)))
  expect(reply).toMatchObject({ code: 'WRONG_BROKER_GROUP' })
})

test('an election needs every group, and an elected group needs no other and does not yield its state', async () => {
  const mqtt = await MqttWorld.joined('a', 'b', 'c')
  mqtt.world.down.add('c')
  await expect(mqtt.find('b')).rejects.toThrow('no home group is available: c does not answer')
  mqtt.world.down.clear()
  await mqtt.connect('a')
  mqtt.world.down.add('c')
  await mqtt.connect('b')
  await step(mqtt, 'a', { type: 'yieldRole' })
  expect(mqtt.elected).toEqual(['a'])
})

test('a group that joins with MQTT state replaces an empty home group, and its clients stay connected', async () => {
  const mqtt = await MqttWorld.start('a', 'b', 'c')
  await mqtt.world.join(['a', 'b'])
  expect(await mqtt.find('b')).toBe('a')
  const subscriber = await mqtt.connect('c')
  await subscriber.subscribe('#')
  await mqtt.world.join(['a', 'c'])
  await mqtt.until('c is elected', () => mqtt.elected.includes('c'))
  expect(mqtt.elected).toEqual(['c'])
  await (await mqtt.connect('b')).publish('x', 'y')
  expect(await subscriber.receive(1)).toEqual(['y'])
})

test('two groups with MQTT state cannot join; if they get it during the join, one is elected and the other reports it', async () => {
  const mqtt = await MqttWorld.start('a', 'b')
  await (await mqtt.connect('a', PERSISTENT)).publish('x', 'y', { retain: true })
  await (await mqtt.connect('b', PERSISTENT)).disconnect()
  await expect(mqtt.world.join(['a', 'b'])).rejects.toThrow(
    'both a (1 session, 1 retained message) and b (1 session, 0 retained messages) have MQTT state',
  )
  await mqtt.world.record('a', 'b')
  const problem = () => mqtt.member('b').groups.relay.health.problem?.text
  await mqtt.until('b reports its state', () => problem() !== undefined)
  expect(problem()).toContain('a is the home group')
  await mqtt.world.finish((await adminAt(mqtt, 'b')).run('DeleteSession', { clientId: 'device' }))
  await mqtt.until('b has no state', () => problem() === undefined)
  expect(mqtt.elected).toEqual(['a'])
})

test('the home group is drained only once it is empty, and then another takes over', async () => {
  const mqtt = await MqttWorld.joined('a', 'b')
  const client = await mqtt.connect('b')
  await expect(mqtt.drain('a', 'b')).rejects.toThrow(
    'it holds the MQTT state (1 session, 0 retained messages)',
  )
  await client.disconnect()
  await mqtt.until('the session has ended', () => mqtt.machine('a').mqtt.sessions.size === 0)
  expect(await mqtt.drain('a', 'b')).toMatchObject({ drained: true })
  expect(mqtt.elected).toEqual([])
  // The member's lease is in the former group, so its connections end once.
  await mqtt.connect('b').catch(() => mqtt.connect('b'))
  expect(mqtt.elected).toEqual(['b'])
})

test('no group replaces a lost home group until that is removed by force', async () => {
  const mqtt = await MqttWorld.joined('a', 'b', 'c')
  await mqtt.connect('a', PERSISTENT)
  mqtt.world.down.add('a')
  await expect(mqtt.find('c')).rejects.toThrow('a does not answer')
  const request = { group: 'a', force: true, dryRun: false }
  const { losses } = await mqtt.world.finish(mqtt.world.at('b').admin.remove(request, NEVER))
  expect(losses.join()).toContain('all MQTT sessions and retained messages')
  await mqtt.connect('c')
  expect(mqtt.elected).toEqual(['b'])
})

test('a restored home group serves nobody until it has rejoined, and then has its sessions', async () => {
  const mqtt = await MqttWorld.joined('a', 'b')
  const device = await mqtt.connect('a', PERSISTENT)
  await device.subscribe('#')
  await device.disconnect()
  await mqtt.world.restore(await mqtt.world.backUp('a'))
  mqtt.open('a')
  const batch = { member: 'a/2', incarnation: 99, sequence: 0, operations: [] }
  await expect(mqtt.world.at('a').sim.broker.mqtt.submit(batch, NEVER)).rejects.toThrow('has rejoined')
  await expect(mqtt.find('b')).rejects.toThrow('no home group is available')
  await mqtt.world.join(['a', 'b'])
  await (await mqtt.connect('b')).publish('x', 'y')
  expect(await (await mqtt.connect('b', PERSISTENT)).receive(1)).toEqual(['y'])
  expect(mqtt.elected).toEqual(['a'])
})

test('a former home group that returns from a backup does not become a second one', async () => {
  const mqtt = await MqttWorld.joined('a', 'b', 'c')
  expect(await mqtt.find('a')).toBe('a')
  const backup = await mqtt.world.backUp('a')
  await mqtt.drain('a', 'b')
  await mqtt.connect('c')
  await mqtt.world.restore(backup)
  mqtt.open('a')
  await mqtt.world.join(['a', 'b', 'c'])
  await mqtt.world.finish(
    mqtt.world.at('b').admin.drain({ group: 'a', cancel: true, fenceMs: 200, dryRun: false }, NEVER),
  )
  expect(mqtt.elected).toEqual(['b'])
})
