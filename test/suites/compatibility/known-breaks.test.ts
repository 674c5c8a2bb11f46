/** The programs find what 1.1.0 broke for programs of 1.0.0. */
import { assert, expect, test } from 'vitest'
import { releasedBuild } from './builds.ts'
import type { Difference } from './compare.ts'
import { PROGRAMS } from './programs/all.ts'
import { runSideBySide } from './side-by-side.ts'

const BREAKS: readonly Difference[] = [
  {
    observation: 'http: ce-source team%2Fapp, received > body > messages > 0 > properties > ce-source',
    older: 'team%2Fapp',
    newer: 'team/app',
  },
  {
    observation: 'spool: 5 MiB without a broker > result',
    older: 'DledgerError BAD_REQUEST, outcome none',
    newer: 'returned',
  },
  { observation: 'cli: produce orders --size 5MiB > result', older: 'exit code 64', newer: 'exit code 1' },
]

test.each(BREAKS)('1.1.0 differs from 1.0.0 in $observation', async (difference) => {
  const program = PROGRAMS.find(({ name }) => difference.observation.startsWith(`${name}: `))
  assert(program !== undefined)
  const { breaks } = await runSideBySide(program, releasedBuild('1.0.0'), releasedBuild('1.1.0'), [])
  expect(breaks).toContainEqual({ ...difference, run: 'newer build' })
})
