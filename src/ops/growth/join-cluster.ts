/** Joins broker groups over their client ports. */
import {
  joinGroups,
  type JoinRequest,
  type JoinResult,
  TooFewGroupsError,
} from '../../cluster/growth/join.ts'
import type { ClientSecurity } from '../../rpc/client-security.ts'
import { RealClock } from '../../store/real-clock.ts'
import { clusterCall } from '../clients/cluster-client.ts'
import { UsageError } from '../exit-codes.ts'

/** `otherSecurity` is for groups that refuse the credentials of the command. Throws as `joinGroups` does, or `UsageError`. */
export async function joinCluster(request: JoinRequest, otherSecurity?: ClientSecurity): Promise<JoinResult> {
  try {
    return await joinGroups(request, {
      connect: (addresses) => clusterCall({ addresses }),
      connectAsOther: otherSecurity && ((addresses) => clusterCall({ addresses, security: otherSecurity })),
      clock: new RealClock(),
    })
  } catch (error) {
    throw error instanceof TooFewGroupsError ? new UsageError(error.message) : error
  }
}
