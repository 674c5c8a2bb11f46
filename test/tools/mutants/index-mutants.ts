/** Bugs in the rewriting of the message index, which its reference model finds. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const INDEX_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/query/run-profile.ts', null, [
    ['never merges small index runs', 'isSparse === true || group.length > 1', 'isSparse === true'],
  ]),
  ...mutantsOf('broker/query/index-reclaimer.ts', null, [
    [
      'keeps a whole index run for a few kept messages',
      '    await exclusively(() => store.replace',
      '    if (ends.size === 0) await exclusively(() => store.replace',
    ],
    ['merges index runs in the wrong order', 'newestFirst.unshift(', 'newestFirst.push('],
  ]),
  ...mutantsOf('broker/query/index-store.ts', null, [
    [
      'starts a lookup while index runs are being replaced',
      '    while (this.#replacing !== undefined) await this.#replacing\n',
      '',
    ],
  ]),
]
