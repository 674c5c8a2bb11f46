/** Draws a seeded sample of the mutants that compile. The compiler, not a test, guards against the others. */
import { checkTypes } from '../../../jepsen-like/builds/sources.ts'
import { digest, type Mutant, mutatedText } from './mutants.ts'

/** About a third of the mutants do not compile. */
const DRAWN_PER_WANTED = 2

/** A mutant's place in the order depends only on its id and the seed, so a larger count extends a smaller one. */
export function sampleOf(
  mutants: readonly Mutant[],
  seed: string,
  count: number,
  compiling: (drawn: readonly Mutant[]) => Mutant[],
): Mutant[] {
  const waiting = mutants
    .map((mutant) => ({ mutant, rank: digest(`${seed} ${mutant.id}`) }))
    .sort((one, other) => (one.rank < other.rank ? -1 : 1))
    .map(({ mutant }) => mutant)
  const sample: Mutant[] = []
  while (sample.length < count && waiting.length > 0)
    sample.push(...compiling(waiting.splice(0, DRAWN_PER_WANTED * count)))
  const chosen = new Set(sample.slice(0, count))
  return mutants.filter((mutant) => chosen.has(mutant))
}

/**
 * Every mutant becomes a copy beside its source file, so one run of the compiler checks them all. A copy of a class with
 * private members is another type, so a mutant may have as many errors as an unchanged copy.
 */
export function compilingMutants(
  root: string,
  texts: ReadonlyMap<string, string>,
  mutants: readonly Mutant[],
): Mutant[] {
  const copies = new Map<string, string>()
  for (const mutant of mutants) {
    const text = texts.get(mutant.file) ?? ''
    copies.set(`${mutant.file}.unchanged.ts`, text)
    copies.set(`${mutant.file}.${mutant.id}.ts`, mutatedText(text, mutant))
  }
  const output = checkTypes(root, copies)
  if (output !== '' && !output.includes('): error TS')) throw new Error(`the compiler failed: ${output}`)
  const errorCount = (file: string, copy: string): number => output.split(`${file}.${copy}.ts(`).length - 1
  return mutants.filter(({ file, id }) => errorCount(file, id) <= errorCount(file, 'unchanged'))
}
