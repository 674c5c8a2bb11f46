/** Which readers the lines of an export name. */
import { expect, test } from 'vitest'
import { OwedReaders } from '../../src/backup/owed-readers.ts'
import { MESSAGE_TYPE_NORMAL } from '../../src/broker/machine/index.ts'
import { NAME_PROPERTY } from '../../src/broker/machine/mqtt/addressed-name.ts'
import { prepareReaders } from '../../src/broker/restore/resend-readers.ts'
import { Site } from '../ops/resend/site.ts'
import { exportOf } from '../support/simulated/set-aside.ts'
import { persistent } from '../support/simulated/sim-mqtt.ts'
import { copyOf } from '../support/simulated/sim-resend.ts'

async function owedTo({ sim }: Site): Promise<object[]> {
  await sim.run(1_000, 50)
  return (await exportOf(copyOf(sim))).lines.flatMap((line) => JSON.parse(line).owedTo ?? [])
}

test('a subscription that has acknowledged a message is not owed it', async () => {
  const site = await Site.start()
  for (const clientId of ['away', 'served']) await site.visitMqtt(clientId)
  await site.write('mqtt', 'a')
  expect(await site.visitMqtt('served')).toEqual(['a'])
  expect(await owedTo(site)).toEqual([{ clientId: 'away', filter: 'mqtt/#' }])
})

test('a message that has entered no feed is owed only to persistent sessions with a QoS above 0', async () => {
  const site = await Site.start()
  await site.write('mqtt', 'a')
  await site.visitMqtt('away')
  await (await site.mqtt.connect({ clientId: 'clean' })).subscribe('mqtt/#', { qos: 1 })
  await (await site.mqtt.connect(persistent('lossy'))).subscribe('mqtt/#', { qos: 0 })
  const { machine, reader } = site.sim.broker
  const stored = await reader.read(machine.topic('mqtt').queues[0], 0)
  expect(new OwedReaders(machine).subscribersOf(stored, true)).toEqual([
    { clientId: 'away', filter: 'mqtt/#' },
  ])
})

test('a delayed message is owed to a subscription that has no backlog', async () => {
  const site = await Site.start()
  await site.visitMqtt('away', 'delayed/#')
  await site.send('delayed', 'a', 'client', { [NAME_PROPERTY]: 'delayed/1' })
  expect(await owedTo(site)).toEqual([{ clientId: 'away', filter: 'delayed/#' }])
})

test('an export names a declared reader, and a resend subscribes it again', async () => {
  const site = await Site.start()
  const { sim } = site
  const { machine, names } = sim.broker
  await sim.finish(sim.admin.createTopic('orders', MESSAGE_TYPE_NORMAL, 1))
  await sim.finish(names.declare('weekly', machine.topic('orders'), {}))
  await site.send('orders', 'a')
  const readers = await owedTo(site)
  expect(readers).toMatchObject([{ group: 'weekly' }])
  await sim.finish(sim.admin.deleteGroup('weekly'))
  const { isReady } = await sim.finish(prepareReaders(sim.broker, [{ topic: 'orders', ...readers[0] }]))
  expect([isReady, machine.group('weekly').subscriptions.size]).toEqual([[true], 1])
})

test('a subscription from after the fork is new, although its group is older', async () => {
  const { sim } = await Site.start()
  const { machine, names } = sim.broker
  await sim.finish(names.contact('old', null))
  await sim.run(1_000, 50)
  const forkedAtMs = sim.broker.now()
  await sim.finish(names.declare('old', machine.topic('delayed'), {}))
  expect(new OwedReaders(machine).newerAmong([{ group: 'old', topic: 'delayed' }], forkedAtMs)).toHaveLength(
    1,
  )
})

test('a kept message that waits for its first reader is not exported as consumed', async () => {
  const site = await Site.start()
  const { sim } = site
  await sim.finish(sim.admin.createTopic('orders', MESSAGE_TYPE_NORMAL, 1))
  await sim.finish(sim.admin.updateTopic({ name: 'orders', keepUnconsumed: true }))
  await site.send('orders', 'a')
  await sim.run(1_000, 50)
  await site.addGroup('monitor', 'orders')
  await sim.run(1_000, 50)
  const { lines } = await exportOf(copyOf(sim))
  expect(lines.map((line) => JSON.parse(line).consumed === true)).toEqual([false])
})
