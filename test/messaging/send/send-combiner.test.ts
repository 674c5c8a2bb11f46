import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { SendCombiner } from '../../../src/messaging/send/send-combiner.ts'
import { SEND_FORMAT } from '../../../src/frontends/grpc/send/send-format.ts'
import { statusOf } from '../../../src/messaging/status.ts'
import { Admission } from '../../../src/routing/admission.ts'
import { Deadline } from '../../../src/routing/deadline.ts'
import { Router } from '../../../src/routing/router.ts'
import type { SendMessageResponse } from '../../../src/rpc/generated/apache-service.ts'
import { ManualClock, settle } from '../../support/manual-clock.ts'
import { FakeCluster, headFor, sendRequests, v2 } from '../../frontends/grpc/support/facade-world.ts'

const responses = v2<SendMessageResponse>('SendMessageResponse')
const OK = { code: 20_000, message: 'OK' }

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
function setUp(
  fault: (ids: string) => Promise<Uint8Array> | undefined = () => undefined,
  callsMax = 1_000,
  knowsSendEach = false,
) {
  const clock = new ManualClock()
  const admission = new Admission(callsMax, Number.POSITIVE_INFINITY)
  const calls: string[] = []
  let offset = 0
  const store = (ids: string): Uint8Array =>
    /[x?]/.test(ids)
      ? responses.encode({ status: { code: 40_002, message: 'refused' } })
      : responses.encode({
          status: OK,
          entries: Array.from(ids, (messageId) => ({ status: OK, messageId, offset: ++offset })),
        })
  const runHere = async ({ method }: { method: string }, request: Uint8Array): Promise<Uint8Array[]> => {
    const ids = idsOf(request)
    calls.push(method === 'sendEach' ? `each ${ids}` : ids)
    if (method === 'sendEach') return Array.from(ids, (id) => (id === 'x' ? new Uint8Array() : store(id)))
    return [await (fault(ids) ?? store(ids))]
  }
  const combiner = new SendCombiner(
    SEND_FORMAT,
    new Router({ cluster: new FakeCluster('here'), clock, runHere }),
    () => knowsSendEach,
  )
  const send = (request: Uint8Array, clientId = 'client', dueMono = 2_500): Promise<string> => {
    const how = { admission, reserveMs: 0, repeatable: true, abortable: false }
    const head = headFor('sendMessage', { clientId })
    return combiner.call({ head, request, deadline: new Deadline(clock, dueMono), ...how }).then(
      ([reply = new Uint8Array()]) => {
        const { status, entries } = responses.decode(reply)
        return `${status?.message} ${entries.map((entry) => `${entry.messageId}${entry.offset}`).join()}`.trim()
      },
      (error: BrokerError) => `${error.code} ${error.outcome}`,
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

test('only sends of the same client and topic with about the same deadline are merged', async () => {
  const { calls, send } = setUp()
  await Promise.all([
    send(requestOf('a')),
    send(requestOf('b', 'other')),
    send(requestOf('c'), 'client', 2_505),
  ])
  await Promise.all([send(requestOf('d')), send(requestOf('e'), 'another client')])
  await Promise.all([send(requestOf('f')), send(requestOf('g'), 'client', 2_600)])
  expect(calls).toEqual(['ac', 'b', 'd', 'e', 'f', 'g'])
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
  ['share a call', 'abc', 'tuv', '111', ['each abc']],
  ['share no call with another client', 'abc', 'tuv', '112', ['each ab', 'c']],
  ['share no call with a batch', 'abcd', 'tutv', '1111', ['ac', 'each bd']],
  ['go alone if a topic has two calls', 'abc', 'tut', '112', ['a', 'b', 'c']],
  ['are repeated alone if they get no response', 'axb', 'tuv', '111', ['each axb', 'x']],
])('sends to different topics %s', async (_, ids, topics, clients, expected) => {
  const { admission, calls, send } = setUp(undefined, undefined, true)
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
  const defect = responses.encode({ status: statusOf(new TypeError('defect')) })
  const { sendAll } = setUp((ids) =>
    ids === 'ab' ? Promise.resolve(defect) : Promise.reject(new BrokerError('DISK_FULL', 'full')),
  )
  expect(await sendAll('ab')).toEqual(['DISK_FULL unknown', 'DISK_FULL unknown'])
})
