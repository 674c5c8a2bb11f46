/**
 * Lets a follower whose disk takes no entries learn the group's floor from its peers, so that it can free space.
 *
 * Such a follower cannot append the entry that raises its own floor. It deletes only applied entries, so its votes and
 * acknowledgements stay valid.
 */
import { rethrowInvariant } from '../../../base/assert.ts'
import { logPosition } from '../../../base/brand.ts'
import type { RetainedLog } from '../../../dledger/log/retained-log.ts'
import type { DiskGuard } from '../space/disk-guard.ts'
import type { PeerSpaces } from '../space/group-disk-space.ts'
import type { Job } from '../../jobs.ts'

export interface FloorLearnerOptions {
  readonly own: DiskGuard
  readonly spaces: PeerSpaces
  readonly retained: Pick<RetainedLog, 'releaseBelow'>
}

/** The job has no timer: it follows the checks of the disk. */
export function floorLearnerJob({ own, spaces, retained }: FloorLearnerOptions): Job {
  let unwatch = (): void => undefined
  const round = (): void => {
    if (!own.isScarce) return
    // A floor that any member has applied is committed.
    for (const peer of spaces.peers())
      void spaces
        .ask(peer)
        .then(({ log }) => retained.releaseBelow(logPosition(log?.floor ?? 0)), rethrowInvariant)
  }
  const start = (): void => {
    unwatch = own.onChecked(round)
    round()
  }
  return { health: null, start, stop: () => unwatch() }
}
