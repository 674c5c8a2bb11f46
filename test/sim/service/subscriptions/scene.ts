/** The operator's commands in the subscription ring, and the episodes that check sends and convergence. */
import { assert, broken } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type {
  ListGroupsResponse,
  ListSubscriptionsResponse,
} from '../../../../src/rpc/generated/admin-types.ts'
import type { GroupInventory } from '../../../../src/rpc/generated/cluster-types.ts'
import type { Cluster } from '../member/cluster.ts'
import { QUEUE_COUNT } from '../keeping/consumers.ts'
import type { Filter } from '../keeping/oracle.ts'
import { HOUR_MS } from '../settings.ts'
import type { Group } from '../year/group.ts'
import { DAY_MS } from '../year/plan.ts'
import { type Backup, Brokers, nameOf } from './brokers.ts'
import { Clients, type Consumer, MESSAGE_TYPES } from './clients.ts'
import { ORACLES, type TopicKind, TopicOracle } from './oracle.ts'
import { SIZE_LIMIT_BYTES } from './plan.ts'

export const BROADCASTER = 'caches'
const JOB_PREFIX = 'job-'
const FILLER_BYTES = 70_000
/** Under a hold, the quota fills within seconds. */
const FLOOD = { bodyBytes: 30_000, perRound: 3, roundMs: 10_000, heldRoundMs: 1000 }
/** A flood sends a quarter more than the quota for kept data. */
const FLOOD_ROUNDS = Math.ceil((1.25 * SIZE_LIMIT_BYTES) / 2 / FLOOD.bodyBytes / FLOOD.perRound)
/** The broker groups agree within this many retention rounds. */
const SETTLE_ROUNDS_MAX = 6
/** Longer than the life of a silent client, and than the grace period of a new leader. */
const QUIET_MS = 180_000
/** Skipped time fires no timer. A leader notices within this time that the consumers of a filter are gone. */
const FILTER_ROUND_MS = 5200
/** While the quota is filling, a consumer that has read on for this long without a commit keeps only what follows its last pull. */
const READ_ON_MS = 10_000
const FENCE_MS = 300
const ATTEMPTS_MAX = 1000
const SALT = 'simulated-inventory'

interface Flood {
  readonly topic: TopicOracle
  readonly at: Group
  readonly readers: readonly Consumer[]
}

export class Scene {
  readonly cluster: Cluster
  readonly brokers: Brokers
  readonly clients: Clients
  readonly topics: TopicOracle[] = []
  readonly consumers = new Set<Consumer>()
  /** A deletion of a topic and a drain discard the backup, because a rejoin leaves their repetition to the operator. */
  backup: Backup | undefined
  draining: Group | undefined
  /** The topic that a broadcasting consumer reads. */
  broadcast: TopicOracle | undefined
  /** Its messages close the newest segment, which retention never deletes. */
  readonly #filler = new TopicOracle('filler', 'plain', () => undefined)
  /** The flood that may have filled the quota during a hold. */
  #congestion: Flood | undefined
  #hasEndedHold = false
  #jobCount = 0

  constructor(cluster: Cluster, prng: Prng) {
    this.cluster = cluster
    this.brokers = new Brokers(cluster, prng)
    this.clients = new Clients(this.brokers)
  }

  /** Whether a hold may have filled the quota. No send is then promised until the broker groups have settled. */
  get isCongested(): boolean {
    return this.#congestion !== undefined
  }

  reach(situation: string): void {
    this.cluster.tally.add(`reached: ${situation}`)
  }

  /** The running broker groups that have a topic. */
  holdersOf({ holders }: TopicOracle): Group[] {
    return this.brokers.running.filter((group) => holders.includes(nameOf(group)))
  }

  /** The consumer groups that have a subscription. */
  readersOf(topic: TopicOracle): Consumer[] {
    return [...this.consumers].filter(({ name }) => topic.of(name).state === 'present')
  }

  async found(levels: readonly number[]): Promise<void> {
    await this.brokers.found(levels)
    await this.#admin('CreateTopic', { name: this.#filler.name, queueCount: QUEUE_COUNT })
  }

  async createTopic(name: string, kind: TopicKind, groups: readonly Group[]): Promise<TopicOracle> {
    const topic = new TopicOracle(name, kind, (situation) => this.reach(situation))
    this.topics.push(topic)
    await this.#createIn(topic, groups)
    return topic
  }

  async recreateTopic(
    topic: TopicOracle,
    groups: readonly Group[],
    meanwhile: () => Promise<unknown>,
  ): Promise<void> {
    await this.#admin('DeleteTopic', { name: topic.name })
    topic.recreated()
    topic.movedTo = groups.map(nameOf).filter((name) => !topic.holders.includes(name))
    this.backup = undefined
    this.clients.forgetOffsets()
    await meanwhile()
    await this.#createIn(topic, groups)
  }

  async createGroup(settings: Omit<Consumer, 'createdMs'>): Promise<void> {
    const { name, start, protocol, topics, isWildcard } = settings
    const fifo = topics.some(({ kind }) => kind === 'fifo')
    this.cluster.note(`${name} will use ${protocol}`)
    await this.#admin('CreateGroup', {
      name,
      start,
      fifo,
      attemptsMax: ATTEMPTS_MAX,
      ...(isWildcard && { liteWildcard: true }),
    })
    this.consumers.add({ ...settings, createdMs: await this.brokers.timeBetweenSends() })
  }

  async deleteGroup(consumer: Consumer, at: Group): Promise<void> {
    const missedBy = this.brokers.missedFrom(at)
    const codes = missedBy.length > 0 ? (['INCOMPLETE'] as const) : []
    await this.brokers.attempt(at, ['Admin', 'DeleteGroup'], { name: consumer.name }, codes)
    this.consumers.delete(consumer)
    for (const topic of consumer.topics) this.#deleted(consumer, topic, missedBy)
  }

  async declare(
    { name: group }: Consumer,
    topic: TopicOracle,
    at: Group,
    start: 'earliest' | 'latest',
  ): Promise<void> {
    if (start === 'latest') await this.passSecondOfSends(topic)
    await this.brokers.timeBetweenSends()
    // A broker group that has missed the deletion, and cannot ask the others, still has the former start.
    const isStale = this.brokers.apart?.group === at && topic.of(group).lagging.has(nameOf(at))
    const request = { group, topic: topic.name, start }
    if (
      await this.brokers.attempt(
        at,
        ['Admin', 'CreateSubscription'],
        request,
        isStale ? ['ILLEGAL_OPERATION'] : [],
      )
    )
      return
    const nowMs = await this.brokers.timeBetweenSends()
    topic.created(group, start === 'latest' ? nowMs : 0, this.brokers.missedFrom(at))
    if (start === 'latest') topic.dropped(group)
  }

  /** A broker group that copies a start finds it by time, and knows the time of a batch only to the second. */
  async passSecondOfSends(topic: TopicOracle): Promise<void> {
    const waitMs = 1000 * (Math.floor(topic.lastSentMs / 1000) + 1) - this.cluster.clock.wall()
    if (waitMs > 0 && topic.holders.length > 1) await this.cluster.sleep(waitMs)
  }

  async unsubscribe(consumer: Consumer, topic: TopicOracle, at: Group): Promise<void> {
    const missedBy = this.brokers.missedFrom(at)
    const codes = missedBy.length > 0 ? (['INCOMPLETE', 'GROUP_NOT_FOUND'] as const) : []
    const request = { group: consumer.name, topic: topic.name }
    await this.brokers.attempt(at, ['Admin', 'DeleteSubscription'], request, codes)
    this.#deleted(consumer, topic, missedBy)
  }

  async keepNothing({ name: group }: Consumer, topic: TopicOracle): Promise<void> {
    await this.#admin('UpdateSubscription', { group, topic: topic.name, keepUnconsumed: false })
    topic.stoppedKeeping(group)
  }

  /** A move of ordered keys is refused while their messages are owed. */
  async extend(topic: TopicOracle, to: Group): Promise<void> {
    const request = { topics: [topic.name], brokerGroups: [nameOf(to)], fenceMs: FENCE_MS }
    await this.#moveKeys('extension', [topic], () =>
      this.brokers.attempt(
        to,
        ['Cluster', 'ExtendTopics'],
        request,
        topic.isOrdered ? ['ILLEGAL_OPERATION'] : [],
      ),
    )
  }

  /** Runs `work` while a broker group drains, and then cancels the drain. */
  async drainGroup(group: Group, work: () => Promise<void>): Promise<void> {
    const request = { group: nameOf(group), fenceMs: FENCE_MS }
    this.draining = group
    this.backup = undefined
    await this.#moveKeys('drain', this.topics, () =>
      this.brokers.attempt(group, ['Cluster', 'Drain'], request, ['ILLEGAL_OPERATION']),
    )
    await work()
    await group.rpc('Cluster', 'Drain', { ...request, cancel: true })
    this.draining = undefined
  }

  async restore(backup: Backup): Promise<void> {
    this.backup = undefined
    await this.brokers.restore(backup)
    for (const topic of this.topics) topic.restored(nameOf(backup.of), backup.timeMs)
    this.clients.forgetOffsets()
    await this.#findHolders()
  }

  async outage(group: Group, work: () => Promise<void>): Promise<void> {
    await this.brokers.outage(group, work)
    this.#hasEndedHold = false
  }

  /** Lets the retention time pass, and retention delete the log that had all messages so far. */
  async expire(): Promise<void> {
    const { brokers, clients } = this
    for (const at of brokers.running)
      if (at !== this.draining) for (const _ of [1, 2]) await clients.send(this.#filler, at, 1, FILLER_BYTES)
    await brokers.skip(4 * DAY_MS)
    await brokers.retain()
    for (const topic of this.topics) topic.expired()
  }

  /** A release with another filter overlaps with its predecessor, and then replaces it. */
  async changeFilter(
    consumer: Consumer,
    topic: TopicOracle,
    filter: Filter,
    overlap: () => Promise<void>,
  ): Promise<void> {
    const { brokers, clients } = this
    const subscription = topic.of(consumer.name)
    const [old = '*'] = subscription.filters
    const holders = this.holdersOf(topic)
    await clients.drain(consumer, topic, holders)
    subscription.setFilters([old, filter])
    for (const at of holders)
      for (const instance of [0, 1]) await clients.poll(consumer, topic, at, { instance })
    await overlap()
    // A classic queue belongs to one client, so only its successor can take what the old filter does not match.
    if (consumer.protocol !== 'classic') await clients.drain(consumer, topic, holders)
    if (consumer.protocol !== 'receive') for (const at of holders) await clients.leave(at, consumer.name, old)
    subscription.setFilters([filter])
    await brokers.skip(QUIET_MS)
    await this.cluster.sleep(FILTER_ROUND_MS)
    await clients.drain(consumer, topic, holders)
    this.reach(`filter change of a ${consumer.protocol} consumer`)
  }

  /**
   * Sends more than the quota for kept data, while every keeping subscription consumes. Only a silent broker group that may
   * have the topic can stop that. With `endsHold`, the operator then ends its hold.
   */
  async flood(topic: TopicOracle, at: Group, endsHold: boolean): Promise<void> {
    const { brokers, clients } = this
    const missed = brokers.missedFrom(at)
    const readers = [...this.consumers].filter(
      ({ name }) => topic.of(name).state !== 'absent' && topic.of(name).keeps,
    )
    const flood = { topic, at, readers }
    const consume = async (): Promise<void> => {
      for (const reader of readers) await clients.drain(reader, topic, [at])
      await brokers.skip(holder === undefined ? FLOOD.roundMs : FLOOD.heldRoundMs)
      await brokers.retain()
      for (const one of this.topics) one.expired(nameOf(at))
    }
    const holder = this.#hasEndedHold
      ? undefined
      : missed.find((name) => topic.holders.includes(name) || !topic.isSettled)
    const facts = { topic: topic.name, brokerGroup: nameOf(at), missed, hasEndedHold: this.#hasEndedHold }
    await this.#announceBroadcaster()
    await consume()
    for (let round = 0; round < FLOOD_ROUNDS; round++) {
      const isNamed = holder !== undefined && (await brokers.namesHold(at, holder))
      for (let count = 0; count < FLOOD.perRound; count++) {
        const refusal = await clients.trySend(topic, at, 1, FLOOD.bodyBytes)
        if (refusal === undefined) continue
        assert(holder !== undefined, ORACLES.sends, { ...facts, refusal })
        assert(isNamed, ORACLES.hold, { ...facts, refusal })
        this.reach('send refused because of a named hold')
        await consume()
        this.#congestion = endsHold ? undefined : flood
        return endsHold ? this.#endHold(flood, holder) : undefined
      }
      await consume()
    }
    if (holder === undefined) this.#countFlood(topic, readers, missed)
    else this.#congestion = flood
  }

  /** Short-lived classic groups use some broker groups, and half a day later only those in `later`. */
  async runJobs(topic: TopicOracle, first: readonly Group[], later: readonly Group[]): Promise<void> {
    const { brokers, clients } = this
    const job = `${JOB_PREFIX}${++this.#jobCount}`
    for (const groups of [first, later]) {
      for (const at of groups) {
        await clients.announce(at, job, topic.name, '*', { consumeType: 'CONSUME_ACTIVELY' })
        await clients.leave(at, job, '*')
      }
      await brokers.retain()
      await brokers.skip(14 * HOUR_MS)
    }
    // The leader looks for abandoned groups once a second.
    await this.cluster.sleep(1200)
    await this.settle()
    for (const at of brokers.all.filter((group) => !later.includes(group))) {
      const { groups } = await at.rpc<ListGroupsResponse>('Admin', 'ListGroups', {
        brokerGroups: [nameOf(at)],
      })
      assert(!groups.some(({ name }) => name === job), ORACLES.reclaimed, { job, brokerGroup: nameOf(at) })
      if (first.includes(at) && later.length > 0) this.reach('group reclaimed in one broker group only')
    }
  }

  /** Without a fault or a command, retention rounds alone must make the broker groups agree. */
  async settle(): Promise<void> {
    const { brokers } = this
    await this.#announceBroadcaster()
    await brokers.skip(QUIET_MS)
    await brokers.retain()
    for (let rounds = 2; ; rounds++) {
      // A round does not wait for the answers of other broker groups.
      await this.cluster.sleep(50 * rounds)
      await brokers.retain()
      await this.cluster.sleep(50 * rounds)
      const listed = await this.#list()
      const differences = this.topics.flatMap((topic) =>
        topic.kind === 'lite' ? [] : topic.differences(listed(topic)),
      )
      if (differences.length === 0) {
        for (const topic of this.topics) topic.settled(listed(topic).get(topic.holders[0] ?? '') ?? new Map())
        break
      }
      assert(rounds < SETTLE_ROUNDS_MAX, ORACLES.same, { differences })
    }
    if (this.#congestion === undefined) return
    await this.#readOn(this.#congestion)
    await brokers.retain()
    this.#congestion = undefined
  }

  /**
   * A flood under a hold is so short that a consumer without commits may have crashed, for all that the broker knows. Its
   * messages stay, and take the quota from every topic, until the consumer has read on. A new leader has seen none of its pulls.
   */
  async #readOn({ topic, at, readers }: Flood): Promise<void> {
    const { brokers, clients } = this
    const uncommitted = readers.filter(({ protocol }) => protocol === 'ownOffsets')
    if (uncommitted.length === 0) return
    if (this.cluster.settings.faults.has('leaderChanges')) {
      await brokers.changeLeader(at, 'transfer')
      this.reach('new leader of a full quota with a reader that never commits')
    }
    await brokers.retain()
    // Only a refusal tells a new leader that senders wait.
    for (let count = 0; count < FLOOD.perRound; count++) await clients.trySend(topic, at, 1, FLOOD.bodyBytes)
    for (const reader of readers) await clients.drain(reader, topic, [at])
    await brokers.skip(READ_ON_MS)
    for (const reader of uncommitted) await clients.drain(reader, topic, [at])
  }

  async #list(): Promise<(topic: TopicOracle) => Map<string, Map<string, boolean>>> {
    const lists = await Promise.all(
      this.brokers.all.map(async (at) => {
        const request = { brokerGroups: [nameOf(at)] }
        const { subscriptions } = await at.rpc<ListSubscriptionsResponse>(
          'Admin',
          'ListSubscriptions',
          request,
        )
        return [nameOf(at), subscriptions.filter(({ group }) => !group.startsWith(JOB_PREFIX))] as const
      }),
    )
    return ({ name }) =>
      new Map(
        lists.map(([brokerGroup, list]) => [
          brokerGroup,
          new Map(list.filter(({ topic }) => topic === name).map(({ group, kept }) => [group, kept])),
        ]),
      )
  }

  async #endHold(flood: Flood, brokerGroup: string): Promise<void> {
    const { topic, at } = flood
    await this.#readOn(flood)
    await at.rpc('Cluster', 'EndHold', { brokerGroup })
    this.#hasEndedHold = true
    for (const one of this.topics) one.lostContact()
    await this.flood(topic, at, false)
  }

  #countFlood(topic: TopicOracle, readers: readonly Consumer[], missed: readonly string[]): void {
    this.reach('flood')
    if (this.#hasEndedHold) this.reach('flood after the end of a hold')
    else if (missed.length > 0) this.reach('flood while a broker group without the topic is down')
    if (readers.some(({ protocol }) => protocol === 'ownOffsets'))
      this.reach('flood with a reader that never commits')
    if (readers.length < this.readersOf(topic).length)
      this.reach('flood with a subscription that keeps nothing')
    if (topic === this.broadcast) this.reach('flood with a broadcaster')
  }

  async #announceBroadcaster(): Promise<void> {
    const topic = this.broadcast
    if (topic === undefined) return
    for (const at of this.holdersOf(topic)) await this.clients.broadcast(BROADCASTER, topic, at, false)
  }

  #deleted({ name }: Consumer, topic: TopicOracle, missedBy: readonly string[]): void {
    // A deletion that reaches no broker group of the topic cannot see the subscription.
    if (topic.holders.every((one) => missedBy.includes(one)) || (missedBy.length > 0 && !topic.isSettled))
      topic.of(name).isSettled = false
    topic.deleted(name, missedBy)
  }

  async #moveKeys(
    command: string,
    topics: readonly TopicOracle[],
    run: () => Promise<unknown>,
  ): Promise<void> {
    const before = topics.map(({ placement }) => placement.join())
    const isRefused = (await run()) !== undefined
    await this.#findHolders()
    this.reach(isRefused ? `${command} refused` : command)
    for (const [at, topic] of topics.entries()) {
      if (topic.placement.join() !== before[at]) this.reach(`${command} that moves ${topic.kind} keys`)
      if (topic.kind !== 'lite') continue
      for (const reader of this.readersOf(topic)) await this.clients.subscribeToLanes(reader, topic)
    }
  }

  async #createIn({ name, kind }: TopicOracle, groups: readonly Group[]): Promise<void> {
    const request = { name, messageType: MESSAGE_TYPES[kind], queueCount: QUEUE_COUNT }
    await this.#admin('CreateTopic', { ...request, brokerGroups: groups.map(nameOf) })
    if (kind !== 'plain') await this.#admin('UpdateTopic', { name, keepUnconsumed: true })
    await this.#findHolders(name)
  }

  async #findHolders(created?: string): Promise<void> {
    const inventories = await Promise.all(
      this.brokers.all.map((at) => at.rpc<GroupInventory>('Cluster', 'Inventory', { salt: SALT })),
    )
    for (const topic of this.topics) {
      const copies = inventories.flatMap(({ own, topics }) =>
        topics
          .filter(({ name }) => name === topic.name)
          .map((copy) => ({ ...copy, holder: own?.name ?? '' })),
      )
      const holders = copies.map(({ holder }) => holder)
      if (holders.join() !== topic.holders.join() || topic.name === created) topic.isSettled = false
      topic.holders = holders
      topic.placement = copies[0]?.placement ?? []
      assert(!copies.some(({ moving }) => moving), 'a command leaves no keys moving', { topic: topic.name })
    }
  }

  #admin(name: string, request: object): Promise<void> {
    return (this.brokers.all[0] ?? broken('there is a broker group')).rpc('Admin', name, request)
  }
}
