/** `dledger-cli user` and `acl` against a member that enforces access, as docs/operating/access-control.md describes them. */
import { once } from 'node:events'
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { constants, createServer } from 'node:http2'
import { tmpdir } from 'node:os'
import { join, relative } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { freePort } from '../../../../harness/ports.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { cli, editConfig, type Ended } from '../programs.ts'

const ROOT_SECRET = 'the first secret of root'

let directory: string
let group: Group
let member: Member

/** The path of a user's credentials. */
function profile(name: string): string {
  return join(directory, `${name}.yaml`)
}

function writeProfile(name: string, accessKey: string, secretKey: string): void {
  writeFileSync(profile(name), JSON.stringify({ accessKey, secretKey }), { mode: 0o600 })
}

function run(name: string, line: string, ...more: readonly string[]): Promise<Ended> {
  return cli(...line.split(' '), ...more, '--profile', profile(name), '-e', member.endpoint)
}

async function succeed(name: string, line: string, ...more: readonly string[]): Promise<string> {
  const { code, text } = await run(name, line, ...more)
  expect(code, text).toBe(0)
  return text
}

async function restart(name: string, auth: object, whileStopped?: () => Promise<void>): Promise<void> {
  await member.signal('SIGTERM')
  editConfig(member, { auth: { mode: 'enforce', firstUserFile: profile('root'), ...auth } })
  await whileStopped?.()
  member.start()
  await succeed(name, 'status --wait healthy --timeout 50s')
}

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), 'dledger-users-'))
  writeProfile('root', 'root', ROOT_SECRET)
  const config = { auth: { mode: 'enforce', firstUserFile: profile('root') } }
  group = await Group.start({ count: 1, config, user: { accessKey: 'root', secretKey: ROOT_SECRET } })
  member = group.member(1)
  await succeed('root', 'status --wait healthy')
  await succeed('root', 'user create shop --save', profile('shop'))
  await succeed('root', 'topic create orders')
})

afterAll(async () => {
  await group.close()
  rmSync(directory, { recursive: true, force: true })
})

test('a policy entry takes effect when the command returns, and acl check agrees', async () => {
  expect(statSync(profile('shop')).mode & 0o777).toBe(0o600)
  await succeed('root', 'acl set User:shop Topic:ord* -a pub,sub --source-ips 127.0.0.0/8')
  await succeed('shop', 'produce orders first')
  await succeed('root', 'acl set shop Topic:orders -a Pub --deny')
  expect((await run('shop', 'produce orders second')).code).toBe(1)
  expect(await run('root', 'acl check shop Topic:orders -a Pub --source-ip 127.0.0.1')).toEqual({
    code: 1,
    text: expect.stringMatching(/an entry denies it[^]*Deny +Topic:orders +Pub +any/),
  })
  await succeed('root', 'acl delete shop Topic:orders')
  expect(JSON.parse(await succeed('root', 'acl list --json'))).toEqual({
    policies: [
      {
        user: 'shop',
        entries: [
          { resource: 'Topic:ord*', actions: ['Pub', 'Sub'], sourceIps: ['127.0.0.0/8'], decision: 'Allow' },
        ],
      },
    ],
  })
})

test('a saved profile is enough to reach the group, also over TLS', async () => {
  const ca = join(member.dataFolder, 'tls', 'ca.crt')
  await succeed('root', 'user create remote --super --ca', relative('.', ca), '--save', profile('remote'))
  expect(parse(readFileSync(profile('remote'), 'utf8'))).toMatchObject({ tls: true, ca })
  expect(await cli('user', 'list', '--profile', profile('remote'))).toMatchObject({ code: 0 })
})

test('choosing among several members causes no refusal in the audit log', async () => {
  const auditFile = join(directory, 'audit.log')
  await restart('root', { auditFile })
  await succeed('root', 'user create sender --save', profile('sender'))
  await succeed('root', 'acl set sender Topic:orders -a Pub')
  const endpoints = `${member.endpoint},127.0.0.1:${await freePort()}`
  const sent = await cli('produce', 'orders', 'body', '--profile', profile('sender'), '-e', endpoints)
  expect(sent).toMatchObject({ code: 0 })
  await succeed('root', 'user delete sender')
  await expect.poll(() => readFileSync(auditFile, 'utf8'), WAIT).toContain('DeleteUser')
  expect(readFileSync(auditFile, 'utf8')).not.toContain('"user":"sender"')
})

test('a failed change saves no credentials, and one in doubt shows its generated secret', async () => {
  const exists = await run('root', 'user create shop --save', profile('unused'))
  expect(exists).toMatchObject({ code: 1, text: expect.stringContaining('already exists') })
  expect(existsSync(profile('unused'))).toBe(false)
  expect((await run('root', 'acl set shop Topic:a -a Pub --source-ips', '')).code).toBe(64)
  const port = await freePort()
  const rotate = () => cli('user', 'rotate', 'shop', '-e', `127.0.0.1:${port}`)
  expect((await rotate()).text).toMatch(/^error: .*connection refused[^\n]*\n$/)
  const server = createServer().on('stream', (stream) => {
    stream.on('error', () => undefined).close(constants.NGHTTP2_INTERNAL_ERROR)
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  const unanswered = await rotate().finally(() => server.close())
  expect(unanswered.text).toMatch(/If the change was applied, the secret key is [0-9a-f]{48}/)
})

test('both secrets survive a backup and a restore, until the previous one is retired', async () => {
  await succeed('root', 'user create ops --super --save', profile('ops'))
  const { secretKey } = JSON.parse(await succeed('ops', 'user rotate ops --json')) as { secretKey: string }
  writeProfile('rotated', 'ops', secretKey)
  const backup = join(directory, 'backup.dls')
  await succeed('root', 'snapshot save', backup)
  expect([ROOT_SECRET, secretKey].filter((one) => readFileSync(backup).includes(one))).toEqual([])
  await restart('ops', {}, async () => {
    rmSync(member.dataFolder, { recursive: true })
    editConfig(member, { bootstrap: 'restored' })
    expect(await cli('snapshot', 'restore', backup, '-c', member.configFile)).toMatchObject({ code: 0 })
  })
  await succeed('rotated', 'user retire-secret ops')
  expect((await run('ops', 'user list')).code).toBe(1)
  expect(member.log()).not.toContain(secretKey)
})

test('a recovery user replaces a lost administrator secret', async () => {
  writeProfile('rescue', 'rescue', 'a secret for this recovery')
  await restart('rescue', { recoveryUserFile: profile('rescue') })
  const file = join(directory, 'secret.txt')
  writeFileSync(file, '\uFEFFthe second secret of root\r\n', { mode: 0o600 })
  await succeed('rescue', 'user rotate root --grace 0 --secret-file', file)
  writeProfile('recovered', 'root', 'the second secret of root')
  expect(await succeed('recovered', 'user describe root')).toMatch(/Previous secret +none/)
  expect(readFileSync(profile('root'), 'utf8')).toContain(ROOT_SECRET)
  expect((await run('root', 'user list')).code).toBe(1)
  expect(member.log()).not.toContain('secret of root')
})

test('a restore without the seal asks for consent, names the users, and admits only the first user', async () => {
  const backup = join(directory, 'sealed.dls')
  await succeed('recovered', 'produce saved kept --create')
  await succeed('recovered', 'acl set shop Topic:saved --actions Pub')
  writeProfile('root', 'root', 'the third secret of root')
  await restart('root', {}, async () => {
    expect(await cli('snapshot', 'save', backup, '-c', member.configFile)).toMatchObject({ code: 0 })
    rmSync(member.dataFolder, { recursive: true })
    editConfig(member, { bootstrap: 'blank' })
    const restore = (...flags: string[]) =>
      cli('snapshot', 'restore', backup, '-c', member.configFile, ...flags)
    expect(await restore()).toMatchObject({
      code: 1,
      text: expect.stringMatching(/ops or root.*--without-secrets/),
    })
    expect((await restore('--without-secrets')).text).toMatch(/cannot sign in: ops, .*root, shop/)
  })
  expect((await run('shop', 'produce saved refused')).code).toBe(1)
  const { secretKey } = JSON.parse(await succeed('root', 'user rotate shop --grace 0 --json'))
  writeProfile('shop', 'shop', secretKey)
  await succeed('shop', 'produce saved later')
  expect(await succeed('root', 'consume saved --group after-restore --from earliest --number 2')).toContain(
    'kept',
  )
})
