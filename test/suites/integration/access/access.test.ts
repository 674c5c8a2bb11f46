/** Access control on real members: every method through the leader and a follower, revocation, reloads and the audit log. */
import { mkdtempSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parse, stringify } from 'yaml'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { WAIT } from '../../../../harness/wait.ts'
import type { Credentials } from '../../../../src/rpc/client-security.ts'
import { DEFINITIONS, type MethodCase, methodCases } from '../../../auth/support/methods.ts'
import { type Outcome, SignedCaller } from '../signed-caller.ts'

const ACCESS = '/dledger.v1.Access'
const ADMIN = '/dledger.v1.Admin'
const LEDGER = '/dledger.v1.Ledger'
const MESSAGING = '/apache.rocketmq.v2.MessagingService'
const ROOT = userNamed('root')

let folder: string
let group: Group
let leader: Member
let follower: Member
const callers = new Map<Member, SignedCaller>()

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'dledger-access-'))
  const auth = { mode: 'log', firstUserFile: userFile(ROOT), auditFile: join(folder, 'audit.log') }
  group = await Group.start({ config: { auth } })
  leader = await group.healthy()
  follower = group.others(leader)[0] as Member
  for (const member of group.members) {
    await vi.waitFor(
      async () => expect(await resultOf(member, `${ACCESS}/GetUser`, { name: 'root' }, ROOT)).toBe('ok'),
      WAIT,
    )
    await reload(member, { mode: 'enforce' })
    await vi.waitFor(
      async () => expect(await resultOf(member, `${ADMIN}/ListTopics`, {})).toBe('UNAUTHENTICATED'),
      WAIT,
    )
  }
})

afterAll(async () => {
  for (const caller of callers.values()) caller.close()
  await group.close()
  rmSync(folder, { recursive: true, force: true })
})

test('every method of the definition files has a case', () => {
  expect(new Set(methodCases(1).map(({ path }) => path))).toEqual(new Set(DEFINITIONS.keys()))
})

test.each(['leader', 'follower'])(
  'through the %s, only sufficient credentials get past any method but health',
  async (role) => {
    const member = role === 'leader' ? leader : follower
    const stranger = await createUser(`stranger-${role}`, [
      'All Topic:other',
      'All Group:other',
      'All Ledger:other',
    ])
    const nobody = await createUser(`nobody-${role}`, [])
    const operator = await createUser(`operator-${role}`, ['All *'])
    const cases = methodCases(leader.id)
    const holders = await Promise.all(
      cases.map(async ({ needs }, n) => {
        if (typeof needs !== 'string') return createUser(`holder-${role}-${n}`, needs)
        return needs === 'superUser' ? ROOT : needs === 'user' ? nobody : undefined
      }),
    )
    const wrong: string[] = []
    for (const [n, one] of cases.entries()) {
      const check = async (who: string, user: Credentials | undefined, expected: string): Promise<void> => {
        const { result, message } = await run(member, one, user)
        if (result !== expected)
          wrong.push(`${one.path} ${who}: ${result} (${message}), expected ${expected}`)
      }
      const isInBody = one.path.startsWith('/apache.') && !one.path.endsWith('/ChangeLogLevel')
      const refused = (status: string): string => (isInBody ? 'status 40100' : status)
      if (one.needs !== 'open') {
        await check('anonymous', undefined, refused('UNAUTHENTICATED'))
        await check('wrong secret', { ...ROOT, secretKey: 'wrong' }, refused('UNAUTHENTICATED'))
        await check('unknown user', { ...ROOT, accessKey: 'unknown' }, refused('UNAUTHENTICATED'))
      }
      if (one.needs === 'superUser') await check('operator', operator, refused('PERMISSION_DENIED'))
      if (typeof one.needs !== 'string') {
        await check('no grants', nobody, refused('PERMISSION_DENIED'))
        const isListing =
          /\/(?:List(?:Topics|Groups|Forwards|Ledgers)|dledger\.v1\.Admin\/ListSubscriptions|CountDelayedMessages)$/.test(
            one.path,
          )
        if (!isListing) await check('other grants', stranger, refused('PERMISSION_DENIED'))
      }
      await check('sufficient', holders[n], one.error ?? 'ok')
    }
    expect(wrong).toEqual([])
  },
)

test('listings show only what the caller may see', async () => {
  for (const name of ['mine', 'theirs']) {
    await must(`${ADMIN}/CreateTopic`, { name })
    await must(`${ADMIN}/CreateGroup`, { name })
    await must(`${LEDGER}/CreateLedger`, { name })
  }
  const user = await createUser('lister', ['List Topic:mine', 'Get Group:mine', 'List Ledger:mi*'])
  const listed = async (path: string, field: string): Promise<string[]> => {
    const { responses } = await callerAt(follower).call(path, {}, user)
    return responses[0][field].map(({ name }: { name: string }) => name)
  }
  expect(await listed(`${ADMIN}/ListTopics`, 'topics')).toEqual(['mine'])
  expect(await listed(`${ADMIN}/ListGroups`, 'groups')).toEqual(['mine'])
  expect(await listed(`${LEDGER}/ListLedgers`, 'ledgers')).toEqual(['mine'])
})

test('an append stream stores what was allowed and ends at the first ledger that is not', async () => {
  for (const name of ['allowed', 'closed']) await must(`${LEDGER}/CreateLedger`, { name })
  const stream = callerAt(follower).open(
    `${LEDGER}/AppendStream`,
    await createUser('appender', ['Pub Ledger:allowed']),
  )
  for (const ledger of ['allowed', '', 'closed', '', 'allowed'])
    stream.write({ ledger, entries: [Buffer.from('x')] })
  expect((await stream.ended).result).toBe('PERMISSION_DENIED')
  const entries = async (ledger: string): Promise<number> =>
    (await must(`${LEDGER}/Status`, { ledger })).responses[0].entries
  await expect.poll(() => entries('allowed'), WAIT).toBe(2)
  expect(await entries('closed')).toBe(0)
})

test('a revocation at the leader ends the streams and long polls of a follower', async () => {
  await must(`${ADMIN}/CreateTopic`, { name: 'quiet', queueCount: 1 })
  await must(`${ADMIN}/CreateGroup`, { name: 'quiet' })
  await must(`${LEDGER}/CreateLedger`, { name: 'quiet' })
  await must(`${LEDGER}/Append`, { ledger: 'quiet', entries: [Buffer.from('x')] })
  const user = await createUser('reader', ['Sub Topic:quiet', 'Sub Group:quiet', 'Sub Ledger:quiet'])
  const quiet = { name: 'quiet' }
  const poll = callerAt(follower).call(
    `${MESSAGING}/ReceiveMessage`,
    {
      group: quiet,
      messageQueue: { topic: quiet, id: 0 },
      batchSize: 1,
      invisibleDuration: { seconds: 30 },
      longPollingTimeout: { seconds: 50 },
    },
    user,
  )
  const read = callerAt(follower).open(`${LEDGER}/Read`, user)
  read.write({ ledger: 'quiet', fromIndex: 1, follow: true })
  read.end()
  const telemetry = callerAt(follower).open(`${MESSAGING}/Telemetry`, user)
  telemetry.write({
    settings: { clientType: 3, subscription: { group: quiet, subscriptions: [{ topic: quiet }] } },
  })
  await expect.poll(() => read.responses.length > 0 && telemetry.responses.length > 0, WAIT).toBe(true)

  await must(`${ACCESS}/DeletePolicy`, { user: 'reader', resources: ['Topic:quiet'] })
  expect((await poll).result).toBe('status 40100')
  expect((await telemetry.ended).result).toBe('status 40100')
  const before = read.responses.length
  await must(`${LEDGER}/Append`, { ledger: 'quiet', entries: [Buffer.from('y')] })
  await expect.poll(() => read.responses.length, WAIT).toBeGreaterThan(before)

  await must(`${ACCESS}/UpdateUser`, { name: 'reader', enabled: false })
  expect((await read.ended).result).toBe('UNAUTHENTICATED')
})

test('Basic authorization works over TLS only', async () => {
  const header = `Basic ${Buffer.from(`root:${ROOT.secretKey}`).toString('base64')}`
  await must(`${ADMIN}/CreateTopic`, { name: 'basic' })
  const overTls = new SignedCaller(follower.endpoint, true)
  const send = { topic: { name: 'basic' }, body: Buffer.from('x') }
  const { result } = await overTls.call('/apache.rocketmq.v2.Admin/AdminSendMessage', send, header)
  overTls.close()
  expect(result).toBe('ok')
  expect(await callerAt(follower).call(`${ADMIN}/ListTopics`, {}, header)).toMatchObject({
    result: 'UNAUTHENTICATED',
    message: expect.stringContaining('only over TLS'),
  })
})

test('a recovery user is a super user of one member while its file is configured', async () => {
  const rescuer = userNamed('rescuer')
  await reload(follower, { recoveryUserFile: userFile(rescuer) })
  const { responses } = await callerAt(follower).call(`${ADMIN}/DescribeMember`, {}, rescuer)
  expect(responses[0]).toMatchObject({
    authMode: 'enforce',
    securityNotes: expect.arrayContaining([expect.stringContaining('recovery user')]),
  })
  expect(await resultOf(follower, `${ACCESS}/ListUsers`, {}, rescuer)).toBe('ok')
  expect(await resultOf(leader, `${ACCESS}/ListUsers`, {}, rescuer)).toBe('UNAUTHENTICATED')
  await reload(follower, { recoveryUserFile: undefined })
  expect(await resultOf(follower, `${ACCESS}/ListUsers`, {}, rescuer)).toBe('UNAUTHENTICATED')
})

test('the audit file is private, has changes and refusals but no secret, and is reopened on SIGHUP', async () => {
  const file = join(folder, 'audit.log')
  renameSync(file, `${file}.1`)
  await reload(leader, {})
  await createUser('audited', ['Pub Topic:audited'])
  await expect.poll(() => readFileSync(file, 'utf8'), WAIT).toContain('User:audited Allow Pub Topic:audited')
  expect(
    JSON.parse(
      readFileSync(file, 'utf8')
        .split('\n')
        .find((line) => line.includes('CreateUser')) ?? '',
    ),
  ).toMatchObject({
    user: 'root',
    address: '127.0.0.1',
    method: `${ACCESS}/CreateUser`,
    resource: 'User:audited type Normal',
    result: 'ok',
  })
  expect(statSync(file).mode & 0o777).toBe(0o600)
  const earlier = readFileSync(`${file}.1`, 'utf8')
  expect(earlier).toMatch(/access would be refused[^]*access refused/)
  expect(earlier).toContain('"resource":"backup"')
  const everything = [
    earlier,
    readFileSync(file, 'utf8'),
    ...group.members.map((member) => member.log()),
  ].join('')
  const leaks = everything
    .split('\n')
    .filter((line) => /secret-of-|Signature=|Basic (?!authorization )[A-Za-z0-9]{12}/.test(line))
  expect(leaks).toEqual([])
})

test('an empty member that is not in the group shows the first user its status and nothing else', async () => {
  const empty = await group.joining(4)
  try {
    await expect.poll(() => resultOf(empty, `${ADMIN}/DescribeMember`, {}), WAIT).toBe('ok')
    await empty.signal('SIGKILL')
    writeAuth(empty, { mode: 'enforce', firstUserFile: userFile(ROOT) })
    empty.start()
    await expect.poll(() => resultOf(empty, `${ADMIN}/DescribeMember`, {}, ROOT), WAIT).toBe('ok')
    for (const user of [ROOT, userNamed('lister'), undefined]) {
      const { result } = await callerAt(empty).call('/dledger.v1.Snapshots/Save', {}, user)
      expect(result).toBe(user === undefined ? 'UNAUTHENTICATED' : 'UNAVAILABLE')
    }
  } finally {
    await empty.signal('SIGKILL')
    empty.admin.close()
  }
})

function userNamed(accessKey: string): Credentials {
  return { accessKey, secretKey: `secret-of-${accessKey}` }
}

function userFile(user: Credentials): string {
  const file = join(folder, `${user.accessKey}.yaml`)
  writeFileSync(file, stringify(user), { mode: 0o600 })
  return file
}

function callerAt(member: Member): SignedCaller {
  const caller = callers.get(member) ?? new SignedCaller(member.endpoint)
  callers.set(member, caller)
  return caller
}

async function resultOf(member: Member, path: string, request: object, user?: Credentials): Promise<string> {
  return (await callerAt(member).call(path, request, user)).result
}

async function must(path: string, request: object): Promise<Outcome> {
  const outcome = await callerAt(leader).call(path, request, ROOT)
  expect(outcome).toMatchObject({ result: 'ok', message: '' })
  return outcome
}

/** `grants` are `ACTION RESOURCE`. */
async function createUser(name: string, grants: readonly string[]): Promise<Credentials> {
  const user = userNamed(name)
  await must(`${ACCESS}/CreateUser`, { name, secretKey: user.secretKey })
  const actions = new Map<string, string[]>()
  for (const [action = '', resource = ''] of grants.map((grant) => grant.split(' '))) {
    actions.set(resource, [...(actions.get(resource) ?? []), action])
  }
  const entries = [...actions].map(([resource, list]) => ({ resource, actions: list }))
  if (entries.length > 0) await must(`${ACCESS}/SetPolicy`, { user: name, entries })
  return user
}

async function run(
  member: Member,
  { path, request }: MethodCase,
  user: Credentials | undefined,
): Promise<Outcome> {
  if (!path.endsWith('/Watch')) {
    // After a stall of this machine, a member doubts its users until its next read barrier. Nothing has run then.
    const isDecided = (outcome: Outcome): Outcome | false =>
      !outcome.message.includes('catching up') && outcome
    return vi.waitUntil(async () => isDecided(await callerAt(member).call(path, request, user)), WAIT)
  }
  const watch = callerAt(member).open(path, user)
  watch.write(request)
  watch.end()
  await expect.poll(() => watch.responses.length, WAIT).toBe(1)
  watch.cancel()
  return { result: 'ok', message: '', responses: watch.responses }
}

function writeAuth(member: Member, changes: object): void {
  const config = parse(readFileSync(member.configFile, 'utf8')) as { auth?: object }
  writeFileSync(member.configFile, stringify({ ...config, auth: { ...config.auth, ...changes } }))
}

async function reload(member: Member, changes: object): Promise<void> {
  const reloads = (): number => member.log().split('configuration reloaded').length
  const before = reloads()
  writeAuth(member, changes)
  member.process?.kill('SIGHUP')
  await vi.waitFor(() => expect(reloads()).toBeGreaterThan(before), WAIT)
}
