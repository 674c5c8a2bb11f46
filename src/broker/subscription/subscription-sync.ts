/**
 * Catches a leader up with the subscriptions of the other broker groups, and holds back the release of kept messages until it
 * has (docs/decisions/broker-groups.md#subscriptions).
 */
import { rethrowInvariant } from '../../base/assert.ts'
import { getOrAdd } from '../../base/collections.ts'
import { BrokerError } from '../../base/errors.ts'
import { Aborter } from '../../base/signal.ts'
import type { ConsumerGroupPeers } from '../consume/cluster-start.ts'
import type { BrokerContext } from '../context.ts'
import type { DirectoryWatch } from '../groups/directory-watch.ts'
import { SUBSCRIPTIONS_LEVEL } from '../machine/levels.ts'
import type { TopicId } from '../machine/primitives.ts'
import type { TopicView } from '../machine/view.ts'
import type { Keepers } from '../retention/keepers.ts'
import { PeerSubscriptions } from './peer-subscriptions.ts'
import { isShared, SharedSubscriptions, type SubscriptionSource } from './shared-subscriptions.ts'

/** The longest wait of a release round, and of an operator's command. Copying continues afterwards. */
const ROUND_WAIT_MS = 2_000
const COMMAND_WAIT_MS = 10_000
/** A shorter hold, as during an election, is not reported. */
const REPORT_AFTER_MS = 30_000

/** Creates the source that reaches another broker group's leader. */
export type SubscriptionSources = (brokerGroup: string) => SubscriptionSource

export interface SubscriptionSyncOptions
  extends Pick<BrokerContext, 'view' | 'log' | 'reader' | 'clock' | 'now'> {
  readonly directory: Pick<DirectoryWatch, 'rejoinReason'>
  readonly groupPeers: () => ConsumerGroupPeers | undefined
  readonly timeWithLeader: () => number
  readonly sources: () => SubscriptionSources | undefined
}

/** The topics that release nothing because of one other broker group. */
interface Hold {
  readonly sinceMono: number
  readonly topicIds: ReadonlySet<TopicId>
  readonly cause: string
}

export class SubscriptionSync {
  readonly own: SharedSubscriptions
  readonly #options: SubscriptionSyncOptions
  /** Both by the name of the broker group. */
  readonly #peers = new Map<string, PeerSubscriptions>()
  readonly #holds = new Map<string, Hold>()
  #pulls = 0

  constructor(options: SubscriptionSyncOptions) {
    this.#options = options
    this.own = new SharedSubscriptions(options)
  }

  /** Whether another broker group could have a subscription for which the topic must keep its messages. */
  guards({ topic, isForAll }: Keepers): boolean {
    return isForAll && this.#sources !== undefined && isShared(topic)
  }

  /**
   * Catches up, and returns the topics that must release nothing. Rule: the caller has fixed what it will release, so every
   * subscription from before that moment counts. Only the peers that may hold a `planned` topic are awaited.
   */
  async heldBack(keepers: readonly Keepers[], planned: ReadonlySet<TopicId>): Promise<ReadonlySet<TopicId>> {
    const guarded = keepers.filter((one) => this.guards(one)).map(({ topic }) => topic)
    const releasing = guarded.filter(({ id }) => planned.has(id))
    const pull = ++this.#pulls
    const awaited: Promise<void>[] = []
    for (const [name, peer] of this.#isOutdated ? [] : this.#currentPeers()) {
      const pulling = peer.pull(pull).then(() => void this.#noteHold(name, peer, guarded, pull))
      if (releasing.some((topic) => peer.mayHold(topic))) awaited.push(pulling)
    }
    await this.#waitFor(awaited, ROUND_WAIT_MS)
    const held = new Set<TopicId>()
    for (const [name, peer] of this.#currentPeers()) {
      if (this.#isOutdated || releasing.some((topic) => peer.isAhead(topic, pull)))
        for (const id of this.#noteHold(name, peer, guarded, pull)) held.add(id)
    }
    return held
  }

  /** Copies the subscriptions of these broker groups. Throws BUSY if some may still be missing. */
  async catchUpWith(names: readonly string[]): Promise<void> {
    const peers = [...this.#currentPeers()].filter(([name]) => names.includes(name))
    const pull = ++this.#pulls
    await this.#waitFor(
      peers.map(([, peer]) => peer.pull(pull)),
      COMMAND_WAIT_MS,
    )
    const topics = [...this.#options.view.topics()].filter(isShared)
    for (const [name, peer] of peers) {
      if (topics.some((topic) => peer.isAhead(topic, pull)))
        throw new BrokerError('BUSY', this.#causeOf(name, peer))
    }
  }

  /** Why the last round held a topic back; `undefined` if it did not. */
  holdOn(topicId: TopicId): string | undefined {
    for (const { topicIds, cause } of this.#holds.values()) if (topicIds.has(topicId)) return cause
    return undefined
  }

  /** For `status`: one sentence for each broker group that has held back releases for a while. */
  problems(): string[] {
    const nowMono = this.#options.clock.mono()
    return [...this.#holds.values()]
      .filter(({ sinceMono }) => nowMono - sinceMono >= REPORT_AFTER_MS)
      .map(
        ({ topicIds: { size }, cause }) =>
          `the kept messages of ${size} topic${size === 1 ? '' : 's'} are not released, because ${cause}`,
      )
  }

  /** Called when the leadership ends. */
  clear(): void {
    this.#peers.clear()
    this.#holds.clear()
  }

  #noteHold(
    name: string,
    peer: PeerSubscriptions,
    guarded: readonly TopicView[],
    pull: number,
  ): ReadonlySet<TopicId> {
    const { log, clock } = this.#options
    const topicIds = new Set(guarded.filter((topic) => peer.isAhead(topic, pull)).map(({ id }) => id))
    if (!log.leading || this.#peers.get(name) !== peer) return topicIds
    const sinceMono = this.#holds.get(name)?.sinceMono ?? clock.mono()
    if (topicIds.size === 0) this.#holds.delete(name)
    else this.#holds.set(name, { sinceMono, topicIds, cause: this.#causeOf(name, peer) })
    return topicIds
  }

  #causeOf(name: string, { failure }: PeerSubscriptions): string {
    const reason = this.#isOutdated
      ? 'this group has not rejoined its cluster'
      : failure || 'the copy is in progress'
    return `broker group ${name} may have subscriptions that are missing here (${reason})`
  }

  #currentPeers(): ReadonlyMap<string, PeerSubscriptions> {
    const { groups, own } = this.#options.view.brokerGroups
    const sources = this.#sources
    for (const name of this.#peers.keys()) {
      if (sources !== undefined && groups.has(name)) continue
      this.#peers.delete(name)
      this.#holds.delete(name)
    }
    for (const name of groups.keys()) {
      if (sources === undefined || name === own?.name) continue
      getOrAdd(
        this.#peers,
        name,
        () => new PeerSubscriptions({ ...this.#options, own: this.own, source: sources(name) }),
      )
    }
    return this.#peers
  }

  async #waitFor(pulls: readonly Promise<void>[], limitMs: number): Promise<void> {
    if (pulls.length === 0) return
    const done = new Aborter()
    await Promise.race([Promise.all(pulls), this.#options.clock.sleep(limitMs, done).catch(rethrowInvariant)])
    done.abort(new BrokerError('CLOSED', 'the wait has ended'))
  }

  /** `undefined` outside a cluster, and below the level. */
  get #sources(): SubscriptionSources | undefined {
    const { view, sources } = this.#options
    return view.level >= SUBSCRIPTIONS_LEVEL && view.brokerGroups.groups.size > 1 ? sources() : undefined
  }

  /** The directory of a restored group can lack broker groups, so the answers of the others prove nothing. */
  get #isOutdated(): boolean {
    return this.#options.directory.rejoinReason !== undefined
  }
}
