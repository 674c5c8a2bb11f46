import { expect, test } from 'vitest'
import { HOLDER_LEASE_MS } from '../../../src/base/limits.ts'
import { AmqpWorld } from '../support/amqp-world.ts'
import { MqttWorld, publicationOf } from '../support/mqtt-world.ts'

test('the wills of a member that has exited are published before its lease expires', async () => {
  const world = await MqttWorld.start()
  const { feed } = await world.subscribe(await world.connect('watcher'), 'state')
  await world.connect('device', { will: publicationOf('state', 'offline') })
  world.sim.host.exitedMembers = () => ['g/1']
  await world.sim.run(400, 50)
  expect([world.mqtt.byConnection.size, (await world.page(feed)).end]).toEqual([0, 1])
  await world.sim.run(HOLDER_LEASE_MS + 1_000, 100)
  expect([world.mqtt.holders.size, world.sim.broker.machine.faults()]).toEqual([0, []])
})

test('an exit ends the AMQP connections that its member has then, and no others', async () => {
  const world = await AmqpWorld.start()
  const { broker } = world.sim
  const openAfter = async (...exited: string[]) => {
    world.sim.host.exitedMembers = () => exited
    await world.sim.run(400, 50)
    return [...broker.machine.amqp.byContainerId.keys()]
  }
  await world.open({ containerId: 'stays' })
  await world.member('h/2').open({ containerId: 'lost' })
  expect(await openAfter('h/2')).toEqual(['stays'])
  await world.member('h/2').open({ containerId: 'restarted' })
  expect(await openAfter('h/2')).toEqual(['stays', 'restarted'])
  await openAfter()
  expect(await openAfter('h/2')).toEqual(['stays'])
})
