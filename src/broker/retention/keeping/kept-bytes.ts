/**
 * The leader's account of the kept messages of each topic: the last measurement plus the sends that were admitted since.
 * Consuming therefore needs no accounting, and shows in the next measurement. The overdue messages of progressing holders count
 * too. They grow by age, not by a send, so only measurements see them.
 */
import { DESTINATION_KINDS } from '../../../base/attributes/topic.ts'
import type { BrokerContext } from '../../context.ts'
import type { TopicId } from '../../machine/commands.ts'
import { ownerGroupOf } from '../../machine/retention/owner-group.ts'
import type { TopicView } from '../../machine/view.ts'
import { type Keepers, slowestGroup } from './keepers.ts'
import type { KeptMessages, KeptMessagesOptions } from './kept-messages.ts'
import type { OverdueMessages } from '../overdue/overdue-messages.ts'
import { guaranteedMs } from '../retention-kinds.ts'

const REFRESH_MS_MIN = 1_000

export interface KeptBytesOptions
  extends Pick<KeptMessagesOptions, 'view' | 'config' | 'sync'>,
    Pick<BrokerContext, 'clock'> {
  readonly kept: KeptMessages
  readonly overdue: Pick<OverdueMessages, 'measure' | 'account'>
  readonly failed: (error: unknown) => void
}

export interface KeptBytesWatcher {
  /** `admitted`: the account that the measurement has replaced; `undefined` for the first one of a leadership. */
  measured(admitted: ReadonlyMap<TopicId, number> | undefined): void
  cleared(): void
}

export class KeptBytes {
  readonly #options: KeptBytesOptions
  #byPayer = new Map<TopicId, number>()
  #keepers: ReadonlyMap<TopicId, Keepers> = new Map()
  /** The topics that pay for a keeper. */
  #payers = new Set<TopicId>()
  #total = 0
  #sentBytesPerSecond = 0
  /** The result of the running measurement. Sends are added too, because it may have passed their topic. */
  #next: Map<TopicId, number> | undefined
  #measuring: Promise<void> | undefined
  #measuredMono = Number.NEGATIVE_INFINITY
  #isMeasured = false
  #watcher: KeptBytesWatcher | undefined

  constructor(options: KeptBytesOptions) {
    this.#options = options
  }

  watch(watcher: KeptBytesWatcher): void {
    this.#watcher = watcher
  }

  get total(): number {
    return this.#total
  }

  /** By topic, including the dead letters and retries of its keeping groups. */
  get byTopic(): ReadonlyMap<TopicId, number> {
    return this.#byPayer
  }

  /** Kept messages are copied whenever the log has turned over, by time or, at the present send rate, by size. */
  ofTopic(topicId: TopicId): { readonly keptBytes: number; readonly rewrittenBytesPerDay: number } {
    const { hours, bytes = Number.POSITIVE_INFINITY } = this.#options.config
    const keptBytes = this.#byPayer.get(topicId) ?? 0
    const sentBytesPerTurn = Math.max(1, bytes - this.#total, this.#total)
    const turnsPerHour = Math.max(1 / hours, (3_600 * this.#sentBytesPerSecond) / sentBytesPerTurn)
    return { keptBytes, rewrittenBytesPerDay: Math.round(24 * turnsPerHour * keptBytes) }
  }

  /** Whether sends to a topic need budget. Retries and dead letters need none, or a full budget would stop consumers. */
  isCharged(topic: TopicView): boolean {
    const { id, name, destination, keepUnconsumed, retentionMs } = topic
    const { config } = this.#options
    const isLonger = retentionMs > 0 && guaranteedMs(topic, config) > 0
    const isWaiting = keepUnconsumed && destination !== DESTINATION_KINDS.undecided
    return (isWaiting || isLonger || this.#payers.has(id)) && ownerGroupOf(name) === undefined
  }

  /** Whether a topic pays for a keeper, or has been charged a send since the last measurement. */
  pays(topicId: TopicId): boolean {
    return this.#payers.has(topicId)
  }

  slowestGroupOf(topicId: TopicId): string | undefined {
    const keepers = this.#keepers.get(topicId)
    const holder = this.#options.overdue.account.slowestIn(topicId)
    const slowest = holder?.kind === 'subscription' ? holder.name : undefined
    return (keepers && slowestGroup(this.#options.view, keepers)?.name) ?? slowest
  }

  /** As `SubscriptionSync.holdOn`. */
  holdOn(topicId: TopicId): string | undefined {
    return this.#options.sync?.holdOn(topicId)
  }

  add(topicId: TopicId, bytes: number): void {
    this.#total += bytes
    this.#payers.add(topicId)
    addTo(this.#byPayer, topicId, bytes)
    if (this.#next !== undefined) addTo(this.#next, topicId, bytes)
  }

  /** A call during a measurement joins it. */
  measure(): Promise<void> {
    this.#measuring ??= this.#measure().finally(() => {
      this.#measuring = undefined
      this.#next = undefined
      this.#measuredMono = this.#options.clock.mono()
    })
    return this.#measuring
  }

  /** Measures in the background, unless the figures are recent. */
  refresh(): void {
    const { clock, failed } = this.#options
    if (this.#measuring === undefined && clock.mono() - this.#measuredMono >= REFRESH_MS_MIN)
      this.measure().catch(failed)
  }

  /** Called when the leadership ends. */
  clear(): void {
    this.#byPayer = new Map()
    this.#keepers = new Map()
    this.#payers = new Set()
    this.#total = 0
    this.#next = undefined
    this.#measuredMono = Number.NEGATIVE_INFINITY
    this.#isMeasured = false
    this.#watcher?.cleared()
  }

  async #measure(): Promise<void> {
    const { kept, overdue, view, clock } = this.#options
    const next = new Map<TopicId, number>()
    this.#next = next
    this.#keepers = kept.keepers()
    for (const keepers of this.#keepers.values()) addTo(next, keepers.payer, await kept.bytesOf(keepers))
    for (const [topicId, bytes] of (await overdue.measure()).chargedByTopic) addTo(next, topicId, bytes)
    if (this.#next !== next) return
    this.#payers = new Set(Array.from(this.#keepers.values(), ({ payer }) => payer))
    this.#next = undefined
    const admitted = this.#isMeasured ? this.#byPayer : undefined
    this.#isMeasured = true
    this.#byPayer = next
    this.#total = [...next.values()].reduce((sum, bytes) => sum + bytes, 0)
    this.#watcher?.measured(admitted)
    const now = Math.max(view.now, clock.wall())
    const topics = this.#total === 0 ? [] : [...view.topics()]
    this.#sentBytesPerSecond = topics.reduce((sum, { sent }) => sum + sent.at(now).bytesPerSecond, 0)
  }
}

function addTo(sums: Map<TopicId, number>, topicId: TopicId, bytes: number): void {
  sums.set(topicId, (sums.get(topicId) ?? 0) + bytes)
}
