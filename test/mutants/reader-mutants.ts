/** Bugs that overlook a reader of a topic, or what that reader loses. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const READER_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('frontends/grpc/receive/await-messages.ts', null, [
    [
      'keeps nothing for a group that received in another broker group',
      '  becomeReader(context, head, parameters)\n',
      '',
    ],
  ]),
  ...mutantsOf('broker/consume/offset-reset.ts', null, [
    ['announces no skip for a group that has yet to read', 'Math.max(0, inside - start)', '0'],
  ]),
  ...mutantsOf('cluster/fan-out/storage.ts', null, [
    ['reports the dry run of a purge as done', '(dryRun ? readGroups : changeGroups)', 'changeGroups'],
  ]),
  ...mutantsOf('cli/topics/deletion-previews.ts', null, [
    [
      'deletes the target of a forward without naming the forward',
      'from === name || to === name',
      'from === name',
    ],
  ]),
  ...mutantsOf('client/connection.ts', null, [
    ['starts an attempt after its last pause', 'Math.max(nextMono, clock.mono())', 'clock.mono()'],
  ]),
]
