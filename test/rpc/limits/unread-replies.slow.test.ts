/** A program that does not read its replies delays only itself. The sockets are real, and only the test moves the budget's clock. */
import { connect as connectHttp2 } from 'node:http2'
import { type AddressInfo, connect, createServer } from 'node:net'
import { once } from 'node:events'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { connect as connectTls } from 'node:tls'
import { describe, expect, onTestFinished, test } from 'vitest'
import { NEVER_ABORTED } from '../../../src/base/signal.ts'
import { clientMemoryOf } from '../../../src/core/holder/connection-memory.ts'
import type { Transport } from '../../../src/core/holder/ports.ts'
import { encodeHead } from '../../../src/frontends/classic/codec/frame.ts'
import { RemotingConnection } from '../../../src/frontends/classic/server/connection.ts'
import { ByteBudget, ClientBytes, READ_WAIT_MS_MAX, STALLED_MS } from '../../../src/rpc/limits/byte-budget.ts'
import type { HttpService, Method } from '../../../src/rpc/service.ts'
import { loadOrCreateCertificate, type ServerCertificate } from '../../../src/rpc/tls/certificate.ts'
import { framed } from '../../../src/rpc/transport/framing.ts'
import { loadTransport } from '../../../src/rpc/transport/load-transport.ts'
import { ManualClock, QuietLogger, settle } from '../../support/simulated/manual-clock.ts'
import { elapse } from '../../support/simulated/stepped-clock.ts'
import { serve, until } from '../support/rpc-world.ts'

const MIB = 1024 * 1024
/** More than the buffers of a socket take. */
const REPLY = Buffer.alloc(32 * MIB)
const ignore = (): void => undefined

function world(limitBytes: number) {
  const clock = new ManualClock()
  const budget = new ByteBudget(limitBytes, clock, new QuietLogger())
  budget.isScarce = true
  /** Reserves as a front end does while it reads the log. False if the read is refused. */
  const read = async (owner: string, bytes: number): Promise<boolean> => {
    const memory = budget.replyMemory(NEVER_ABORTED, owner)
    const isGranted = await memory.reserve(bytes).then(
      () => true,
      () => false,
    )
    memory.release()
    return isGranted
  }
  const run = async (ms: number): Promise<void> => {
    await settle()
    for (let passed = 0; passed < ms; passed += 10) {
      clock.advance(10)
      await settle()
    }
  }
  /** How long another program waits for an upload of `bytes` and then for a reply of that size. */
  const roundTripMs = async (bytes: number): Promise<number> => {
    const startMono = clock.mono()
    const upload = new ClientBytes(budget, { evict: ignore })
    while (upload.bytes < bytes) if (!upload.resize(upload.bytes + MIB / 16)) await run(10)
    upload.resize(0)
    const results: boolean[] = []
    void read('other', bytes).then((isGranted) => results.push(isGranted))
    for (await settle(); results.length === 0;) await run(10)
    return results[0] ? clock.mono() - startMono : Infinity
  }
  /** A receive whose reply stays in memory. */
  const stall = async (owner: string, bytes: number, sentBytes = () => 0): Promise<void> => {
    if (await read(owner, bytes))
      new ClientBytes(budget, { evict: ignore, sentBytes }).asReply().resize(bytes)
  }
  return { clock, budget, read, run, roundTripMs, stall }
}

describe.each([
  { count: 60, bytes: 6 * MIB, groups: 60, isSlow: false },
  { count: 60, bytes: 6 * MIB, groups: 1, isSlow: false },
  { count: 60, bytes: 6 * MIB, groups: 60, isSlow: true },
  { count: 1_000, bytes: MIB / 4, groups: 1_000, isSlow: false },
  { count: 2_000, bytes: MIB / 8, groups: 1, isSlow: false },
])('beside $count unread replies of $bytes bytes in $groups groups (trickling: $isSlow)', (load) => {
  test.each([200_000, 6 * MIB])(
    'round trips of %i bytes wait at most for the first eviction',
    async (bytes) => {
      const { clock, budget, run, roundTripMs, stall } = world(64 * MIB)
      for (let n = 0; n < load.count; n++)
        void stall(`g${n % load.groups}`, load.bytes, () => (load.isSlow ? clock.mono() : 0))
      await run(200)
      const isSmaller = bytes < MIB && load.bytes > MIB
      expect(await roundTripMs(bytes)).toBeLessThanOrEqual(isSmaller ? 0 : STALLED_MS)
      for (let trip = 0; trip < 20; trip++) {
        await run(170)
        expect(await roundTripMs(bytes)).toBe(0)
        expect(budget.usedBytes).toBeLessThanOrEqual(budget.limitBytes)
      }
    },
  )
})

test('a deferred read is served once evictions end, although other replies keep the budget busy', async () => {
  const { budget, read, run, stall } = world(64 * MIB)
  await stall('stalled', 20 * MIB)
  await budget.replyMemory(NEVER_ABORTED).reserve(12 * MIB)
  const reads = [read('a', 8 * MIB), read('b', 8 * MIB)]
  await run(5 * STALLED_MS)
  expect(await Promise.all(reads)).toEqual([true, true])
})

test('the memory that an eviction frees goes to a new small read, not to one that was waiting', async () => {
  const { budget, read, run } = world(64 * MIB)
  const stall = (): void => new ClientBytes(budget, { evict: ignore }).asReply().overdraw(32 * MIB)
  stall()
  await run(STALLED_MS / 2)
  stall()
  const waiting = read('stalled', 1_000)
  await run(STALLED_MS / 2)
  expect(await read('other', 1_000)).toBe(true)
  expect([budget.evicted.total, budget.waitingReads]).toEqual([1, 1])
  await run(STALLED_MS)
  expect(await waiting).toBe(true)
})

test.each([
  [8 * MIB, true],
  [8 * MIB + 1, false],
])('with %i other bytes charged, a medium call has room beside bulk replies: %s', (otherBytes, fits) => {
  const { budget } = world(64 * MIB)
  new ClientBytes(budget, { evict: ignore }).asReply().overdraw(48 * MIB)
  budget.overdraw(otherBytes)
  expect(budget.acquire(MIB / 2)).toBe(fits)
})

/** Refuses one reply of `output`. In each call of the result, a second passes, and new unread replies hold 3/8 of the budget. */
function refuseOnce(
  { budget, clock }: ReturnType<typeof world>,
  output: Pick<ClientBytes, 'resize'>,
): () => void {
  const stall = (bytes: number): void =>
    expect(new ClientBytes(budget, { evict: ignore }).asReply().resize(bytes)).toBe(true)
  stall(56 * MIB)
  expect(output.resize(2 * MIB)).toBe(false)
  return () => {
    clock.advance(STALLED_MS)
    expect(budget.acquire(56 * MIB)).toBe(true)
    budget.release(56 * MIB)
    stall(24 * MIB)
  }
}

test('after one refusal, a connection still takes the replies whose reads were granted', async () => {
  const one = world(64 * MIB)
  const output = new ClientBytes(one.budget, { evict: ignore }).asReply()
  refuseOnce(one, output)()
  expect(await one.read('healthy', 2 * MIB)).toBe(true)
  expect(output.resize(2 * MIB)).toBe(true)
})

test('a deferred subscriber is served although new replies keep stalling', () => {
  const one = world(64 * MIB)
  const output = clientMemoryOf(one.budget).unread({} as Transport, ignore)
  const nextSecond = refuseOnce(one, output)
  const startMono = one.clock.mono()
  do nextSecond()
  while (!output.resize(2 * MIB) && one.clock.mono() - startMono < 60_000)
  expect(one.clock.mono() - startMono).toBe(READ_WAIT_MS_MAX)
})

async function certificate(): Promise<ServerCertificate> {
  const folder = await mkdtemp(join(tmpdir(), 'unread-'))
  onTestFinished(() => rm(folder, { recursive: true }))
  return loadOrCreateCertificate(folder, [], Date.now())
}

/** Starts a server whose every reply is `REPLY`. The result makes a request on a new connection, and does not read. */
async function listen(
  transport: string,
  kind: string,
  isTls: boolean,
  budget: ByteBudget,
  clock: ManualClock,
): Promise<() => Readable> {
  const options = { host: '127.0.0.1', rejectUnauthorized: false }
  const tcp = (port: number, request: string | Uint8Array): Readable => {
    const socket = isTls ? connectTls(port, options) : connect(port, options.host)
    socket.on('error', ignore).pause()
    onTestFinished(() => void socket.destroy())
    socket.write(request)
    return socket
  }
  if (transport === 'classic') {
    const gate = { admitRequest: () => true, authenticated: ignore, received: ignore, assign: ignore }
    const received = (from: RemotingConnection, command: Parameters<RemotingConnection['answer']>[0]): void =>
      from.answer(command, { code: 0, body: REPLY.subarray(0, REPLY.length / 4) })
    const host = { clock, logger: new QuietLogger(), budget, received, closing: ignore }
    const server = createServer((socket) => new RemotingConnection(socket, gate, 'main', host))
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    const pulls = Buffer.concat([1, 2, 3, 4].map((opaque) => encodeHead({ code: 11 }, opaque, 0, 'json')))
    return () => tcp((server.address() as AddressInfo).port, pulls)
  }
  const methods: Method[] = [
    { type: 'unary', path: '/t/unary', handle: async () => REPLY },
    { type: 'serverStream', path: '/t/stream', handle: async () => ({ items: [REPLY] }) },
    { type: 'flow', path: '/t/flow', handle: async (_, __, flow) => void (await flow.send(REPLY)) },
  ]
  const http: HttpService = {
    pathOf: () => '',
    handle: async () => ({ status: 200, headers: {}, body: REPLY }),
  }
  const server = await serve(methods, {
    budget,
    http,
    ...(isTls && { tls: { ...(await certificate()), mode: 'optional' } }),
    transport: await loadTransport(transport as 'builtin'),
  })
  onTestFinished(() => server.close(0))
  if (kind === 'http1') return () => tcp(server.port, 'POST /v1/t HTTP/1.1\r\nHost: t\r\n\r\n')
  return () => {
    const session = connectHttp2(`${isTls ? 'https' : 'http'}://127.0.0.1:${server.port}`, options).on(
      'error',
      ignore,
    )
    onTestFinished(() => session.destroy())
    const path = kind === 'http2' ? '/v1/t' : `/t/${kind}`
    const stream = session.request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
    return stream
      .on('error', ignore)
      .end(framed(Buffer.alloc(0)))
      .pause()
  }
}

test.each([
  ...['unary', 'stream', 'flow', 'http2'].flatMap((kind) => [
    ['builtin', kind, 'TCP'],
    ['grpc-js', kind, 'TCP'],
  ]),
  ['builtin', 'http1', 'TCP'],
  ['builtin', 'http1', 'TLS'],
  ['grpc-js', 'unary', 'TLS'],
  ['classic', 'pull', 'TCP'],
])(
  '%s %s over %s: the stalled reader is evicted, the slow one is served, and a smaller read passes',
  async (transport, kind, carrier) => {
    const { clock, budget, read, run, roundTripMs } = world(136 * MIB)
    const request = await listen(transport, kind, carrier === 'TLS', budget, clock)
    const slow = request()
    await until(() => budget.usedBytes >= REPLY.length)
    request()
    await until(() => budget.usedBytes >= 2 * REPLY.length)
    const waiting = read('other', 30 * MIB)
    expect(await roundTripMs(200_000)).toBe(0)

    const bytes = { read: 0, wanted: 0 }
    slow.on('data', (chunk: Buffer) => (bytes.read += chunk.length) >= bytes.wanted && slow.pause())
    const readUpTo = (wanted: number): Promise<void> => {
      bytes.wanted = wanted
      slow.resume()
      return until(() => bytes.read >= wanted)
    }
    await elapse(20)
    await run(STALLED_MS / 2)
    await readUpTo(6 * MIB)
    await run(STALLED_MS)
    expect([await waiting, budget.evicted.total]).toEqual([true, 1])
    await readUpTo(REPLY.length)
  },
)
