/** Bugs that let a classic consumer skip messages after a fork of the log. */
import { type Mutant, mutantsOf } from './mutant.ts'

export const FENCE_MUTANTS: readonly Mutant[] = [
  ...mutantsOf('broker/classic/offset-fences.ts', null, [
    [
      'ends the offset fence with a commit below the fork',
      '    const safeOffset = stored ?? commonEnd',
      '    if ((view.pullOffset(groupId, number)?.storedAt ?? 0) > found.time) return undefined\n    const safeOffset = stored ?? commonEnd',
    ],
    [
      'admits the stale offset of a consumer whose peer has pulled that far',
      'const key = `${groupId}/${number}/',
      'peer = isBroadcasting ? peer : String()\n    const key = `${groupId}/${number}/',
    ],
    [
      'makes a consumer drop the messages below the fork that it holds',
      'safeOffset <= queue.minOffset',
      'true',
    ],
    ['forgets the earlier fork of two failovers in a row', 'earlier.endsAt >= forkedAt', 'false'],
    [
      'trusts the offsets of a discarded branch up to its own fork',
      'if (mayHaveEarlierBranch)',
      'if (false)',
    ],
    [
      'trusts the offsets of an unknown branch up to its own fork',
      'isRecent ? queue.minOffset : commonEnd',
      'commonEnd',
    ],
  ]),
]
