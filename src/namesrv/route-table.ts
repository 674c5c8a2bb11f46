/**
 * Which broker groups exist, who their members are, who leads and which topics they hold, all by the word of
 * the brokers themselves. Times are given, nothing is kept elsewhere: a new name server is complete after one
 * round of registrations (RocketMQ: RouteInfoManager).
 *
 * Pure.
 */
import { BrokerError } from '../base/errors.ts'
import type {
  BrokerGroup,
  DescribeTopicRouteResponse,
  MemberLiveness,
  RegisterRequest,
  TopicEntry,
} from '../rpc/generated/namesrv-types.ts'

/** A member that did not register for this long is forgotten (RocketMQ: brokerExpiredTime). */
export const ENTRY_MS_MAX = 120_000
export const GROUPS_MAX = 10_000
export const MEMBERS_PER_GROUP_MAX = 100
/** Of every name, address and version in a registration. */
export const TEXT_LENGTH_MAX = 1_024
export const TOPICS_PER_GROUP_MAX = 65_536
/** Of all registrations together, counted as the length of each text plus `ITEM_BYTES`. */
export const TABLE_BYTES_MAX = 128 * 1024 * 1024
const ITEM_BYTES = 64

interface Entry {
  readonly request: RegisterRequest
  /** The time of the registration on the name server's own monotonic clock. */
  readonly seenMs: number
  readonly bytes: number
}

/** The entries of one group by member id. Rule: never empty. */
type GroupEntries = Map<number, Entry>

export class RouteTable {
  readonly #groups = new Map<string, GroupEntries>()

  /** Takes one member's word. Throws `BrokerError` BAD_REQUEST or LIMIT_REACHED. */
  register(request: RegisterRequest, nowMs: number): void {
    if (request.group === '' || request.memberId < 1) {
      throw new BrokerError('BAD_REQUEST', 'a registration names a group and a member id of 1 or more')
    }
    const bytes = checkedBytes(request)
    this.#expire(nowMs)
    const key = JSON.stringify([request.clusterId, request.group])
    const entries: GroupEntries = this.#groups.get(key) ?? new Map<number, Entry>()
    if (entries.size === 0 && this.#groups.size >= GROUPS_MAX) {
      throw new BrokerError('LIMIT_REACHED', `a name server knows at most ${GROUPS_MAX} broker groups`)
    }
    if (!entries.has(request.memberId) && entries.size >= MEMBERS_PER_GROUP_MAX) {
      throw new BrokerError('LIMIT_REACHED', `a broker group has at most ${MEMBERS_PER_GROUP_MAX} members`)
    }
    if (this.#bytes() - (entries.get(request.memberId)?.bytes ?? 0) + bytes > TABLE_BYTES_MAX) {
      throw new BrokerError(
        'LIMIT_REACHED',
        `a name server keeps at most ${TABLE_BYTES_MAX} bytes of registrations`,
      )
    }
    entries.set(request.memberId, { request, seenMs: nowMs, bytes })
    this.#groups.set(key, entries)
  }

  /**
   * All groups by name; with `name` those that are called so, more than one only if clusters share a name server; with
   * `cluster` those of the installation of that name.
   */
  groups(nowMs: number, name = '', cluster = ''): BrokerGroup[] {
    this.#expire(nowMs)
    return [...this.#groups.values()]
      .map((entries) => groupOf(entries, nowMs))
      .filter((group) => name === '' || group.group === name)
      .filter((group) => cluster === '' || group.cluster === cluster)
      .sort((a, b) => compare(a.group, b.group) || compare(a.clusterId, b.clusterId))
  }

  /** The groups that hold a topic. Several groups that hold it say the same about its type. */
  topicRoute(topic: string, nowMs: number): DescribeTopicRouteResponse {
    this.#expire(nowMs)
    const groups: BrokerGroup[] = []
    let found: TopicEntry | null = null
    for (const entries of this.#groups.values()) {
      const entry = topicsOf(entries).find(({ name }) => name === topic)
      if (entry === undefined) continue
      found ??= entry
      groups.push(groupOf(entries, nowMs))
    }
    return { groups: groups.sort((a, b) => compare(a.group, b.group)), topic: found }
  }

  #bytes(): number {
    let total = 0
    for (const entries of this.#groups.values()) for (const { bytes } of entries.values()) total += bytes
    return total
  }

  #expire(nowMs: number): void {
    for (const [key, entries] of this.#groups) {
      for (const [id, entry] of entries) if (nowMs - entry.seenMs > ENTRY_MS_MAX) entries.delete(id)
      if (entries.size === 0) this.#groups.delete(key)
    }
  }
}

/** What a registration counts towards `TABLE_BYTES_MAX`. Throws BAD_REQUEST when a part of it exceeds its limit. */
function checkedBytes({ clusterId, group, cluster, version, members, topics }: RegisterRequest): number {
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
  for (const { clientEndpoint, peerEndpoint } of members) {
    bytes += check('an endpoint', clientEndpoint.length) + check('an endpoint', peerEndpoint.length)
  }
  for (const { name } of topics) bytes += check('a topic name', name.length)
  return bytes
}

function groupOf(entries: GroupEntries, nowMs: number): BrokerGroup {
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
    topicCount: topicsOf(entries).length,
    cluster: first?.cluster ?? '',
  }
}

function livenessOf(memberId: number, entry: Entry | undefined, nowMs: number): MemberLiveness {
  if (entry === undefined) return { memberId, version: '' }
  return { memberId, silentMs: Math.trunc(nowMs - entry.seenMs), version: entry.request.version }
}

/** The word of the leader of the highest term; a member that led before may still list older topics. */
function topicsOf(entries: GroupEntries): readonly TopicEntry[] {
  const leader = newestOf(entries).find(({ request }) => request.leaderId === request.memberId)
  return leader?.request.topics ?? []
}

/** Entries by term, the highest first, then by time. */
function newestOf(entries: GroupEntries): Entry[] {
  return [...entries.values()].sort((a, b) => b.request.term - a.request.term || b.seenMs - a.seenMs)
}

function compare(a: string, b: string): number {
  if (a === b) return 0
  return a < b ? -1 : 1
}
