/** Secure groups join, grow, rejoin and shrink through `dledger-cli`. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { hostname, tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { stringify } from 'yaml'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { SLOW_WAIT, WAIT } from '../../../../harness/wait.ts'
import { createAuthority, issueCertificate } from '../../../../src/rpc/tls/authority.ts'
import { cli, editConfig, type Ended, startInVain } from '../programs.ts'

const folder = mkdtempSync(join(tmpdir(), 'dledger-growth-'))
const groups: Group[] = []
let [a, b, c] = [] as unknown as [Member, Member, Member]

function file(name: string, text: string): string {
  writeFileSync(join(folder, name), text, { mode: 0o600 })
  return join(folder, name)
}

/** Runs a command as the first user of `a`. */
function run(endpoints: readonly Member[], command: string): Promise<Ended> {
  const addresses = endpoints.map(({ endpoint }) => endpoint).join(',')
  return cli(...command.split(' '), '-e', addresses, '--profile', join(folder, 'a.yaml'))
}

function ended(code: number, text: string): unknown {
  return { code, text: expect.stringContaining(text) }
}

beforeAll(async () => {
  const authority = await createAuthority('main', Date.now())
  const start = async (group: string, count = 1): Promise<Member> => {
    const subject = { type: 'member', cluster: 'main', group, hosts: ['127.0.0.1'] } as const
    const { cert, key } = await issueCertificate(authority, subject, Date.now())
    const user = { accessKey: 'admin', secretKey: `secret-of-group-${group}` }
    const files = {
      cert: file(`${group}.crt`, cert),
      key: file(`${group}.key`, key),
      ca: file(`${group}-ca.crt`, authority.cert),
    }
    const config = {
      cluster: 'main',
      group,
      bootstrap: `${group}-1`,
      tls: { mode: 'optional', ...files },
      peerTls: { mode: 'required' },
      auth: { mode: 'enforce', firstUserFile: file(`${group}.yaml`, stringify(user)) },
    }
    const started = await Group.start({ count, config, user })
    groups.push(started)
    // Until a member has the current users, it reports wrong credentials as a passing condition.
    for (const { admin } of started.members) await vi.waitFor(() => admin.call('ListTopics', {}), SLOW_WAIT)
    return started.member(1)
  }
  ;[a, b, c] = await Promise.all([start('a'), start('b', 2), start('c')])
})

afterAll(async () => {
  await Promise.all(groups.map((group) => group.close()))
  rmSync(folder, { recursive: true, force: true })
})

test("a group with its own first user joins with that user's profile, and gets the users of the cluster", async () => {
  await vi.waitFor(async () => expect((await run([a], 'topic create t')).code).toBe(0), SLOW_WAIT)
  expect(await run([a, b], 'cluster join')).toEqual(ended(1, 'give --group-profile'))
  const joining = (name: string): string => `cluster join --group-profile ${join(folder, `${name}.yaml`)}`
  expect(await run([a, b], `${joining('b')} --dry-run`)).toEqual(ended(0, 'Would add b to the cluster'))
  const joined = await run([a, b], joining('b'))
  expect(joined).toEqual(ended(0, 'copy user admin from a to b'))
  expect(joined.text).not.toContain('secret-of')
  expect(await run([c, b], joining('c'))).toEqual(ended(0, 'consists of a, b and c'))
  expect(await run([c], 'topic extend t')).toEqual(ended(0, 'create topic t in b, c'))
})

test('a joined group of one does not start with its peer port on loopback', async () => {
  const config = readFileSync(c.configFile)
  await c.signal('SIGTERM')
  const members = [{ id: 1, client: c.endpoint, peer: `${hostname()}:${c.peerPort}` }]
  editConfig(c, { members, peerTls: { mode: 'prefer' } })
  expect((await startInVain(c)).text).toContain('could not reach its peer port')
  writeFileSync(c.configFile, config)
  c.start()
  await vi.waitFor(async () => expect((await run([a], 'status')).code).toBe(0), SLOW_WAIT)
})

test('the group that stores a message decides whether its --size is too large', async () => {
  const succeeds = async (command: string): Promise<void> =>
    expect(await run([a], command)).toEqual(ended(0, ''))
  await succeeds('config set messages.bodyBytesMax=6MiB --broker-groups a')
  for (const name of ['a', 'b']) await succeeds(`topic create sized-${name} --broker-groups ${name}`)
  expect(await run([b], 'produce sized-a x --size 5MiB')).toEqual(ended(0, 'Sent'))
  expect(await run([a], 'produce sized-b x --size 5MiB')).toEqual(ended(64, 'messages.bodyBytesMax'))
  for (const name of ['a', 'b']) await succeeds(`topic delete sized-${name} --yes`)
  await succeeds('config unset messages.bodyBytesMax --broker-groups a')
})

test('a restored and a recovered group rejoin with one command, and a deleted user stays deleted', async () => {
  const backup = join(folder, 'c.dls')
  const succeeds = async (ending: Promise<Ended>): Promise<void> => expect(await ending).toEqual(ended(0, ''))
  await succeeds(run([a], 'topic create f --type FIFO'))
  await succeeds(run([a], 'user create bob'))
  await succeeds(run([c], `snapshot save ${backup}`))
  await succeeds(run([a], 'user delete bob'))
  const lost = groups.flatMap(({ members }) => members).filter((member) => member !== a)
  await Promise.all(lost.map((member) => member.signal('SIGKILL')))
  rmSync(c.dataFolder, { recursive: true })
  editConfig(c, { bootstrap: 'c-2' })
  // The join replaced the secret in the group's own auth.firstUserFile.
  const restore = ['snapshot', 'restore', backup, '-c', c.configFile]
  expect(await cli(...restore)).toEqual(ended(1, '--profile FILE'))
  await succeeds(cli(...restore, '--profile', join(folder, 'a.yaml')))
  await succeeds(cli('member', 'recover', '-c', b.configFile, '--accept-data-loss'))
  for (const member of [b, c]) member.start()
  for (const member of [b, c]) await vi.waitFor(() => succeeds(run([member], 'cluster list')), SLOW_WAIT)
  for (const status of await Promise.all([a, b, c].map((member) => run([member], 'status')))) {
    expect(status).toEqual({
      code: expect.toSatisfy((code) => code !== 0),
      text: expect.stringMatching(/cluster\s+join/),
    })
  }
  for (const member of [a, c])
    expect(await run([member], 'produce --resend test/formats/exported-messages-1.jsonl')).toEqual(
      ended(1, 'c was restored or recovered and has not rejoined'),
    )
  expect(await run([b, c, a], 'cluster join')).toEqual(ended(0, 'delete user bob in c'))
  await succeeds(run([b], 'status --wait healthy'))
  expect((await run([c], 'user list')).text).not.toContain('bob')
})

test('a drained group is removed, even through its own member', async () => {
  expect(await run([c], 'cluster remove c')).toEqual(ended(1, 'it is not drained'))
  expect(await run([c], 'cluster drain c')).toEqual(ended(0, 'c is drained'))
  expect(await run([c], 'cluster remove c')).toEqual(ended(0, 'Removed c'))
})

test('a group that was removed by force takes no sends when it returns, and cannot rejoin', async () => {
  await b.signal('SIGKILL')
  expect(await run([a], 'cluster remove b --force')).toEqual(ended(64, 'Would be lost: all unconsumed'))
  expect((await run([a], 'cluster remove b --force --accept-data-loss')).code).toBe(0)
  expect(JSON.parse((await run([a], 'cluster list --json')).text).groups).toMatchObject([{ name: 'a' }])
  b.start()
  await vi.waitFor(() => expect(b.log()).toContain('was removed from its cluster'), WAIT)
  expect((await run([b], 'produce t late --timeout 3s')).code).toBe(1)
  expect(await run([a, b], 'cluster join')).toEqual(ended(1, 'b is not in the cluster of a'))
})
