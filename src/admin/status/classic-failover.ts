/** Whether the classic clients of a broker group would have to wait for a route refresh if its leader died. Pure. */
import type { MemberStatus } from '../../rpc/generated/admin-types.ts'

/** `states` are those of one group. A single member has nothing to fail over to. */
export function lacksClassicFailover(states: readonly MemberStatus[]): boolean {
  return (
    states.some(({ remotingConnections = 0 }) => remotingConnections > 0) &&
    states.some(({ remotingStableAddress, members }) => remotingStableAddress === '' && members.length > 1)
  )
}
