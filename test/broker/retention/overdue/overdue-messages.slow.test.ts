/** Age deletes only what nobody is owed. A holder loses messages at a hard limit, or if it is absent and space is short. */
import { describe, expect, test, vi } from 'vitest'
import { HOUR_MS } from '../../../../src/base/units.ts'
import { SettingsOperations } from '../../../../src/broker/settings/settings-operations.ts'
import { previewKeeping } from '../../../../src/broker/settings/keeping-preview.ts'
import { setKeeping } from '../../../../src/broker/subscription/declare-subscription.ts'
import { groupRequest, half, LONG_TICKS, message, requestKey } from '../../../support/simulated/sim-broker.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'
import { AmqpWorld } from '../../support/amqp-world.ts'
import { MqttWorld } from '../../support/mqtt-world.ts'
import { numbered, QUEUE, RetentionWorld, SEGMENT_BYTES } from '../../support/retention-world.ts'

const RETENTION_MS = 300_000
const RETENTION = { hours: RETENTION_MS / HOUR_MS, awayBytes: 0 }
const RESERVE_BYTES = 2 * SEGMENT_BYTES
const FEW = numbered('m', 5)
/** Eight of these messages nearly fill a segment. */
const LARGE_BYTES = SEGMENT_BYTES / 8 - 500

let serial = 0

async function start(retention = {}, more = {}) {
  const options = { ...LONG_TICKS, countsOnlyLog: true, retention: { ...RETENTION, ...retention }, ...more }
  const world = await RetentionWorld.start(options)
  const scene = Object.assign(world, {
    options,
    pass: (ms) => world.sim.run(ms, 5_000),
    age: () => scene.pass(RETENTION_MS + 30_000),
    /** Stamped with the present time, which a hard limit reads. */
    post: (bodies, topic = 't') =>
      world.sim.finish(
        Promise.all(
          bodies.map((body) =>
            world.sim.broker.operations.send(message(topic, body, '', world.sim.broker.now())),
          ),
        ),
      ),
    postLarge: async (count, topic = 't') => {
      for (let at = 0; at < count; at++) await scene.post([`${++serial}`.padEnd(LARGE_BYTES)], topic)
    },
    /** Writes past the present segment, and lets that expire. */
    turnOver: async () => {
      await world.fillTo(Math.ceil(world.sim.broker.log.retained.span.end / SEGMENT_BYTES))
      await scene.age()
    },
    ackOne: async () => world.ack(await world.sim.finish(world.sim.receive({ messagesMax: 1 }))),
    lost: (group = 'g') => world.sim.admin.describeGroup(group).losses,
    holdings: () =>
      world.sim.broker.retention.overdue.account.holdings.map(({ holder, messages, isAbsent }) => [
        holder.kind,
        holder.name,
        messages,
        isAbsent,
      ]),
    /** Leaves the disk short by a quarter of a segment, but above its reserve. */
    shrinkDisk: () => {
      world.sim.disk.capacityBytes = world.sim.disk.usedBytes + 2 * RESERVE_BYTES - SEGMENT_BYTES / 4
    },
  })
  await scene.post(['first'])
  expect(await world.consume()).toEqual(['first'])
  return scene
}

describe('while there is room', () => {
  test('a small backlog is moved, outlasts a restart, and is deleted once it is consumed', async () => {
    const world = await start()
    await world.post(FEW)
    await world.turnOver()
    expect([world.machine.floor, world.machine.queue(QUEUE).minOffset]).toEqual([SEGMENT_BYTES, 1])
    await world.restart(world.options)
    await world.retain()
    expect(world.holdings()).toEqual([['subscription', 'g', 5, true]])
    expect(await world.consume()).toEqual(FEW)
    await world.retain()
    expect([world.holdings(), world.machine.queue(QUEUE).minOffset]).toEqual([[], 6])
    expect(world.lost().undelivered).toBe(0)
  })

  test('a large backlog holds the floor instead, and frees its segments once it is consumed', async () => {
    const world = await start()
    await world.postLarge(24)
    await world.turnOver()
    expect([world.machine.floor, world.machine.movedBytes]).toEqual([0, 0])
    expect(await world.consume()).toHaveLength(24)
    await world.retain()
    expect([world.machine.floor >= 3 * SEGMENT_BYTES, world.machine.movedBytes]).toEqual([true, 0])
  })

  test('a consumer that keeps up causes no copy and no charge', async () => {
    const world = await start()
    await world.postLarge(10)
    await world.consume()
    await world.turnOver()
    expect(world.machine.floor).toBe(2 * SEGMENT_BYTES)
    expect([world.machine.movedBytes, world.sim.broker.room.kept.total]).toEqual([0, 0])
  })

  test('messages in flight stay for a consumer that has died, and hold no consumed message', async () => {
    const world = await start()
    await world.post(FEW)
    const [, ...rest] = await world.sim.finish(world.sim.receive())
    await world.ack(rest)
    await world.turnOver()
    await world.turnOver()
    expect([world.machine.floor, world.machine.queue(QUEUE).minOffset]).toEqual([2 * SEGMENT_BYTES, 6])
    expect(world.holdings()).toEqual([['subscription', 'g', 1, true]])
    expect(await world.consume()).toEqual(['m0'])
  })

  test.each([
    ['no reader', []],
    ['a reader that started behind them', ['latest']],
  ])('dead letters with %s stay', async (_, starts) => {
    const world = await start({}, { attemptsMax: 1 })
    const { sim } = world
    await world.post(FEW)
    await sim.finish(sim.receive())
    await world.pass(20_000)
    for (const from of starts) {
      await sim.finish(sim.admin.createGroup(groupRequest('audit', from, 0, 9)))
      await world.consume({ group: 'audit', topic: '%DLQ%g' })
    }
    await world.turnOver()
    expect(world.holdings()).toEqual([['deadLetters', 'g', 5, true]])
    await sim.finish(sim.admin.createGroup(groupRequest('late', 'earliest', 0, 9)))
    expect(await world.consume({ group: 'late', topic: '%DLQ%g' })).toEqual(FEW)
    await world.pass(20_000)
    expect(sim.admin.describeTopic('%DLQ%g').summary.messageCount).toBe(0)
  })

  test('a reset makes consumed messages owed again, also in a topic that has released them', async () => {
    const world = await start()
    const { sim } = world
    await sim.finish(sim.admin.updateTopic({ name: 't', keepUnconsumed: true }))
    await world.retain()
    expect(world.machine.queue(QUEUE).keptFrom).toBe(1)
    const reset = { requestKey: requestKey(), group: 'g', topic: 't', to: 'earliest', value: 0 }
    await sim.finish(sim.broker.offsetReset.reset(reset))
    await world.turnOver()
    expect(await world.consume()).toEqual(['first'])
  })

  test('a subscription that keeps nothing holds nothing', async () => {
    const world = await start()
    await world.sim.finish(setKeeping(world.sim.broker, 'g', 't', false))
    await world.post(FEW)
    await world.sim.finish(world.sim.receive({ messagesMax: 2 }))
    await world.turnOver()
    expect([world.holdings(), world.lost()]).toMatchObject([[], { undelivered: 3, unacknowledged: 2 }])
  })

  test('a pull consumer that never commits holds only what it has not pulled', async () => {
    const world = await start()
    const { sim } = world
    const limits = {
      filter: ALL_MESSAGES,
      messagesMax: 32,
      pollUntilMono: 0,
      signal: new AbortController().signal,
    }
    const pull = (offset) =>
      sim.finish(sim.broker.queueReads.pull({ group: 'own', topic: 't', queueId: 0, offset, ...limits }))
    await sim.finish(sim.broker.names.declare('own', world.machine.topic('t'), {}))
    await world.post(FEW)
    await world.consume()
    for (const offset of [0, 2, 4]) {
      await pull(offset)
      await world.pass(2 * RETENTION_MS)
    }
    await world.pass(20_000)
    expect([world.holdings(), world.machine.queue(QUEUE).minOffset]).toEqual([
      [['subscription', 'own', 2, true]],
      4,
    ])
  })

  test('an MQTT session and a share keep their backlog, and an offline subscription of QoS 0 does not', async () => {
    const world = await start()
    const mqtt = MqttWorld.on(world.sim, 0)
    const connection = await mqtt.connect('device')
    const own = await mqtt.subscribe(connection, 't/a')
    await mqtt.subscribe(connection, '$share/pool/t/+')
    await mqtt.subscribe(connection, 't/#', { qos: 0 })
    await mqtt.close(connection)
    await mqtt.publish('t/a', FEW)
    await world.consume()
    await world.turnOver()
    expect(world.machine.floor).toBe(SEGMENT_BYTES)
    expect(world.holdings().sort(([one], [other]) => one.localeCompare(other))).toEqual([
      ['mqttSession', 'device', 5, true],
      ['mqttShare', 'pool', 5, true],
    ])
    expect([await mqtt.read(own.feed), mqtt.mqtt.counters.fields.lost]).toEqual([FEW, 0])
  })

  test('a backlog of many pages is measured exactly, and forgotten with the leadership', async () => {
    const world = await start()
    const bodies = numbered('m', 17_000)
    for (let at = 0; at < bodies.length; at += 1_000) await world.post(bodies.slice(at, at + 1_000))
    const { retention } = world.sim.broker
    retention.stop()
    await world.age()
    for (let round = 0; round < 2; round++) await world.sim.finish(retention.deleteExpired())
    expect(retention.overdue.account.bytes).toBe(
      bodies.reduce((sum, body) => sum + message('t', body).bytes, 0),
    )
    retention.stop()
    expect(retention.overdue.account.bytes).toBe(0)
  })

  test('a parked transaction stays', async () => {
    const world = await parked()
    await world.turnOver()
    expect(world.machine.transactionCounts).toMatchObject({ parked: 1 })
  })

  test('a group at the level of the last release keeps a backlog too', async () => {
    const world = await start({}, { oldLevel: 18 })
    await world.post(FEW)
    await world.turnOver()
    await world.sim.upgrade()
    await world.retain()
    expect(world.holdings()).toEqual([['subscription', 'g', 5, true]])
    expect(await world.consume()).toEqual(FEW)
  })
})

async function parked(retention = {}, bodies = ['parked']) {
  const transactions = { checkAfterMs: 1, checkIntervalMs: 100, checksMax: 1 }
  const world = await start(retention, { transactions, relay: { check: async () => true } })
  await world.sim.finish(world.sim.admin.createTopic('halves', 4, 1))
  for (const body of bodies) {
    await world.sim.finish(world.sim.broker.operations.send(half('halves', body)))
    await world.sim.run(10_000, 500)
  }
  expect(world.machine.transactionCounts.parked).toBe(bodies.length)
  return world
}

test('a leader ends the grace period that an outage starts at the level of the last release', async () => {
  const world = await start({}, { oldLevel: 18 })
  await world.sim.broker.close()
  world.sim.clock.advance(HOUR_MS)
  await world.restart(world.options)
  await world.post(['after'])
  expect(world.machine.graceEnd).toBeDefined()
  await world.retain()
  expect(world.machine.graceEnd).toBeUndefined()
})

describe('a hard limit', () => {
  test.each([
    ['retention.hoursMax', { hoursMax: 3 * RETENTION.hours }, 0],
    ["a topic's retention", {}, 3 * RETENTION_MS],
  ])('ends overdue messages, in flight or not, and counts them: %s', async (_, retention, retentionMs) => {
    const world = await start(retention)
    await world.sim.finish(world.sim.admin.updateTopic({ name: 't', retentionMs }))
    await world.post(FEW)
    await world.sim.finish(world.sim.receive({ messagesMax: 2 }))
    await world.turnOver()
    await world.turnOver()
    expect(world.lost()).toMatchObject({ undelivered: 0, unacknowledged: 0 })
    await world.post(['young'])
    await world.turnOver()
    await world.turnOver()
    expect(world.lost()).toMatchObject({ undelivered: 3, unacknowledged: 2 })
    expect(await world.consume()).toEqual(['young'])
  })

  test("a topic's retention ends a message in flight although no segment is deleted", async () => {
    const world = await start({ hours: 72 })
    await world.sim.finish(world.sim.admin.updateTopic({ name: 't', retentionMs: RETENTION_MS }))
    await world.post(['old'])
    await world.sim.finish(world.sim.receive())
    await world.age()
    expect([await world.consume(), world.lost().unacknowledged]).toEqual([[], 1])
  })

  test('a time to live ends the front of a backlog, which is no loss', async () => {
    const world = await start()
    const amqp = AmqpWorld.on(world.sim)
    const connection = await amqp.open()
    await amqp.send(connection, [{ body: 'brief', ttl: 1_000 }, 'lasting'], 't')
    await world.turnOver()
    expect(world.machine.balance(1)).toMatchObject({ expired: 1, lost: 0, waiting: 1 })
  })

  test.each([{ keepUnconsumed: true }, { retentionMs: 9 * RETENTION_MS }])(
    'retention.hoursMax spares a topic with %j',
    async (change) => {
      const world = await start({ hoursMax: RETENTION.hours })
      await world.sim.finish(world.sim.admin.updateTopic({ name: 't', ...change }))
      await world.post(FEW)
      await world.turnOver()
      expect(world.machine.floor).toBeGreaterThan(0)
      expect(await world.consume()).toEqual(FEW)
    },
  )

  test('retention.hoursMax shortens retention.hours, and waits for neither a backlog nor a member', async () => {
    const world = await start({ hours: 72, hoursMax: RETENTION.hours, awayBytes: 9 * SEGMENT_BYTES })
    vi.spyOn(world.sim.broker.log.retained, 'sharedEnd', 'get').mockReturnValue(0)
    await world.postLarge(10)
    await world.turnOver()
    expect([world.machine.floor >= 2 * SEGMENT_BYTES, world.lost().undelivered]).toEqual([true, 10])
  })

  test('retention.hoursMax rolls a parked transaction back', async () => {
    const world = await parked({ hoursMax: 2 * RETENTION.hours })
    await world.age()
    expect(world.machine.transactionCounts.parked).toBe(1)
    await world.age()
    expect(world.machine.transactionCounts.open).toBe(0)
  })
})

describe('when the disk is short', () => {
  const startOnDisk = (more = {}) => start({}, { diskReserveBytes: RESERVE_BYTES, ...more })

  test('an absent reader gives up its oldest segment only, and a small holder nothing', async () => {
    const world = await startOnDisk()
    const { sim } = world
    await sim.finish(sim.admin.createTopic('small', 1, 1))
    await world.consume({ topic: 'small' })
    await world.post(FEW, 'small')
    await world.postLarge(32)
    await world.turnOver()
    world.shrinkDisk()
    await sim.run(3_000, 250)
    expect([world.machine.floor, world.lost().undelivered]).toEqual([SEGMENT_BYTES, 8])
    await world.retain()
    await world.postLarge(1)
    expect(await world.consume({ topic: 'small' })).toEqual(FEW)
    expect(await world.consume()).toHaveLength(25)
  })

  test('a member that is down does not delay the yielding', async () => {
    const world = await start({ awayBytes: 2 * SEGMENT_BYTES }, { diskReserveBytes: RESERVE_BYTES })
    vi.spyOn(world.sim.broker.log.retained, 'sharedEnd', 'get').mockReturnValue(0)
    await world.postLarge(32)
    await world.turnOver()
    world.shrinkDisk()
    await world.sim.run(3_000, 250)
    expect([world.machine.floor, world.lost().undelivered]).toEqual([SEGMENT_BYTES, 8])
  })

  test.each([{}, { hoursMax: 72 }])(
    'an absent reader with a third of the traffic yields to a burst (%j)',
    async (retention) => {
      const world = await start(retention, { diskReserveBytes: RESERVE_BYTES })
      world.sim.disk.capacityBytes = 24 * SEGMENT_BYTES
      for (let round = 0; round < 32; round++) {
        await world.postLarge(1)
        await world.postLarge(2, 'fill')
      }
      await world.turnOver()
      for (let round = 0; round < 36; round++) {
        await world.postLarge(4, 'fill')
        await world.sim.run(2_000, 500)
      }
      expect(world.lost().undelivered).toBeGreaterThan(0)
    },
  )

  test('polling is not progress', async () => {
    const world = await startOnDisk({ attemptsMax: 99 })
    await world.postLarge(32)
    for (let poll = 0; poll < 6; poll++) {
      await world.sim.finish(world.sim.receive({ messagesMax: 1 }))
      await world.pass(RETENTION_MS / 5)
    }
    world.shrinkDisk()
    await world.retain()
    expect(world.lost().undelivered).toBeGreaterThan(0)
    await world.postLarge(1)
  })

  test('a progressing reader loses nothing, and stops the sends of its topic until it has caught up', async () => {
    const world = await startOnDisk()
    await world.postLarge(32)
    await world.turnOver()
    await world.ackOne()
    world.shrinkDisk()
    await world.sim.run(3_000, 250)
    await expect(world.postLarge(1)).rejects.toMatchObject({
      code: 'LIMIT_REACHED',
      message: expect.stringContaining('consumer group g is furthest behind'),
    })
    expect(world.sim.broker.room.refused()).toMatchObject([{ owner: 1 }])
    await world.post(['other'], 'fill')
    expect(await world.consume()).toHaveLength(31)
    await world.retain()
    await world.postLarge(1)
  })

  test('an outage makes no reader absent', async () => {
    const world = await startOnDisk()
    await world.postLarge(32)
    await world.sim.broker.close()
    world.sim.clock.advance(9 * RETENTION_MS)
    await world.restart(world.options)
    world.shrinkDisk()
    await world.pass(25_000)
    expect(world.holdings()).toEqual([['subscription', 'g', 32, false]])
    expect(await world.consume()).toHaveLength(32)
  })
})

test.each([
  ['an absent reader yields near', 8.5, false, 8],
  ['an absent reader loses nothing well below', 10, false, 0],
  ['a progressing reader loses nothing near', 8.5, true, 0],
])("%s its topic's quota of stored bytes", async (_, quotaMessages, isProgressing, lost) => {
  const world = await start()
  const { sim } = world
  await world.postLarge(8)
  await world.age()
  await world.post(['young'])
  if (isProgressing) await world.ackOne()
  const value = Math.round((quotaMessages - Number(isProgressing)) * LARGE_BYTES)
  const quota = [{ scope: 'topic', name: 't', key: 'quota.storedBytes', value }] as const
  await sim.finish(new SettingsOperations(sim.broker).change(requestKey(), quota, true))
  await world.pass(25_000)
  expect(world.lost().undelivered).toBe(lost)
  expect(await world.consume()).toContain('young')
})

describe('under the size limit', () => {
  const LIMIT = { hours: 72, bytes: 4 * SEGMENT_BYTES }

  /** Sends half a segment for each round of retention, and returns how many sends were refused. */
  async function flood(world, rounds, between = async () => undefined) {
    let refused = 0
    for (let round = 0; round < rounds; round++) {
      await world.postLarge(4).catch(() => refused++)
      await between()
      await world.sim.run(10_000, 1_000)
    }
    return refused
  }

  test('a reader that has never finished a message stops no sender, and nothing is copied for it', async () => {
    const world = await start(LIMIT)
    const { sim } = world
    await sim.finish(sim.admin.createGroup(groupRequest('abandoned', 'latest', 0, 9)))
    await world.consume({ group: 'abandoned' })
    expect(await flood(world, 20, () => world.consume())).toBe(0)
    expect([world.lost().undelivered, world.machine.movedBytes]).toEqual([0, 0])
    expect(world.lost('abandoned').undelivered).toBeGreaterThan(40)
  })

  test("many absent readers of the same messages do not displace another reader's", async () => {
    const world = await start(LIMIT)
    const { sim } = world
    await sim.finish(sim.admin.createTopic('other', 1, 1))
    await world.consume({ group: 'alone', topic: 'other' })
    for (const group of numbered('absent', 4)) {
      await sim.finish(sim.admin.createGroup(groupRequest(group, 'latest', 0, 9)))
      await world.consume({ group })
    }
    await world.postLarge(5)
    await world.consume()
    await world.postLarge(6, 'other')
    for (let round = 0; round < 10; round++) {
      await world.postLarge(4, 'fill')
      await sim.run(10_000, 1_000)
    }
    expect(world.machine.floor).toBeGreaterThan(SEGMENT_BYTES)
    expect(await world.consume({ group: 'alone', topic: 'other' })).toHaveLength(6)
  })

  test('a reader that gives up its backlog keeps the message that it is working on', async () => {
    const world = await start(LIMIT)
    const { sim } = world
    await sim.finish(sim.admin.createGroup(groupRequest('busy', 'earliest', 0, 9)))
    await sim.finish(sim.receive({ group: 'busy', invisibleMs: HOUR_MS }))
    expect(await flood(world, 20, () => world.consume())).toBe(0)
    expect(world.lost('busy').undelivered).toBeGreaterThan(0)
    expect(world.lost('busy').unacknowledged).toBe(0)
  })

  test('a slow reader loses nothing, and its senders are refused', async () => {
    const world = await start(LIMIT)
    expect(await flood(world, 20, () => world.ackOne())).toBeGreaterThan(0)
    expect(world.lost().undelivered).toBe(0)
    expect(world.sim.broker.retention.limit.logBytes).toBeLessThan(2 * LIMIT.bytes)
    await world.post(['other'], 'fill')
  })

  test("the preview of a lower limit names the topic that a slow reader's backlog would close", async () => {
    const world = await start({ hours: 72 })
    await world.postLarge(48)
    const { retention } = world.sim.broker.settings
    const effects = await world.sim.finish(
      previewKeeping(world.sim.broker, { ...retention, bytes: 2 * SEGMENT_BYTES }),
    )
    expect(effects).toMatchObject([{ topic: 't', overrunBytes: expect.toSatisfy((bytes) => bytes > 0) }])
  })

  test('the retries of a slow reader are never refused', async () => {
    const world = await start(LIMIT)
    const { room, retention } = world.sim.broker
    vi.spyOn(retention.keptBytes, 'byTopic', 'get').mockReturnValue(new Map([[1, 1]]))
    vi.spyOn(retention, 'fillsDisk').mockReturnValue(true)
    const refusals = ['t', '%RETRY%g'].map((name) => room.tryKeep({ id: 1, name, retentionMs: 0 }, 1)?.code)
    expect(refusals).toEqual(['LIMIT_REACHED', undefined])
  })

  test('a reader that has stopped yields after an hour, although the retention time is longer', async () => {
    const world = await start(LIMIT)
    expect(await flood(world, 16)).toBeGreaterThan(0)
    await world.pass(HOUR_MS - 600_000)
    await expect(world.postLarge(1)).rejects.toMatchObject({ code: 'LIMIT_REACHED' })
    await world.pass(660_000)
    expect(await flood(world, 12)).toBe(0)
    expect(world.lost().undelivered).toBeGreaterThan(0)
  })

  test('the oldest parked transactions yield beyond half of the quota', async () => {
    const bodies = ['old', 'middle', 'new'].map((name) => name.padEnd(0.2 * SEGMENT_BYTES))
    const world = await parked({ bytes: 2 * SEGMENT_BYTES }, bodies)
    await world.age()
    const [oldest, ...others] = [...world.machine.transactions()].map(({ transaction }) => transaction)
    expect([oldest > 1, others.length]).toEqual([true, 1])
  })
})
