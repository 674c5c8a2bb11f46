import { expect, test } from 'vitest'
import { IN_FLIGHT_PER_GROUP_QUEUE_CONTENDED_MAX as FEW } from '../../../../../src/base/limits.ts'
import { groupRoom, inFlightMaxOf } from '../../../../../src/broker/machine/consume/claims/group-limits.ts'

test('each group that takes all it may leaves half of the rest to the next', () => {
  const taken: number[] = []
  for (let total = 0; taken.length < 4; total += taken.at(-1) ?? 0) {
    taken.push(groupRoom({ capacity: 1_024, total, own: 0 }))
  }
  expect(taken).toEqual([512, 256, 128, 64])
})

test('when other groups hold the whole capacity, a group still gets a few messages in each queue', () => {
  expect(inFlightMaxOf({ capacity: 1_024, total: 2_000, own: 10 })).toBe(FEW)
})
