/** Every kind of call against the byte budget, over a real connection. The budget's clock moves by hand. */
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2'
import { afterEach, beforeEach, expect, test } from 'vitest'
import { ByteBudget, STALLED_MS } from '../../../src/rpc/limits/byte-budget.ts'
import { framed } from '../../../src/rpc/transport/framing.ts'
import type { RpcServer } from '../../../src/rpc/transport/server.ts'
import { GrpcCode, type Method } from '../../../src/rpc/service.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'
import { Gate, grpcClient, serve, unary, until } from '../support/rpc-world.ts'

const MIB = 1024 * 1024
const LARGE = Buffer.alloc(3 * MIB)
const EMPTY = framed(Buffer.alloc(0))
const UNFINISHED = framed(LARGE).subarray(0, -1)
const EXHAUSTED = String(GrpcCode.RESOURCE_EXHAUSTED)

let clock: ManualClock
let budget: ByteBudget
let server: RpcServer
let session: ClientHttp2Session
let gate: Gate
let lost: number[]

const methods: Method[] = [
  { type: 'unary', path: '/t/size', handle: async (_, request) => Buffer.from(String(request.byteLength)) },
  { type: 'unary', path: '/t/slow', handle: () => gate.promise.then(() => EMPTY) },
  { type: 'unary', path: '/t/unary', handle: async () => LARGE },
  {
    type: 'serverStream',
    path: '/t/stream',
    handle: async () => ({ items: [LARGE], onLost: (written) => void lost.push(written) }),
  },
  { type: 'flow', path: '/t/flow', handle: async (_, __, flow) => void (await flow.send(LARGE)) },
  { type: 'flow', path: '/t/watch', handle: () => gate.promise },
  { type: 'bidi', path: '/t/deaf', handle: () => gate.promise },
  {
    type: 'bidi',
    path: '/t/bidi',
    async handle(_, stream) {
      for await (const _message of stream) stream.send(LARGE)
    },
  },
]

beforeEach(async () => {
  clock = new ManualClock()
  budget = new ByteBudget(8 * MIB, clock, new QuietLogger())
  gate = new Gate()
  lost = []
  server = await serve(methods, { budget })
  session = connect(`http://127.0.0.1:${server.port}`, { maxSessionMemory: 100 })
})

afterEach(async () => {
  gate.open()
  session.destroy()
  await server.close(0)
  await until(() => budget.usedBytes === 0)
})

/** A call whose response is never read. `end` resolves with the headers that carry its status. */
function paused(path: string, bytes: Buffer, isWhole: boolean) {
  const stream: ClientHttp2Stream = session.request({
    ':method': 'POST',
    ':path': path,
    'content-type': 'application/grpc',
  })
  const end = new Gate<Record<string, unknown>>()
  stream.on('error', () => undefined)
  stream.on('trailers', end.open)
  stream.on('response', (headers) => void ('grpc-status' in headers && end.open(headers)))
  if (isWhole) stream.end(bytes)
  else stream.write(bytes)
  return { stream, end: end.promise }
}

async function sizeOfLargeCall(): Promise<number> {
  const client = grpcClient(server.port)
  try {
    return Number(String(await unary(client, '/t/size', LARGE)))
  } finally {
    client.close()
  }
}

const BACKLOG = Buffer.concat(Array.from({ length: 12 }, () => framed(Buffer.alloc(MIB / 4))))

test.each([
  ['an unfinished unary request', '/t/unary', UNFINISHED, false, 'none'],
  ['an unfinished request of a server stream', '/t/stream', UNFINISHED, false, 'none'],
  ['an unfinished message on a bidirectional stream', '/t/bidi', UNFINISHED, false, 'unknown'],
  ['messages that a handler has not taken', '/t/deaf', BACKLOG, false, 'unknown'],
  ['a large request of a stream without end', '/t/watch', framed(LARGE), true, 'unknown'],
  ['an unread unary response', '/t/unary', EMPTY, true, 'unknown'],
  ['an unread server stream', '/t/stream', EMPTY, true, 'unknown'],
  ['an unread flow', '/t/flow', EMPTY, true, 'unknown'],
  ['an unread bidirectional stream', '/t/bidi', EMPTY, false, 'unknown'],
])(
  '%s is charged, and gives way to another client once it has stalled',
  async (_, path, bytes, isWhole, outcome) => {
    const first = paused(path, bytes, isWhole)
    await until(() => budget.usedBytes > 2.8 * MIB)
    paused(path, bytes, isWhole)
    await until(() => budget.usedBytes > 5.7 * MIB)
    await expect(sizeOfLargeCall()).rejects.toMatchObject({ code: GrpcCode.RESOURCE_EXHAUSTED })
    clock.advance(STALLED_MS)
    expect(await sizeOfLargeCall()).toBe(LARGE.byteLength)
    expect(await first.end).toMatchObject({ 'grpc-status': EXHAUSTED, 'dledger-outcome': outcome })
    expect([budget.evicted.total, session.destroyed]).toEqual([1, false])
  },
)

test.each([
  ['an unfinished message on a bidirectional stream', '/t/bidi', UNFINISHED, false],
  ['a unary response', '/t/unary', EMPTY, true],
  ['a response on a bidirectional stream', '/t/bidi', EMPTY, false],
])('%s that does not fit gets RESOURCE_EXHAUSTED', async (_, path, bytes, isWhole) => {
  budget.overdraw(6 * MIB)
  expect(await paused(path, bytes, isWhole).end).toMatchObject({ 'grpc-status': EXHAUSTED })
  expect(budget.usedBytes).toBe(6 * MIB)
  budget.release(6 * MIB)
})

test('a server stream that does not fit reports that none of its items left', async () => {
  budget.overdraw(6 * MIB)
  expect(await paused('/t/stream', EMPTY, true).end).toMatchObject({ 'grpc-status': EXHAUSTED })
  expect(lost).toEqual([0])
  budget.release(6 * MIB)
})

test('a request stays charged while its handler runs, even when its client has gone, and is not evicted', async () => {
  const calls = [paused('/t/slow', framed(LARGE), true), paused('/t/slow', framed(LARGE), true)]
  await until(() => budget.usedBytes === 6 * MIB)
  for (const { stream } of calls) stream.close()
  clock.advance(STALLED_MS)
  await expect(sizeOfLargeCall()).rejects.toMatchObject({ code: GrpcCode.RESOURCE_EXHAUSTED })
  gate.open()
  expect(await sizeOfLargeCall()).toBe(LARGE.byteLength)
})

test('a response that was read is released', async () => {
  const { stream } = paused('/t/bidi', EMPTY, false)
  await until(() => budget.usedBytes > 2 * MIB)
  stream.resume()
  await until(() => budget.usedBytes === 0)
  expect(stream.closed).toBe(false)
})
