/**
 * Ledgers and a topic of broker-b, used through broker-a with access control enforced and without name servers. The tests
 * build on each other.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { JoinedGroups } from '../../../../harness/joined-groups.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { editConfig } from '../programs.ts'
import { type Outcome, SignedCaller } from '../signed-caller.ts'

const ROOT = { accessKey: 'root', secretKey: 'secret-of-root' }
const LEDGER = '/dledger.v1.Ledger/'

let folder: string
let cluster: JoinedGroups
let entry: SignedCaller
let sends = 0

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-links-'))
  const firstUserFile = join(folder, 'root.yaml')
  writeFileSync(firstUserFile, stringify(ROOT), { mode: 0o600 })
  const config = { auth: { mode: 'enforce', firstUserFile } }
  cluster = await JoinedGroups.start({
    group: (index) => ({ count: index === 0 ? 1 : 3, config, user: ROOT }),
  })
  await cluster.member(1).admin.call('CreateTopic', { name: 't', brokerGroups: ['broker-b'] })
  entry = new SignedCaller(cluster.member(0).endpoint)
})

afterAll(async () => {
  await cluster.close()
  entry.close()
  rmSync(folder, { recursive: true, force: true })
})

function call(method: string, request: object): Promise<Outcome> {
  return entry.call(LEDGER + method, request, ROOT)
}

async function resultOf(method: string, request: object): Promise<string> {
  return (await call(method, request)).result
}

/** Sends through broker-a to the topic of broker-b. */
async function send(): Promise<string> {
  const systemProperties = { messageId: `M${++sends}`, messageType: 1, bodyEncoding: 1 }
  const messages = [{ topic: { name: 't' }, systemProperties, body: Buffer.from('body') }]
  const { result, message } = await entry.call(
    '/apache.rocketmq.v2.MessagingService/SendMessage',
    { messages },
    ROOT,
  )
  return result === 'ok' ? result : `${result} ${message}`
}

function ledgerCli(...args: readonly string[]): Promise<string> {
  return cluster.cli(0, 'ledger', ...args)
}

function entriesOf(...texts: readonly string[]): Buffer[] {
  return texts.map((text) => Buffer.from(text))
}

function textsOf({ responses }: Pick<Outcome, 'responses'>): string[] {
  const pages = responses as readonly { readonly entries?: readonly { readonly body: Buffer }[] }[]
  return pages.flatMap(({ entries = [] }) => entries.map(({ body }) => body.toString()))
}

test('a name is unique in the cluster, and a creation can be repeated through any group', async () => {
  await expect.poll(() => resultOf('ListLedgers', {}), WAIT).toBe('ok')
  expect(await ledgerCli('create', 'far', '--broker-group', 'broker-b')).toContain('in broker group broker-b')
  expect(await resultOf('CreateLedger', { name: 'near' })).toBe('ok')
  expect(await resultOf('CreateLedger', { name: 'far' })).toBe('ok')
  expect(await resultOf('CreateLedger', { name: 'far', retention: { entriesMax: 5 } })).toBe('LEDGER_EXISTS')
  expect(await resultOf('CreateLedger', { name: 'far', brokerGroup: 'broker-a' })).toBe('LEDGER_EXISTS')
  expect(await resultOf('CreateLedger', { name: 'other', brokerGroup: 'broker-z' })).toBe('BAD_REQUEST')
  const race = ['broker-a', 'broker-b'].map((brokerGroup) =>
    resultOf('CreateLedger', { name: 'raced', brokerGroup }),
  )
  expect((await Promise.all(race)).sort()).toEqual(['LEDGER_EXISTS', 'ok'])
  expect(await resultOf('DeleteLedger', { name: 'raced' })).toBe('ok')
  expect(await ledgerCli('list')).toMatch(/far +broker-b.*near +broker-a/s)
  expect(await ledgerCli('list', '--broker-group', 'broker-b')).not.toContain('near')
})

test('a ledger of another group is updated, and its snapshot is saved, loaded and discarded', async () => {
  const ask = (method: string, request = {}): Promise<Outcome> =>
    call(method, { ledger: 'state', name: 'state', ...request })
  await ask('CreateLedger', { brokerGroup: 'broker-b' })
  const [{ appendedAtMs }] = (await ask('Append', { entries: entriesOf('a', 'b') })).responses
  const data = Buffer.alloc(1 << 20, 'state')
  const snapshot = { index: 1, appendedAtMs, checksum: crc32(data) }
  expect(await ask('SaveSnapshot', { ...snapshot, uploadId: 'u', data })).toMatchObject({ result: 'ok' })
  const [loaded] = (await ask('LoadSnapshot')).responses
  expect([loaded.snapshot, data.equals(loaded.data)]).toMatchObject([snapshot, true])
  const update = { entriesMax: 1, whenFull: 1, firstIndexMax: 2 }
  expect((await ask('UpdateLedger', update)).responses).toMatchObject([{ deletedEntries: 1 }])
  expect(await ask('CreateLedger')).toMatchObject({ result: 'ok' })
  expect((await ask('Trim', { firstIndex: 3 })).message).toContain('needs the entries from 2')
  expect((await ask('Trim', { firstIndex: 3, discardSnapshot: true })).responses).toEqual([{ firstIndex: 3 }])
  await ask('DeleteLedger')
})

test('the commands reach a ledger of the other group', async () => {
  await ledgerCli('append', 'far', 'first', 'second')
  expect(await ledgerCli('read', 'far')).toMatch(/first.*second/s)
  expect(await ledgerCli('trim', 'far', '2', '--yes')).toContain('begins at 2')
  expect(await ledgerCli('status', 'far')).toContain('in broker group broker-b: 1 entry (2 to 2)')
  expect(await resultOf('Read', { ledger: 'far', fromIndex: 1 })).toBe('INDEX_OUT_OF_RANGE')
  expect(await resultOf('Read', { ledger: 'absent' })).toBe('LEDGER_NOT_FOUND')
  const conditional = { ledger: 'far', entries: entriesOf('late'), expectedLastIndex: 1 }
  expect(await resultOf('Append', conditional)).toBe('CONDITION_FAILED')
})

test('one stream appends to both groups in order, and a read of several pages is whole', async () => {
  await call('CreateLedger', { name: 'large', brokerGroup: 'broker-b' })
  const texts = Array.from({ length: 40 }, (_, at) => String(at).padEnd(50_000, '.'))
  const stream = entry.open(`${LEDGER}AppendStream`, ROOT)
  for (const [at, text] of texts.entries()) {
    stream.write({ ledger: at % 10 === 0 ? 'near' : 'large', entries: entriesOf(text) })
  }
  stream.end()
  expect((await stream.ended).result).toBe('ok')
  const numbersOf = async (request: object): Promise<number[]> =>
    textsOf(await call('Read', request)).map(parseFloat)
  expect(await numbersOf({ ledger: 'large' })).toEqual([...texts.keys()].filter((at) => at % 10 !== 0))
  expect(await numbersOf({ ledger: 'near' })).toEqual([0, 10, 20, 30])
  expect(await numbersOf({ ledger: 'large', fromIndex: 2, toIndex: 3, follow: true })).toEqual([2, 3])

  const tail = entry.open(`${LEDGER}Read`, ROOT)
  tail.write({ ledger: 'large', fromIndex: 36, follow: true })
  tail.end()
  await expect.poll(() => tail.responses.length, WAIT).toBe(1)
  await ledgerCli('delete', 'large', '--yes')
  expect((await tail.ended).result).toBe('LEDGER_NOT_FOUND')
})

test('a writer is elected and fenced in the other group, also within one stream', async () => {
  const ledger = 'elected'
  await call('CreateLedger', { name: ledger, brokerGroup: 'broker-b' })
  const [{ token }] = (await call('Campaign', { ledger, candidateId: 'a', leaseMs: 60_000 })).responses
  const stream = entry.open(`${LEDGER}AppendStream`, ROOT)
  for (const [at, one] of [token - 1, token, token, 0].entries())
    stream.write({ ledger, entries: entriesOf(String(at)), token: one })
  stream.end()
  await stream.ended
  expect(textsOf(await call('Read', { ledger }))).toEqual(['1', '2'])
  await call('Resign', { ledger, candidateId: 'a' })
  const watch = await call('WatchWriter', { ledger, knownToken: token, waitMs: 30_000 })
  expect(watch.responses).toEqual([{ writer: null }])
  expect(await resultOf('Append', { ledger, entries: entriesOf('late'), token })).toBe('WRITER_FENCED')
  await call('DeleteLedger', { name: ledger })
})

test('sends follow the election that replaces a frozen leader', async () => {
  await expect.poll(send, WAIT).toBe('ok')
  const leader = await cluster.group(1).healthy()
  await leader.signal('SIGSTOP')
  await expect.poll(send, WAIT).toBe('ok')
  await leader.signal('SIGCONT')
  await cluster.group(1).healthy()
})

test('a tail and a keyed append continue through a change of the leader', async () => {
  const tail = entry.open(`${LEDGER}Read`, ROOT)
  tail.write({ ledger: 'far', follow: true, toIndex: 4 })
  tail.end()
  const keyed = { ledger: 'far', entries: entriesOf('third'), idempotencyKey: 'key' }
  expect(await resultOf('Append', keyed)).toBe('ok')
  await (await cluster.group(1).healthy()).signal('SIGKILL')
  await expect.poll(() => resultOf('Append', keyed), WAIT).toBe('ok')
  expect(await resultOf('Append', { ledger: 'far', entries: entriesOf('fourth') })).toBe('ok')
  const ended = await tail.ended
  expect([ended.result, ...textsOf(ended)]).toEqual(['ok', 'second', 'third', 'fourth'])
})

test('a group that restarts with access control off finds the other one, and is no way around it', async () => {
  const member = cluster.member(0)
  await member.signal('SIGKILL')
  editConfig(member, { auth: { mode: 'off' } })
  member.start()
  await cluster.group(0).healthy()
  await expect.poll(send, WAIT).toContain('broker group "broker-b" refuses the call')
  await expect(cluster.cli(0, 'cluster', 'sync')).rejects.toThrow(/broker-b.*auth\.mode/s)
  expect(cluster.group(1).members.some((one) => one.log().includes('"via":"broker-a"'))).toBe(true)

  const request = { ledger: 'far', name: 'far', entries: entriesOf('refused'), firstIndex: 4 }
  const anonymous = async (method: string): Promise<string> =>
    JSON.stringify(await entry.call(LEDGER + method, request))
  await expect.poll(() => anonymous('Status'), WAIT).toContain('credentials')
  for (const method of [
    'Append',
    'AppendStream',
    'Campaign',
    'Resign',
    'WatchWriter',
    'Read',
    'ReadPage',
    'Trim',
    'CreateLedger',
    'DeleteLedger',
    'ListLedgers',
  ]) {
    expect(await anonymous(method), method).toContain('credentials')
  }
})

test('while the owner is down, its ledger is unavailable and not missing, and the others work', async () => {
  await Promise.all(cluster.group(1).members.map((member) => member.signal('SIGKILL')))
  const [status, creation] = await Promise.all([
    call('Status', { ledger: 'far' }),
    call('CreateLedger', { name: 'far' }),
  ])
  for (const outcome of [status, creation]) {
    expect(outcome).toMatchObject({ result: 'UNAVAILABLE', message: expect.stringContaining('broker-b') })
  }
  expect(await resultOf('CreateLedger', { name: 'near' })).toBe('ok')
  expect(await resultOf('Append', { ledger: 'near', entries: entriesOf('more') })).toBe('ok')
  expect(await resultOf('ListLedgers', { brokerGroup: 'broker-a' })).toBe('ok')
})
