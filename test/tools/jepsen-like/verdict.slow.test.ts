import { expect, test } from 'vitest'
import { checkInjected } from '../../../jepsen-like/checkers/injected.ts'
import { verdictOfTooFewWrites, verdictOfSlow } from '../../../jepsen-like/verdict.ts'
import { judgeQueue } from '../../../jepsen-like/workloads/judges.ts'
import { HistoryBuilder } from './checkers/history-builder.ts'

const STEADY = { wasStalled: false, isShared: false }
const SHARED = { wasStalled: false, isShared: true }
const STALLED = { wasStalled: true, isShared: false }
const INJECTED = { begun: 3, wrong: [], slow: [], late: [], doubts: [] }

test('a shared machine excuses a pause and no outage, one that stood still excuses both', () => {
  expect([STEADY, SHARED, STALLED].map((machine) => verdictOfSlow('pause', machine))).toEqual([
    false,
    true,
    'unknown',
  ])
  expect([STEADY, SHARED, STALLED].map((machine) => verdictOfSlow('outage', machine))).toEqual([
    false,
    false,
    'unknown',
  ])
})

test('a late recovery is reported on a shared machine, and fails elsewhere', () => {
  const late = ['after kill-follower the members agreed on a leader only 10400 ms later']
  for (const wasStalled of [false, true])
    expect(checkInjected({ ...INJECTED, late }, { ...SHARED, wasStalled })).toMatchObject({
      verdict: true,
      details: late,
    })
  expect(checkInjected({ ...INJECTED, late }, STEADY).verdict).toBe(false)
})

test('a group that never got a leader again is false on a shared machine too', () => {
  const gaveUp = { ...INJECTED, slow: ['after kill-leader: the group did not settle in 45000 ms'] }
  expect(checkInjected(gaveUp, SHARED).verdict).toBe(false)
  expect(checkInjected(gaveUp, STALLED).verdict).toBe('unknown')
})

test('a group that takes no command that begins a fault is false, not a run without faults', () => {
  const refused = { ...INJECTED, begun: 0, slow: ['transfer-leader: nobody leads'] }
  expect(checkInjected(refused, SHARED).verdict).toBe(false)
})

test('faults that could do nothing, or none at all, say nothing', () => {
  expect(checkInjected({ ...INJECTED, begun: 0 }, STEADY).verdict).toBe('unknown')
  expect(checkInjected({ ...INJECTED, doubts: ['nobody voted'] }, STEADY).verdict).toBe('unknown')
  expect(checkInjected(INJECTED, STEADY).verdict).toBe(true)
})

test('too few acknowledged writes are the fault of the group when most were not taken', () => {
  expect(verdictOfTooFewWrites(3, 12, SHARED)).toBe(false)
  expect(verdictOfTooFewWrites(3, 12, STALLED)).toBe('unknown')
  expect(verdictOfTooFewWrites(12, 3, SHARED)).toBe('unknown')
})

test('a queue that took hardly any send is false, and one that was hardly used is unknown', () => {
  const rules = { invisibleMs: 1_000, acknowledgedMin: 2, drained: true }
  const used = new HistoryBuilder().ok({ f: 'send', key: 'a' }).receives('a')
  expect(judgeQueue('queue', used.events, rules).verdict).toBe('unknown')
  const down = used.info({ f: 'send', key: 'b' }).fail({ f: 'send', key: 'c' })
  expect(judgeQueue('queue', down.events, rules)).toMatchObject({
    verdict: false,
    details: ['only 1 sends were acknowledged, 2 were not'],
  })
})
