/** The messages that `consumer.run` holds: renewals, redeliveries, a blocked event loop, and handlers that misbehave. */
import { expect, test } from 'vitest'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { OK } from '../fake-group.ts'
import { start } from './fake-run.ts'

test('a third delivery waits for the second after the first has ended', async () => {
  const { handlers, waiting, pass } = start(['a', 'a'], 3)
  await pass(0)
  handlers[0]?.succeed()
  waiting.push('a')
  await pass(2)
  expect([handlers.length, waiting]).toEqual([2, []])
  handlers[1]?.succeed()
  await pass(0)
  expect(handlers).toHaveLength(3)
})

test('a renewal that fails in an outage is repeated before the next is due', async () => {
  const { pass, state, settled, reports } = start(['a'])
  await pass(0)
  state.isDiskFull = true
  while (reports.length === 0) await pass(1)
  state.isDiskFull = false
  await pass(1)
  expect(settled).toEqual(['hide 30000'])
  expect(reports).toMatchObject([{ messageId: 'a', message: expect.stringContaining('of message a failed') }])
})

/** A run whose handler is still working, and whose first renewal gets no answer. */
async function renewing() {
  const run = start(['a'])
  await run.pass(9)
  run.state.isSilent = true
  await run.pass(1)
  run.state.isSilent = false
  expect(run.calls.at(-1)?.name).toBe('ChangeInvisibleDuration')
  return run
}

test('an acknowledgement cancels a running renewal, which is not reported', async () => {
  const { handlers, pass, settled, reports } = await renewing()
  handlers[0]?.succeed()
  await pass(0)
  expect([settled, reports]).toEqual([['ack'], []])
})

test('a retry waits for a running renewal, which could otherwise replace its delay', async () => {
  const { handlers, pass, settled } = await renewing()
  handlers[0]?.fail(new Error('declined'))
  await pass(4)
  expect(settled).toEqual([])
  await pass(1)
  expect(settled).toEqual(['hide 30000', 'hide 100'])
})

test('the request for the retry policy names the consumer group', async () => {
  const { handlers, pass, calls } = start(['a'])
  await pass(0)
  handlers[0]?.fail(new Error('declined'))
  await pass(0)
  const request = calls.find(({ name }) => name === 'Telemetry')?.request
  expect(request).toMatchObject({ settings: { subscription: { group: { name: 'billing' } } } })
})

test('handlers that keep the event loop busy let the earlier acknowledgements leave', async () => {
  const seen: number[] = []
  const run = start(['a', 'b', 'c'], 3, {
    handler: async () => {
      await Promise.resolve()
      run.state.pausedMs += 500
      seen.push(run.settled.length)
    },
  })
  for (let n = 0; n < 3; n++) {
    await settle()
    run.timers.advance(2)
  }
  expect(seen).toEqual([0, 1, 2])
})

test.each([
  ['renewed first', OK.code, ['a', 'b']],
  ['dropped if another consumer has it', Code.INVALID_RECEIPT_HANDLE, ['a']],
])('a delivery that expired while it waited for its handler is %s', async (_, code, expected) => {
  const started: string[] = []
  const run = start(['a', 'b'], 2, {
    handler: ({ messageId }) => {
      started.push(messageId)
      if (messageId === 'a') Object.assign(run.state, { pausedMs: 30_000, code })
    },
  })
  await run.pass(9)
  expect(started).toEqual(['a'])
  await run.pass(2)
  expect(started).toEqual(expected)
})

test('after a blocked event loop, no receive overtakes the renewal of a held message', async () => {
  const { pass, state, calls } = start(['a'], 2)
  await pass(9)
  state.pausedMs = 30_000
  calls.length = 0
  await pass(2)
  expect(calls.map(({ name }) => name)).toEqual(['ChangeInvisibleDuration', 'ReceiveMessage'])
})

test('a handler beyond its timeout has failed, and frees its slot', async () => {
  const { handlers, pass, settled, reports } = start(['a', 'b'], 1, { handlerTimeoutMs: 3_000 })
  await pass(2)
  expect(handlers.map(({ signal }) => signal.aborted)).toEqual([false])
  await pass(1)
  expect([handlers.map(({ signal }) => signal.aborted), settled]).toEqual([[true, false], ['hide 100']])
  handlers[0]?.fail(new Error('too late to matter'))
  handlers[1]?.succeed()
  await pass(5)
  expect(reports).toMatchObject([
    { code: 'HANDLER_FAILED', messageId: 'a', message: expect.stringContaining('within 3000 ms') },
  ])
})

const revoked = Proxy.revocable({}, {})
revoked.revoke()
const unreadable = Object.defineProperty(new Error(), 'message', { get: () => JSON.parse('') })

test.each([
  ['undefined', () => undefined],
  ['an object without a prototype', () => Object.create(null)],
  ['a revoked proxy', () => revoked.proxy],
  ['an error whose message throws', () => unreadable],
  ['an error whose message is a symbol', () => Object.assign(new Error(), { message: Symbol('odd') })],
])('a handler that throws %s has an ordinary failure', async (_, thrown) => {
  const handler = (): never => {
    throw thrown()
  }
  const { pass, settled, reports, state } = start(['a'], 1, { handler })
  await pass(0)
  expect([settled, reports.map(({ code }) => code), state.result]).toEqual([
    ['hide 100'],
    ['HANDLER_FAILED'],
    undefined,
  ])
})

test('a handler that edits its message changes neither its retry nor its error', async () => {
  const handler = (message: object): never => {
    Object.assign(message, { messageId: 'other', attempt: 99 })
    throw new Error('declined')
  }
  const { pass, settled, reports } = start(['a'], 1, { handler })
  await pass(0)
  expect([settled, reports[0]?.messageId]).toEqual([['hide 100'], 'a'])
})
