import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { agreedReading } from '../../../src/broker/clock/agreed-time.ts'

/** The agreed time of exact readings. */
function agreedTime(times: readonly number[], quorum: number): number | undefined {
  const readings = times.map((time) => ({ earliest: time, latest: time }))
  const agreed = agreedReading(readings, quorum)
  expect(agreed?.latest).toBe(agreed?.earliest)
  return agreed?.earliest
}

describe('of three clocks', () => {
  test('the one in the middle tells the time when all agree', () => {
    expect(agreedTime([500, 0, 900], 2)).toBe(500)
  })

  test('one that is off has no say, whichever way', () => {
    expect(agreedTime([0, 200, 90_000], 2)).toBe(100)
    expect(agreedTime([-1e9, 200, 300], 2)).toBe(250)
  })

  test('none tells the time when all differ', () => {
    expect(agreedTime([0, 2_000, 4_000], 2)).toBeUndefined()
  })

  test('two must agree when one is not heard of', () => {
    expect(agreedTime([0, 1_000], 2)).toBe(500)
    expect(agreedTime([0, 1_001], 2)).toBeUndefined()
    expect(agreedTime([7], 2)).toBeUndefined()
  })
})

test('a member that is alone is its own majority', () => {
  expect(agreedTime([7], 1)).toBe(7)
  expect(agreedTime([], 1)).toBeUndefined()
})

test('clocks that agree are never outvoted by a minority, wherever that stands', async () => {
  const good = fc.array(fc.nat({ max: 900 }), { minLength: 3, maxLength: 3 })
  const bad = fc.array(fc.integer({ min: -1e12, max: 1e12 }), { maxLength: 2 })
  await fc.assert(
    fc.property(good, bad, (agreeing, others) => {
      const time = agreedTime([...others, ...agreeing], 3) ?? Number.NaN
      expect(time).toBeGreaterThanOrEqual(-1_000)
      expect(time).toBeLessThanOrEqual(1_900)
    }),
  )
})

test('the bounds enclose the median of agreeing clocks, wherever in its range each clock stands', async () => {
  const clock = fc.record({ time: fc.nat(500), beforeMs: fc.nat(500), afterMs: fc.nat(500) })
  await fc.assert(
    fc.property(fc.array(clock, { minLength: 1, maxLength: 5 }), (clocks) => {
      const readings = clocks.map(({ time, beforeMs, afterMs }) => ({
        earliest: time - beforeMs,
        latest: time + afterMs,
      }))
      const agreed = agreedReading(readings, clocks.length)
      const median =
        agreedTime(
          clocks.map(({ time }) => time),
          clocks.length,
        ) ?? Number.NaN
      expect(agreed?.earliest).toBeLessThanOrEqual(median)
      expect(agreed?.latest).toBeGreaterThanOrEqual(median)
    }),
  )
})
