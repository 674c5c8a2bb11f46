/** Backups of a real member in a real SeaweedFS, also while the store stalls, is full or refuses. */
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { createWriteStream, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { finished } from 'node:stream/promises'
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest'
import { cliProgram } from '../../../harness/clients/cli.ts'
import { RawClient } from '../../../harness/clients/raw-client.ts'
import { Group, GROUP_NAME } from '../../../harness/group.ts'
import { WAIT } from '../../../harness/wait.ts'
import { putFile } from '../../../src/backup/storage/backup-store.ts'
import { PART_BYTES, type S3Call, s3Client, xmlElements } from '../../../src/backup/storage/s3-client.ts'
import { S3Store } from '../../../src/backup/storage/s3-store.ts'
import { sshHosts } from '../../../src/ops/hosts/hosts.ts'
import { backupSource, parseLocation } from '../../../src/ops/restore/backup-source.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { RealClock } from '../../../src/store/real-clock.ts'
import { cli, editConfig, type Ended } from '../integration/programs.ts'
import { type Seaweed, startSeaweed } from './seaweed.ts'

const URL = 's3://backups/site a/prod'
const folder = mkdtempSync(join(tmpdir(), 'dledger-s3-'))
const [s3Config, backupKeyFile] = [join(folder, 's3.yaml'), join(folder, 'key')]
const ACCESS = ['--s3-config', s3Config, '--backup-key-file', backupKeyFile]
const clock = new RealClock()
const sent: string[] = []
let seaweed: Seaweed
let group: Group
let call: S3Call

beforeAll(async () => {
  vi.stubEnv('no_proxy', '*')
  seaweed = await startSeaweed(folder)
  call = s3Client(seaweed.settings, 'backups', clock)
  configure()
  writeFileSync(backupKeyFile, `${randomBytes(32).toString('hex')}\n`, { mode: 0o600 })
  group = await Group.start({ count: 1 })
  await group.createTopic('t')
  await group.createTopic('bulk')
  await send('t', 'first')
  expect(await backUp()).toEqual(ended(0, /it is the first/))
  // Enough for two log files of several parts.
  for (let n = 0; n < 14; n++) await send('bulk', `${n}`.padEnd(3_000_000, 'x'))
})

afterEach(() => {
  Object.assign(seaweed, { fault: undefined, aheadMs: 0 }).signal('SIGCONT')
  configure()
})

afterAll(async () => {
  await seaweed?.close()
  await group?.close()
  rmSync(folder, { recursive: true })
})

function configure(change: object = {}): void {
  writeFileSync(s3Config, JSON.stringify({ ...seaweed.settings, ...change }), { mode: 0o600 })
}

async function send(topic: string, body: string): Promise<void> {
  const client = new RawClient(group.member(1).endpoint)
  expect((await client.send(topic, [{ body }])).status?.code).toBe(Code.OK)
  client.close()
  if (topic === 't') sent.push(body)
}

function snapshot(verb: string, ...flags: string[]): Promise<Ended> {
  return cli('snapshot', verb, URL, ...ACCESS, ...flags)
}

function backUp(url = URL): Promise<Ended> {
  return cli('snapshot', 'backup', url, ...ACCESS, '-e', group.member(1).endpoint)
}

function ended(code: number, text: RegExp): Ended {
  return { code, text: expect.stringMatching(text) }
}

async function uploads(): Promise<number> {
  return xmlElements(String((await call({ method: 'GET', key: '', query: { uploads: '' } })).body), 'Upload')
    .length
}

function refuse(pattern: RegExp, status: number, code: string): void {
  seaweed.fault = ({ method, url }, response) => {
    if (!pattern.test(`${method} ${url}`)) return false
    response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`)
    return true
  }
}

test('objects of any size and name are listed in pages and read back, although connections break', async () => {
  const paged: S3Call = (request) =>
    call(
      request.query?.['list-type'] ? { ...request, query: { ...request.query, 'max-keys': '2' } } : request,
    )
  const store = new S3Store('s3://backups/a&b+c/%2E é', paged, clock)
  const sizes = new Map([0, 1, PART_BYTES, PART_BYTES + 1].map((size) => [`f${size}`, size]))
  let count = 0
  seaweed.fault = (_, response) => ++count % 4 === 0 && response.destroy().destroyed
  await store.withLock(async () => {
    for (const [name, size] of sizes) {
      const bytes = randomBytes(size)
      await putFile(store, name, [bytes])
      expect(bytes.equals(await buffer(store.read(name)))).toBe(true)
    }
  })
  expect(await store.sizes(() => true)).toEqual(sizes)
})

test('a refusing store is named, and a reader needs no permission to write', async () => {
  configure({ secretKey: 'wrong' })
  expect(await backUp()).toEqual(ended(1, /403 SignatureDoesNotMatch/))
  configure({ accessKey: 'reader' })
  expect(await backUp()).toEqual(ended(1, /403 AccessDenied/))
  expect(await snapshot('list')).toEqual(ended(0, /1 backup/))
})

test('a stalled store ends the command', async () => {
  configure({ timeoutSeconds: 1 })
  seaweed.signal('SIGSTOP')
  expect(await backUp('s3://backups/stalled')).toEqual(ended(1, /the store was silent for 1 s/))
})

test.each([
  [507, 'QuotaExceeded', /partNumber=2/],
  [200, 'InternalError', /^POST .*uploadId/],
])(
  'an upload that fails with %i %s is aborted, and the error names the cause',
  async (status, code, pattern) => {
    refuse(pattern, status, code)
    expect(await backUp()).toEqual(ended(1, new RegExp(`^error: .*${code}`, 'm')))
    expect(await uploads()).toBe(0)
  },
)

test('the lock of a killed writer expires, and the next writer aborts its upload', async () => {
  const args = ['snapshot', 'backup', URL, ...ACCESS, '-e', group.member(1).endpoint]
  const writer = spawn(process.execPath, [cliProgram(), ...args], { stdio: 'ignore' })
  seaweed.fault = ({ url = '' }) => url.includes('partNumber=2') && writer.kill('SIGKILL')
  await once(writer, 'exit')
  seaweed.fault = undefined
  expect(await backUp()).toEqual(ended(1, /its lock expires in/))
  expect(await uploads()).toBe(1)
  seaweed.aheadMs = 301_000
  expect(await backUp()).toEqual(ended(0, /incremental/))
  expect(await uploads()).toBe(0)
})

test('a store whose quota admits no lock can be pruned', async () => {
  await send('t', 'second')
  await clock.sleep(1_000, new AbortController().signal)
  expect(await backUp()).toEqual(ended(0, /incremental/))
  refuse(/^PUT/, 403, 'QuotaExceeded')
  expect(await snapshot('prune', '--keep', '1s')).toEqual(ended(0, /pruned 1 backup/))
})

test('a store without a free volume fails the backup, and lists none', async () => {
  await seaweed.fill()
  await s3Client(seaweed.settings, 'full', clock)({ method: 'PUT', key: '' })
  // SeaweedFS waits for a volume before it answers.
  configure({ timeoutSeconds: 2 })
  const result = await backUp('s3://full')
  expect(result).toEqual(ended(1, /^error: .*(HTTP 5|was silent)/m))
  configure()
  expect((await cli('snapshot', 'list', 's3://full', ...ACCESS)).text).toContain('has no backups')
})

test('"dledger restore" finds, verifies and exports a point of the bucket', async () => {
  const source = backupSource(
    parseLocation(URL),
    { scratch: folder, s3Config, backupKeyFile },
    { hosts: sshHosts('false {host}'), localShell: sshHosts('HOST={host}') },
  )
  const point = await source.find(GROUP_NAME, {})
  expect(await source.verify(point)).toContain('as on the saved member')
  const output = createWriteStream(join(folder, 'point.dls'))
  await source.export(point, output)
  await finished(output)
  expect(await cli('snapshot', 'inspect', String(output.path))).toEqual(ended(0, /Verified/))
})

test('after all these faults, a member is restored from the bucket', async () => {
  const member = group.member(1)
  await group.killAll()
  rmSync(member.dataFolder, { recursive: true })
  editConfig(member, { bootstrap: undefined })
  expect(await snapshot('restore', '-c', member.configFile, '--cluster-id', 'new')).toEqual(
    ended(0, /Restored/),
  )
  member.start()
  await expect.poll(async () => (await member.admin.describeMember())?.role, WAIT).toBe('leader')
  const client = new RawClient(member.endpoint)
  const bodies = (await client.drain('t', 'g', sent.length)).map(({ body }) => body.toString())
  client.close()
  expect(bodies.toSorted()).toEqual(sent)
})
