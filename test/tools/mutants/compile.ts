/** Type-checks mutants, because a test that fails on a misspelled name has not found a bug. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { compileAt, copySources, mutated } from '../../../jepsen-like/builds/sources.ts'
import { editsOf, type Mutant } from './mutant.ts'

/**
 * The mutants that do not compile, each with its first error. Every edit becomes a copy beside its source file, so one
 * run of the compiler checks them all. `root` is the project's directory.
 */
export function compileFaults(root: string, mutants: readonly Mutant[]): ReadonlyMap<Mutant, string> {
  const place = mkdtempSync(join(root, 'dist-mutants-'))
  try {
    copySources(root, place)
    const copies = mutants.flatMap((mutant, at) =>
      editsOf(mutant).map((edit, part) => ({ mutant, edit, path: `src/${edit.file}.${at}-${part}.ts` })),
    )
    for (const { edit, path } of copies)
      writeFileSync(join(place, path), mutated(readFileSync(join(place, 'src', edit.file), 'utf8'), edit))
    const output = compileAt(root, place, ['--noEmit'])
    const faults = new Map<Mutant, string>()
    for (const { mutant, path } of copies) {
      const error = output.split('\n').find((line) => line.includes(`${path}(`))
      if (error !== undefined) faults.set(mutant, error)
    }
    if (output !== '' && faults.size === 0) throw new Error(`the sources do not compile:\n${output}`)
    return faults
  } finally {
    rmSync(place, { recursive: true, force: true })
  }
}
