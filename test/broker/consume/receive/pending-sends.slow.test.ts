import { expect, test } from 'vitest'
import { InvariantError } from '../../../../src/base/assert.ts'
import { PendingSends } from '../../../../src/broker/consume/receive/pending-sends.ts'

test('a topic is listed with the sum of its sends until the last one is removed', () => {
  const sends = new PendingSends()
  sends.add(7, { count: 2, bytes: 20 })
  sends.add(7, { count: 1, bytes: 5 })
  sends.remove(7, { count: 2, bytes: 20 })
  expect(sends.topics.get(7)).toMatchObject({ count: 1, bytes: 5 })
  sends.remove(7, { count: 1, bytes: 5 })
  expect(sends.topics.size).toBe(0)
})

test('removing what was not added is a defect', () => {
  const sends = new PendingSends()
  expect(() => sends.remove(7, { count: 1, bytes: 5 })).toThrow(InvariantError)
  sends.add(7, { count: 2, bytes: 5 })
  expect(() => sends.remove(7, { count: 1, bytes: 5 })).toThrow(InvariantError)
})
