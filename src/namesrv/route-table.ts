/**
 * Which broker groups exist, who their members are, who leads and which topics they hold, all by the word of
 * the brokers themselves. Times are given, nothing is kept elsewhere: a new name server is complete after one
 * round of registrations (RocketMQ: RouteInfoManager).
 *
 * A route query costs only the groups that hold the topic, and a registration only its own size.
 *
 * Pure.
 */
import { QUEUES_PER_TOPIC_MAX } from '../base/limits.ts'
import { BrokerError } from '../base/errors.ts'
import { REGISTERED_NAMES_MAX } from '../base/limits.ts'
import type {
  BrokerGroup,
  DescribeTopicRouteResponse,
  MemberLiveness,
  RegisterRequest,
  TopicEntry,
} from '../rpc/generated/namesrv-types.ts'
import { rootOf, supersedes } from '../dledger/membership/cluster-lineage.ts'

/**
 * A member that did not register for this long is forgotten (RocketMQ: brokerExpiredTime). Until then, a broker group that
 * is down stays in the routes, so that the queue selectors of classic clients keep their mapping.
 */
export const ENTRY_MS_MAX = 120_000
/** A running member registers again within this time, even if one attempt fails. */
const RUNNING_MS_MAX = 40_000
export const GROUPS_MAX = 10_000
export const MEMBERS_PER_GROUP_MAX = 100
/** Of every name, address and version in a registration. */
export const TEXT_LENGTH_MAX = 1_024
export const TOPICS_PER_GROUP_MAX = REGISTERED_NAMES_MAX
export const CONSUMER_GROUPS_PER_GROUP_MAX = REGISTERED_NAMES_MAX
/** Of all registrations together, counted as the length of each text plus `ITEM_BYTES`. */
export const TABLE_BYTES_MAX = 128 * 1024 * 1024
const ITEM_BYTES = 64
const NO_TOPICS: readonly TopicEntry[] = []

interface Entry {
  readonly request: RegisterRequest
  /** The time of the registration on the name server's own monotonic clock. */
  readonly seenMs: number
  /** Includes `led`. */
  readonly bytes: number
  /** The member's last registration as leader, kept until a successor registers, so that routes outlast an election. */
  readonly led: { readonly request: RegisterRequest; readonly bytes: number } | undefined
}

/** What the members of one group have registered. */
export interface GroupRegistrations {
  /** By term, the highest first, then by time. Rule: not empty. */
  readonly members: readonly RegisterRequest[]
  /** The registration of the newest leader, which may no longer lead. */
  readonly leader: RegisterRequest | undefined
}

/** The entries of one group by member id. Rule: never empty. */
type GroupEntries = Map<number, Entry>

interface Group {
  readonly name: string
  readonly clusterId: string
  /** The `lineageKey` of the name and the cluster id. */
  readonly lineage: string
  /** The order in which the groups first registered. */
  readonly sequence: number
  readonly entries: GroupEntries
  /** What the topic index holds for this group. */
  topics: readonly TopicEntry[]
}

export class RouteTable {
  readonly #groups = new Set<Group>()
  /** By name, then by cluster id. Rule: no inner map is empty. */
  readonly #byName = new Map<string, Map<string, Group>>()
  /** The groups that hold each topic. Rule: no inner map is empty. */
  readonly #byTopic = new Map<string, Map<Group, TopicEntry>>()
  /**
   * The newest epoch that has registered with standbys, by `lineageKey`. It outlasts the registrations, because a link that is
   * cut again does not revive a superseded site. A recovered member has no standbys, and may run on a copy for a drill.
   * Rule: at most `GROUPS_MAX` entries, and none for an original cluster id.
   */
  readonly #newestEpochs = new Map<string, string>()
  #bytes = 0
  #sequence = 0
  /** Rule: no entry is older. */
  #oldestMs = Number.POSITIVE_INFINITY

  /** Takes one member's word. Throws `BrokerError` BAD_REQUEST or LIMIT_REACHED. */
  register(request: RegisterRequest, nowMs: number): void {
    if (request.group === '' || request.memberId < 1) {
      throw new BrokerError('BAD_REQUEST', 'a registration names a group and a member id of 1 or more')
    }
    const ownBytes = checkedBytes(request)
    this.#expire(nowMs)
    const known = this.#byName.get(request.group)?.get(request.clusterId)
    const entries: GroupEntries = known?.entries ?? new Map<number, Entry>()
    if (entries.size === 0 && this.#groups.size >= GROUPS_MAX) {
      throw new BrokerError('LIMIT_REACHED', `a name server knows at most ${GROUPS_MAX} broker groups`)
    }
    if (!entries.has(request.memberId) && entries.size >= MEMBERS_PER_GROUP_MAX) {
      throw new BrokerError('LIMIT_REACHED', `a broker group has at most ${MEMBERS_PER_GROUP_MAX} members`)
    }
    if (mayBeClone(request, entries.get(request.memberId), nowMs)) return
    const leads = request.leaderId === request.memberId
    const previous = entries.get(request.memberId)?.led
    const kept = previous?.request === leaderOf(entries) ? previous : undefined
    const led = leads ? { request, bytes: ownBytes } : kept
    const bytes = ownBytes + (leads ? 0 : (kept?.bytes ?? 0))
    const tableBytes = this.#bytes - (entries.get(request.memberId)?.bytes ?? 0) + bytes
    if (tableBytes > TABLE_BYTES_MAX) {
      throw new BrokerError(
        'LIMIT_REACHED',
        `a name server keeps at most ${TABLE_BYTES_MAX} bytes of registrations`,
      )
    }
    entries.set(request.memberId, { request, seenMs: nowMs, bytes, led })
    this.#bytes = tableBytes
    this.#oldestMs = Math.min(this.#oldestMs, nowMs)
    if (request.hasStandbys === true) this.#noteEpoch(request)
    this.#index(known ?? this.#add(request, entries))
  }

  /**
   * All groups by name; with `name` those that are called so, more than one only if clusters share a name server; with
   * `cluster` those of the installation of that name.
   */
  groups(nowMs: number, name = '', cluster = ''): BrokerGroup[] {
    this.#expire(nowMs)
    return [...(name === '' ? this.#groups : (this.#byName.get(name)?.values() ?? []))]
      .map((group) => groupOf(group, nowMs))
      .filter((group) => cluster === '' || group.cluster === cluster)
      .sort((a, b) => compare(a.group, b.group) || compare(a.clusterId, b.clusterId))
  }

  /** The groups that hold a topic. Several groups that hold it say the same about its type. */
  topicRoute(topic: string, nowMs: number): DescribeTopicRouteResponse {
    this.#expire(nowMs)
    const holders = this.#holdersOf(topic).sort(([a], [b]) => a.sequence - b.sequence)
    return {
      groups: holders.map(([group]) => groupOf(group, nowMs)).sort((a, b) => compare(a.group, b.group)),
      topic: holders[0]?.[1] ?? null,
    }
  }

  /** The registrations of every group. */
  registrations(nowMs: number): GroupRegistrations[] {
    this.#expire(nowMs)
    return [...this.#groups].filter((group) => this.#isRouted(group)).map(registrationsOf)
  }

  /** The registrations of the groups that hold a topic, each with its entry for the topic. */
  holders(topic: string, nowMs: number): [GroupRegistrations, TopicEntry][] {
    this.#expire(nowMs)
    return this.#holdersOf(topic).map(([group, entry]) => [registrationsOf(group), entry])
  }

  #holdersOf(topic: string): [Group, TopicEntry][] {
    return [...(this.#byTopic.get(topic) ?? [])].filter(([group]) => this.#isRouted(group))
  }

  /** A group leaves the routes once any member of a later epoch has registered, even if its own members still register. */
  #isRouted({ name, lineage, clusterId }: Group): boolean {
    for (const otherId of this.#byName.get(name)?.keys() ?? [])
      if (otherId !== clusterId && supersedes(otherId, clusterId)) return false
    const newest = this.#newestEpochs.get(lineage)
    return newest === undefined || newest === clusterId || !supersedes(newest, clusterId)
  }

  #noteEpoch({ group, clusterId }: RegisterRequest): void {
    const key = lineageKey(group, clusterId)
    if (!supersedes(clusterId, this.#newestEpochs.get(key) ?? rootOf(clusterId))) return
    this.#newestEpochs.set(key, clusterId)
    const [oldest] = this.#newestEpochs.keys()
    if (oldest !== undefined && this.#newestEpochs.size > GROUPS_MAX) this.#newestEpochs.delete(oldest)
  }

  #add({ group: name, clusterId }: RegisterRequest, entries: GroupEntries): Group {
    const group: Group = {
      name,
      clusterId,
      lineage: lineageKey(name, clusterId),
      sequence: this.#sequence++,
      entries,
      topics: NO_TOPICS,
    }
    this.#groups.add(group)
    innerMap(this.#byName, name).set(clusterId, group)
    return group
  }

  /** Updates the topic index after a change of the group's entries. */
  #index(group: Group): void {
    const topics = leaderOf(group.entries)?.topics ?? NO_TOPICS
    if (isSameList(topics, group.topics)) return
    for (const { name } of group.topics) deleteInner(this.#byTopic, name, group)
    for (const topic of topics) {
      const holders = innerMap(this.#byTopic, topic.name)
      if (!holders.has(group)) holders.set(group, topic)
    }
    group.topics = topics
  }

  /** Scans the table only when an entry may have expired. */
  #expire(nowMs: number): void {
    if (nowMs - this.#oldestMs <= ENTRY_MS_MAX) return
    this.#oldestMs = Number.POSITIVE_INFINITY
    for (const group of this.#groups) {
      const sizeBefore = group.entries.size
      for (const [id, { seenMs, bytes }] of group.entries) {
        if (nowMs - seenMs <= ENTRY_MS_MAX) {
          this.#oldestMs = Math.min(this.#oldestMs, seenMs)
          continue
        }
        group.entries.delete(id)
        this.#bytes -= bytes
      }
      if (group.entries.size < sizeBefore) this.#index(group)
      if (group.entries.size > 0) continue
      this.#groups.delete(group)
      deleteInner(this.#byName, group.name, group.clusterId)
    }
  }
}

/** A clone hears from no leader, so a process without one does not displace a running process that has one. */
function mayBeClone(
  { leaderId, processId }: RegisterRequest,
  held: Entry | undefined,
  nowMs: number,
): boolean {
  if (held === undefined || nowMs - held.seenMs > RUNNING_MS_MAX) return false
  return leaderId === 0 && held.request.leaderId !== 0 && processId !== held.request.processId
}

/** Identifies a group through all its epochs. */
function lineageKey(name: string, clusterId: string): string {
  return `${name}\n${rootOf(clusterId)}`
}

function innerMap<Key, Value>(outer: Map<string, Map<Key, Value>>, name: string): Map<Key, Value> {
  const inner = outer.get(name) ?? new Map<Key, Value>()
  outer.set(name, inner)
  return inner
}

function deleteInner<Key, Value>(outer: Map<string, Map<Key, Value>>, name: string, key: Key): void {
  const inner = outer.get(name)
  inner?.delete(key)
  if (inner?.size === 0) outer.delete(name)
}

function isSameList(a: readonly TopicEntry[], b: readonly TopicEntry[]): boolean {
  if (a === b) return true
  return (
    a.length === b.length &&
    a.every(
      ({ name, messageType, queueCount, writeQueueCount, readQueueCount, permission, queueMapping }, at) => {
        const other = b[at]
        return (
          name === other?.name &&
          messageType === other.messageType &&
          queueCount === other.queueCount &&
          writeQueueCount === other.writeQueueCount &&
          readQueueCount === other.readQueueCount &&
          JSON.stringify(queueMapping) === JSON.stringify(other.queueMapping) &&
          permission === other.permission
        )
      },
    )
  )
}

/** What a registration counts towards `TABLE_BYTES_MAX`. Throws BAD_REQUEST when a part of it exceeds its limit. */
function checkedBytes(request: RegisterRequest): number {
  const { clusterId, group, cluster, version, members, topics, directoryDigest, classic } = request
  const check = (what: string, size: number, sizeMax = TEXT_LENGTH_MAX): number => {
    if (size <= sizeMax) return size + ITEM_BYTES
    throw new BrokerError(
      'BAD_REQUEST',
      `the length of ${what} in a registration is ${size}, more than ${sizeMax}`,
    )
  }
  check('members', members.length, MEMBERS_PER_GROUP_MAX)
  check('topics', topics.length, TOPICS_PER_GROUP_MAX)
  let bytes = check('cluster_id', clusterId.length) + check('group', group.length)
  bytes += check('cluster', cluster.length) + check('version', version.length)
  if (request.processId !== undefined) bytes += check('process_id', request.processId.length)
  if (directoryDigest !== undefined) bytes += check('directory_digest', directoryDigest.length)
  for (const { clientEndpoint, peerEndpoint } of members) {
    bytes += check('an endpoint', clientEndpoint.length) + check('an endpoint', peerEndpoint.length)
  }
  for (const { name, queueMapping } of topics) {
    bytes += check('a topic name', name.length)
    if (queueMapping) bytes += 8 * check('logical_ids', queueMapping.logicalIds.length, QUEUES_PER_TOPIC_MAX)
  }
  if (classic === undefined) return bytes
  check('unreachable_ids', classic.unreachableIds.length, MEMBERS_PER_GROUP_MAX)
  check('consumer_groups', classic.consumerGroups.length, CONSUMER_GROUPS_PER_GROUP_MAX)
  for (const address of [classic.address, classic.stableAddress, classic.aliasAddress]) {
    bytes += check('an endpoint', address.length)
  }
  if (classic.directAddress !== undefined) bytes += check('an endpoint', classic.directAddress.length)
  for (const name of classic.consumerGroups) bytes += check('a consumer group name', name.length)
  return bytes
}

function groupOf({ entries, topics }: Group, nowMs: number): BrokerGroup {
  const newest = newestOf(entries)
  const led = newest.find(({ request }) => request.leaderId !== 0)?.request
  const first = newest[0]?.request
  // A follower may not know yet who came and went.
  const leads = newest.find(({ request }) => request.leaderId === request.memberId)?.request
  const members = (leads?.term === first?.term ? leads : first)?.members ?? []
  const ids = new Set([...members.map((member) => member.id), ...entries.keys()])
  return {
    clusterId: first?.clusterId ?? '',
    group: first?.group ?? '',
    members,
    leaderId: led?.term === first?.term ? (led?.leaderId ?? 0) : 0,
    term: first?.term ?? 0,
    liveness: [...ids].sort((a, b) => a - b).map((id) => livenessOf(id, entries.get(id), nowMs)),
    topicCount: topics.length,
    cluster: first?.cluster ?? '',
    ...(first?.directoryDigest === undefined ? {} : { directoryDigest: first.directoryDigest }),
  }
}

function livenessOf(memberId: number, entry: Entry | undefined, nowMs: number): MemberLiveness {
  if (entry === undefined) return { memberId, version: '' }
  return { memberId, silentMs: Math.trunc(nowMs - entry.seenMs), version: entry.request.version }
}

/** The word of the leader of the highest term; a member that led before may still list older topics. */
function leaderOf(entries: GroupEntries): RegisterRequest | undefined {
  return newestOf(entries)
    .flatMap(({ led }) => led?.request ?? [])
    .sort((a, b) => b.term - a.term)[0]
}

function registrationsOf({ entries }: Group): GroupRegistrations {
  return { members: newestOf(entries).map(({ request }) => request), leader: leaderOf(entries) }
}

/** Entries by term, the highest first, then by time. */
function newestOf(entries: GroupEntries): Entry[] {
  return [...entries.values()].sort((a, b) => b.request.term - a.request.term || b.seenMs - a.seenMs)
}

function compare(a: string, b: string): number {
  if (a === b) return 0
  return a < b ? -1 : 1
}
