import { expect, test } from 'vitest'
import { stuckIn } from '../../../../jepsen-like/checkers/stuck.ts'
import { HistoryBuilder } from './history-builder.ts'

const MAX = 1_000

function sent(due = 0): HistoryBuilder {
  return new HistoryBuilder().ok({ f: 'send', key: 'a', due })
}

test('a message that is handed out in time is not stuck', () => {
  expect(stuckIn(sent().at(1_000).receives('a').events, MAX)).toEqual([])
})

test('one that comes long after it was stored, though nothing was wrong, was stuck', () => {
  expect(stuckIn(sent().at(3_000).receives('a').events, MAX)).toEqual([
    'a was delivered only after 3000 fault-free ms',
  ])
})

test('one that had not come when the run ended is stuck too', () => {
  expect(stuckIn(sent().at(3_000).receives().events, MAX)).toEqual([
    'a was still undelivered after 3000 fault-free ms',
  ])
})

test('a delayed message waits for its time', () => {
  expect(stuckIn(sent(2_500).at(3_000).receives('a').events, MAX)).toEqual([])
})

test('faults excuse the time that they take, once, and not what is between them', () => {
  const builder = sent().fault('kill', 100, 1_000).fault('cut', 500, 1_500).fault('kill', 2_000, 2_900)
  expect(stuckIn(builder.at(3_300).receives('a').events, MAX)).toEqual([])
  expect(stuckIn(builder.at(3_700).receives('b').events, MAX)).toEqual([])
  const longer = sent().fault('kill', 100, 1_000).fault('cut', 2_000, 2_900)
  expect(stuckIn(longer.at(3_000).receives('a').events, MAX)).toEqual([
    'a was delivered only after 1200 fault-free ms',
  ])
})
