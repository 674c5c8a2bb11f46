/**
 * Edge values in every field of every request, through a follower of three members under a memory limit. The gRPC
 * requests come from the definition files and the Remoting requests from the table of codes, so a new call or field is
 * swept without a change here. `SWEEP_SEED` selects other pairs of values.
 */
import { randomUUID } from 'node:crypto'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Client, credentials, Metadata, status } from '@grpc/grpc-js'
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest'
import { RemotingClient } from '../../../../src/frontends/classic/client.ts'
import type { Member } from '../../../../harness/member.ts'
import { NameServerProcess } from '../../../../harness/name-server.ts'
import { freePort } from '../../../../harness/ports.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { RequestCode, requestName, ResponseCode } from '../../../../src/frontends/classic/codes.ts'
import { type Credentials, signatureHeaders } from '../../../../src/rpc/client-security.ts'
import type { Message } from '../../../../src/rpc/generated/apache-definition.ts'
import { serviceNames } from '../../../../src/rpc/proto-types.ts'
import { callsOf } from '../../../../src/rpc/protos.ts'
import { CODE_KEY } from '../../../../src/rpc/status.ts'
import { methodCases } from '../../../auth/support/methods.ts'
import { ADMIN, TestCluster, WAIT } from '../../browser/support/cluster.ts'
import { editsOf, variantsOf } from '../../fuzz/sweep/grpc-variants.ts'
import { READ_FIELDS, remotingVariants, validRequest } from '../../fuzz/sweep/remoting-variants.ts'
import { SignedCaller } from '../signed-caller.ts'

const MEMORY_LIMIT_BYTES = 512 * 1024 * 1024
const AT_ONCE = 32
/** A stream that is still open after this time has been accepted, and is cancelled. */
const STREAM_MS = 500
const SEND_EVERY_MS = 1_000
const MESSAGING = 'apache.rocketmq.v2.MessagingService'
const CONSUMER = { topic: { name: 'mixed' }, group: { name: 'holder' } }
const CALLS = new Map(
  serviceNames().flatMap((name) => Object.values(callsOf(name)).map((call) => [call.path, call])),
)
const prng = new Prng(Number(process.env['SWEEP_SEED'] ?? 1))

interface Case {
  readonly path: string
  /** A function makes a request that names what exists only by then, such as a receipt handle. */
  readonly request: object | (() => Promise<object>)
  readonly needs?: unknown
  /** The fields to vary, where another case of the method covers the others. */
  readonly only?: RegExp
}

let cluster: TestCluster
let leader: Member
let follower: Member
let term: number | undefined
/** A super user's permissions are not worked out, so most requests come from a normal user who has them all. */
let user: Credentials

beforeAll(async () => {
  cluster = await TestCluster.start({
    members: 3,
    auth: true,
    config: { memory: { limitBytes: MEMORY_LIMIT_BYTES } },
  })
  user = await cluster.createUser('wide', { '*': ['All'] })
  leader = await cluster.group.healthy()
  ;[follower] = cluster.group.others(leader) as [Member]
  term = (await leader.admin.describeMember())?.term
})

afterAll(() => cluster.close())

afterEach(async () => {
  for (const member of cluster.group.members) {
    const errors = member
      .log()
      .split('\n')
      .filter((line) => line.includes('"stack"'))
    expect(errors, `the log of member ${member.id}`).toEqual([])
    expect(member.alive).toBe(true)
    const headers = { authorization: `Basic ${btoa(`${ADMIN.accessKey}:${ADMIN.secretKey}`)}` }
    const page = await (await fetch(`${cluster.url(member)}metrics`, { headers })).text()
    expect(page).toMatch(/^rocketmq_dledger_internal_errors_total\S* 0$/m)
    const peak = /VmHWM:\s*(\d+) kB/.exec(readFileSync(`/proc/${member.process?.pid}/status`, 'utf8'))
    expect(1024 * Number(peak?.[1])).toBeLessThan(MEMORY_LIMIT_BYTES)
  }
  expect(await cluster.group.healthy()).toBe(leader)
  expect((await leader.admin.describeMember())?.term).toBe(term)
})

test('no gRPC request harms a member', async () => {
  const cases = memberCases()
  const swept = new Set(cases.map(({ path }) => path))
  expect([...CALLS.keys()].filter((path) => !swept.has(path) && !path.includes('.NameServer/'))).toEqual([])
  expect(await sweepCalls(follower.endpoint, cases)).toEqual([])
})

test('no Remoting request harms a member', async () => {
  expect(READ_FIELDS.size).toBeGreaterThan(30)
  using wide = await RemotingClient.connect(follower.endpoint, { user })
  using admin = await RemotingClient.connect(follower.endpoint, { user: ADMIN })
  // The member relays some requests to the consumer, and waits for its answer.
  wide.onRequest = admin.onRequest = () => ({ code: ResponseCode.SUCCESS, body: Buffer.from('{}') })
  // A variant with the longest poll would otherwise wait for a message until the member closes its idle connection.
  using _traffic = setInterval(() => {
    for (const client of [wide, admin]) client.oneWay(validRequest(RequestCode.SEND_MESSAGE))
  }, SEND_EVERY_MS)
  const failures: string[] = []
  for (const code of Object.values(RequestCode)) {
    // An earlier request may have deleted or closed them.
    await admin.request(validRequest(RequestCode.UPDATE_AND_CREATE_TOPIC))
    await admin.request(validRequest(RequestCode.ADD_WRITE_PERM_OF_BROKER))
    await admin.request(validRequest(RequestCode.HEART_BEAT))
    const sent = await admin.request(validRequest(RequestCode.SEND_MESSAGE))
    expect(sent.code, sent.remark).toBe(ResponseCode.SUCCESS)
    const msgId = sent.fields['msgId'] ?? ''
    const token = BigInt(`0x${msgId.slice(-16)}`).toString()
    const valid = validRequest(code, { msgId, offset: token, commitLogOffset: token })
    const answer = await wide.request(valid)
    if (answer.code === ResponseCode.REQUEST_CODE_NOT_SUPPORTED) continue
    const client = answer.code === ResponseCode.NO_PERMISSION ? admin : wide
    await inParallel(remotingVariants(valid, prng), async ({ label, request }) => {
      const { remark } = await client
        .request(request)
        .catch((error: Error) => ({ remark: `internal error: ${error.message}` }))
      if (/internal error/i.test(remark)) failures.push(`${requestName(code)} with ${label}: ${remark}`)
    })
  }
  expect(failures).toEqual([])
})

test('no gRPC request harms a name server', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dledger-sweep-'))
  const server = new NameServerProcess(`127.0.0.1:${await freePort()}`, folder)
  server.start()
  try {
    await server.reload({})
    const members = [{ id: 1, clientEndpoint: follower.endpoint, peerEndpoint: follower.endpoint }]
    const request = {
      clusterId: 'c',
      group: 'g',
      memberId: 1,
      leaderId: 1,
      term: 1,
      members,
      topics: [{ name: 't' }],
      topic: 't',
    }
    const cases = Object.values(callsOf('dledger.v1.NameServer')).map(({ path }) => ({ path, request }))
    expect(await sweepCalls(server.address, cases)).toEqual([])
  } finally {
    await server.kill()
    rmSync(folder, { recursive: true, force: true })
  }
})

/** A valid request of each method, and more where a field matters only beside another. */
function memberCases(): Case[] {
  const listed = methodCases(leader.id)
  // Of several cases of a method, the first that succeeds.
  const best = (path: string): Case | undefined =>
    listed.find((one) => one.path === path && one.error === undefined) ??
    listed.find((one) => one.path === path)
  const cases: Case[] = listed.filter((one) => one === best(one.path))
  const after = (path: string, only: RegExp, ...requests: object[]): void => {
    const at = cases.findIndex((one) => one.path.endsWith(path))
    cases.splice(at + 1, 0, ...requests.map((request) => ({ path: cases[at]?.path ?? '', request, only })))
  }
  const backoff = { backoffInitialMs: 1_000, backoffMaxMs: 2_000, backoffMultiplier: 2 }
  after('/CreateGroup', /start|backoff/, { name: 'timed', start: 'time', ...backoff })
  after('/ResetOffsets', /value|queueId/, ...['time', 'offset'].map((to) => ({ group: 'g', topic: 't', to })))
  after(
    '/CreateTopic',
    /queueCount|lite/,
    { name: 'mixed', messageType: 127 },
    { name: 'lite', messageType: 5 },
  )
  after('/CreateTopic', /^$/, { name: 'copy' })
  const held = async (): Promise<object> => {
    const receipt = { receiptHandle: await receiptHandle(), messageId: 'M' }
    return { ...CONSUMER, ...receipt, entries: [receipt], invisibleDuration: { seconds: 30 } }
  }
  for (const name of ['/ChangeInvisibleDuration', '/AckMessage', 'ToDeadLetterQueue'])
    after(name, /^(?!topic|group)/, held)
  after('/RedriveDeadLetters', /./, { group: 'holder' })
  after('/RedriveSelectedDeadLetters', /./, { group: 'holder' })
  after('/RecallMessage', /./, () =>
    sent({ deliveryTimestamp: { seconds: Math.floor(Date.now() / 1000) + 600 } }),
  )
  for (const name of ['/EndTransaction', 'Transactions/End']) after(name, /./, () => sent({ messageType: 4 }))
  after('/SendMessage', /systemProperties/, {
    messages: [{ topic: { name: 'mixed' }, systemProperties: { messageId: 'M2' }, body: Buffer.from('x') }],
  })
  after('/SyncLiteSubscription', /./, {
    action: 0,
    topic: { name: 'lite' },
    group: { name: 'lite' },
    liteTopicSet: ['one'],
  })
  after('/QueryOffset', /timestamp/, {
    messageQueue: { topic: { name: 't' } },
    queryOffsetPolicy: 2,
    timestamp: { seconds: 1 },
  })
  after('/Telemetry', /subscription|backoff/, {
    settings: {
      clientType: 3,
      subscription: {
        group: { name: 'g' },
        subscriptions: [{ topic: { name: 't' }, expression: { type: 1, expression: '*' } }],
      },
    },
  })
  return cases
}

/** Sends a message, and returns a request that names it. */
async function sent(properties: object): Promise<object> {
  const systemProperties = { messageId: randomUUID(), ...properties }
  const messages = [{ topic: CONSUMER.topic, systemProperties, body: Buffer.from('x') }]
  const { entries } = await cluster.call(`${MESSAGING}/SendMessage`, { messages })
  return { ...CONSUMER, ...(entries as object[])[0], resolution: 1 }
}

async function receiptHandle(): Promise<string> {
  await cluster.call('dledger.v1.Admin/CreateGroup', { name: CONSUMER.group.name, start: 'earliest' })
  await sent({})
  const caller = new SignedCaller(follower.endpoint)
  const request = {
    ...CONSUMER,
    messageQueue: { topic: CONSUMER.topic, id: -1 },
    batchSize: 1,
    invisibleDuration: { seconds: 600 },
  }
  const { responses } = await caller.call(`/${MESSAGING}/ReceiveMessage`, request, user)
  caller.close()
  const [message] = responses.flatMap((response) => (response['message'] as Message | undefined) ?? [])
  return message?.systemProperties?.receiptHandle ?? expect.unreachable('no message was received')
}

/** Returns the requests that were answered with a defect, or not at all. */
async function sweepCalls(endpoint: string, cases: readonly Case[]): Promise<string[]> {
  const client = new Client(endpoint, credentials.createInsecure(), { 'grpc.max_receive_message_length': -1 })
  const failures: string[] = []
  for (const { path, request, needs, only = /./ } of cases) {
    const call = CALLS.get(path)
    if (call === undefined) throw new Error(`there is no method ${path}`)
    const send = async ({ label, bytes }: { label: string; bytes: Buffer }): Promise<void> => {
      const failure = await failureOf(client, path, bytes, needs === 'superUser' ? ADMIN : user)
      if (failure !== undefined) failures.push(`${path} with ${label}: ${failure}`)
    }
    const valid = call.request.encode(
      typeof request === 'function' ? await (request as () => Promise<object>)() : request,
    )
    // Member 0 stands for any other member, so that transfer is valid and would change the leader.
    const edits = editsOf(call.requestShape())
      .filter(({ label }) => only.test(label))
      .filter(({ label }) => !path.endsWith('/Transfer') || !/^to = (0|-9)/.test(label))
    // A valid request comes first, unless it would use up what it names, and last, to undo valid variants.
    if (typeof request !== 'function') await send({ label: 'a valid request', bytes: valid })
    await inParallel(variantsOf(valid, edits, prng), send)
    await send({ label: 'a valid request', bytes: valid })
  }
  client.close()
  return failures
}

function failureOf(
  client: Client,
  path: string,
  request: Buffer,
  caller: Credentials,
): Promise<string | undefined> {
  const metadata = Metadata.fromHttp2Headers({
    'x-mq-client-id': `sweep-${caller.accessKey}`,
    ...signatureHeaders(caller, Date.now()),
  })
  const same = (bytes: Buffer): Buffer => bytes
  // On the wire, every kind of call is a bidirectional stream.
  const stream = client.makeBidiStreamRequest(path, same, same, metadata, {
    deadline: Date.now() + WAIT.timeout,
  })
  const timer = CALLS.get(path)?.responseStream ? setTimeout(() => stream.cancel(), STREAM_MS) : undefined
  let failure: string | undefined
  stream.on('data', (response: Buffer) => {
    if (response.includes('internal error')) failure = response.toString()
  })
  stream.on('error', () => undefined)
  stream.end(request)
  return new Promise((resolve) => {
    stream.on('status', ({ code, details, metadata: trailers }) => {
      clearTimeout(timer)
      const isForeign = trailers.get(CODE_KEY).length === 0
      const isUnanswered = isForeign && (code === status.UNAVAILABLE || code === status.DEADLINE_EXCEEDED)
      resolve(isUnanswered || code === status.INTERNAL || code === status.UNKNOWN ? details : failure)
    })
  })
}

async function inParallel<Item>(items: readonly Item[], run: (item: Item) => Promise<void>): Promise<void> {
  const queue = items.values()
  const work = async (): Promise<void> => {
    for (const item of queue) await run(item)
  }
  await Promise.all(Array.from({ length: AT_ONCE }, work))
}
