/** The interfaces through which front ends and administration reach the other broker groups of the cluster. */
import type { GroupDirectory, Placement } from '../../base/cluster/broker-groups.ts'
import type { Signal } from '../../base/signal.ts'
import type { Calls } from '../calls/calls.ts'
import type { WireCaller } from '../calls/envelope.ts'
import type { Leadership } from '../cluster.ts'

/** The caller on whose behalf a call goes to another group, which authorizes it again under its own policies. */
export interface CallerIdentity {
  /** The authenticated user; empty for a caller without credentials. */
  readonly user: string
  /** The client's IP address. */
  readonly address: string
  /** Shows which secret the caller authenticated with (`Principal.identity`). The default is the user's current one. */
  readonly proof?: string | undefined
}

/** The connections from this member to the other groups. Errors have outcome `none` only if nothing was delivered. */
export interface GroupLinks {
  readonly ownGroup: string
  readonly directory: GroupDirectory
  readonly calls: Calls
  /** Tracks another group's leader. Its place is never `here`. */
  leaderOf(group: string): Leadership
  /** The caller of a call to another group. Without `identity` it is this member. */
  callerOf(identity: CallerIdentity | undefined): WireCaller
  /** False once the group has had no reachable leader for longer than an election takes. Also for the own group. */
  isAvailable(group: string): boolean
  /**
   * Runs a unary client-port method on a member of the group, for that group alone (`CallContext.forwarded`), and returns
   * the response bytes. The group may be the own one. Without `identity` it is the member's own call, which an enforcing
   * group refuses unless this member enforces too. Throws `BrokerError`.
   */
  callMethod(
    group: string,
    path: string,
    request: Uint8Array,
    identity: CallerIdentity | undefined,
    signal: Signal,
  ): Promise<Uint8Array>
}

/** The state of this member's connections to another group. */
export interface GroupReachability {
  readonly group: string
  /** As `GroupLinks.isAvailable`. */
  readonly isAvailable: boolean
  /** The leader that this member is connected to; 0 if there is none. */
  readonly leaderId: number
  /** The highest term that a connected member reports; 0 if none is connected. */
  readonly term: number
  /** The time since this member last had a connection to a leader; 0 while it has one. */
  readonly leaderlessMs: number
  /** Why there is no leader connection; empty while there is one. */
  readonly cause: string
  /** Whether the cause is that the other group does not record this one. */
  readonly reportsRemoval: boolean
  /** Whether the leader connection uses TLS. */
  readonly usesTls: boolean
}

/** One group's part of a topic. */
export interface TopicShard {
  readonly group: string
  readonly queueCount: number
  /** As in `apache.rocketmq.v2.MessageType`. */
  readonly messageType: number
  /** As in `apache.rocketmq.v2.Permission`. */
  readonly permission: number
}

/** The groups that hold a topic. A group that is down keeps its last known shard. Immutable. */
export interface TopicRoute {
  /** Sorted by group name. Rule: not empty. */
  readonly shards: readonly TopicShard[]
  /** The copy with the highest epoch. */
  readonly placement: Placement | undefined
}

/** This member's cache of topic routes, refreshed from the groups themselves. */
export interface TopicRoutes {
  /** The route if it is known without a call. */
  cached(topic: string): TopicRoute | undefined
  /**
   * Asks all groups now. `undefined` means that every group denied having the topic. Throws NO_LEADER if no group that
   * answered has it and another one did not answer.
   */
  lookUp(topic: string, signal: Signal): Promise<TopicRoute | undefined>
  /** Calls the listener whenever a cached route changes. Returns the function that unsubscribes. */
  onChange(listener: (topic: string) => void): () => void
}
