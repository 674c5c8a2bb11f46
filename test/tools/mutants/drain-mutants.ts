/** Bugs that let a broker group leave its cluster with messages that it keeps. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const DRAIN_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('cluster/growth/backlog.ts', null, [
    ['takes a group with kept messages for drained', '[backlog.keptMessages ?? 0,', '[0,'],
  ]),
]
