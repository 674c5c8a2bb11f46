import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { isListed } from '../../../../src/admin/client-list.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import type { Rpc, View, ViewRequest, ViewResponse } from '../../../../src/console/server/api.ts'
import { LocalRpc } from '../../../../src/console/server/local-rpc.ts'
import { CATALOG_VIEWS } from '../../../../src/console/server/views/catalog.ts'
import { clientsView } from '../../../../src/console/server/views/catalog/clients.ts'
import {
  groupView,
  topicGroupsView,
  topicView,
} from '../../../../src/console/server/views/catalog/details.ts'
import { totalLag } from '../../../../src/console/server/views/catalog/lag.ts'
import { groupsView, topicsView } from '../../../../src/console/server/views/catalog/lists.ts'
import { resetPreviewView } from '../../../../src/console/server/views/catalog/reset.ts'
import { sendView } from '../../../../src/console/server/views/catalog/send.ts'
import { MessageType } from '../../../../src/rpc/generated/apache-enums.ts'
import { callsOf } from '../../../../src/rpc/protos.ts'
import { GrpcFailure } from '../../../../src/rpc/service.ts'
import { type SimAdmin, simAdmin } from '../../../support/simulated/sim-admin.ts'
import { SimBroker } from '../../../support/simulated/sim-broker.ts'
import { SimFacade } from '../../../support/simulated/sim-facade.ts'

let sim: SimBroker
let facade: SimFacade
let admin: SimAdmin

beforeEach(async () => {
  sim = await SimBroker.start()
  facade = new SimFacade(sim)
  admin = await simAdmin(sim, facade)
  facade.add(admin.methods)
  vi.spyOn(Date, 'now').mockImplementation(() => sim.broker.storeTime())
})
afterEach(() => {
  vi.restoreAllMocks()
  return admin.close()
})

const rpc = {
  async call(name: string, request: object): Promise<unknown> {
    const [service = '', method = ''] = name.split('/')
    const call = callsOf(service)[method]
    const [response] = await facade
      .call(`/${name}`, call?.request.encode(request) ?? Buffer.of())
      .catch((error) => {
        throw error instanceof GrpcFailure ? error.cause : error
      })
    return call?.response.decode(Buffer.from(response ?? []))
  },
  perform(...call) {
    const ends = { peer: '127.0.0.1:1', localAddress: '127.0.0.1:2', signal: new AbortController().signal }
    const caller = { ...ends, authorization: undefined, deadlineMono: sim.clock.mono() + 1_000 }
    return new LocalRpc({ messaging: facade.messaging } as never, caller).perform(...call)
  },
} as Rpc

function run<V extends View>(view: V, request: ViewRequest<V>, over: Rpc = rpc): Promise<ViewResponse<V>> {
  return sim.finish(view.run(over, view.request.parse(request), new AbortController().signal)) as Promise<
    ViewResponse<V>
  >
}

async function createTopic(name: string, messageType = 0, queueCount = 1): Promise<void> {
  await sim.finish(sim.admin.createTopic(name, messageType, queueCount))
}

/** The topic `t` with five messages, 10 s apart, of which the group `g` has received two. */
async function seedBacklog(): Promise<number[]> {
  await createTopic('t')
  const times: number[] = []
  for (let n = 0; n < 5; n++) {
    times.push(sim.broker.storeTime())
    await run(sendView, { topic: 't', body: `m${n}`, delivery: { type: 'NORMAL' } })
    await sim.run(10_000, 500)
  }
  await sim.finish(sim.receive({ messagesMax: 2 }))
  return times
}

test('topics are searched, filtered, sorted and paged', async () => {
  for (let n = 1; n <= 9; n++) await createTopic(`Orders-${n}`, 0, n)
  await createTopic('payments', MessageType.FIFO)
  await createTopic('%DLQ%g')
  const names = async (request: ViewRequest<typeof topicsView>): Promise<string[]> =>
    (await run(topicsView, request)).rows.map(({ name }) => name)
  expect(await run(topicsView, { limit: 3 })).toMatchObject({ total: 10, hidden: 1 })
  expect(await names({ search: 'orders', sort: 'queues', isDescending: true, offset: 2, limit: 2 })).toEqual([
    'Orders-7',
    'Orders-6',
  ])
  expect(await names({ type: MessageType.FIFO })).toEqual(['payments'])
  expect(await names({ internal: true, sort: 'no such column', limit: 1 })).toEqual(['%DLQ%g'])
  expect((await run(topicView, { name: 'Orders-9', offset: 8 })).queues).toMatchObject({
    total: 9,
    rows: [{ queueId: 8 }],
  })
})

test('a broker group that does not answer is reported, and asked only once', async () => {
  const missing = [{ brokerGroup: 'b', error: 'no leader' }]
  let failures = 0
  const cluster = {
    async call(_name: string, { brokerGroups }: { brokerGroups: string[] }): Promise<unknown> {
      const asksAll = brokerGroups.length === 0
      failures += Number(asksAll)
      return { groups: [], coverage: { brokerGroups: ['a'], missing: asksAll ? missing : [], warnings: [] } }
    },
  } as Rpc
  expect((await run(groupsView, {}, cluster)).gaps.missing).toEqual(missing)
  expect(failures).toBe(1)
})

test('lag is divided into ready, in flight and retrying, and has the age of the oldest message', async () => {
  const [firstMs = 0] = await seedBacklog()
  await sim.finish(rpc.call('dledger.v1.Admin/CreateGroup', { name: 'a-idle' }))
  const { total, dead } = await run(groupView, { name: 'g' })
  expect({ ...total, dead }).toMatchObject({ lag: 5, ready: 3, inFlight: 2, retrying: 0, dead: 0 })
  expect((await run(topicView, { name: 't' })).lag).toBe(5)
  expect(total.lagMs).toBeGreaterThanOrEqual(50_000)
  expect(total.lagMs).toBeLessThanOrEqual(sim.broker.storeTime() - firstMs)
  await sim.run(11_000, 100)
  expect((await run(topicGroupsView, { name: 't' })).rows).toMatchObject([
    { name: 'g', lag: { ready: 3, inFlight: 0, retrying: 2 } },
  ])
  const { rows } = await run(groupsView, { sort: 'lag', isDescending: true })
  expect(rows.map(({ name, lag }) => [name, lag])).toEqual([
    ['g', 5],
    ['a-idle', 0],
  ])
})

test('figures that an older member does not report are unknown, and a retry topic is all retries', () => {
  const queue = {
    topic: 't',
    queueId: 0,
    committed: 0,
    cursor: 2,
    nextOffset: 5,
    inFlight: 2,
    lag: 5,
    minOffset: 0,
    missed: 0,
  }
  expect(totalLag([queue])).toEqual({ lag: 5, ready: 3, inFlight: 2, retrying: null, lagMs: null })
  expect(totalLag([{ ...queue, topic: '%RETRY%g', lagMs: 7 }])).toEqual({
    lag: 5,
    ready: 0,
    inFlight: 0,
    retrying: 5,
    lagMs: 7,
  })
})

test.each([
  ['earliest', 0],
  ['latest', 5],
  ['time', 3],
  ['offset', 5],
] as const)(
  'the preview of a reset to %s changes nothing, and the reset sets its offsets',
  async (to, offset) => {
    const times = await seedBacklog()
    const request = { group: 'g', topic: 't', to, value: to === 'time' ? (times[3] ?? 0) - 1_000 : 99 }
    const { rows } = await run(resetPreviewView, request)
    expect(rows).toMatchObject([{ current: 0, offset, inFlight: 2, lagBefore: 5, lagAfter: 5 - offset }])
    expect((await run(groupView, { name: 'g' })).total.inFlight).toBe(2)
    expect((await sim.finish(rpc.call('dledger.v1.Admin/ResetOffsets', request))).queues).toMatchObject([
      { offset },
    ])
  },
)

test.each([
  [{ type: 'FIFO', messageGroup: 'ann' }, 1],
  [{ type: 'DELAY', delayMs: 0 }, 1],
  [{ type: 'PRIORITY', priority: 3 }, 1],
  [{ type: 'LITE', liteTopic: 'session-1' }, 1],
  [{ type: 'TRANSACTION', end: 'commit' }, 1],
  [{ type: 'TRANSACTION', end: 'rollback' }, 0],
  [{ type: 'TRANSACTION', end: 'open' }, 0],
] as const)('a test message with %o leaves %i in the topic', async (delivery, count) => {
  await sim.run(2_000)
  await createTopic('t', MessageType[delivery.type])
  await run(sendView, {
    topic: 't',
    body: 'hello',
    tag: 'a',
    keys: ['k'],
    properties: [['x', 'y']],
    delivery,
  })
  await sim.run(2_000)
  expect((await run(topicView, { name: 't' })).summary.messageCount).toBe(count)
  expect(sim.broker.machine.transactionCounts.open).toBe(Number('end' in delivery && delivery.end === 'open'))
})

test('a refused test message fails with the reason', async () => {
  await createTopic('t', MessageType.FIFO)
  await expect(run(sendView, { topic: 't', body: 'x', delivery: { type: 'NORMAL' } })).rejects.toMatchObject({
    outcome: 'none',
    message: expect.stringContaining('takes FIFO'),
  })
})

test('clients are filtered by role and protocol, and searched by topic', async () => {
  const base = {
    group: '',
    address: '',
    hostname: '',
    language: '',
    version: '',
    topics: [],
    subscriptions: [],
  }
  const clients = [
    { ...base, clientId: 'b', kind: 'producer', topics: ['Orders'] },
    { ...base, clientId: 'a', kind: 'push', protocol: 'remoting', subscriptions: [{ topic: 'orders' }] },
    { ...base, clientId: 'c', kind: 'simple', protocol: 'grpc' },
  ]
  const members = {
    call: async (_name: string, request: never): Promise<unknown> => ({
      clients: clients.filter((one) => isListed(one as never, request)),
      omitted: [],
      warnings: [],
      unreachable: [2],
    }),
  } as Rpc
  const ids = async (request: ViewRequest<typeof clientsView>): Promise<string[]> =>
    (await run(clientsView, request, members)).rows.map(({ clientId }) => clientId)
  expect(await ids({ role: 'consumer' })).toEqual(['a', 'c'])
  expect(await ids({ protocol: 'grpc' })).toEqual(['b', 'c'])
  expect(await ids({ search: 'ORDERS' })).toEqual(['a', 'b'])
})

test('no view returns more than 100 rows of a list', () => {
  const paged = CATALOG_VIEWS.filter(({ request }) => 'limit' in request.shape)
  const accepted = (limit: number): number =>
    paged.filter(({ request }) => request.safeParse({ name: 'n', limit }).success).length
  expect([accepted(100), accepted(101)]).toEqual([7, 0])
})

test('the lists have sizes, rates and consumers, and are sorted by them', async () => {
  await createTopic('idle')
  await seedBacklog()
  const [busy, idle] = (await run(topicsView, { sort: 'size', isDescending: true })).rows
  expect(idle?.usage).toEqual({
    storedBytes: 0,
    messagesPerSecond: 0,
    bytesPerSecond: 0,
    keptBytes: 0,
    rewrittenBytesPerDay: 0,
  })
  expect(busy?.usage?.storedBytes).toBe(sim.broker.usage.storedBytes(sim.broker.machine.topic('t')?.id ?? 0))
  expect(busy?.usage?.bytesPerSecond).toBeGreaterThan(0)
  const consumer = (clientId: string, kind = 'simple') => ({ clientId, kind, group: 'g' })
  const clients = [consumer('a'), consumer('a'), consumer('b'), consumer('p', 'producer')]
  const withClients = (list: () => Promise<object>): Rpc =>
    ({
      call: (name: string, request: object) =>
        name.endsWith('Clients/List') ? list() : rpc.call(name as never, request as never),
    }) as Rpc
  const groups = async (list: () => Promise<object>) =>
    (await run(groupsView, { withConsumers: true }, withClients(list))).rows
  expect(await groups(async () => ({ clients, omitted: [{ group: 'g', count: 5 }] }))).toMatchObject([
    { consumers: 7, usage: { deadLetters: 0 } },
  ])
  const [denied] = await groups(() => Promise.reject(new BrokerError('FORBIDDEN', 'denied')))
  expect([denied?.name, denied?.consumers]).toEqual(['g', undefined])
})
