/** Whether the classic clients of a broker group would have to wait for a route refresh if its leader died. Pure. */
import type { MemberStatus } from '../../../rpc/generated/admin-types.ts'

/** Judges one group from the statuses of its members. A group of one member is exempt, because it cannot fail over. */
export function lacksClassicFailover(states: readonly MemberStatus[]): boolean {
  return (
    states.some(({ remotingConnections = 0 }) => remotingConnections > 0) &&
    states.some(({ remotingStableAddress, members }) => remotingStableAddress === '' && members.length > 1)
  )
}
