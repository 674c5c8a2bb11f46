import { expect, test } from 'vitest'
import {
  BYTES_PER_PERIOD_MAX,
  CALLS_PER_PERIOD_MAX,
  GRACE_BYTES_MAX,
  GRACE_MS,
  PERIOD_MS,
  UNAUTHENTICATED_CONNECTIONS_MAX,
  UnauthenticatedConnections,
} from '../../../src/rpc/limits/unauthenticated.ts'
import { ManualClock, QuietLogger } from '../../support/simulated/manual-clock.ts'

class FakeConnection {
  readonly host: string
  bytesRead = 0
  state: 'open' | 'draining' | 'closed' = 'open'

  constructor(host = 'a') {
    this.host = host
  }

  drain(): void {
    this.state = 'draining'
  }

  destroy(): void {
    this.state = 'closed'
  }
}

function start() {
  const clock = new ManualClock()
  const all = new UnauthenticatedConnections(clock, new QuietLogger())
  const connection = new FakeConnection()
  return { clock, all, connection, budget: all.add(connection) }
}

test('refused calls do not extend the time to authenticate', () => {
  const { clock, all, connection, budget } = start()
  clock.advance(PERIOD_MS - 1)
  budget.countCall()
  expect(connection.state).toBe('open')
  clock.advance(1)
  expect(connection.state).toBe('draining')
  clock.advance(GRACE_MS)
  expect([connection.state, all.count, all.closed.total, clock.timers]).toEqual(['closed', 0, 1, 0])
})

test('a connection that authenticates is left alone, also during the grace period', () => {
  const { clock, all, connection, budget } = start()
  clock.advance(PERIOD_MS)
  all.delete(budget)
  clock.advance(10 * PERIOD_MS)
  expect([connection.state, clock.timers]).toEqual(['draining', 0])
})

test('a watch renews the budgets while it lasts, and the idle probe is then closed without a warning', () => {
  const { clock, all, connection, budget } = start()
  budget.beginOpenCall()
  for (let period = 0; period < 5; period++) {
    connection.bytesRead += BYTES_PER_PERIOD_MAX
    for (let n = 0; n < CALLS_PER_PERIOD_MAX; n++) budget.countCall()
    clock.advance(PERIOD_MS)
  }
  expect(connection.state).toBe('open')
  budget.endOpenCall()
  clock.advance(2 * PERIOD_MS + GRACE_MS)
  expect([connection.state, all.closed.total]).toEqual(['closed', 0])
})

test('too many bytes drain a connection, and more than a window close it at once', () => {
  const { connection, budget } = start()
  connection.bytesRead = BYTES_PER_PERIOD_MAX + 1
  budget.check()
  expect(connection.state).toBe('draining')
  connection.bytesRead += GRACE_BYTES_MAX
  budget.check()
  expect(connection.state).toBe('closed')
})

test('the grace bytes can be advanced only in the first period', () => {
  const { clock, connection, budget } = start()
  budget.beginOpenCall()
  for (const state of ['open', 'draining']) {
    budget.advanceGraceBytes()
    connection.bytesRead += GRACE_BYTES_MAX
    budget.check()
    expect(connection.state).toBe(state)
    clock.advance(PERIOD_MS)
  }
})

test('one call too many closes a connection', () => {
  const { connection, budget } = start()
  for (let n = 0; n < CALLS_PER_PERIOD_MAX; n++) expect(budget.countCall()).toBe(true)
  expect([budget.countCall(), connection.state]).toEqual([false, 'closed'])
})

test('a flood from one host displaces only its own oldest connections', () => {
  const { all, connection } = start()
  const flood = Array.from({ length: 2 * UNAUTHENTICATED_CONNECTIONS_MAX }, () => new FakeConnection('b'))
  for (const one of flood) all.add(one)
  expect([connection.state, all.count]).toEqual(['open', UNAUTHENTICATED_CONNECTIONS_MAX])
  expect(flood.findIndex(({ state }) => state === 'open')).toBe(UNAUTHENTICATED_CONNECTIONS_MAX + 1)
})
