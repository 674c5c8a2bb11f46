/** Settings that are changed through the log take effect without a restart, after a preview of what they delete. */
import { expect, test } from 'vitest'
import type { GroupSettingKey, SettingChange } from '../../../src/base/attributes/settings.ts'
import { BrokerMachine } from '../../../src/broker/machine/index.ts'
import { GroupSettings } from '../../../src/broker/settings/group-settings.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import { CONFIG_DEFAULTS } from '../../../src/config/config.ts'
import { groupRequest, LONG_TICKS, requestKey, SimBroker } from '../../support/simulated/sim-broker.ts'

const SEGMENT_BYTES = 1 << 17
const HOUR_MS = 3_600_000
const RETENTION = { hours: 10, bytes: undefined, awayBytes: 0 }

function group(key: GroupSettingKey, value?: number): SettingChange[] {
  return [{ scope: 'group', name: '', key, value }]
}

function operationsOf(sim: SimBroker): SettingsOperations {
  return new SettingsOperations(sim.broker)
}

function change(
  sim: SimBroker,
  changes: readonly SettingChange[],
  acceptsDataLoss = false,
): Promise<unknown> {
  return sim.finish(operationsOf(sim).change(requestKey(), changes, acceptsDataLoss))
}

/** About four segments: topic `t`, of which group `g` has received one message, and topic `u`, which nobody reads. */
async function filled(): Promise<SimBroker> {
  const sim = await SimBroker.start({ ...LONG_TICKS, segmentBytes: SEGMENT_BYTES, retention: RETENTION })
  for (const topic of ['t', 'u']) await sim.finish(sim.admin.createTopic(topic, 0, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 2)))
  await sim.send('u', ['unread'])
  for (let batch = 0; batch < 25; batch++) {
    await sim.send(
      't',
      Array.from({ length: 20 }, (_, at) => `${batch}-${at}`.padEnd(1_000, '.')),
    )
  }
  await sim.finish(sim.receive({ messagesMax: 1, invisibleMs: 10 * HOUR_MS }))
  return sim
}

test('a smaller retention size deletes exactly what its preview showed, and only once it is confirmed', async () => {
  const sim = await filled()
  const { machine } = sim.broker
  const smaller = group('retention.bytes', 2.5 * SEGMENT_BYTES)
  const preview = await sim.finish(operationsOf(sim).preview(smaller))
  await expect(change(sim, smaller)).rejects.toMatchObject({ code: 'ILLEGAL_OPERATION' })
  await sim.run(20_000, 1_000)
  expect(machine.floor).toBe(0)

  await change(sim, smaller, true)
  await sim.run(20_000, 1_000)
  expect(machine.floor).toBeGreaterThan(0)
  expect(preview).toMatchObject({
    deletedBytes: machine.floor,
    deletedMessages: (machine.queue(1)?.minOffset ?? 0) + 1,
    unread: [
      { topic: 't', consumerGroup: 'g', messages: machine.missedInAll },
      { topic: 'u', consumerGroup: '', messages: 1 },
    ],
  })
})

test('a set retention time overrides the file, and unsetting it needs confirmation if that deletes', async () => {
  const sim = await filled()
  await sim.finish(sim.admin.deleteGroup('g'))
  await change(sim, group('retention.hours', 100))
  sim.clock.advance(11 * HOUR_MS)
  await sim.run(20_000, 1_000)
  expect(sim.broker.machine.floor).toBe(0)
  await sim.finish(sim.admin.updateTopic({ name: 't', retentionMs: 50 * HOUR_MS }))

  const { warnings } = await sim.finish(operationsOf(sim).preview(group('retention.hours')))
  expect(warnings).toEqual([expect.stringMatching(/while there is room.*: t$/)])
  await sim.finish(sim.admin.updateTopic({ name: 't', retentionMs: 0 }))
  const { deletedBytes } = await sim.finish(operationsOf(sim).preview(group('retention.hours')))
  await expect(change(sim, group('retention.hours'))).rejects.toMatchObject({ code: 'ILLEGAL_OPERATION' })
  await change(sim, group('retention.hours'), true)
  await sim.run(20_000, 1_000)
  expect(deletedBytes).toBeGreaterThan(0)
  expect(sim.broker.machine.floor).toBe(deletedBytes)
})

test('groups.autoCreate takes effect at once', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  const receive = (): Promise<unknown> => sim.finish(sim.receive({ pollUntilMono: sim.clock.mono() }))
  await change(sim, group('groups.autoCreate', 0))
  await expect(receive()).rejects.toMatchObject({ code: 'GROUP_NOT_FOUND' })
  await change(sim, group('groups.autoCreate'))
  await receive()
  expect(sim.broker.machine.group('g')).toBeDefined()
})

test('a member that has not applied the upgrade does not tell name servers that it isolates classic clients', () => {
  const config = { ...CONFIG_DEFAULTS, namespaces: { isolate: true } }
  const view = { level: 16, settingsVersion: 0, setting: () => undefined }
  expect(new GroupSettings(config, view).value('namespaces.isolateClassic')).toBe(0)
})

test('a default that follows another key follows its value in effect', () => {
  const changes = [...group('retention.hours', 5), ...group('topics.autoCreate', 1)]
  const after = (remoting: object): GroupSettings =>
    new GroupSettings({ ...CONFIG_DEFAULTS, remoting }, new BrokerMachine()).after(changes)
  const shown = (settings: GroupSettings, key: GroupSettingKey): unknown => [
    settings.value(key),
    settings.source(key),
  ]
  expect(shown(after({}), 'retention.hours')).toEqual([5, 'set'])
  expect(shown(after({}), 'remoting.autoCreateTopics')).toEqual([1, 'default'])
  expect(shown(after({ autoCreateTopics: false }), 'remoting.autoCreateTopics')).toEqual([0, 'file'])
})

test.each([
  [undefined, 4],
  [8 << 20, 15.5],
  [4 << 20, 15.5],
])('with the body limit set to %s, a body expands to %s MiB', (bytes, mebibytes) => {
  const settings = new GroupSettings(CONFIG_DEFAULTS, {
    level: 17,
    settingsVersion: 0,
    setting: (_scope, _name, key) => (key === 'messages.bodyBytesMax' ? bytes : undefined),
  })
  expect(settings.decodedBodyBytesMax).toBe(mebibytes * 2 ** 20)
})

test('a key that only an earlier release knows can be copied from another group, and is not listed', async () => {
  const sim = await SimBroker.start({ ...LONG_TICKS, retention: RETENTION })
  const stored = { scope: 'group', name: '', key: 'retention.graceHours', value: 0 } as const
  await change(sim, [stored])
  // The groups of a cluster compare these rows, and one of 1.2.0 still has this one.
  expect(sim.broker.machine.settings()).toContainEqual(stored)
  expect((await sim.finish(operationsOf(sim).list())).map(({ key }) => key)).not.toContain(stored.key)
})
