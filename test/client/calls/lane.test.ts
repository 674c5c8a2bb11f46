/** Bursts of calls: what is in flight, in which order the rest follows, and how it fails. */
import { getEventListeners } from 'node:events'
import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { MIB } from '../../../src/base/units.ts'
import { CLOSE_MS_MAX } from '../../../src/client/calls/connection.ts'
import { WAITING_BYTES_MAX } from '../../../src/client/calls/lane.ts'
import type { DledgerError } from '../../../src/client/index.ts'
import { prepareSend } from '../../../src/client/send/send.ts'
import { transmit } from '../../../src/client/send/transmit.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import type { SendMessageRequest } from '../../../src/rpc/generated/apache-service.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { ADDRESSES, fakeGroup, OK } from '../fake-group.ts'

const [A, B] = ADDRESSES

/** Members that answer a send after `state.delayMs`, with `state.codeOf` its id. */
function start() {
  const state = { delayMs: 0, isSilent: false, codeOf: (_id: string): number => OK.code, open: 0, openMax: 0 }
  const arrived: string[] = []
  const group = fakeGroup(async ({ request, options: { signal, timeoutMs } }) => {
    const messageId = (request as SendMessageRequest).messages[0]?.systemProperties?.messageId ?? ''
    const offset = arrived.push(messageId)
    if (state.isSilent || messageId === 'slow') return group.silence(timeoutMs, signal)
    state.openMax = Math.max(state.openMax, ++state.open)
    if (state.delayMs > 0) await group.connection.pause(state.delayMs, signal as AbortSignal)
    state.open--
    return { status: { code: state.codeOf(messageId), message: 'status' }, entries: [{ messageId, offset }] }
  })
  const { connection, timers } = group
  Object.assign(group.clock, { mono: () => timers.mono(), sleep: timers.sleep.bind(timers) })
  /** By id: `stored`, or the code and outcome. */
  const results = new Map<string, string>()
  const send = (id: string, topic = 'orders', signal?: AbortSignal, body = id): void =>
    void transmit(
      connection,
      prepareSend('client', topic, [{ body }], () => id),
      { signal },
    ).then(
      ([result]) => results.set(id, result?.messageId === id ? 'stored' : 'mixed up'),
      ({ code, outcome }: DledgerError) => results.set(id, `${code} ${outcome}`),
    )
  const pass = async (ms: number): Promise<void> => {
    await settle()
    for (let passed = 0; passed < ms; passed += 250) {
      timers.advance(250)
      await settle()
    }
  }
  const burst = (count: number, topic = 'orders', signal?: AbortSignal): string[] =>
    Array.from({ length: count }, (_, n) => (send(`${topic}${n}`, topic, signal), `${topic}${n}`))
  const kinds = (ids: readonly string[]) => new Set(ids.map((id) => results.get(id)))
  return { ...group, state, arrived, results, send, pass, burst, kinds }
}

test('a burst that takes longer than the timeout is stored whole and in order, with a bounded part in flight', async () => {
  const { state, arrived, burst, pass, kinds, calls } = start()
  state.delayMs = 1_250
  const ids = burst(30_000)
  await pass(16_000)
  expect(kinds(ids)).toEqual(new Set(['stored', undefined]))
  await pass(4_000)
  expect(kinds(ids)).toEqual(new Set(['stored']))
  expect(arrived).toEqual(ids)
  expect([state.openMax, calls.length]).toEqual([2_048, Math.ceil(30_000 / 512)])
})

test('in an outage, a burst fails at its timeout, and the sends that never left have the outcome none', async () => {
  const { state, arrived, burst, pass, kinds, send, results } = start()
  state.isSilent = true
  const ids = burst(3_000)
  await pass(10_000)
  send('later')
  await pass(4_750)
  expect(results.size).toBe(0)
  await pass(250)
  const left = new Set(arrived)
  expect(kinds(ids.filter((id) => left.has(id)))).toEqual(new Set(['UNAVAILABLE unknown']))
  expect(kinds(ids.filter((id) => !left.has(id)))).toEqual(new Set(['UNAVAILABLE none']))
  await pass(9_750)
  expect(results.has('later')).toBe(false)
  await pass(250)
  expect(results.get('later')).toBe('UNAVAILABLE unknown')
})

test('each send of a request has its own result, and only those that may succeed later are repeated', async () => {
  const { state, arrived, send, pass, results } = start()
  state.codeOf = (id) => {
    if (id === 'bad') return Code.ILLEGAL_MESSAGE_TAG
    return id === 'busy' && arrived.length < 5 ? Code.TOO_MANY_REQUESTS : OK.code
  }
  for (const id of ['first', 'bad', 'busy', 'slow']) send(id)
  await pass(0)
  expect(Object.fromEntries(results)).toEqual({ first: 'stored', bad: 'BAD_REQUEST none' })
  await pass(1_500)
  expect([results.get('busy'), arrived.slice(4)]).toEqual(['stored', ['busy', 'slow']])
})

test('a lone send is an ordinary call', async () => {
  const { send, pass, calls } = start()
  send('alone')
  await pass(0)
  expect(calls.map(({ name }) => name)).toEqual(['SendMessage'])
})

test('a topic at its quota delays no other topic', async () => {
  const { state, burst, pass, kinds } = start()
  state.codeOf = (id) => (id.startsWith('full') ? Code.TOO_MANY_REQUESTS : OK.code)
  const refused = burst(3_000, 'full')
  await pass(250)
  const others = burst(3_000)
  await pass(0)
  expect([kinds(others), kinds(refused)]).toEqual([new Set(['stored']), new Set([undefined])])
})

test('a large request holds back the next until the member has started its calls', async () => {
  const { send, pass, arrived, link } = start()
  const transfer = new AbortController()
  link.transfer = new Promise((resolve) => transfer.signal.addEventListener('abort', resolve))
  send('large', 'orders', undefined, 'x'.repeat(MIB))
  send('small')
  await pass(0)
  expect(arrived).toEqual([])
  transfer.abort()
  await pass(0)
  expect(arrived).toEqual(['large', 'small'])
})

test('calls that share a signal add one listener, and those that had not left are cancelled with the outcome none', async () => {
  const { state, arrived, burst, pass, kinds, calls, send, results } = start()
  state.delayMs = 1_000
  const controller = new AbortController()
  send('other')
  const ids = burst(3_000, 'orders', controller.signal)
  await pass(0)
  expect(getEventListeners(controller.signal, 'abort')).toHaveLength(1)
  controller.abort()
  await pass(0)
  expect(calls.map(({ options }) => options.signal?.aborted)).toEqual([false, true, true, true])
  await pass(1_000)
  expect(kinds(ids.slice(0, arrived.length - 1))).toEqual(new Set(['CANCELLED unknown']))
  expect(kinds(ids.slice(arrived.length - 1))).toEqual(new Set(['CANCELLED none']))
  expect(results.get('other')).toBe('stored')
})

test('a signal keeps no listener after its calls have ended', async () => {
  const { burst, pass } = start()
  const { signal } = new AbortController()
  burst(20, 'orders', signal)
  await pass(0)
  expect(getEventListeners(signal, 'abort')).toEqual([])
})

test('a call that times out leaves its connection to the calls that still use it', async () => {
  const { connection, closed, send, pass } = start()
  let answer = (): void => {}
  const polled = connection.run({ waitMs: 60_000 }, () => new Promise<void>((resolve) => (answer = resolve)))
  send('slow')
  await pass(6_000)
  expect(closed).not.toContain(A)
  answer()
  await polled
  await pass(0)
  expect(closed).toContain(A)
})

test('a process that was paused beyond the timeout still learns the result of its call', async () => {
  const { connection, timers } = start()
  const result = connection.run({}, async (_, __, address) => {
    if (address === B) return 'stored'
    timers.advance(60_000)
    throw new BrokerError('TIMEOUT', 'deadline', { outcome: 'unknown' })
  })
  expect(await result).toBe('stored')
})

test('a call beyond the limit of the waiting calls fails at once, and long polls and control calls do not wait', async () => {
  const { connection } = start()
  const hold = (bytes: number) => connection.run({ bytes }, () => new Promise(() => {}))
  const held = Promise.allSettled([hold(32 * MIB), hold(WAITING_BYTES_MAX)])
  await expect(hold(1)).rejects.toMatchObject({ code: 'BUSY', outcome: 'none' })
  expect(await connection.run({}, async () => 'control')).toBe('control')
  expect(await connection.run({ waitMs: 1 }, async () => 'poll')).toBe('poll')
  await connection.close()
  expect((await held).map((one) => one.status === 'rejected' && one.reason.outcome)).toEqual([
    'unknown',
    'none',
  ])
})

test('a close in the turn of the first send opens no connection, and neither does a later call', async () => {
  const { connection, send, pass, results, calls, closed, timers } = start()
  send('before')
  await connection.close()
  send('after')
  await pass(0)
  expect([...results.values()]).toEqual(['CLOSED none', 'CLOSED none'])
  await expect(connection.runAt(A, { timeoutMs: 1 }, async () => {})).rejects.toMatchObject({
    code: 'CLOSED',
  })
  expect([calls, closed, timers.timers]).toEqual([[], [], 0])
})

test('a close makes its last requests past a silent member, and is bounded if all are silent', async () => {
  const { connection, pass, silence, timers, closed } = start()
  const delivered: string[] = []
  connection.atClose(async (_, { timeoutMs, signal }, address) =>
    address === A ? silence(timeoutMs, signal) : delivered.push(address),
  )
  connection.atClose((_, { timeoutMs, signal }) => silence(timeoutMs, signal))
  connection.atClose(async () => delivered.push('cancelled'))()
  let isClosed = false
  void connection.close().then(() => (isClosed = true))
  await pass(CLOSE_MS_MAX)
  expect([delivered, isClosed, timers.timers]).toEqual([[B], true, 0])
  expect(closed).toEqual(expect.arrayContaining([A, B]))
})
