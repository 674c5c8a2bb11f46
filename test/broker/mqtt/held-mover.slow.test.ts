/** Backlogs, wills and retained messages outlive the segments and the tables that held them. */
import { expect, test } from 'vitest'
import { Prng } from '../../../src/base/prng.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import { proposeSteps } from '../../../src/broker/mqtt/mqtt-maintenance.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import { storeMessages } from '../../../src/messaging/classic/message/store-message.ts'
import { classicSend } from '../../frontends/classic/message/classic-messages.ts'
import {
  fill as fillTopic,
  restartWithoutTables,
  restoreBackupOf,
  SEGMENT_BYTES,
  SMALL_RETENTION,
  startWithTopic,
} from '../../support/simulated/derived-data.ts'
import { requestKey, SimBroker } from '../../support/simulated/sim-broker.ts'
import { joinAs, knownGroup } from '../machine/support/cluster.ts'
import { connectOf, found, progressOf } from '../machine/support/mqtt-scene.ts'
import { DAY_MS, MqttWorld, publicationOf, publishOf, SIGNAL } from '../support/mqtt-world.ts'
import { movedMessages } from '../support/retention-world.ts'

const HOUR_MS = 3_600_000
const RESERVE_BYTES = 1 << 22
const BY_TIME = {
  segmentBytes: SEGMENT_BYTES,
  diskReserveBytes: RESERVE_BYTES,
  retention: { hours: 1, bytes: undefined, awayBytes: 0 },
}
/** More than a page of pointers. */
const BACKLOG = Array.from({ length: 140 }, (_, at) => String(at))
const FILLER = '.'.repeat(20_000)

/** A retained message, a will that waits, and the offline sessions `plain` and `shared`. */
async function populated(options = SMALL_RETENTION): Promise<MqttWorld> {
  const world = await MqttWorld.start(options)
  await world.publish('state/a', ['retained'], { isRetained: true })
  const will = publicationOf('state/b', 'will', { isRetained: true })
  await world.close(await world.connect('dying', { will, willDelayMs: DAY_MS }))
  for (const [clientId, text] of [
    ['plain', 'a/#'],
    ['plain', 'state/+'],
    ['shared', '$share/g/a/#'],
  ] as const) {
    const connection = await world.connect(clientId)
    await world.subscribe(connection, text, { window: 3 })
    await world.close(connection)
  }
  return world
}

/** Publishes under `fill` until the log has grown by this many segments. */
async function fill(world: MqttWorld, segments: number): Promise<void> {
  const { retained } = world.sim.broker.log
  const end = retained.span.end + segments * SEGMENT_BYTES
  while (retained.span.end < end) await world.publish('fill', [FILLER, FILLER, FILLER])
}

async function publishWill({ sim, mqtt }: MqttWorld): Promise<void> {
  const session = found(mqtt.byClientId.get('dying')).id
  await sim.finish(proposeSteps(sim.broker.log, [{ type: 'deleteSession', session }]))
}

/** What each subscription of a session is sent when it resumes. */
async function resume(world: MqttWorld, clientId: string): Promise<unknown[]> {
  const connection = await world.connect(clientId)
  const session = await world.sim.finish(
    world.sim.broker.mqtt.session({ index: world.index, connection }, SIGNAL),
  )
  const feeds: unknown[] = []
  for (const { feed, cursor } of found(session).subscriptions)
    feeds.push(await world.read(feed, cursor.offset))
  return feeds
}

async function expectKept(world: MqttWorld, backlog: readonly string[], lost = 0): Promise<void> {
  if (world.mqtt.byClientId.has('dying')) await publishWill(world)
  expect(await world.retained('#')).toEqual(['retained', 'will'])
  expect(await resume(world, 'plain')).toEqual([backlog, ['will']])
  expect(await resume(world, 'shared')).toEqual([backlog.slice(0, 3)])
  const { machine, unreadable } = world.sim.broker
  expect([machine.faults(), unreadable.count, world.mqtt.counters.fields.lost]).toEqual([[], 0, lost])
}

test.each<[string, (sim: SimBroker) => Promise<SimBroker>]>([
  [
    'a power cut',
    (sim) => {
      sim.crash(new Prng(1))
      return SimBroker.start({ ...SMALL_RETENTION, after: sim })
    },
  ],
  [
    'a rebuild of the tables from a checkpoint',
    async (sim) => {
      await sim.broker.close()
      const { index, digest } = sim.broker.machine.digests().applied
      const rebuilt = await restartWithoutTables(sim, index)
      expect(rebuilt.digest).toBe(digest)
      return rebuilt.sim
    },
  ],
  ['a backup and its restore', (sim) => restoreBackupOf(sim, SMALL_RETENTION)],
])('everything survives retention and then %s', async (_, replace) => {
  const world = await populated()
  await fill(world, 7)
  await world.publish('a/b', BACKLOG)
  await world.sim.run(25_000, 500)
  expect(world.sim.broker.log.retained.span.start).toBeGreaterThan(0)
  world.sim = await replace(world.sim)
  await expectKept(world, BACKLOG)
})

test('a will that was published shortly before its bytes expire stays in the backlog', async () => {
  const world = await populated()
  await fill(world, 3)
  await world.sim.run(2_000, 500)
  await publishWill(world)
  await fill(world, 2)
  await world.sim.finish(world.sim.broker.retention.deleteExpired())
  expect(world.sim.broker.machine.floor).toBeGreaterThan(0)
  await expectKept(world, [])
})

test('a backlog that retention removes is previewed, counted and logged', async () => {
  const world = await populated(BY_TIME)
  const { sim } = world
  await world.publish('a/b', BACKLOG)
  await fill(world, 4)
  await sim.run(1.5 * HOUR_MS, 10_000)
  await world.publish('a/b', ['recent'])
  const settings = new SettingsOperations(sim.broker)
  const smaller = [{ scope: 'group', name: '', key: 'retention.hoursMax', value: 1 }] as const
  const { unread } = await sim.finish(settings.preview(smaller))
  expect(unread).toContainEqual({ topic: '(any)', consumerGroup: '(MQTT sessions)', messages: 280 })
  await sim.finish(settings.change(requestKey(), smaller, true))
  await sim.run(25_000, 500)
  expect(world.mqtt.byClientId.get('plain')?.fields.lost).toBe(140)
  expect(sim.logger.phrases).toContain('MQTT sessions lost messages to retention')
  expect(world.mqtt.filterTree.get('a/#')?.queue.firstPage).toBe(1)
  await expectKept(world, ['recent'], 280)
})

test('messages that wait to be relayed outlast the size limit, and their loss at a hard limit is counted', async () => {
  const sim = await startWithTopic(SMALL_RETENTION)
  const { log, classic, machine } = sim.broker
  await sim.finish(sim.admin.createTopic('orders', 1, 8))
  for (const command of [
    joinAs('a'),
    { type: 'setBrokerGroup', group: knownGroup('b'), isOwn: false } as const,
  ])
    await sim.finish(log.propose(encodeCommand(command)))
  await sim.finish(
    classic.send(
      storeMessages(classicSend({ originMqttTopic: 'orders/1' }, { nowMs: sim.broker.storeTime() })),
    ),
  )
  await fillTopic(sim, 7)
  expect([machine.floor > 0, machine.mqtt.relayQueue?.minOffset]).toEqual([true, 0])
  const limit = [{ scope: 'group', name: '', key: 'retention.hoursMax', value: 1 }] as const
  await sim.finish(new SettingsOperations(sim.broker).change(requestKey(), limit, true))
  await sim.run(1.1 * HOUR_MS, 10_000)
  expect([machine.mqtt.relayQueue?.minOffset, machine.faults()]).toEqual([1, []])
  expect(machine.mqtt.counters.fields.lost).toBe(1)
  expect(sim.logger.phrases).toContain('MQTT sessions lost messages to retention')
})

test('a compaction keeps what is owed, and neither plans nor copies what subscribers have finished', async () => {
  const world = await populated(BY_TIME)
  const { sim } = world
  await sim.finish(sim.admin.createTopic('fill', 1, 1))
  await world.publish('a/b', BACKLOG)
  const finished = await world.subscribe(await world.connect('reader'), 'fill')
  await fill(world, 5)
  await world.submit(progressOf(finished, finished.feedEnd))
  for (const topic of ['fill', 'MQTT']) await sim.finish(sim.admin.deleteTopic(topic))
  const { compaction } = sim.broker.retention
  const { target, copiedBytes } = await sim.finish(compaction.plan({ ignoreLagging: false }))
  expect([target >= 5 * SEGMENT_BYTES, copiedBytes < SEGMENT_BYTES / 2]).toEqual([true, true])
  for (let start = 0; start < target;)
    start = await sim.finish(compaction.step({ ignoreLagging: false, target }), 100)
  expect(movedMessages(sim.broker.machine)).toBe(BACKLOG.length)
  sim.crash(new Prng(1))
  world.sim = await SimBroker.start({ ...BY_TIME, after: sim })
  await expectKept(world, BACKLOG)
})

test('a full disk refuses publishes first and then every batch, and retention still moves what is held', async () => {
  const world = await populated(BY_TIME)
  const { sim } = world
  await fill(world, 4)
  sim.disk.capacityBytes = sim.disk.usedBytes + RESERVE_BYTES / 2
  await sim.run(3_000, 500)
  const connection = await world.connect('c')
  const subscription = await world.subscribe(connection, 'b')
  const withWill = connectOf('d', { will: publicationOf('b', 'gone') })
  expect(await world.submit(publishOf(connection, 'b', 'x'), progressOf(subscription, 0), withWill)).toEqual([
    'diskFull',
    'done',
    'connected',
  ])
  sim.disk.capacityBytes = sim.disk.usedBytes + RESERVE_BYTES / 8 - 1
  await sim.run(3_000, 500)
  await expect(world.submit()).rejects.toMatchObject({ code: 'DISK_FULL' })
  await sim.run(12_000, 500)
  expect(await world.read(subscription.feed)).toEqual(['gone'])
  sim.clock.advance(2 * HOUR_MS)
  await sim.run(30_000, 500)
  expect(sim.broker.log.retained.span.start).toBeGreaterThanOrEqual(3 * SEGMENT_BYTES)
  await expectKept(world, [])
})

test('a relay queue keeps relayed messages only until its group becomes the home group', async () => {
  const sim = await SimBroker.start()
  const { log, classic, machine } = sim.broker
  await sim.finish(sim.admin.createTopic('orders', 1, 8))
  await sim.finish(log.propose(encodeCommand(joinAs('a'))))
  await sim.finish(
    log.propose(encodeCommand({ type: 'setBrokerGroup', group: knownGroup('b'), isOwn: false })),
  )
  for (const id of ['1', '2']) {
    const send = classicSend({ UNIQ_KEY: id, originMqttTopic: 'orders/1' }, { requestKey: requestKey() })
    await sim.finish(classic.send(storeMessages(send)))
  }
  const progress = {
    home: { name: 'b', clusterId: 'b-1' },
    ownClusterId: 'a-1',
    start: 0,
    cursor: 0,
    forks: [],
  }
  await sim.finish(
    proposeSteps(log, [
      { type: 'resumeRelay', progress },
      { type: 'relayed', end: 1 },
    ]),
  )
  expect(machine.mqtt.relayQueue?.minOffset).toBe(0)
  const { epoch } = machine.mqtt.cluster.fields
  await sim.finish(
    proposeSteps(log, [
      { type: 'takeRole', epoch },
      { type: 'relayed', end: 2 },
    ]),
  )
  expect([machine.mqtt.relayQueue?.minOffset, machine.mqtt.counters.fields.lost]).toEqual([2, 0])
})
