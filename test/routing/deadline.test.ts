import { describe, expect, test } from 'vitest'
import { DeadlineExceeded, Deadline, dueMonoOf } from '../../src/routing/deadline.ts'
import { ManualClock } from '../support/simulated/manual-clock.ts'

const never = new Promise<never>(() => undefined)

describe('waiting', () => {
  test('gives what the promise gives while there is time', async () => {
    const deadline = new Deadline(new ManualClock(), 100)
    expect(await deadline.wait(Promise.resolve(5))).toBe(5)
    await expect(deadline.wait(Promise.reject(new Error('no')))).rejects.toThrow('no')
    expect(deadline.over).toBeUndefined()
    deadline.close()
  })

  test('ends when the time is over', async () => {
    const clock = new ManualClock()
    const deadline = new Deadline(clock, 100)
    const waiting = expect(deadline.wait(never)).rejects.toThrow(DeadlineExceeded)
    clock.advance(99)
    expect([deadline.over, deadline.remainingMs()]).toEqual([undefined, 1])
    clock.advance(1)
    await waiting
    expect(deadline.over).toBeInstanceOf(DeadlineExceeded)
    await expect(deadline.wait(never)).rejects.toThrow(DeadlineExceeded)
  })

  test('ends when the client is gone', async () => {
    const client = new AbortController()
    const deadline = new Deadline(new ManualClock(), 100, client.signal)
    const waiting = expect(deadline.wait(never)).rejects.toMatchObject({ code: 'CANCELLED' })
    client.abort()
    await waiting
  })

  test('ends when it is abandoned', async () => {
    const deadline = new Deadline(new ManualClock(), 100)
    const waiting = expect(deadline.wait(never)).rejects.toMatchObject({ code: 'CLOSED' })
    deadline.abandon()
    await waiting
  })

  test('for a client that was gone before ends at once', async () => {
    const deadline = new Deadline(new ManualClock(), 100, AbortSignal.abort())
    await expect(deadline.wait(never)).rejects.toMatchObject({ code: 'CANCELLED' })
  })
})

test('the signal aborts when the time is over, whenever it is asked for', () => {
  const clock = new ManualClock()
  const deadline = new Deadline(clock, 100)
  const early = deadline.signal
  expect(early.aborted).toBe(false)
  clock.advance(100)
  expect([early.aborted, deadline.signal.aborted]).toEqual([true, true])
  const late = new Deadline(clock, 100)
  clock.advance(1)
  expect(late.signal.aborted).toBe(true)
})

test('closing leaves no timer and no listener', () => {
  const clock = new ManualClock()
  const client = new AbortController()
  const deadline = new Deadline(clock, 100, client.signal)
  deadline.close()
  client.abort()
  expect([clock.timers, deadline.over]).toEqual([0, undefined])
})

describe('the answer is due', () => {
  test.each([
    ['half a second before the usual deadline', 3000, 2500],
    ['less before a near one', 800, 400],
    ['but 300 ms at least', 500, 200],
    ['at once when there is no time', 200, 0],
    ['after 10 s without a deadline', Number.POSITIVE_INFINITY, 10_000],
    ['after a minute at the latest', 3600_000, 60_000],
  ])('%s', (_, leftMs, dueMs) => {
    expect(dueMonoOf(1000 + leftMs, 1000)).toBe(1000 + dueMs)
  })
})

test.each<[string, (deadline: Deadline) => unknown]>([
  ['over', (deadline) => deadline.over],
  ['signal', (deadline) => deadline.signal],
  ['wait', (deadline) => deadline.wait(never).catch(() => undefined)],
])('a lazy timer starts at the first use of %s, unless the deadline is closed', (_, use) => {
  const clock = new ManualClock()
  const open = new Deadline(clock, 100, undefined, 'lazy')
  const closed = new Deadline(clock, 100, undefined, 'lazy')
  closed.close()
  use(closed)
  clock.advance(40)
  expect(clock.timers).toBe(0)
  use(open)
  clock.advance(60)
  expect(open.over).toBeInstanceOf(DeadlineExceeded)
})
