/**
 * The leader's registry of running filters. A planner or a pull skips a message only if none of the filters of its group and
 * topic matches it (docs/decisions/consuming.md#several-filters-in-one-group).
 *
 * A filter starts with a consumer's read or classic heartbeat. It ends in `#settle`, and nowhere else.
 */
import { assert, rethrowInvariant } from '../../base/assert.ts'
import { BrokerError, notLeader } from '../../base/errors.ts'
import { FILTER_LIFETIME_MS } from '../../base/limits.ts'
import type { BrokerContext } from '../context.ts'
import { LeaderJob } from '../leader-job.ts'
import type { ReceiveRequest } from '../leader-port.ts'
import { MESSAGE_TYPE_LITE } from '../machine/catalog/topics.ts'
import type { GroupId, TopicId } from '../machine/commands.ts'
import type { GroupView, TopicView } from '../machine/view.ts'
import type { SubscriptionUses } from '../subscription/subscription-uses.ts'
import { FilterRecord, parseLease, recordedFilter, type RecordOptions, RENEWAL_MS } from './filter-record.ts'
import { distinctText, filterId, isNamedBy, isStandIn, type MessageFilter } from './message-filter.ts'
import {
  exchangeWithPeers,
  type FilterReport,
  type PeerFiltersOptions,
  type ReportedFilter,
  reportOf,
} from './peer-filters.ts'
import { type RunningFilter, RunningFilters, silentMs } from './running-filters.ts'

const ROUND_EVERY_MS = 5_000
const SCAN = 'running filters'

export interface GroupFiltersOptions
  extends RecordOptions,
    PeerFiltersOptions,
    Pick<BrokerContext, 'logger' | 'scheduler'> {
  readonly uses: Pick<SubscriptionUses, 'note'>
}

/** A call that keeps its filter running until `GroupFilters.leave`. */
export interface FilterCall {
  readonly filters: RunningFilters
  readonly running: RunningFilter
  /** Set if the call has started or revived its filter. Wait for it before a read. */
  readonly settled: Promise<void> | undefined
}

export class GroupFilters extends LeaderJob {
  /** Called when the consumers that have stopped at a message of the topic may be able to continue. */
  onChanged: (topicId: TopicId) => void = () => undefined
  readonly #options: GroupFiltersOptions
  /** By group and topic name. A classic consumer can subscribe to a topic that does not exist yet. */
  readonly #byGroup = new Map<GroupId, Map<string, RunningFilters>>()
  readonly #record: FilterRecord
  /** Some filter has a lease to renew. A slow round suffices for paused filters, and for a lone one, which holds up no message. */
  #hasLeases = false

  constructor(options: GroupFiltersOptions) {
    super({
      ...options,
      name: 'filters',
      phrase: 'the filters of running consumers could not be maintained',
      everyMs: ROUND_EVERY_MS,
      isDue: () => this.#hasLeases,
      hasHousekeeping: () => this.#byGroup.size > 0,
      round: () => this.#round(),
    })
    this.#options = options
    this.#record = new FilterRecord(options)
  }

  override start(): void {
    this.#record.startTerm()
    this.#byGroup.clear()
    super.start()
  }

  override stop(): void {
    super.stop()
    this.#byGroup.clear()
  }

  /** By topic name. */
  of(groupId: GroupId): ReadonlyMap<string, RunningFilters> | undefined {
    return this.#byGroup.get(groupId)
  }

  /** The running filters. At the first call of a term, they are those of the previous leader. */
  open(group: GroupView, topic: string): RunningFilters {
    const known = this.#byGroup.get(group.id)?.get(topic)
    if (known !== undefined) return known
    const filters = new RunningFilters()
    this.#byGroup.getOrInsertComputed(group.id, () => new Map()).set(topic, filters)
    this.#record.inherit(group, topic, filters)
    if (filters.areSeveral) this.#keepRounds()
    return filters
  }

  /** Throws LIMIT_REACHED. `undefined` in a lite topic, where each receiver filters for itself. */
  enterReceive(group: GroupView, topic: TopicView, request: ReceiveRequest): FilterCall | undefined {
    if (topic.messageType === MESSAGE_TYPE_LITE) return undefined
    const call = this.use(group, topic.name, request.filter, request.clientId)
    call.running.callCount++
    return call
  }

  leave({ filters, running }: FilterCall): void {
    assert(running.callCount > 0, 'a call leaves once')
    running.usedMono = this.#noteRead(filters)
    running.callCount--
  }

  /** Starts the filter, or its lifetime anew. The result needs no `leave`. Throws LIMIT_REACHED. */
  use(group: GroupView, topic: string, filter: MessageFilter, clientId: string): FilterCall {
    const filters = this.open(group, topic)
    const mono = this.#noteRead(filters)
    const known = filters.find(filter)
    const running = known ?? filters.add(filter, mono)
    // After a long silence, the lease of one of several filters no longer covers a whole lifetime.
    const isRecorded = known !== undefined && !(filters.areSeveral && silentMs(known, mono) > RENEWAL_MS)
    running.usedMono = mono
    running.isWaived &&= filters.ofMembers.get(clientId) === running
    if (clientId !== '') running.clientId = clientId
    return {
      filters,
      running,
      settled: isRecorded ? undefined : this.#started(group, topic, filters, filter),
    }
  }

  /** As `use`, by a classic member. Wait for the result, if there is one. */
  useAsMember(
    group: GroupView,
    topic: string,
    filter: MessageFilter,
    clientId: string,
  ): FilterCall['settled'] {
    const { filters, running, settled } = this.use(group, topic, filter, clientId)
    filters.ofMembers.set(clientId, running)
    return settled
  }

  /** Call it before a classic consumer joins, which may be a former member that has restarted. */
  forgetFormerMembers({ id, classic }: GroupView): void {
    const present = new Set(classic?.members.map(({ clientId }) => clientId))
    for (const { ofMembers } of this.#byGroup.get(id)?.values() ?? [])
      for (const clientId of ofMembers.keys()) if (!present.has(clientId)) ofMembers.delete(clientId)
  }

  /** A consumer is too busy to read. That starts no filter, because the consumer may never read. */
  announced(group: GroupView, topic: string, filter: MessageFilter): void {
    const filters = this.open(group, topic)
    const running = filters.named(distinctText(filter))
    if (running !== undefined) running.usedMono = this.#noteRead(filters)
  }

  /** Call it before `filter` may replace the recorded filter, and wait for the result. Throws LIMIT_REACHED. */
  async prepare(group: GroupView, topic: string, filter: MessageFilter): Promise<void> {
    const filters = this.open(group, topic)
    if (filters.named(distinctText(filter)) !== undefined) return
    this.#noteRead(filters)
    filters.requireRoom()
    await this.#record.lease(group, topic, filters)
  }

  /**
   * Ends the filter with this `filterId` at once. False if it is not running. Throws NOT_LEADER and BAD_REQUEST.
   *
   * A classic member cannot take a message from another member's queue, and its next pull would start the filter again. Its filter
   * is therefore waived instead, until a further consumer uses it. A new leader knows no waiver, which loses no message.
   */
  async end(group: GroupView, topic: string, id: string): Promise<boolean> {
    if (!this.#options.log.leading) throw notLeader()
    const filters = this.open(group, topic)
    const running = filters.all.find(({ filter }) => filterId(filter) === id)
    if (running === undefined) return false
    if (running.callCount > 0)
      throw new BrokerError('BAD_REQUEST', `a consumer is receiving with filter ${id}; stop it first`)
    const isPulled = group.classic?.members.some(
      ({ clientId }) => filters.ofMembers.get(clientId) === running,
    )
    if (isPulled === true && filters.areSeveral) {
      filters.waive(running)
      this.#wake(topic, filters)
      return true
    }
    await this.#record.end(group, topic, distinctText(running.filter))
    running.usedMono = -Infinity
    await this.#settle(group, topic, filters)
    return true
  }

  /** Takes another broker group's report, and returns the filters that run here. Throws NOT_LEADER. */
  async exchange(report: FilterReport): Promise<ReportedFilter[]> {
    const { log, clock } = this.#options
    if (!log.leading) throw notLeader()
    const filters = await this.#learn(report)
    return filters === undefined ? [] : reportOf(filters, clock.mono())
  }

  /** Whether an expired lease is the record of one of several filters, which lasts as long as their subscription. */
  retains(lease: string): boolean {
    const { view } = this.#options
    const leased = parseLease(lease)
    const group = leased && view.groupById(leased.groupId)
    if (leased === undefined || group === undefined || !this.#isSubscribed(group, leased.topic)) return false
    const filters = this.open(group, leased.topic)
    return filters.areSeveral && filters.named(leased.text) !== undefined
  }

  /** Ends the held pulls of the group, so that their clients pull again. */
  wake({ id }: GroupView): void {
    for (const [topic, filters] of this.#byGroup.get(id) ?? []) this.#wake(topic, filters)
  }

  /** Ends a pause of the lifetimes, and returns the time. */
  #noteRead(filters: RunningFilters): number {
    const mono = this.#options.clock.mono()
    filters.skipPause(mono)
    filters.readMono = mono
    return mono
  }

  #isSubscribed({ id }: GroupView, topic: string): boolean {
    return this.#options.view.subscriptions.find(id, topic) !== undefined
  }

  #wake(topicName: string, filters: RunningFilters): void {
    filters.revision++
    const topic = this.#options.view.topic(topicName)
    if (topic !== undefined) this.onChanged(topic.id)
  }

  /** A group with one unchanging filter tells the other broker groups nothing. */
  async #started(
    group: GroupView,
    topic: string,
    filters: RunningFilters,
    filter: MessageFilter,
  ): Promise<void> {
    const isNew = filters.areSeveral || !isNamedBy(filter, recordedFilter(this.#options.view, group, topic))
    // Consumers may have stopped at a message for the filter's stand-in.
    if (filter.text.language === 'opaque') this.#wake(topic, filters)
    await Promise.all([this.#settle(group, topic, filters), isNew && this.#tellPeers(group, topic, filters)])
  }

  #tellPeers(group: GroupView, topic: string, running: RunningFilters): Promise<void> {
    const filters = reportOf(running, this.#options.clock.mono())
    return exchangeWithPeers(this.#options, { group: group.name, topic, filters }, (one) => this.#learn(one))
  }

  async #learn({ topic, ...report }: FilterReport): Promise<RunningFilters | undefined> {
    const { view, log, clock } = this.#options
    const group = view.group(report.group)
    if (group === undefined || view.topic(topic) === undefined || !log.leading) return undefined
    const filters = this.open(group, topic)
    filters.skipPause(clock.mono())
    for (const { silentMs: silence = 0, ...text } of report.filters) {
      const usedMono = clock.mono() - silence
      // A report ages on its way. Two broker groups must not keep a filter running by returning it to each other.
      const isNews = usedMono > (filters.named(text)?.usedMono ?? -Infinity) + ROUND_EVERY_MS
      if (isNews && !this.#record.isEndedWithin(group, topic, text, silence)) filters.adopt(text, usedMono)
    }
    await this.#settle(group, topic, filters)
    return filters
  }

  async #round(): Promise<void> {
    const { view, scheduler } = this.#options
    this.#hasLeases = false
    for (const [id, byTopic] of this.#byGroup) {
      if (scheduler.mustWait(SCAN)) await scheduler.wait(SCAN)
      const group = view.groupById(id)
      if (group !== undefined) {
        await Promise.all([...byTopic].map(([topic, filters]) => this.#settle(group, topic, filters)))
        for (const [topic, filters] of byTopic) {
          if (filters.all.length === 0) byTopic.delete(topic)
          // A broker group that hangs must not delay the round.
          else if (filters.areSeveral) this.#tellPeers(group, topic, filters).catch(rethrowInvariant)
        }
      }
      if ((group === undefined || byTopic.size === 0) && this.#byGroup.get(id) === byTopic)
        this.#byGroup.delete(id)
    }
  }

  /** Ends the filters whose lifetime is over, and records the others for the next leader. */
  async #settle(group: GroupView, topicName: string, filters: RunningFilters): Promise<void> {
    const { view, uses, clock } = this.#options
    const isSubscribed = this.#isSubscribed(group, topicName)
    const isOver = (running: RunningFilter): boolean => {
      const mono = clock.mono()
      // A group without a subscription has no backlog for which its filters could wait.
      if (filters.skipPause(mono) && !isSubscribed && mono - filters.readMono >= FILTER_LIFETIME_MS)
        return true
      return silentMs(running, mono) >= FILTER_LIFETIME_MS
    }
    const over = filters.all.filter(isOver)
    if (over.length > 0) {
      const topic = view.topic(topicName)
      const survivor = filters.all.find((one) => !over.includes(one) && !isStandIn(one.filter))?.filter
      // Retention takes a message that the subscription's filter matches as consumed, so that filter must outlast its record.
      const noted = topic && survivor && uses.note(group, topic, survivor.text)
      if (noted !== undefined) await noted
      filters.remove((running) => over.includes(running) && isOver(running))
      this.#wake(topicName, filters)
    }
    if (this.of(group.id)?.get(topicName) !== filters || !this.#record.needsLeases(group, topicName, filters))
      return
    if (!filters.skipPause(clock.mono())) this.#keepRounds()
    else if (!isSubscribed || this.#record.hasLeases(group, topicName, filters)) return
    await this.#record.lease(group, topicName, filters)
  }

  #keepRounds(): void {
    this.#hasLeases = true
    this.schedule()
  }
}
