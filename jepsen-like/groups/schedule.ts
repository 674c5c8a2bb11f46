/** The order of the faults in a run on several broker groups. Pure. */
import type { Prng } from '../../src/base/prng.ts'
import type { GroupFault } from './faults.ts'

/**
 * Each outage once, then the first change, then random outages while `hasTime` holds, then the remaining changes. The
 * random outages therefore occur while the cluster is at its largest.
 */
export function* scheduleOf(
  faults: readonly GroupFault[],
  prng: Prng,
  hasTime: () => boolean,
): Generator<GroupFault> {
  const outages = faults.filter(({ type }) => type !== 'change')
  const changes = faults.filter(({ type }) => type === 'change')
  yield* outages
  yield* changes.slice(0, 1)
  while (outages.length > 0 && hasTime()) yield prng.pick(outages)
  yield* changes.slice(1)
}
