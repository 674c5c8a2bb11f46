import { expect, test } from 'vitest'
import { argsOf, chosenOf } from '../../../jepsen-like/broken/broken.ts'
import { BROKEN } from '../../../jepsen-like/broken/list.ts'
import { commandOf } from '../../../jepsen-like/options.ts'
import { mutated } from '../../../jepsen-like/builds/sources.ts'
import { textOf } from '../../support/tree.ts'

test.each(BROKEN.map((broken) => [broken.name, broken] as const))(
  'the bug %s fits the sources, and its run can be asked for',
  (_, broken) => {
    for (const mutant of broken.mutants) {
      const text = textOf(`src/${mutant.file}`)
      expect(mutated(text, mutant)).not.toBe(text)
    }
    const type = broken.workload === undefined ? 'groups' : 'run'
    expect(commandOf(argsOf(broken, { seed: 1, rate: 1 }))).toMatchObject({ type })
  },
)

test('there are ten known bugs and more, each with a name of its own', () => {
  expect(new Set(BROKEN.map(({ name }) => name)).size).toBe(BROKEN.length)
  expect(BROKEN.length).toBeGreaterThanOrEqual(10)
})

test('some of them can be chosen by their names', () => {
  const names = (only: string): string[] => chosenOf(only).map(({ name }) => name)
  expect(names('stale-reads,votes-not')).toEqual(['votes-not-saved', 'stale-reads'])
  expect(names('')).toHaveLength(BROKEN.length)
  expect(names('sound')).toEqual([])
})
