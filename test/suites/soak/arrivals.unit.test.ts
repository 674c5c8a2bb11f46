import { expect, test } from 'vitest'
import { Arrivals } from './arrivals.ts'

test('only an old, acknowledged message that has not arrived is missing', () => {
  const arrivals = new Arrivals()
  const lost = arrivals.issue(10, 1)
  const repeated = arrivals.issue(10, 2)
  arrivals.excuse(arrivals.issue(10, 3).id)
  arrivals.issue(10, 9)
  expect([arrivals.arrive(repeated.body), arrivals.arrive(repeated.body)]).toEqual([2, undefined])
  expect(arrivals.missing(5)).toEqual([lost.id])
  expect(arrivals.pending).toBe(2)
})

test('a truncated or fabricated body is an error', () => {
  const arrivals = new Arrivals()
  const { body } = arrivals.issue(10, 1)
  expect(() => arrivals.arrive(body.slice(0, -1))).toThrow('never sent')
  expect(() => new Arrivals().arrive(body)).toThrow('never sent')
})
