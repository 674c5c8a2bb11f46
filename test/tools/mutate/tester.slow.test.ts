/** The test process depends on internals of vitest, so this test runs a real one, on the tests of a small module. */
import { resolve } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { describe, mutantsOf } from './mutants.ts'
import { instrumented } from './probes.ts'
import { Tester } from './tester.ts'

// The two texts replace existing files in the test process only.
const [SOURCE, TESTS] = ['test/tools/mutate/sample.ts', 'test/tools/mutate/trials.slow.test.ts']
const SOURCE_TEXT = `export function sumBelow(end: number): number {
  let [sum, at] = [0, 0]
  while (at < end) {
    sum += at
    at++
  }
  return sum
}`
const TESTS_TEXT = `import { describe, expect, test } from 'vitest'
import { sumBelow } from './sample.ts'
test('unrelated', () => expect(1).toBe(1))
describe('a suite', () => test('sums', () => expect(sumBelow(3)).toBe(3)))`

test('one process traces tests, fails them under a mutant, and is replaced after an endless loop', async () => {
  const mutants = mutantsOf(SOURCE, SOURCE_TEXT)
  const idOf = (change: string): string =>
    mutants.find((one) => describe(SOURCE_TEXT, one) === change)?.id ?? ''
  const texts = { [resolve(SOURCE)]: instrumented(SOURCE_TEXT, mutants), [resolve(TESTS)]: TESTS_TEXT }
  const tester = await Tester.start(new Map(Object.entries(texts)))
  onTestFinished(() => tester.close())

  const baseline = await tester.run({ file: TESTS, tests: null, mutant: null }, 60_000)
  expect(baseline.tests.map(({ effective }) => effective.length)).toEqual([0, mutants.length])
  const selected = { file: TESTS, tests: baseline.tests.slice(1).map(({ id }) => id) }
  expect(await tester.run({ ...selected, mutant: idOf('remove `sum += at`') }, 60_000)).toMatchObject({
    failure: { name: 'sums', error: expect.stringContaining('expected +0 to be 3') },
  })
  expect(await tester.run({ ...selected, mutant: idOf('remove `at++`') }, 50)).toMatchObject({
    failure: { name: 'sums', error: 'timeout' },
  })
  expect(await tester.run({ ...selected, mutant: null }, 60_000)).toMatchObject({
    failure: null,
    tests: [{}],
  })
})

test('a run does not get the texts of an earlier run from a cache', async () => {
  const failedTestOf = async (text) => {
    const tester = await Tester.start(new Map([[resolve(TESTS), text]]))
    onTestFinished(() => tester.close())
    const { failure } = await tester.run({ file: TESTS, tests: null, mutant: null }, 60_000)
    return failure?.name
  }
  for (const name of ['first', 'second'])
    expect(await failedTestOf(`import { test } from 'vitest'\ntest('${name}', () => JSON.parse(''))`)).toBe(
      name,
    )
})
