import { expect, test } from 'vitest'
import { deployedModel, ModelDeployer } from '../model-deployer.ts'
import { directoryWith, edit, Workstation } from '../workstation.ts'

const canary = true

test('a canary upgrades one follower, a repeat stays there, and a plain deploy finishes', async () => {
  const deployer = await deployedModel()
  const first = await deployer.deploy('2.0.0', { canary })
  expect(deployer.versions).toEqual(['1.0.0', '2.0.0', '1.0.0'])
  expect(first).toMatchObject({ canary: { host: 'b', remainingHosts: ['a', 'c'] }, marks: [] })
  expect(new Set(first.steps.map(({ host }) => host))).toEqual(new Set(['b']))
  expect(await deployer.deploy('2.0.0', { canary })).toMatchObject({ steps: [], canary: { host: 'b' } })
  expect(deployer.record.unfinished).toEqual({ deploy: true, canary: 'b' })
  expect(deployer.levels.get('g0')).toBe(1)

  expect((await deployer.deploy('2.0.0')).canary).toBeUndefined()
  expect(deployer.restarted).toEqual(['c', 'a'])
  expect(deployer.record.unfinished).toEqual({})
  expect(deployer.model.faults).toEqual([])
})

test('the former version or the former file takes a canary back', async () => {
  const deployer = await deployedModel()
  await deployer.deploy('2.0.0', { canary })
  await deployer.deploy('1.0.0', { allowDowngrade: true })
  expect([deployer.restarted, deployer.record.unfinished]).toEqual([['b'], {}])

  await deployer.write('settings: {logLevel: error}').deploy('1.0.0', { canary })
  expect((await deployer.write().deploy('1.0.0', { canary })).canary).toBeUndefined()
  expect([deployer.restarted, deployer.record.unfinished]).toEqual([['b'], {}])
})

test('a canary that the change breaks fails, also when it is repeated', async () => {
  const deployer = (await deployedModel()).write('settings: {logLevel: warn}')
  await expect(deployer.deploy('1.0.0', { canary })).rejects.toThrow('did not recover from the restart of b')
  await expect(deployer.deploy('1.0.0', { canary })).rejects.toThrow('the canary has the change, but')
  expect(deployer.restarted).toEqual([])
})

test('a canary neither changes the members nor raises the format level', async () => {
  await expect(new ModelDeployer().write().deploy('1.0.0', { canary })).rejects.toThrow('without --canary')
  const deployer = await deployedModel()
  await expect(deployer.write('', { hosts: 'a, b, d' }).deploy('1.0.0', { canary })).rejects.toThrow(
    'without --canary',
  )
  deployer.model.beforeAction = () => {
    if (deployer.restarted.length === 3) throw new Error('interrupted')
  }
  await expect(deployer.write().deploy('2.0.0')).rejects.toThrow('interrupted')
  await expect(deployer.deploy('2.0.0', { canary })).rejects.toThrow('would raise the format level of g0')
})

test('a canary never shortens retention, because it would delete for its whole group', async () => {
  const deployer = (await deployedModel()).write('settings: {retention: {hours: 1}}')
  await expect(deployer.deploy('1.0.0', { canary })).rejects.toThrow('would delete messages')
  expect(deployer.restarted).toEqual([])
})

test('with two groups the canary is the host that leads neither, and later commands name it', async () => {
  const [station, conf] = [new Workstation(), directoryWith()]
  edit(conf, 'single}', 'single}, {name: g1}')
  await station.deploy(conf)
  station.model.groups.get('g1').leaderId = 2
  edit(conf, 'info', 'error')
  expect((await station.deploy(conf, { canary })).canary.host).toBe('c')
  await station.deploy(conf, { dryRun: true })
  expect(station.ports.lines.filter((line) => line.startsWith('note'))).toEqual([
    'note: revision 2 is a canary on c. A deploy without --canary reaches all hosts.',
  ])
})

test('the canary is a voter, even if only the standbys lead no group', async () => {
  const [station, conf] = [new Workstation(), directoryWith()]
  edit(conf, 'hosts: [a, b, c]', 'sites: {east: [a, b, c], west: [d, e, f]}')
  edit(conf, 'single}', 'single}, {name: g1}, {name: g2}')
  await station.deploy(conf)
  station.model.groups.get('g1').leaderId = 2
  station.model.groups.get('g2').leaderId = 3
  edit(conf, 'info', 'error')
  expect((await station.deploy(conf, { canary })).canary.host).toMatch(/^[abc]$/)
})
