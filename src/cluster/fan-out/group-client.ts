/** The administration operations of each broker group of the cluster, on behalf of one caller. */
import type { GroupDirectory } from '../../base/cluster/broker-groups.ts'
import type { Exchange } from '../../broker/api/cluster.ts'
import type { CallerIdentity, GroupLinks } from '../../routing/groups/api.ts'
import type { Draft } from '../../rpc/draft.ts'
import type { AccessCalls } from '../../rpc/generated/access-types.ts'
import type { AdminCalls } from '../../rpc/generated/admin-types.ts'
import type { ClientsCalls } from '../../rpc/generated/clients-types.ts'
import type { QueryCalls } from '../../rpc/generated/query-types.ts'
import type { TransactionsCalls } from '../../rpc/generated/transactions-types.ts'

export type { CallerIdentity }

/** What administration needs of the links between groups. */
export type AdminLinks = Pick<GroupLinks, 'ownGroup' | 'directory' | 'isAvailable' | 'callMethod' | 'calls'>

/** The calls of one service by name. Throws `BrokerError`. */
export type ServiceCaller<Calls extends Record<string, { request: object; response: object }>> = <
  Name extends keyof Calls & string,
>(
  name: Name,
  request: Draft<Calls[Name]['request']>,
) => Promise<Calls[Name]['response']>

/** Each call acts on one broker group alone, which authorizes it under its own policies. */
export interface GroupClient {
  readonly group: string
  readonly admin: ServiceCaller<AdminCalls>
  readonly access: ServiceCaller<AccessCalls>
  readonly query: ServiceCaller<QueryCalls>
  readonly clients: ServiceCaller<ClientsCalls>
  readonly transactions: ServiceCaller<TransactionsCalls>
  /** Any other service of the client port, by its full name. */
  service<Calls extends Record<string, { request: object; response: object }>>(
    name: string,
  ): ServiceCaller<Calls>
}

/** The cluster as one request sees it. */
export interface GroupClients {
  readonly ownGroup: string
  readonly directory: GroupDirectory
  /** False for a broker group that is known to be down. */
  isAvailable(group: string): boolean
  /** The client for a broker group, which may be this member's own. */
  on(group: string): GroupClient
  /** DescribeTopic and DescribeGroup with this member's authority, to plan an operation. */
  asMember(group: string): GroupClient
  /** `SubscriptionSync.exchange` in a broker group, with this member's authority. */
  exchangeSubscriptions(group: string, request: Exchange): Promise<readonly string[]>
  /** The same clients, whose calls each take at most this share of the remaining time. */
  within(share: number): GroupClients
}

/**
 * A hung broker group takes all the time that a call has. These shares leave time for the later steps of a command in the
 * other groups: one for a step that prepares the change, and one for a change that another step follows.
 */
export const PREPARATION_SHARE = 1 / 3
export const CHANGE_SHARE = 4 / 5
