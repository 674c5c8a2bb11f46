/** Which tests run against a mutant, and in which order. */
import { dirname } from 'node:path/posix'
import type { Killers } from './killers.ts'
import type { Mutant } from './mutant.ts'

const SEEDS = 'test/mutants/seeds.ts'

/** Runs the compiled program, which contains no mutant. */
export const UNREACHED = ['test/store/thread-pool.test.ts']

/**
 * Patterns of the test files for a mutant: its killer in `killers.json`, the test directory that mirrors its source
 * directory, and the simulator's seeds. If only a test elsewhere kills a new mutant, add it to `killers.json`.
 */
export function testPatterns(mutant: Mutant, killers: Killers, seedsOnly: boolean): readonly string[] {
  const seeds = mutant.simulated === null ? [] : [SEEDS]
  // The mutants of the service ring exist to show that the simulator finds them.
  if (seedsOnly || mutant.simulated === 'service') return seeds
  const killer = killers[mutant.bug]
  return [...(killer === undefined ? [] : [killer]), `test/${dirname(mutant.file)}/*.test.ts`, ...seeds]
}

/** Patterns of the tests that must pass on the unchanged sources: all that these mutants meet, except the seeds. */
export function baselinePatterns(
  mutants: readonly Mutant[],
  killers: Killers,
  seedsOnly: boolean,
): readonly string[] {
  const patterns = mutants.flatMap((mutant) => testPatterns(mutant, killers, seedsOnly))
  return [...new Set(patterns)].filter((pattern) => pattern !== SEEDS)
}

/**
 * Smaller comes first: the test that found the bug the last time, the file's own test, the others of its folder, the
 * slow ones, the seeds.
 */
export function testRank(mutant: Mutant | null, path: string, killers: Killers): number {
  const killer = mutant === null ? undefined : killers[mutant.bug]
  if (killer !== undefined && path.endsWith(killer)) return -1
  if (path.endsWith(SEEDS)) return 3
  if (mutant !== null && path.endsWith(`test/${mutant.file.replace(/\.ts$/, '.test.ts')}`)) return 0
  return /(log-recovery|log-repair|transport|raft|machine|model|loader)\.test\.ts$/.test(path) ? 2 : 1
}
