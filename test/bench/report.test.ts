/** Medians and aims. */
import { expect, test } from 'vitest'
import { median, reached } from '../../bench/report.ts'

test('the median is the middle of the sorted values', () => {
  expect([median([]), median([3]), median([10, 9, 100]), median([4, 1, 2, 3])]).toEqual([0, 3, 10, 2.5])
})

test('an aim is reached by its own rule', () => {
  const aim = { what: 'a', value: 2, bound: 2 }
  expect(reached({ ...aim, rule: 'at least' })).toBe(true)
  expect(reached({ ...aim, rule: 'at most' })).toBe(true)
  expect(reached({ ...aim, rule: 'under' })).toBe(false)
})
