/** Wires a member's links to the other broker groups of its cluster. */
import type { AccessControl } from '../auth/access-control.ts'
import { nodeId } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import type { Clock, Logger } from '../base/ports.ts'
import { withdrawCopy } from '../broker/api/catalog.ts'
import type { SubscriptionSource } from '../broker/api/cluster.ts'
import { holderName } from '../broker/api/holders.ts'
import type { Broker } from '../broker/api/lifecycle.ts'
import { serveSubscriptions, subscriptionsAt } from '../cluster/growth/subscription-calls.ts'
import type { BrokerConfig } from '../config/config.ts'
import type { ConnectionMonitor } from '../dledger/peers/connection-monitor.ts'
import type { NameServerClients } from '../namesrv/client.ts'
import type { CallHost } from '../routing/calls/calls.ts'
import { ConsumerGroupCopies, WITHDRAW_CALL } from '../routing/groups/consumer-group-copies.ts'
import type { GroupCluster } from '../routing/group-cluster.ts'
import { DirectoryRefresh, type DirectoryRefreshOptions } from '../routing/groups/directory-refresh.ts'
import type { GroupReport } from '../routing/groups/link-calls.ts'
import { Links } from '../routing/groups/links.ts'
import { TopicRouteCache } from '../routing/groups/topic-routes.ts'
import type { PeerLink } from '../routing/peer-link.ts'
import type { ByteBudget } from '../rpc/limits/byte-budget.ts'
import { ForwardedCalls } from '../core/forwarded-calls.ts'

/** A group is unavailable after this many maximum election timeouts without a leader, allowing for a split vote. */
const GRACE_ELECTIONS = 2
const LOOKUP_MS_MAX = 2_000

export interface BrokerGroupsOptions {
  readonly config: BrokerConfig
  /** They can change with a reload. */
  readonly nameServerAddresses: () => readonly string[]
  readonly clusterId: string
  readonly broker: Broker
  readonly cluster: GroupCluster
  readonly link: PeerLink
  readonly connections: Pick<ConnectionMonitor, 'hasExited'>
  readonly access: AccessControl
  /** A read barrier in this member's group. */
  readonly barrier: (signal: AbortSignal) => Promise<void>
  readonly budget: ByteBudget
  readonly nameServers: NameServerClients
  readonly clock: Clock
  readonly logger: Logger
}

export class MemberBrokerGroups {
  readonly links: Links
  readonly routes: TopicRouteCache
  readonly callHost: CallHost
  readonly forwarded: ForwardedCalls
  readonly consumerGroups: ConsumerGroupCopies
  readonly #options: BrokerGroupsOptions
  readonly #stop = new AbortController()
  readonly #refresh: DirectoryRefresh

  constructor(options: BrokerGroupsOptions) {
    const { broker, cluster, link, access } = options
    const { group, id, members, raft } = options.config
    this.#options = options
    this.forwarded = new ForwardedCalls(group, access)
    this.links = new Links({
      ownGroup: group,
      // Uses the configured address, because after a move the log keeps the old one until `member update` runs.
      self: () => ({ id, peer: members.find((member) => member.id === id)?.peer ?? '' }),
      directory: () => broker.brokerGroups,
      channel: link.transport.cluster,
      calls: link.calls,
      own: cluster,
      services: this.forwarded,
      report: () => this.#report(),
      memberIdentity: () => access.memberIdentity,
      proofOf: (user) => access.proofOf(user),
      graceMs: GRACE_ELECTIONS * raft.electionTicksMax * raft.tickMs,
      connected: (name, isToLeader) => broker.subscriptionSync.catchUp(name, isToLeader),
      clock: options.clock,
      logger: options.logger,
    })
    this.callHost = {
      own: cluster,
      links: this.links,
      identity: () => access.memberIdentity,
      authorize: (from, caller, kind) => this.forwarded.authorizeMember(from, caller, kind),
      budget: options.budget,
    }
    this.routes = new TopicRouteCache({
      links: this.links,
      view: broker.machine,
      barrier: options.barrier,
      clock: options.clock,
    })
    this.links.calls.serve(WITHDRAW_CALL, (request) => withdrawCopy(broker.machine, broker.log, request))
    this.consumerGroups = new ConsumerGroupCopies(this.links, this.routes, broker.machine, () => broker.now())
    serveSubscriptions(this.links.calls, broker)
    this.#refresh = new DirectoryRefresh({
      links: this.links,
      ownReport: () => this.#report(),
      changes: broker.clusterChanges,
      lookUp: () => this.#lookUp(),
      clock: options.clock,
      logger: options.logger,
    })
    broker.brokerGroups.onChange(() => {
      this.links.followDirectory()
      this.#refresh.wake()
    })
  }

  /** Call it once the peer port is listening and the methods are registered. */
  start(): void {
    this.links.start()
    this.#refresh.start()
  }

  leadingChanged(): void {
    this.links.ownGroupChanged()
    this.#refresh.wake()
  }

  /** Resolves when the directory refresh has stopped, which may not happen until the broker has closed. */
  close(): Promise<void> {
    this.#stop.abort(new BrokerError('CLOSED', 'the member is stopping'))
    this.routes.close()
    this.links.close()
    return this.#refresh.stop()
  }

  subscriptionsAt(group: string): SubscriptionSource {
    return subscriptionsAt(this.links.calls, group)
  }

  /** The holder names of the members of all groups whose process is known to have exited. */
  exitedMembers(): string[] {
    const { broker, config } = this.#options
    return [...new Set([config.group, ...broker.brokerGroups.groups.keys()])].flatMap((name) => {
      const report = name === config.group ? this.#report() : this.links.leaderReport(name)
      return report?.exited.map((exited) => holderName(name, exited)) ?? []
    })
  }

  #report(): GroupReport {
    const { broker, clusterId, link, connections } = this.#options
    return {
      clusterId,
      term: broker.log.role.term,
      isLeading: broker.log.leading,
      state: broker.brokerGroups.groups.get(this.links.ownGroup)?.state ?? 'active',
      members: link.members.members.map(({ id, peer, client }) => ({ id, peer, client })),
      exited: link.members.members.map(({ id }) => nodeId(id)).filter((id) => connections.hasExited(id)),
    }
  }

  /** Asks every name server, because one that has just restarted knows only some groups. */
  async #lookUp(): ReturnType<DirectoryRefreshOptions['lookUp']> {
    const { config, nameServers, nameServerAddresses } = this.#options
    const options = { timeoutMs: LOOKUP_MS_MAX, signal: this.#stop.signal }
    const answers = await Promise.allSettled(
      nameServerAddresses().map((address) =>
        nameServers.call(address, 'DescribeCluster', { cluster: config.cluster }, options),
      ),
    )
    return answers
      .flatMap((answer) => (answer.status === 'fulfilled' ? answer.value.groups : []))
      .map(({ group, members }) => ({
        name: group,
        members: members.map(({ id, peerEndpoint }) => ({ id, peer: peerEndpoint })),
      }))
  }
}
