/**
 * The filter of each classic member, on the leader. The log holds one subscription for each topic, and a push consumer's pull
 * names neither its filter nor its client. The leader therefore learns both from the heartbeats on the same connection.
 *
 * A classic client filters by tag again and commits past what it drops, so it cannot be sent the union of the running
 * filters.
 */
import { CONSUME_ACTIVELY } from '../filter/filter-record.ts'
import { isSameFilter, isStandIn, type MessageFilter } from '../filter/message-filter.ts'
import { parseSubscription } from '../filter/parse-filter.ts'
import type { RunningFilters } from '../filter/running-filters.ts'
import { ALL_MESSAGES } from '../filter/tag-filter.ts'
import { isRetryTopic } from '../machine/catalog/topics.ts'
import type { GroupView } from '../machine/view.ts'
import type { ClassicContext } from './classic-context.ts'
import type { ClassicMember, ClassicPullRequest, ClassicSubscription } from './classic-operations.ts'

/** A client has a connection to each member of the broker group, and the oldest is forgotten first. */
const CONNECTIONS_PER_MEMBER_MAX = 16

const NO_MESSAGES: MessageFilter = {
  text: { language: 'sql', expression: 'FALSE' },
  readsMessage: false,
  mayMatch: () => false,
  matches: () => false,
}

/** What the heartbeats of a group's members have said. */
interface Heard {
  /** The client id of each connection, in the order of their last heartbeats. */
  readonly clientIds: Map<string, string>
  /** By client id and topic, in the same order. */
  readonly filters: Map<string, ReadonlyMap<string, MessageFilter>>
}

export class MemberFilters {
  readonly #filters: ClassicContext['filters']
  readonly #heard = new WeakMap<GroupView, Heard>()

  constructor({ filters }: Pick<ClassicContext, 'filters'>) {
    this.#filters = filters
  }

  /**
   * Calls `join`, which may replace the subscriptions in the log, and then uses the heartbeat's filters. No message therefore
   * waits for a consumer that the group refuses. Throws LIMIT_REACHED.
   */
  async heartbeat(
    group: GroupView,
    member: ClassicMember,
    subscriptions: readonly ClassicSubscription[],
    join: () => Promise<void>,
  ): Promise<void> {
    if (member.isBroadcasting) return join()
    const own = new Map<string, MessageFilter>()
    for (const subscription of subscriptions) {
      const filter = isRetryTopic(subscription.topic) ? undefined : parseSubscription(subscription)
      if (filter !== undefined && !(filter === ALL_MESSAGES && member.consumeType === CONSUME_ACTIVELY))
        own.set(subscription.topic, filter)
    }
    await Promise.all([...own].map(([topic, filter]) => this.#filters.prepare(group, topic, filter)))
    if (group.classic?.members.some(({ clientId }) => clientId === member.clientId) !== true)
      this.#filters.forgetFormerMembers(group)
    await join()
    this.#noteHeartbeat(group, member, own)
    await Promise.all(
      [...own].map(async ([topic, filter]) =>
        this.#filters.useAsMember(group, topic, filter, member.clientId),
      ),
    )
  }

  /** A member's pull is a use of its filter. Wait for the result, if there is one. Throws LIMIT_REACHED. */
  notePull(group: GroupView, pull: ClassicPullRequest): Promise<void> | undefined {
    const clientId = this.#heard.get(group)?.clientIds.get(pull.peer ?? '')
    if (clientId === undefined || isRetryTopic(pull.topic)) return undefined
    const filter = pull.isGroupFilter === true ? this.#ownFilter(group, pull) : pull.filter
    return filter && this.#filters.useAsMember(group, pull.topic, filter, clientId)
  }

  /** The running filters that the pull must respect, if any. */
  filtersOf(group: GroupView, { topic }: ClassicPullRequest): RunningFilters | undefined {
    if (group.classic?.hasClusteringMembers !== true || isRetryTopic(topic)) return undefined
    return this.#filters.open(group, topic)
  }

  /**
   * The pull with its member's own filter. A push consumer drops and commits what its own filter rejects. Among several
   * filters, one whose connection has had no heartbeat therefore gets no message, and passes only those that no filter wants.
   */
  withOwnFilter(group: GroupView, pull: ClassicPullRequest, filters: RunningFilters): ClassicPullRequest {
    const first = filters.all[0]?.filter
    if (pull.isGroupFilter !== true || first === undefined) return pull
    const own = filters.areSeveral || isStandIn(first) ? this.#ownFilter(group, pull) : first
    // A detached read leaves the subscription's record of its filter alone.
    if (own === undefined) return { ...pull, filter: NO_MESSAGES, isDetached: true }
    return isSameFilter(own, pull.filter) ? pull : { ...pull, filter: own }
  }

  #ownFilter(group: GroupView, { peer = '', topic }: ClassicPullRequest): MessageFilter | undefined {
    const heard = this.#heard.get(group)
    return heard?.filters.get(heard.clientIds.get(peer) ?? '')?.get(topic)
  }

  #noteHeartbeat(
    group: GroupView,
    { clientId, address }: ClassicMember,
    own: Map<string, MessageFilter>,
  ): void {
    const { clientIds, filters } = this.#heard.getOrInsertComputed(group, () => ({
      clientIds: new Map(),
      filters: new Map(),
    }))
    const isKnown = clientIds.get(address) === clientId
    const countMax = CONNECTIONS_PER_MEMBER_MAX * ((group.classic?.members.length ?? 0) + 1)
    setNewest(clientIds, address, clientId, countMax)
    setNewest(filters, clientId, own, countMax)
    // A pull on this connection may be held until its client is known.
    if (!isKnown) this.#filters.wake(group)
  }
}

function setNewest<Value>(map: Map<string, Value>, key: string, value: Value, countMax: number): void {
  map.delete(key)
  map.set(key, value)
  for (const oldest of map.keys()) {
    if (map.size <= countMax) break
    map.delete(oldest)
  }
}
