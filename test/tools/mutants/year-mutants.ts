/** Reverted fixes for kept messages that the year ring finds. */
import type { Mutant } from './mutant.ts'

export const YEAR_MUTANTS: readonly Mutant[] = [
  reverted(
    'destroys a held backlog in a reset to the earliest message',
    'broker/machine/consume/offsets/reset-offsets.ts',
    'const keepsHeld = !LEGACY_CLAIMS[state.level]?.resetDropsHeld',
    'const keepsHeld = LEGACY_CLAIMS[state.level]?.resetDropsHeld === true',
  ),
  reverted(
    'lets a default group skip what a topic kept for it',
    'broker/machine/catalog/topic-start.ts',
    'isKept ? firstKept(queue) : undefined',
    'queue.keptFrom < 0 ? firstKept(queue) : undefined',
  ),
  reverted(
    'starts a default group differently in each queue after a purge',
    'broker/machine/catalog/topic-start.ts',
    '(isWhole ? queue.minOffset :',
    '(isWhole || queue.minOffset === 0 ? queue.minOffset :',
  ),
  reverted(
    'does not count a forward as a reader',
    'broker/machine/retention/keeping.ts',
    '.filter(({ from }) => from === topic.id)',
    '.filter(({ from }) => from < 0)',
  ),
  reverted(
    'lets a late reader make consumed history kept again',
    'broker/retention/keeping/releaser.ts',
    'if (moving.length > 0)',
    'if (moving.length < 0)',
  ),
  reverted(
    'lets a lower retention time stop the senders of other topics',
    'broker/retention/keeping/quota-account.ts',
    'return overrunsOf(holdings, quota)',
    'return overrunsOf(holdings.slice(0, 0), quota)',
  ),
  reverted(
    'hides the topic of an overrun from the status',
    'health/status/verdict/status-verdict.ts',
    '...quotaFindings(leader),',
    '...quotaFindings(leader).slice(0, 0),',
  ),
  reverted(
    'lets a few kept messages pin the index for a year',
    'broker/query/index-reclaimer.ts',
    '    await exclusively(() => store.replace',
    '    if (ends.size === 0) await exclusively(() => store.replace',
  ),
  reverted(
    'lets a kept backlog defeat the size limit',
    'broker/retention/space/size-limit.ts',
    'const LIVE_SLACK_SHARE = 1 / 8',
    'const LIVE_SLACK_SHARE = 1',
  ),
  reverted(
    'purges held messages without announcing them',
    'broker/retention/topic-purge.ts',
    'heldMessages: new HeldMessages(view)',
    'heldMessages: 0 * new HeldMessages(view)',
  ),
]

/** The file is below `src`. */
function reverted(bug: string, file: string, from: string, to: string): Mutant {
  return { bug, file, from, to, pitfall: null, simulated: 'year' }
}
