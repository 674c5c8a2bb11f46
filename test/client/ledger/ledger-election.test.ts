import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { Connection } from '../../../src/client/calls/connection.ts'
import { LedgerHandle } from '../../../src/client/ledger/ledger.ts'
import { settle } from '../../support/simulated/manual-clock.ts'
import { type Call, dropped, fakeGroup } from '../fake-group.ts'

const GRANT = { token: 7, validMs: 8_000 }

/** `pausedMs` moves the monotonic clock without running a timer, as SIGSTOP does. */
function election() {
  const world = { pausedMs: 0, answer: (_call: Call): unknown => GRANT }
  const { connection: base, timers, calls } = fakeGroup((call) => world.answer(call))
  const clock = {
    ...base.options.clock,
    mono: () => timers.mono() + world.pausedMs,
    sleep: timers.sleep.bind(timers),
  }
  const connection = new Connection({ ...base.options, clock })
  const pass = async (ms: number): Promise<void> => {
    for (let passed = 0; passed < ms; passed += 250) {
      timers.advance(250)
      await settle()
    }
  }
  return { world, timers, calls, pass, connection, ledger: new LedgerHandle(connection, 'l') }
}

test('a writer keeps its lease through a short outage, and leaves no timer when it resigns', async () => {
  const { ledger, world, pass, calls, timers } = election()
  const writer = await ledger.lead()
  world.answer = () => Promise.reject(dropped())
  await pass(6_000)
  world.answer = () => GRANT
  await pass(20_000)
  expect([writer.signal.aborted, calls.at(-1).request.token]).toEqual([false, 7])
  await writer.resign()
  await settle()
  expect([writer.signal.aborted, calls.at(-1).name, timers.timers]).toEqual([true, 'Resign', 0])
})

test('the lease counts from the request, and ends without any answer', async () => {
  const { ledger, world, pass } = election()
  world.answer = ({ request }) =>
    request.token === 0 ? pass(2_000).then(() => GRANT) : new Promise(() => {})
  const { signal } = await ledger.lead()
  let events = 0
  signal.addEventListener('abort', () => events++)
  await pass(5_750)
  expect(events).toBe(0)
  await pass(250)
  expect(events).toBe(1)
})

test('after a pause or a suspension, the signal is aborted before any timer runs', async () => {
  const { ledger, world, timers } = election()
  const [first, second] = [await ledger.lead(), await ledger.lead()]
  world.pausedMs = 8_000
  expect(first.signal.aborted).toBe(true)
  expect(() => second.signal.throwIfAborted()).toThrow('not renewed in time')
  const third = await ledger.lead()
  timers.wallOffsetMs = 8_000
  expect(third.signal.reason).toMatchObject({ code: 'WRITER_FENCED' })
})

test('a win that arrives after its lease is not handed out', async () => {
  const { ledger, world } = election()
  world.answer = () => {
    world.pausedMs = 9_000
    world.answer = () => ({ ...GRANT, token: 9 })
    return GRANT
  }
  expect((await ledger.lead()).token).toBe(9)
})

test.each(['WRITER_FENCED', 'CLOSED'])('the signal aborts with %s before the lease ends', async (code) => {
  const { ledger, world, pass, connection } = election()
  const { signal } = await ledger.lead()
  world.answer = () => Promise.reject(new BrokerError('WRITER_FENCED', 'deposed'))
  if (code === 'CLOSED') void connection.close()
  await pass(1_500)
  expect(signal.reason).toMatchObject({ code })
})

test('a cancelled candidate leaves the queue', async () => {
  const { ledger, world, calls } = election()
  const abort = new AbortController()
  world.answer = () => {
    abort.abort()
    return { token: 0 }
  }
  await expect(ledger.lead({ signal: abort.signal })).rejects.toMatchObject({ code: 'CANCELLED' })
  expect(calls.map(({ name }) => name)).toEqual(['Campaign', 'Resign'])
})

test('a watch yields the writer at the start and after each change', async () => {
  const { ledger, world, connection } = election()
  const answers = [null, null, { token: 7 }, { token: 7 }, null]
  world.answer = () => ({ writer: answers.shift() })
  const tokens: unknown[] = []
  for await (const writer of ledger.writers()) if (tokens.push(writer?.token) === 3) void connection.close()
  expect(tokens).toEqual([undefined, 7, undefined])
})
