/** The comparison of a directory with the hosts, through the commands that start with it. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { REPEAT } from '../../../src/health/advice/options.ts'
import { parseRecord } from '../../../src/ops/record/deployment-record.ts'
import { formerHosts } from '../../../src/ops/restore/former-hosts.ts'
import { copyOf, DATA, deployed, directoryWith, edit, forked, Workstation } from '../deploy/workstation.ts'
import { refusalOf } from '../refusal.ts'

const COMMANDS = ['deploy', 'restore'] as const

/** Leaves a directory as version 0.3.0 does. */
function withoutRecord(directory: string): string {
  rmSync(join(directory, 'applied.json'))
  return directory
}

describe.each(COMMANDS)('%s', (command) => {
  test('refuses an older copy with the difference, unless the revision is named', async () => {
    const { station, conf } = await deployed()
    const old = copyOf(conf)
    edit(conf, 'info', 'error')
    await station.deploy(conf)
    for (const flags of [{}, { replaceRevision: 1 }])
      expect(await refusalOf(station[command](old, flags))).toMatchObject({
        code: 'outdated-directory',
        fact: expect.stringMatching(
          /have revision 2 of cluster c \(g0: g0-\w+\), but .+ last saw revision 1.*\n {2}- .*error}\n {2}\+ .*info}$/,
        ),
        options: [[{ command: 'pull', operands: [old] }], [{ add: { 'replace-revision': '2' } }]],
      })
    expect([station.logLevels()[0], station.setAside, station.ports.locked.size]).toEqual(['error', [], 0])
    await station[command](old, { replaceRevision: 2 })
    expect([station.logLevels()[0], station.recordOn('b').revision]).toEqual(['info', 3])
    await expect(station[command](conf)).rejects.toThrow('have revision 3')
  })

  test.each([2, 3])(
    "refuses another revision %i, and then builds on the hosts' history",
    async (revision) => {
      const { station, conf, other } = await forked(revision - 1)
      const before = station.recordOn('a')
      await expect(station[command](other)).rejects.toThrow(`last saw another revision ${revision}`)
      expect([station.recordOn('a'), station.logLevels()[0]]).toEqual([before, 'error'])
      await station[command](other, { replaceRevision: 2 })
      expect(station.recordOn('a').history).toEqual([...before.history, expect.any(String)])
      await expect(station[command](conf)).rejects.toThrow('have revision 3')
    },
  )

  test('does not advise giving up a host that rejects ssh', async () => {
    const { station, conf } = await deployed()
    station.ports.refusing.add('c')
    expect(await refusalOf(station[command](conf))).toMatchObject({
      code: 'access-refused',
      fact: expect.stringContaining('c: Permission denied'),
      options: [[{ what: 'access', hosts: ['c'] }, REPEAT]],
    })
  })

  test('refuses the hosts of another deployment', async () => {
    const { station } = await deployed()
    const staging = directoryWith('x, y, z', 's0')
    await station.deploy(staging)
    edit(staging, 'x, y, z', 'a, b, c')
    edit(staging, 's0', 'g0')
    await expect(station[command](staging)).rejects.toThrow(
      /a belongs to cluster c \(g0: .* to another deployment, cluster c \(s0: /,
    )
    station.ports.records.delete('a')
    station.ports.records.delete('b')
    station.ports.records.delete('c')
    await expect(station[command](staging)).rejects.toThrow('did not deploy')
    station.forgetRecords()
    await expect(station[command](withoutRecord(staging))).rejects.toThrow(
      /a has a member of g0 .* did not deploy/,
    )
    expect([station.setAside, station.ports.records.size]).toEqual([[], 0])
  })

  test('refuses a host whose disk is not mounted, with or without a record', async () => {
    const { station, conf } = await deployed()
    station.unmounted.add('c')
    const fault = `c: ${DATA} is not mounted, so ${DATA} is on the file system /\n`
    await expect(station[command](conf)).rejects.toThrow(fault)
    station.forgetRecords()
    await expect(station[command](withoutRecord(conf))).rejects.toThrow(fault)
    expect(station.setAside).toEqual([])
  })
})

test('a unit is tied to its disk without a restart, and is released with --allow-new-mount', async () => {
  const { station, conf } = await deployed()
  const dropIn = (): string =>
    station.model.host('c').files.get('/etc/systemd/system/dledger-broker.service.d/dledger-mount.conf')
  expect(dropIn()).toContain(`\nAssertPathIsMountPoint=${DATA}\n`)
  station.unmounted.add('c')
  const { identities, active } = station.model.host('c')
  identities.clear()
  active.clear()
  await station.deploy(conf, { allowNewMount: true })
  expect(dropIn()).toContain('\nAssertPathIsMountPoint=/\n')
  expect(station.recordOn('a').mounts).toMatchObject({ b: { [DATA]: DATA }, c: { [DATA]: '/' } })
})

test.each([
  [{ mount: '/mnt/fast', target: '/mnt/fast/log' }, '/', '[Service]\nReadWritePaths=/mnt/fast/log\n'],
  [{ mount: `${DATA}/log` }, DATA, ''],
])('a unit is tied to the log disk %j, without which the host is refused', async (disk, below, grant) => {
  const { station, conf } = await deployed()
  station.logDisks.set('c', disk)
  await station.deploy(conf)
  expect(
    station.model.host('c').files.get('/etc/systemd/system/dledger-broker.service.d/dledger-mount.conf'),
  ).toContain(`RequiresMountsFor=${disk.mount}\nAssertPathIsMountPoint=${disk.mount}\n${grant}`)
  station.logDisks.set('c', { ...disk, mount: below })
  for (const command of COMMANDS)
    await expect(station[command](conf)).rejects.toThrow(`c: ${disk.mount} is not mounted`)
  station.logDisks.set('c', { ...disk, target: '/mnt/two\nlines' })
  await expect(station.deploy(conf)).rejects.toThrow('a path may have only letters')
})

test('a disk that is unmounted while the question is open stops the deploy', async () => {
  const { station, conf } = await deployed()
  edit(conf, 'info', 'error')
  station.ports.operator.confirm = async () => station.unmounted.add('b').size > 0
  await expect(station.deploy(conf)).rejects.toThrow('a data disk is missing')
})

test('a copy with the applied file is current again, whatever its comments', async () => {
  const { station, conf } = await deployed()
  const old = copyOf(conf)
  for (const directory of [conf, old]) edit(directory, 'info', 'error')
  await station.deploy(conf)
  edit(old, 'version', '# a comment\nversion')
  expect(await station.deploy(old)).toMatchObject({ steps: [], revision: 2 })
  edit(old, 'error', 'info')
  expect(await station.deploy(old)).toMatchObject({ revision: 3 })
})

test('hosts and a directory of version 0.3.0 are adopted, and then its other copies are older ones', async () => {
  const { station, conf } = await deployed()
  station.forgetRecords()
  const other = copyOf(withoutRecord(conf))
  edit(conf, 'info', 'error')
  await station.deploy(conf)
  expect(station.recordOn('a')).toMatchObject({
    revision: 1,
    lineage: station.model.groups.get('g0').clusterId,
  })
  await expect(station.deploy(other)).rejects.toThrow('has no record of it')
})

test('a directory stays current if the hosts did not get its record, and an undo then works', async () => {
  const { station, conf } = await deployed()
  edit(conf, 'info', 'error')
  station.failOnce('writeRecord', 'a')
  await expect(station.deploy(conf)).rejects.toThrow('interrupted')
  expect(station.logLevels()).toEqual(['info', 'info', 'info'])
  station.ports.records.set('b', station.ports.records.get('a'))
  station.ports.records.set('c', station.ports.records.get('a'))
  edit(conf, 'error', 'info')
  expect(await station.deploy(conf)).toMatchObject({ revision: 3 })
})

test('a revision that arrives between the first reading and the locks is noticed', async () => {
  const { station, conf } = await deployed()
  const [old, before] = [copyOf(conf), new Map(station.ports.records)]
  edit(conf, 'info', 'error')
  await station.deploy(conf)
  const after = new Map(station.ports.records)
  station.ports.beforeCall = (_, host) =>
    station.ports.records.set(host, (station.ports.locked.size > 0 ? after : before).get(host))
  await expect(station.deploy(old)).rejects.toThrow('have revision 2')
  expect(station.ports.locked.size).toBe(0)
})

test('an older copy learns of its age from the hosts that were replaced', async () => {
  const { station, conf } = await deployed()
  const old = copyOf(conf)
  edit(conf, 'a, b, c', 'a, d, e')
  await station.deploy(conf)
  station.powerOff('a')
  await expect(station.restore(old, { withoutHost: ['a'] })).rejects.toThrow('have revision 2')
})

test('the hosts forbid a second founding from a new directory, although all disks are empty', async () => {
  const { station } = await deployed()
  station.model.groups.clear()
  station.model.hosts.clear()
  await expect(station.deploy(directoryWith())).rejects.toThrow('g0 has run before')
})

test('a damaged record is replaced, and that of a newer version is left alone', async () => {
  const { station, conf } = await deployed()
  const text = station.ports.records.get('a')
  station.ports.records.set('a', text.slice(0, 50))
  await station.deploy(conf)
  expect(station.ports.lines).toEqual(['warning: a:/etc/dledger/applied.json is damaged, and is ignored'])
  expect(station.ports.records.get('a')).toBe(text)
  writeFileSync(join(conf, 'applied.json'), text.replace('"version": 1', '"version": 2'))
  await expect(station.deploy(conf)).rejects.toThrow('a newer version wrote')
})

test('a record of version 1 keeps its meaning', async () => {
  const station = new Workstation()
  station.ports.records.set('a', readFileSync('test/formats/applied-1.json', 'utf8'))
  await expect(station.deploy(directoryWith())).rejects.toThrow(
    'have revision 2 of cluster c (g0: g0-89abcdef)',
  )
})

test('a restore finds the former voters in a record of version 1', () => {
  const path = 'test/formats/applied-1-former-voters.json'
  const record = parseRecord(readFileSync(path, 'utf8'), path)
  expect(record.unfinished).toEqual({ deploy: true, formerVoters: { g0: ['a', 'b', 'c'] } })
  expect(formerHosts(directoryWith('a, b, d'), record, record)).toEqual(['c'])
})

test('a repeated restore does not record its own cluster as replaced', async () => {
  const { station, conf } = await deployed()
  const former = station.recordOn('a').groups['g0'].clusterId
  station.failOnce('startRestored', 'b')
  await expect(station.restore(conf)).rejects.toThrow('interrupted')
  await station.restore(conf)
  expect(station.recordOn('a').replacedClusterIds).toEqual([former])
})

test('a restore onto new hosts stops at former hosts that reject ssh, until they are declared gone', async () => {
  const { station, conf } = await deployed()
  for (const host of ['a', 'b', 'c']) {
    station.model.host(host).active.clear()
    station.ports.refusing.add(host)
  }
  edit(conf, 'a, b, c', 'x, y, z')
  await expect(station.restore(conf)).rejects.toThrow(/second cluster.*a: Permission denied.*--without-host/s)
  await station.restore(conf, { withoutHost: ['a', 'b', 'c'] })
  expect(station.restored).toEqual(['x', 'y', 'z'])
})
