import { beforeEach, expect, test } from 'vitest'
import {
  DiskHealth,
  diskHealthProblems,
  HUNG_WRITE_MS,
} from '../../../src/dledger/replication/disk-health.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

let clock: ManualClock
let health: DiskHealth

beforeEach(() => {
  clock = new ManualClock()
  health = new DiskHealth(clock)
})

function write(durations: readonly number[], syncs = 1): void {
  for (const ms of durations) {
    health.begin()
    clock.advance(ms)
    health.end(syncs)
  }
}

test('single slow writes are not reported, repeated ones are', () => {
  write([1, 900, 1, 1, 700])
  expect(diskHealthProblems(health)).toEqual([])
  write([230])
  expect(diskHealthProblems(health)).toEqual([expect.stringContaining('slow: fdatasync takes up to 900 ms')])
})

test('a write of several syncs counts by the time of one', () => {
  write([300, 300, 300], 2)
  expect(health.condition.type).toBe('healthy')
})

test('the report of a slow disk ends with fast writes, and also when nothing is written', () => {
  write([300, 300, 300, 1, 1, 1, 1, 1, 1])
  expect(health.condition.type).toBe('healthy')
  write([300, 300, 300])
  expect(health.condition.type).toBe('slow')
  clock.advance(30_000)
  expect(health.condition.type).toBe('healthy')
})

test('a write that does not return is reported while it is outstanding', () => {
  health.begin()
  clock.advance(HUNG_WRITE_MS - 1)
  expect(health.condition.type).toBe('healthy')
  clock.advance(1)
  expect(diskHealthProblems(health)).toEqual([
    expect.stringContaining('hung: a write has been outstanding for 5 s'),
  ])
  clock.advance(60_000)
  expect(health.end(1)).toBe(HUNG_WRITE_MS + 60_000)
  expect([health.pendingMs, health.condition.type]).toEqual([0, 'healthy'])
})
