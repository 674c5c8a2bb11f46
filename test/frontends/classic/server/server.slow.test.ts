/** A Remoting server on loopback, whose member leads or forwards to a second one in the same process. */
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { AccessControl } from '../../../../src/auth/access-control.ts'
import { AuditLog } from '../../../../src/auth/audit-log.ts'
import { onTopic } from '../../../../src/auth/permission.ts'
import { remotingCredentials } from '../../../../src/auth/remoting-signature.ts'
import type { User, UserDirectory } from '../../../../src/base/access/access.ts'
import { broken } from '../../../../src/base/assert.ts'
import { nodeId } from '../../../../src/base/brand.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { NAME_BYTES_MAX } from '../../../../src/base/limits.ts'
import type { Logger } from '../../../../src/base/ports.ts'
import type { Handler, LeaderHandler, Request } from '../../../../src/frontends/classic/api.ts'
import { RemotingClient, type RemotingClientOptions } from '../../../../src/frontends/classic/client.ts'
import { pullHandlers } from '../../../../src/frontends/classic/consumer/pull.ts'
import { sendHandlers } from '../../../../src/frontends/classic/producer/send.ts'
import { HandlerTable } from '../../../../src/frontends/classic/server/handler-table.ts'
import { RemotingServer } from '../../../../src/frontends/classic/server/server.ts'
import { CLASSIC_PULL } from '../../../../src/messaging/classic/pull.ts'
import { CLASSIC_SEND } from '../../../../src/messaging/classic/send.ts'
import type { LeaderCall } from '../../../../src/messaging/leader-operation.ts'
import type { Calls } from '../../../../src/routing/calls/calls.ts'
import { BUDGET_EXHAUSTED } from '../../../../src/rpc/limits/byte-budget.ts'
import { WAITING_CALL_BYTES, WaitingReceives } from '../../../../src/rpc/limits/waiting-receives.ts'
import { loadOrCreateCertificate } from '../../../../src/rpc/tls/certificate.ts'
import { startRpcServer } from '../../../../src/rpc/transport/server.ts'
import { sleepOn } from '../../../../src/store/sleep.ts'
import { entryOf } from '../../../auth/support/world.ts'
import { ClassicMember } from '../../../support/simulated/classic-member.ts'
import { recordDefects } from '../../../support/defects.ts'
import { steppedClock as clock } from '../../../support/simulated/stepped-clock.ts'
import { testCalls } from '../../../support/simulated/test-calls.ts'

const ignore = (): void => undefined
const logger: Logger = { debug: ignore, info: ignore, warn: ignore, error: ignore, child: () => logger }
const ANN = { accessKey: 'ann', secretKey: 'secret' }
const WAIT = { timeout: 20_000 }

function onLeader(code: number, handle: LeaderHandler['handle'], rest: Partial<LeaderHandler> = {}): Handler {
  const permissions: LeaderHandler['permissions'] = ({ fields }) => [onTopic(fields['topic'] ?? '', 'Pub')]
  return { code, at: 'leader', permissions, timeoutMs: () => 60_000, handle, ...rest }
}

const echo = onLeader(10, (call, { body }) => ({
  code: 0,
  body,
  fields: { user: call.principal?.name, isConfined: call.isConfined },
}))

const [SEND] = sendHandlers({ clients: { noteSend: ignore } } as never)
const [PULL] = pullHandlers({ broker: { machine: { topic: ignore } } } as never)

/** The real send, with `store` in place of the broker. */
function sends(store: (body: string, call: LeaderCall) => void): Handler {
  const run = vi.spyOn(CLASSIC_SEND, 'run').mockImplementation(async (_, { payload }, call) => {
    store(Buffer.from(payload).toString(), call)
    return {
      storeAddress: Buffer.alloc(8),
      queueId: 0,
      offset: 0,
      messageId: '',
      tokens: [],
      staged: undefined,
      recall: undefined,
    }
  })
  onTestFinished(() => run.mockRestore())
  return { ...SEND, timeoutMs: () => 60_000 }
}

/** The real pull, on a broker that moves the offset unless the pull waits. */
function pulls(onWait = ignore): Handler {
  const run = vi.spyOn(CLASSIC_PULL, 'run').mockImplementation(async (_, { topic, waitMs }, { signal }) => {
    onWait()
    if (waitMs > 0) await sleepOn(clock, 60_000, signal)
    return {
      status: 'moved',
      topic,
      storeAddress: Buffer.alloc(8),
      nextOffset: 0,
      minOffset: 0,
      maxOffset: 0,
      messages: [],
    }
  })
  onTestFinished(() => run.mockRestore())
  return PULL
}

function sendOf(body: string): Request {
  return { code: 10, fields: { producerGroup: 'p', topic: 'orders', queueId: 0 }, body: Buffer.from(body) }
}

function pullOf(suspendTimeoutMillis: number): Request {
  const queue = { topic: 'orders', queueId: 0, queueOffset: 0 }
  return {
    code: 11,
    fields: { ...queue, consumerGroup: 'g', sysFlag: 2, maxMsgNums: 1, suspendTimeoutMillis },
  }
}

async function start(
  list: readonly Handler[],
  {
    forwards = true,
    mode = 'off' as 'off' | 'log' | 'enforce',
    waiting = new Map<number, WaitingReceives>(),
  } = {},
) {
  const entries = ['Pub,Sub Topic:orders', 'Sub Group:g'].map(entryOf)
  const ann: User = {
    name: 'ann',
    type: 'Normal',
    isEnabled: true,
    secret: 'secret',
    previousSecret: undefined,
    entries,
    createdAtMs: 0,
    updatedAtMs: 0,
  }
  const users = new Map([['ann', ann]])
  const directory: UserDirectory = {
    version: 1,
    hasEverHadUsers: true,
    user: (name: string) => users.get(name),
  }
  const audit = new AuditLog(clock, logger)
  const access = new AccessControl({
    directory,
    isCurrent: () => true,
    cluster: 'c',
    clock,
    audit,
    settings: { mode },
  })
  const handlers = new HandlerTable().add(list)
  const leaderCalls: Calls = testCalls({ id: 2, clock })
  const member = (id: number): ClassicMember =>
    new ClassicMember({
      id,
      context: { clock },
      calls: id === 2 ? leaderCalls : testCalls({ id, clock, leader: () => 2, route: () => leaderCalls }),
      handlers,
      access,
      waitingReceives: waiting.get(id),
    })
  const leader = member(2)
  const { group, messaging } = forwards ? member(1) : leader
  const namespaces = { isolates: true, resolve: (stated: string): string => stated }
  const server = new RemotingServer({
    handlers,
    namespaces,
    messaging,
    frames: group.frames,
    access,
    clock,
    logger,
  })
  const port = await startRpcServer({
    host: '127.0.0.1',
    port: 0,
    methods: [],
    otherProtocol: server.protocol(),
    isEnforcing: () => mode === 'enforce',
    clock,
    logger,
  })
  onTestFinished(async () => {
    await port.close(0)
    audit.flush()
  })
  return {
    server,
    port,
    group,
    users,
    audit,
    connect: (options?: RemotingClientOptions) => RemotingClient.connect(port.port, options),
  }
}

test.each(['json', 'binary'] as const)(
  'a %s request is answered in its encoding, and an unknown code with 3',
  async (encoding) => {
    const { connect, server } = await start([
      echo,
      onLeader(11, () => ({ code: 0 }), { permissions: 'internal' }),
    ])
    using client = await connect({ encoding })
    const body = Buffer.alloc(1_000_000, 7)
    const response = await client.request({ code: 10, body })
    expect([response.code, response.encoding, response.body.equals(body)]).toEqual([0, encoding, true])
    expect((await client.request({ code: 999 })).code).toBe(3)
    expect((await client.request({ code: 11 })).code).toBe(3)
    await vi.waitFor(() => expect(server.budget.usedBytes).toBe(0), WAIT)
  },
)

test('a malformed or oversized frame costs only its connection', async () => {
  const { connect } = await start([echo])
  using other = await connect()
  for (const hex of ['00000006000000027b7b', '00ffffff00000002', '0000000409000000']) {
    const client = await connect()
    client.socket.write(Buffer.from(hex, 'hex'))
    await client.closed
  }
  expect((await other.request({ code: 10 })).code).toBe(0)
})

test.each([true, false])(
  'pipelined requests keep their order and key through a lost leader (forwarded: %s)',
  async (forwards) => {
    const stored = new Map<string, string | undefined>()
    let attempts = 0
    let isDeposed = false
    const send = (n: string, { requestKey }: LeaderCall): void => {
      if (isDeposed) throw new BrokerError('NOT_LEADER', 'deposed')
      stored.set(Buffer.from(requestKey).toString('hex'), n)
      if (++attempts !== 100) return
      isDeposed = true
      setImmediate(() => (isDeposed = false))
      throw new BrokerError('NOT_LEADER', 'deposed', { outcome: 'unknown' })
    }
    const { connect } = await start([sends(send)], { forwards })
    using client = await connect()
    const numbers = Array.from({ length: 600 }, (_, n) => String(n))
    const responses = await Promise.all(numbers.map((n) => client.request(sendOf(n))))
    expect(responses.filter(({ code }) => code !== 0)).toEqual([])
    expect([...stored.values()]).toEqual(numbers)
  },
)

test.each([true, false])(
  'a defect fails only its request of a batch, and is not repeated (forwarded: %s)',
  async (forwards) => {
    const defects = recordDefects()
    const handled: string[] = []
    const handle = (body: string): void => {
      handled.push(body)
      if (body === 'bad') broken('a rule')
    }
    const { connect } = await start([sends(handle)], { forwards })
    using client = await connect()
    const bodies = ['a', 'bad', 'c']
    const replies = await Promise.all(bodies.map((text) => client.request(sendOf(text))))
    expect(replies.map(({ code }) => code === 0)).toEqual([true, false, true])
    expect(replies[1]?.remark).toMatch(/^outcome unknown: the request failed with an internal error/)
    expect([handled, defects]).toEqual([bodies, ['a rule']])
  },
)

test('a defect in an entry or a member handler fails its request', async () => {
  const defects = recordDefects()
  const { connect, group } = await start([
    echo,
    { code: 11, at: 'entry', permissions: () => [], handle: () => broken('entry') },
    { code: 11, at: 'member', handle: () => broken('member') },
  ])
  using client = await connect()
  expect((await client.request({ code: 11 })).remark).toMatch(/^outcome unknown: /)
  await expect(group.toMember(nodeId(2), { code: 11 })).rejects.toMatchObject({
    code: 'INTERNAL',
    outcome: 'unknown',
  })
  expect((await client.request({ code: 10 })).code).toBe(0)
  expect(defects).toEqual(['entry', 'member'])
})

test('overload is 14, and a request that must not be answered leaves its connection open', async () => {
  const busy = (): never => {
    throw new BrokerError('BUSY', 'busy')
  }
  const { connect } = await start([onLeader(10, busy), onLeader(14, busy)])
  using client = await connect()
  const query = client.request({ code: 14, version: 409 })
  for (let n = 0; n < 2; n++) expect((await client.request({ code: 10 })).code).toBe(14)
  client.close()
  await expect(query).rejects.toThrow('closed')
})

test.each(['json', 'binary'] as const)(
  'a %s upload that does not fit into client memory is refused as busy, and its connection stays',
  async (encoding) => {
    const { connect, server } = await start([echo])
    using client = await connect({ encoding })
    const taken = server.budget.limitBytes - 1_000_000
    server.budget.overdraw(taken)
    const large = { code: 10, body: Buffer.alloc(4_000_000) }
    const [refused, small] = await Promise.all([client.request(large), client.request({ code: 10 })])
    expect([refused.code, refused.remark, small.code]).toEqual([14, BUDGET_EXHAUSTED, 0])
    server.budget.release(taken)
    expect((await client.request(large)).code).toBe(0)
    await vi.waitFor(() => expect(server.budget.usedBytes).toBe(0), WAIT)
  },
)

test('a stopping member answers waiting pulls and sends newer clients away', async () => {
  let isWaiting = false
  const { connect, server } = await start([pulls(() => void (isWaiting = true))])
  using client = await connect()
  const pulled = client.request(pullOf(60_000))
  await vi.waitFor(() => expect(isWaiting).toBe(true), WAIT)
  server.stop()
  expect((await pulled).code).toBe(19)
  expect((await client.request({ code: 11, version: 513 })).code).toBe(1500)
  expect((await client.request({ code: 11, version: 409 })).code).toBe(14)
})

test('the server can ask a client and the other members', async () => {
  const ask: Handler = {
    code: 1,
    at: 'entry',
    permissions: () => [],
    handle: ({ connection }) => connection.request({ code: 307 }, 60_000),
  }
  const { connect, group } = await start([ask, { code: 2, at: 'member', handle: () => ({ code: 0 }) }])
  using client = await connect()
  client.onRequest = () => ({ code: 0, remark: 'running' })
  expect((await client.request({ code: 1 })).remark).toBe('running')
  expect((await client.request({ code: 2 })).code).toBe(3)
  expect((await group.toMembers({ code: 2 })).size).toBe(2)
})

test("the signature of Apache's client is accepted", () => {
  const fields = { AccessKey: 'alice', username: 'ann', Signature: '3+iNwZrPCskN0U/iYpKHEUOlvYA=' }
  const body = Buffer.from('{"password":"pw","userType":"Normal","username":"ann"}')
  const credentials = remotingCredentials({ fields, body, language: 'JAVA', version: 513 })
  expect('proves' in credentials && [credentials.proves('secret'), credentials.proves('other')]).toEqual([
    true,
    false,
  ])
})

test('enforce refuses with 16, confines a normal user, and closes the connection of a revoked one', async () => {
  const { connect, users } = await start([echo], { mode: 'enforce' })
  const orders = { code: 10, fields: { topic: 'orders' } }
  using anonymous = await connect()
  using wrong = await connect({ user: { ...ANN, secretKey: 'wrong' } })
  using ann = await connect({ user: ANN })
  expect((await anonymous.request(orders)).code).toBe(16)
  expect((await wrong.request(orders)).code).toBe(16)
  expect((await ann.request({ code: 10, fields: { topic: 'other' } })).code).toBe(16)
  expect((await ann.request({ ...orders, body: Buffer.alloc(1_000_000) })).fields).toEqual({
    user: 'ann',
    isConfined: 'true',
  })
  expect((await ann.request(orders)).code).toBe(0)
  users.clear()
  await ann.closed
})

test('log counts a refusal and serves the request', async () => {
  const { connect, audit } = await start([echo], { mode: 'log' })
  using client = await connect()
  expect((await client.request({ code: 10 })).code).toBe(0)
  expect(audit.refusals.unauthenticated.value).toBe(1)
})

test('TLS shares the port, and requiring it ends plaintext', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'remoting-tls-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  await loadOrCreateCertificate(directory, ['127.0.0.1'], clock.wall())
  const [key, cert, ca] = await Promise.all([
    readFile(join(directory, 'server.key')),
    readFile(join(directory, 'server.crt')),
    readFile(join(directory, 'ca.crt')),
  ])
  const { connect, port } = await start([echo])
  using before = await connect()
  await before.request({ code: 10 })
  port.setTls({ key, cert, mode: 'required' })
  await before.closed
  using plain = await connect()
  using secure = await connect({ tls: { ca } })
  expect((await plain.request({ code: 10 })).remark).toContain('requires TLS')
  expect((await secure.request({ code: 10 })).code).toBe(0)
})

test.each([1, 2])(
  'the waiting pulls of one connection leave room for another on member %i',
  async (limitedId) => {
    const waiting = new WaitingReceives(36 * WAITING_CALL_BYTES)
    const { connect, server } = await start([pulls()], {
      mode: 'enforce',
      waiting: new Map([[limitedId, waiting]]),
    })
    using greedy = await connect({ user: ANN })
    using other = await connect({ user: ANN })
    const waits = Array.from({ length: 36 }, () => greedy.request(pullOf(60_000)))
    expect(await Promise.race(waits)).toMatchObject({
      code: 14,
      remark: expect.stringContaining('of user "ann" has used its share'),
    })
    expect((await other.request(pullOf(0))).code).toBe(21)
    server.stop()
    await Promise.all(waits)
  },
)

test('a signed request in a namespace needs the permission for its stored name', async () => {
  const { connect } = await start([echo], { mode: 'enforce' })
  using client = await connect({ user: ANN })
  const { code, remark } = await client.request({ code: 10, fields: { topic: 'orders', ns: 'live' } })
  expect([code, remark]).toEqual([16, expect.stringContaining('live%orders')])
})

test("replies and the server's requests have the names of the client's namespace", async () => {
  const { connect } = await start([
    {
      code: 343,
      at: 'entry',
      permissions: () => [],
      handle: ({ connection }, { fields }) => {
        connection.send({ code: 40, fields: { consumerGroup: fields['group'] } })
        return { code: 0, remark: fields['group'], body: Buffer.from('{"topicList":["live%t","u"]}') }
      },
    },
  ])
  using client = await connect()
  const { remark, body } = await client.request({ code: 343, fields: { group: 'g', ns: 'live' } })
  expect([remark, body.toString()]).toEqual(['live%g', '{"topicList":["t"]}'])
  expect(client.received).toMatchObject([{ fields: { consumerGroup: 'g' } }])
})

test('a consumer without credentials is remembered for the group of its namespace', async () => {
  const { connect, audit } = await start([echo], { mode: 'enforce' })
  using client = await connect()
  await client.request({ code: 10, fields: { consumerGroup: 'g', ns: 'live' } })
  expect(['g', 'live%g'].map((group) => audit.recent.of(group).length)).toEqual([0, 1])
})

test('the limit of a name includes its namespace', async () => {
  const { connect } = await start([
    { code: 10, at: 'entry', permissions: () => [], handle: () => ({ code: 0 }) },
  ])
  using client = await connect()
  const topic = 't'.repeat(NAME_BYTES_MAX)
  expect((await client.request({ code: 10, fields: { topic } })).code).toBe(0)
  const { code, remark } = await client.request({ code: 10, fields: { topic, ns: 'live' } })
  expect([code, remark]).toEqual([13, expect.stringContaining('the header field "topic"')])
})
