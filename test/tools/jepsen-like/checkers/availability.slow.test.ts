import { expect, test } from 'vitest'
import { longestPause } from '../../../../src/ops/verify/checkers/pauses.ts'
import { checkAvailability } from '../../../../jepsen-like/checkers/availability.ts'
import { History } from '../../../../jepsen-like/history.ts'
import { secondsOf } from '../../../../jepsen-like/report/series.ts'

const STEADY = { wasStalled: false, isShared: false }
const RULES = { pauseMsMax: new Map([['kill', 1_000]]), backMsMax: 5_000, stalls: [], machine: STEADY }

/** A history whose clock the test sets. */
class HistoryBuilder {
  time = 0
  readonly history = new History(() => this.time)

  /** One send a time, acknowledged at once. */
  acks(...times: readonly number[]): this {
    for (const time of times) {
      this.time = time
      this.history.ok(1, this.history.invoke(1, { f: 'send', key: `at-${time}` }))
    }
    return this
  }

  fault(phase: 'begin' | 'end' | 'healed', time: number, fault = 'kill'): this {
    this.time = time
    this.history.nemesis(fault, phase, 'member 1')
    return this
  }

  judge(stalls: readonly { begin: number; end: number }[] = []): ReturnType<typeof checkAvailability> {
    return checkAvailability(this.history.events, { ...RULES, stalls })
  }
}

test('the longest pause counts from the fault on, to the ack after it', () => {
  expect(longestPause([0, 90, 700, 800], 100, 750)).toBe(600)
  expect(longestPause([0, 90], 100, 750)).toBe(650)
  expect(longestPause([0, 5_000, 5_100], 5_050, 5_060)).toBe(50)
})

test('a pause within the bound of its kind is true, and is told by kind', () => {
  const builder = new HistoryBuilder()
    .acks(0)
    .fault('begin', 10)
    .acks(900)
    .fault('end', 950)
    .fault('healed', 960)
    .acks(970)
  expect(builder.judge()).toMatchObject({
    verdict: true,
    kinds: [{ fault: 'kill', count: 1, alone: 1, pauseMs: 890, pauseMsMax: 1_000 }],
  })
})

test('a pause beyond the bound is false and says when and to whom', () => {
  const builder = new HistoryBuilder()
    .acks(0)
    .fault('begin', 10)
    .acks(1_500)
    .fault('healed', 1_600)
    .acks(1_700)
  expect(builder.judge()).toMatchObject({
    verdict: false,
    details: ['kill at 0 s (member 1): no write was acknowledged for 1490 ms'],
  })
})

test('time in which the harness itself stood still is not held against the group', () => {
  const builder = new HistoryBuilder()
    .acks(0)
    .fault('begin', 10)
    .acks(1_500)
    .fault('healed', 1_600)
    .acks(1_700)
  expect(builder.judge([{ begin: 200, end: 800 }])).toMatchObject({ verdict: true })
})

test('faults at the same time are not held against the bound of one, but writes must come back', () => {
  const together = new HistoryBuilder().acks(0).fault('begin', 10).fault('begin', 20, 'cut').acks(4_000)
  together.fault('healed', 4_100).fault('healed', 4_100, 'cut').acks(4_200)
  expect(together.judge()).toMatchObject({ verdict: true })
  const never = new HistoryBuilder().acks(0).fault('begin', 10, 'cut').fault('end', 20, 'cut').acks(5_100)
  expect(never.judge()).toMatchObject({
    verdict: false,
    details: ['writes were not back 5000 ms after the end of cut (member 1)'],
  })
})

test('writes must be back in time after the end of a fault, however long the group takes to heal', () => {
  const builder = new HistoryBuilder().acks(0).fault('begin', 10, 'cut').fault('end', 1_000, 'cut')
  expect(builder.fault('healed', 7_000, 'cut').acks(7_100).judge()).toMatchObject({ verdict: false })
})

test('a shared machine excuses a pause, and not that writes did not come back', () => {
  const machine = { ...STEADY, isShared: true }
  const paused = new HistoryBuilder()
    .acks(0)
    .fault('begin', 10)
    .acks(1_500)
    .fault('healed', 1_600)
    .acks(1_700)
  expect(checkAvailability(paused.history.events, { ...RULES, machine }).verdict).toBe(true)
  const away = new HistoryBuilder().acks(0).fault('begin', 10).fault('end', 1_000).fault('healed', 7_000)
  away.history.invoke(1, { f: 'send', key: 'unanswered' })
  expect(checkAvailability(away.history.events, { ...RULES, machine }).verdict).toBe(false)
  expect(checkAvailability(away.acks(7_100).history.events, { ...RULES, machine }).verdict).toBe(true)
})

test('when clients stopped writing with the last fault, nobody waited in vain', () => {
  const builder = new HistoryBuilder().acks(0, 900).fault('begin', 910, 'cut').fault('end', 1_000, 'cut')
  builder.time = 20_000
  builder.history.ok(2, builder.history.invoke(2, { f: 'receive' }))
  expect(builder.judge()).toMatchObject({ verdict: true })
})

test('a write that was given up long after the end of a fault shows that writes did not come back', () => {
  const builder = new HistoryBuilder().acks(0).fault('begin', 10, 'cut').fault('end', 1_000, 'cut')
  const ref = builder.history.invoke(1, { f: 'send', key: 'a' })
  builder.time = 16_000
  builder.history.info(1, ref, 'nobody knows')
  expect(builder.judge()).toMatchObject({ verdict: false })
})

test('a run without a fault says nothing', () => {
  expect(new HistoryBuilder().acks(0, 100).judge()).toMatchObject({ verdict: 'unknown' })
})

test('the drawn seconds count a send where it was acknowledged, with its latency', () => {
  const { history } = new HistoryBuilder().acks(100, 200, 2_100)
  expect(secondsOf(history.events, 0).map((one) => one.acknowledged)).toEqual([2, 0, 1])
})
