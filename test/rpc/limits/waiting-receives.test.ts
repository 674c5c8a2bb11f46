import { expect, test } from 'vitest'
import {
  MEMORY_LIMIT_BYTES_MIN,
  QUEUES_PER_TOPIC_MAX,
  RECEIVERS_PARKED_MAX,
} from '../../../src/base/limits.ts'
import { planMemory } from '../../../src/base/memory/memory-plan.ts'
import { WaitingReceives } from '../../../src/rpc/limits/waiting-receives.ts'

/** Parks ordinary calls until one is refused, and returns their number. */
function fill(waiting: WaitingReceives, user: string, clientId = '', brokerGroups = 1): number {
  let count = 0
  const park = (): Promise<void> => new Promise(() => void count++)
  for (let tried = 0; tried === count; tried++)
    waiting.during({ user, clientId }, 400, park, brokerGroups).catch(String)
  return count
}

const smallest = (): WaitingReceives => new WaitingReceives(planMemory(MEMORY_LIMIT_BYTES_MIN).waitingBytes)

test('without a memory limit, shares apply before the count limit does', () => {
  const waiting = new WaitingReceives(planMemory(undefined).waitingBytes)
  const [first, second, rest] = ['a', 'b', ''].map((user) => fill(waiting, user))
  expect(second).toBeGreaterThan(1_000)
  expect(first + second + rest).toBe(RECEIVERS_PARKED_MAX)
})

test('on the smallest member, a client can poll each queue of two of the widest topics, and leaves room for others', () => {
  const waiting = smallest()
  expect(fill(waiting, '', 'first')).toBeGreaterThan(2 * QUEUES_PER_TOPIC_MAX)
  expect(fill(waiting, '', 'second')).toBeGreaterThan(256)
})

test('a receive costs more for each broker group at which it waits', () => {
  expect(fill(smallest(), '', '', 3)).toBe(Math.floor(fill(smallest(), '') / 2))
})

test('a call that fails releases its charge', async () => {
  const waiting = smallest()
  const failing = waiting.during({ user: 'a', clientId: 'c' }, 0, () => Promise.reject(new Error('failed')))
  await expect(failing).rejects.toThrow('failed')
  expect([waiting.usedBytes, waiting.largestHolder.user]).toEqual([0, ''])
})
