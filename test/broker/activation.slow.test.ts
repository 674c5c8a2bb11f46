import { expect, test, vi } from 'vitest'
import { isolationSetting } from '../../src/base/attributes/settings.ts'
import { nodeId } from '../../src/base/brand.ts'
import { SETTING_CHANGES_MAX, SETTINGS_MAX } from '../../src/base/limits.ts'
import { Activation, type PeerLevels } from '../../src/broker/activation.ts'
import { requireGroupLevel } from '../../src/broker/catalog/policy-update.ts'
import { SettingsOperations } from '../../src/broker/settings/settings-operations.ts'
import { encodeCommand } from '../../src/broker/machine/index.ts'
import { NEWEST_LEVEL, SERVED_LEVEL } from '../../src/broker/machine/levels.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'
import { groupRequest, requestKey, SimBroker } from '../support/simulated/sim-broker.ts'

/** A group of whose other members the programs know these levels, or which are away. */
function others(...levels: readonly (number | undefined)[]): PeerLevels & { known: (number | undefined)[] } {
  const known = [...levels]
  return { known, peers: () => known.map((_, at) => nodeId(at + 2)), levelOf: (peer) => known[peer - 2] }
}

const DAY_MS = 86_400_000

/** A member that a release of this level has stopped. */
async function stoppedAt(level: number, settingCount = 0): Promise<SimBroker> {
  using _open = vi.spyOn(Activation.prototype, 'open').mockReturnValue(undefined)
  using _start = vi.spyOn(Activation.prototype, 'start').mockReturnValue(undefined)
  const sim = await SimBroker.start()
  await sim.finish(sim.broker.log.propose(encodeCommand({ type: 'activate', level })))
  const keys = Array.from({ length: settingCount }, (_, at) => `k${at}`)
  while (keys.length > 0) {
    const changes = keys.splice(0, SETTING_CHANGES_MAX).map((key) => ({ ...isolationSetting(true), key }))
    const command = encodeCommand({ type: 'changeSettings', request: requestKey(), changes })
    await sim.finish(sim.broker.log.propose(command))
  }
  await sim.finish(sim.broker.close())
  return sim
}

test('a group of one is at the newest level as soon as it leads', async () => {
  const sim = await SimBroker.start()
  expect(sim.broker.machine.level).toBe(NEWEST_LEVEL)
})

test.each([
  ['a majority of this release', 1, [NEWEST_LEVEL, undefined], NEWEST_LEVEL],
  ['such a majority after an interruption', 10, [NEWEST_LEVEL, undefined], NEWEST_LEVEL],
  ['a member of the last release', 1, [NEWEST_LEVEL, SERVED_LEVEL], SERVED_LEVEL],
  ['members that have disconnected since their vote', 1, [NEWEST_LEVEL, undefined, undefined], SERVED_LEVEL],
])('a group that is founded by %s (%i, %j) first serves at level %i', async (_, stored, known, level) => {
  const sim = await SimBroker.start({ after: await stoppedAt(stored), peerLevels: others(...known) })
  expect(sim.levelsServed).toEqual([level])
})

test.each([17, SERVED_LEVEL])(
  'a group of level %i goes above the served level only when every member is there and knows the level',
  async (level) => {
    const peerLevels = others(NEWEST_LEVEL, undefined)
    const sim = await SimBroker.start({ after: await stoppedAt(level), peerLevels })
    await sim.run(3_000)
    expect(sim.broker.machine.level).toBe(SERVED_LEVEL)
    peerLevels.known[1] = SERVED_LEVEL
    const { lastIndex } = sim.log
    await sim.run(3_000)
    expect([sim.broker.machine.level, sim.log.lastIndex]).toEqual([SERVED_LEVEL, lastIndex])
    peerLevels.known[1] = NEWEST_LEVEL
    await sim.run(1_500)
    expect(sim.broker.machine.level).toBe(NEWEST_LEVEL)
  },
)

test('a command of a higher level does not go into the log, and is refused with a sentence', async () => {
  const peerLevels = others(SERVED_LEVEL)
  const sim = await SimBroker.start({ peerLevels })
  const before = sim.log.lastIndex
  const create = () => sim.finish(sim.admin.createGroup({ ...groupRequest('g', '', 0, 0), unordered: true }))
  const refusal = { code: 'NOT_IMPLEMENTED', outcome: 'none', message: expect.stringMatching(/level 19/) }
  await expect(create()).rejects.toMatchObject(refusal)
  expect(sim.log.lastIndex).toBe(before)
  peerLevels.known[0] = NEWEST_LEVEL
  await sim.run(1_500)
  await create()
})

test.each([1, 4, 10, 17])(
  'a leader raises level %i without its absent members before it serves, and the outage counts as a pause',
  async (level) => {
    const stopped = await stoppedAt(level)
    const stoppedMs = stopped.broker.machine.now
    stopped.clock.advance(DAY_MS)
    const sim = await SimBroker.start({ after: stopped, peerLevels: others(undefined, undefined) })
    await sim.finish(sim.admin.createTopic('t', 0, 1))
    const { now, pausedMs } = sim.broker.machine
    expect([stopped.broker.machine.level, sim.levelsServed]).toEqual([level, [SERVED_LEVEL]])
    expect(pausedMs).toBeGreaterThan(DAY_MS - 5_000)
    expect(now - pausedMs - stoppedMs).toBeLessThan(5_000)
  },
)

test('a leader with no room for another setting serves, so that an operator can make room', async () => {
  const sim = await SimBroker.start({ after: await stoppedAt(17, SETTINGS_MAX) })
  expect(sim.levelsServed).toEqual([SERVED_LEVEL])
  const changes = [{ ...isolationSetting(true), key: 'k0', value: undefined }]
  await sim.finish(
    sim.broker.log.propose(encodeCommand({ type: 'changeSettings', request: requestKey(), changes })),
  )
  await sim.run(1_500)
  expect(sim.broker.machine.level).toBe(NEWEST_LEVEL)
})

test('it stops with a remedy if classic clients would lose their backlog without that setting', async () => {
  const view = { level: 16 }
  const settings = { isolatesClassicByDefault: true, isOn: () => true }
  const activation = new Activation({
    view,
    settings,
    clock: new ManualClock(),
    levels: others(),
    log: { leading: false },
  })
  const reply = { type: 'refused', code: 'LIMIT_REACHED', message: 'full' }
  await expect(activation.open(async () => ({ reply }))).rejects.toThrow(
    'set namespaces.isolateClassic to false',
  )
})

test('a new leader runs one opening at a time', async () => {
  using open = vi.spyOn(Activation.prototype, 'open')
  await SimBroker.start()
  expect(open.mock.results.filter(({ value }) => value !== undefined)).toHaveLength(1)
})

test('an attribute of the next level is refused where it arrives, also by a follower that still replays', () => {
  for (const level of [1, SERVED_LEVEL]) {
    expect(() => requireGroupLevel({ level }, { unordered: true })).toThrow('needs format level 19')
    expect(() => requireGroupLevel({ level }, { liteWildcard: true })).not.toThrow()
  }
})

test('members that know more than this program bring the group no higher than it knows', async () => {
  const sim = await SimBroker.start({ peerLevels: others(99, 100) })
  expect(sim.broker.machine.level).toBe(NEWEST_LEVEL)
})

test.each([
  ['a new group isolates classic namespaces', 1, { isolate: true }, 1],
  ['an upgrade does not isolate classic namespaces', 16, { isolate: true }, 0],
  ['nor does an upgrade from a level without settings', 8, { isolate: true }, 0],
  ['an upgrade isolates them if the file says so', 16, { isolate: true, isolateClassic: true }, 1],
])('%s', async (_, level, namespaces, value) => {
  const { machine, settings } = (await SimBroker.start({ after: await stoppedAt(level), namespaces })).broker
  expect([machine.level, settings.value('namespaces.isolateClassic')]).toEqual([NEWEST_LEVEL, value])
})

test.each([
  ['a new group isolates', 1, undefined, true],
  ['a new group whose founding was interrupted isolates', 10, undefined, true],
  ['a new group follows its file', 1, false, false],
  ['an upgraded group keeps its plain names', 18, undefined, false],
  ['so does one from a level without settings', 4, undefined, false],
  ['an upgraded group stays isolated', 18, true, true],
])('%s, and the log then outranks the file', async (_, level, isolate, isOn) => {
  const peerLevels = others(undefined)
  const sim = await SimBroker.start({ after: await stoppedAt(level), peerLevels, namespaces: { isolate } })
  const seen = new Set([sim.broker.settings.isOn('namespaces.isolate')])
  sim.onLedgers = () => seen.add(sim.broker.settings.isOn('namespaces.isolate'))
  peerLevels.known[0] = NEWEST_LEVEL
  await sim.run(1_500)
  expect([sim.broker.machine.level, ...seen]).toEqual([NEWEST_LEVEL, isOn])
  await sim.finish(sim.broker.close())
  const { settings } = (await SimBroker.start({ after: sim, namespaces: { isolate: !isOn } })).broker
  expect([settings.isOn('namespaces.isolate'), settings.value('namespaces.isolateClassic')]).toEqual([
    isOn,
    Number(isOn),
  ])
  expect(settings.overriddenKeys).toContain('namespaces.isolate')
})

test('isolation can be turned on online, once no member follows its file', async () => {
  const peerLevels = others(18)
  const sim = await SimBroker.start({ peerLevels })
  const turnOn = () =>
    sim.finish(new SettingsOperations(sim.broker).change(requestKey(), [isolationSetting(true)], false))
  await expect(turnOn()).rejects.toMatchObject({ code: 'NOT_IMPLEMENTED' })
  peerLevels.known[0] = NEWEST_LEVEL
  await sim.run(1_500)
  await turnOn()
  expect(sim.broker.settings.isOn('namespaces.isolate')).toBe(true)
})
