/** Admission at the request headers, the TLS modes and the budgets of unauthenticated connections, on every transport. */
import { once } from 'node:events'
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect,
  type SecureClientSessionOptions,
} from 'node:http2'
import { gzipSync } from 'node:zlib'
import { Metadata, status } from '@grpc/grpc-js'
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { TRANSPORTS } from '../../../src/config/config.ts'
import {
  BYTES_PER_PERIOD_MAX,
  GRACE_MS,
  OPEN_CALLS_MAX,
  PERIOD_MS,
} from '../../../src/rpc/limits/unauthenticated.ts'
import type { Admit, CallContext, Method } from '../../../src/rpc/service.ts'
import { createAuthority, issueCertificate } from '../../../src/rpc/tls/authority.ts'
import type { CertificatePair } from '../../../src/rpc/tls/certificate-maker.ts'
import { framed } from '../../../src/rpc/transport/framing.ts'
import { loadTransport } from '../../../src/rpc/transport/load-transport.ts'
import { RequestRefused } from '../../../src/rpc/transport/request-refused.ts'
import type { RpcServer, RpcServerOptions } from '../../../src/rpc/transport/server.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { budgetOf, grpcClient, plainSocket, same, serve, until } from '../support/rpc-world.ts'

const KEY = { authorization: 'right' }
const hello = framed(Buffer.from('hello'))

const admit: Admit = (context, path) => {
  if (path.startsWith('/open/')) return 'anonymous'
  return context.metadata('authorization') === 'right'
    ? 'authenticated'
    : new RequestRefused('unauthenticated', 'wrong secret')
}

/** The methods, which record the context of each call that reaches a handler. */
function methodsOf(seen: CallContext[]): readonly Method[] {
  const echo = async (context: CallContext, request: Buffer): Promise<Buffer> => {
    seen.push(context)
    return request
  }
  return [
    { type: 'unary', path: '/t/Unary', handle: echo },
    { type: 'unary', path: '/t/Told', handle: echo, notTaken: (reason) => Buffer.from(reason) },
    {
      type: 'serverStream',
      path: '/t/Stream',
      handle: async (...call) => ({ items: [await echo(...call)] }),
    },
    { type: 'flow', path: '/t/Flow', handle: async (context) => void seen.push(context) },
    { type: 'bidi', path: '/t/Bidi', handle: async (context) => void seen.push(context) },
    { type: 'unary', path: '/open/Check', handle: echo },
    {
      type: 'flow',
      path: '/open/Watch',
      async handle(context, _request, flow) {
        seen.push(context)
        await once(flow.over, 'abort')
      },
    },
  ]
}

function sessionTo(server: RpcServer, tls?: SecureClientSessionOptions): ClientHttp2Session {
  const url = `${tls === undefined ? 'http' : 'https'}://127.0.0.1:${server.port}`
  const session = connect(url, tls).on('error', () => undefined)
  onTestFinished(() => session.destroy())
  return session
}

interface Result {
  /** NaN when the call ended without a status. */
  readonly code: number
  readonly message: string
  readonly body: string
}

function open(
  session: ClientHttp2Session,
  path: string,
  headers = {},
): { stream: ClientHttp2Stream; result: Promise<Result> } {
  const stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
    ...headers,
  })
  const fields: Record<string, string> = {}
  const chunks: Buffer[] = []
  const keep = (more: object): void => void Object.assign(fields, more)
  stream
    .on('response', keep)
    .on('trailers', keep)
    .on('error', () => undefined)
    .on('data', (chunk: Buffer) => chunks.push(chunk))
  const result = new Promise((resolve) => stream.once('end', resolve).once('close', resolve)).then(() => ({
    code: Number(fields['grpc-status']),
    message: decodeURIComponent(fields['grpc-message'] ?? ''),
    body: Buffer.concat(chunks).subarray(5).toString(),
  }))
  return { stream, result }
}

function call(session: ClientHttp2Session, path: string, headers = {}, bytes = hello): Promise<Result> {
  const { stream, result } = open(session, path, headers)
  stream.end(bytes)
  return result
}

let ca: string
let own: CertificatePair
let alice: CertificatePair
let stranger: CertificatePair

beforeAll(async () => {
  const now = Date.now()
  const [authority, other] = await Promise.all([createAuthority('ours', now), createAuthority('other', now)])
  ca = authority.cert
  ;[own, alice, stranger] = await Promise.all([
    issueCertificate(authority, { type: 'namesrv', cluster: 'c', hosts: [] }, now),
    issueCertificate(authority, { type: 'client', name: 'alice' }, now),
    issueCertificate(other, { type: 'client', name: 'alice' }, now),
  ])
}, 120_000)

describe.each(TRANSPORTS)('transport %s', (name) => {
  async function start(options: Partial<RpcServerOptions> = {}) {
    const seen: CallContext[] = []
    const clock = new ManualClock()
    const budget = budgetOf(64_000_000)
    const transport = await loadTransport(name)
    const never = { pingEveryMs: 1e9, prefaceMsMax: 1e9 }
    const server = await serve(methodsOf(seen), {
      admit,
      isEnforcing: () => true,
      clock,
      budget,
      transport,
      ...never,
      ...options,
    })
    onTestFinished(async () => {
      const closed = server.close(0)
      clock.advance(0)
      await closed
      await until(() => budget.usedBytes === 0)
    })
    return { server, seen, clock, budget }
  }

  test.each(['Unary', 'Stream', 'Flow', 'Bidi'])(
    '%s is refused at its headers, before any body',
    async (method) => {
      const { server, seen } = await start()
      const { result } = open(sessionTo(server), `/t/${method}`)
      expect(await result).toMatchObject({ code: status.UNAUTHENTICATED, message: 'wrong secret' })
      expect(seen).toEqual([])
    },
  )

  test('a refusal uses the reply of the protocol, and its body is never charged', async () => {
    const { server, budget } = await start()
    budget.overdraw(budget.limitBytes)
    const result = await call(sessionTo(server), '/t/Told', {}, framed(Buffer.alloc(100_000)))
    expect(result).toMatchObject({ code: status.OK, body: 'unauthenticated' })
    expect(budget.refused.total).toBe(0)
    budget.release(budget.limitBytes)
  })

  test('a first request of 4 MiB is served with the right secret, and told of a wrong one', async () => {
    const { server } = await start()
    const codes: number[] = []
    for (const secret of ['wrong', 'right']) {
      const client = grpcClient(server.port)
      const metadata = new Metadata()
      metadata.set('authorization', secret)
      await new Promise((resolve) => {
        client.makeUnaryRequest('/t/Unary', same, same, Buffer.alloc(4 << 20), metadata, (error) =>
          resolve(codes.push(error?.code ?? 0)),
        )
      })
      client.close()
    }
    expect(codes).toEqual([status.UNAUTHENTICATED, status.OK])
  })

  test('the handler gets the context that was admitted, and one object per connection', async () => {
    const admitted: CallContext[] = []
    const { server, seen } = await start({
      admit: (context) => (admitted.push(context) > 0 ? 'authenticated' : 'anonymous'),
    })
    const session = sessionTo(server)
    for (const one of [session, session, sessionTo(server)]) await call(one, '/t/Unary')
    expect(seen.map((context, at) => context === admitted[at])).toEqual([true, true, true])
    expect(seen.map(({ connection }) => connection === seen[0]?.connection)).toEqual([true, true, false])
  })

  test('one user leaves a connection for another', async () => {
    const { server } = await start({
      connectionsMax: 16,
      admit: (context, _, assign) => {
        const excess = assign?.(context.metadata('user') ?? '')
        return excess === undefined ? 'authenticated' : new RequestRefused('busy', excess)
      },
    })
    const callAs = (user: string): Promise<Result> => call(sessionTo(server), '/t/Unary', { user })
    for (let count = 0; count < 15; count++) expect((await callAs('a')).code).toBe(status.OK)
    expect((await callAs('a')).message).toContain('share')
    expect((await callAs('b')).code).toBe(status.OK)
  })

  test('open calls are small and few until the connection authenticates', async () => {
    const { server, seen, budget } = await start()
    const session = sessionTo(server)
    const large = framed(Buffer.alloc(2_000))
    const compressed = framed(gzipSync(Buffer.alloc(100_000))).fill(1, 0, 1)
    const refused = { code: status.RESOURCE_EXHAUSTED }
    expect(await call(sessionTo(server), '/open/Check', {}, large)).toMatchObject(refused)
    expect(
      await call(sessionTo(server), '/open/Check', { 'grpc-encoding': 'gzip' }, compressed),
    ).toMatchObject(refused)
    for (let n = 0; n < OPEN_CALLS_MAX; n++) void call(session, '/open/Watch')
    await until(() => seen.length === OPEN_CALLS_MAX)
    expect(budget.usedBytes).toBeLessThan(1_000)
    expect(await call(session, '/open/Check')).toMatchObject(refused)
    await call(session, '/t/Unary', KEY)
    expect(await call(session, '/open/Check', {}, large)).toMatchObject({ code: status.OK })
  })

  test('a finished health check frees its slot', async () => {
    const session = sessionTo((await start()).server)
    for (let n = 0; n < 3 * OPEN_CALLS_MAX; n++)
      expect((await call(session, '/open/Check')).body).toBe('hello')
  })

  test('time closes refused, silent and handshaking connections, but no watch and no authenticated one', async () => {
    const { server, seen, clock } = await start({ tls: { ...own, mode: 'optional' } })
    const [refused, watching, authenticated] = [sessionTo(server), sessionTo(server), sessionTo(server)]
    await call(refused, '/t/Unary')
    await call(authenticated, '/t/Unary', KEY)
    const watch = open(watching, '/open/Watch')
    watch.stream.end(hello)
    const [silent, handshaking] = [await plainSocket(server.port), await plainSocket(server.port)]
    handshaking.socket.write(Buffer.of(0x16, 3, 1))
    await until(() => server.connections === 5 && seen.length === 2)
    clock.advance(5 * PERIOD_MS)
    await Promise.all([silent.closed, handshaking.closed])
    await until(() => server.connections === 2)
    expect((await call(watching, '/open/Check')).code).toBe(status.OK)
    expect((await call(authenticated, '/t/Unary', KEY)).code).toBe(status.OK)
    expect(watch.stream.closed).toBe(false)
  })

  test.each([false, true])('bytes beyond the budget close a connection (TLS: %s)', async (isTls) => {
    const { server, clock } = await start({ tls: { ...own, mode: 'optional' } })
    const session = sessionTo(server, isTls ? { ca } : undefined)
    await call(session, '/open/Check')
    // Padding that is never indexed, so that every call sends it.
    for (
      let sent = 0;
      sent < 2 * BYTES_PER_PERIOD_MAX && !session.closed && !session.destroyed;
      sent += 8_000
    ) {
      await call(session, '/t/Unary', { authorization: '~'.repeat(8_000) })
    }
    clock.advance(2 * GRACE_MS)
    await until(() => server.connections === 0)
    expect(clock.mono()).toBeLessThan(PERIOD_MS)
  })

  test('at the connection limit a new client displaces an unauthenticated connection, never an authenticated one', async () => {
    const { server } = await start({ connectionsMax: 2 })
    const first = sessionTo(server)
    await call(first, '/t/Unary', KEY)
    const idle = await plainSocket(server.port)
    await until(() => server.connections === 2)
    const second = sessionTo(server)
    expect((await call(second, '/t/Unary', KEY)).code).toBe(status.OK)
    await idle.closed
    await (await plainSocket(server.port)).closed
    for (const session of [first, second]) expect((await call(session, '/t/Unary', KEY)).code).toBe(status.OK)
  })

  test('connections beyond the limit do not displace each other', async () => {
    const { server } = await start({ connectionsMax: 1, statusPaths: new Set(['/open/Check']) })
    await call(sessionTo(server), '/t/Unary', KEY)
    const probe = sessionTo(server)
    await call(probe, '/open/Check')
    await call(sessionTo(server), '/open/Check')
    expect((await call(probe, '/open/Check')).code).toBe(status.OK)
  })

  test('without enforcement there are no budgets, and enforcement reaches older connections', async () => {
    let isEnforcing = false
    const { server, clock } = await start({ isEnforcing: () => isEnforcing, pingEveryMs: 4 * PERIOD_MS })
    const session = sessionTo(server)
    expect((await call(session, '/open/Check', {}, framed(Buffer.alloc(1 << 20)))).code).toBe(status.OK)
    clock.advance(3 * PERIOD_MS)
    expect((await call(session, '/open/Check')).code).toBe(status.OK)
    isEnforcing = true
    clock.advance(3 * PERIOD_MS)
    await until(() => server.connections === 0)
  })

  test('only a certificate of the CA is shown to handlers, and mutual TLS accepts no other client', async () => {
    const { server, seen } = await start({ tls: { ...own, ca, mode: 'optional' } })
    const clients = [undefined, { ca }, { ca, ...stranger }, { ca, ...alice }]
    for (const tls of clients) await call(sessionTo(server, tls), '/t/Unary', KEY)
    expect(seen.map(({ isTls }) => isTls)).toEqual([false, true, true, true])
    expect(seen.map(({ clientCertificate }) => clientCertificate?.subject.includes('alice'))).toEqual([
      undefined,
      undefined,
      undefined,
      true,
    ])
    server.setTls({ ...own, ca, mode: 'mutual' })
    const codes: number[] = []
    for (const tls of clients) codes.push((await call(sessionTo(server, tls), '/t/Unary', KEY)).code)
    expect(codes).toEqual([status.UNAVAILABLE, NaN, NaN, status.OK])
  })

  test('requiring TLS ends the streams of plaintext clients and tells new ones why', async () => {
    const { server, seen } = await start({ tls: { ...own, mode: 'optional' }, isEnforcing: () => false })
    const watch = call(sessionTo(server), '/open/Watch')
    await until(() => seen.length === 1)
    server.setTls({ ...own, mode: 'required' })
    expect((await watch).code).toBe(status.UNAVAILABLE)
    expect((await call(sessionTo(server), '/t/Told', KEY)).message).toBe(
      'this port requires TLS (tls.mode: required)',
    )
    expect(() => server.setTls({ key: 'no key', cert: own.cert, mode: 'optional' })).toThrow(
      /unsupported|DECODER|PEM/,
    )
    expect((await call(sessionTo(server, { ca }), '/t/Unary', KEY)).code).toBe(status.OK)
    expect((await call(sessionTo(server), '/t/Unary', KEY)).code).toBe(status.UNAVAILABLE)
  })
})
