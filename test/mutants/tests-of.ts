/** Which tests run against a mutant, and in which order. */
import { existsSync, readdirSync } from 'node:fs'
import { dirname, join } from 'node:path/posix'
import type { Killers } from './killers.ts'
import type { Mutant } from './mutant.ts'

const SEEDS = 'test/mutants/seeds.ts'
/** This test runs the compiled program, which contains no mutant. */
const UNREACHED = 'test/store/thread-pool.test.ts'
const SLOW = /(log-recovery|log-repair|transport|raft|machine|model|loader)\.test\.ts$/
const SEPARATOR = ' > '

/** Some tests of one file. */
export interface Selection {
  readonly file: string
  /** The full name of a test or a suite, as in `suite > test`. An empty name selects the whole file. */
  readonly name: string
}

/**
 * The tests for a mutant, likeliest first: its killer in `killers.json`, the killer's file, the test directory that
 * mirrors its source directory, and the simulator's seeds. If only a test elsewhere kills a new mutant, add that file to
 * `killers.json`.
 */
export function selectionsOf(
  root: string,
  mutant: Mutant,
  killers: Killers,
  seedsOnly: boolean,
): Selection[] {
  const killer = killers[mutant.bug]
  const noted =
    killer === undefined ? [] : [killer, parseSelection(killer).file].filter((text) => text !== SEEDS)
  const seeds = mutant.simulated === null ? [] : [formatSelection({ file: SEEDS, name: mutant.simulated })]
  const all = [...new Set([...noted, ...mirroringFiles(root, mutant), ...seeds])].map(parseSelection)
  // The mutants of the service ring exist to show that the simulator finds them.
  return seedsOnly || mutant.simulated === 'service' ? all.filter(({ file }) => file === SEEDS) : all
}

export function parseSelection(text: string): Selection {
  const [file = '', ...names] = text.split(SEPARATOR)
  return { file, name: names.join(SEPARATOR) }
}

export function formatSelection({ file, name }: Selection): string {
  return name === '' ? file : `${file}${SEPARATOR}${name}`
}

/** Vitest matches names that are joined by spaces, but a name may also contain the separator itself. */
export function namePattern({ name }: Selection): RegExp {
  const escaped = name.replace(/[$()*+.?[\\\]^{|}]/g, '\\$&').replaceAll(SEPARATOR, ' (> )?')
  return name === '' ? /^/ : new RegExp(`^${escaped}( |$)`)
}

/** The source file's own test comes first, and the slow tests last. */
function mirroringFiles(root: string, { file }: Mutant): string[] {
  const folder = join('test', dirname(file))
  if (!existsSync(join(root, folder))) return []
  const own = join('test', file.replace(/\.ts$/, '.test.ts'))
  const rank = (path: string): number => (path === own ? -1 : Number(SLOW.test(path)))
  return readdirSync(join(root, folder))
    .map((name) => join(folder, name))
    .filter((path) => path.endsWith('.test.ts') && path !== UNREACHED)
    .sort((a, b) => rank(a) - rank(b) || a.localeCompare(b))
}
