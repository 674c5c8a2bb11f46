/** Decides which broker groups of a cluster get a consumer's calls, for any protocol. */
import { ownerOf } from '../../base/cluster/placement.ts'
import { appendTo } from '../../base/collections.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { type GroupPolicy, topicMissing } from '../../broker/api/catalog.ts'
import type { ConsumerGroupPeers } from '../../broker/api/delivery.ts'
import type { TopicRoute } from '../../routing/groups/api.ts'
import { isRetryable } from '../../routing/retry.ts'
import type { Handle } from '../consume/handle.ts'
import { type CallLimits, type OperationCall, unchanged } from '../path/operation-call.ts'
import { FanIn } from './fan-in.ts'
import type { GroupPaths } from './group-paths.ts'
import { runLeg } from './leg.ts'

const CLIENTS_MAX = 50_000
const TOPICS_PER_CLIENT_MAX = 1_024
const POLICY_MS = 10_000
const POLICIES_MAX = 10_000

/** Use it only once the broker group has joined a cluster. */
export class ClusterConsumers {
  readonly groups: GroupPaths
  readonly fanIn: FanIn
  readonly #clock: Clock
  readonly #peers: ConsumerGroupPeers | undefined
  /** The topics that each client has named on this member. */
  readonly #topics = new Map<string, Set<string>>()
  readonly #policies = new Map<string, { readonly policy: GroupPolicy; readonly askedMono: number }>()

  constructor(groups: GroupPaths, clock: Clock, peers: ConsumerGroupPeers | undefined) {
    this.groups = groups
    this.fanIn = new FanIn(groups, clock)
    this.#clock = clock
    this.#peers = peers
  }

  /** Throws TOPIC_NOT_FOUND. */
  async routeOf(call: CallLimits, topic: string): Promise<TopicRoute> {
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

  /** The broker group that issued a handle. An unknown issuer maps to the local group, which refuses it. */
  issuerOf(group: string | undefined): string {
    return group !== undefined && this.groups.has(group) ? group : this.groups.links.ownGroup
  }

  /** Splits handles by issuer, keeping their order. */
  byIssuer<One extends Handle | undefined>(handles: readonly One[]): Map<string, One[]> {
    const parts = new Map<string, One[]>()
    for (const handle of handles) appendTo(parts, this.issuerOf(handle?.issuer), handle)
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

  /** Makes a call at one of several groups in parallel. Its `BrokerError` is returned. */
  callOne<Request, Result, Reply>(
    group: string,
    call: OperationCall<Request, Result, Reply>,
  ): Promise<Reply | BrokerError> {
    return runLeg(this.#clock, call.deadline.remainingMs(), call.deadline.signal, (deadline) =>
      this.groups.pathTo(group).call({ ...call, deadline }),
    )
  }

  /** Throws the first refusal. An unreachable group fails the call only if it is required, or if no group answers. */
  async callAll<Request, Reply>(
    groups: readonly string[],
    required: readonly string[],
    call: OperationCall<Request, void, Reply>,
  ): Promise<Reply> {
    const asked = [...new Set([...required, ...this.available(groups)])]
    const results = await Promise.all(
      asked.map((group) => this.callOne(group, { ...call, encode: unchanged })),
    )
    for (const [i, result] of results.entries()) {
      if (result instanceof BrokerError && (required.includes(asked[i] ?? '') || !isRetryable(result)))
        throw result
    }
    if (results.includes(undefined)) return call.encode(undefined, call.request)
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
