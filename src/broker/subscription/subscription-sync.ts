/**
 * Catches a leader up with the subscriptions of the other broker groups, and holds back consumers and the release of kept
 * messages until it has (docs/decisions/broker-groups.md#subscriptions).
 *
 * Each leader pulls the subscriptions. The same pull serves a broker group that was down, restored or added later, so
 * no broker group has to remember what another has missed.
 */
import { rethrowInvariant } from '../../base/assert.ts'
import { millis } from '../../base/brand.ts'
import { BrokerError, notLeader } from '../../base/errors.ts'
import { Aborter } from '../../base/signal.ts'
import { shellWord } from '../../base/text/shell-word.ts'
import type { BrokerContext } from '../context.ts'
import type { DirectoryWatch } from '../groups/directory-watch.ts'
import type { TopicId } from '../machine/primitives.ts'
import { isShared, isSharedSubscription } from '../machine/subscription/sharing.ts'
import type { TopicView } from '../machine/view.ts'
import type { Keepers } from '../retention/keeping/keepers.ts'
import { localDeletions, recordDeletions, spreadDeletions } from './deletions.ts'
import { isJmsTopic, setHoldEnded } from './peer-holdings.ts'
import { PeerSubscriptions } from './peer-subscriptions.ts'
import { ownFields } from './record-comparison.ts'
import type { Occasion, RecordMergerOptions } from './record-merger.ts'
import { confirmLeader, SharedSubscriptions, type SubscriptionSource } from './shared-subscriptions.ts'

/** The longest wait of a release round, and of an operator's command. Copying continues afterwards. */
const ROUND_WAIT_MS = 2_000
const COMMAND_WAIT_MS = 10_000
/** The longest wait of consumers for another broker group's answer, and then for the copy of what it reports. */
const ANSWER_WAIT_MS = 2_000
const COPY_WAIT_MS = 10_000
/** The wait for a broker group that may have no leader: its last pull has failed, or only a member of it has connected. */
const FAILED_PEER_WAIT_MS = 250
/** A shorter hold, as during an election, is reported only if kept data is filling its quota. */
const REPORT_AFTER_MS = 30_000

/** Creates the source that reaches another broker group's leader. */
export type SubscriptionSources = (brokerGroup: string) => SubscriptionSource

export interface SubscriptionSyncOptions
  extends Omit<RecordMergerOptions, 'source'>,
    Pick<BrokerContext, 'clock'> {
  readonly directory: Pick<DirectoryWatch, 'rejoinReason' | 'onChange'>
  readonly sources: () => SubscriptionSources | undefined
  readonly isQuotaFilling: () => boolean
}

/** A step of a cluster-wide command for one subscription; without `topic`, for a consumer group. */
export interface Exchange {
  readonly group: string
  readonly topic?: string
  /** The broker groups whose record of the subscription is to be merged. */
  readonly from: readonly string[]
  /** The deletion that was just made here is meant for all broker groups. */
  readonly isDeleted?: boolean
}

/** The topics that release nothing because of one other broker group. */
export interface Hold {
  readonly sinceMono: number
  readonly topicIds: ReadonlySet<TopicId>
  readonly cause: string
  /** The other group does not answer. Only such a hold can be ended, because any other has a remedy that loses nothing. */
  readonly isSilent: boolean
}

export class SubscriptionSync {
  readonly own: SharedSubscriptions
  readonly #options: SubscriptionSyncOptions
  /** Both by the name of the broker group. */
  readonly #peers = new Map<string, PeerSubscriptions>()
  readonly #holds = new Map<string, Hold>()
  #pulls = 0
  /** Resolves when all calls of `catchUp` so far have ended. */
  #catchingUp: Promise<unknown> | undefined

  constructor(options: SubscriptionSyncOptions) {
    this.#options = options
    this.own = new SharedSubscriptions(options)
    let wasOutdated = this.#isOutdated
    options.directory.onChange(() => {
      // Until a restored group has rejoined, the others may refuse its pulls.
      if (wasOutdated && !this.#isOutdated) this.catchUp()
      wasOutdated = this.#isOutdated
    })
  }

  get isCatchingUp(): boolean {
    return this.#catchingUp !== undefined
  }

  /**
   * Call it when this leader may have missed changes: at the start of its term, and when it connects to one `brokerGroup`.
   * `hasLeader` is false if that group may be unable to answer yet.
   */
  catchUp(brokerGroup?: string, hasLeader = true): void {
    if (!this.#options.log.leading) return
    const pull = ++this.#pulls
    const waits = [...this.#currentPeers()]
      .filter(([name]) => name === (brokerGroup ?? name))
      .map(async ([, peer]) => {
        const pulling = [peer.pull(pull, 'routine')]
        await this.#waitFor(pulling, hasLeader ? ANSWER_WAIT_MS : FAILED_PEER_WAIT_MS)
        if (peer.hasAnswered(pull)) await this.#waitFor(pulling, COPY_WAIT_MS)
      })
    if (waits.length === 0) return
    const all = Promise.all([this.#catchingUp, ...waits]).finally(() => {
      if (this.#catchingUp === all) this.#catchingUp = undefined
    })
    this.#catchingUp = all
  }

  /** Waits for the calls of `catchUp` that precede it, so that a failing link cannot extend the wait. Throws NOT_LEADER. */
  async caughtUp(): Promise<void> {
    await this.#catchingUp
    if (!this.#options.log.leading) throw notLeader()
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
    const peers = this.#isOutdated ? [] : [...this.#currentPeers()]
    const local = peers.length === 0 ? [] : localDeletions(this.#options.view)
    const pulls = peers.map(([name, peer]) => {
      const pulling = peer.pull(pull, 'routine').then(() => void this.#noteHold(name, peer, guarded, pull))
      if (!this.#isHoldEnded(name) && releasing.some((topic) => peer.mayHold(topic))) awaited.push(pulling)
      return pulling
    })
    // A deletion that was made in one broker group after the other is complete when no peer has the creation.
    void Promise.all(pulls)
      .then(() => local.filter((deletion) => peers.every(([, peer]) => !peer.mayHave(deletion, pull))))
      .then((complete) => spreadDeletions(this.#options, complete))
      .catch(rethrowInvariant)
    await this.#waitFor(awaited, ROUND_WAIT_MS)
    const held = new Set<TopicId>()
    for (const [name, peer] of this.#currentPeers()) {
      if (this.#isOutdated || releasing.some((topic) => peer.isAhead(topic, pull)))
        for (const id of this.#noteHold(name, peer, guarded, pull)) held.add(id)
    }
    return held
  }

  /** Copies the subscriptions of these broker groups for an operator. Throws BUSY if some may still be missing. */
  async catchUpWith(
    names: readonly string[],
    occasion: Exclude<Occasion, 'routine'> = 'command',
  ): Promise<void> {
    const pull = await this.#pullFrom(names, occasion, COMMAND_WAIT_MS)
    const topics = [...this.#options.view.topics()].filter(isShared)
    for (const [name, peer] of this.#currentPeers()) {
      if (!names.includes(name)) continue
      if (
        topics.some((topic) => peer.isAhead(topic, pull)) ||
        (occasion === 'removal' && peer.failure !== '')
      )
        throw new BrokerError('BUSY', this.#causeOf(name, peer, pull))
    }
  }

  /**
   * Call it before a subscription is deleted here; without `topic`, a consumer group. The deletion then sees the creations in
   * all broker groups that answer, and also covers a copy that is still on its way.
   */
  async beforeDeletion(group: string, topic?: string): Promise<void> {
    const { view, log, now } = this.#options
    if (this.#isOutdated || !log.leading) return
    const peers = [...this.#currentPeers()]
    const pull = ++this.#pulls
    await Promise.all(
      peers.map(([, peer]) => {
        const limitMs = peer.failure === '' ? ROUND_WAIT_MS : FAILED_PEER_WAIT_MS
        return this.#waitFor(
          [topic === undefined ? peer.pull(pull, 'routine') : peer.pullOne(topic, group)],
          limitMs,
        )
      }),
    )
    const topics = peers.length === 0 ? [] : [...view.topics()].filter(({ name }) => name === (topic ?? name))
    for (const { name } of topics) {
      const unseen = peers.flatMap(([, peer]) => peer.listedCreations(name, group))
      if (unseen.length === 0 || ownFields(view, name, group) !== undefined) continue
      const deletedAt = millis(Math.floor(now()))
      await recordDeletions(
        this.#options,
        name,
        unseen.map(({ id }) => ({ group, id, deletedAt })),
        false,
      )
    }
  }

  /** Returns the broker groups that will learn of the change by themselves. Throws NOT_LEADER. */
  async exchange({ group, topic, from, isDeleted = false }: Exchange): Promise<string[]> {
    await confirmLeader(this.#options.log)
    const { view } = this.#options
    const deletions = isDeleted ? localDeletions(view, group, topic) : []
    await spreadDeletions(this.#options, deletions)
    if (topic !== undefined && !this.#isOutdated) await this.#pullOne(from, topic, group)
    const fields = topic === undefined || isDeleted ? undefined : ownFields(view, topic, group)
    const isTold =
      fields === undefined
        ? deletions.length > 0
        : isSharedSubscription(group, fields, view.topic(topic ?? ''))
    return isTold ? [...this.#currentPeers().keys()] : []
  }

  /** Whether another broker group has yet to learn that its subscription was deleted. Its start then binds no new one. */
  async isStaleElsewhere(group: string, topic: string): Promise<boolean> {
    if (!this.#options.view.deletedCreations.has(topic, group)) return false
    let isStale = false
    const checks = Array.from(this.#currentPeers().values(), async (peer) => {
      if (await peer.hasOnlyDeleted(topic, group)) isStale = true
    })
    await this.#waitFor(checks, ROUND_WAIT_MS)
    return isStale
  }

  /** What the last round held back because of a broker group. */
  holdBy(brokerGroup: string): Hold | undefined {
    return this.#holds.get(brokerGroup)
  }

  /** Releases without regard to a broker group, until it answers again. Throws NOT_LEADER. */
  async endHold(brokerGroup: string): Promise<void> {
    await confirmLeader(this.#options.log)
    await setHoldEnded(this.#options, brokerGroup, true)
    this.#holds.delete(brokerGroup)
  }

  /** Why the last round held a topic back; `undefined` if it did not. */
  holdOn(topicId: TopicId): string | undefined {
    for (const { topicIds, cause } of this.#holds.values()) if (topicIds.has(topicId)) return cause
    return undefined
  }

  /** For `status`: one sentence for each broker group that has held back releases for a while, or before sends are refused. */
  problems(): string[] {
    const { clock, isQuotaFilling } = this.#options
    return [...this.#holds]
      .filter(([, { sinceMono }]) => clock.mono() - sinceMono >= REPORT_AFTER_MS || isQuotaFilling())
      .map(([name, { topicIds, cause, isSilent }]) => {
        const topics = `${topicIds.size} topic${topicIds.size === 1 ? '' : 's'}`
        const remedy = `; to see what releasing them anyway may lose: dledger-cli cluster end-hold ${shellWord(name)} --dry-run`
        return `the kept messages of ${topics} are not released, because ${cause}${isSilent ? remedy : ''}`
      })
  }

  /** Called when the leadership ends. */
  clear(): void {
    this.#peers.clear()
    this.#holds.clear()
    this.#catchingUp = undefined
  }

  async #pullFrom(names: readonly string[], occasion: Occasion, limitMs: number): Promise<number> {
    const pull = ++this.#pulls
    const peers = [...this.#currentPeers()].filter(([name]) => names.includes(name))
    await this.#waitFor(
      peers.map(([, peer]) => peer.pull(pull, occasion)),
      limitMs,
    )
    return pull
  }

  #pullOne(names: readonly string[], topic: string, group: string): Promise<void> {
    const peers = [...this.#currentPeers()].filter(([name]) => names.includes(name))
    return this.#waitFor(
      peers.map(([, peer]) => peer.pullOne(topic, group)),
      ROUND_WAIT_MS,
    )
  }

  #noteHold(
    name: string,
    peer: PeerSubscriptions,
    guarded: readonly TopicView[],
    pull: number,
  ): ReadonlySet<TopicId> {
    const { view, log, clock } = this.#options
    const isHeld = (topic: TopicView): boolean =>
      this.#isOutdated ? !isJmsTopic(view, topic) : peer.isAhead(topic, pull)
    const topicIds = new Set(this.#isHoldEnded(name) ? [] : guarded.filter(isHeld).map(({ id }) => id))
    if (!log.leading || this.#peers.get(name) !== peer) return topicIds
    const sinceMono = this.#holds.get(name)?.sinceMono ?? clock.mono()
    if (topicIds.size === 0) this.#holds.delete(name)
    else {
      const isSilent = !this.#isOutdated && !peer.hasAnswered(pull)
      this.#holds.set(name, { sinceMono, topicIds, cause: this.#causeOf(name, peer, pull), isSilent })
    }
    return topicIds
  }

  #causeOf(name: string, peer: PeerSubscriptions, pull: number): string {
    const cause = `broker group ${name} may have subscriptions that are missing here`
    if (this.#isOutdated) return `${cause} (this group has not rejoined its cluster)`
    if (peer.failure !== '' || !peer.hasAnswered(pull))
      return `${cause} (${peer.failure || 'it has not answered yet'})`
    if (peer.isMerging) return `${cause} (the copy is in progress)`
    const lacking = `broker group ${name} has subscriptions that are missing here${peer.exampleOfMissing}`
    return `${lacking} (copy them with "cluster sync", or delete them in all broker groups)`
  }

  /** In a restored group, the mark is from the time of the backup. */
  #isHoldEnded(brokerGroup: string): boolean {
    return !this.#isOutdated && this.#options.view.peerTopics(brokerGroup).isHoldEnded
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
      this.#peers.getOrInsertComputed(
        name,
        () =>
          new PeerSubscriptions({
            ...this.#options,
            brokerGroup: name,
            own: this.own,
            source: sources(name),
          }),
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

  /** `undefined` outside a cluster. */
  get #sources(): SubscriptionSources | undefined {
    const { view, sources } = this.#options
    return view.brokerGroups.groups.size > 1 ? sources() : undefined
  }

  /** The directory of a restored group can lack broker groups, so the answers of the others prove nothing. */
  get #isOutdated(): boolean {
    return this.#options.directory.rejoinReason !== undefined
  }
}
