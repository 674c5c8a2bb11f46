/** Removes a broker group from its cluster. */
import type { ClusterCalls } from '../../rpc/generated/cluster-types.ts'
import type { ClusterCall, GroupAccess } from '../clients/cluster-client.ts'

export interface RemoveRequest {
  readonly group: string
  /** Remove a group that is gone or not drained. */
  readonly force: boolean
  readonly dryRun: boolean
}

/** Asks a member of another group, because the removed group loses its connections during the removal. */
export async function removeGroup(
  request: RemoveRequest,
  access: GroupAccess,
  connect: (access: GroupAccess) => ClusterCall,
): Promise<ClusterCalls['Remove']['response']> {
  const { ownGroup, groups } = await connect(access)('List', {})
  const other =
    ownGroup === request.group
      ? groups.find(({ error, group }) => error === '' && group?.name !== request.group)?.group
      : undefined
  const outside = other ? { addresses: other.members.map(({ client }) => client) } : access
  return connect(outside)('Remove', request)
}
