/** Bugs that let an operator's command end messages without saying so. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const ANNOUNCEMENT_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('cluster/growth/backlog.ts', null, [
    ['takes a group with kept messages for drained', '[backlog.keptMessages ?? 0,', '[0,'],
  ]),
  ...mutantsOf('broker/consume/unconsumed.ts', null, [
    ['leaves messages in flight out of a preview', ' + heldCount(view, queue, start, groups)', ''],
  ]),
  ...mutantsOf('cli/input/announcement.ts', null, [
    [
      'shows a script no preview',
      'if (!isAsked(options)) return announce(options, preview)',
      'if (!isAsked(options)) return {}',
    ],
  ]),
]
