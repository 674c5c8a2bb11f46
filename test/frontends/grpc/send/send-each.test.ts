import { expect, test } from 'vitest'
import { BrokerError, type ErrorCode } from '../../../../src/base/errors.ts'
import { Code } from '../../../../src/rpc/generated/apache-enums.ts'
import type { SendMessageResponse } from '../../../../src/rpc/generated/apache-service.ts'
import { fixedLeadership, grpcMember } from '../../../support/simulated/grpc-member.ts'
import { settle } from '../../../support/simulated/manual-clock.ts'
import { testCalls } from '../../../support/simulated/test-calls.ts'
import { callContext, draftMessage, sendBytes, systemOf, v2, world } from '../support/facade-world.ts'

const responses = v2<SendMessageResponse>('SendMessageResponse')

type Faults = Record<string, (ErrorCode | undefined)[]>

/** A topic and the id of its message are one letter. */
const requestOf = (name: string) =>
  sendBytes(draftMessage({ topic: { name }, systemProperties: systemOf({ messageId: name }) }))

function resultOf(response: Uint8Array): string | number | undefined {
  const { status, entries } = responses.decode(response)
  return entries[0]?.messageId ?? status?.code
}

/** `faults` has the result of each attempt to store in a topic. */
function worldWith(faults: Faults) {
  const at = world()
  const store = at.operations.onSend
  at.operations.onSend = (request) => {
    const code = faults[request.topic]?.shift()
    return code === undefined ? store(request) : Promise.reject(new BrokerError(code, 'refused'))
  }
  return at
}

/** Sends one message to each topic through a follower. */
async function sendTo(topics: string, faults: Faults = {}) {
  const { context, operations, clock } = worldWith(faults)
  const group = context.brokerName
  const atLeader = testCalls({ group, clock })
  grpcMember({ context, calls: atLeader })
  let forwards = 0
  const calls = testCalls({ group, clock, id: 2, leader: () => 1, route: () => (forwards++, atLeader) })
  const { proxy, messaging } = grpcMember({ context, calls, leadership: fixedLeadership('elsewhere') })
  const method = proxy.methods.find(({ path }) => path.endsWith('/SendMessage'))
  if (method?.type !== 'unary') throw new Error('SendMessage is unary')
  const sends = Array.from(topics, (name) =>
    method.handle(callContext(clock.mono() + 3_000), requestOf(name)),
  )
  await settle()
  clock.advance(100)
  const results = (await Promise.all(sends)).map(resultOf)
  expect(messaging.load.calls).toBe(0)
  return { results, forwards, stored: operations.sends.map(({ topic }) => topic).join('') }
}

test('sends to different topics share a call, and each gets its own result', async () => {
  expect(await sendTo('ab?c', { b: ['TOPIC_NOT_FOUND'] })).toEqual({
    results: ['a', Code.TOPIC_NOT_FOUND, Code.ILLEGAL_TOPIC, 'c'],
    forwards: 1,
    stored: 'abc',
  })
})

test('a transient refusal concerns only its own send', async () => {
  expect(await sendTo('ab', { b: ['BUSY'] })).toEqual({
    results: ['a', Code.TOO_MANY_REQUESTS],
    forwards: 1,
    stored: 'ab',
  })
})

test('a send that an earlier attempt stored is not reported as refused', async () => {
  const faults: Faults = { a: [undefined, 'DISK_FULL'], b: ['NOT_LEADER'] }
  expect(await sendTo('ab', faults)).toMatchObject({ results: ['a', 'b'], stored: 'abb' })
})
