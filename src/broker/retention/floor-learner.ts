/** Lets a follower whose disk takes no entries learn the group's floor from its peers, so that it can free space. */
import { rethrowInvariant } from '../../base/assert.ts'
import { logPosition } from '../../base/brand.ts'
import type { Clock } from '../../base/ports.ts'
import { repeat } from '../../base/tasks/repeat.ts'
import type { RetainedLog } from '../../dledger/log/retained-log.ts'
import type { DiskGuard } from './disk-guard.ts'
import type { PeerSpaces } from './group-disk-space.ts'
import type { Job } from '../jobs.ts'

const ASK_EVERY_MS = 1_000

export interface FloorLearnerOptions {
  readonly own: DiskGuard
  readonly spaces: PeerSpaces
  readonly retained: Pick<RetainedLog, 'releaseBelow'>
  readonly clock: Clock
}

export function floorLearnerJob({ own, spaces, retained, clock }: FloorLearnerOptions): Job {
  const rounds = repeat(clock, ASK_EVERY_MS, () => {
    if (!own.isScarce) return
    // A floor that any member has applied is committed.
    for (const peer of spaces.peers())
      void spaces
        .ask(peer)
        .then(({ log }) => retained.releaseBelow(logPosition(log?.floor ?? 0)), rethrowInvariant)
  })
  return { health: null, start: () => rounds.startNow(), stop: () => rounds.stop() }
}
