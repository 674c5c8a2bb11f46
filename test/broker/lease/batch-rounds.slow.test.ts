import { expect, test } from 'vitest'
import { logIndex } from '../../../src/base/brand.ts'
import { BatchRounds } from '../../../src/broker/lease/batch-rounds.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

/** `round` proposes a batch of each member, commits them all, and returns how long each was allowed to wait. */
function roundsOf(commitMs: number) {
  const clock = new ManualClock()
  const waitsMs: number[] = []
  const rounds = new BatchRounds({
    clock,
    log: {
      propose: async ({ isDeferred, deferralMs = Number.NaN }) => {
        waitsMs.push(isDeferred === true ? deferralMs : 0)
        return { index: logIndex(1), reply: { type: 'done' } }
      },
    },
  })
  const round = async (members: string, messageCount = 2, size = 100): Promise<number[]> => {
    const applied = members.split('').map((one) => rounds.propose(one, messageCount, { size, chunks: [] }))
    clock.advance(commitMs)
    await Promise.all(applied)
    return waitsMs.splice(0)
  }
  return { clock, round }
}

test.each([
  [0.25, 0],
  [1, 2],
  [100, 5],
])('with commits of %f ms, busy holders wait up to %i ms for the last one', async (commitMs, waitMs) => {
  const { round } = roundsOf(commitMs)
  await round('abc')
  for (const members of ['cab', 'abc']) expect(await round(members)).toEqual([waitMs, waitMs, 0])
})

test('a holder that has stopped is not waited for', async () => {
  const { clock, round } = roundsOf(1)
  await round('ab')
  clock.advance(2)
  expect(await round('a')).toEqual([0])
})

test.each([
  [1, 100],
  [2, 256 * 1024],
])('a batch of %i messages and %i bytes neither waits nor is waited for', async (messageCount, size) => {
  const { round } = roundsOf(1)
  await round('ab')
  expect(await round('a', messageCount, size)).toEqual([0])
  expect(await round('b')).toEqual([0])
})
