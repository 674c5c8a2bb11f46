/** The whole procedure, on a model of the hosts. */
import { copyFileSync, existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { copyOf, DATA, deployed, edit } from '../deploy/workstation.ts'
import { shellWord } from '../../../src/base/text/shell-word.ts'
import { refusalOf } from '../refusal.ts'

test('a restore sets the data of every member aside, and records the new cluster', async () => {
  const { station, conf } = await deployed()
  const old = station.model.groups.get('g0').clusterId
  const { groups, leftOut, needsDeploy } = await station.restore(conf)
  const [{ clusterId }] = groups
  expect(station.setAside).toEqual([`a ${old}`, `b ${old}`, `c ${old}`])
  expect([leftOut, needsDeploy, station.deleted]).toEqual([[], false, []])
  expect(station.ports.lines[0]).toBe(`Plan for cluster c (g0: ${old}), revision 1:`)
  expect(station.ports.lines).toContain(`b: the former data of g0 is in ${DATA}/before-${clusterId}`)
  expect(station.recordOn('b')).toMatchObject({ groups: { g0: { clusterId } }, replacedClusterIds: [old] })
  expect(station.recordOn('b').unfinished).toEqual({})
})

test('any copy of the directory continues an interrupted restore, and no member is restored twice', async () => {
  const { station, conf } = await deployed()
  const copy = copyOf(conf)
  station.failOnce('restore', 'c')
  await expect(station.restore(conf)).rejects.toThrow('The restore is unfinished')
  await expect(station.deploy(copy)).rejects.toThrow(
    `run "dledger restore ${shellWord(copy)} --from /backups"`,
  )
  await expect(station.deploy(copy, { withoutHost: ['c'] })).rejects.toThrow('/backups --without-host c"')
  await station.restore(copy)
  expect(station.ports.lines).toContain('Continuing an unfinished restore.')
  expect([station.restored, station.setAside.length]).toEqual([['a', 'b', 'c'], 3])
  expect((await station.deploy(conf)).steps).toEqual([])
})

test('a restore that has restored nothing blocks no deploy', async () => {
  const { station, conf } = await deployed()
  const { clusterId } = station.model.groups.get('g0')
  station.failOnce('stop', 'c')
  await expect(station.restore(conf)).rejects.toThrow('unfinished')
  await station.deploy(conf)
  expect(station.ports.lines).toContain(
    'note: the restore with --from /backups was begun and has not finished',
  )
  expect(station.setAside).toEqual([])
  expect(station.recordOn('a')).toMatchObject({ groups: { g0: { clusterId } }, replacedClusterIds: [] })
})

test('a leftover journal of version 0.3.0 deletes nothing, and ends with the next deploy', async () => {
  const { station, conf } = await deployed()
  const path = join(conf, 'unfinished-restore.json')
  copyFileSync('test/formats/unfinished-restore-1.json', path)
  await station.deploy(conf)
  expect(existsSync(path)).toBe(false)
  copyFileSync('test/formats/unfinished-restore-1.json', path)
  await station.restore(conf, { from: { host: 'a', path: '/backups' }, brokerGroup: 'g0' })
  expect([station.setAside.length, station.deleted, existsSync(path)]).toEqual([3, [], false])
})

test('a journal of version 0.3.0 is continued with its own backup', async () => {
  const { station, conf } = await deployed()
  copyFileSync('test/formats/unfinished-restore-1.json', join(conf, 'unfinished-restore.json'))
  Object.assign(station.model.host('a').identities.get('g0'), { clusterId: 'g0-89abcdef', startCount: 1 })
  station.model.host('a').active.clear()
  const { groups } = await station.restore(conf, { from: { host: 'a', path: '/backups' }, brokerGroup: 'g0' })
  expect([groups[0].backup, groups[0].clusterId, station.restored]).toEqual([
    'older',
    'g0-89abcdef',
    ['b', 'c'],
  ])
})

test('data that appears after the plan said "no data" is set aside', async () => {
  const { station, conf } = await deployed()
  const { identities } = station.model.host('b')
  const identity = identities.get('g0')
  identities.clear()
  station.ports.beforeCall = (method) => method === 'stop' && identities.set('g0', identity)
  await station.restore(conf)
  expect(station.ports.lines.join('\n')).toContain('b has no data')
  expect(station.setAside).toContain(`b ${identity.clusterId}`)
})

test('once the restored group has run, a repeat leaves a lost member to deploy', async () => {
  const { station, conf } = await deployed()
  station.failOnce('startRestored', 'c')
  await expect(station.restore(conf)).rejects.toThrow('unfinished')
  station.model.host('c').identities.clear()
  expect(await station.restore(conf)).toMatchObject({ leftOut: ['c'], needsDeploy: true })
  expect(station.restored).toEqual(['a', 'b', 'c'])
  await station.deploy(conf)
  expect(station.model.host('c').identities.get('g0').memberId).toBe(4)
})

test('a repeat starts anew if the restored group has run and has lost its majority', async () => {
  const { station, conf } = await deployed()
  station.failOnce('startRestored', 'c')
  await expect(station.restore(conf)).rejects.toThrow('unfinished')
  const { clusterId } = station.recordOn('a').groups['g0']
  for (const { identities, active } of ['b', 'c'].map((host) => station.model.host(host))) {
    identities.clear()
    active.clear()
  }
  expect(await refusalOf(station.deploy(conf))).toMatchObject({
    code: 'restore-unfinished',
    options: [[{ command: 'restore' }]],
  })
  expect(await station.restore(conf)).toMatchObject({ leftOut: [], needsDeploy: false })
  expect(station.setAside.at(-1)).toBe(`a ${clusterId}`)
})

test('without room for both, the present data is deleted only on request', async () => {
  const { station, conf } = await deployed()
  station.freeBytes = 10
  await expect(station.restore(conf)).rejects.toThrow('add --delete-present-data')
  expect(station.setAside).toEqual([])
  await station.restore(conf, { deletePresentData: true })
  expect(station.deleted).toHaveLength(3)
})

test('a host that missed a restore gets a new member, and keeps its former data', async () => {
  const { station, conf } = await deployed()
  const old = station.model.groups.get('g0').clusterId
  station.powerOff('c')
  await expect(station.restore(conf)).rejects.toThrow('add --without-host c.')
  expect(await station.restore(conf, { withoutHost: ['c'] })).toMatchObject({ leftOut: ['c'] })
  station.ports.off.clear()
  const { steps } = await station.deploy(conf)
  expect(steps.map(({ type }) => type).slice(0, 3)).toEqual(['setAside', 'update', 'admit'])
  expect(station.setAside.at(-1)).toBe(`c ${old}`)
  expect(await station.model.check()).toMatchObject([{ verdict: 'healthy' }])
})

test('former data that the operator has put back by hand is the cluster again', async () => {
  const { station, conf } = await deployed()
  const before = station.model.copy()
  await station.restore(conf)
  for (const [host, state] of before.hosts) station.model.hosts.set(host, state)
  station.model.groups.set('g0', before.groups.get('g0'))
  expect((await station.deploy(conf)).steps).toEqual([])
  expect(station.recordOn('a').replacedClusterIds).toEqual([])
})

test.each(['running', 'stopped', 'off'])(
  'an older copy of version 0.3.0 leaves no second cluster unannounced: its members are %s',
  async (state) => {
    const { station, conf } = await deployed()
    const old = copyOf(conf)
    edit(conf, 'a, b, c', 'a, d, e')
    await station.deploy(conf)
    station.forgetRecords()
    rmSync(join(old, 'applied.json'))
    if (state !== 'running') for (const host of ['a', 'd', 'e']) station.model.host(host).active.clear()
    if (state === 'off') station.powerOff('d', 'e')
    const outcome = await station.restore(old).then(() => station.ports.lines.join('\n'), String)
    expect(outcome).toContain(
      state === 'off'
        ? 'warning: g0 also had members on d, e.'
        : 'g0 has members on d, e, which this restore would leave',
    )
    expect(station.setAside).toHaveLength(state === 'off' ? 3 : 0)
  },
)

test('a restore onto new hosts may leave a minority of the old ones running', async () => {
  const { station, conf } = await deployed()
  station.powerOff('b')
  edit(conf, 'a, b, c', 'a, d, c')
  await station.restore(conf)
  expect([station.restored, station.recordOn('d').revision]).toEqual([['a', 'd', 'c'], 2])
  expect(station.ports.lines.filter((line) => line.startsWith('warning'))).toEqual([
    expect.stringContaining('the backup of g0 is'),
  ])
})

test('a name server of an earlier release gets no key that it refuses', async () => {
  const { station, conf } = await deployed()
  const [{ files }, path] = [station.model.host('b'), '/etc/dledger/namesrv.yaml']
  expect(files.delete(path)).toBe(true)
  station.ports.readRelease = () => ({ version: '2.0.0', program: '/opt/2.0.0/dledger' })
  await station.restore(conf)
  expect(files.get(path)).toBe('listen: b:9876\n')
})
