import { expect, test } from 'vitest'
import { onSome, onTopic } from '../../../../src/auth/permission.ts'
import { millis } from '../../../../src/base/brand.ts'
import { BrokerError } from '../../../../src/base/errors.ts'
import { parseToken } from '../../../../src/broker/classic/message-token.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'
import {
  encodeCommand,
  encodeTransactionId,
  PERMISSION_READ_WRITE,
  MESSAGE_TYPE_PRIORITY,
  TOPIC_TYPE_MIXED,
} from '../../../../src/broker/machine/index.ts'
import { messageIdOf } from '../../../../src/broker/queue/stored-field.ts'
import type { GroupClients } from '../../../../src/cluster/fan-out/group-client.ts'
import type { Command, EntryCall, Reply, Request } from '../../../../src/frontends/classic/api.ts'
import { commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import { encodeRecord } from '../../../../src/frontends/classic/message/record.ts'
import { producerHandlers } from '../../../../src/frontends/classic/producer/handlers.ts'
import type { ProducerOptions } from '../../../../src/frontends/classic/producer/options.ts'
import { classicCheckRelay } from '../../../../src/frontends/classic/producer/transactions.ts'
import type { ClientQuery } from '../../../../src/frontends/classic/session/classic-clients.ts'
import { addressBytes } from '../../../../src/messaging/classic/message/address.ts'
import type { Calls } from '../../../../src/routing/calls/calls.ts'
import type { CreateTopicRequest } from '../../../../src/rpc/generated/admin-types.ts'
import { World } from '../../../auth/support/world.ts'
import { knownGroup } from '../../../broker/machine/support/cluster.ts'
import { callerOf, type ClassicPair, classicPair } from '../../../support/simulated/classic-member.ts'
import { SimBroker } from '../../../support/simulated/sim-broker.ts'
import { leaderCalls } from '../../../support/simulated/test-calls.ts'
import {
  batchBody,
  decodeRecord,
  parseProperties,
  type Properties,
  propertiesText,
} from '../message/classic-messages.ts'

const signal = new AbortController().signal

/** One broker group on a simulated broker. `links` connects the groups of a test. */
class Group {
  readonly pushed: Command[] = []
  readonly queries: ClientQuery[] = []
  /** Who makes the calls. */
  user: string | undefined
  readonly #world = new World()
  readonly clientIds = new Set<string>()
  cluster: GroupClients | undefined
  readonly sim: SimBroker
  readonly options: ProducerOptions
  readonly #pair: ClassicPair

  constructor(sim: SimBroker, brokerName: string, links: Map<string, Calls>, autoCreateTopics: boolean) {
    this.sim = sim
    this.options = {
      broker: sim.broker,
      clients: {
        noteSend: () => undefined,
        send: async (query, request) => {
          this.queries.push(query)
          return this.pushed.push(commandOf(request)) > 0
        },
        request: async (query, request) => {
          const { clientId = '' } = query
          this.queries.push(query)
          if (!this.clientIds.has(clientId)) throw new BrokerError('CLIENT_NOT_FOUND', clientId)
          this.pushed.push(commandOf(request))
          return commandOf({ code: 0 })
        },
      },
      quotas: { isAnySet: false, admit: () => undefined },
      links: {
        directory: { groups: links } as unknown as ProducerOptions['links']['directory'],
        isAvailable: () => true,
        calls: leaderCalls(links, brokerName),
      },
      clock: { wall: () => 1000 },
      cluster: 'east',
      brokerName,
      storeAddress: () => addressBytes('192.0.2.1', 10_911),
      delayLevelsMs: [1000, 5000],
      checkAfterMs: 6000,
    }
    this.#pair = classicPair(sim, {
      access: this.#world.control,
      context: { brokerName, checkAfterMs: 6000 },
      delayLevelsMs: this.options.delayLevelsMs,
      groupClients: () => this.cluster,
      autoCreatesTopics: () => autoCreateTopics,
    })
    this.#pair.handlers.add(producerHandlers(this.options))
  }

  static async start(name = 'a', links = new Map<string, Calls>(), autoCreate = true): Promise<Group> {
    return new Group(await SimBroker.start({}), name, links, autoCreate)
  }

  async handle(request: Request, isConfined = false): Promise<Reply> {
    const { handlers, follower } = this.#pair
    const user = isConfined ? 'confined' : this.user
    if (user !== undefined) this.#world.put(user, [isConfined ? 'Pub,Sub *' : 'Pub,Sub,Create *'])
    const caller = user === undefined ? undefined : callerOf(this.#world.control, user, request)
    const entry = handlers.entry.get(request.code)
    if (entry === undefined) return follower.ask(request, { caller })
    const call = { peer: { host: '10.1.2.3', port: 40_000 }, principal: caller?.principal }
    return entry.handle(call as EntryCall, commandOf(request))
  }

  async ask(request: Request, isConfined = false): Promise<Command> {
    return commandOf(await this.sim.finish(this.handle(request, isConfined)))
  }

  /** The ids of the messages in a queue. */
  async ids(topic = 'orders', queueId = 2): Promise<(string | undefined)[]> {
    const pull = { group: 'reader', isDetached: true, topic, queueId, offset: 0, messagesMax: 32 }
    const pulling = this.sim.broker.classic.pull({ ...pull, filter: ALL_MESSAGES, pollUntilMono: 0, signal })
    return (await this.sim.finish(pulling)).messages.map(({ stored }) => messageIdOf(stored))
  }
}

function send(properties: Properties, fields: Request['fields'] = {}, code = 310): Request {
  const header = { a: 'shop', b: 'orders', c: 'TBW102', d: 4, e: 2, f: 0, g: 5, h: 0 }
  return { code, fields: { ...header, i: propertiesText(properties), ...fields }, body: Buffer.from('body') }
}

function tokenOf({ fields }: Command): bigint {
  return BigInt(`0x${fields['msgId']?.slice(16)}`)
}

test('pipelined sends create their topic once, keep their order, and store a repeated UNIQ_KEY twice', async () => {
  const group = await Group.start()
  const sends = ['A', 'B', 'A'].map((UNIQ_KEY) => group.handle(send({ UNIQ_KEY })))
  const replies = await group.sim.finish(Promise.all(sends))
  expect(replies.map(({ fields }) => fields?.['queueOffset'])).toEqual(['0', '1', '2'])
  expect(await group.ids()).toEqual(['A', 'B', 'A'])
  const topic = group.sim.broker.machine.topic('orders')
  expect([topic?.messageType, topic?.queues.length]).toEqual([TOPIC_TYPE_MIXED, 4])
})

test.each([1_500, 9_000])(
  'a batch of %i messages gets consecutive offsets and an id for each',
  async (count) => {
    const group = await Group.start()
    await group.sim.run(3_000)
    await group.ask(send({ UNIQ_KEY: 'first' }))
    const body = batchBody(
      Array.from({ length: count }, () => ({ flag: 0, body: Buffer.alloc(40), properties: {} })),
    )
    const { fields } = await group.ask({ ...send({}, { m: true }, 320), body })
    const ids = fields['msgId']?.split(',') ?? []
    expect([fields['queueOffset'], ids.length]).toEqual(['1', count])
    expect(parseToken(BigInt(`0x${ids.at(-1)?.slice(16)}`))).toMatchObject({ offsetLow: count })
    expect((await group.ask(send({}))).fields['queueOffset']).toBe(String(count + 1))
  },
)

test('an illegal message at the end of a large batch refuses all of it', async () => {
  const group = await Group.start()
  await group.sim.run(3_000)
  const item = { flag: 0, body: Buffer.alloc(500), properties: {} }
  const body = batchBody([
    ...Array.from({ length: 2_000 }, () => item),
    { ...item, properties: { DELAY: '1' } },
  ])
  expect((await group.ask({ ...send({}, { m: true }, 320), body })).code).toBe(13)
  expect(await group.ids()).toEqual([])
})

/** Joins `group` to a group `b` that answers `DescribeTopic` with `described`. Returns the creations asked for. */
function joinTo(group: Group, described: object | BrokerError): object[] {
  const creations: object[] = []
  const absent = new BrokerError('TOPIC_NOT_FOUND', 'no such topic')
  const client = (name: string): object => ({
    admin: async (method: string, request: CreateTopicRequest) => {
      if (method === 'DescribeTopic') {
        const answer = name === 'a' ? absent : described
        if (answer instanceof BrokerError) throw answer
        return { groups: [], ...answer }
      }
      creations.push({ group: name, placement: request.placement })
      if (name === 'a')
        await group.sim.admin.createTopic(request.name, request.messageType, request.queueCount)
      return { serving: [], unreachable: [] }
    },
  })
  const directory = { groups: new Map(['a', 'b'].map((name) => [name, knownGroup(name)])), version: 1 }
  group.cluster = { ownGroup: 'a', directory, on: client, asMember: client } as unknown as GroupClients
  return creations
}

test('in a cluster, a new topic is created in every group with one placement', async () => {
  const group = await Group.start()
  const creations = joinTo(group, new BrokerError('TOPIC_NOT_FOUND', 'no such topic'))
  expect((await group.ask(send({}))).code).toBe(0)
  const placement = { epoch: 1, brokerGroups: ['a', 'b'] }
  expect(creations).toMatchObject(['a', 'b'].map((name) => ({ group: name, placement })))
})

test('in a cluster, a MIXED topic of another group keeps its placement', async () => {
  const group = await Group.start()
  const placement = { epoch: 3, brokerGroups: ['b'], nextBrokerGroups: [] }
  const summary = { messageType: TOPIC_TYPE_MIXED, permission: PERMISSION_READ_WRITE, retentionMs: 0 }
  const creations = joinTo(group, { summary, placement })
  expect((await group.ask(send({}))).code).toBe(0)
  expect(creations).toEqual([{ group: 'a', placement }])
})

test.each([
  ['exists in broker group b with the type FIFO', { summary: { messageType: 2 } }],
  ['is static', { summary: { messageType: TOPIC_TYPE_MIXED, isStatic: true } }],
  ['may already exist', new BrokerError('NO_LEADER', 'the group is down')],
])('in a cluster, a send creates no topic that %s', async (text, described) => {
  const group = await Group.start()
  const creations = joinTo(group, described)
  const refusal = { code: 'TOPIC_NOT_FOUND', outcome: 'none', message: expect.stringContaining(text) }
  await expect(group.ask(send({}))).rejects.toMatchObject(refusal)
  expect(creations).toEqual([])
})

test('only the trace topic is created without auto-creation, and none for a confined caller', async () => {
  const group = await Group.start('a', new Map(), false)
  await expect(group.ask(send({}))).rejects.toMatchObject({ code: 'TOPIC_NOT_FOUND' })
  expect((await group.ask(send({}, { b: 'RMQ_SYS_TRACE_TOPIC', e: 0 }))).code).toBe(0)
  expect((await group.ask(send({}, { b: 'SCHEDULE_TOPIC_XXXX' }))).code).toBe(13)
  await expect((await Group.start()).ask(send({}), true)).rejects.toMatchObject({ code: 'TOPIC_NOT_FOUND' })
})

test('a batch and a send with long field names go to the chosen queue', async () => {
  const group = await Group.start()
  const items = ['A', 'B'].map((UNIQ_KEY) => ({ flag: 0, body: Buffer.from('x'), properties: { UNIQ_KEY } }))
  const batch = await group.ask({ ...send({}, {}, 320), body: batchBody(items) })
  expect(batch.fields['msgId']).toMatch(/^C000020100002A9F[0-9A-F]{16},C000020100002A9F[0-9A-F]{16}$/)
  const fields = { producerGroup: 'go', topic: 'orders', queueId: 2, properties: 'UNIQ_KEY\u0001C' }
  await group.ask({ code: 10, fields, body: Buffer.from('x') })
  expect(await group.ids()).toEqual(['A', 'B', 'C'])
})

function batchOf(own: readonly Properties[], shared: Properties = {}): Request {
  const items = own.map((properties) => ({ flag: 0, body: Buffer.from('x'), properties }))
  return { ...send(shared, {}, 320), body: batchBody(items) }
}

function priority(value: number): Properties {
  return { _SYS_MSG_PRIORITY_: String(value) }
}

test('a priority chooses the queue of a PRIORITY topic, and of no other', async () => {
  const group = await Group.start()
  await group.sim.run(3_000)
  await group.sim.finish(group.sim.admin.createTopic('orders', MESSAGE_TYPE_PRIORITY, 4))
  for (const [request, queueId] of [
    [send(priority(0)), '0'],
    [send(priority(9)), '3'],
    [send({}), '2'],
    [send({ ...priority(1), DELAY: '1' }), '1'],
    [batchOf([priority(3), priority(9)]), '3'],
    [batchOf([priority(0), priority(1)]), '2'],
    [batchOf([{}], priority(0.5)), '2'],
    [send({ ...priority(0.5), DELAY: '1' }), '2'],
    [send(priority(-1)), '0'],
    [send(priority(0), { b: 'mixed' }), '2'],
  ] as const) {
    expect((await group.ask(request)).fields['queueId']).toBe(queueId)
  }
})

test('a batch is refused with a start time, or with an instruction on the batch itself', async () => {
  const group = await Group.start()
  const start = { __STARTDELIVERTIME: String(Math.ceil(group.sim.broker.now()) + 60_000) }
  const refusal = (text: string) => ({ code: 13, remark: expect.stringContaining(text) })
  expect(await group.ask(batchOf([{ UNIQ_KEY: 'A', ...start }]))).toMatchObject(refusal('contain delayed'))
  const others = [{ DELAY: '1' }, { TRAN_MSG: 'true' }, { MESSAGE_TTL_MS: '9' }, { __SHARDINGKEY: 'k' }]
  for (const properties of [start, ...others])
    expect(await group.ask(batchOf([{ UNIQ_KEY: 'B' }], properties))).toMatchObject(refusal('a batch itself'))
  await group.ask(batchOf([{ UNIQ_KEY: 'C', __STARTDELIVERTIME: '1' }], { DELAY: '0' }))
  expect(await group.ids()).toEqual(['C'])
})

test('a send that creates no topic because of its createTopicKey says so', async () => {
  await expect((await Group.start()).ask(send({}, { c: 'template' }))).rejects.toThrow('createTopicKey')
})

test('a delayed message arrives in its queue when it is due, unless it was recalled', async () => {
  const group = await Group.start()
  await group.ask(send({ UNIQ_KEY: 'A', DELAY: '2' }))
  const { recallHandle = '' } = (await group.ask(send({ UNIQ_KEY: 'B', TIMER_DELAY_SEC: '5' }))).fields
  expect(Buffer.from(recallHandle, 'base64url').toString()).toMatch(/^v1 orders a \d+ \S+$/)
  expect((await group.ask({ code: 370, fields: { topic: 'orders', recallHandle } })).fields).toEqual({
    msgId: 'B',
  })
  expect(await group.ids()).toEqual([])
  await group.sim.run(6000, 100)
  expect(await group.ids()).toEqual(['A'])
})

test('a transaction is checked with, and ended by, its own producer group only', async () => {
  const group = await Group.start()
  const half = (UNIQ_KEY: string): Request => send({ UNIQ_KEY, TRAN_MSG: 'true', PGROUP: 'shop' }, { f: 4 })
  const [kept, dropped] = [tokenOf(await group.ask(half('A'))), tokenOf(await group.ask(half('B')))]
  const end = (commitLogOffset: bigint, commitOrRollback: number, producerGroup = 'shop'): Promise<Command> =>
    group.ask({ code: 37, fields: { producerGroup, commitLogOffset, commitOrRollback } })
  await expect(end(kept, 8, 'other')).rejects.toMatchObject({ code: 'INVALID_TRANSACTION_ID' })

  const { classic, machine } = group.sim.broker
  const [parsed, topic, found] = [
    parseToken(kept),
    machine.topic('orders'),
    await group.sim.finish(classic.message(kept)),
  ]
  if (parsed?.kind !== 'position' || topic === undefined || found === undefined)
    throw new Error('no half message')
  const id = encodeTransactionId({ topicId: topic.id, transaction: parsed.position })
  const relay = classicCheckRelay(group.options, { check: async () => false })
  expect(await relay.check('orders', id, found.stored)).toBe(true)
  expect(group.pushed).toMatchObject([{ code: 39, fields: { commitLogOffset: String(kept), msgId: 'A' } }])
  expect(group.pushed.map(({ body }) => decodeRecord(body).properties['PGROUP'])).toEqual(['shop'])

  expect(group.queries).toEqual([{ producerGroup: 'shop', permission: onTopic('orders', 'Pub') }])

  await end(kept, 0)
  await end(dropped, 12)
  expect(await group.ids()).toEqual([])
  await end(kept, 8)
  expect(await group.ids()).toEqual(['A'])
})

test('a recall handle from a lost part of the log does not recall the message that reuses its timer id', async () => {
  const [lost, group] = [await Group.start(), await Group.start()]
  const { recallHandle } = (await lost.ask(send({ UNIQ_KEY: 'A', TIMER_DELAY_SEC: '5' }))).fields
  await group.ask(send({ UNIQ_KEY: 'B', TIMER_DELAY_SEC: '5' }))
  await expect(group.ask({ code: 370, fields: { topic: 'orders', recallHandle } })).rejects.toThrow(
    'no message has',
  )
  await group.sim.run(6000, 100)
  expect(await group.ids()).toEqual(['B'])
})

/** A member that joined after a restore or failover knows the fork only from the log. */
async function laterMember(): Promise<SimBroker> {
  const sim = await SimBroker.start()
  const fork = { index: 1, time: millis(0), timeWithLeader: 0, branchTime: millis(0), otherSiteUntil: 0 }
  await sim.finish(sim.broker.log.propose(encodeCommand({ type: 'setForks', forks: [fork] })))
  return sim
}

test.each([
  [8, 'founder'],
  [12, 'founder'],
  [12, 'later member'],
])(
  'outcome %i of a lost transaction does not end the one that reuses its position at a %s',
  async (outcome, member) => {
    const start = member === 'founder' ? () => SimBroker.start({ foundedAt: 1 }) : laterMember
    const [lost, group] = [
      new Group(await start(), 'a', new Map(), true),
      new Group(await start(), 'a', new Map(), true),
    ]
    const half = (UNIQ_KEY: string): Request => send({ UNIQ_KEY, TRAN_MSG: 'true', PGROUP: 'shop' }, { f: 4 })
    const [stale, fresh] = [await lost.ask(half('A')), await group.ask(half('B'))]
    const end = (sent: Command, commitOrRollback: number): Promise<Command> =>
      group.ask({
        code: 37,
        fields: { ...sent.fields, producerGroup: 'shop', commitLogOffset: tokenOf(sent), commitOrRollback },
      })
    await expect(end(stale, outcome)).rejects.toThrow('a message with another id')
    await end(fresh, 8)
    expect(await group.ids()).toEqual(['B'])
  },
)

test('a send to a retry topic is retried, or is a dead letter above its maximum', async () => {
  const group = await Group.start()
  const retry = (UNIQ_KEY: string, j: number): Request =>
    send({ UNIQ_KEY, RETRY_TOPIC: 'orders', DELAY: '1' }, { b: '%RETRY%billing', e: 0, j, l: 2 })
  await group.ask(retry('A', 2))
  await group.ask(retry('B', 3))
  await group.sim.run(2000, 100)
  expect([await group.ids('%RETRY%billing', 0), await group.ids('%DLQ%billing', 0)]).toEqual([['A'], ['B']])
})

test('a reply reaches a requester that is connected to another broker group', async () => {
  const links = new Map<string, Calls>()
  const [a, b] = [await Group.start('a', links), await Group.start('b', links)]
  const reply = send({ REPLY_TO_CLIENT: 'client@1' }, { b: 'east_REPLY_TOPIC', e: 0 }, 325)
  expect(await a.ask(reply)).toMatchObject({ code: 1, remark: 'the requester client@1 is not connected' })
  b.clientIds.add('client@1')
  expect((await a.ask(reply)).code).toBe(0)
  const fields = { topic: 'east_REPLY_TOPIC', bornHost: '10.1.2.3:40000', storeHost: '192.0.2.1:10911' }
  expect(b.pushed).toMatchObject([{ code: 326, fields, body: Buffer.from('body') }])
  expect(parseProperties(b.pushed[0]?.fields['properties'] ?? '')).toMatchObject({
    REPLY_TO_CLIENT: 'client@1',
    PUSH_REPLY_TIME: '1000',
  })
})

test('a request carries its user in the return address, and the reply is for that user alone', async () => {
  const group = await Group.start()
  await group.sim.run(2_000)
  group.user = 'ann'
  await group.ask(send({ REPLY_TO_CLIENT: 'client@1/a', NOTE: 'REPLY_TO_CLIENT' }))
  group.user = 'relay'
  await group.ask(send({ REPLY_TO_CLIENT: 'user:ann/client@1/a' }))
  const pull = { group: 'reader', isDetached: true, topic: 'orders', queueId: 2, offset: 0, messagesMax: 2 }
  const { messages } = await group.sim.finish(
    group.sim.broker.classic.pull({ ...pull, filter: ALL_MESSAGES, pollUntilMono: 0, signal }),
  )
  const place = {
    topic: 'orders',
    queueId: 2,
    queueOffset: 0,
    commitLogOffset: 0n,
    cluster: 'east',
    storeAddress: group.options.storeAddress(),
  }
  const addresses = messages.map(
    ({ stored }) => decodeRecord(encodeRecord({ ...place, stored })).properties['REPLY_TO_CLIENT'],
  )
  expect(addresses).toEqual(['user:ann/client@1/a', 'user:ann/client@1/a'])

  await group.ask(send({ REPLY_TO_CLIENT: 'user:ann/client@1/a' }, { b: 'east_REPLY_TOPIC' }, 325))
  expect(group.queries).toEqual([{ user: 'ann', clientId: 'client@1/a', permission: onSome('Topic', 'Pub') }])
})

test('Pub on an ordinary topic does not allow a reply', async () => {
  const group = await Group.start()
  group.clientIds.add('client@1')
  expect((await group.ask(send({ REPLY_TO_CLIENT: 'client@1' }, {}, 325))).code).toBe(13)
})

test('a confined send to a retry topic does not create its group', async () => {
  const group = await Group.start()
  const retry = send({ RETRY_TOPIC: 'orders' }, { b: '%RETRY%billing', e: 0 })
  await expect(group.ask(retry, true)).rejects.toMatchObject({ code: 'GROUP_NOT_FOUND' })
})

test.each([{ DELAY: '1' }, { TRAN_MSG: 'true', PGROUP: 'shop' }])(
  'a small batch with a message of %o is refused whole',
  async (properties) => {
    const group = await Group.start()
    await group.sim.run(3_000)
    const item = { flag: 0, body: Buffer.from('body'), properties: {} }
    const body = batchBody([item, { ...item, properties }])
    const { remark } = await group.ask({ ...send({}, { m: true }, 320), body })
    expect(remark).toContain('a batch cannot contain delayed or transactional messages')
    expect((await group.ask(send({}))).fields['queueOffset']).toBe('0')
  },
)

test('a refusal for another cause does not blame createTopicKey', async () => {
  const refused = (await Group.start()).ask(send({}, { b: '%DLQ%missing' }))
  await expect(refused).rejects.toMatchObject({
    code: 'TOPIC_NOT_FOUND',
    message: expect.not.stringContaining('createTopicKey'),
  })
})
