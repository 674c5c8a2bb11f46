/** Which tests run against a mutant, and in which order. */
import type { Killers } from './killers.ts'
import type { Mutant } from './mutant.ts'

const SEEDS = 'test/tools/mutants/seeds.ts'
const SEPARATOR = ' > '

/** Some tests of one file. */
export interface Selection {
  readonly file: string
  /** The full name of a test or a suite, as in `suite > test`. An empty name selects the whole file. */
  readonly name: string
}

/** The tests for a mutant: its killer in `killers.json`, and then all seeds of its ring, or else the killer's whole file. */
export function selectionsOf({ bug, simulated }: Mutant, killers: Killers): Selection[] {
  const killer = killers[bug]
  const noted = killer === undefined ? [] : [parseSelection(killer)]
  if (simulated !== null) return [...noted, { file: SEEDS, name: simulated }]
  return noted.flatMap((one) => (one.name === '' ? [one] : [one, { file: one.file, name: '' }]))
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
