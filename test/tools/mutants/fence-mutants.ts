/** Bugs that let a consumer that pulls skip messages after a fork of the log. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const FENCE_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/classic/offset-fences.ts', null, [
    [
      'ends the offset fence with a commit below the fork',
      '    const safeOffset = stored ?? commonEnd',
      '    if (groupId !== undefined && (view.pullOffset(groupId, number)?.storedAt ?? 0) > time) return undefined\n    const safeOffset = stored ?? commonEnd',
    ],
    [
      'admits the stale offset of a consumer whose peer has pulled that far',
      'const key = `${group}/${number}/',
      'peer = isBroadcasting ? peer : String()\n    const key = `${group}/${number}/',
    ],
    [
      'makes a consumer drop the messages below the fork that it holds',
      'safeOffset <= queue.minOffset',
      'true',
    ],
    ['forgets the earlier fork of two failovers in a row', 'earlier.endsAt >= forkedAt', 'false'],
    ['trusts the offsets of a discarded branch up to its own fork', 'if (branchTime < time)', 'if (false)'],
    [
      'trusts the offsets of an unknown branch up to its own fork',
      'isRecent ? queue.minOffset : commonEnd',
      'commonEnd',
    ],
  ]),
  ...mutantsOf('broker/classic/offset-fences.ts', null, [
    [
      'ends the offset fence while the other site is absent',
      'open.length === 0 && lingering.length === 0',
      'open.length === 0',
    ],
  ]),
  ...mutantsOf('broker/classic/fork-keeper.ts', null, [
    [
      'keeps the forks from members that join later',
      'const added = ',
      'if (view.level >= 0) return\n    const added = ',
    ],
  ]),
  ...mutantsOf('broker/classic/forks.ts', null, [
    [
      'replays the whole queue after a repeated failover',
      'forks.at(-1)?.branchTime ?? millis(0)',
      'millis(0)',
    ],
  ]),
  ...mutantsOf('broker/classic/classic-offsets.ts', null, [
    [
      'trusts a broadcasting consumer whose group was lost',
      'isBroadcasting && connection === undefined',
      'reader === undefined',
    ],
  ]),
  ...mutantsOf('broker/consume/offsets/offset-operations.ts', null, [
    [
      'serves a gRPC pull at a stale offset',
      'fence?.admits(request.offset) === false',
      'fence?.admits(0) === false',
    ],
  ]),
]
