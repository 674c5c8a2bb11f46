/** Decides which broker groups of a cluster get a consumer's calls, for any protocol. */
import { groupOfHandle } from '../../base/cluster/group-handle.ts'
import { ownerOf } from '../../base/cluster/placement.ts'
import { appendTo } from '../../base/collections.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { checkTopic } from '../../base/text/request-rules.ts'
import { type GroupPolicy, topicMissing } from '../../broker/api/catalog.ts'
import type { ConsumerGroupPeers } from '../../broker/api/delivery.ts'
import type { Deadline } from '../../routing/deadline.ts'
import { isRetryable } from '../../routing/retry.ts'
import type { RoutedCall } from '../../routing/router.ts'
import type { GroupCallHead, TopicRoute } from '../../routing/groups/api.ts'
import { FanIn } from './fan-in.ts'
import type { GroupRouters } from './group-paths.ts'
import { runLeg } from './leg.ts'

const CLIENTS_MAX = 50_000
const TOPICS_PER_CLIENT_MAX = 1_024
const POLICY_MS = 10_000
const POLICIES_MAX = 10_000

/** A call at one broker group. */
export type GroupCall<Reply> = (group: string, deadline: Deadline) => Promise<Reply>

/** One for each front end. Use it only once the broker group has joined a cluster. */
export class ClusterConsumers {
  readonly groups: GroupRouters
  readonly fanIn: FanIn
  readonly #clock: Clock
  readonly #peers: ConsumerGroupPeers | undefined
  /** The topics that each client has named on this member. */
  readonly #topics = new Map<string, Set<string>>()
  readonly #policies = new Map<string, { readonly policy: GroupPolicy; readonly askedMono: number }>()

  constructor(groups: GroupRouters, clock: Clock, peers: ConsumerGroupPeers | undefined) {
    this.groups = groups
    this.fanIn = new FanIn(groups, clock)
    this.#clock = clock
    this.#peers = peers
  }

  /** Throws TOPIC_NOT_FOUND. */
  async routeOf(call: RoutedCall<GroupCallHead>, name: string | undefined): Promise<TopicRoute> {
    const topic = checkTopic(name)
    const route = this.groups.routes.cached(topic) ?? (await this.groups.lookUpFor(topic, call))
    if (route === undefined) throw new BrokerError('TOPIC_NOT_FOUND', topicMissing(topic))
    return route
  }

  /** Records that the client reads the topic, so that the topic's broker groups get its heartbeats. */
  reads(clientId: string, topic: string): void {
    const topics = this.#topics.get(clientId) ?? new Set<string>()
    if (topics.size === 0 && this.#topics.size >= CLIENTS_MAX) this.#topics.clear()
    if (topics.size < TOPICS_PER_CLIENT_MAX) this.#topics.set(clientId, topics.add(topic))
  }

  /** The broker groups of the topics that the client reads. Empty if it has read only through other members. */
  groupsOfReader(clientId: string): string[] {
    const routes = [...(this.#topics.get(clientId) ?? [])].flatMap(
      (topic) => this.groups.routes.cached(topic) ?? [],
    )
    return routes.flatMap(groupsOf)
  }

  forgetReader(clientId: string): void {
    this.#topics.delete(clientId)
  }

  /** The broker group that issued a receipt handle. An unknown issuer maps to the local group, which refuses it. */
  issuerOf(handle: string): string {
    const group = groupOfHandle(handle)
    return group !== undefined && this.groups.has(group) ? group : this.groups.links.ownGroup
  }

  /** Splits the entries of a batch by issuer, keeping their order. */
  byIssuer<Entry extends { readonly receiptHandle: string }>(
    entries: readonly Entry[],
  ): Map<string, Entry[]> {
    const parts = new Map<string, Entry[]>()
    for (const entry of entries) {
      const group = this.issuerOf(entry.receiptHandle)
      appendTo(parts, group, entry)
    }
    return parts
  }

  /** The group of a queue that names none: the local group if it has the topic, or else the topic's first group. */
  defaultGroupOf(route: TopicRoute): string {
    const shards = groupsOf(route)
    const { ownGroup } = this.groups.links
    return shards.includes(ownGroup) ? ownGroup : (shards[0] ?? ownGroup)
  }

  /** Every group of the cluster, the local one included. */
  get allGroups(): string[] {
    return [...this.groups.links.directory.groups.keys()]
  }

  /** Omits the groups that are known to be down. */
  available(groups: readonly string[]): string[] {
    return groups.filter((group) => this.groups.links.isAvailable(group))
  }

  /** Makes one of several parallel calls within `deadline`. Its `BrokerError` is returned. */
  callOne<Reply>(group: string, deadline: Deadline, call: GroupCall<Reply>): Promise<Reply | BrokerError> {
    return runLeg(this.#clock, deadline.remainingMs(), deadline.signal, (leg) => call(group, leg))
  }

  /** Returns the replies of the groups that answered. An unreachable group fails the call only if it is required. */
  async callAll<Reply>(
    groups: readonly string[],
    required: readonly string[],
    deadline: Deadline,
    call: GroupCall<Reply>,
  ): Promise<[Reply, ...Reply[]]> {
    const asked = [...new Set([...required, ...this.available(groups)])]
    const results = await Promise.all(asked.map((group) => this.callOne(group, deadline, call)))
    const replies: Reply[] = []
    for (const [i, result] of results.entries()) {
      if (!(result instanceof BrokerError)) replies.push(result)
      else if (required.includes(asked[i] ?? '') || !isRetryable(result)) throw result
    }
    const [first, ...others] = replies
    if (first !== undefined) return [first, ...others]
    throw new BrokerError('NO_LEADER', `no answer from broker groups ${groups.join(', ')}`)
  }

  /** The last known policy of a consumer group that only other broker groups have. */
  cachedPolicy(group: string): GroupPolicy | undefined {
    return this.#policies.get(group)?.policy
  }

  /** As `cachedPolicy`, after asking the other groups unless they answered recently. */
  async policyOf(group: string): Promise<GroupPolicy | undefined> {
    const known = this.#policies.get(group)
    const askedMono = this.#clock.mono()
    if (known !== undefined && askedMono - known.askedMono < POLICY_MS) return known.policy
    const policy = (await this.#peers?.copiesOf(group, undefined))?.copies[0]?.definition
    if (policy === undefined) return known?.policy
    if (this.#policies.size >= POLICIES_MAX) this.#policies.clear()
    this.#policies.set(group, { policy, askedMono })
    return policy
  }
}

export function groupsOf({ shards }: TopicRoute): string[] {
  return shards.map(({ group }) => group)
}

/** The broker groups that own the lite topics. */
export function liteOwners(route: TopicRoute, liteTopics: readonly string[]): string[] {
  const placed = route.placement?.groups ?? groupsOf(route).slice(0, 1)
  return [...new Set(liteTopics.map((name) => ownerOf(name, placed)))]
}
