import { expect, test } from 'vitest'
import { checkDelays } from '../../../../jepsen-like/checkers/delays.ts'
import { HistoryBuilder } from './history-builder.ts'

const RULES = { earlyMsMax: 20, lateMsMax: 1_000 }

function sent(due: number): HistoryBuilder {
  return new HistoryBuilder().ok({ f: 'send', key: 'a', due })
}

test('a message that comes soon after it is due is on time, and how late is told', () => {
  const found = checkDelays(sent(500).at(540).receives('a').events, RULES)
  expect(found).toEqual({ early: [], late: [], lateness: { count: 1, p50: 40, p99: 40, max: 40 } })
})

test('one that comes before it is due is early', () => {
  expect(checkDelays(sent(500).at(400).receives('a').events, RULES).early).toEqual(['a came 100 ms early'])
})

test('a few milliseconds are a matter of clocks', () => {
  expect(checkDelays(sent(500).at(490).receives('a').events, RULES).early).toEqual([])
})

test('one that comes long after it is due is late', () => {
  const found = checkDelays(sent(500).at(3_000).receives('a').events, RULES)
  expect(found.late).toEqual(['a came 2500 ms late, and nothing was wrong'])
})

test('one that waited for a fault to heal is not late', () => {
  const found = checkDelays(sent(500).fault('kill', 400, 2_500).at(3_000).receives('a').events, RULES)
  expect(found.late).toEqual([])
  expect(found.lateness.count).toBe(0)
})

test('a fault that was healed before excuses nothing', () => {
  const found = checkDelays(sent(500).fault('kill', 100, 400).at(3_000).receives('a').events, RULES)
  expect(found.late).toHaveLength(1)
})

test('what is stored after it was due is late from then on', () => {
  const builder = new HistoryBuilder().at(2_000).ok({ f: 'send', key: 'a', due: 500 }).at(2_100).receives('a')
  expect(checkDelays(builder.events, RULES).lateness.max).toBe(100)
})
