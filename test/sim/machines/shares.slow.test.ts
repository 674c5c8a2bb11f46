/** One user exhausts a shared limit on whole members with the smallest memory limit, and another user carries on. */
import { expect, test } from 'vitest'
import { broken } from '../../../src/base/assert.ts'
import { LEDGER_READS_MAX, LEDGERS_MAX, MEMORY_LIMIT_BYTES_MIN } from '../../../src/base/limits.ts'
import { signatureHeaders } from '../../../src/rpc/client-security.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import { receiveRequest, sendRequest } from '../../frontends/grpc/support/access-world.ts'
import { callContext } from '../../frontends/grpc/support/facade-world.ts'
import type { Answer } from '../../suites/integration/calls/caller.ts'
import { type Machine, World } from './world.ts'

const MESSAGING = callsOf('apache.rocketmq.v2.MessagingService')
const CALLS = { ...callsOf('dledger.v1.Admin'), ...callsOf('dledger.v1.Ledger'), ...MESSAGING }
const secretOf = (user: string): string => `the-secret-key-of-${user}`
let clientCount = 0

/** The response messages of a call from a new client. */
async function call(
  { service, parts }: Machine,
  user: string,
  name: string,
  request: object,
): Promise<Answer[]> {
  const { path, request: requests, response } = CALLS[name]
  const method = service?.core.methods.find((one) => one.path === path)
  const headers = signatureHeaders({ accessKey: user, secretKey: secretOf(user) }, parts.clock.wall())
  const context = callContext(parts.clock.mono() + 30_000, {
    ...headers,
    'x-mq-client-id': `c${clientCount++}`,
  })
  const bytes = Buffer.from(requests.encode(request))
  if (method?.type === 'unary') return [response.decode(await method.handle(context, bytes))]
  if (method?.type !== 'serverStream') broken('the method has one request', { path })
  return (await method.handle(context, bytes)).items.map((item) => response.decode(item))
}

async function finish<T>(world: World, work: Promise<T>): Promise<T> {
  let isDone = false
  void Promise.allSettled([work]).then(() => (isDone = true))
  await world.until('the work ends', () => isDone)
  return work
}

/** The users `a` and `b` may use the names that start with theirs. Each has a topic and a group of its own name. */
async function started() {
  const world = await World.start(1, 3, {
    auth: { mode: 'enforce' },
    memory: { limitBytes: MEMORY_LIMIT_BYTES_MIN },
  })
  const leader = world.leader ?? broken('a healthy group has a leader')
  const [follower] = world.members.filter((one) => one !== leader)
  for (const { parts } of world.members) parts.memberAccess.start()
  const change = (request: object) =>
    finish(world, leader.parts.admin.access.change({ requestId: '', ...request }))
  const ask = (user: string, name: string, request: object) =>
    finish(world, call(follower, user, name, request))
  for (const name of ['root', 'a', 'b']) {
    const type = name === 'root' ? 'super' : 'normal'
    await change({ change: 'createUser', name, type, secretKey: secretOf(name), disabled: false })
    if (type === 'super') continue
    const grant = { actions: ['Pub', 'Sub', 'Create', 'Update'], sourceIps: [], decision: 'Allow' }
    const entries = ['Topic', 'Group', 'Ledger'].map((kind) => ({ resource: `${kind}:${name}*`, ...grant }))
    await change({ change: 'setPolicy', user: name, entries })
    await ask(name, 'CreateTopic', { name, messageType: 1, queueCount: 1 })
    await ask(name, 'CreateGroup', { name, start: 'earliest' })
  }
  /** The distinct errors of `count` concurrent calls of user `a`. */
  const burst = async (count: number, name: string, requestOf: (at: number) => object): Promise<string[]> => {
    const calls = Array.from({ length: count }, (_, at) => call(follower, 'a', name, requestOf(at)))
    const results = await finish(world, Promise.allSettled(calls))
    return [...new Set(results.flatMap((one) => (one.status === 'rejected' ? one.reason.message : [])))]
  }
  return { world, leader, follower, ask, burst }
}

test.each([
  ['ReceiveMessage', 'all members'],
  ['ReceiveMessage', 'one follower'],
  ['PullMessage', 'all members'],
])('%s calls that one user parks through %s leave room for another user', async (name, through) => {
  const { world, leader, follower, ask } = await started()
  const entries = through === 'all members' ? world.members : [follower]
  const request = {
    ...receiveRequest('a', 'a', 5),
    filterExpression: { type: 1, expression: 't'.repeat(30_000) },
  }
  const polls = Array.from({ length: 120 }, (_, at) => call(entries[at % entries.length], 'a', name, request))
  const [{ status }] = await finish(world, Promise.race(polls))
  expect(status).toEqual({
    code: Code.TOO_MANY_REQUESTS,
    message: expect.stringContaining('user "a" has used its share'),
  })
  await ask('b', 'SendMessage', sendRequest('b', 'm'))
  expect((await ask('b', 'ReceiveMessage', receiveRequest('b', 'b', 1)))[1].message).toBeDefined()
  const warning = {
    code: 'count-limit',
    text: expect.stringMatching(/waiting receives use 9\d percent.*user "a"$/),
  }
  for (const { parts } of entries.length === 1 ? [leader, follower] : [leader])
    expect(parts.facts().warnings).toContainEqual(expect.objectContaining(warning))
  expect(JSON.stringify(leader.parts.countLimits.metrics())).toMatch(
    /"waiting_receives_percent"},"value":9\d/,
  )
  await finish(world, Promise.all(polls))
  await world.run(100)
  expect(world.members.map(({ parts }) => parts.waitingReceives.usedBytes)).toEqual([0, 0, 0])
})

test('the ledgers and the ledger reads of one user leave room for another user', async () => {
  const { world, follower, ask, burst } = await started()
  expect(await burst(LEDGERS_MAX, 'CreateLedger', (at) => ({ name: `a${at}` }))).toEqual([
    expect.stringMatching(/1000 ledgers.*share of user "a"/),
  ])
  await ask('a', 'CreateLedger', { name: 'a0' })
  await ask('b', 'CreateLedger', { name: 'b' })
  const writer = { ledger: 'a0', candidateId: 'c', waitMs: 1_000 }
  const [{ token }] = await ask('a', 'Campaign', writer)
  const read = (user: string, ledger: string) =>
    call(follower, user, 'ReadPage', { ledger, follow: true, stale: true })
  const reads = [...Array.from({ length: LEDGER_READS_MAX }, () => read('a', 'a0')), read('b', 'b')]
  reads.push(
    call(follower, 'a', 'WatchWriter', writer),
    call(follower, 'a', 'Campaign', { ...writer, candidateId: 'waiting' }),
    call(follower, 'a', 'Campaign', { ...writer, token }),
  )
  const refused = { reason: { message: expect.stringContaining('user "a" has used its share') } }
  expect((await finish(world, Promise.allSettled(reads))).slice(-5)).toMatchObject([
    refused,
    { status: 'fulfilled' },
    refused,
    refused,
    { status: 'fulfilled' },
  ])
})

test('the topics, queues and groups of one user leave catalog memory for another user', async () => {
  const { follower, ask, burst } = await started()
  Object.defineProperty(follower.parts.memoryLimit.group, 'catalogBytesMax', { value: 400_000 })
  const refused = [expect.stringMatching(/memory limit.*share of user "a"/)]
  expect(await burst(20, 'CreateTopic', (at) => ({ name: `a${at}`, messageType: 1 }))).toEqual(refused)
  expect(await burst(1, 'UpdateTopic', () => ({ name: 'a', queueCount: 64 }))).toEqual(refused)
  expect(await burst(30, 'CreateGroup', (at) => ({ name: `a${at}` }))).toEqual(refused)
  await ask('b', 'CreateTopic', { name: 'b1', messageType: 1, queueCount: 1 })
  await ask('root', 'CreateGroup', { name: 'a-by-root' })
})

test("the positions of one user's consumer groups leave catalog memory for another user", async () => {
  const { ask, burst } = await started()
  await burst(80, 'CreateTopic', (at) => ({ name: `a${at}`, messageType: 1, queueCount: 256 }))
  const messages: string[] = []
  for (let at = 0; at < 8; at++)
    messages.push((await ask('a', 'ReceiveMessage', receiveRequest(`a${at}`, 'a', 1)))[0].status.message)
  expect(messages.at(-1)).toContain('exceeds the share of user "a"')
  const [{ status }] = await ask('b', 'ReceiveMessage', receiveRequest('b', 'b', 1))
  expect(status.code).toBe(Code.MESSAGE_NOT_FOUND)
})
