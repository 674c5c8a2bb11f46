/** Calls of dledger.v1.Cluster for the `cluster` commands and `topic extend`. */
import type { ServiceCaller } from '../../cluster/fan-out/group-client.ts'
import type { ClientSecurity } from '../../rpc/client-security.ts'
import type { Draft } from '../../rpc/draft.ts'
import type { ClusterCalls } from '../../rpc/generated/cluster-types.ts'
import { openFailoverClient } from './connections.ts'

const SERVICE = 'dledger.v1.Cluster'
/** For each member. These calls can wait for consumers once for each ordered topic; `--timeout` ends a command sooner. */
const LONG_CALLS: ReadonlySet<string> = new Set(['Sync', 'ExtendTopics', 'Drain', 'Remove'])
const LONG_CALL_MS = 3_600_000
const CALL_MS = 30_000

/** Members of one group. */
export interface GroupAccess {
  readonly addresses: readonly string[]
  /** Replaces the credentials and TLS settings of the command. */
  readonly security?: ClientSecurity | undefined
}

/** `callCluster` for one group. */
export type ClusterCall = ServiceCaller<ClusterCalls>

/** Binds `callCluster` to a group. */
export function clusterCall(group: GroupAccess): ClusterCall {
  return (name, request) => callCluster(group, name, request)
}

/** One call, on the first member that answers. */
export async function callCluster<Name extends keyof ClusterCalls>(
  { addresses, security }: GroupAccess,
  name: Name,
  request: Draft<ClusterCalls[Name]['request']>,
): Promise<ClusterCalls[Name]['response']> {
  using client = openFailoverClient<ClusterCalls>(addresses, SERVICE, security)
  return await client.call(name, request, { timeoutMs: LONG_CALLS.has(name) ? LONG_CALL_MS : CALL_MS })
}
