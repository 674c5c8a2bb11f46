/** The HTTP API on a port whose messaging results the test supplies, on each of its three transports. */
import { once } from 'node:events'
import { request as http1Request } from 'node:http'
import { connect } from 'node:http2'
import { text } from 'node:stream/consumers'
import { gzipSync } from 'node:zlib'
import { describe, expect, onTestFinished, test } from 'vitest'
import { HTTP_CLIENT_ID, KEYED_CLIENT_ID } from '../../../src/base/access/client-id.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { refuse } from '../../../src/messaging/refusal.ts'
import { Code, Encoding } from '../../../src/rpc/generated/apache-enums.ts'
import { grpcJsTransport } from '../../../src/rpc/grpc-js/transport.ts'
import { RequestRefused } from '../../../src/rpc/transport/request-refused.ts'
import { budgetOf, clock, keepingLogger, plainSocket, serve, until } from '../../rpc/support/rpc-world.ts'
import { textOf } from '../../support/tree.ts'
import { REFERENCE_PATH, withCurrentTables } from './reference.ts'
import { receivedOf, scriptedApi } from './support/scripted-api.ts'

const sending = (SendMessage: (request) => unknown) => ({ SendMessage })
const receiving = (ReceiveMessage: (request, caller) => unknown) => ({ ReceiveMessage })
const serviceOf = () => scriptedApi({}, clock).http

test('the published OpenAPI file is up to date', () => {
  expect(textOf(REFERENCE_PATH), 'run: npm run generate').toBe(withCurrentTables())
})

test('a connection whose request never ends is closed', async () => {
  await using server = await serve([], { http: serviceOf(), pingEveryMs: 10 })
  const { socket, closed } = await plainSocket(server.port)
  socket.write('POST /v1/')
  expect(await closed).toHaveLength(0)
})

test('HEAD of the OpenAPI file, as a load balancer sends it, has the headers of GET', async () => {
  await using server = await serve([], { http: serviceOf() })
  const url = `http://127.0.0.1:${server.port}/v1/openapi.json`
  const { byteLength } = await (await fetch(url)).arrayBuffer()
  const { status, headers } = await fetch(url, { method: 'HEAD' })
  expect([status, headers.get('content-length')]).toEqual([200, String(byteLength)])
})

test.each(['1.1', '1.0'])(
  'after a half-close in HTTP/%s, a send succeeds and a receive gets its messages',
  async (version) => {
    const { http, lost } = scriptedApi(
      receiving(async (_, { signal }) => {
        await until(() => signal.aborted)
        return receivedOf({ body: Buffer.from('x') })
      }),
      clock,
    )
    await using server = await serve([], { http })
    const responseTo = async (action: string, length = 2): Promise<string> => {
      const { socket, closed } = await plainSocket(server.port)
      socket.end(
        `POST /v1/topics/t/${action} HTTP/${version}\r\nHost: h\r\nContent-Length: ${length}\r\n\r\n{}`,
      )
      return String(await closed)
    }
    expect(await responseTo('messages')).toMatch(/^HTTP\/1.1 200.*messageId/s)
    expect(await responseTo('messages', 3)).toMatch(/^HTTP\/1.1 400.*before the end of the body/s)
    expect(await responseTo('groups/g/receive')).toMatch(/^HTTP\/1.1 200.*"receipt".*}]}\s*$/s)
    expect(lost).toEqual([])
    const { socket } = await plainSocket(server.port)
    const request = `POST /v1/topics/t/groups/g/receive HTTP/${version}\r\nHost: h\r\nContent-Length: 0\r\n\r\n`
    socket.write(request, () => socket.destroy())
    await until(() => lost.length > 0)
    expect(lost, 'the messages of a client that has gone').toEqual([0])
  },
)

test('a half-closed receive that finds no message gets an empty list', async () => {
  const waiting = receiving(async (_, { signal }) => {
    await until(() => signal.aborted)
    throw signal.reason
  })
  await using server = await serve([], { http: scriptedApi(waiting, clock).http })
  const { socket, closed } = await plainSocket(server.port)
  socket.end('POST /v1/topics/t/groups/g/receive HTTP/1.0\r\n\r\n')
  expect(String(await closed)).toMatch(/^HTTP\/1.1 200.*{"messages":\[]}/s)
})

describe.each(['HTTP/1', 'builtin', 'grpc-js'])('%s', (kind) => {
  async function setUp(answers: object = {}, options = {}) {
    const { http, lost } = scriptedApi(answers, clock)
    const budget = budgetOf(1_000_000)
    const transport = kind === 'grpc-js' && { transport: grpcJsTransport() }
    const server = await serve([], {
      http,
      budget,
      requestBytesMax: 2_000_000,
      ...transport,
      ...options,
    })
    onTestFinished(() => server.close(0))
    const origin = `http://127.0.0.1:${server.port}`
    const open = (action: string, headers = {}) => {
      const path = action.startsWith('/') ? action : `/v1/topics/t/${action}`
      const session = kind === 'HTTP/1' ? undefined : connect(origin).on('error', () => undefined)
      const stream = session?.request({ ':method': 'POST', ':path': path, ...headers })
      const request = stream ?? http1Request(origin + path, { method: 'POST', headers })
      request.on('error', () => undefined)
      const finish = async (body: string | Buffer = '') => {
        const [head] = await once(request.end(body), 'response')
        const retryAfter = (head.headers ?? head)['retry-after']
        return {
          status: head.statusCode ?? head[':status'],
          retryAfter,
          ...JSON.parse(await text(stream ?? head)),
        }
      }
      return { request, finish, leave: () => (session ?? request).destroy() }
    }
    return { server, budget, open, lost }
  }

  test('a large body that is sent before the challenge does not close the connection', async () => {
    const logger = keepingLogger()
    const admit = () => new RequestRefused('unauthenticated', 'no credentials')
    const { open } = await setUp({}, { admit, isEnforcing: () => true, logger })
    expect(await open('messages').finish('x'.repeat(1_500_000))).toMatchObject({ status: 401 })
    expect(JSON.stringify(logger.lines)).not.toContain('"exceeded":"bytes"')
  })

  test('a path without the version is told where the API is described', async () => {
    const { open } = await setUp()
    const error = { message: expect.stringContaining('/v1/openapi.json') }
    expect(await open('/topics/t/messages').finish('x')).toMatchObject({ status: 404, error })
  })

  test.each([
    ['BUSY', 'none', 429, '1'],
    ['NO_LEADER', 'none', 503, '1'],
    ['NO_LEADER', 'unknown', 504, undefined],
  ] as const)('%s with the outcome %s is %i', async (code, outcome, status, retryAfter) => {
    const { open } = await setUp(sending(() => Promise.reject(new BrokerError(code, 'why', { outcome }))))
    expect(await open('messages').finish('x')).toMatchObject({ status, retryAfter, error: { outcome } })
  })

  test('a body is charged as it arrives, and an incomplete one is not sent', async () => {
    let sends = 0
    const { open, budget } = await setUp(sending(() => sends++))
    const { request, leave } = open('messages', { 'content-length': 500_000, expect: '100-continue' })
    await once(request, 'continue')
    expect(budget.usedBytes).toBe(0)
    request.write('x')
    await until(() => budget.usedBytes === 1)
    leave()
    await until(() => budget.usedBytes === 0)
    for (const [bytes, status] of [
      [1_500_000, 429],
      [2_000_001, 413],
    ] as const) {
      expect(await open('messages', { 'content-length': bytes }).finish('x'.repeat(bytes))).toMatchObject({
        status,
      })
    }
    await until(() => budget.usedBytes === 0)
    expect(sends).toBe(0)
  })

  test('a mistyped path is not found, whatever the size of its body', async () => {
    const { open } = await setUp({}, { isEnforcing: () => true })
    expect(await open('message').finish('x'.repeat(500_000))).toMatchObject({ status: 404 })
  })

  test('a missing permission is reported instead of 100 Continue', async () => {
    const { open } = await setUp({ screen: () => refuse(Code.UNAUTHORIZED, 'why') })
    const { request } = open('batch', { 'content-length': 500_000, expect: '100-continue' })
    const [head] = await Promise.race([once(request, 'response'), once(request, 'continue')])
    expect(head?.statusCode ?? head?.[':status']).toBe(403)
  })

  test('a webhook keeps its content type, its event attributes and the requested headers', async () => {
    const sent = []
    const { open } = await setUp(sending(({ messages }) => sent.push(...messages)))
    const kept = { 'content-type': 'application/json', 'ce-id': 'e-1', 'x-signature': 'sha256=0a' }
    const headers = {
      ...kept,
      'CE-Subject': 'a\tb',
      authorization: 'Basic eDp5',
      'x-other': 'o',
      'content-encoding': 'GZIP',
    }
    await open('messages?header=X-Signature,absent', headers).finish(gzipSync('{}'))
    expect(sent.map(({ body, userProperties }) => [String(body), { ...userProperties }])).toEqual([
      ['{}', { ...kept, 'ce-subject': 'a b' }],
    ])
  })

  test('a compressed body is bound by the size limit and the memory, and must be whole', async () => {
    const budget = budgetOf(1_000_000)
    const { open } = await setUp({}, { budget, requestBytesMax: 600_000 })
    for (const [encoding, body, status, cause] of [
      ['gzip', gzipSync(Buffer.alloc(600_001)), 413, 'after decompression'],
      ['gzip', gzipSync(Buffer.alloc(600_000)), 429, 'memory'],
      ['gzip', gzipSync('text').subarray(0, -4), 400, 'not valid gzip'],
      ['br', 'x', 415, 'Content-Encoding br'],
    ] as const) {
      const error = { message: expect.stringContaining(cause) }
      expect(await open('messages', { 'content-encoding': encoding }).finish(body)).toMatchObject({
        status,
        error,
      })
    }
    await until(() => budget.usedBytes === 0)
    for (const encoding of ['identity', 'UTF-8', 'GBK'])
      expect(await open('messages', { 'content-encoding': encoding }).finish('x')).toMatchObject({
        status: 200,
      })
  })

  test('a body of unknown length is not sent if its caller leaves before its end', async () => {
    let sends = 0
    const { open, budget } = await setUp(sending(() => sends++))
    const { request, leave } = open('messages')
    request.write('the first half')
    await until(() => budget.usedBytes > 0)
    leave()
    await until(() => budget.usedBytes === 0)
    expect(sends).toBe(0)
  })

  test('a batch is sent as keyed if the request or its messages have a key', async () => {
    const sends: unknown[] = []
    const { open } = await setUp(sending(({ clientId, isKeyed }) => sends.push([clientId, isKeyed])))
    await open('batch').finish('{"messages":[{"body":"x"}]}')
    await open('batch', { 'idempotency-key': 'k' }).finish('{"messages":[{"body":"x"}]}')
    await open('batch').finish('{"messages":[{"body":"x","idempotencyKey":"k"}]}')
    expect(sends).toEqual([
      [HTTP_CLIENT_ID, false],
      [KEYED_CLIENT_ID, true],
      [KEYED_CLIENT_ID, true],
    ])
  })

  test('a poll ends when its caller leaves, and releases what it has claimed', async () => {
    const { open, lost } = await setUp(
      receiving(async (_, { signal }) => {
        leave()
        await until(() => signal.aborted)
        return receivedOf({ body: Buffer.from('x') })
      }),
    )
    const { request, leave } = open('groups/g/receive')
    request.end()
    await until(() => lost.length > 0)
    expect(lost).toEqual([0])
  })

  test('a draining port delivers a compressed message as text, keeps its claim and closes', async () => {
    const message = { body: gzipSync('plain'), systemProperties: { bodyEncoding: Encoding.GZIP } }
    const { open, server, lost } = await setUp(
      receiving(async () => {
        server.startDraining()
        return receivedOf(message)
      }),
    )
    expect(await open('groups/g/receive').finish()).toMatchObject({ messages: [{ body: 'plain' }] })
    await until(() => server.connections === 0)
    expect(lost).toEqual([])
  })
})
