/** Sends through a follower whose leader answers only when the test says so. */
import { expect, test } from 'vitest'
import { Reader } from '../../../src/base/bytes.ts'
import { FLAG } from '../../../src/base/encoding/layout.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import { sendHandlers } from '../../../src/frontends/classic/producer/send.ts'
import { REQUEST_MS } from '../../../src/frontends/classic/server/call.ts'
import { HandlerTable } from '../../../src/frontends/classic/server/handler-table.ts'
import { addressBytes } from '../../../src/messaging/classic/message/address.ts'
import { CLASSIC_SEND } from '../../../src/messaging/classic/send.ts'
import { encodeFailure, encodeResult, readCall } from '../../../src/messaging/path/batch-codec.ts'
import { GivenClock } from '../../namesrv/given-clock.ts'
import { ClassicMember } from '../../support/simulated/classic-member.ts'
import { testCalls } from '../../support/simulated/test-calls.ts'

const SENT = { storeAddress: addressBytes('192.0.2.1', 1), queueId: 0, offset: 0, tokens: [1n] }

function follower() {
  const clock = new GivenClock()
  const forwarded: {
    count: number
    answer: (refusal?: BrokerError) => void
    fail: (error: Error) => void
  }[] = []
  const [handler] = sendHandlers({ clients: { noteSend: () => undefined } } as never)
  let nextTimeoutMs = 0
  const member = new ClassicMember({
    id: 1,
    context: { clock },
    calls: testCalls({
      leader: () => 2,
      route: ({ body }) =>
        new Promise((resolve, fail) => {
          const { wire } = CLASSIC_SEND
          const from = new Reader(body)
          FLAG.read(from)
          let count = 0
          for (; from.left > 0; count++) {
            from.varint()
            readCall(from, wire)
          }
          const answer = (refusal?: BrokerError) => {
            const result = refusal ? encodeFailure(refusal) : encodeResult(wire, SENT, undefined)
            resolve(Buffer.concat(Array.from({ length: count }, () => result)))
          }
          forwarded.push({ count, answer, fail })
        }),
    }),
    handlers: new HandlerTable().add([{ ...handler, timeoutMs: () => nextTimeoutMs }]),
  })
  const send = (timeoutMs: number): Promise<string> => {
    nextTimeoutMs = timeoutMs
    return member.ask({ code: 10, fields: { producerGroup: 'p', topic: 't', queueId: 0 } }).then(
      () => 'stored',
      (error) => `${error.code} ${error.outcome}`,
    )
  }
  return { clock, forwarded, send }
}

test('a batch that times out is not forwarded again for each of its deadlines', async () => {
  const { clock, forwarded, send } = follower()
  const results = Array.from({ length: 200 }, (_, n) => send(REQUEST_MS + n))
  await clock.pass(REQUEST_MS)
  for (let ms = 0; ms < 200; ms++) await clock.pass(1)
  expect(new Set(await Promise.all(results))).toEqual(new Set(['TIMEOUT unknown']))
  expect(forwarded.map(({ count }) => count)).toEqual([200])
})

test('a request with a much later deadline outlives the timeout of its batch', async () => {
  const { clock, forwarded, send } = follower()
  const results = [send(REQUEST_MS), send(2 * REQUEST_MS)]
  await clock.pass(0)
  await clock.pass(REQUEST_MS + 10)
  forwarded[0]?.answer()
  expect(await Promise.all(results)).toEqual(['TIMEOUT unknown', 'stored'])
})

test('a request that expires behind an earlier batch is refused as busy, and is not forwarded', async () => {
  const { clock, forwarded, send } = follower()
  const first = send(2 * REQUEST_MS)
  await clock.pass(0)
  const results = [first, send(REQUEST_MS), send(2 * REQUEST_MS)]
  await clock.pass(REQUEST_MS)
  forwarded[0]?.answer()
  await clock.pass(0)
  expect(forwarded.map(({ count }) => count)).toEqual([1, 1])
  forwarded[1]?.answer()
  expect(await Promise.all(results)).toEqual(['stored', 'BUSY none', 'stored'])
})

test.each([
  ['none', 'TOPIC_NOT_FOUND none'],
  ['unknown', 'TOPIC_NOT_FOUND unknown'],
] as const)('a refusal after an attempt with the outcome %s is %s', async (outcome, expected) => {
  const { clock, forwarded, send } = follower()
  const result = send(REQUEST_MS)
  await clock.pass(0)
  forwarded[0]?.answer(new BrokerError('NOT_LEADER', 'deposed', { outcome }))
  await clock.pass(0)
  await clock.pass(100)
  forwarded[1]?.answer(new BrokerError('TOPIC_NOT_FOUND', 'deleted'))
  expect(await result).toBe(expected)
})

test.each([
  ['NOT_LEADER', 'stored'],
  ['NOT_IMPLEMENTED', 'NOT_IMPLEMENTED none'],
] as const)('after a whole batch fails with %s, its request is %s', async (code, expected) => {
  const { clock, forwarded, send } = follower()
  const result = send(REQUEST_MS)
  await clock.pass(0)
  forwarded[0]?.fail(new BrokerError(code, 'refused'))
  await clock.pass(0)
  await clock.pass(100)
  forwarded[1]?.answer()
  expect(await result).toBe(expected)
})
