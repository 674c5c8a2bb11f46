/**
 * Requests that no client would send, to the facade on a real broker. Whatever comes: an answer or a gRPC error,
 * no crash, nothing left behind, and no change of the state by what was refused.
 */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { callsOf, codecOf } from '../../../src/rpc/protos.ts'
import { GrpcCode, GrpcFailure } from '../../../src/rpc/service.ts'
import { OUTCOME_KEY } from '../../../src/rpc/status.ts'
import { groupRequest, SimBroker } from '../../support/simulated/sim-broker.ts'
import { simAdmin } from '../../support/simulated/sim-admin.ts'
import { SimFacade } from '../../support/simulated/sim-facade.ts'
import { neededBytes } from '../../support/needed-bytes.ts'
import { FakeStream } from '../../frontends/grpc/support/fake-stream.ts'
import { likelyCalls, receiveFrom, sendTo, TOPICS } from './likely.ts'
import { fuzzedCalls } from './requests.ts'
import { stateOf } from './state-of.ts'

const REQUESTS = Number(process.env['FUZZ_REQUESTS'] ?? 25_000)
const STREAMS = REQUESTS / 10
const ADMIN_REQUESTS = REQUESTS / 50
/** One request in so many is one that a client could send. */
const LIKELY_EVERY = 20
const TRANSACTIONS = 100
/** The simulated disk holds what was stored, some 100 bytes per request. A leak of 1 KiB per request exceeds this. */
const GROWTH_BYTES_MAX = 600 * REQUESTS
const AT_ONCE = 20
const SEED = Number(process.env['FUZZ_SEED'] ?? 1)
const TELEMETRY = '/apache.rocketmq.v2.MessagingService/Telemetry'
/** No entry to acknowledge, and a handle of a recall that cannot be read: RocketMQ answers INTERNAL_SERVER_ERROR. */
const AS_THE_REFERENCE = ['AckMessage 50001', 'RecallMessage 50001']
const CALLS = new Map(
  (['apache.rocketmq.v2.MessagingService', 'apache.rocketmq.v2.Admin'] as const)
    .flatMap((service) => Object.values(callsOf(service)))
    .map((call) => [call.path, call]),
)

interface Answer {
  readonly status?: { readonly code: number } | null
}

/** The code of an answer; `undefined` for a gRPC error. */
async function codeOf(path: string, answer: Promise<readonly Uint8Array[]>): Promise<number | undefined> {
  try {
    const items = await answer
    const statuses = items.map(
      (item) => (CALLS.get(path)?.response.decode(item) as Answer | undefined)?.status,
    )
    return statuses.find((status) => status !== null && status !== undefined)?.code
  } catch (error) {
    if (error instanceof GrpcFailure) return undefined
    throw error
  }
}

/** Nothing was done: the request was wrong, or asked for what is not there. What timed out may have been done. */
function isRefusal(code: number | undefined): boolean {
  const mayBeDone = code === Code.MESSAGE_NOT_FOUND || code === Code.PROXY_TIMEOUT
  return code === undefined || (code >= Code.BAD_REQUEST && !mayBeDone)
}

interface World {
  readonly sim: SimBroker
  readonly facade: SimFacade
  readonly words: readonly string[]
  readonly transactions: readonly (readonly [topic: string, id: string])[]
}

async function world(): Promise<World> {
  const sim = await SimBroker.start()
  for (const [name, type] of TOPICS) await sim.finish(sim.admin.createTopic(name, type, type === 5 ? 1 : 4))
  for (const name of ['g', 'lite'])
    await sim.finish(sim.admin.createGroup(groupRequest(name, 'earliest', 0, 3)))
  await sim.finish(sim.admin.createGroup({ ...groupRequest('ordered', 'earliest', 0, 3), fifo: true }))
  await sim.send('t', ['a', 'b', 'c', 'd'])
  const facade = new SimFacade(sim)
  const { path, request } = receiveFrom('t', 'g')
  const items = await sim.finish(facade.call(path, request))
  const response = codecOf<{ message?: { systemProperties: { receiptHandle: string } } }>(
    'apache.rocketmq.v2.ReceiveMessageResponse',
  )
  const handles = items.map((item) => response.decode(item).message?.systemProperties.receiptHandle)
  const known = handles.filter((handle) => handle !== undefined)
  expect(known.length).toBe(4)
  const transactions = await openTransactions(sim, facade)
  const topics = TOPICS.map(([name]) => name)
  return { sim, facade, words: ['t', ...topics, 'g', 'g', '*', 'a || b', 'id', ...known], transactions }
}

async function openTransactions(sim: SimBroker, facade: SimFacade): Promise<World['transactions']> {
  const response = codecOf<{ entries: { transactionId: string }[] }>('apache.rocketmq.v2.SendMessageResponse')
  const opened: (readonly [string, string])[] = []
  for (let n = 0; n < TRANSACTIONS; n++) {
    const topic = n % 2 === 0 ? 'payments' : 'mixed'
    const { path, request } = sendTo(topic, { messageType: 4, messageId: `half-${n}` })
    const [answer] = await sim.finish(facade.call(path, request))
    const id = answer && response.decode(answer).entries[0]?.transactionId
    expect(id).toMatch(/./)
    opened.push([topic, id ?? ''])
  }
  return opened
}

test(`${REQUESTS} requests made up get an answer each, and refused ones change nothing`, async () => {
  const { sim, facade, words, transactions } = await world()
  const calls = fuzzedCalls('apache.rocketmq.v2.MessagingService', words).filter(
    ({ path }) => path !== TELEMETRY,
  )
  const one = fc.oneof(
    {
      weight: LIKELY_EVERY - 1,
      arbitrary: fc.oneof(
        ...calls.map(({ path, requests }) => requests.map((request) => ({ path, request }))),
      ),
    },
    { weight: 1, arbitrary: likelyCalls(transactions) },
  )
  const codes = new Map<string, number>()
  let refused = 0
  let rounds = 0
  let warmBytes = 0
  const round = fc.property(fc.array(one, { minLength: AT_ONCE, maxLength: AT_ONCE }), async (requests) => {
    // One at a time now and then, when nothing else is under way: what was refused then must have changed nothing.
    const alone = rounds++ % 4 === 0
    if (rounds === Math.ceil(REQUESTS / AT_ONCE / 5)) warmBytes = neededBytes()
    if (alone) await sim.run(1_000, 50)
    const size = alone ? 1 : AT_ONCE
    for (let at = 0; at < requests.length; at += size) {
      // A claim may follow the answer of a receive whose time was over, and is given back.
      if (alone) await sim.run(100, 50)
      const before = alone ? stateOf(sim) : ''
      const some = requests.slice(at, at + size)
      const answers = some.map(({ path, request }) =>
        codeOf(path, facade.call(path, request, 'client', 2_000)),
      )
      const got = await sim.finish(Promise.all(answers), 50)
      for (const [i, code] of got.entries()) {
        const key = `${some[i]?.path.split('/').at(-1)} ${code}`
        codes.set(key, (codes.get(key) ?? 0) + 1)
      }
      if (!alone || !got.every(isRefusal)) continue
      refused += got.length
      expect(stateOf(sim), some.map(({ path }, i) => `${path} ${got[i]}`).join(', ')).toBe(before)
    }
  })
  await fc.assert(round, { numRuns: REQUESTS / AT_ONCE, seed: SEED, endOnFailure: true })
  expect(refused).toBeGreaterThan(REQUESTS / 10)
  const failures = [...codes.keys()].filter((key) => /(undefined|50001)$/.test(key)).sort()
  expect(failures).toEqual(AS_THE_REFERENCE)
  for (const call of ['SendMessage', 'EndTransaction', 'SyncLiteSubscription', 'ReceiveMessage']) {
    expect(codes.get(`${call} ${Code.OK}`), call).toBeGreaterThan(0)
  }
  await sim.run(40_000, 1_000)
  expect(neededBytes() - warmBytes).toBeLessThan(GROWTH_BYTES_MAX)
  expect(facade.messaging.load).toMatchObject({ calls: 0, receives: 0 })
  expect(sim.broker.machine.faults()).toEqual([])
  await facade.messaging.close()
})

test('telemetry streams with made-up commands end well or with INVALID_ARGUMENT, and leave nothing behind', async () => {
  const { sim, facade, words } = await world()
  const requests = fuzzedCalls('apache.rocketmq.v2.MessagingService', words).find(
    ({ path }) => path === TELEMETRY,
  )?.requests
  if (requests === undefined) throw new Error('the service has telemetry')
  const ends = new Map<string, number>()
  const round = fc.property(fc.array(requests, { minLength: 1, maxLength: 3 }), async (commands) => {
    const stream = new FakeStream()
    for (const command of commands) stream.push(command)
    stream.halfClose()
    const end = facade.stream(TELEMETRY, stream).then(
      () => 'OK',
      (error: unknown) => {
        if (error instanceof GrpcFailure) return `gRPC ${error.code}`
        throw error
      },
    )
    const how = await sim.finish(end)
    ends.set(how, (ends.get(how) ?? 0) + 1)
  })
  await fc.assert(round, { numRuns: STREAMS, seed: SEED, endOnFailure: true })
  expect([...ends.keys()].sort()).toEqual(['OK', `gRPC ${GrpcCode.INVALID_ARGUMENT}`])
  await sim.run(40_000, 1_000)
  expect(facade.messaging.load).toEqual({ calls: 0, receives: 0 })
  expect(facade.proxy.sessions.count).toBe(0)
  expect(sim.broker.machine.faults()).toEqual([])
  await facade.messaging.close()
})

test('made-up requests to the Admin service get an answer each, and refused ones change nothing', async () => {
  const { sim, facade, words } = await world()
  const admin = await simAdmin(sim, facade)
  facade.add(admin.methods)
  const calls = fuzzedCalls('apache.rocketmq.v2.Admin', words)
  const one = fc.oneof(...calls.map(({ path, requests }) => requests.map((request) => ({ path, request }))))
  const codes = new Map<string, number>()
  const round = fc.property(one, async ({ path, request }) => {
    const before = stateOf(sim)
    const code = await sim.finish(codeOf(path, facade.call(path, request)))
    const key = `${path.split('/').at(-1)} ${code}`
    codes.set(key, (codes.get(key) ?? 0) + 1)
    if (isRefusal(code)) expect(stateOf(sim), key).toBe(before)
  })
  await fc.assert(round, { numRuns: ADMIN_REQUESTS, seed: SEED, endOnFailure: true })
  expect([...codes.keys()].filter((key) => key.endsWith('50001'))).toEqual([])
  expect(sim.broker.machine.faults()).toEqual([])
  await admin.close()
  await facade.messaging.close()
})

test.for(['Admin', 'Query', 'Transactions', 'Clients', 'Members', 'Ledger', 'Storage'])(
  'made-up requests to dledger.v1.%s get an answer each, and refused ones change nothing',
  async (service) => {
    const { sim, facade, words, transactions } = await world()
    const admin = await simAdmin(sim, facade)
    facade.add(admin.methods)
    const unary = new Set(admin.methods.filter(({ type }) => type === 'unary').map(({ path }) => path))
    const ids = transactions.slice(0, 3).map(([, id]) => id)
    const known = [...words, ...ids, 'half-0', 'earliest', 'latest', 'time', 'offset', '127.0.0.1:1']
    const calls = fuzzedCalls(`dledger.v1.${service}`, known).filter(({ path }) => unary.has(path))
    const one = fc.oneof(...calls.map(({ path, requests }) => requests.map((request) => ({ path, request }))))
    let answered = 0
    const round = fc.property(one, async ({ path, request }) => {
      const before = stateOf(sim)
      try {
        await sim.finish(facade.call(path, request))
        answered++
        // A forward that was begun copies messages for a while.
        if (path.endsWith('/StartForward')) await sim.run(5_000, 50)
      } catch (error) {
        if (!(error instanceof GrpcFailure)) throw error
        expect([GrpcCode.INTERNAL, GrpcCode.DATA_LOSS], error.message).not.toContain(error.code)
        if (error.metadata[OUTCOME_KEY] !== 'unknown') expect(stateOf(sim), error.message).toBe(before)
      }
    })
    await fc.assert(round, { numRuns: ADMIN_REQUESTS, seed: SEED, endOnFailure: true })
    expect(answered).toBeGreaterThan(0)
    expect(sim.broker.machine.faults()).toEqual([])
    await admin.close()
    await facade.messaging.close()
  },
)
