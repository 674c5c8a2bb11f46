import { expect, test } from 'vitest'
import { mutated } from '../../../jepsen-like/builds/sources.ts'
import type { Mutant } from './mutant.ts'
import { namePattern } from './tests-of.ts'
import { type RunTests, trial } from './trial.ts'
import { type TestResult, verdictOf } from './verdict.ts'

const FILE = { file: 'a.test.ts', name: '' }
const TEST = { file: 'a.test.ts', name: 'a vote > is given once' }

function run(state: TestResult['state'], error = '', errors: readonly string[] = []): RunTests {
  return async ({ file }) => verdictOf(file, [{ name: TEST.name, state, error }], errors)
}

test('a mutant is killed by a test that fails with it and passes without it', async () => {
  expect(await trial([FILE], run('failed', 'expected 2\nto be 1'), run('passed'))).toEqual({
    type: 'killed',
    killer: TEST,
    error: 'expected 2',
  })
})

test.each([
  ['a test that passes', run('passed'), run('passed')],
  ['a file that does not load', run('skipped', '', ['SyntaxError']), run('passed')],
  ['a run that does not finish', run('pending'), run('passed')],
  ['a test that times out', run('failed', 'Test timed out in 20000ms.'), run('passed')],
  ['a hook that times out', run('failed', 'Hook timed out in 5ms.'), run('passed')],
  ['a test that always fails', run('failed'), run('failed')],
  ['a test that did not run without the mutant', run('failed'), run('skipped')],
])('%s kills nothing', async (_, withBug, withoutBug) => {
  expect((await trial([TEST, FILE], withBug, withoutBug)).type).toBe('survived')
})

test('a killer that was renamed is found in its file', async () => {
  const withBug: RunTests = (selection) => run(selection === FILE ? 'failed' : 'skipped')(selection)
  expect(await trial([{ ...TEST, name: 'old' }, FILE], withBug, run('passed'))).toMatchObject({
    killer: TEST,
  })
})

test('a test that passes only after the others of its file makes the file the killer', async () => {
  const withoutBug: RunTests = (selection) => run(selection === FILE ? 'passed' : 'failed')(selection)
  expect(await trial([TEST, FILE], run('failed'), withoutBug)).toMatchObject({ killer: FILE })
})

test('a name selects its test literally', () => {
  const pattern = namePattern({ ...FILE, name: 'filter > (a + b) > 1' })
  expect('filter (a + b) > 1').toMatch(pattern)
  expect('filter (a + b) > 10').not.toMatch(pattern)
})

test('a bug stands in one place of its file, or it is a mistake', () => {
  const mutant = { bug: 'adds', file: 'x.ts', from: '-', to: '+$&', pitfall: null, simulated: null }
  expect(mutated('a - b', mutant satisfies Mutant)).toBe('a +$& b')
  expect(() => mutated('a - b - c', mutant)).toThrow('once')
  expect(() => mutated('a', mutant)).toThrow('once')
})
