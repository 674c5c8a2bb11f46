import { setImmediate as settle } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { repeat } from '../../../src/base/tasks/repeat.ts'
import { ManualClock } from '../../support/manual-clock.ts'

function setUp() {
  const clock = new ManualClock()
  const rounds: { end: () => void; isCurrent: () => boolean }[] = []
  const repeater = repeat(clock, 100, (isCurrent) => new Promise((end) => rounds.push({ end, isCurrent })))
  const endRound = async () => {
    rounds.at(-1)?.end()
    await settle()
  }
  return { clock, rounds, repeater, endRound }
}

test('the pause runs from the end of a round, and a poke cuts it short', async () => {
  const { clock, rounds, repeater, endRound } = setUp()
  repeater.poke()
  repeater.start()
  repeater.start()
  expect([rounds.length, clock.timers]).toEqual([0, 1])
  clock.advance(1000)
  await endRound()
  clock.advance(99)
  expect(rounds).toHaveLength(1)
  repeater.poke()
  expect([rounds.length, clock.timers]).toEqual([2, 0])
})

test('a round that outlives a stop is not current, and overlaps no round of the next start', async () => {
  const { clock, rounds, repeater, endRound } = setUp()
  repeater.start()
  repeater.poke()
  repeater.stop()
  repeater.start()
  repeater.poke()
  clock.advance(1000)
  expect(rounds).toHaveLength(1)
  await endRound()
  clock.advance(100)
  expect(rounds.map(({ isCurrent }) => isCurrent())).toEqual([false, true])
})

test('a stop leaves no timer, in a pause or in a round', async () => {
  const { clock, repeater, endRound } = setUp()
  repeater.start()
  repeater.stop()
  expect(clock.timers).toBe(0)
  repeater.start()
  repeater.poke()
  repeater.stop()
  await endRound()
  expect(clock.timers).toBe(0)
})

test('an immediate start waits only for the round from before the stop', async () => {
  const { clock, rounds, repeater, endRound } = setUp()
  repeater.startNow()
  repeater.stop()
  repeater.startNow()
  expect(rounds).toHaveLength(1)
  await endRound()
  expect(rounds.map(({ isCurrent }) => isCurrent())).toEqual([false, true])
  const timersWhenSettled = repeater.settled().then(() => clock.timers)
  await settle()
  await endRound()
  repeater.startNow()
  expect([await timersWhenSettled, rounds.length]).toEqual([1, 2])
})
