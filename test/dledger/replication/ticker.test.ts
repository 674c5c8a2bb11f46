import { expect, test } from 'vitest'
import { Ticker } from '../../../src/dledger/replication/ticker.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

function started(ticksUntilDue: number) {
  const clock = new ManualClock()
  const firedAt: number[] = []
  const ticker = new Ticker(clock, 25, () => void firedAt.push(clock.mono()))
  ticker.start()
  ticker.expect(ticksUntilDue)
  return { clock, ticker, firedAt }
}

test('ticks are counted when they are taken, and their fractions add up', () => {
  const { clock, ticker, firedAt } = started(6)
  const counts = [20, 20, 40, 20, 20].map((ms) => {
    clock.advance(ms)
    const ticks = ticker.take(clock.mono())
    ticker.expect(6)
    return ticks
  })
  expect(counts).toEqual([0, 1, 2, 1, 0])
  expect([firedAt, clock.timers]).toEqual([[], 1])
  clock.advance(130)
  expect([firedAt, ticker.take(clock.mono())]).toEqual([[250], 6])
})

test('a pause of the process counts only the ticks that were expected', () => {
  const { clock, ticker, firedAt } = started(6)
  clock.advance(5000)
  expect([ticker.take(clock.mono()), ticker.take(clock.mono())]).toEqual([6, 0])
  ticker.expect(1)
  clock.advance(25)
  expect([firedAt, ticker.take(clock.mono())]).toEqual([[150, 5025], 1])
})

test('an input that makes an earlier tick due moves the timer', () => {
  const { clock, ticker, firedAt } = started(6)
  clock.advance(60)
  expect(ticker.take(clock.mono())).toBe(2)
  ticker.expect(1)
  clock.advance(100)
  expect(firedAt).toEqual([75])
})

test('a stopped ticker has no timer and counts nothing', () => {
  const { clock, ticker } = started(3)
  ticker.stop()
  ticker.expect(2)
  clock.advance(100)
  expect([clock.timers, ticker.take(clock.mono())]).toEqual([0, 0])
})
