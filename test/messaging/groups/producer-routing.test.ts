/** A producer's calls at the proxy of group `a`, in a cluster of three groups whose leaders are fakes. */
import { describe, expect, test } from 'vitest'
import { type LogPosition, millis } from '../../../src/base/brand.ts'
import type { Placement } from '../../../src/base/cluster/broker-groups.ts'
import { ownerOf } from '../../../src/base/cluster/placement.ts'
import { BrokerError, type ErrorCode, type Outcome } from '../../../src/base/errors.ts'
import { encodeTransactionId } from '../../../src/broker/machine/index.ts'
import {
  endTransactionRequests,
  recallRequests,
  routeRequests,
  routeResponses,
} from '../../../src/frontends/grpc/codecs.ts'
import { OPERATIONS } from '../../../src/messaging/operations.ts'
import { unchanged } from '../../../src/messaging/path/operation-call.ts'
import { Code, MessageType, TransactionResolution } from '../../../src/rpc/generated/apache-enums.ts'
import type { SendMessageResponse } from '../../../src/rpc/generated/apache-service.ts'
import { RoutesWorld, topicOf } from '../../routing/groups/routes-world.ts'
import { grpcMember } from '../../support/simulated/grpc-member.ts'
import {
  callContext,
  draftMessage,
  FakeCluster,
  sendBytes,
  systemOf,
  TOPIC,
  v2,
  world,
} from '../../frontends/grpc/support/facade-world.ts'

const NAMES = ['a', 'b', 'c']
const EVERYWHERE: Placement = { epoch: 1, groups: NAMES, next: undefined }
const IDS = Array.from({ length: 30 }, (_, i) => `id-${i}`)
const responses = v2<SendMessageResponse>('SendMessageResponse')

type Message = ReturnType<typeof draftMessage>

function plain(messageId: string): Message {
  return draftMessage({ systemProperties: systemOf({ messageId }) })
}

function fifo(messageGroup: string, messageId = 'id'): Message {
  return draftMessage({
    systemProperties: systemOf({ messageId, messageGroup, messageType: MessageType.FIFO }),
  })
}

function lite(liteTopic: string): Message {
  return draftMessage({ systemProperties: systemOf({ liteTopic, messageType: MessageType.LITE }) })
}

function keyOf(group: string): string {
  return IDS.find((key) => ownerOf(key, NAMES) === group) ?? ''
}

function setUp(placement?: Placement, autoCreate = false) {
  const net = new RoutesWorld(NAMES)
  /** The group of each attempt that reached a leader. */
  const attempts: string[] = []
  const open = (name: string) => {
    const create = async (topic: string): Promise<void> => {
      net.group(name).topics.set(topic, topicOf(1))
      leader.view.topicsByName.set(topic, { ...TOPIC, name: topic })
    }
    const leader = world({ brokerName: name, clock: net.clock, createTopic: autoCreate ? create : null })
    leader.view.brokerGroups = { ...net.directory, own: net.directory.groups.get(name) }
    const cluster = new FakeCluster('elsewhere')
    const serving = grpcMember({ context: leader.context }).messaging.leader
    cluster.onCall = (head, request, signal) => {
      if (head.method !== 'clientSeen') attempts.push(name)
      const operation = OPERATIONS.find((one) => one.name === head.method)
      return serving
        .serve(operation, request, head, { group: 'a', requestBytes: 0, signal }, unchanged)
        .catch(unchanged)
    }
    net.group(name).topics.set('orders', topicOf(2, placement))
    return { ...leader, cluster }
  }
  const leaders = new Map(NAMES.map((name) => [name, open(name)]))
  const leader = (name: string): ReturnType<typeof open> => leaders.get(name) ?? expect.unreachable(name)
  net.leaderOf = (name) => leader(name).cluster
  const { cluster, context } = leader('a')
  const calls = {
    serve: cluster.serve,
    forward: (call, batch, options) => leader(options.group).cluster.forward(call, batch, options),
  }
  const { messaging, proxy } = grpcMember({ leadership: cluster, calls, context, groups: net.group('a') })
  const start = (name: string, request: Uint8Array): Promise<Uint8Array> => {
    const method = proxy.methods.find(({ path }) => path.endsWith(`/${name}`))
    if (method?.type !== 'unary') return expect.unreachable(name)
    return Promise.resolve(method.handle(callContext(net.clock.mono() + 3_000), Buffer.from(request)))
  }
  const call = (name: string, request: Uint8Array) => net.finish(start(name, request))
  const send = async (...messages: Message[]) => {
    attempts.length = 0
    const { status, entries } = responses.decode(await call('SendMessage', sendBytes(...messages)))
    return { code: status?.code, text: status?.message, entries, attempts: [...attempts] }
  }
  const homeOf = async (id: string): Promise<string> => (await send(plain(id))).attempts.join()
  const failSends = (name: string, code: ErrorCode, outcome: Outcome = 'none'): void => {
    leader(name).operations.onSend = () =>
      Promise.reject(new BrokerError(code, `${name}: ${code}`, { outcome }))
  }
  const kill = (name: string): void => {
    net.group(name).health = 'down'
    leader(name).cluster.change('nobody')
  }
  return { net, messaging, leader, attempts, start, call, send, homeOf, failSends, kill }
}

describe('an unordered send', () => {
  test('spreads by message id, and a failed group moves only its own share', async () => {
    const { homeOf, kill } = setUp()
    const homes = async (): Promise<string[]> => {
      const found = []
      for (const id of IDS) found.push(await homeOf(id))
      return found
    }
    const before = await homes()
    expect(new Set(before)).toEqual(new Set(NAMES))
    kill('b')
    const after = await homes()
    expect(after).not.toContain('b')
    expect(after.map((home, i) => (before[i] === 'b' ? 'b' : home))).toEqual(before)
  })

  test('avoids draining and read-only groups, and keeps a batch whole', async () => {
    const { net, leader, send } = setUp()
    net.setState('a', 'draining')
    net.group('b').topics.set('orders', topicOf(2, undefined, 2))
    expect(await send(...IDS.map(plain))).toMatchObject({ code: Code.OK, attempts: ['c'] })
    expect(leader('c').operations.sends.map(({ count }) => count)).toEqual([IDS.length])
    expect(leader('c').cluster.calls[0]?.head).toMatchObject({ caller: { user: '', address: '10.0.0.9' } })
  })

  test.each([
    'DISK_FULL',
    'BUSY',
    'FORBIDDEN',
    'WRONG_BROKER_GROUP',
    'TOPIC_NOT_FOUND',
    'NOT_LEADER',
  ] as const)('goes to another group after %s', async (code) => {
    const { homeOf, failSends, send } = setUp()
    const home = await homeOf('id')
    failSends(home, code)
    const sent = await send(plain('id'))
    expect(sent.code).toBe(Code.OK)
    expect(sent.attempts.filter((group) => group !== home)).toHaveLength(1)
  })

  test('waits through a short election, and leaves a group that stays without a leader', async () => {
    const { net, homeOf, leader, send } = setUp()
    const home = await homeOf('id')
    const { cluster } = leader(home)
    cluster.change('nobody')
    net.clock.timer(600, () => cluster.change('elsewhere'))
    expect(await homeOf('id')).toBe(home)
    cluster.change('nobody')
    const sent = await send(plain('id'))
    expect(sent.code).toBe(Code.OK)
    expect(sent.attempts).not.toContain(home)
  })

  test.each(['WRONG_BROKER_GROUP', 'TOPIC_NOT_FOUND', 'DISK_FULL', 'BUSY', 'NOT_LEADER', 'death'] as const)(
    'stays unknown, and in its group, when %s follows an unconfirmed attempt',
    async (next) => {
      const { homeOf, leader, failSends, kill, send } = setUp()
      const home = await homeOf('id')
      leader(home).operations.onSend = () => {
        if (next === 'death') kill(home)
        else failSends(home, next)
        return Promise.reject(new BrokerError('NOT_LEADER', 'deposed', { outcome: 'unknown' }))
      }
      const sent = await send(plain('id'))
      expect(sent.code).toBe(Code.PROXY_TIMEOUT)
      expect(new Set(sent.attempts)).toEqual(new Set([home]))
    },
  )

  test('reports the refusal when every group refuses, and holds no admission afterwards', async () => {
    const { messaging, failSends, send } = setUp()
    for (const name of NAMES) failSends(name, 'WRONG_BROKER_GROUP')
    expect((await send(plain('id'))).code).toBe(Code.TOO_MANY_REQUESTS)
    expect(messaging.load.calls).toBe(0)
  })

  test('reports a topic that was deleted since its route was cached', async () => {
    const { net, failSends, send } = setUp()
    net.group('a').topics.clear()
    await send(plain('id'))
    for (const name of NAMES) {
      net.group(name).topics.clear()
      failSends(name, 'TOPIC_NOT_FOUND')
    }
    expect((await send(plain('id'))).code).toBe(Code.TOPIC_NOT_FOUND)
  })

  test('that is malformed keeps its code', async () => {
    const { send } = setUp()
    expect((await send()).code).toBe(Code.MESSAGE_CORRUPTED)
    expect((await send(draftMessage({ topic: { name: 'a b' } }))).code).toBe(Code.ILLEGAL_TOPIC)
    expect((await send(fifo(''))).code).toBe(Code.MESSAGE_PROPERTY_CONFLICT_WITH_TYPE)
  })
})

describe('an ordered send', () => {
  test.each([fifo, lite])(
    'goes to the owner of its key, and nowhere else while that is down',
    async (ordered) => {
      const { send, kill } = setUp(EVERYWHERE)
      for (const name of NAMES) expect((await send(ordered(keyOf(name)))).attempts).toEqual([name])
      kill('b')
      expect(await send(ordered(keyOf('b')))).toMatchObject({
        code: Code.INTERNAL_SERVER_ERROR,
        attempts: [],
      })
    },
  )

  test('takes the unordered messages of its batch along, and is refused with keys of two owners', async () => {
    const { send } = setUp(EVERYWHERE)
    expect((await send(plain('x'), fifo(keyOf('c')))).attempts).toEqual(['c'])
    const sent = await send(fifo(keyOf('b')), fifo(keyOf('c')))
    expect(sent).toMatchObject({ code: Code.BAD_REQUEST, attempts: [] })
    expect(sent.text).toContain('belong to b and c')
  })

  test('that is fenced follows its key to the new owner', async () => {
    const { net, send, failSends } = setUp({ epoch: 1, groups: ['b'], next: NAMES })
    failSends('b', 'WRONG_BROKER_GROUP')
    net.clock.timer(300, () => net.group('c').topics.set('orders', topicOf(2, { ...EVERYWHERE, epoch: 2 })))
    const sent = await send(fifo(keyOf('c')))
    expect([sent.code, ...new Set(sent.attempts)]).toEqual([Code.OK, 'b', 'c'])
  })

  test('that waits for its new owner is not overtaken by a later one', async () => {
    const { net, leader, start, failSends } = setUp({ epoch: 1, groups: ['b'], next: NAMES })
    const ids = ['earlier', 'later']
    const send = (id: string) => start('SendMessage', sendBytes(fifo(keyOf('c'), id)))
    failSends('b', 'WRONG_BROKER_GROUP')
    const moved = new Promise<void>((resolve) => net.clock.timer(300, resolve)).then(() =>
      net.group('c').topics.set('orders', topicOf(2, { ...EVERYWHERE, epoch: 2 })),
    )
    await net.finish(Promise.all([send('earlier'), moved.then(() => send('later'))]))
    const stored = leader('c').operations.sends.map(({ messages }) => Buffer.concat(messages))
    expect(stored.map((bytes) => ids.find((id) => bytes.includes(id)))).toEqual(ids)
  })

  test('without a placement goes to the first shard, unless an earlier group has never answered', async () => {
    const known = setUp()
    known.net.group('a').topics.clear()
    expect((await known.send(fifo(keyOf('c')))).attempts).toEqual(['b'])
    const blind = setUp()
    blind.net.group('a').topics.clear()
    blind.kill('b')
    expect(await blind.send(fifo('key'))).toMatchObject({ code: Code.INTERNAL_SERVER_ERROR, attempts: [] })
  })

  test('that was merged into an unconfirmed send is not sent again', async () => {
    const { net, leader, start, failSends } = setUp(EVERYWHERE)
    const { operations } = leader('b')
    const store = operations.onSend
    operations.onSend = (request) => {
      if (request.count === 1) return store(request)
      failSends('b', 'WRONG_BROKER_GROUP')
      return Promise.reject(new BrokerError('NOT_LEADER', 'deposed', { outcome: 'unknown' }))
    }
    const sends = ['1', '2', '3'].map((id) => start('SendMessage', sendBytes(fifo(keyOf('b'), id))))
    const codes = (await net.finish(Promise.all(sends))).map((reply) => responses.decode(reply).status?.code)
    expect(codes).toEqual([Code.OK, Code.PROXY_TIMEOUT, Code.PROXY_TIMEOUT])
    expect(operations.sends.map(({ count }) => count)).toEqual([1, 2, 2])
  })

  test('is not failed by a bad batch that was merged with it', async () => {
    const { net, start } = setUp(EVERYWHERE)
    const key = keyOf('b')
    const batches = [[fifo(key)], [fifo(key)], [fifo(key), lite(keyOf('c'))], [fifo(key)]]
    const replies = await net.finish(
      Promise.all(batches.map((batch) => start('SendMessage', sendBytes(...batch)))),
    )
    const codes = replies.map((reply) => responses.decode(reply).status?.code)
    expect(codes).toEqual([Code.OK, Code.OK, Code.BAD_REQUEST, Code.OK])
  })
})

test('a transaction id and a recall handle lead back to the group that issued them', async () => {
  const { net, leader, send, call, attempts } = setUp()
  for (const name of ['a', 'b']) net.group(name).topics.clear()
  const id = encodeTransactionId({ topicId: 7, transaction: 4096 as LogPosition })
  const timer = { id: 1, dueMs: millis(5) }
  leader('c').operations.onSend = async () => [
    { queueId: 0, offset: 0, repeated: false, transactionId: id, timer },
  ]
  const { transactionId = '', recallHandle = '' } = (await send(plain('id'))).entries[0] ?? {}
  const topic = { name: 'orders' }
  const outcomeOf = async (name: string, request: Uint8Array) => {
    attempts.length = 0
    // Every response has its status in field 1.
    const reply = await call(name, request)
    return [v2<SendMessageResponse>('EndTransactionResponse').decode(reply).status?.code, ...attempts]
  }
  const end = (text: string) =>
    outcomeOf(
      'EndTransaction',
      endTransactionRequests.encode({ topic, transactionId: text, resolution: TransactionResolution.COMMIT }),
    )
  const recall = (text: string) =>
    outcomeOf('RecallMessage', recallRequests.encode({ topic, recallHandle: text }))
  expect(await end(transactionId)).toEqual([Code.OK, 'c'])
  expect(await end(id)).toEqual([Code.OK, 'a'])
  expect(await end(`${id}.gone`)).toEqual([Code.INVALID_TRANSACTION_ID, 'a'])
  expect(await recall(recallHandle)).toEqual([Code.OK, 'c'])
  expect(await recall(recallHandle.replace('.c', '.b'))).toEqual([Code.INTERNAL_SERVER_ERROR, 'b'])
  expect(await recall(`${recallHandle}x`)).toEqual([Code.INTERNAL_SERVER_ERROR, 'a'])
})

describe('QueryRoute', () => {
  const endpoints = { scheme: 1, addresses: [{ host: '10.0.0.1', port: 8081 }] }
  const route = async ({ call }: ReturnType<typeof setUp>, name: string) =>
    routeResponses.decode(await call('QueryRoute', routeRequests.encode({ topic: { name }, endpoints })))

  test('lists all groups at the access point of the client, also when they are down or draining', async () => {
    const cluster = setUp()
    const before = await route(cluster, 'orders')
    expect(before.messageQueues.map(({ broker, id }) => `${broker?.name}${id}`).join()).toBe(
      'a0,a1,b0,b1,c0,c1',
    )
    for (const { broker } of before.messageQueues) expect(broker).toMatchObject({ id: 0, endpoints })
    cluster.kill('b')
    cluster.net.setState('c', 'draining')
    await cluster.net.pass(3_000)
    expect(await route(cluster, 'orders')).toEqual(before)
  })

  test('creates a topic in the active groups, and only after every group has denied it', async () => {
    const cluster = setUp(undefined, true)
    const groupsOf = async (name: string) =>
      (await route(cluster, name)).messageQueues.map(({ broker }) => broker?.name)
    cluster.net.group('c').topics.set('remote', topicOf(1))
    cluster.net.setState('b', 'draining')
    expect(await groupsOf('remote')).toEqual(['c'])
    expect(await groupsOf('new')).toEqual(['a', 'c'])
    cluster.kill('c')
    expect((await route(cluster, 'other')).status?.code).toBe(Code.INTERNAL_SERVER_ERROR)
    expect([...cluster.net.group('a').topics.keys()]).toEqual(['orders', 'new'])
  })

  test('creates a dead-letter topic in every group', async () => {
    const { messageQueues } = await route(setUp(undefined, true), '%DLQ%g')
    expect(messageQueues.map(({ broker }) => broker?.name)).toEqual(NAMES)
  })

  test('denies a topic that no group has', async () => {
    expect((await route(setUp(), 'missing')).status?.code).toBe(Code.TOPIC_NOT_FOUND)
  })
})

test('concurrent sends are merged for each broker group', async () => {
  const { net, leader, attempts, start, homeOf } = setUp()
  const homes: string[] = []
  for (const id of IDS) homes.push(await homeOf(id))
  attempts.length = 0
  await net.finish(Promise.all(IDS.map((id) => start('SendMessage', sendBytes(plain(id))))))
  expect(attempts.sort()).toEqual(NAMES)
  for (const name of NAMES)
    expect(leader(name).operations.sends.at(-1)?.count).toBe(homes.filter((home) => home === name).length)
})
