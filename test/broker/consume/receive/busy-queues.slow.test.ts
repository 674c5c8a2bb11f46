import { expect, test } from 'vitest'
import { InvariantError } from '../../../../src/base/assert.ts'
import { BusyQueues } from '../../../../src/broker/consume/receive/busy-queues.ts'

test('the plans of a round share queues, and each round frees only its own', () => {
  const busy = new BusyQueues()
  const first = busy.occupy([[1, 2], [2]])
  const second = busy.occupy([[3]])
  expect([...busy.queues]).toEqual([1, 2, 3])
  busy.release(first)
  expect([...busy.queues]).toEqual([3])
  busy.release(second)
  expect(busy.queues.size).toBe(0)
})

test('a round without a queue, a second round in a queue and a second release are defects', () => {
  const busy = new BusyQueues()
  expect(() => busy.occupy([[]])).toThrow(InvariantError)
  const round = busy.occupy([[1]])
  expect(() => busy.occupy([[1]])).toThrow(InvariantError)
  busy.release(round)
  expect(() => busy.release(round)).toThrow(InvariantError)
})
