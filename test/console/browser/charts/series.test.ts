import { expect, test } from 'vitest'
import { columnsOf, isolatedIndexes, summaryOf } from '../../../../src/console/browser/charts/series.ts'

test('an absent value and a missing sample are gaps, and zero is a value', () => {
  const rows = [{ timeMs: 0, value: 0 }, { timeMs: 5 }, { timeMs: 10, value: 2 }, { timeMs: 40, value: 3 }]
  expect(columnsOf(rows, 5, [({ value }) => value])).toEqual({
    timesMs: [0, 5, 10, 15, 40],
    values: [[0, null, 2, null, 3]],
  })
})

test('a summary ignores gaps, and has no latest value after one', () => {
  expect(summaryOf([1, null, 3, null])).toEqual({ latest: undefined, min: 1, mean: 2, max: 3 })
  expect(summaryOf([null])).toBeUndefined()
})

test('only a value between gaps becomes a dot', () => {
  expect(isolatedIndexes([0, null, 1, 2, null, 3])).toEqual([0, 5])
})
