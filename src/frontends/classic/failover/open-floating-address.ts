/** Connects the floating address to the core of a member, to its Remoting server and to the host. */
import type { Logger } from '../../../base/ports.ts'
import { failoverHost } from '../../../config/config.ts'
import type { Core } from '../../../core/core.ts'
import type { RemotingFeatures } from '../features.ts'
import type { RemotingServer } from '../server/server.ts'
import { addressMover } from './address-movers.ts'
import { FloatingAddress } from './floating-address.ts'

/** `undefined` without `remoting.failover.address`. */
export function openFloatingAddress(
  core: Core,
  { server, features, logger }: { server: RemotingServer; features: RemotingFeatures; logger: Logger },
): FloatingAddress | undefined {
  const { config, ownId, broker, members, connections, calls, clock } = core
  const failover = config.remoting?.failover
  const address = failover?.address
  if (failover === undefined || address === undefined) return undefined
  return new FloatingAddress({
    address,
    group: config.group,
    ownId,
    role: () => broker.log.role,
    voters: () => {
      const { peers } = broker.log.status
      return members.members
        .filter(({ role }) => role !== 'learner')
        .map(({ id }) => ({
          id,
          hasExited: connections.hasExited(id),
          silentMs: (peers.find(({ peer }) => peer === id)?.silentTicks ?? 0) * config.raft.tickMs,
        }))
    },
    calls,
    mover: addressMover({ ...failover, address }),
    resetConnections: () => server.closeConnectionsTo(failoverHost(failover)),
    onTaken: () => features.restartLostPulls(),
    clock,
    logger: logger.child({ address }),
  })
}
