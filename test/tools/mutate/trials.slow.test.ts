import { expect, test } from 'vitest'
import type { TestRequest, TestTrace } from './tester.ts'
import { Trials } from './trials.ts'

const LIMITS = { filesMax: 10, msMax: 10_000 }

/** `fails` says which runs fail. Each file has a quick and a slow test that mutant `m` affects, and one that only reaches `r`. */
function trialsWith(fails: (request: TestRequest) => boolean): { trials: Trials; runs: string[] } {
  const tests: TestTrace[] = [
    { id: 'slow', ms: 2000, reached: ['m'], effective: ['m'] },
    { id: 'quick', ms: 1, reached: ['m'], effective: ['m'] },
    { id: 'other', ms: 1, reached: ['m', 'r'], effective: [] },
  ]
  const runs: string[] = []
  const run = async (request: TestRequest) => {
    runs.push(`${request.file} ${request.mutant} ${request.tests?.join() ?? 'all'}`)
    const id = request.tests?.[0] ?? 'slow'
    return { failure: fails(request) ? { id, name: id, error: 'wrong' } : null, tests, ms: 1000 }
  }
  return { trials: new Trials({ run, restart: async () => undefined }, new Set()), runs }
}

test('only affected tests run, the quick ones first, and the killer must pass without the mutant', async () => {
  const { trials, runs } = trialsWith(({ mutant, tests }) => mutant === 'm' && tests?.[0] === 'slow')
  expect(await trials.judge('m', ['a', 'b'], LIMITS)).toEqual({ type: 'killed', reason: 'a > slow [wrong]' })
  expect(runs).toEqual(['a null all', 'a m quick', 'a m slow', 'a null slow'])
})

test('a test that fails only because it runs alone kills nothing', async () => {
  const { trials } = trialsWith(({ tests }) => tests !== null)
  expect(await trials.judge('m', ['a'], LIMITS)).toMatchObject({ type: 'survived' })
})

test('a file that fails without a mutant kills nothing, and is reported', async () => {
  const { trials } = trialsWith(() => true)
  expect(await trials.judge('m', ['a'], LIMITS)).toMatchObject({ type: 'not covered' })
  expect([...trials.unusable]).toEqual([['a', 'wrong']])
})

test('one run of a file serves every mutant, and one that no test affects costs no further run', async () => {
  const { trials, runs } = trialsWith(() => false)
  expect(await trials.judge('r', ['a'], LIMITS)).toMatchObject({ type: 'survived' })
  expect(await trials.judge('unreached', ['a'], LIMITS)).toMatchObject({ type: 'not covered' })
  expect(runs).toEqual(['a null all'])
})

test.each([{ msMax: 2000 }, { filesMax: 1 }])(
  'a survivor says how many files the limit %j left untried',
  async (limit) => {
    const { trials } = trialsWith(() => false)
    expect(await trials.judge('m', ['a', 'b', 'c'], { ...LIMITS, ...limit })).toEqual({
      type: 'survived',
      reason: '2 tests passed (tried 1 of the 3 test files that import it)',
    })
  },
)
