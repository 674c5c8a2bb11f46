/** Join, sync, extend and rejoin give every group the cluster's settings and quotas. */
import { expect, test, vi } from 'vitest'
import { catalogSummary } from '../../../src/health/status/cluster/describe-cluster.ts'
import { isolationSetting, type SettingChange } from '../../../src/base/attributes/settings.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { SETTING_CHANGES_MAX } from '../../../src/base/limits.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import { requestKey } from '../../support/simulated/sim-broker.ts'
import { NEVER, World } from './world.ts'

const HOURS = { scope: 'group', name: '', key: 'retention.hours', value: 100 } as const
const CHECKS = { scope: 'group', name: '', key: 'transactions.checksMax', value: 3 } as const
const OF_TOPIC = { scope: 'topic', name: 't', key: 'quota.storedBytes', value: 1_000 } as const
const OF_USER = { scope: 'user', name: 'root', key: 'quota.connections', value: 5 } as const
const OF_NAMESPACE = { scope: 'namespace', name: 'n', key: 'quota.connections', value: 7 } as const

function set(world: World, group: string, ...changes: SettingChange[]): Promise<unknown> {
  const { sim } = world.at(group)
  return world.finish(new SettingsOperations(sim.broker).change(requestKey(), changes, false))
}

const settingsOf = (world: World, group: string) => world.at(group).sim.broker.machine.settings()
const digestOf = (world: World, group: string) =>
  catalogSummary(world.at(group).sim.broker.machine).settingsDigest
const sync = (world: World, importFrom: string[] = []) =>
  world.finish(world.at('a').admin.sync({ importFrom, dryRun: false }, NEVER))

test("a joining group gets the cluster's settings and brings its quotas, but overrides no configuration", async () => {
  const world = await World.start('a', 'b')
  await set(world, 'a', HOURS, OF_USER)
  await set(world, 'b', CHECKS, OF_NAMESPACE)
  const { warnings } = await world.join(['a', 'b'])
  expect(settingsOf(world, 'a')).toEqual([HOURS, OF_USER, OF_NAMESPACE])
  expect(settingsOf(world, 'b')).toEqual([HOURS, CHECKS, OF_USER, OF_NAMESPACE])
  expect(warnings).toContainEqual(
    expect.stringContaining('b has setting transactions.checksMax, which a lacks'),
  )
})

test('a new copy of a topic gets its quotas, and a sync repairs a difference', async () => {
  const world = await World.start('a', 'b')
  await world.join(['a', 'b'])
  await world.finish(world.at('a').sim.admin.createTopic('t', 0, 1))
  await set(world, 'a', OF_TOPIC)
  expect((await sync(world)).changes).toEqual([])
  const request = { topics: ['t'], all: false, brokerGroups: [], fenceMs: 200, dryRun: false }
  await world.finish(world.at('a').admin.extend(request, NEVER))
  expect(settingsOf(world, 'b')).toEqual([OF_TOPIC])

  await set(world, 'a', HOURS, { ...OF_TOPIC, value: 2 })
  expect(digestOf(world, 'b')).not.toBe(digestOf(world, 'a'))
  await sync(world)
  expect(settingsOf(world, 'b')).toEqual([HOURS, { ...OF_TOPIC, value: 2 }])
  expect(digestOf(world, 'b')).toBe(digestOf(world, 'a'))
})

test.each([
  ['to', 'a', 'b', []],
  ['from', 'b', 'a', ['b']],
])(
  'a copy %s a group that is interrupted after the first batch has an unknown outcome, and a repeat finishes it',
  async (_, from, to, importFrom) => {
    const world = await World.start('a', 'b')
    await world.join(['a', 'b'])
    const quotas = Array.from({ length: SETTING_CHANGES_MAX }, (__, at) => ({
      ...OF_NAMESPACE,
      name: `n${at}`,
    }))
    await set(world, from, ...quotas)
    await set(world, from, OF_USER)
    const { steps } = world.at(to)
    const importSettings = steps.importSettings.bind(steps)
    vi.spyOn(steps, 'importSettings')
      .mockImplementationOnce(importSettings)
      .mockRejectedValueOnce(new BrokerError('DISK_FULL', 'interrupted'))
    await expect(sync(world, importFrom)).rejects.toMatchObject({ outcome: 'unknown' })
    expect(settingsOf(world, to)).toHaveLength(SETTING_CHANGES_MAX)
    await sync(world, importFrom)
    expect(settingsOf(world, to)).toHaveLength(SETTING_CHANGES_MAX + 1)
    expect(digestOf(world, 'b')).toBe(digestOf(world, 'a'))
  },
)

test('a restored group gets the settings of the cluster and loses those of its backup', async () => {
  const world = await World.start('a', 'b')
  await set(world, 'a', CHECKS)
  await world.join(['a', 'b'])
  const backup = await world.backUp('b')
  await set(world, 'a', HOURS, { ...CHECKS, value: undefined })
  await world.restore(backup)
  await world.join(['a', 'b'])
  expect(settingsOf(world, 'b')).toEqual([HOURS])
})

test('a copy withholds a retention that would delete messages', async () => {
  const world = await World.withSegments(1 << 17, 'a', 'b')
  await world.join(['a', 'b'])
  const { sim } = world.at('b')
  await world.finish(sim.admin.createTopic('t', 0, 1))
  for (let at = 0; at < 8; at++) await sim.send('t', [String(at).padEnd(50_000, '.')])
  await set(world, 'a', { ...HOURS, key: 'retention.bytes', value: 1 << 17 }, CHECKS)
  const { warnings } = await sync(world)
  expect(settingsOf(world, 'b')).toEqual([CHECKS])
  expect(warnings).toEqual([expect.stringContaining('b keeps its setting retention.bytes')])
})

test('a rejoin warns that it keeps a retention whose removal would delete messages', async () => {
  const world = await World.withSegments(1 << 17, 'a', 'b')
  const longer = { ...HOURS, value: 10_000 }
  await set(world, 'a', longer)
  await world.join(['a', 'b'])
  const { sim } = world.at('b')
  await world.finish(sim.admin.createTopic('t', 0, 1))
  for (let at = 0; at < 4; at++) await sim.send('t', [String(at).padEnd(50_000, '.')])
  const backup = await world.backUp('b')
  await set(world, 'a', { ...HOURS, value: undefined })
  await world.restore(backup)
  for (const name of ['a', 'b']) world.at(name).sim.clock.wallOffsetMs = 1_000 * 3_600_000
  const { warnings } = await world.join(['a', 'b'])
  expect(settingsOf(world, 'b')).toEqual([longer])
  expect(warnings).toContainEqual(expect.stringContaining('"config unset retention.hours --broker-groups b"'))
})

test('a new group takes the isolation of the cluster, and a group with topics is refused', async () => {
  const world = await World.start('a', 'b', 'c')
  await set(world, 'a', isolationSetting(false))
  await world.finish(world.at('c').sim.admin.createTopic('live%t', 1, 1))
  await expect(world.join(['a', 'c'])).rejects.toThrow('namespaces.isolate is "false" in a but "true" in c')
  await world.join(['a', 'b'])
  const isOn = (group: string) => world.at(group).sim.broker.settings.isOn('namespaces.isolate')
  expect(['a', 'b', 'c'].map(isOn)).toEqual([false, false, true])
})
