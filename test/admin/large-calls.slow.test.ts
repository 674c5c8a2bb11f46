/** Administrative calls whose legal input exceeds a peer frame as one JSON text. */
import { randomBytes } from 'node:crypto'
import { afterEach, describe, expect, test, vi } from 'vitest'
import { ALL_CLIENTS, ClientAdmin } from '../../src/admin/client-admin.ts'
import { StorageOperations } from '../../src/admin/storage-operations.ts'
import { TransactionOperations } from '../../src/admin/transaction-operations.ts'
import {
  LITE_TOPIC_NAME_BYTES_MAX,
  QUEUES_PER_TOPIC_MAX,
  RAISED_BODY_BYTES_MAX,
  RESEND_ITEMS_MAX,
  TOPIC_NAME_LENGTH_MAX,
} from '../../src/base/limits.ts'
import { clientHash } from '../../src/broker/consume/client-liveness.ts'
import { TopicRestore } from '../../src/broker/restore/topic-restore.ts'
import { ResendLeader } from '../../src/broker/restore/resend-leader.ts'
import { serveSteps, stepsAt } from '../../src/cluster/growth/steps.ts'
import { answerLookUps, lookUpMethod } from '../../src/core/member-look-ups.ts'
import type { Calls } from '../../src/routing/calls/calls.ts'
import { LiteTakeovers } from '../../src/routing/groups/lite-takeovers.ts'
import { codecOf } from '../../src/rpc/protos.ts'
import { ManualClock, QuietLogger, settle } from '../support/simulated/manual-clock.ts'
import { leaderCalls, testCalls } from '../support/simulated/test-calls.ts'

const LARGEST = randomBytes(RAISED_BODY_BYTES_MAX)
const SMALL = randomBytes(100)

afterEach(() => void vi.restoreAllMocks())

/** Builds a part on the leader, member 2, and on a follower, and returns that of the follower. */
function onFollower<Part>(build: (calls: Calls, id: number) => Part): Part {
  const leader = testCalls({ id: 2 })
  build(leader, 2)
  return build(testCalls({ leader: () => 2, route: () => leader }), 1)
}

function clientAdmin(calls: Calls, ownId: number, source: object): ClientAdmin {
  return new ClientAdmin({
    ownId,
    members: () => [1, 2],
    broker: {},
    sources: () => (ownId === 2 ? [{ type: 'local', ids: () => ['c'], ...source }] : []),
    refusals: () => [],
    calls,
    clock: new ManualClock(),
    logger: new QuietLogger(),
  })
}

/** Each passes a message between the two members, and resolves with the bytes that arrived. */
const CARRIERS: Record<string, (bytes: Uint8Array) => Promise<Uint8Array>> = {
  async restore(bytes) {
    const append = vi.spyOn(TopicRestore.prototype, 'append').mockResolvedValue()
    const head = { name: 't', session: 's', sequence: 1, queueId: 3, liteTopic: '', isPending: true }
    const storage = onFollower((calls) => new StorageOperations({}, calls))
    await storage.restoreMessages({ ...head, messages: [SMALL, bytes] })
    const { messages, ...rest } = append.mock.calls[0][0]
    expect([rest, Buffer.from(messages[0])]).toEqual([head, SMALL])
    return messages[1]
  },
  async resend(bytes) {
    const resend = vi.spyOn(ResendLeader.prototype, 'resend').mockResolvedValue(2)
    const item = { position: 2 ** 52, check: 7, queueId: 3, transaction: 5 }
    const items = [SMALL, bytes].map((one) => ({ ...item, bytes: one }))
    const storage = onFollower((calls) => new StorageOperations({}, calls))
    expect(await storage.resend({ name: 't', isLedger: false, items })).toEqual({ count: 2 })
    const { bytes: arrived, ...rest } = resend.mock.calls[0][0].items[1]
    expect(rest).toEqual(item)
    return arrived
  },
  async 'transaction show'(stored) {
    const admin = { show: async () => ({ transaction: { topic: 't' }, stored }) }
    const transactions = onFollower((calls) => new TransactionOperations(admin, calls))
    const shown = await transactions.show({ transactionId: 'x' })
    expect(shown.transaction).toEqual({ topic: 't' })
    return shown.stored
  },
  async 'client verify'(stored) {
    const verify = vi.fn().mockResolvedValue({ code: 0, message: '' })
    const clients = onFollower((calls, id) => clientAdmin(calls, id, { verify }))
    await clients.verify({ clientId: 'c', topic: 't', queueId: 1, offset: 2, stored })
    const { stored: arrived, ...place } = verify.mock.calls[0][1]
    expect(place).toEqual({ topic: 't', queueId: 1, offset: 2 })
    return arrived
  },
}

describe.each(Object.entries(CARRIERS))('%s', (_, carry) => {
  test('carries the largest message between members', async () => {
    expect(LARGEST.equals(await carry(LARGEST))).toBe(true)
  })
})

test('the readers of a resend are prepared in several calls if their JSON exceeds a frame', async () => {
  const sizes: number[] = []
  const route = ({ body }: { body: Buffer }): Uint8Array => {
    const { readers } = JSON.parse(body.toString()).request
    sizes.push(readers.length)
    return Buffer.from(JSON.stringify({ isReady: readers.map(({ dueMs }) => dueMs % 2 === 0) }))
  }
  const readers = Array.from({ length: RESEND_ITEMS_MAX }, (_, dueMs) => ({
    filter: '"'.repeat(30_000),
    dueMs,
  }))
  const storage = new StorageOperations({}, testCalls({ leader: () => 2, route }))
  expect((await storage.prepareReaders(readers)).isReady).toEqual(readers.map(({ dueMs }) => dueMs % 2 === 0))
  expect(sizes).toHaveLength(2)
})

test('the clients of a member are listed although they exceed a frame', async () => {
  const subscriptions = [{ topic: 't', expression: 'x'.repeat(100_000) }]
  const all = Array.from({ length: 250 }, (_, n) => ({
    clientId: `c${n}`,
    kind: 'producer',
    group: '',
    subscriptions,
  }))
  const clients = onFollower((calls, id) => clientAdmin(calls, id, { list: () => all }))
  const listed = await clients.list(ALL_CLIENTS)
  expect(listed.unreachable).toEqual([])
  expect(listed.clients.map(({ clientId }) => clientId)).toEqual(all.map(({ clientId }) => clientId).sort())
})

test('takeovers of lite topics that exceed a frame reach the members of every broker group', async () => {
  const one = { client: clientHash('c'), liteTopic: 'l'.repeat(LITE_TOPIC_NAME_BYTES_MAX) }
  const taken = Array.from({ length: 300_000 }, () => one)
  const directory = { groups: new Map(Object.entries({ a: {}, b: {} })) }
  const leaders = new Map<string, Calls>()
  const counts = { a: 0, b: 0 }
  const [own] = (['a', 'b'] as const).map((ownGroup) => {
    const source = { unsubscribeLite: () => counts[ownGroup]++ }
    const clients = onFollower((calls, id) => clientAdmin(calls, id, source))
    const links = { ownGroup, directory, calls: leaderCalls(leaders, ownGroup) }
    return new LiteTakeovers(links, (part) => clients.liteTaken(part), new QuietLogger())
  })
  own.announce(taken)
  await settle()
  expect(counts).toEqual({ a: taken.length, b: taken.length })
})

test('a consumer group is looked up although its queues exceed a frame', async () => {
  const topic = 't'.repeat(TOPIC_NAME_LENGTH_MAX)
  const queues = Array.from({ length: 160 * QUEUES_PER_TOPIC_MAX }, (_, queueId) => ({ topic, queueId }))
  const leaders = new Map<string, Calls>()
  const describeGroup = async (name: string): Promise<object> => ({ summary: { name }, queues })
  answerLookUps({ calls: leaderCalls(leaders, 'b') }, { describeGroup })
  const lookUp = lookUpMethod({ calls: leaderCalls(leaders, 'a') })
  const request = codecOf('dledger.v1.DescribeGroupRequest').encode({ name: 'g' })
  const reply = await lookUp('b', '/dledger.v1.Admin/DescribeGroup', request)
  expect(codecOf('dledger.v1.GroupDescription').decode(reply)).toMatchObject({ summary: { name: 'g' } })
})

describe('a cluster whose catalog exceeds a frame', () => {
  const names = Array.from({ length: 500 }, (_, n) => `${n}`.padEnd(120, 'g'))
  const readers = Array.from({ length: 400 }, (_, n) => ({ topic: `t${1000 + n}`, consumerGroups: names }))
  const stepsOf = (steps: object) =>
    onFollower((calls) => {
      serveSteps(calls, steps)
      return stepsAt(calls, 'a')
    })

  test('lists all readers', async () => {
    const listed = await stepsOf({ readers: async () => readers }).readers()
    expect(listed.map(({ topic }) => topic)).toEqual(readers.map(({ topic }) => topic))
  })

  test('lists all topics of an inventory', async () => {
    const topics = readers.map(({ topic }) => ({ name: topic, placement: names }))
    const steps = stepsOf({ inventory: async () => ({ cluster: 'c', topics }) })
    const { topics: listed, ...rest } = await steps.inventory({ salt: '' })
    expect(listed.map(({ name }) => name)).toEqual(topics.map(({ name }) => name))
    expect(rest).toEqual({ cluster: 'c' })
  })

  test('counts the backlog of every reader once', async () => {
    const backlog = async (request: { readers: unknown[]; isContinued?: true }): Promise<object> => ({
      messages: request.readers.length + (request.isContinued ? 0 : 1_000),
      deadLetters: 0,
      timers: 3,
      largest: [],
    })
    expect(await stepsOf({ backlog }).backlog({ readers, readsKept: true })).toMatchObject({
      messages: 1_400,
      timers: 3,
    })
  })
})
