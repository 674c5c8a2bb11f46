/** Runs `doctor` and follows the advice of `status` on real processes, from a dead name server to a lost majority. */
import { once } from 'node:events'
import { copyFileSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import { Member } from '../../../../harness/member.ts'
import { NameServerProcess } from '../../../../harness/name-server.ts'
import { freePort } from '../../../../harness/ports.ts'
import { SLOW_WAIT, WAIT } from '../../../../harness/wait.ts'
import type { Finding } from '../../../../src/ops/doctor/finding.ts'
import { cli, editConfig, type Ended } from '../programs.ts'

let group: Group
let nameServer: NameServerProcess
const successors: Member[] = []

beforeAll(async () => {
  const address = `127.0.0.1:${await freePort()}`
  group = await Group.start({ config: { nameServers: [address] } })
  nameServer = new NameServerProcess(address, group.folder)
})

afterAll(async () => {
  await nameServer.kill()
  group.members.push(...successors)
  await group.close()
})

function status(...flags: readonly string[]): Promise<Ended> {
  return cli('status', '-e', group.endpoints.join(','), ...flags)
}

async function statusShows(pattern: RegExp): Promise<Ended> {
  let last: Ended = { code: -1, text: '' }
  await expect.poll(async () => (last = await status()).text, SLOW_WAIT).toMatch(pattern)
  return last
}

/** Starts a new member on the addresses of a stopped one. Returns it with the flags that name those addresses. */
async function startAt(old: Member, id: number, clusterId: string): Promise<[Member, string[]]> {
  const member = new Member(id, old, group.folder, join(group.folder, `data-${id}`))
  const [client, peer] = [old.endpoint, old.peerAddress]
  copyFileSync(old.configFile, member.configFile)
  editConfig(member, {
    id,
    data: member.dataFolder,
    bootstrap: undefined,
    join: clusterId,
    members: [{ id, client, peer }],
  })
  successors.push(member)
  member.start()
  await expect.poll(async () => (await member.admin.describeMember())?.id, WAIT).toBe(id)
  return [member, ['--peer', peer, '--client', client, '-e', group.member(1).endpoint]]
}

/** Checks that the exit code follows the findings. Those of the disk depend on the machine. */
async function doctor(...args: readonly string[]): Promise<(check: Finding['check']) => string[]> {
  const { code, text } = await cli('doctor', '--json', ...args)
  const { findings } = JSON.parse(text) as { findings: Finding[] }
  expect(code, text).toBe(findings.some(({ level }) => level === 'failure') ? 1 : 0)
  return (check) => findings.filter((finding) => finding.check === check).map(({ level }) => level)
}

test('before the start, doctor finds a port that is taken and leaves no file behind', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-doctor-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const [peer, client, absent] = [await freePort(), await freePort(), await freePort()]
  const squatter = createServer().listen(peer, '127.0.0.1')
  onTestFinished(() => void squatter.close())
  await once(squatter, 'listening')
  const file = join(directory, 'member.yaml')
  const members = [{ id: 1, peer: `127.0.0.1:${peer}`, client: `127.0.0.1:${client}` }]
  writeFileSync(
    file,
    JSON.stringify({ id: 1, data: 'data/member', members, nameServers: [`127.0.0.1:${absent}`] }),
  )

  const levels = await doctor('-c', file)
  expect(levels('port')).toEqual(['ok', 'failure'])
  expect(levels('nameServer')).toEqual(['warning'])
  expect([levels('fsync'), levels('space'), levels('descriptors')].flat()).toHaveLength(3)
  expect(readdirSync(directory)).toEqual(['member.yaml'])
  expect((await doctor('-c', join(directory, 'missing.yaml')))('config')).toEqual(['failure'])
})

test('a dead name server is a warning that ends when it is started', async () => {
  const warned = await statusShows(/is HEALTHY.*\n {2}warn members 1, 2, 3 cannot register with name server/)
  expect(warned.code).toBe(0)
  expect(warned.text).toContain(`start name server ${nameServer.address}`)
  nameServer.start()
  await nameServer.ready()
  await statusShows(/is HEALTHY.*\n\nMEMBER/)
})

test('doctor accepts a running group, and finds a member that is down', async () => {
  await group.healthy()
  const host = await doctor('-c', group.member(1).configFile)
  expect([host('port'), host('peer'), host('member'), host('clock')].flat()).toEqual(Array(7).fill('ok'))

  await group.member(3).signal('SIGKILL')
  await group.leader()
  const remote = await doctor('-e', group.endpoints.join(','))
  expect(remote('member').filter((level) => level !== 'warning')).toEqual(['ok', 'ok', 'failure'])
  expect(remote('clock')).toEqual(['ok'])
})

test('without a quorum members are to be started; with one, a lost member is replaced at its address', async () => {
  const [second, third] = [group.member(2), group.member(3)]
  await Promise.all([second.signal('SIGKILL'), third.signal('SIGKILL')])
  const lost = await statusShows(/is NO LEADER.*start at least 1 more/s)
  expect(lost.text).not.toMatch(/member replace|npm/)
  expect(await status('--wait', 'degraded', '--timeout', '300ms')).toMatchObject({
    code: 2,
    text: expect.stringContaining('did not become degraded') as string,
  })

  second.start()
  await group.leader()
  await statusShows(/is DEGRADED: 2 of 3 members answer, 0 more may fail.*dledger-cli member replace 3/s)
  const [, addresses] = await startAt(third, 4, 'integration-test')
  await statusShows(/member 4 has its address.*dledger-cli member replace 3/s)
  expect(await cli('member', 'replace', '3', ...addresses)).toMatchObject({ code: 0 })
  const replaced = await statusShows(/3 of 3 members answer, 1 more may fail/)
  expect(replaced.text).not.toContain('This is member 4, not 3')
  expect(await status('--wait', 'healthy')).toEqual({ code: 0, text: expect.stringContaining('is HEALTHY') })
})

test('after a recovery, an old member that returns on a reused address is named, and stopping it helps', async () => {
  const [survivor, old] = [group.member(1), group.member(2)]
  await Promise.all([...group.members, ...successors].map((member) => member.signal('SIGKILL')))
  const recovered = await cli('member', 'recover', '-c', survivor.configFile, '--accept-data-loss', '--json')
  const { clusterId, nextId } = JSON.parse(recovered.text) as { clusterId: string; nextId: number }
  survivor.start()
  await group.leader()
  await statusShows(/is HEALTHY: 1 of 1/)
  const [fresh, addresses] = await startAt(old, nextId, clusterId)
  expect(await cli('member', 'add', '--id', String(nextId), '--learner', ...addresses)).toMatchObject({
    code: 0,
  })

  await fresh.signal('SIGKILL')
  old.start()
  const returned = await statusShows(/which "\S+" has superseded, and is fenced/)
  expect(returned.text.match(/^Group .* is [A-Z ]+/gm)).toEqual(['Group broker-test is DEGRADED'])
  expect(returned.text).toContain(`stop the process at ${old.endpoint}, and start member ${nextId} there`)
  expect(returned.text).not.toContain('member recover')

  await old.signal('SIGKILL')
  fresh.start()
  await statusShows(/is HEALTHY: 2 of 2/)
  const viaNameServer = async (): Promise<string> => (await cli('status', '-e', nameServer.address)).text
  await expect.poll(viaNameServer, SLOW_WAIT).toMatch(/^Group broker-test is HEALTHY: 2 of 2(?!.*Group )/s)
})
