import { expect, test } from 'vitest'
import { nodeId } from '../../src/base/brand.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { ProducerRelay } from '../../src/routing/producer-relay.ts'
import { testCalls } from '../support/simulated/test-calls.ts'
import type { Calls } from '../../src/routing/calls/calls.ts'

/** Member 1 is local and member 2 is unreachable. Returns the result and the members asked, for each of two checks. */
async function checkTwice(withProducers: readonly number[], standby = 0): Promise<unknown[]> {
  const asked: number[] = []
  const ask = (member: number): boolean => {
    asked.push(member)
    if (member === 2) throw new BrokerError('CLOSED', 'unreachable')
    return withProducers.includes(member)
  }
  const members = [1, 2, 3].map(nodeId)
  const calls = new Map<unknown, Calls>()
  const relayOf = (id: number): ProducerRelay => {
    const own = testCalls({ id, route: ({ to }) => calls.get(to) })
    calls.set(id, own)
    return new ProducerRelay({
      members: () => members,
      isStandby: (one) => one === standby,
      commands: { check: () => ask(id) },
      calls: own,
    })
  }
  const [relay] = [relayOf(1), relayOf(2), relayOf(3)] as const
  const check = async () => [await relay.check('orders', 'id', new Uint8Array(0)), asked.splice(0)]
  return [await check(), await check()]
}

test('checks start at each member in turn and skip an unreachable one', async () => {
  expect(await checkTwice([1, 3])).toEqual([
    [true, [1]],
    [true, [2, 3]],
  ])
})

test('a check fails after every member was asked once', async () => {
  expect(await checkTwice([])).toEqual([
    [false, [1, 2, 3]],
    [false, [2, 3, 1]],
  ])
})

test('a standby is asked only if no other member has a producer', async () => {
  expect(await checkTwice([1, 3], 1)).toEqual([
    [true, [2, 3]],
    [true, [3]],
  ])
  expect(await checkTwice([1], 1)).toEqual([
    [true, [2, 3, 1]],
    [true, [3, 2, 1]],
  ])
})
