/**
 * A deliberate one-line bug: a text of one source file and what stands there instead. A simulator or checker that has
 * never seen a bug proves nothing, so each mutant must make one fail.
 */
import type { SourceEdit } from '../../../jepsen-like/builds/sources.ts'
import type { Kind } from '../../sim/runner/campaign.ts'

export interface Mutant extends SourceEdit {
  /** What the broken program does. */
  readonly bug: string
  /** The pitfall of test/raft/pitfalls.md that the bug is an example of. */
  readonly pitfall: number | null
  /** The seeds that must find the bug; `null` if the test in `killers.json` must. */
  readonly simulated: Kind | 'operator' | null
  /** The other edits of a bug that several checks prevent. */
  readonly further?: readonly SourceEdit[]
}

export function editsOf(mutant: Pick<Mutant, keyof SourceEdit | 'further'> | null): SourceEdit[] {
  return mutant === null ? [] : [mutant, ...(mutant.further ?? [])]
}

/** A bug, the text of the file, what replaces it and the number of the pitfall, if it is an example of one. */
export type BugText = readonly [bug: string, from: string, to: string, pitfall?: number]

/** The mutants of one source file below `src/`. */
export function mutantsOf(file: string, simulated: Kind | null, bugs: readonly BugText[]): readonly Mutant[] {
  return bugs.map(([bug, from, to, pitfall]) => ({
    bug,
    file,
    from,
    to,
    pitfall: pitfall ?? null,
    simulated,
  }))
}
