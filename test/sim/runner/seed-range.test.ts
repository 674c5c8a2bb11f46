import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { SeedRange } from './seed-range.ts'

test.each([
  ['a fast run takes seeds until its time is over', 2, 0, [7, 8, 9, 10, 11]],
  ['a starved run takes its required seeds after its time', 100, 0, [7, 8, 9]],
  ['a failure ends the further seeds', 1, 10, [7, 8, 9, 10]],
  ['a failure does not end the required seeds', 1, 7, [7, 8, 9]],
])('%s', (_, secondsPerSeed, failing, expected) => {
  const taken: number[] = []
  const range = new SeedRange({ first: 7, count: 3, seconds: 10 }, () => taken.length * secondsPerSeed * 1000)
  for (let seed = range.take(); seed !== undefined; seed = range.take()) {
    taken.push(seed)
    range.finish(seed, seed !== failing)
  }
  expect(taken).toEqual(expected)
})

test('the next run starts at the lowest seed that is running, has failed or has not started', () => {
  const directory = mkdtempSync(join(tmpdir(), 'dledger-seeds-'))
  vi.stubEnv('NEXT_SEED_FILE', join(directory, 'next'))
  onTestFinished(() => {
    vi.unstubAllEnvs()
    rmSync(directory, { recursive: true })
  })
  const range = new SeedRange({ first: 7, count: 4, seconds: 0 })
  const nextAfter = (seed: number, hasPassed: boolean): number => {
    range.finish(seed, hasPassed)
    return Number(readFileSync(join(directory, 'next'), 'utf8'))
  }
  expect([range.take(), range.take()]).toEqual([7, 8])
  expect([nextAfter(8, true), nextAfter(7, true)]).toEqual([7, 9])
  expect([range.take(), range.take()]).toEqual([9, 10])
  expect([nextAfter(9, false), nextAfter(10, true)]).toEqual([9, 9])
})
