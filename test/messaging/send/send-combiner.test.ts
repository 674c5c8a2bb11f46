import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { LeaderPath } from '../../../src/messaging/path/leader-path.ts'
import { Refusal } from '../../../src/messaging/refusal.ts'
import { SendCombiner } from '../../../src/messaging/send/send-combiner.ts'
import type { MessageSend, SendCall } from '../../../src/messaging/send/send-request.ts'
import { SEND } from '../../../src/messaging/send/send.ts'
import { Admission } from '../../../src/routing/admission.ts'
import { Deadline } from '../../../src/routing/deadline.ts'
import { sendRequests } from '../../frontends/grpc/support/facade-world.ts'
import { fixedLeadership } from '../../support/simulated/grpc-member.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'
import { idOf, sendOf, storedOf } from './support/sends.ts'

function requestOf(messageId: string, topic = 't', bodyBytes = 1): Buffer {
  const body = Buffer.alloc(bodyBytes)
  return sendRequests.encode({
    messages: [{ topic: { name: topic }, systemProperties: { messageId }, body }],
  })
}

function idsOf(request: Uint8Array): string {
  try {
    return sendRequests
      .decode(request)
      .messages.map(({ systemProperties }) => systemProperties?.messageId)
      .join('')
  } catch {
    return '?'
  }
}

/** A message id is one letter. The leader refuses a request with `x`, and stores any other unless `fault` answers. */
function setUp(fault: (ids: string) => Promise<never> | undefined = () => undefined, callsMax = 1_000) {
  const clock = new ManualClock()
  const admission = new Admission(callsMax, Number.POSITIVE_INFINITY)
  const calls: string[] = []
  let offset = 1
  const run = async (_operation, request: MessageSend) => {
    const ids = idsOf(request.payload)
    calls.push(ids)
    await fault(ids)
    if (/[x?]/.test(ids)) throw new Refusal(40_002, 'refused')
    offset += ids.length
    return storedOf(request, offset - ids.length)
  }
  const leadership = fixedLeadership('here')
  const combiner = new SendCombiner(
    new LeaderPath({
      schedule: queueMicrotask,
      group: 'a',
      leadership,
      leader: { run },
      forwarding: undefined,
      clock,
    }),
  )
  const send = (
    payload: Uint8Array,
    clientId = 'client',
    dueMono = 2_500,
    isKeyed = false,
  ): Promise<string> => {
    const call = {
      operation: SEND,
      request: sendOf(payload, isKeyed),
      encode: (stored, request) => `OK ${stored.map((one) => idOf(request, one) + one.offset).join()}`.trim(),
      client: { clientId },
      deadline: new Deadline(clock, dueMono),
      admission,
      count: 1,
      bytes: payload.length,
      reserveMs: 0,
    } as SendCall<string>
    return combiner
      .call(call)
      .catch((error: BrokerError) =>
        error instanceof Refusal ? error.message : `${error.code} ${error.outcome}`,
      )
  }
  const sendAll = (ids: string): Promise<string[]> =>
    Promise.all(Array.from(ids, (id) => send(requestOf(id))))
  return { clock, admission, calls, send, sendAll }
}

test('the sends of one read share a call, and each gets its own result', async () => {
  const { admission, calls, sendAll } = setUp()
  expect(await sendAll('abc')).toEqual(['OK a1', 'OK b2', 'OK c3'])
  expect(await sendAll('d')).toEqual(['OK d4'])
  expect([calls, admission.count, admission.bytes]).toEqual([['abc', 'd'], 0, 0])
})

test('only sends of the same client, topic and kind of id with about the same deadline are merged', async () => {
  const { calls, send } = setUp()
  await Promise.all([
    send(requestOf('a')),
    send(requestOf('b', 'other')),
    send(requestOf('c'), 'client', 2_505),
  ])
  await Promise.all([send(requestOf('d')), send(requestOf('e'), 'another client')])
  await Promise.all([send(requestOf('f')), send(requestOf('g'), 'client', 2_600)])
  await Promise.all([send(requestOf('h')), send(requestOf('i'), 'client', 2_500, true)])
  expect(calls).toEqual(['ac', 'b', 'd', 'e', 'f', 'g', 'h', 'i'])
})

test.each([
  ['large', requestOf('b', 't', 10_000), 'b', 'OK b2'],
  ['a batch', Buffer.concat([requestOf('b'), requestOf('B')]), 'bB', 'OK b2,B3'],
  ['truncated', requestOf('b').subarray(0, -1), '?', 'refused'],
  ['empty', new Uint8Array(), '', 'OK'],
])('a request that is %s is sent alone, in its turn', async (_, request, call, result) => {
  const { calls, send } = setUp()
  const results = await Promise.all([send(requestOf('a')), send(request), send(requestOf('c'))])
  expect([calls, results[1]]).toEqual([['a', call, 'c'], result])
})

test.each([
  ['are not merged', 'abc', 'tuv', '111', ['a', 'b', 'c']],
  ['are merged by topic', 'abcd', 'tutv', '1111', ['ac', 'b', 'd']],
  ['keep their order if a topic has two clients', 'abc', 'tut', '112', ['a', 'b', 'c']],
  ['are not repeated if one is refused', 'axb', 'tuv', '111', ['a', 'x', 'b']],
])('sends to different topics %s', async (_, ids, topics, clients, expected) => {
  const { admission, calls, send } = setUp()
  const results = Promise.all(Array.from(ids, (id, at) => send(requestOf(id, topics[at]), clients[at])))
  await settle()
  expect(calls).toEqual(expected)
  expect(await results).toEqual(
    Array.from(ids, (id) => (id === 'x' ? 'refused' : expect.stringContaining(`OK ${id}`))),
  )
  expect(admission.count).toBe(0)
})

test('a refused send does not fail the others', async () => {
  const { calls, sendAll } = setUp()
  expect(await sendAll('axb')).toEqual(['OK a1', 'refused', 'OK b2'])
  expect(calls).toEqual(['axb', 'a', 'x', 'b'])
})

test.each([2, 1])('merged sends count against a limit of %i requests one by one', async (callsMax) => {
  const { admission, sendAll } = setUp(undefined, callsMax)
  expect(await sendAll('abc')).toEqual(['OK a1', callsMax === 2 ? 'OK b2' : 'BUSY none', 'BUSY none'])
  expect(admission.count).toBe(0)
})

test('a merge that is not confirmed in time has an unknown outcome for every send', async () => {
  const { clock, calls, sendAll } = setUp(() => new Promise(() => undefined))
  const results = sendAll('ab')
  await settle()
  clock.advance(2_500)
  expect([await results, calls]).toEqual([['TIMEOUT unknown', 'TIMEOUT unknown'], ['ab']])
})

test('after a defect, which may have stored the merge, a refusal does not claim that nothing was stored', async () => {
  const defect = new BrokerError('INTERNAL', 'defect')
  const { sendAll } = setUp((ids) =>
    ids === 'ab' ? Promise.reject(defect) : Promise.reject(new BrokerError('DISK_FULL', 'full')),
  )
  expect(await sendAll('ab')).toEqual(['DISK_FULL unknown', 'DISK_FULL unknown'])
})

test('a merge ends at the earliest deadline of its sends', async () => {
  const { clock, calls, send } = setUp(() => new Promise(() => undefined))
  const results: string[] = []
  for (const [id, dueMono] of Object.entries({ a: 2_502, b: 2_500, c: 2_504 }))
    void send(requestOf(id), 'client', dueMono).then((result) => results.push(result))
  await settle()
  clock.advance(2_500)
  await settle()
  expect([calls, results[0]]).toEqual([['abc'], 'TIMEOUT unknown'])
})
