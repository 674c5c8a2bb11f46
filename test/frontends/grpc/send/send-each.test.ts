import { pino } from 'pino'
import { expect, test } from 'vitest'
import { BrokerError, type ErrorCode } from '../../../../src/base/errors.ts'
import { NEVER_ABORTED } from '../../../../src/base/signal.ts'
import { MULTI_TOPIC_SENDS_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { runLeaderCall } from '../../../../src/frontends/grpc/legacy/old-followers.ts'
import { Proxy } from '../../../../src/frontends/grpc/proxy.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import type { SendMessageResponse } from '../../../../src/rpc/generated/apache-service.ts'
import { settle } from '../../../support/manual-clock.ts'
import {
  callContext,
  draftMessage,
  FakeCluster,
  sendBytes,
  systemOf,
  v2,
  world,
} from '../support/facade-world.ts'

const responses = v2<SendMessageResponse>('SendMessageResponse')

/**
 * Sends one message to each topic through a follower. A topic and the id of its message are one letter, and `faults` has the
 * result of each attempt to store in a topic.
 */
async function sendTo(
  topics: string,
  faults: Record<string, (ErrorCode | undefined)[]> = {},
  level = MULTI_TOPIC_SENDS_LEVEL,
) {
  const { context, operations, clock } = world()
  Object.assign(context.view, { level })
  const store = operations.onSend
  operations.onSend = (request) => {
    const code = faults[request.topic]?.shift()
    return code === undefined ? store(request) : Promise.reject(new BrokerError(code, 'refused'))
  }
  const cluster = new FakeCluster('elsewhere')
  cluster.onCall = (head, request) => runLeaderCall(context, head, request, NEVER_ABORTED)
  const proxy = new Proxy({ cluster, context, logger: pino({ level: 'silent' }) })
  const method = proxy.methods.find(({ path }) => path.endsWith('/SendMessage'))
  if (method?.type !== 'unary') throw new Error('SendMessage is unary')
  const calls = Array.from(topics, async (name) => {
    const request = sendBytes(
      draftMessage({ topic: { name }, systemProperties: systemOf({ messageId: name }) }),
    )
    const { status, entries } = responses.decode(
      await method.handle(callContext(clock.mono() + 3_000), request),
    )
    return entries[0]?.messageId ?? status?.code
  })
  await settle()
  clock.advance(100)
  const results = await Promise.all(calls)
  expect(proxy.load.calls).toBe(0)
  return {
    results,
    methods: cluster.calls.map(({ head }) => head.method),
    stored: operations.sends.map(({ topic }) => topic).join(''),
  }
}

test('sends to different topics share a call, and each gets its own result', async () => {
  expect(await sendTo('ab?c', { b: ['TOPIC_NOT_FOUND'] })).toEqual({
    results: ['a', Code.TOPIC_NOT_FOUND, Code.ILLEGAL_TOPIC, 'c'],
    methods: ['sendEach'],
    stored: 'abc',
  })
})

test('they share no call while a member may not know it', async () => {
  expect((await sendTo('ab', {}, MULTI_TOPIC_SENDS_LEVEL - 1)).methods).toEqual([
    'sendMessage',
    'sendMessage',
  ])
})

test('after a transient refusal only the refused send is repeated', async () => {
  expect(await sendTo('ab', { b: ['BUSY', 'BUSY'] })).toEqual({
    results: ['a', Code.TOO_MANY_REQUESTS],
    methods: ['sendEach', 'sendMessage'],
    stored: 'abb',
  })
})

test('a send that an earlier attempt stored is not reported as refused', async () => {
  const { results } = await sendTo('ab', { a: [undefined, 'DISK_FULL', 'DISK_FULL'], b: ['NOT_LEADER'] })
  expect(results).toEqual([Code.PROXY_TIMEOUT, 'b'])
})
