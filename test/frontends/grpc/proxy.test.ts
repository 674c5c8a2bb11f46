import { describe, expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { plainPolicy } from '../../../src/broker/machine/catalog/group-policy.ts'
import type { Proxy } from '../../../src/frontends/grpc/proxy.ts'
import { NOTHING_RECEIVED } from '../../../src/messaging/consume/receive-request.ts'
import type { Messaging, MessagingOptions } from '../../../src/messaging/service.ts'
import type { LeaderPlace } from '../../../src/routing/cluster.ts'
import type { Status } from '../../../src/rpc/generated/apache-definition.ts'
import { ClientType, Code, Language } from '../../../src/rpc/generated/apache-enums.ts'
import { callsOf } from '../../../src/rpc/protos.ts'
import type { Method } from '../../../src/rpc/service.ts'
import { grpcMember, methodOf } from '../../support/simulated/grpc-member.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { taken } from '../../support/taken.ts'
import {
  callContext,
  draftMessage,
  FakeCluster,
  GROUP,
  sendBytes,
  v2,
  world,
} from './support/facade-world.ts'
import { FakeStream } from './support/fake-stream.ts'
import { receiveBytes, receivedAt, receiptAt } from './support/receive-world.ts'

const SERVICE = 'apache.rocketmq.v2.MessagingService'
const ENDPOINTS = { scheme: 1, addresses: [{ host: '10.0.0.2', port: 8081 }] }
const DELIVERY = { ...NOTHING_RECEIVED, messages: [receivedAt(0)] }
const STORED = [{ idStart: 0, idEnd: 0, offset: 77 }]

class Node {
  readonly messaging: Messaging
  readonly world = world()
  readonly cluster: FakeCluster
  readonly proxy: Proxy

  constructor(place: LeaderPlace, limits: Partial<MessagingOptions> = {}) {
    this.cluster = new FakeCluster(place)
    const member = grpcMember({
      context: this.world.context,
      leadership: this.cluster,
      calls: this.cluster,
      ...limits,
    })
    this.messaging = member.messaging
    this.proxy = member.proxy
  }

  method(name: string): Method {
    return methodOf(this, name)
  }

  /** Starts a unary call with the usual deadline of 3 s; the result holds its status when it is answered. */
  call(name: string, message: object | Buffer, headers: Readonly<Record<string, string>> = {}): Answer {
    const method = this.method(name)
    if (method.type !== 'unary') throw new Error(`${name} is no unary call`)
    const request = Buffer.isBuffer(message) ? message : v2(`${name}Request`).encode(message)
    const answer: Answer = {}
    const { clock } = this.world
    const read = (reply: Uint8Array): Answer => {
      const { status, entries } = v2<{ status: Status }>(`${name}Response`).decode(reply)
      return Object.assign(answer, {
        code: status.code,
        message: status.message,
        entries,
        atMs: clock.mono(),
      })
    }
    void method
      .handle(callContext(clock.mono() + 3000, headers), request)
      .then(read, (error: unknown) => Object.assign(answer, { error }))
    return answer
  }

  async pass(ms: number): Promise<void> {
    for (let left = ms; left > 0; left -= 10) {
      await settle()
      this.world.clock.advance(Math.min(10, left))
    }
    await settle()
  }
}

interface Answer {
  readonly code?: number
  readonly message?: string
  readonly atMs?: number
  readonly error?: unknown
}

const ROUTE = { topic: { name: 'orders' }, endpoints: ENDPOINTS }
const CALLS: readonly (readonly [name: string, message: object | Buffer])[] = [
  ['QueryRoute', ROUTE],
  ['QueryAssignment', { ...ROUTE, group: { name: 'billing' } }],
  ['Heartbeat', { group: { name: 'billing' }, clientType: 2 }],
  ['SendMessage', sendBytes(draftMessage())],
  ['NotifyClientTermination', { group: { name: 'billing' } }],
]

test('every call of the service has a method, and no path is there twice', () => {
  const paths = new Node('here').proxy.methods.map(({ path }) => path)
  expect(new Set(paths).size).toBe(paths.length)
  const service = Object.values(callsOf(SERVICE)).map(({ path }) => path)
  expect(service.filter((path) => !paths.includes(path))).toEqual([])
})

describe('a node that has never heard of the client', () => {
  test.each(CALLS)('answers %s while it leads', async (name, message) => {
    const node = new Node('here')
    const answer = node.call(name, message)
    await settle()
    expect(answer).toMatchObject({ code: Code.OK })
  })

  test.each(CALLS)('refuses %s only without a client id', async (name, message) => {
    const answer = new Node('here').call(name, message, { 'x-mq-client-id': '' })
    await settle()
    expect(answer).toMatchObject({ code: Code.CLIENT_ID_REQUIRED })
  })
})

describe('a node that does not lead', () => {
  test('passes the bytes on as they came, and the answer too', async () => {
    const node = new Node('elsewhere')
    const request = sendBytes(draftMessage())
    node.cluster.onCall = () => Promise.resolve(STORED)
    const answer = node.call('SendMessage', request)
    await settle()
    expect(answer).toMatchObject({ code: Code.OK, entries: [{ offset: 77 }] })
    expect(node.cluster.calls[0]?.request.payload).toEqual(request)
    expect(node.cluster.calls[0]?.head).toMatchObject({
      method: 'sendMessage',
      clientId: 'host@1@0@abc',

      remainingMs: 2500,
    })
  })

  test('answers routes that it knows, also while nobody leads', async () => {
    const node = new Node('nobody')
    const answer = node.call('QueryRoute', ROUTE)
    await settle()
    expect(answer).toMatchObject({ code: Code.OK })
  })

  test('tells the leader that the clients live which it answers itself', async () => {
    const node = new Node('elsewhere')
    node.call('QueryRoute', ROUTE)
    node.call('QueryRoute', ROUTE)
    await settle()
    expect(node.cluster.calls.map(({ head }) => head.method)).toEqual(['clientSeen'])
  })

  test('asks the leader about a topic that it does not know, each time', async () => {
    const node = new Node('elsewhere')
    node.cluster.onCall = () => Promise.resolve(new BrokerError('TOPIC_NOT_FOUND', 'no topic'))
    for (const asked of [1, 2]) {
      const answer = node.call('QueryRoute', { ...ROUTE, topic: { name: 'other' } })
      await settle()
      expect([answer.code, node.cluster.calls.length]).toEqual([Code.TOPIC_NOT_FOUND, asked])
    }
  })
})

describe('while nobody leads', () => {
  test('a topic that this node does not know is waited for and not denied', async () => {
    const node = new Node('nobody')
    const answer = node.call('QueryRoute', { ...ROUTE, topic: { name: 'other' } })
    await node.pass(2000)
    expect(answer).toEqual({})
    node.cluster.change('here')
    await settle()
    expect(answer).toMatchObject({ code: Code.TOPIC_NOT_FOUND })
    expect(answer.message).toContain('dledger-cli topic create other')
  })

  test('a send waits and is stored when there is a leader', async () => {
    const node = new Node('nobody')
    const answer = node.call('SendMessage', sendBytes(draftMessage()))
    await node.pass(1500)
    node.cluster.change('here')
    await settle()
    expect(answer).toMatchObject({ code: Code.OK, atMs: 1500 })
  })

  test('a send that waited in vain was surely not stored', async () => {
    const node = new Node('nobody')
    const answer = node.call('SendMessage', sendBytes(draftMessage()))
    await node.pass(2500)
    expect(answer).toMatchObject({ code: Code.INTERNAL_SERVER_ERROR, atMs: 2500 })
    expect(answer.message).toContain('nothing was done')
  })

  test.each(['Heartbeat', 'NotifyClientTermination'])('%s is OK in the end', async (name) => {
    const node = new Node('nobody')
    const answer = node.call(name, {})
    await node.pass(2500)
    expect(answer).toMatchObject({ code: Code.OK })
  })
})

describe('a send whose outcome is unknown', () => {
  test('answers PROXY_TIMEOUT at least 300 ms before the deadline', async () => {
    const node = new Node('here')
    node.world.operations.onSend = () => new Promise(() => undefined)
    const answer = node.call('SendMessage', sendBytes(draftMessage()))
    await node.pass(2700)
    expect(answer).toMatchObject({ code: Code.PROXY_TIMEOUT, atMs: 2500 })
    expect(answer.message).toContain('outcome unknown')
  })

  test('is sent to the new leader with the same message id, and its answer counts', async () => {
    const node = new Node('elsewhere')
    node.cluster.onCall = () => Promise.reject(new BrokerError('CLOSED', 'lost', { outcome: 'unknown' }))
    const answer = node.call('SendMessage', sendBytes(draftMessage()))
    await settle()
    node.cluster.change('here')
    await settle()
    expect(answer).toMatchObject({ code: Code.OK })
    expect(node.world.operations.sends.length).toBe(1)
  })
})

test('whatever goes wrong at the leader is told in the answer, never as an error of gRPC', async () => {
  const codes = ['NO_LEADER', 'CLOSED', 'STORAGE_FAILED', 'DISK_FULL', 'NOT_IMPLEMENTED'] as const
  for (const outcome of ['none', 'unknown'] as const) {
    for (const code of codes) {
      const node = new Node('elsewhere')
      node.cluster.onCall = () => Promise.reject(new BrokerError(code, 'why', { outcome }))
      const ends = node.proxy.methods.map(async (method) => {
        const context = callContext(3_000)
        if (method.type === 'unary') return (await method.handle(context, Buffer.alloc(0))).byteLength >= 0
        if (method.type === 'serverStream')
          return (await method.handle(context, Buffer.alloc(0))).items.length > 0
        return true
      })
      await node.pass(3_000)
      expect(await Promise.all(ends)).not.toContain(false)
    }
  }
})

describe('overload', () => {
  test('is answered TOO_MANY_REQUESTS at the door', async () => {
    const node = new Node('nobody', { requestsMax: 1 })
    node.call('SendMessage', sendBytes(draftMessage()))
    const answer = node.call('SendMessage', sendBytes(draftMessage()))
    await settle()
    expect(answer).toMatchObject({ code: Code.TOO_MANY_REQUESTS })
    expect(node.messaging.load.calls).toBe(1)
  })

  test('by bytes as well', async () => {
    const node = new Node('nobody', { requestBytesMax: 2000 })
    const answer = node.call('SendMessage', sendBytes(draftMessage({ body: Buffer.alloc(4000) })))
    await settle()
    expect(answer).toMatchObject({ code: Code.TOO_MANY_REQUESTS })
  })
})

test('a node that stops does not wait for a leader to be told something', async () => {
  const node = new Node('nobody')
  node.call('QueryRoute', ROUTE)
  await settle()
  await node.messaging.close()
  expect(node.world.operations.seen).toEqual([])
})

test.each([
  ['arrives late', (resolve) => resolve(DELIVERY)],
  ['is lost', (_, reject) => reject(new BrokerError('CLOSED', 'closed', { outcome: 'unknown' }))],
])('a stopping member releases the claims of an ended poll whose response %s', async (_, end) => {
  const node = new Node('elsewhere')
  const pending = []
  node.cluster.onCall = () => new Promise((...settlers) => pending.push(settlers))
  const answered = node.method('ReceiveMessage').handle(callContext(30_000), receiveBytes())
  await node.pass(200)
  node.messaging.endPolls()
  await answered
  let isClosed = false
  const closed = node.messaging.close().then(() => (isClosed = true))
  await node.pass(50)
  end(...pending[0])
  await node.pass(50)
  expect(node.cluster.calls.map(({ head }) => head.method)).toEqual(['receiveMessage', 'release'])
  expect([isClosed, node.cluster.calls[1].signal.aborted]).toEqual([false, false])
  pending[1][0]([])
  await closed
  expect(node.world.clock.timers).toBe(0)
})

test('a stopping member reports the messages that it has just delivered, so that their claims are renewed', async () => {
  const node = new Node('elsewhere')
  node.cluster.onCall = () => Promise.resolve(DELIVERY)
  const method = node.method('ReceiveMessage')
  if (method.type !== 'serverStream') throw new Error('a receive has a stream of answers')
  const { onDelivered } = await method.handle(callContext(30_000), receiveBytes({ autoRenew: true }))
  onDelivered?.()
  await node.messaging.close()
  const reports = node.cluster.calls.filter(({ head }) => head.method === 'handedOver')
  expect(reports.map(({ request }) => request.handles)).toMatchObject([[{ receipt: receiptAt(0) }]])
  expect(node.world.clock.timers).toBe(0)
})

test('a node that has stopped has nothing more to tell, whatever still ends', async () => {
  const node = new Node('elsewhere')
  let lose: () => void = () => undefined
  node.cluster.onCall = () =>
    new Promise((_, reject) => {
      lose = () => reject(new BrokerError('CLOSED', 'closed', { outcome: 'unknown' }))
    })
  const method = node.method('ReceiveMessage')
  if (method.type !== 'serverStream') throw new Error('a receive has a stream of answers')
  const answered = method.handle(callContext(30_000), receiveBytes())
  await settle()
  node.messaging.endPolls()
  await node.pass(200)
  await answered
  await Promise.all([node.messaging.close(), node.pass(2_000)])
  lose()
  await settle()
  expect([node.cluster.calls.length, node.world.clock.timers]).toEqual([1, 0])
})

describe('telemetry', () => {
  const settings = {
    settings: { clientType: 2, subscription: { group: { name: 'billing' }, subscriptions: [] } },
  }

  test.each([
    ['JAVA', 'PUSH_CONSUMER', true],
    ['NODE_JS', 'PUSH_CONSUMER', true],
    ['GOLANG', 'PUSH_CONSUMER', false],
    ['RUST', 'PUSH_CONSUMER', false],
    ['JAVA', 'SIMPLE_CONSUMER', false],
  ] as const)(
    'of a %s %s makes its acknowledgements deferrable: %s',
    async (language, type, isDeferrable) => {
      const node = new Node('here')
      const stream = new FakeStream()
      const ended = node.method('Telemetry').handle(callContext(Number.POSITIVE_INFINITY), stream)
      const client = { clientType: ClientType[type], userAgent: { language: Language[language] } }
      stream.push(v2('TelemetryCommand').encode({ settings: { ...settings.settings, ...client } }))
      await settle()
      const ack = { group: { name: 'billing' }, topic: { name: 'orders' }, entries: [{ receiptHandle: 'x' }] }
      node.call('AckMessage', ack)
      node.call('AckMessage', ack, { 'x-mq-client-id': 'without-session' })
      await settle()
      expect(node.world.operations.acks).toMatchObject([{ isDeferrable }, { isDeferrable: false }])
      stream.halfClose()
      await ended
      await node.messaging.close()
    },
  )

  test('is answered while nobody leads, and the leader hears of the group later', async () => {
    const node = new Node('nobody')
    const method = node.method('Telemetry')
    if (method.type !== 'bidi') throw new Error('telemetry goes both ways')
    const stream = new FakeStream()
    const ended = method.handle(callContext(Number.POSITIVE_INFINITY), stream)
    stream.push(v2('TelemetryCommand').encode(settings))
    await settle()
    expect(stream.sent.length).toBe(1)
    expect(node.proxy.sessions.count).toBe(1)
    expect(node.world.operations.contacts).toEqual([])
    node.cluster.change('here')
    await settle()
    expect(node.world.operations.contacts).toEqual([['billing', [], 'host@1@0@abc']])
    node.world.view.groupsByName.set('billing', { ...GROUP, policy: plainPolicy(3) })
    node.proxy.catalogChanged()
    expect(stream.sent.length).toBe(2)
    stream.halfClose()
    await ended
    await node.messaging.close()
  })
})

describe('the pooled memory of a send', () => {
  const bytes = sendBytes(draftMessage())
  const pooled = (): Buffer => Buffer.from(taken([bytes]).buffer, 0, bytes.length)

  test('is reused after the answer, and not before', async () => {
    const node = new Node('here')
    let store = (): void => undefined
    node.world.operations.onSend = () => new Promise((resolve) => (store = () => resolve([{ offset: 0 }])))
    const request = pooled()
    const answer = node.call('SendMessage', request)
    await settle()
    expect(request.equals(bytes)).toBe(true)
    store()
    await settle()
    expect(answer.code).toBe(Code.OK)
    expect(request.equals(bytes)).toBe(false)
  })

  test('is not reused after a failed try, whose bytes can still be queued', async () => {
    const node = new Node('elsewhere')
    const request = pooled()
    const answer = node.call('SendMessage', request)
    await settle()
    node.cluster.onCall = () => Promise.resolve(STORED)
    await node.pass(100)
    expect([answer.code, node.cluster.calls.length]).toEqual([Code.OK, 2])
    expect(request.equals(bytes)).toBe(true)
  })

  test('is not reused when the call times out before the send is stored', async () => {
    const node = new Node('here')
    node.world.operations.onSend = () => new Promise(() => undefined)
    const request = pooled()
    const answer = node.call('SendMessage', request)
    await node.pass(3000)
    expect(answer.code).toBe(Code.PROXY_TIMEOUT)
    expect(request.equals(bytes)).toBe(true)
  })
})
