/** The parts of an open member that a front end may use. `member/assemble.ts` builds them. */
import type { Administration } from '../admin/administration.ts'
import type { MemberQueries } from '../admin/member-queries.ts'
import type { AccessControl } from '../auth/access-control.ts'
import type { NodeId } from '../base/brand.ts'
import type { Clock, Logger } from '../base/ports.ts'
import type { Activity } from '../base/tasks/activity.ts'
import type { LedgerMachine } from '../broker/api/ledger.ts'
import type { Broker } from '../broker/api/lifecycle.ts'
import type { BrokerConfig, LogLevel } from '../config/config.ts'
import type { EffectiveValue } from '../config/effective-config.ts'
import type { KnownMembers } from '../dledger/membership/known-members.ts'
import type { ConnectionMonitor } from '../dledger/peers/connection-monitor.ts'
import type { PeerTls } from '../dledger/peers/index.ts'
import type { Journal } from '../health/monitor/journal.ts'
import type { MemberFacts } from '../health/status/member/describe-member.ts'
import type { Overload } from '../health/status/member/overload.ts'
import type { FollowerDeliveries } from '../messaging/path/follower-deliveries.ts'
import type { Messaging } from '../messaging/service.ts'
import type { RequestMeter } from '../observe/request-meter.ts'
import type { Calls } from '../routing/calls/calls.ts'
import type { GroupCluster } from '../routing/group-cluster.ts'
import type { Links } from '../routing/groups/links.ts'
import type { TopicRouteCache } from '../routing/groups/topic-routes.ts'
import type { WaitingReceives } from '../rpc/limits/waiting-receives.ts'
import type { TrustedNetworks } from '../rpc/trusted-networks.ts'
import type { ForwardedCalls } from './forwarded-calls.ts'
import type { GroupLocator } from './holder/group-locator.ts'
import type { QuotaExchange } from './quotas/quota-exchange.ts'
import type { Quotas } from './quotas/quotas.ts'

/** A member that reopens, for example after a snapshot transfer, gets a new core and new front ends. */
export interface Core {
  /** The configuration with which the member was opened. */
  readonly config: BrokerConfig
  readonly ownId: NodeId
  readonly clock: Clock
  readonly logger: Logger
  readonly process: MemberProcess

  readonly storage: MemberFacts['storage']
  /** Sends, receives and the other operations of clients. A front end calls the broker itself only for what this lacks. */
  readonly messaging: Messaging
  readonly broker: Broker
  readonly ledgers: LedgerMachine
  readonly admin: Administration
  readonly queries: MemberQueries
  readonly access: AccessControl
  /** Every listener of a front end gets it. */
  readonly trustedNetworks: TrustedNetworks
  /** The current state of the member, including its front ends. Do not call it while they are being opened. */
  readonly facts: () => MemberFacts

  /** The members of this broker group. */
  readonly members: KnownMembers
  /** Detects from the peer connections that another member has exited. */
  readonly connections: Pick<ConnectionMonitor, 'hasExited'>
  /** The location of this group's leader. */
  readonly cluster: GroupCluster
  /** Makes and serves calls between members, in any broker group. */
  readonly calls: Calls
  /** Lets a follower build the replies to its consumers from its own log. */
  readonly deliveries: FollowerDeliveries
  /** The connections to the other broker groups. */
  readonly links: Links
  readonly routes: TopicRouteCache
  /** Registers this member with the name servers: `poke` reports a change, and `flush` waits until they have it. */
  readonly registrar: { readonly pokeCount: number; poke(): void; flush(): Promise<void> }
  /** Finds the broker group that stores MQTT and AMQP state. */
  readonly homeGroup: GroupLocator
  /** Calls that other members make on a client's behalf. */
  readonly forwarded: ForwardedCalls

  /** The memory budget and the connection limit, which all listeners share. */
  readonly overload: Overload
  /** A front end charges every call that can wait for messages here, also one that another member has forwarded. */
  readonly waitingReceives: WaitingReceives
  /** A front end has each write of a client admitted here, after access control and before it forwards the write. */
  readonly quotas: Quotas
  readonly quotaExchange: QuotaExchange
  /** Notes each connection, each charge to the clients' memory and each applied batch. */
  readonly activity: Activity
  readonly requests: RequestMeter
}

/** The parts of the process, which survive a reopening of the member. */
export interface MemberProcess {
  readonly journal: Journal
  /** The address that `updateBrokerConfig` has set in place of `remoting.advertise`. */
  readonly classicMapping: { address?: string }
  /** The current TLS settings of the peer port. */
  readonly peerTls: () => PeerTls | undefined
  readonly setLogLevel: (level: LogLevel) => void
  /** The configuration in effect, after reloads. */
  readonly effectiveConfig: () => readonly EffectiveValue[]
  /** The `/metrics` page. Throws BUSY while the member starts or stops. */
  readonly metrics: () => string | Promise<string>
}
