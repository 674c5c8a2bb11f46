/** Bugs in an operator's commands that the accounts of the service ring notice among the explorers' topics. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const ACCOUNT_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/machine/consume/reset-offsets.ts', 'directed', [
    [
      'unaccountably puts a group that is reset at the end of its queue',
      'nearestInside(queue, offset))',
      'nearestInside(queue, offset < 0 ? offset : queue.nextOffset))',
    ],
  ]),
  ...mutantsOf('broker/machine/forward/forward.ts', 'directed', [
    [
      'unaccountably drops the first message of a forwarded batch',
      '    append(state, to, message, position)',
      '    if (message !== command.messages[0]) append(state, to, message, position)',
    ],
  ]),
  ...mutantsOf('broker/machine/consume/redrive.ts', 'directed', [
    [
      'unaccountably deletes a dead letter instead of redriving it',
      '  retry.takeQueue().append(',
      '  if (size === 0) retry.takeQueue().append(',
    ],
  ]),
  ...mutantsOf('broker/machine/catalog/dangling.ts', 'directed', [
    [
      'keeps the offset that a reset stored in a lite topic when its topic is deleted',
      'if (!queues.has(queue)) forgetPullOffset(state, group, queue)',
      'if (queue < 0) forgetPullOffset(state, group, queue)',
    ],
  ]),
]
