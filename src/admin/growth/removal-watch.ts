/** Stops sends to a group that was removed while it was down, once it hears of that from the other groups. */
import type { GroupDirectory } from '../../base/broker-groups.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { ClusterChanges } from '../../broker/groups/cluster-changes.ts'
import { GROUP_REMOVED } from '../../dledger/peers/cluster-channel.ts'
import type { GroupReachability } from '../../routing/groups/api.ts'

const CHECK_MS = 250

export interface RemovalWatchOptions {
  readonly ownGroup: string
  readonly directory: GroupDirectory
  readonly isLeading: () => boolean
  readonly reachability: () => readonly Pick<GroupReachability, 'leaderId' | 'cause'>[]
  readonly changes: Pick<ClusterChanges, 'updateGroup'>
  readonly clock: Pick<Clock, 'sleep'>
  readonly logger: Pick<Logger, 'error'>
}

/** Resolves after the signal has aborted. */
export async function watchRemoval(options: RemovalWatchOptions, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      await options.clock.sleep(CHECK_MS, signal)
      await drainIfRemoved(options)
    } catch (error) {
      // A proposal that failed is made again in the next round.
      if (!(error instanceof BrokerError) && error !== signal.reason) throw error
    }
  }
}

/** One refusal is not enough while another group admits this one: the refusing group may have missed the join. */
export async function drainIfRemoved(options: Omit<RemovalWatchOptions, 'clock'>): Promise<void> {
  const own = options.directory.groups.get(options.ownGroup)
  if (own?.state !== 'active' || !options.isLeading()) return
  const others = options.reachability()
  const refusing = others.find(({ cause }) => cause.includes(GROUP_REMOVED))
  if (refusing === undefined || others.some(({ leaderId }) => leaderId !== 0)) return
  await options.changes.updateGroup(own, { state: 'draining' })
  options.logger.error(
    { cause: refusing.cause },
    'this broker group was removed from its cluster and refuses sends',
  )
}
