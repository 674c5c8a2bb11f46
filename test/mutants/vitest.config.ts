/** The tests against one mutant (test/mutants): the bug is put in while the source is loaded, no file changes. */
import { join } from 'node:path'
import { defineConfig } from 'vitest/config'
import { BaseSequencer } from 'vitest/node'
import { mutated } from '../../jepsen-like/builds/sources.ts'
import { chosenMutant, TESTS_VARIABLE } from './chosen.ts'
import { readKillers } from './killers.ts'
import { testRank, UNREACHED } from './tests-of.ts'

const root = join(import.meta.dirname, '..', '..')
const mutant = chosenMutant()
const killers = readKillers(root)
/** A mutant can make a test hang. Without one, a timeout would end the whole run. */
const timeoutMs = mutant === null ? 240_000 : 20_000

class LikelyFirst extends BaseSequencer {
  override async sort(files: Parameters<BaseSequencer['sort']>[0]): ReturnType<BaseSequencer['sort']> {
    const rank = (file: (typeof files)[number]): number => testRank(mutant, file.moduleId, killers)
    return files.toSorted((a, b) => rank(a) - rank(b) || a.moduleId.localeCompare(b.moduleId))
  }
}

export default defineConfig({
  root,
  plugins: [
    {
      name: 'mutant',
      enforce: 'pre',
      transform: (code, id) =>
        mutant !== null && id.endsWith(`/src/${mutant.file}`) ? mutated(code, mutant) : undefined,
    },
  ],
  test: {
    include: process.env[TESTS_VARIABLE]?.split(' ') ?? [],
    exclude: [...UNREACHED],
    setupFiles: ['test/support/property-seed.ts'],
    testTimeout: timeoutMs,
    hookTimeout: timeoutMs,
    // One thread and one copy of each module: a process a mutant, and it should start fast.
    pool: 'threads',
    isolate: false,
    fileParallelism: false,
    bail: 1,
    sequence: { sequencer: LikelyFirst },
  },
})
