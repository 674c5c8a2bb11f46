/** A setting that keeps more than was admitted stops only the topic that it affects, and says so before and after. */
import { expect, test } from 'vitest'
import type { GroupSettingKey, SettingChange } from '../../../src/base/attributes/settings.ts'
import { keepingWarnings } from '../../../src/base/text/keeping-text.ts'
import { HOUR_MS } from '../../../src/base/units.ts'
import { parseTransactionId } from '../../../src/broker/machine/index.ts'
import type { TopicKeeping } from '../../../src/broker/settings/keeping-preview.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import { retentionStatus } from '../../../src/health/status/member/describe-member.ts'
import { judgeGroup } from '../../../src/health/status/verdict/status-verdict.ts'
import { visibleStatus } from '../../../src/health/status/member/status-visibility.ts'
import { obstacleTo } from '../../../src/ops/clients/status-wait.ts'
import { up } from '../../cli/made-up.ts'
import { delayed, half, message, requestKey, type SimBroker } from '../../support/simulated/sim-broker.ts'
import { connectOf } from '../../broker/machine/support/mqtt-scene.ts'
import { AmqpWorld, sendOf } from '../../broker/support/amqp-world.ts'
import { MqttWorld, publicationOf } from '../../broker/support/mqtt-world.ts'
import { RetentionWorld, SEGMENT_BYTES } from '../../broker/support/retention-world.ts'

/** The quota holds 15 large messages. */
const OPTIONS = { retention: { hours: 72, bytes: 8 * SEGMENT_BYTES, awayBytes: 0 } }
const ALL_OK = { t: true, delayed: true, transaction: true, jms: true, will: true }
const ONLY_T_REFUSED = { ...ALL_OK, t: false }
let serial = 0

function setting(key: GroupSettingKey, value?: number): SettingChange[] {
  return [{ scope: 'group', name: '', key, value }]
}

async function change(sim: SimBroker, to: SettingChange[] | TopicKeeping): Promise<void> {
  await sim.finish(
    Array.isArray(to)
      ? new SettingsOperations(sim.broker).change(requestKey(), to, true)
      : sim.admin.updateTopic(to),
  )
}

function preview(sim: SimBroker, of: SettingChange[] | TopicKeeping) {
  const operations = new SettingsOperations(sim.broker)
  return sim.finish(Array.isArray(of) ? operations.previewKeeping(of) : operations.previewKeeping([], of))
}

async function sendLarge({ sim }: RetentionWorld): Promise<void> {
  const body = String(++serial).padEnd(SEGMENT_BYTES / 4, 'x')
  await sim.finish(sim.broker.operations.send(message('t', body, '', sim.broker.now())))
}

/** Topic `t` has these attributes and `count` large messages. */
async function filled(attributes: object, count: number): Promise<RetentionWorld> {
  const world = await RetentionWorld.start(OPTIONS)
  const { sim } = world
  await change(sim, { name: 't', ...attributes })
  for (const [name, type] of Object.entries({ reminders: 3, pay: 4, home: 1 }))
    await sim.finish(sim.admin.createTopic(name, type, 1))
  await AmqpWorld.on(sim).setAutoCreate(true)
  for (let sent = 0; sent < count; sent++) await sendLarge(world)
  await sim.finish(sim.broker.room.kept.measure())
  return world
}

/** Whether each kind of sender is accepted. */
async function trySenders({ sim }: RetentionWorld): Promise<typeof ALL_OK> {
  const { operations } = sim.broker
  const isSent = (sending: Promise<unknown>): Promise<boolean> =>
    sim.finish(sending).then(
      () => true,
      (error) => (expect(error).toMatchObject({ code: 'LIMIT_REACHED' }), false),
    )
  const body = `small ${++serial}`
  const jms = AmqpWorld.on(sim, `g/${serial}`)
  const { connection } = await jms.attach()
  const will = publicationOf('home/lamp', 'offline')
  return {
    t: await isSent(operations.send(message('t', body, '', sim.broker.now()))),
    delayed: await isSent(operations.send(delayed('reminders', body, sim.broker.now() + HOUR_MS))),
    transaction: await isSent(operations.send(half('pay', body))),
    jms: (await jms.outcomes(sendOf(connection, body)))[0] === 'done',
    will: (await MqttWorld.on(sim, 2 * serial).submit(connectOf(body, { will })))[0] === 'connected',
  }
}

function statusOf({ sim }: RetentionWorld, seesNames = true) {
  const { status, ...leader } = up(1, { retention: retentionStatus(sim.broker) })
  const reader = { seesEveryTopic: seesNames, seesTopic: () => seesNames, seesGroup: () => seesNames }
  const members = [{ ...leader, status: visibleStatus(status, reader) }, up(2), up(3)]
  return judgeGroup({ group: 'broker-0', members })
}

test.each([
  ['a lower retention.bytes', { keepUnconsumed: true }, 12, setting('retention.bytes', 4 * SEGMENT_BYTES)],
  ['a longer --retention', {}, 20, { name: 't', retentionMs: 100 * HOUR_MS }],
  ['--keep-unconsumed', {}, 20, { name: 't', keepUnconsumed: true }],
])(
  '%s refuses only its topic, as previewed, also under a new leader',
  async (_what, attributes, count, to) => {
    const world = await filled(attributes, count)
    const effects = await preview(world.sim, to)
    expect(statusOf(world).verdict).toBe('healthy')
    await change(world.sim, to)
    await world.retain()
    const { findings, verdict } = statusOf(world)
    expect(await trySenders(world)).toEqual(ONLY_T_REFUSED)
    const [{ keptBytes, overrunBytes }] = effects
    expect([effects.length, keptBytes, verdict]).toEqual([1, world.machine.storedBytes(1), 'degraded'])
    expect(findings).toMatchObject([{ code: 'kept-quota-exceeded', topic: 't', keptBytes, overrunBytes }])
    expect(keepingWarnings(effects)).toEqual([
      expect.stringMatching(/^topic t would keep \d+ KiB, which does not fit/),
    ])

    await world.restart(OPTIONS)
    await world.retain()
    expect(await trySenders(world)).toEqual(ONLY_T_REFUSED)
    await world.sim.finish(world.sim.broker.retention.purge.run('t'))
    await world.retain()
    expect([await trySenders(world), statusOf(world).verdict]).toEqual([ALL_OK, 'healthy'])
  },
)

test('a lower retention.bytes stops no other sender before the next measurement either', async () => {
  const world = await filled({ keepUnconsumed: true }, 12)
  await change(world.sim, setting('retention.bytes', 4 * SEGMENT_BYTES))
  expect(await trySenders(world)).toEqual(ONLY_T_REFUSED)
})

test('a setting whose growth fits shows nothing and refuses nothing', async () => {
  const world = await filled({}, 10)
  expect(await preview(world.sim, { name: 't', keepUnconsumed: true })).toEqual([])
  await change(world.sim, { name: 't', keepUnconsumed: true })
  await world.retain()
  expect(await trySenders(world)).toEqual(ALL_OK)
})

test('transactions that commit between two measurements do not exceed the quota', async () => {
  const world = await filled({ keepUnconsumed: true }, 0)
  const { sim } = world
  await expect(async () => {
    for (let count = 0; count < 20; count++) {
      const [text] = await world.send([half('t', String(++serial).padEnd(SEGMENT_BYTES / 4, 'x'))])
      await sim.finish(
        sim.broker.operations.endTransaction({
          topic: 't',
          id: parseTransactionId(text),
          resolution: 'commit',
        }),
      )
    }
  }).rejects.toMatchObject({ code: 'LIMIT_REACHED' })
  expect(world.machine.storedBytes(1)).toBeLessThan(OPTIONS.retention.bytes / 2)
})

test('wills and retained messages with an overrun refuse no topic', async () => {
  const world = await filled({ keepUnconsumed: true }, 0)
  const mqtt = MqttWorld.on(world.sim, 2 * ++serial)
  for (let at = 0; at < 10; at++)
    await mqtt.publish(`home/${at}`, ['x'.repeat(SEGMENT_BYTES / 4)], { isRetained: true })
  await change(world.sim, setting('retention.bytes', 4 * SEGMENT_BYTES))
  expect(await trySenders(world)).toEqual({ ...ALL_OK, will: false })
  expect(statusOf(world).findings).toMatchObject([{ code: 'kept-quota-exceeded', owner: 'mqtt' }])
})

test('status names a topic that has used up its share and its slowest group, but delays no restart', async () => {
  const world = await filled({ keepUnconsumed: true }, 0)
  await world.consume()
  await expect(async () => {
    for (;;) await sendLarge(world)
  }).rejects.toMatchObject({ code: 'LIMIT_REACHED' })
  await world.retain()
  const status = statusOf(world)
  expect(status).toMatchObject({
    verdict: 'degraded',
    findings: [{ code: 'kept-quota-exceeded', topic: 't', slowestGroup: 'g', overrunBytes: 0 }],
    advice: [expect.stringContaining('let consumer group "g" catch up')],
  })
  expect(obstacleTo('healthy', [status])).toBeUndefined()
  const lagging = { ...status.findings[0], code: 'member-lagging' }
  expect(obstacleTo('healthy', [{ ...status, findings: [...status.findings, lagging] }])).toContain(
    'degraded',
  )
  const hidden = statusOf(world, false)
  expect([hidden.verdict, JSON.stringify(hidden.findings).match(/"[tg]\\?"/)]).toEqual(['degraded', null])
  await world.consume()
  await world.retain()
  expect(statusOf(world).verdict).toBe('healthy')
})

test.each([
  ['--no-keep-unconsumed', { keepUnconsumed: true }, { name: 't', keepUnconsumed: false }, 4],
  ['a cleared --retention', { retentionMs: 100 * HOUR_MS }, { name: 't', retentionMs: 0 }, 5],
  ['a shorter --retention', { retentionMs: 100 * HOUR_MS }, { name: 't', retentionMs: HOUR_MS }, 5],
  ['a higher retention.hours', { retentionMs: 100 * HOUR_MS }, setting('retention.hours', 100), 5],
])(
  'the preview of %s counts the messages that are no longer kept',
  async (_what, attributes, to, released) => {
    const world = await filled(attributes, 5)
    const received = await world.sim.finish(world.sim.receive({ messagesMax: 2 }))
    await world.ack(received.slice(0, 1))
    await world.sim.finish(world.sim.broker.retention.deleteExpired())
    expect(await preview(world.sim, to)).toMatchObject([
      { topic: 't', releasedMessages: released, unconsumedMessages: 4, overrunBytes: 0 },
    ])
  },
)

test('the preview of a longer --retention counts the released messages that it does not cover', async () => {
  const world = await filled({ keepUnconsumed: true }, 5)
  await world.ack(await world.sim.finish(world.sim.receive({ messagesMax: 3 })))
  await world.retain()
  expect(keepingWarnings(await preview(world.sim, { name: 't', retentionMs: 100 * HOUR_MS }))).toEqual([
    'the retention of topic t would not cover 3 messages that it has already released',
  ])
})

test('the preview of a cleared --retention does not count expired messages that are in flight', async () => {
  const world = await filled({ retentionMs: 100 * HOUR_MS }, 0)
  const { sim } = world
  await sim.finish(sim.broker.operations.send(message('t', 'expired', '', sim.broker.now() - 101 * HOUR_MS)))
  expect(await sim.finish(sim.receive())).toHaveLength(1)
  await sendLarge(world)
  expect(await preview(sim, { name: 't', retentionMs: 0 })).toMatchObject([
    { releasedMessages: 1, unconsumedMessages: 1 },
  ])
})
