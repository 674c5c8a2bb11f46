import { expect, test } from 'vitest'
import { byAscendingPriority, queueIdOfPriority } from '../../../src/base/amqp/priority.ts'

test('each priority has its own queue, and the default has the first', () => {
  const digits = [0, 1, 2, 3, 4, 5, 6, 7, 8, 9]
  expect(byAscendingPriority(digits)).toEqual(digits.map(queueIdOfPriority))
  expect(queueIdOfPriority(4)).toBe(0)
})
