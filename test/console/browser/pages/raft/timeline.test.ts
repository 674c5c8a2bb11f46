import { expect, test } from 'vitest'
import { barsOf, tenuresOf } from '../../../../../src/console/browser/pages/raft/timeline.ts'
import type { LeaderTerm } from '../../../../../src/rpc/generated/monitor-types.ts'

function term(number: number, leaderId: number, startMs: number, endMs?: number): LeaderTerm {
  return {
    group: 'g0',
    term: number,
    leaderId,
    startMs,
    cause: '',
    ...(endMs === undefined ? {} : { endMs }),
  }
}

test('failed elections become one gap between two leaders', () => {
  const terms = [term(1, 1, 0, 250), term(2, 0, 300, 400), term(3, 2, 500), { ...term(9, 3, 0), group: 'g1' }]
  const tenures = tenuresOf(terms, 'g0')
  expect(tenures.map(({ leaderlessMs }) => leaderlessMs)).toEqual([undefined, 250])
  expect(barsOf(tenures, 1_000)).toEqual([
    { leaderId: 1, term: 1, left: 0, width: 0.25 },
    { leaderId: 0, term: 1, left: 0.25, width: 0.25 },
    { leaderId: 2, term: 3, left: 0.5, width: 0.5 },
  ])
})

test('a leader that steps down late ends where its successor starts', () => {
  const tenures = tenuresOf([term(1, 1, 0, 800), term(2, 2, 500)], 'g0')
  expect(tenures.map(({ endMs }) => endMs)).toEqual([500, undefined])
  expect(barsOf(tenures, 1_000).map(({ leaderId }) => leaderId)).toEqual([1, 2])
})

test('a group without a leader ends in a gap', () => {
  expect(barsOf(tenuresOf([term(1, 1, 0, 500)], 'g0'), 1_000).at(-1)).toEqual({
    leaderId: 0,
    term: 1,
    left: 0.5,
    width: 0.5,
  })
})

test('no terms give no bars', () => {
  expect(barsOf(tenuresOf([], 'g0'), 1_000)).toEqual([])
})
