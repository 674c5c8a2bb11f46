/** The order of the scripts of a restore, and what a repeat does, on hosts that remember only their restored members. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { expect, test } from 'vitest'
import { sshAgent } from '../../../src/ops/deploy/ssh-agent.ts'
import { backupSource, parseLocation } from '../../../src/ops/restore/backup-source.ts'
import { restore } from '../../../src/ops/restore/restore.ts'
import { optionsText } from '../../../src/ops/restore/restore-request.ts'
import { FakePorts } from '../deploy/fake-ports.ts'
import { temporaryDirectory } from '../sites/two-sites.ts'
import { refusalOf } from '../refusal.ts'

const KINDS = Object.entries({
  pause: /^systemctl stop dledger-backup/m,
  resume: /^if systemctl --quiet is-enabled/m,
  timer: /enable --now dledger-backup/,
  verify: /snapshot verify/,
  check: /--print-config$/,
  restore: /snapshot restore/,
  start: /enable --quiet --now/,
  keep: /data set-aside/,
  delete: /data delete/,
  stop: /^systemctl stop dledger-broker/m,
  enable: /systemctl --quiet enable/,
  install: /daemon-reload/,
})
const GIB_IN_KIB = 2 ** 20

function setUp(hostSets = '{hosts: [a], groups: [{name: g}]}', keys = '') {
  const directory = temporaryDirectory()
  const file = `{version: 1, cluster: c, security: open, ${keys} settings: {log: {segmentBytes: 64MiB}}, hostSets: [${hostSets}]}`
  writeFileSync(join(directory, 'deployment.yaml'), file)
  const world = {
    events: [] as string[],
    /** The cluster ids by `HOST GROUP`. */
    restored: new Map<string, string>(),
    scripts: new Map<string, string>(),
    failing: '',
    facts: 'program /p/dledger\nactive dledger-namesrv',
    room: `${99 * GIB_IN_KIB} 1`,
    verdict: 'healthy',
    rejoins: [] as unknown[],
  }
  const run = async (host: string, script: string, { input, output } = {}): Promise<string> => {
    const kind = KINDS.find(([, pattern]) => pattern.test(script))?.[0]
    const event = `${kind} ${host}`
    const key = `${host} ${/\ngroup: (\w+)/.exec(script)?.[1]}`
    if (kind !== undefined) world.events.push(event)
    world.scripts.set(event, script)
    if (world.failing === event) throw new Error(`${event} failed`)
    if (kind === 'restore' && (await text(input)) === 'bytes')
      world.restored.set(key, /--cluster-id (\S+)/.exec(script)[1])
    if (script.includes('snapshot export')) output.write('bytes')
    if (script.includes('echo end facts')) return [world.facts, ...identitiesOn(host), 'end facts'].join('\n')
    if (kind === 'keep') return JSON.stringify({ path: world.room.endsWith(' 0') ? null : '/d/before-x' })
    if (script.includes('df -Pk')) return world.room
    if (script.includes('snapshot list')) return '{"groups": [{"backups": [{"id": "newest"}]}]}'
    if (script.includes('snapshot inspect')) return `{"savedAtMs": 0, "segmentBytes": ${2 ** 26}}`
    return ''
  }
  const identitiesOn = (host: string): string[] =>
    [...world.restored].flatMap(([key, clusterId]) => {
      const identity = { group: key.slice(2), clusterId, memberId: 7, startCount: 1, members: [7] }
      return key[0] === host ? `identity ${identity.group} ${btoa(JSON.stringify(identity))}` : []
    })
  const modelled = ['lock', 'readRecord', 'writeRecord']
  const scripts = Object.fromEntries(
    Object.entries(sshAgent({ run })).filter(([name]) => !modelled.includes(name)),
  )
  const ports = new FakePorts(scripts, {
    check: async () =>
      [...world.restored].map(([key, clusterId]) => ({
        group: key.slice(2),
        clusterId,
        verdict: world.verdict,
        members: [],
        reasons: [],
      })),
    list: async () => undefined,
    async rejoin(targets) {
      if (world.rejoins.push(targets) === 1) throw new Error('no leader yet')
      return { changes: ['a change'], warnings: ['a warning'] }
    },
  })
  ports.openBackups = (location, options) => backupSource(location, options, { run })
  ports.readRelease = () => ({
    version: '1',
    program: '/p/dledger',
    upload: async (_, host) => world.events.push(`upload ${host}`),
  })
  const request = { directory, from: { host: 'a', path: '/b' }, scratch: '/s', waitMs: 10_000, yes: true }
  const attempt = (changes = {}) => {
    world.events.length = 0
    return ports.finish(restore({ ...request, ...changes }, ports))
  }
  return { directory, world, ports, attempt }
}

const TWO_SETS = '{hosts: [a], groups: [{name: g}]}, {hosts: [b], groups: [{name: h}]}'

test('everything is verified before a member stops, and all members stop before any data changes', async () => {
  const { directory, world, ports, attempt } = setUp(TWO_SETS, 'backupHost: b,')
  expect(await attempt()).toMatchObject({ dryRun: false, needsDeploy: true, hasStandbySite: false })
  expect(world.events.filter((event) => !event.startsWith('upload')).join(', ')).toBe(
    'pause a, pause b, verify a, verify a, install a, install b, check a, check b, stop a, stop b, ' +
      'keep a, keep b, restore a, restore b, start a, start b, enable a, enable b, resume a, timer b',
  )
  expect(world.scripts.get('start a')).toContain('\nid: 7\n')
  expect(world.scripts.get('install a')).not.toContain('systemctl start')
  expect(world.rejoins).toEqual([1, 2].map(() => [['a:8081'], ['b:8081']]))
  expect(JSON.parse(readFileSync(join(directory, 'founded.json'), 'utf8'))).toEqual({
    g: 'founded',
    h: 'founded',
  })
  expect(ports.lines.filter((line) => !line.includes('write ')).map((line) => line.split('\n')[0])).toEqual([
    'Plan for cluster c, revision 1:',
    ...['g', 'h'].map((group) => `Restore ${group} to 1970-01-01T00:00:00.000Z (0 B):`),
    ...['g', 'h'].map((group) =>
      expect.stringMatching(`^warning: the backup of ${group} .* retention.hours`),
    ),
    'Verifying the backup of g',
    'Verifying the backup of h',
    'Stopping g on a',
    'Stopping h on b',
    'a: the former data of g is in /d/before-x',
    'b: the former data of h is in /d/before-x',
    'Restoring g on a',
    'Restoring h on b',
    'Starting g',
    'Starting h',
    'Rejoining the groups',
    'Done: a change',
    'warning: a warning',
  ])
})

test('one group is restored without the hosts of the others, except that of the backups', async () => {
  const { world, attempt } = setUp(`${TWO_SETS}, {hosts: [c], groups: [{name: i}]}`)
  await attempt({ brokerGroup: 'h' })
  expect(world.events.filter((event) => !event.endsWith(' b'))).toEqual(['pause a', 'verify a', 'resume a'])
})

test('a new host gets the program and its name server first, and a single group needs no rejoin', async () => {
  const { world, ports, attempt } = setUp()
  Object.assign(world, { facts: '', room: `${GIB_IN_KIB} 0` })
  await attempt()
  expect(world.events.slice(2, 8)).toEqual([
    'upload a',
    'install a',
    'check a',
    'stop a',
    'keep a',
    'restore a',
  ])
  expect(world.scripts.get('install a').match(/^systemctl start \S+/gm)).toEqual([
    'systemctl start dledger-namesrv',
  ])
  expect(world.rejoins).toEqual([])
  expect(ports.lines).toEqual(
    expect.arrayContaining([expect.stringMatching(/^a: switch to/), 'Installing version 1 on a']),
  )
})

test.each([
  ['1 1', ['upload x', 'stop x', 'keep x', 'delete x']],
  [`${GIB_IN_KIB} 0`, ['upload x', 'stop x', 'keep x']],
])('a standby with the room %s is only emptied, and its backups are not enabled', async (room, events) => {
  const { world, attempt } = setUp(
    '{sites: {east: [x], west: [a]}, groups: [{name: g}]}',
    'backupHost: [a, x],',
  )
  world.room = room
  expect(await attempt({ site: 'west', deletePresentData: true })).toMatchObject({ hasStandbySite: true })
  expect(world.events.filter((event) => event.endsWith(' x'))).toEqual(['pause x', ...events, 'resume x'])
})

test('a dry run only verifies, and a declined plan does nothing', async () => {
  const { world, ports, attempt } = setUp()
  expect(await attempt({ dryRun: true })).toMatchObject({ dryRun: true, needsDeploy: undefined })
  expect(world.events).toEqual(['verify a'])
  ports.answer = false
  await expect(attempt({ yes: false })).rejects.toThrow('not confirmed')
  expect([world.events, ports.records.size]).toEqual([[], 0])
})

test('a repeat skips the restored group and keeps its cluster id, but other options start anew', async () => {
  const { world, attempt } = setUp(TWO_SETS)
  world.failing = 'restore b'
  await expect(attempt()).rejects.toThrow(/restore b failed\n.*The restore is unfinished/s)
  const first = world.restored.get('a g')
  const refusal = await refusalOf(attempt({ brokerGroup: 'g' }))
  expect(refusal).toMatchObject({
    code: 'other-restore-unfinished',
    fact: expect.stringContaining('the restore of h'),
  })
  expect(refusal.options).toEqual([
    [expect.objectContaining({ command: 'restore', flags: { from: 'a:/b' } })],
  ])
  await expect(attempt()).rejects.toThrow('restore b failed')
  expect(world.events.filter((event) => event.startsWith('stop'))).toEqual(['stop b'])
  world.failing = ''
  await attempt({ time: 5 })
  expect(world.restored.get('a g')).not.toBe(first)
})

test('a restore is unfinished while its group is unhealthy, and a damaged journal stops it', async () => {
  const { directory, world, attempt } = setUp()
  world.verdict = 'degraded'
  await expect(attempt()).rejects.toThrow('The restore is unfinished')
  writeFileSync(join(directory, 'unfinished-restore.json'), '{')
  await expect(attempt()).rejects.toThrow('is unreadable: delete it')
})

test.each([
  [{ brokerGroup: 'x' }, 'has no broker group x, only g, h'],
  [{ backup: 'newest' }, '--backup names a backup of one group'],
  [{ site: 'east' }, 'names no sites'],
])('%j is refused', async (request, reason) => {
  await expect(setUp(TWO_SETS).attempt(request)).rejects.toThrow(reason)
})

test('a member whose restored data is gone is not started', async () => {
  const { world, attempt } = setUp()
  world.restored.set = () => world.restored
  await expect(attempt()).rejects.toThrow('has lost its restored data')
  expect(world.events.at(-1)).toBe('restore a')
})

test('a host of another deployment is refused', async () => {
  const { world, attempt } = setUp()
  world.facts += '\nmasked dledger-broker@g'
  await expect(attempt()).rejects.toThrow('is masked on a')
})

test('a location is a host and a path as for scp, and the journal records it in that form', () => {
  const texts = ['vm:/b', '[fd00::1]:/b', '/x:y', 's3://b/p']
  expect(texts.map((one) => parseLocation(one).host)).toEqual(['vm', 'fd00::1', undefined, undefined])
  expect(texts.map((one) => optionsText({ from: parseLocation(one) }).replaceAll("'", ''))).toEqual(
    texts.map((one) => `--from ${one}`),
  )
  expect(optionsText({ from: { path: '/b' }, time: 0 })).toBe('--from /b --time 1970-01-01T00:00:00.000Z')
})

test('a time needs the room of the backup that covers it, and paths on a host stay as they are', async () => {
  const scripts: string[] = []
  const backups = [1, 5, 9].map((savedAtMs) => ({
    id: `b${savedAtMs}`,
    savedAtMs,
    restoredBytes: 10 * savedAtMs,
  }))
  const run = async (host: string, script: string) => (
    scripts.push(`${host} ${script}`),
    JSON.stringify({ groups: [{ backups }], savedAtMs: 5, segmentBytes: 1 })
  )
  const source = backupSource({ host: 'vm', path: '/b' }, { scratch: 's', backupKeyFile: 'key' }, { run })
  const point = await source.find('g', { time: 5 })
  expect(point).toMatchObject({ backup: undefined, bytes: 50 })
  await source.verify(point)
  expect(scripts.at(-1)).toBe(
    'vm dledger-cli snapshot verify /b --backup-key-file key --broker-group g --time 1970-01-01T00:00:00.005Z --scratch s',
  )
})
