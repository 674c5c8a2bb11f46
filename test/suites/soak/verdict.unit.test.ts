import { expect, test } from 'vitest'
import { FULL_MINUTES, MINUTE_MS } from './plan.ts'
import { judge, type Measure } from './verdict.ts'

type Shape = (minute: number) => number

function outcomeOf(measure: Measure, shape: Shape, sampledMinutes = FULL_MINUTES): string {
  const points = Array.from({ length: sampledMinutes * 6 }, (_, at) => ({
    atMs: (at / 6) * MINUTE_MS,
    value: shape(at / 6),
  }))
  return judge(measure, points, FULL_MINUTES * MINUTE_MS).outcome
}

test.each<[measure: Measure, leakPerHour: number, floor: number, height: number]>([
  ['rss', 60, 120, 80],
  ['rssUnlimited', 130, 120, 80],
  ['heap', 8, 30, 20],
  ['files', 10, 60, 10],
  ['data', 40, 128, 64],
  ['derived', 15, 2, 8],
  ['backups', 300, 500, 200],
])('a sawtooth of %s is level, but not with a leak of %d an hour', (measure, leakPerHour, floor, height) => {
  for (const period of [0.7, 2.5, 7, 13]) {
    for (const phase of [0, 0.3, 0.6, 0.9]) {
      const sawtooth: Shape = (minute) =>
        Math.min(1, minute / 25) * (floor + height * ((minute / period + phase) % 1))
      expect(outcomeOf(measure, sawtooth)).toBe('level')
      expect(outcomeOf(measure, (minute) => sawtooth(minute) + (leakPerHour * minute) / 60)).toBe('grows')
    }
  }
})

test('caches that fill once are level, whenever that happens', () => {
  for (let start = 0; start < FULL_MINUTES; start += 5)
    expect(outcomeOf('rss', (minute) => (minute < start ? 150 : 240))).toBe('level')
})

test('caches that fill throughout the run are level only without a memory limit', () => {
  const filling: Shape = (minute) => 150 + minute
  expect([outcomeOf('rssUnlimited', filling), outcomeOf('rss', filling)]).toEqual(['level', 'grows'])
})

test('fast growth that starts in the last quarter is not level', () => {
  expect(outcomeOf('rss', (minute) => 150 + 8 * Math.max(0, minute - 95))).toBe('grows')
})

test.each<[string, Shape]>([
  ['at once', (minute) => (minute < 80 ? 1 : 3)],
  ['gradually', (minute) => Math.max(1, Math.floor(minute / 30))],
  ['now and then', (minute) => 2 + Math.sin(minute)],
])('on a host that slows threefold %s, only latency that degrades by itself grows', (_, slowness) => {
  expect(outcomeOf('latency', (minute) => 10 * slowness(minute))).toBe('level')
  expect(outcomeOf('latency', (minute) => (10 + minute ** 2 / 100) * slowness(minute))).toBe('grows')
})

test('a series that ends early or is not numeric does not pass', () => {
  expect(outcomeOf('files', () => 50, 91)).toBe('too few samples')
  expect(outcomeOf('files', () => NaN)).not.toBe('level')
})
