import { expect, test, vi } from 'vitest'
import { HOLDER_LEASE_MS } from '../../../src/base/limits.ts'
import { mqttMaintenanceJob } from '../../../src/broker/mqtt/mqtt-maintenance.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { connectOf, progressOf, subscribeOf } from '../machine/support/mqtt-scene.ts'
import { MqttWorld, publicationOf } from '../support/mqtt-world.ts'

test('a silent member loses its connections, then their wills are published, and then their sessions end', async () => {
  const world = await MqttWorld.start()
  const { feed } = await world.subscribe(await world.connect('watcher'), 'state')
  const session = { will: publicationOf('state', 'offline'), willDelayMs: 3_000, sessionExpiryMs: 6_000 }
  await world.submit(...Array.from({ length: 300 }, (_, at) => connectOf(`c${at}`, session)))
  const after = async (ms: number): Promise<number[]> => {
    await world.sim.run(ms, 100)
    return [world.mqtt.byConnection.size, (await world.page(feed)).end, world.mqtt.sessions.size]
  }
  expect(await after(HOLDER_LEASE_MS - 500)).toEqual([301, 0, 301])
  expect(await after(2_000)).toEqual([0, 0, 301])
  expect(await after(3_000)).toEqual([0, 300, 301])
  expect(await after(3_000)).toEqual([0, 300, 1])
  expect([world.mqtt.holders.size, world.sim.broker.machine.faults()]).toEqual([0, []])
})

test('sessions with many subscriptions end in several entries', async () => {
  const world = await MqttWorld.start()
  for (let count = 0; count < 12; count++) {
    const connection = await world.connect(`c${count}`, { sessionExpiryMs: 0 })
    await world.submit(...Array.from({ length: 256 }, (_, at) => subscribeOf(connection, `a/${at}`)))
  }
  const left = new Set<number>()
  world.sim.onLedgers = () => left.add(world.mqtt.sessions.size)
  await world.sim.run(HOLDER_LEASE_MS + 2_000, 100)
  expect([...left].filter((count) => count < 12)).toEqual([8, 4, 0])
})

test('expired retained messages are deleted, and queues are trimmed to what is unfinished', async () => {
  const world = await MqttWorld.start()
  await world.publish('short', ['short'], { isRetained: true, expiryMs: 1_000 })
  await world.publish('long', ['long'], { isRetained: true, expiryMs: 60_000 })
  const subscription = await world.subscribe(await world.connect('c'), 'a')
  await world.publish(
    'a',
    Array.from({ length: 300 }, (_, at) => String(at)),
  )
  await world.submit(progressOf(subscription, 299, [280]))
  await world.sim.run(25_000, 250)
  expect([world.mqtt.retained.size, await world.retained('#')]).toEqual([1, ['long']])
  expect(subscription.filter.queue).toMatchObject({ minOffset: 280, firstPage: 2 })
  expect(world.mqtt.counters.fields.lost).toBe(0)
})

test('without MQTT state, the job has no timer and skips the slow round', async () => {
  const { broker, logger } = (await MqttWorld.start()).sim
  const clock = new ManualClock()
  // Each round reads the time.
  const timeWithLeader = vi.fn(() => 0)
  const job = mqttMaintenanceJob({
    view: broker.machine,
    log: broker.log,
    timeWithLeader,
    expiryTime: () => 0,
    canWrite: () => true,
    clock,
    logger,
  })
  job.start()
  job.review(true)
  await settle()
  expect(clock.timers).toBe(0)
  expect(timeWithLeader).not.toHaveBeenCalled()
  job.poke()
  await settle()
  expect(timeWithLeader).toHaveBeenCalled()
})
