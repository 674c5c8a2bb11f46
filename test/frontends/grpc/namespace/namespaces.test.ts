/** What handlers and clients see on either side of the namespace wrappers. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { BrokerError } from '../../../../src/base/errors.ts'
import { isolateNamespaces, streamInNamespace } from '../../../../src/frontends/grpc/namespace/namespaces.ts'
import { NAME_FIELDS_MAX } from '../../../../src/messaging/namespace/name-rewriter.ts'
import { qualify, unqualify } from '../../../../src/base/text/namespaced-names.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import { callsOf } from '../../../../src/rpc/protos.ts'
import { type CallContext, GrpcCode } from '../../../../src/rpc/service.ts'
import { grpcMember, methodOf } from '../../../support/simulated/grpc-member.ts'
import { world as facadeWorld, FakeCluster, callContext } from '../support/facade-world.ts'
import { FakeStream } from '../support/fake-stream.ts'

const CALLS = { ...callsOf('apache.rocketmq.v2.MessagingService'), ...callsOf('apache.rocketmq.v2.Admin') }
const ISOLATED = { isKnown: true, isOn: true }
const OK = { code: Code.OK, message: 'OK' }

function definitionOf(name: string) {
  const call = CALLS[name]
  if (call === undefined) throw new Error(`there is no method ${name}`)
  return call
}

function contextWith(header: string | undefined): CallContext {
  return { metadata: (name: string) => (name === 'x-mq-namespace' ? header : undefined) } as CallContext
}

const named = (name: string, resourceNamespace = '') => ({ resourceNamespace, name })

/** One unary call through the wrapper: what the handler received, if anything, and what the client received. */
async function call(
  name: string,
  header: string | undefined,
  request: object,
  response: object = { status: OK },
  isolation: object = ISOLATED,
) {
  const { path, request: requests, response: responses } = definitionOf(name)
  const sent = request instanceof Uint8Array ? Buffer.from(request) : requests.encode(request)
  let received: Buffer | undefined
  const handle = async (_: CallContext, bytes: Buffer) => {
    received = bytes
    return responses.encode(response)
  }
  const [method] = isolateNamespaces(isolation, [{ type: 'unary', path, handle }])
  if (method?.type !== 'unary') throw new Error('the wrapper changed the type of the method')
  const reply = responses.decode(await method.handle(contextWith(header), sent))
  return { sent, received, reply }
}

/** One unary call to a follower with isolation: the request that it forwarded, if any, and what the client received. */
async function forward(name: string, header: string | undefined, request: object) {
  const { request: requests, response: responses } = definitionOf(name)
  const sent = request instanceof Uint8Array ? Buffer.from(request) : requests.encode(request)
  const cluster = new FakeCluster('elsewhere')
  cluster.onCall = async () => new BrokerError('TOPIC_NOT_FOUND', 'topic create live%t')
  const member = grpcMember({
    context: facadeWorld().context,
    leadership: cluster,
    calls: cluster,
    isolation: ISOLATED,
  })
  const context = {
    ...callContext(3_000),
    metadata: (key: string) => (key === 'x-mq-client-id' ? 'client' : contextWith(header).metadata(key)),
  }
  const reply = responses.decode(await methodOf(member, name).handle(context, sent))
  return { sent, received: cluster.calls[0]?.request, reply }
}

describe('qualified names', () => {
  test('the namespace follows the prefix of a dead letter or retry topic', () => {
    expect(['t', '%DLQ%g', '%RETRY%g', ''].map((name) => qualify('a', name))).toEqual([
      'a%t',
      '%DLQ%a%g',
      '%RETRY%a%g',
      '',
    ])
  })

  test('a qualified name belongs to its own namespace alone, whatever the client calls it', async () => {
    const namespaces = fc.constantFrom('a', 'b', 'ab', 'DLQ', 'RETRY')
    const names = fc.array(fc.constantFrom('a', 'b', '%', 'DLQ', '%DLQ%', '%RETRY%'), { minLength: 1 })
    await fc.assert(
      fc.property(namespaces, namespaces, names, (own, other, parts) => {
        const name = parts.join('')
        expect(unqualify(other, qualify(own, name))).toBe(own === other ? name : undefined)
      }),
    )
  })
})

describe('isolation', () => {
  test.each([undefined, ''])('a call without a namespace (header %j) keeps its bytes', async (header) => {
    const { sent, received } = await forward('SendMessage', header, { messages: [{ topic: named('t') }] })
    expect(received.payload).toEqual(sent)
  })

  test.each([
    ['the header', 'live', '', ''],
    ['the resources', undefined, 'live', 'live'],
    ['one resource', undefined, '', 'live'],
  ])('the namespace comes from %s', async (_, header, ofGroup, ofTopic) => {
    const { received } = await forward('AckMessage', header, {
      group: named('g', ofGroup),
      topic: named('t', ofTopic),
      entries: [{}],
    })
    expect(received).toMatchObject({ group: 'live%g', topic: 'live%t' })
  })

  test('a batch changes in its topics only', async () => {
    const { request } = definitionOf('SendMessage')
    const bodies = fc.array(fc.uint8Array({ maxLength: 20_000, size: 'max' }), { minLength: 1, maxLength: 3 })
    await fc.assert(
      fc.property(bodies, async (all) => {
        const batch = (topic: object) => ({
          messages: all.map((body) => ({ topic, body, userProperties: { k: 'v' } })),
        })
        const { received } = await forward('SendMessage', 'live', batch(named('t', 'live')))
        expect(
          request.encode(request.decode(received.payload)).equals(request.encode(batch(named('live%t')))),
        ).toBe(true)
      }),
      { numRuns: 10 },
    )
  })

  test.each([
    ['a%b', '', 'may contain only'],
    ['', '%DLQ', 'may contain only'],
    ['a b', '', 'may contain only'],
    ['n'.repeat(65), '', 'at most 64 characters'],
    ['live', 'staging', 'not both "live" and "staging"'],
  ])('header %j with resource namespace %j is refused', async (header, stated, cause) => {
    const { received, reply } = await forward('QueryRoute', header, { topic: named('t', stated) })
    expect(received).toBeUndefined()
    expect(reply).toMatchObject({
      status: { code: Code.BAD_REQUEST, message: expect.stringContaining(cause) },
    })
  })

  test('a request with too many names is refused', async () => {
    const topics = Array.from({ length: NAME_FIELDS_MAX + 1 }, () => named('t'))
    const { received, reply } = await call('QueryTimeSpan', 'live', { topics })
    expect(received).toBeUndefined()
    expect(reply).toMatchObject({ status: { message: expect.stringContaining(`${NAME_FIELDS_MAX}`) } })
  })

  test('a damaged request is passed on or refused, and never throws', async () => {
    const whole = definitionOf('SendMessage').request.encode({
      messages: [{ topic: named('t', 'live'), body: Buffer.from('body') }],
    })
    const headers = fc.constantFrom('live', undefined)
    await fc.assert(
      fc.property(headers, fc.nat(whole.length - 1), fc.nat(255), async (header, at, byte) => {
        const { received, reply } = await forward(
          'SendMessage',
          header,
          Uint8Array.from(whole).with(at, byte),
        )
        expect(reply).toMatchObject({
          status: { code: received === undefined ? Code.BAD_REQUEST : Code.TOPIC_NOT_FOUND },
        })
      }),
    )
  })

  test('the error for a missing topic names the namespace', async () => {
    const status = { code: Code.TOPIC_NOT_FOUND, message: 'topic create live%t' }
    const { reply } = await forward('QueryRoute', 'live', { topic: named('t') })
    expect(reply).toMatchObject({
      status: { ...status, message: 'in namespace "live": topic create live%t' },
    })
  })

  test('a listing omits other namespaces', async () => {
    const subscriptionInfo = ['staging%', 'live%', ''].map((prefix) => ({
      group: named(`${prefix}g`),
      topic: named(`${prefix}t`),
    }))
    const { reply } = await call('ListSubscription', 'live', {}, { status: OK, subscriptionInfo })
    expect(reply).toMatchObject({
      subscriptionInfo: [{ group: named('g', 'live'), topic: named('t', 'live') }],
    })
  })

  test('names that are map keys or the origin of a dead letter are restored', async () => {
    const topicAccumulation = { 'live%t': { accumulation: 3 } }
    const lag = await call('DescribeGroupAccumulation', 'live', {}, { topicAccumulation })
    expect(lag.reply).toMatchObject({ topicAccumulation: { t: { accumulation: 3 } } })
    const messages = [
      { topic: named('%DLQ%live%g'), systemProperties: { deadLetterQueue: { topic: 'live%t' } } },
    ]
    expect((await call('QueryMessage', 'live', {}, { messages })).reply).toMatchObject({
      messages: [{ topic: named('%DLQ%g', 'live'), systemProperties: { deadLetterQueue: { topic: 't' } } }],
    })
  })

  test('a streamed reply keeps its delivery callbacks', async () => {
    const { path, request, response } = definitionOf('ReceiveMessage')
    const callbacks = { onDelivered: () => {}, onLost: () => {} }
    const items = [response.encode({ message: { topic: named('live%t') } })]
    const handle = streamInNamespace(ISOLATED, path, async () => ({ items, ...callbacks }))
    const reply = await handle(contextWith('live'), request.encode({ group: named('g') }))
    expect(reply).toMatchObject(callbacks)
    expect(reply.items.map(response.decode)).toMatchObject([{ message: { topic: named('t', 'live') } }])
  })

  test('a telemetry stream without the header keeps the namespace of its first settings', async () => {
    const { path, request: codec } = definitionOf('Telemetry')
    const settings = (topic: object) => ({ settings: { publishing: { topics: [topic] } } })
    const seen: object[] = []
    const [method] = isolateNamespaces(ISOLATED, [
      {
        type: 'bidi',
        path,
        handle: async (_, echo) => {
          for await (const bytes of echo) {
            seen.push(codec.decode(bytes))
            echo.send(bytes)
          }
        },
      },
    ])
    if (method?.type !== 'bidi') throw new Error('the wrapper changed the type of the method')
    const stream = new FakeStream()
    for (const namespace of ['live', '', 'staging'])
      stream.push(codec.encode(settings(named('t', namespace))))
    await expect(method.handle(contextWith(undefined), stream)).rejects.toMatchObject({
      code: GrpcCode.INVALID_ARGUMENT,
    })
    expect(seen).toMatchObject([settings(named('live%t')), settings(named('live%t'))])
    expect(stream.sent.map(codec.decode)).toMatchObject([
      settings(named('t', 'live')),
      settings(named('t', 'live')),
      { status: { code: Code.BAD_REQUEST } },
    ])
  })
})

test.each([
  [false, 't'],
  [true, 'live%t'],
])('a call waits until its member knows whether isolation is on (%s)', async (isOn, name) => {
  const isolation = {
    isKnown: false,
    isOn: !isOn,
    untilKnown: async () => Object.assign(isolation, { isKnown: true, isOn }),
  }
  const { received } = await call('DescribeTopicStatus', 'live', { topic: named('t') }, {}, isolation)
  expect(definitionOf('DescribeTopicStatus').request.decode(received).topic.name).toBe(name)
})
