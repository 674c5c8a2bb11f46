/** Type-checks mutants, because a test that fails on a misspelled name has not found a bug. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { checkTypes, mutated } from '../../../jepsen-like/builds/sources.ts'
import { editsOf, type Mutant } from './mutant.ts'

/**
 * The mutants that do not compile, each with its first error. Every edit becomes a copy beside its source file, so one
 * run of the compiler checks them all. `root` is the project's directory.
 */
export function compileFaults(root: string, mutants: readonly Mutant[]): ReadonlyMap<Mutant, string> {
  const copies = mutants.flatMap((mutant, at) =>
    editsOf(mutant).map((edit, part) => ({
      mutant,
      path: `src/${edit.file}.${at}-${part}.ts`,
      text: mutated(readFileSync(join(root, 'src', edit.file), 'utf8'), edit),
    })),
  )
  const output = checkTypes(root, new Map(copies.map(({ path, text }) => [path, text])))
  const faults = new Map<Mutant, string>()
  for (const { mutant, path } of copies) {
    const error = output.split('\n').find((line) => line.includes(`${path}(`))
    if (error !== undefined) faults.set(mutant, error)
  }
  if (output !== '' && faults.size === 0) throw new Error(`the sources do not compile:\n${output}`)
  return faults
}
