import { setImmediate as settle } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { aligned, NOTHING_DUE, repeat } from '../../../src/base/tasks/repeat.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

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

test('a repeater with nothing due has no timer, and a wake arms one only if something is due', () => {
  const clock = new ManualClock()
  let due = 0
  const repeater = repeat(
    clock,
    () => (due > 0 ? 100 : NOTHING_DUE),
    () => void due--,
  )
  repeater.start()
  repeater.wake()
  expect(clock.timers).toBe(0)
  due = 2
  repeater.wake()
  clock.advance(60)
  repeater.wake()
  clock.advance(40)
  expect([due, clock.timers]).toEqual([1, 1])
  clock.advance(100)
  expect([due, clock.timers]).toEqual([0, 0])
  due = 1
  repeater.stop()
  repeater.wake()
  expect(clock.timers).toBe(0)
})

test('aligned repeaters run at the same moments, whenever they were started', () => {
  const clock = new ManualClock()
  const moments: number[][] = [[], []]
  for (const own of moments) {
    clock.advance(130)
    repeat(clock, aligned(clock, 1000), () => void own.push(clock.mono())).start()
  }
  for (let ms = 0; ms < 3000; ms += 10) clock.advance(10)
  expect(moments[0]).toHaveLength(3)
  expect(moments[1]).toEqual(moments[0])
})
