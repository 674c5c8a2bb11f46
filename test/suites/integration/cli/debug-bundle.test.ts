/** `dledger-cli debug bundle` against a secured group that holds planted secrets and messages, and then loses its members. */
import { execFile } from 'node:child_process'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { cliProgram } from '../../../../harness/clients/cli.ts'
import { Group } from '../../../../harness/group.ts'
import { PROGRAM } from '../../../../harness/processes.ts'
import { sleep, WAIT } from '../../../../harness/wait.ts'
import { CURRENT_FOR_MS } from '../../../../src/auth/freshness.ts'
import type { Manifest } from '../../../../src/ops/debug/bundle.ts'
import { PROGRAM_VERSION } from '../../../../src/observe/version.ts'
import { TlsDirectory } from '../../../rpc/tls/tls-directory.ts'
import { cli, type Ended } from '../programs.ts'

const exec = promisify(execFile)
const SECRETS = { root: 'planted-root-secret', shop: 'planted-shop-secret', rescue: 'planted-rescue-secret' }
const MESSAGE = { body: 'planted-body', key: 'planted-key', property: 'planted-property' }
const FILES = ['config.json', 'events.json', 'history.json', 'members.json', 'metrics.txt', 'status.json']

const directory = new TlsDirectory()
let group: Group

beforeAll(async () => {
  for (const [accessKey, secretKey] of Object.entries(SECRETS)) {
    writeFileSync(directory.file(accessKey), JSON.stringify({ accessKey, secretKey }), { mode: 0o600 })
  }
  writeFileSync(directory.file('secret'), SECRETS.shop, { mode: 0o600 })
  for (const line of [
    'ca --cluster default --out ca',
    'member --ca ca.crt --cluster default --group broker-test --hosts 127.0.0.1 --out member',
  ]) {
    await exec(process.execPath, [PROGRAM, 'cert', ...line.split(' ')], { cwd: directory.path })
  }
  const [cert, key, ca] = ['member.crt', 'member.key', 'ca.crt'].map((name) => directory.file(name))
  const auth = {
    mode: 'enforce',
    firstUserFile: directory.file('root'),
    recoveryUserFile: directory.file('rescue'),
  }
  const config = { tls: { cert, key, ca }, auth }
  group = await Group.start({ config, user: { accessKey: 'root', secretKey: SECRETS.root } })
  for (const line of [
    `user create shop --secret-file ${directory.file('secret')}`,
    'acl set shop Cluster:* -a Get',
    'topic create orders',
    `produce orders ${MESSAGE.body} --key ${MESSAGE.key} --property note=${MESSAGE.property}`,
  ]) {
    const { code, text } = await run('root', ...line.split(' '))
    expect(code, text).toBe(0)
  }
})

afterAll(async () => {
  await group.close()
  directory[Symbol.dispose]()
})

test('a bundle has the data of every member, and no secret or message content', async () => {
  const { code, text, file, manifest, read, namesIn } = await bundle('root', 'whole')
  expect({ code, text }).toEqual({ code: 0, text: `Wrote ${file} with the data of 3 of 3 members.\n` })
  expect(statSync(file).mode & 0o777).toBe(0o600)
  expect(manifest.members).toMatchObject(
    [1, 2, 3].map((id) => ({ id, version: PROGRAM_VERSION, node: process.versions.node })),
  )
  for (const { directory: own, id } of manifest.members) {
    expect(namesIn(own)).toEqual(FILES)
    expect(JSON.parse(read(own, 'config.json')).entries).toContainEqual(
      expect.objectContaining({ key: 'id', value: String(id) }),
    )
    expect(read(own, 'events.json')).toContain('leaderElected')
  }

  const content = gunzipSync(readFileSync(file)).toString()
  expect(content).toContain('topic="orders"')
  const keyLines = ['ca.key', 'member.key'].flatMap((name) => directory.read(name).match(/^.{20,}$/gm) ?? [])
  const planted = [...Object.values(SECRETS), ...Object.values(MESSAGE)].flatMap((plain) => {
    const bytes = Buffer.from(plain)
    return [plain, bytes.toString('hex'), bytes.toString('base64').replaceAll('=', '')]
  })
  expect([...planted, ...keyLines, '"Buffer"'].filter((secret) => content.includes(secret))).toEqual([])

  expect(await run('root', 'debug', 'bundle', file)).toEqual({
    code: 1,
    text: expect.stringContaining('already exists'),
  })
})

test('a normal user gets no configuration or metrics, and a warning', async () => {
  const { code, text, manifest } = await bundle('shop', 'normal')
  expect(code).toBe(0)
  expect(text).toMatch(/^warning: no config\.json.* from 127\.0\.0\.1:\d+: .*super user/m)
  for (const { missing } of manifest.members)
    expect(Object.keys(missing).sort()).toEqual(['config.json', 'metrics.txt'])
})

test('the last member of a group without a leader gives all its files', async () => {
  await Promise.all([2, 3].map((id) => group.member(id).signal('SIGKILL')))
  const leaderId = async (): Promise<unknown> => (await group.member(1).admin.describeMember())?.leaderId
  await expect.poll(leaderId, WAIT).toBe(0)
  // The member then no longer trusts its users, and serves only status calls.
  await sleep(CURRENT_FOR_MS)
  const args = [cliProgram(), 'debug', 'bundle', '-', ...flags('root')]
  const { stdout, stderr } = await exec(process.execPath, args, { encoding: 'buffer' })
  writeFileSync(directory.file('leaderless.tar.gz'), stdout)
  const { manifest, read, namesIn } = await unpack('leaderless')
  expect(stderr.toString()).toContain(`warning: no data from ${group.member(2).endpoint}: connection refused`)
  expect(read('status.txt')).toContain('NO LEADER')
  expect(namesIn(manifest.members[0]?.directory ?? '')).toEqual(FILES)
  expect(manifest.members.map(({ missing }) => Object.keys(missing).length)).toEqual([
    0,
    FILES.length,
    FILES.length,
  ])
})

test('the command fails if no member answers', async () => {
  await group.killAll()
  const { code, text, read } = await bundle('root', 'empty')
  expect({ code, text }).toEqual({ code: 1, text: expect.stringContaining('error: no member answered') })
  expect(read('status.txt')).toContain('UNREACHABLE')
})

function flags(user: string): string[] {
  return ['--profile', directory.file(user), '-e', group.endpoints.join(',')]
}

function run(user: string, ...args: readonly string[]): Promise<Ended> {
  return cli(...args, ...flags(user))
}

async function bundle(user: string, name: string) {
  const file = directory.file(`${name}.tar.gz`)
  return { file, ...(await run(user, 'debug', 'bundle', file)), ...(await unpack(name)) }
}

async function unpack(name: string) {
  const args = ['-xzf', `${name}.tar.gz`, `--one-top-level=${name}`, '--strip-components=1']
  await exec('tar', args, { cwd: directory.path })
  const read = (...path: string[]): string => readFileSync(join(directory.file(name), ...path), 'utf8')
  return {
    manifest: JSON.parse(read('manifest.json')) as Manifest,
    read,
    namesIn: (own: string) => readdirSync(join(directory.file(name), own)).sort(),
  }
}
