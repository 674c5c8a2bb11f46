/** The cluster-wide operations over scripted broker groups `a` and `b`. */
import { expect, test } from 'vitest'
import { clientStack, listClients } from '../../../src/cluster/fan-out/clients.ts'
import {
  createGroup,
  describeGroup,
  listGroups,
  previewReset,
  redriveDeadLetters,
  resetOffsets,
  updateGroup,
} from '../../../src/cluster/fan-out/consumer-groups.ts'
import { countDelayedMessages, listDelayedMessages } from '../../../src/cluster/fan-out/delayed-messages.ts'
import { listForwards, startForward } from '../../../src/cluster/fan-out/forwards.ts'
import type { AdminLinks, GroupClients } from '../../../src/cluster/fan-out/group-client.ts'
import { adminService } from '../../../src/frontends/admin/admin-service.ts'
import { transferLeadership } from '../../../src/cluster/fan-out/leadership.ts'
import { visibleCoverage } from '../../../src/cluster/fan-out/merge.ts'
import { browseMessages, queryMessages } from '../../../src/cluster/fan-out/messages.ts'
import { changeSettings, listSettings, previewSettings } from '../../../src/cluster/fan-out/settings.ts'
import { compact, planCompaction, purgeTopic } from '../../../src/cluster/fan-out/storage.ts'
import {
  createSubscription,
  deleteSubscription,
  listSubscriptions,
  updateSubscription,
} from '../../../src/cluster/fan-out/subscriptions.ts'
import { createTopic } from '../../../src/cluster/fan-out/topic-creation.ts'
import { deleteTopic, listTopics } from '../../../src/cluster/fan-out/topics.ts'
import { endTransaction, listTransactions } from '../../../src/cluster/fan-out/transactions.ts'
import { createUser, deletePolicy, listPolicies } from '../../../src/cluster/fan-out/users.ts'
import { groupClients } from '../../../src/core/group-clients.ts'
import { BrokerError, type ErrorCode } from '../../../src/base/errors.ts'
import { withGroup } from '../../../src/base/cluster/group-handle.ts'
import { Aborter } from '../../../src/base/signal.ts'
import { callsOf, codecOf } from '../../../src/rpc/protos.ts'
import { knownGroup } from '../../broker/machine/support/cluster.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'
import { openFrame } from '../../../src/routing/calls/envelope.ts'

/** A group's reply to each method, by name. Any other call fails as it does in a group that is down. `learners` answers an exchange of subscriptions. */
type Script = Record<string, object | ErrorCode>

interface World {
  readonly cluster: GroupClients
  /** The calls that are no look-ups, in order. */
  readonly calls: { readonly to: string; readonly request: object }[]
}

function world(a: Script, b: Script): World {
  const calls: World['calls'] = []
  const silent = new Set<string>()
  const reply = (group: string, path: string, request?: Uint8Array): Uint8Array => {
    const [, service = '', name = ''] = path.split('/')
    const call = callsOf(service)[name]
    if (call === undefined) throw new Error(`there is no method ${path}`)
    if (request !== undefined) calls.push({ to: `${group} ${name}`, request: call.request.decode(request) })
    const answer = (group === 'a' ? a : b)[name] ?? 'NO_LEADER'
    if (answer === 'NO_LEADER') silent.add(group)
    if (typeof answer === 'string') throw new BrokerError(answer, answer)
    return call.response.encode(answer)
  }
  const links: AdminLinks = {
    ownGroup: 'a',
    directory: {
      groups: new Map(['a', 'b'].map((name) => [name, knownGroup(name)])),
      version: 1,
    },
    isAvailable: () => true,
    callMethod: async (group, path, request) => reply(group, path, request),
    // The leader is another member, so that the look-ups in the own group are frames too.
    calls: testCalls({
      leader: () => 2,
      route: ({ group, kind, body }) => {
        const { id } = openFrame('peer', kind, body)
        if (id === 158 && group === 'a' && a['learners'] !== undefined)
          return Buffer.from(JSON.stringify(a['learners']))
        return reply(group, `/dledger.v1.Admin/Describe${id === 64 ? 'Topic' : 'Group'}`)
      },
      isAvailable: (group) => !silent.has(group),
    }),
  }
  return { cluster: groupClients({ links, identity: undefined, signal: new Aborter() }), calls }
}

/** A request with the defaults of its type. */
// oxlint-disable-next-line typescript/no-unnecessary-type-parameters -- The operation that takes the request determines the type.
function asked<Request extends object>(type: string, fields: object = {}): Request {
  const codec = codecOf<Request>(`dledger.v1.${type}Request`)
  return codec.decode(codecOf<object>(`dledger.v1.${type}Request`).encode(fields))
}

const FIFO = { name: 't', messageType: 2 }
const NO_TOPIC = { DescribeTopic: 'TOPIC_NOT_FOUND' } as const
const placedOn = (...brokerGroups: string[]): Script => ({
  DescribeTopic: { summary: FIFO, placement: { epoch: 1, brokerGroups } },
})

test('a new ordered topic gets the same placement in every group, and none while a group is down', async () => {
  const empty = { ...NO_TOPIC, CreateTopic: {} }
  const up = world(empty, empty)
  await createTopic(up.cluster, asked('CreateTopic', FIFO))
  const request = { placement: { epoch: 1, brokerGroups: ['a', 'b'] } }
  expect(up.calls).toMatchObject([{ request }, { request }])
  const down = world(empty, {})
  await expect(createTopic(down.cluster, asked('CreateTopic', FIFO))).rejects.toThrow(/nothing was changed/)
  expect(down.calls).toEqual([])
})

test.each([{ permission: 2 }, { retentionMs: 60_000 }])(
  'a further copy of a topic gets the settings %o of the existing one',
  async (rules) => {
    const holder = { DescribeTopic: { summary: { name: 't', messageType: 1, ...rules } }, CreateTopic: {} }
    const { cluster, calls } = world(holder, { ...NO_TOPIC, CreateTopic: {}, UpdateTopic: {} })
    await createTopic(cluster, asked('CreateTopic', { name: 't' }))
    expect(calls).toMatchObject([
      { to: 'a CreateTopic' },
      { to: 'b CreateTopic' },
      { to: 'b UpdateTopic', request: rules },
    ])
  },
)

test('a further copy of a LITE topic gets the expiration of the existing one, unless the request sets one', async () => {
  const summary = { name: 't', messageType: 5, liteExpirationMs: 120_000 }
  const callsFor = async (liteExpirationMs: number): Promise<World['calls']> => {
    const target = { ...NO_TOPIC, CreateTopic: {}, UpdateTopic: {} }
    const { cluster, calls } = world({ DescribeTopic: { summary } }, target)
    await createTopic(cluster, asked('CreateTopic', { ...summary, liteExpirationMs, brokerGroups: ['b'] }))
    return calls
  }
  expect((await callsFor(0)).at(-1)).toMatchObject({ request: { liteExpirationMs: 120_000 } })
  expect(await callsFor(60_000)).toMatchObject([
    { to: 'b CreateTopic', request: { liteExpirationMs: 60_000 } },
  ])
})

test('a repeated creation accepts the expiration that its first run copied', async () => {
  const holder = { DescribeTopic: { summary: { name: 't', messageType: 5, liteExpirationMs: 120_000 } } }
  const expirationsAsked = async (brokerGroups: string[]): Promise<object[]> => {
    const { cluster, calls } = world({ ...holder, CreateTopic: {} }, { ...holder, CreateTopic: {} })
    await createTopic(cluster, asked('CreateTopic', { name: 't', messageType: 5, brokerGroups }))
    return calls.map(({ request }) => request)
  }
  // A group refuses the creation unless it names the expiration of the group's copy.
  expect(await expirationsAsked(['b'])).toMatchObject([{ liteExpirationMs: 120_000 }])
  expect(await expirationsAsked([])).toMatchObject([{ liteExpirationMs: 0 }, { liteExpirationMs: 0 }])
})

test('a new topic does not go to a draining group', async () => {
  const empty = { ...NO_TOPIC, CreateTopic: {} }
  const { cluster, calls } = world(empty, empty)
  const groups = new Map([
    ...cluster.directory.groups,
    ['b', { ...knownGroup('b'), state: 'draining' }] as const,
  ])
  await createTopic({ ...cluster, directory: { groups, version: 2 } }, asked('CreateTopic', FIFO))
  expect(calls).toMatchObject([{ to: 'a CreateTopic', request: { placement: { brokerGroups: ['a'] } } }])
})

test('a group to which the newest placement is moving keys keeps its part of the topic', async () => {
  const placement = { epoch: 2, brokerGroups: ['a'], nextBrokerGroups: ['a', 'b'] }
  const { cluster } = world(
    { DescribeTopic: { summary: FIFO, placement } },
    { ...placedOn('a'), DeleteTopic: {} },
  )
  await expect(
    deleteTopic(cluster, asked('DeleteTopic', { name: 't', brokerGroups: ['b'] })),
  ).rejects.toThrow('b takes ordered messages')
})

test('a forward between topics with different placements is refused', async () => {
  let lookUps = 0
  const script = {
    StartForward: {},
    get DescribeTopic() {
      return { summary: FIFO, placement: { epoch: 1, brokerGroups: lookUps++ === 0 ? ['a'] : ['a', 'b'] } }
    },
  }
  const request = { from: 't', to: 'u', brokerGroups: ['a'] }
  await expect(startForward(world(script, {}).cluster, asked('StartForward', request))).rejects.toThrow(
    'extend both topics',
  )
})

test('leadership is transferred in the one named group, by default the own', async () => {
  const { cluster, calls } = world({ Transfer: {} }, { Transfer: {} })
  const transfer = (...brokerGroups: string[]) => transferLeadership(cluster, { to: 2, brokerGroups })
  await transfer()
  await transfer('b')
  await expect(transfer('a', 'b')).rejects.toThrow(/one broker group at a time/)
  await expect(transfer('c')).rejects.toThrow(/no broker group "c"/)
  expect(calls).toMatchObject([
    { to: 'a Transfer', request: { to: 2 } },
    { to: 'b Transfer', request: { to: 2 } },
  ])
})

test('an owner of ordered messages keeps its part of a topic', async () => {
  const { cluster, calls } = world(placedOn('a', 'b'), placedOn('a', 'b'))
  await expect(
    deleteTopic(cluster, asked('DeleteTopic', { name: 't', brokerGroups: ['b'] })),
  ).rejects.toThrow(/b takes ordered messages/)
  expect(calls).toEqual([])
})

test('a list adds up the groups, and warns only about what the caller may see', async () => {
  const holding = (retentionMs: number): Script => ({
    ListTopics: { topics: ['open', 'secret'].map((name) => ({ name, retentionMs, messageCount: 2 })) },
    ListGroups: { groups: [{ name: 'g', lag: retentionMs }] },
  })
  const { cluster } = world(holding(1), holding(2))
  const { topics, coverage } = await listTopics(cluster, asked('ListTopics'))
  expect(topics).toMatchObject([{ messageCount: 4 }, { messageCount: 4 }])
  expect(coverage?.warnings).toHaveLength(2)
  expect(coverage && visibleCoverage(coverage, (name) => name === 'open').warnings).toEqual([
    expect.stringContaining('"open"'),
  ])
  expect(await listGroups(cluster, asked('ListGroups'))).toMatchObject({
    groups: [{ lag: 3 }],
    coverage: { warnings: [] },
  })
})

test.each([
  [{ protocol: 'remoting' }, 0],
  [{ attemptsMax: 3 }, 1],
  [{ priorityFactor: 0 }, 1],
  [{ backoffDelaysMs: [1] }, 1],
])(
  'a consumer group with %o in one broker group causes %i warnings about its settings',
  async (own, count) => {
    const holding = (fields: object): Script => ({ ListGroups: { groups: [{ name: 'g', ...fields }] } })
    const { coverage } = await listGroups(world(holding(own), holding({})).cluster, asked('ListGroups'))
    expect(coverage?.warnings).toHaveLength(count)
  },
)

test('a name that exists with other settings spreads to no further group', async () => {
  const { cluster, calls } = world(
    { DescribeGroup: 'GROUP_NOT_FOUND', GetUser: 'USER_NOT_FOUND' },
    { DescribeGroup: {}, CreateGroup: 'GROUP_EXISTS', GetUser: {}, CreateUser: 'USER_EXISTS' },
  )
  await expect(createGroup(cluster, asked('CreateGroup'))).rejects.toThrow('GROUP_EXISTS')
  await expect(createUser(cluster, asked('CreateUser'))).rejects.toThrow('USER_EXISTS')
  expect(calls.map(({ to }) => to)).toEqual(['b CreateGroup', 'a GetUser', 'b GetUser', 'b CreateUser'])
})

test('only the broker groups that hold the parent topic bind a group, and none gets it if no group does', async () => {
  const other = {
    DescribeTopic: 'TOPIC_NOT_FOUND',
    DescribeGroup: 'GROUP_NOT_FOUND',
    CreateGroup: {},
  } as const
  const request = asked('CreateGroup', { liteBindTopic: 'sessions' })
  const { cluster, calls } = world(other, { ...other, DescribeTopic: { summary: { messageType: 5 } } })
  await createGroup(cluster, request)
  expect(calls).toMatchObject([
    { to: 'a CreateGroup', request: { fifo: true, liteBindTopic: '' } },
    { to: 'b CreateGroup', request: { fifo: true, liteBindTopic: 'sessions' } },
  ])
  for (const [DescribeTopic, reason] of [
    ['TOPIC_NOT_FOUND', 'does not exist'],
    [{ summary: { messageType: 1 } }, 'not of type LITE'],
    ['NO_LEADER', 'has no leader'],
  ] as const) {
    const refused = world(other, { ...other, DescribeTopic })
    await expect(createGroup(refused.cluster, request)).rejects.toThrow(reason)
    expect(refused.calls).toEqual([])
  }
})

test.each([
  ['CreateGroup', createGroup],
  ['UpdateGroup', updateGroup],
])('%s reports a broker group of the last release that has ignored an attribute', async (method, change) => {
  const given = { unordered: true }
  const storing = (summary: object): Script => ({ [method]: {}, DescribeGroup: { summary } })
  await change(world(storing(given), storing(given)).cluster, asked(method, given))
  await expect(change(world(storing(given), storing({})).cluster, asked(method, given))).rejects.toThrow(
    /done in .*a.*, but not in .*b.*has ignored unordered delivery/,
  )
})

test('a reset to an offset needs one group, and a reset with a group down is incomplete', async () => {
  const holder = { ...placedOn('a'), ResetOffsets: {} }
  await expect(
    resetOffsets(world(holder, holder).cluster, asked('ResetOffsets', { to: 'offset' })),
  ).rejects.toThrow(/name one/)
  await expect(
    resetOffsets(world(holder, {}).cluster, asked('ResetOffsets', { to: 'latest' })),
  ).rejects.toThrow(/done in broker group a, but not in broker group b/)
})

test('the preview of a reset covers all groups', async () => {
  const PreviewReset = { queues: [{ skipped: 3 }] }
  const holder = { DescribeTopic: { summary: FIFO }, PreviewReset }
  const request = asked<Parameters<typeof previewReset>[1]>('ResetOffsets', { to: 'latest' })
  expect(await previewReset(world(holder, holder).cluster, request)).toMatchObject({
    queues: ['a', 'b'].map((brokerGroup) => ({ brokerGroup, skipped: 3 })),
  })
})

test('balances and held messages are added up, and a balance is unknown if one group lacks it', async () => {
  const script = {
    DescribeGroup: { balance: { entered: 3, waiting: 1, lost: 2 } },
    ListTopics: { topics: [{ name: 't', heldMessages: 4 }] },
  }
  const { cluster } = world(script, script)
  const request = asked<Parameters<typeof describeGroup>[1]>('DescribeGroup')
  expect((await describeGroup(cluster, request)).balance).toMatchObject({ entered: 6, waiting: 2, lost: 4 })
  expect((await listTopics(cluster, asked('ListTopics'))).topics).toMatchObject([{ heldMessages: 8 }])
  expect(await describeGroup(world(script, { DescribeGroup: {} }).cluster, request)).not.toHaveProperty(
    'balance',
  )
})

test('a redrive passes the rest of its limit on, and reports a group that is down', async () => {
  const { cluster, calls } = world({ RedriveDeadLetters: { moved: 2 } }, {})
  expect(await redriveDeadLetters(cluster, asked('RedriveDeadLetters', { max: 5 }))).toEqual({
    moved: 2,
    reason: expect.stringContaining('not done in broker group b'),
  })
  expect(calls).toMatchObject([{ request: { max: 5 } }, { request: { max: 3 } }])
})

test('a forward starts where its source is, and its progress is added up', async () => {
  const forwarding = {
    ...placedOn('a'),
    StartForward: {},
    ListForwards: { forwards: [{ from: 't', to: 'u', forwarded: 2 }] },
  }
  const { cluster, calls } = world(forwarding, { ...forwarding, ...NO_TOPIC })
  await startForward(cluster, asked('StartForward', { from: 't', to: 'u' }))
  expect(calls.map(({ to }) => to)).toEqual(['a StartForward'])
  expect((await listForwards(cluster, asked('ListForwards'))).forwards).toMatchObject([{ forwarded: 4 }])
})

test('messages are merged by time, and browsing continues at the first one left out', async () => {
  const storedAt = (...times: number[]): Script => {
    const messages = times.map((storedMs, queueOffset) => ({ storedMs, queueOffset }))
    return { BrowseMessages: { messages }, QueryMessages: { messages } }
  }
  const { cluster } = world(storedAt(1, 4), storedAt(2, 3))
  expect(await browseMessages(cluster, asked('BrowseMessages', { messagesMax: 3 }))).toMatchObject({
    messages: [{ storedMs: 1 }, { storedMs: 2 }, { storedMs: 3 }],
    next: [{ brokerGroup: 'a', offset: 1 }],
  })
  expect((await queryMessages(cluster, asked('QueryMessages', { messagesMax: 2 }))).messages).toMatchObject([
    { storedMs: 4, brokerGroup: 'a' },
    { storedMs: 3, brokerGroup: 'b' },
  ])
})

test('a listed transaction id leads to its group', async () => {
  const open = { List: { transactions: [{ transactionId: '01' }], open: 1 }, End: {} }
  const { cluster, calls } = world(open, open)
  const transactionId = withGroup('01', 'b')
  expect(await listTransactions(cluster, asked('ListTransactions'))).toMatchObject({
    open: 2,
    transactions: [{ brokerGroup: 'a' }, { transactionId }],
  })
  await endTransaction(cluster, asked('EndOpenTransaction', { transactionId, commit: true }))
  expect(calls.at(-1)).toMatchObject({ to: 'b End', request: { transactionId: '01', commit: true } })
})

test('a repeated revocation succeeds, and a page of policies skips no user', async () => {
  const { cluster } = world(
    { DeletePolicy: 'ILLEGAL_OPERATION', ListPolicies: { policies: [{ user: 'ann' }], more: true } },
    { DeletePolicy: {}, ListPolicies: { policies: [{ user: 'ann' }, { user: 'zoe' }] } },
  )
  expect(
    (await deletePolicy(cluster, asked('DeletePolicy', { resources: ['Topic:t'] }))).coverage?.brokerGroups,
  ).toEqual(['b'])
  expect(await listPolicies(cluster, asked('ListPolicies'))).toMatchObject({
    policies: [{ user: 'ann' }],
    more: true,
  })
})

test('a client is found in any group, and gets a command once', async () => {
  const connected = { List: { clients: [{ clientId: 'c' }] }, Stack: {} }
  const remote = world({ List: {}, Stack: 'CLIENT_NOT_FOUND' }, connected)
  expect((await listClients(remote.cluster, asked('ListClients'))).clients).toMatchObject([
    { brokerGroup: 'b' },
  ])
  await clientStack(remote.cluster, asked('Client', { clientId: 'c' }))
  expect(remote.calls.at(-1)?.to).toBe('b Stack')
  const both = world(connected, connected)
  await clientStack(both.cluster, asked('Client', { clientId: 'c' }))
  expect(both.calls).toHaveLength(1)
})

test('a page of delayed messages ends where the first broker group stopped', async () => {
  const at = (dueMs: number, timerId: number): object => ({ message: {}, position: { dueMs, timerId } })
  const { cluster, calls } = world(
    { ListDelayedMessages: { messages: [at(11, 7), at(20, 8)], next: { dueMs: 20, timerId: 9 } } },
    { ListDelayedMessages: { messages: [at(10, 4), at(11, 1), at(20, 2)] } },
  )
  const start = { dueMs: 10, timerId: 4, brokerGroup: 'b' }
  const page = await listDelayedMessages(cluster, asked('ListDelayedMessages', { topic: 't', start }))
  expect(calls).toMatchObject([
    { request: { start: { dueMs: 11, timerId: 0 } } },
    { request: { start: { dueMs: 10, timerId: 4 } } },
  ])
  const positions = page.messages.map(({ position }) => `${position?.dueMs} ${position?.brokerGroup}`)
  expect(positions).toEqual(['10 b', '11 a', '11 b', '20 a'])
  expect(page.next).toEqual({ dueMs: 20, timerId: 9, brokerGroup: 'a' })
})

test('the counts of delayed messages are summed over broker groups', async () => {
  const { cluster } = world(
    { CountDelayedMessages: { topics: [{ topic: 't', messages: 2, bytes: 20, nextDueMs: 9 }] } },
    {
      CountDelayedMessages: {
        topics: [{ topic: 't', messages: 1, bytes: 5, nextDueMs: 4 }],
        truncated: true,
      },
    },
  )
  expect(await countDelayedMessages(cluster, asked('CountDelayedMessages'))).toMatchObject({
    topics: [{ topic: 't', messages: 3, bytes: 25, nextDueMs: 4 }],
    truncated: true,
  })
})

test('a purge adds up the groups that have the topic, and fails while one of them is down', async () => {
  const request = asked<Parameters<typeof purgeTopic>[1]>('PurgeTopic', { name: 't' })
  const purged = { PurgeTopic: { messages: 2, delayedMessages: 1 } }
  expect(await purgeTopic(world(purged, purged).cluster, request)).toMatchObject({
    messages: 4,
    delayedMessages: 2,
  })
  const counted = { PurgeTopic: { messages: 2, heldMessages: 1, unconsumedMessages: 3 } }
  expect(await purgeTopic(world(counted, counted).cluster, request)).toMatchObject({
    heldMessages: 2,
    unconsumedMessages: 6,
  })
  expect(await purgeTopic(world(counted, purged).cluster, request)).not.toHaveProperty('unconsumedMessages')
  const absent = world(purged, { PurgeTopic: 'TOPIC_NOT_FOUND' })
  expect(await purgeTopic(absent.cluster, request)).toMatchObject({ messages: 2 })
  await expect(purgeTopic(world(purged, {}).cluster, request)).rejects.toMatchObject({ code: 'INCOMPLETE' })
})

test('each group has its own compaction plan, and a step goes to exactly one group', async () => {
  const script = { PlanCompaction: { plans: [{ target: 8 }] }, Compact: { floor: 4 } }
  const { cluster, calls } = world(script, script)
  const { plans } = await planCompaction(cluster, asked('PlanCompaction'))
  expect(plans.map(({ brokerGroup }) => brokerGroup)).toEqual(['a', 'b'])
  await expect(compact(cluster, asked('Compact', { target: 8 }))).rejects.toMatchObject({
    code: 'BAD_REQUEST',
  })
  await compact(cluster, asked('Compact', { target: 8, brokerGroups: ['b'] }))
  expect(calls.slice(2)).toMatchObject([{ to: 'b Compact', request: { target: 8 } }])
})

test('the preview of a topic adds up its effects in the broker groups', async () => {
  const effect = (size: number): object => ({
    owner: 'topic',
    topic: 't',
    overrunBytes: size,
    releasedMessages: size,
  })
  const { cluster } = world({ Preview: { keeping: [effect(1)] } }, { Preview: { keeping: [effect(2)] } })
  const request = asked('PreviewSettings', { topic: { name: 't', keepUnconsumed: true } })
  expect((await previewSettings(cluster, request)).keeping).toMatchObject([effect(3)])
})

test('a change of settings that would delete data in one group is made in none until it is confirmed', async () => {
  const unread = (messages: number): object => ({ unread: [{ topic: 't', consumerGroup: 'g', messages }] })
  const { cluster, calls } = world(
    { Preview: unread(1), Change: {} },
    { Preview: { deletedBytes: 9, ...unread(2) }, Change: {} },
  )
  const changes = [{ scope: 'group', key: 'retention.hours', value: 1 }]
  const changed = (): string[] => calls.map(({ to }) => to).filter((to) => to.endsWith('Change'))
  expect(await previewSettings(cluster, asked('PreviewSettings', { changes }))).toMatchObject({
    deletedBytes: 9,
    ...unread(3),
  })
  await expect(changeSettings(cluster, asked('ChangeSettings', { changes }))).rejects.toThrow(
    'would delete 9 bytes',
  )
  expect(changed()).toEqual([])
  await changeSettings(cluster, asked('ChangeSettings', { changes, acceptDataLoss: true }))
  expect(changed()).toEqual(['a Change', 'b Change'])
})

test('a setting that differs between groups is listed for each of them', async () => {
  const same = { scope: 'group', key: 'groups.autoCreate', value: 1, source: 'default' }
  const hours = { scope: 'group', key: 'retention.hours', source: 'set' }
  const { cluster } = world(
    { List: { settings: [same, { ...hours, value: 1 }] } },
    { List: { settings: [same, { ...hours, value: 2 }] } },
  )
  expect(await listSettings(cluster, asked('ListSettings'))).toMatchObject({
    settings: [same, { value: 1, brokerGroup: 'a' }, { value: 2, brokerGroup: 'b' }],
    coverage: { warnings: ['retention.hours differs between broker groups a, b'] },
  })
})

test.each(['CreateTopic', 'UpdateTopic'] as const)(
  '%s of a destination elects a home group before any client has',
  async (method) => {
    const { cluster, calls } = world({ ...NO_TOPIC, [method]: {} }, { ...NO_TOPIC, [method]: {} })
    const callsAtElection: number[] = []
    const homeGroup = { at: async () => 'a', find: async () => callsAtElection.push(calls.length) }
    const { merge } = Object(adminService({ homeGroup, config: {} } as never).methods[method])
    await merge(cluster, asked(method, { name: 'q', destination: 1 }))
    await merge(cluster, asked(method, { name: 'plain' }))
    expect(callsAtElection).toEqual([0])
  },
)

test('the dry run of a purge that misses a group does not report a change', async () => {
  const request = asked<Parameters<typeof purgeTopic>[1]>('PurgeTopic', { name: 't', dryRun: true })
  await expect(purgeTopic(world({ PurgeTopic: { messages: 2 } }, {}).cluster, request)).rejects.toMatchObject(
    {
      code: 'INCOMPLETE',
      outcome: 'none',
      message: expect.stringMatching(/^the messages cannot be counted in broker group b/),
    },
  )
})

test('a subscription is created without a broker group that is down, but not deleted without it', async () => {
  const names = { group: 'g', topic: 't' }
  const up = { CreateSubscription: { subscription: names, created: true }, DeleteSubscription: {} }
  const create = (a: Script, b: Script) =>
    createSubscription(world(a, b).cluster, asked('CreateSubscription', names))
  expect(await create({ ...up, learners: ['b'] }, {})).toMatchObject({
    created: true,
    coverage: { missing: [], warnings: [expect.stringMatching(/broker group b .* copies the subscription/)] },
  })
  expect((await create({ ...up, learners: [] }, {})).coverage?.warnings).toEqual([
    expect.stringMatching(/broker group b .* run "cluster sync"/),
  ])
  const incomplete = { code: 'INCOMPLETE' }
  await expect(create(up, { CreateSubscription: 'LIMIT_REACHED' })).rejects.toMatchObject(incomplete)
  await expect(create({ CreateSubscription: 'TOPIC_NOT_FOUND' }, {})).rejects.toMatchObject(incomplete)
  await expect(deleteSubscription(world(up, {}).cluster, asked('Subscription', names))).rejects.toMatchObject(
    incomplete,
  )
})

test.each([createSubscription, updateSubscription])(
  'a broker group that has hung during a command is not awaited again (%#)',
  async (command) => {
    const names = { group: 'g', topic: 't' }
    const answer = { subscription: names }
    const { cluster } = world({ CreateSubscription: answer, UpdateSubscription: answer }, {})
    const sources = []
    const exchangeSubscriptions = async (_group, { from }) => (sources.push(from.join()), ['b'])
    const recording = { ...cluster, exchangeSubscriptions, within: () => recording }
    await command(recording, asked('CreateSubscription', names))
    expect(sources).toEqual(['a,b', 'a,b', 'a'])
  },
)

test('the consumer group of a new subscription also reaches a broker group without the topic', async () => {
  const { cluster, calls } = world(
    { CreateSubscription: { createdGroup: true, fifo: true } },
    { CreateSubscription: 'TOPIC_NOT_FOUND', CreateGroup: {} },
  )
  await createSubscription(cluster, asked('CreateSubscription', { group: 'g', topic: 't' }))
  expect(calls.at(-1)).toMatchObject({ to: 'b CreateGroup', request: { name: 'g', fifo: true } })
})

test('a page of subscriptions merges the copies, and continues after its last row', async () => {
  const page = (...groups: string[]): Script => ({
    ListSubscriptions: { subscriptions: groups.map((group) => ({ group, topic: 't', backlog: 2 })) },
  })
  const { cluster } = world(page('x', 'z'), page('x', 'y'))
  expect(await listSubscriptions(cluster, asked('ListSubscriptions', { limit: 2 }))).toMatchObject({
    subscriptions: [
      { group: 'x', backlog: 4 },
      { group: 'y', backlog: 2 },
    ],
    next: `0.${Buffer.from('y t').toString('base64url')}`,
  })
})

test.each([
  [{ timeMs: 5 }, { timeMs: 5, differs: false }],
  [
    { timeMs: 9, bytes: 100 },
    { timeMs: 5, bytes: 100, differs: true },
  ],
])('a log retention of 5 ms without a size limit and one of %o merge to %o', async (other, merged) => {
  const holding = (logRetention: object): Script => ({
    ListTopics: { topics: [{ name: 't', logRetention }] },
  })
  const { topics } = await listTopics(
    world(holding({ timeMs: 5 }), holding(other)).cluster,
    asked('ListTopics'),
  )
  expect(topics.map(({ logRetention }) => logRetention)).toEqual([merged])
})
