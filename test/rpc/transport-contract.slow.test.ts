/** What `service.ts` and `RpcServer` promise, on every transport. */
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type OutgoingHttpHeaders,
} from 'node:http2'
import { deflateSync, gzipSync } from 'node:zlib'
import { ChannelCredentials, status } from '@grpc/grpc-js'
import { afterAll, describe, expect, onTestFinished, test } from 'vitest'
import { InvariantError } from '../../src/base/assert.ts'
import { TRANSPORTS } from '../../src/config/config.ts'
import { GrpcCode, GrpcFailure, type Method, type UnaryMethod } from '../../src/rpc/service.ts'
import { loadOrCreateCertificate } from '../../src/rpc/tls/certificate.ts'
import { framed } from '../../src/rpc/transport/framing.ts'
import { loadTransport } from '../../src/rpc/transport/load-transport.ts'
import type { RpcServer, RpcServerOptions } from '../../src/rpc/transport/server.ts'
import { budgetOf, clock, Gate, grpcClient, plainSocket, serve, unary, until } from './support/rpc-world.ts'
import { elapse } from '../support/simulated/stepped-clock.ts'
import { TlsDirectory } from './tls/tls-directory.ts'

const directory = new TlsDirectory()
afterAll(() => directory[Symbol.dispose]())
const certificate = await loadOrCreateCertificate(directory.path, [], Date.now())
const path = '/test.Service/Call'
const hello = Buffer.from('hello')
const unaryOf = (handle: UnaryMethod): Method => ({ type: 'unary', path, handle })
const echo = unaryOf((_, request) => Promise.resolve(request))
const bidiEcho: Method = {
  type: 'bidi',
  path,
  async handle(_, stream) {
    for await (const message of stream) stream.send(message)
  },
}

/** Sends until the client is gone, then opens `over`. */
function endlessFlow(over: Gate): Method {
  return {
    type: 'flow',
    path,
    async handle(_context, _request, flow) {
      while (await flow.send(Buffer.alloc(50_000)));
      over.open()
    },
  }
}

interface Result {
  readonly code: number
  /** Headers and trailers. */
  readonly fields: Readonly<Record<string, unknown>>
  readonly body: Buffer
}

function sessionTo(server: RpcServer): ClientHttp2Session {
  const session = connect(`http://127.0.0.1:${server.port}`).on('error', () => undefined)
  onTestFinished(() => session.destroy())
  return session
}

/** A call by a client that enforces no deadline itself. It reads only once `result` is called. */
function open(
  session: ClientHttp2Session,
  headers: OutgoingHttpHeaders = {},
): { stream: ClientHttp2Stream; result: () => Promise<Result> } {
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    ...headers,
  })
  const fields: Record<string, unknown> = {}
  const keep = (more: object): void => void Object.assign(fields, more)
  stream
    .on('response', keep)
    .on('trailers', keep)
    .on('error', () => undefined)
  const closed = new Promise((resolve) => stream.once('close', resolve))
  const result = async (): Promise<Result> => {
    const chunks: Buffer[] = []
    stream.on('data', (chunk: Buffer) => chunks.push(chunk))
    await Promise.race([closed, new Promise((resolve) => stream.once('end', resolve))])
    return { code: Number(fields['grpc-status']), fields, body: Buffer.concat(chunks) }
  }
  return { stream, result }
}

function call(server: RpcServer, bytes: Buffer, headers: OutgoingHttpHeaders = {}): Promise<Result> {
  const { stream, result } = open(sessionTo(server), headers)
  stream.end(bytes)
  return result()
}

function compressed(bytes: Buffer): Buffer {
  return framed(bytes).fill(1, 0, 1)
}

describe.each(TRANSPORTS)('transport %s', (name) => {
  /** Every test also checks that nothing stays charged to the budget. */
  async function start(
    methods: readonly Method[],
    options: Partial<RpcServerOptions> = {},
  ): Promise<RpcServer> {
    const { budget = budgetOf(64_000_000) } = options
    const server = await serve(methods, { ...options, budget, transport: await loadTransport(name) })
    onTestFinished(async () => {
      await server.close(0)
      await until(() => budget.usedBytes === 0)
    })
    return server
  }

  test('plaintext and TLS share a port, and messages of any allowed size pass', async () => {
    const server = await start([echo], { certificate })
    for (const credentials of [undefined, ChannelCredentials.createSsl(await readFile(certificate.caPath))]) {
      const client = grpcClient(server.port, credentials)
      for (const size of [0, 5, 4_500_000]) {
        const request = randomBytes(size)
        expect((await unary(client, path, request))?.equals(request)).toBe(true)
      }
      client.close()
    }
    await until(() => server.connections === 0)
  })

  test('the context has metadata, both addresses and the deadline', async () => {
    const server = await start([
      unaryOf(async (context) => {
        const { peer, localAddress, deadlineMono } = context
        const hours = Math.round((deadlineMono - clock.mono()) / 3_600_000)
        return Buffer.from(
          JSON.stringify([context.metadata('x-id'), peer.split(':')[0], localAddress, hours]),
        )
      }),
    ])
    const { body } = await call(server, framed(hello), { 'x-id': 'me', 'grpc-timeout': '2H' })
    expect(JSON.parse(String(body.subarray(5)))).toEqual(['me', '127.0.0.1', `127.0.0.1:${server.port}`, 2])
  })

  test('a failure keeps its status, message and metadata, and any other error is INTERNAL', async () => {
    const failure = new GrpcFailure(GrpcCode.NOT_FOUND, 'no é \ud800', { metadata: { 'x-why': 'gone' } })
    const server = await start([
      unaryOf((_, request) =>
        Promise.reject(request.byteLength > 0 ? failure : new InvariantError('secret')),
      ),
    ])
    expect((await call(server, framed(hello))).fields).toMatchObject({
      'grpc-status': '5',
      'x-why': 'gone',
      'grpc-message': expect.stringContaining('%C3%A9'),
    })
    expect((await call(server, framed(Buffer.alloc(0)))).fields).toMatchObject({
      'grpc-status': '13',
      'dledger-code': 'INTERNAL',
      'dledger-outcome': 'unknown',
      'grpc-message': expect.not.stringContaining('secret'),
    })
    expect((await call(server, framed(hello), { ':path': '/no/Such' })).code).toBe(status.UNIMPLEMENTED)
  })

  test('a missing, truncated or second request is INTERNAL', async () => {
    const server = await start([echo])
    for (const bytes of [
      Buffer.alloc(0),
      framed(hello).subarray(0, 7),
      Buffer.concat([framed(hello), framed(hello)]),
    ]) {
      expect((await call(server, bytes)).code).toBe(status.INTERNAL)
    }
    expect((await call(await start([bidiEcho]), framed(hello).subarray(0, 7))).code).toBe(status.INTERNAL)
  })

  test('a cancelled call aborts its signal, and a completed one does not', async () => {
    const signals: { readonly aborted: boolean }[] = []
    const server = await start([
      unaryOf(async ({ signal }, request) => {
        signals.push(signal)
        if (request.byteLength === 0)
          await new Promise<void>((resolve) => signal.addEventListener('abort', resolve))
        return request
      }),
    ])
    await call(server, framed(hello))
    const { stream } = open(sessionTo(server))
    stream.end(framed(Buffer.alloc(0)))
    await until(() => signals.length === 2)
    stream.close(8)
    await until(() => signals[1]?.aborted === true)
    expect(signals[0]?.aborted).toBe(false)
  })

  test('a streamed reply is delivered in order, or reported as lost', async () => {
    const items = [hello, randomBytes(300_000), hello]
    const fates: string[] = []
    const reply = {
      items,
      onDelivered: () => void fates.push('delivered'),
      onLost: () => void fates.push('lost'),
    }
    const server = await start([{ type: 'serverStream', path, handle: () => Promise.resolve(reply) }])
    const { code, body } = await call(server, framed(hello))
    expect([code, body.equals(Buffer.concat(items.map(framed)))]).toEqual([status.OK, true])
    const { stream } = open(sessionTo(server))
    stream.end(framed(hello))
    await once(stream, 'response')
    stream.close(8)
    await until(() => fates.length === 2)
    expect(fates).toEqual(['delivered', 'lost'])
  })

  test('a two-way stream answers each message and ends with OK', async () => {
    const bytes = Buffer.concat(Array.from({ length: 200 }, (_, n) => framed(randomBytes(n * 10))))
    const { code, body } = await call(await start([bidiEcho]), bytes)
    expect([code, body.equals(bytes)]).toEqual([status.OK, true])
  })

  test.each([
    ['gzip', gzipSync],
    ['deflate', deflateSync],
  ])('%s is accepted, up to the limit on the inflated size', async (encoding, compress) => {
    const headers = { 'grpc-encoding': encoding }
    for (const method of [echo, bidiEcho]) {
      const server = await start([method], { requestBytesMax: 100_000 })
      const { body, fields } = await call(server, compressed(compress(Buffer.alloc(100_000))), headers)
      expect(body.equals(framed(Buffer.alloc(100_000)))).toBe(true)
      expect(fields['grpc-accept-encoding']).toBe('identity,deflate,gzip')
      expect((await call(server, framed(hello), headers)).body).toEqual(framed(hello))
      expect((await call(server, compressed(compress(Buffer.alloc(100_001))), headers)).code).toBe(
        status.RESOURCE_EXHAUSTED,
      )
      expect((await call(server, compressed(hello), headers)).code).toBe(status.INTERNAL)
      expect((await call(server, compressed(hello), { 'grpc-encoding': 'snappy' })).code).toBe(
        status.UNIMPLEMENTED,
      )
    }
  })

  test('the budget refuses a request by its inflated size', async () => {
    const size = unaryOf(() => Promise.resolve(hello))
    for (const method of [size, bidiEcho]) {
      const server = await start([method], { budget: budgetOf(500_000) })
      const { fields } = await call(server, compressed(gzipSync(Buffer.alloc(1_000_000))), {
        'grpc-encoding': 'gzip',
      })
      expect(fields).toMatchObject({
        'grpc-status': '8',
        'dledger-code': 'BUSY',
        'dledger-outcome': method === size ? 'none' : 'unknown',
      })
    }
  })

  test('a request that is too large or over budget gets the reply of its protocol', async () => {
    const method = { ...echo, notTaken: (reason: string) => Buffer.from(reason) }
    const server = await start([method], { requestBytesMax: 1_000_000, budget: budgetOf(500_000) })
    const client = grpcClient(server.port)
    expect(String(await unary(client, path, Buffer.alloc(1_000_001)))).toBe('tooLarge')
    expect(String(await unary(client, path, Buffer.alloc(900_000)))).toBe('busy')
    expect(await unary(client, path, hello)).toEqual(hello)
    client.close()
  })

  test('an incomplete request is charged to the budget', async () => {
    const budget = budgetOf(1_000_000)
    const { stream } = open(sessionTo(await start([echo], { budget })))
    stream.write(framed(Buffer.alloc(400_000)).subarray(0, 300_000))
    await until(() => budget.usedBytes === 300_000)
  })

  test('a reader that holds the budget is evicted for a new request', async () => {
    const over = new Gate()
    const budget = budgetOf(100_000)
    const server = await start([endlessFlow(over), { ...echo, path: '/test.Service/Echo' }], { budget })
    open(sessionTo(server)).stream.end(framed(Buffer.alloc(5_000)))
    await until(() => budget.usedBytes >= 50_000)
    const send = async (): Promise<number> =>
      (await call(server, framed(Buffer.alloc(60_000)), { ':path': '/test.Service/Echo' })).code
    await expect.poll(send, { timeout: 120_000, interval: 300 }).toBe(status.OK)
    await over.promise
  })

  test('grpc-timeout ends an unfinished request, an idle stream and a handler that never answers', async () => {
    const late = new Gate<Buffer>()
    const timeout = { 'grpc-timeout': '200m' }
    const unfinished = open(sessionTo(await start([echo])), timeout)
    unfinished.stream.write(framed(hello).subarray(0, 7))
    const idle = open(sessionTo(await start([bidiEcho])), timeout)
    const unanswered = call(await start([unaryOf(() => late.promise)]), framed(hello), timeout)
    const results = await Promise.all([unfinished.result(), idle.result(), unanswered])
    late.open(hello)
    expect(results.map(({ code }) => code)).toEqual([4, 4, 4])
    expect(results.slice(0, 2).map(({ fields }) => fields['dledger-outcome'])).toEqual(['none', 'unknown'])
  })

  // 60 years is the deadline of the official Java client's telemetry stream.
  test.each([undefined, '1H', '31536000M', '99999999H', 'soon'])(
    'an idle stream and a long poll outlive pings with grpc-timeout %s',
    async (timeout) => {
      const headers = timeout === undefined ? {} : { 'grpc-timeout': timeout }
      const poll: Method = {
        type: 'serverStream',
        path: '/test.Service/Poll',
        handle: () => elapse(700).then(() => ({ items: [hello] })),
      }
      const server = await start([bidiEcho, poll], { pingEveryMs: 250 })
      const idle = open(sessionTo(server), headers)
      expect((await call(server, framed(hello), { ...headers, ':path': poll.path })).code).toBe(status.OK)
      idle.stream.end(framed(hello))
      expect(await idle.result()).toMatchObject({ code: status.OK, body: framed(hello) })
    },
  )

  test('a paused reader and a stalled request get UNAVAILABLE, and the connection lives on', async () => {
    const over = new Gate()
    const session = sessionTo(await start([endlessFlow(over)], { pingEveryMs: 250 }))
    const reader = open(session)
    reader.stream.end(framed(hello))
    await over.promise
    expect((await reader.result()).code).toBe(status.UNAVAILABLE)
    const writer = open(session)
    writer.stream.write(framed(hello).subarray(0, 7))
    expect((await writer.result()).fields).toMatchObject({ 'grpc-status': '14', 'dledger-outcome': 'none' })
  })

  test('a connection that is silent, or stops in its preface, is closed', async () => {
    const server = await start([echo], { pingEveryMs: 50, prefaceMsMax: 200 })
    const preface = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'
    for (const bytes of ['', 'PRI *', `${preface}\0\0\0\x04\0\0\0\0\0`]) {
      const { socket, closed } = await plainSocket(server.port)
      socket.write(bytes)
      await closed
    }
    await until(() => server.connections === 0)
  })

  test('closing lets calls finish, ends two-way streams with OK and flows with UNAVAILABLE', async () => {
    const [entered, answer] = [new Gate(), new Gate<Buffer>()]
    const slow = unaryOf(() => {
      entered.open()
      return answer.promise
    })
    const watch: Method = {
      type: 'flow',
      path: '/t/Flow',
      handle: async (_c, _r, flow) => void (await once(flow.over, 'abort')),
    }
    const server = await start([slow, watch, { ...bidiEcho, path: '/t/Bidi' }])
    const session = sessionTo(server)
    const [bidi, flow, single] = [
      open(session, { ':path': '/t/Bidi' }),
      open(session, { ':path': '/t/Flow' }),
      open(session),
    ]
    flow.stream.end(framed(hello))
    single.stream.end(framed(hello))
    await Promise.all([entered.promise, once(flow.stream, 'response')])
    // The grace period outlasts the test: the connection must close by itself.
    const closed = server.close(600_000)
    expect([(await bidi.result()).code, (await flow.result()).code]).toEqual([status.OK, status.UNAVAILABLE])
    answer.open(hello)
    expect(await single.result()).toMatchObject({ code: status.OK, body: framed(hello) })
    await closed
  })

  test('sending clients away closes their connections, and new ones are served', async () => {
    const server = await start([echo])
    const session = sessionTo(server)
    const first = open(session)
    first.stream.end(framed(hello))
    await first.result()
    server.startDraining()
    await once(session, 'goaway')
    await until(() => server.connections === 0)
    expect((await call(server, framed(hello))).code).toBe(status.OK)
  })

  test('sending clients away does not tell a flow that the member is stopping', async () => {
    const server = await start([endlessFlow(new Gate())])
    const flow = open(sessionTo(server))
    flow.stream.end(framed(hello))
    await once(flow.stream, 'response')
    server.startDraining()
    const { code, fields } = await flow.result()
    expect(code).toBe(status.UNAVAILABLE)
    expect(decodeURIComponent(fields['grpc-message'])).toMatch(/^the member is closing this connection/)
  })

  test('a long poll on a drained connection outlives pings', async () => {
    const entered = new Gate()
    const poll = unaryOf(() => {
      entered.open()
      return elapse(1_000).then(() => hello)
    })
    const server = await start([poll], { pingEveryMs: 250 })
    const result = call(server, framed(hello))
    await entered.promise
    server.startDraining()
    expect((await result).code).toBe(status.OK)
  })

  test('beyond the connection limit only status calls are served', async () => {
    const statusPath = '/test.Service/Status'
    const server = await start([echo, { ...echo, path: statusPath }], {
      connectionsMax: 1,
      statusPaths: new Set([statusPath]),
    })
    expect((await call(server, framed(hello))).code).toBe(status.OK)
    expect((await call(server, framed(hello), { ':path': statusPath })).code).toBe(status.OK)
    expect((await call(server, framed(hello))).fields).toMatchObject({
      'grpc-status': '8',
      'dledger-outcome': 'none',
    })
  })
})
