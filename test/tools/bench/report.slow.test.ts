import { expect, test } from 'vitest'
import { median } from '../../../bench/support/report.ts'

test('the median is the middle of the sorted values', () => {
  expect([median([]), median([3]), median([10, 9, 100]), median([4, 1, 2, 3])]).toEqual([0, 3, 10, 2.5])
})
