/** The whole procedure, on a model of the hosts. */
import { expect, test } from 'vitest'
import { deployed, directoryWith, edit, Workstation } from './workstation.ts'

test('a deploy founds the group, a repeat changes nothing, and an edit reaches every member', async () => {
  const [station, conf] = [new Workstation(), directoryWith()]
  const { model, ports } = station
  expect((await station.deploy(conf)).steps.filter(({ type }) => type === 'found')).toHaveLength(3)
  expect(ports.lines).toContain('Carry out this plan?')
  expect(await model.check()).toMatchObject([{ group: 'g0', verdict: 'healthy' }])
  const { clusterId } = model.groups.get('g0')
  const records = new Map(ports.records)
  expect(await station.deploy(conf)).toMatchObject({ steps: [], revision: 1, clusterIds: { g0: clusterId } })
  expect(ports.records).toEqual(records)

  edit(conf, 'info', 'error')
  await station.deploy(conf)
  expect(ports.lines).toContain(`Plan for cluster c (g0: ${clusterId}), revision 2:`)
  expect(station.logLevels()).toEqual(['error', 'error', 'error'])
  expect(station.recordOn('c')).toMatchObject({ revision: 2, groups: { g0: { clusterId } }, unfinished: {} })
  expect(model.faults).toEqual([])
  expect([ports.locked.size, ports.clock.timers]).toEqual([0, 0])
})

test.each([{ dryRun: true }, {}])('a plan that is not confirmed changes no host: %j', async (flags) => {
  const station = new Workstation()
  station.ports.answer = false
  const result = await station.deploy(directoryWith(), flags).then(() => 'planned', String)
  expect(result).toMatch(flags.dryRun ? 'planned' : 'the plan was not confirmed')
  expect(['a', 'b', 'c'].map((host) => station.model.host(host).files.size)).toEqual([0, 0, 0])
  expect([station.ports.locked.size, station.ports.records.size]).toEqual([0, 0])
})

test('the hosts know of an interrupted deploy until one finishes', async () => {
  const { station, conf } = await deployed()
  edit(conf, 'info', 'error')
  station.failOnce('run', 'c')
  await expect(station.deploy(conf)).rejects.toThrow('interrupted')
  await station.deploy(conf)
  expect(station.ports.lines).toContain('note: the deploy of revision 2 was begun and has not finished')
  expect(station.recordOn('a').unfinished).toEqual({})
})

test('a deploy continues without a host that is off, and that host catches up when it is back', async () => {
  const { station, conf } = await deployed()
  station.powerOff('c')
  await expect(station.deploy(conf)).rejects.toThrow('add --without-host c.')
  const withoutHost = ['c']
  expect((await station.deploy(conf, { withoutHost })).steps).toEqual([])

  edit(conf, 'info', 'error')
  await expect(station.deploy(conf, { withoutHost })).rejects.toThrow(
    /without c, the restart of . stops its group/,
  )
  const { steps } = await station.deploy(conf, { withoutHost, allowDowntime: true })
  expect(new Set(steps.map(({ host }) => host))).toEqual(new Set(['a', 'b']))
  expect([station.recordOn('a').revision, station.recordOn('c').revision]).toEqual([2, 1])

  station.ports.off.clear()
  await station.deploy(conf)
  expect(station.logLevels()).toEqual(['error', 'error', 'error'])
  expect(station.recordOn('c')).toEqual(station.recordOn('a'))
})

test('a deploy without a host fails if the others do not serve', async () => {
  const { station, conf } = await deployed()
  station.powerOff('c')
  edit(conf, 'info', 'debug')
  await expect(station.deploy(conf, { withoutHost: ['c'], allowDowntime: true })).rejects.toThrow(
    'did not recover',
  )
  expect(station.logLevels().filter((level) => level === 'debug')).toHaveLength(1)
})

test.each([
  [['b', 'c'], 'must leave a majority of a, b, c'],
  [['z'], 'names z, but the hosts are a, b, c'],
  [['c'], 'g0 has no member on c yet'],
])('--without-host %j is refused for a new group', async (withoutHost, message) => {
  await expect(new Workstation().deploy(directoryWith(), { withoutHost })).rejects.toThrow(message)
})

test('with most hosts off, the advice is to start or replace them', async () => {
  const { station, conf } = await deployed()
  station.powerOff('b', 'c')
  await expect(station.deploy(conf)).rejects.toThrow(
    /b: no route to host\nc: no route to host\n.*bring back b, c.*\n.*in place of b, c.*\n {2}See/,
  )
})
