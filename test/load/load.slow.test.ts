/** The load generator against Node's HTTP/2 server, which enforces the protocol and has windows of only 64 KiB. */
import { once } from 'node:events'
import { createServer, type IncomingHttpHeaders, type ServerHttp2Session } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Backlog, TIMED_MESSAGES_MAX } from '../../src/load/backlog.ts'
import { field, grpcFrame, numberField } from '../../src/load/frames.ts'
import { Load, type LoadPlan } from '../../src/load/load.ts'
import type { ProducePlan } from '../../src/load/producer.ts'
import { Code } from '../../src/rpc/generated/apache-enums.ts'
import { elapse, steppedClock } from '../support/simulated/stepped-clock.ts'

const WAIT = { timeout: 20_000, interval: 5 }
const PRODUCE: ProducePlan = {
  connections: 1,
  inflight: 1,
  bodyBytes: 10,
  batch: 1,
  rate: 0,
  callsMax: 1,
  attemptsMax: 10,
  attemptMsMax: 20_000,
}

interface Call {
  readonly ids: readonly string[]
  readonly bytes: number
  readonly headers: IncomingHttpHeaders
}

/** `answer` returns the status code of the call with this index. */
async function serve(
  answer: (index: number) => number | Promise<number>,
): Promise<{ address: string; calls: Call[] }> {
  const calls: Call[] = []
  const sessions: ServerHttp2Session[] = []
  const server = createServer().on('session', (session) => sessions.push(session))
  server.on('stream', (stream, headers) => {
    let request = ''
    stream.on('error', () => {}).on('data', (chunk: Buffer) => (request += chunk.toString('latin1')))
    const respond = async (): Promise<void> => {
      const index = calls.push({
        ids: request.match(/01[0-9A-F]{32}/g) ?? [],
        bytes: request.length,
        headers,
      })
      const code = await answer(index - 1)
      if (stream.destroyed) return
      stream.respond({ ':status': 200 })
      stream.end(grpcFrame(field(1, numberField(1, code), field(2, Buffer.from(`status ${code}`)))))
    }
    stream.on('end', () => void respond())
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  onTestFinished(() => {
    for (const session of sessions) session.destroy()
    server.close()
  })
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, calls }
}

async function produce(targets: LoadPlan['targets'], plan: Partial<ProducePlan>): Promise<Load> {
  const load = new Load({ targets, topics: ['t'], backoffMs: 1, produce: { ...PRODUCE, ...plan } })
  onTestFinished(() => load.stop())
  await expect.poll(() => load.isProduced, WAIT).toBe(true)
  return load
}

test('a refused send is repeated with the same ids, and busy is counted apart from errors', async () => {
  const server = await serve((n) => [Code.TOO_MANY_REQUESTS, Code.INTERNAL_SERVER_ERROR][n] ?? Code.OK)
  const { tally } = await produce([server], { batch: 3 })
  expect(tally).toMatchObject({ sent: 3, busy: 1, errors: 1, retried: 2, abandoned: 0 })
  expect(tally.lastFailure).toEqual({ code: Code.INTERNAL_SERVER_ERROR, message: 'status 50001' })
  expect(server.calls).toHaveLength(3)
  expect(new Set(server.calls.flatMap(({ ids }) => ids)).size).toBe(3)
})

test('each response is acknowledged with one call', async () => {
  const ok = grpcFrame(field(1, numberField(1, Code.OK)))
  const deliveries = [0, 1, 2].map((n) =>
    grpcFrame(field(2, field(3, field(12, Buffer.from(`handle-${n}`))), field(4, Buffer.alloc(50_000)))),
  )
  const acks: string[][] = []
  const server = createServer().on('stream', (stream, headers) => {
    stream.on('error', () => {}).respond({ ':status': 200 })
    stream.on('data', (request: Buffer) => {
      if (headers[':path']?.endsWith('AckMessage') === true) {
        acks.push(request.toString('latin1', 5, 5 + request.readUInt32BE(1)).match(/handle-\d/g) ?? [])
        stream.end(ok)
      } else if (deliveries.length > 0) stream.end(Buffer.concat([ok, ...deliveries.splice(0, 2)]))
    })
  })
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const subscription = { group: 'g', messagesMax: 3, pollSeconds: 20, invisibleSeconds: 60 }
  const load = new Load({
    targets: [{ address: `127.0.0.1:${(server.address() as AddressInfo).port}` }],
    topics: ['t'],
    backoffMs: 1,
    consume: { ...subscription, connections: 1, receivers: 1, rate: 0 },
  })
  onTestFinished(() => load.stop().then(() => void server.close()))
  await expect.poll(() => load.tally.consumed, WAIT).toBe(3)
  expect(acks).toEqual([['handle-0', 'handle-1'], ['handle-2']])
})

test('a send is given up after its last attempt', async () => {
  const server = await serve(() => Code.BAD_REQUEST)
  const { tally } = await produce([server], { attemptsMax: 2 })
  expect(tally).toMatchObject({ sent: 0, errors: 2, abandoned: 1 })
})

test.each([40_000, 300_000])('calls of %i bytes pass smaller flow control windows', async (bodyBytes) => {
  const server = await serve(() => Code.OK)
  const { tally } = await produce([server], { bodyBytes, inflight: 4, callsMax: 8 })
  expect(tally).toMatchObject({ sent: 8, errors: 0 })
  expect(server.calls.filter(({ bytes }) => bytes > bodyBytes)).toHaveLength(8)
})

test('a stall counts in the latency of every paced send that it delays', async () => {
  using _ = vi.spyOn(performance, 'now').mockImplementation(() => steppedClock.mono())
  const stall = (): Promise<number> => elapse(200).then(() => Code.OK)
  const server = await serve((n) => (n === 0 ? stall() : Code.OK))
  const load = await produce([server], { rate: 1_000, callsMax: 20 })
  // All twenty were due within 20 ms, and only the first was in flight during the stall.
  expect(load.measure().sendLatencyMs.p50).toBeGreaterThan(150)
})

test('the generator leaves a member that has gone silent for the next one', async () => {
  const realNow = performance.now.bind(performance)
  let skippedMs = 0
  const now = vi.spyOn(performance, 'now').mockImplementation(() => realNow() + skippedMs)
  onTestFinished(() => now.mockRestore())
  const silent = await serve(() => {
    skippedMs += PRODUCE.attemptMsMax
    return new Promise(() => {})
  })
  const next = await serve(() => Code.OK)
  const { tally } = await produce([silent, next], { attemptsMax: 1_000 })
  expect(tally.sent).toBe(1)
  expect(next.calls[0]?.ids).toEqual(silent.calls[0]?.ids)
})

test('calls are signed, also with the longest access key', async () => {
  const server = await serve(() => Code.OK)
  const accessKey = 'k'.repeat(256)
  await produce([{ address: server.address, credentials: { accessKey, secretKey: 'secret' } }], {})
  expect(server.calls[0]?.headers.authorization).toContain(`Credential=${accessKey},`)
})

test('the backlog limits unconsumed messages, and forgets the oldest due times', () => {
  const backlog = new Backlog(2)
  backlog.started(2, 5)
  expect([backlog.isFull, backlog.dueAt(1)]).toEqual([true, 5])
  backlog.foreign()
  backlog.release(1)
  expect(backlog.isFull).toBe(true)
  backlog.release(1)
  expect(backlog.isFull).toBe(false)
  backlog.started(TIMED_MESSAGES_MAX - 1, 6)
  expect([0, 1, 2].map((number) => backlog.dueAt(number))).toEqual([undefined, 5, 6])
})
