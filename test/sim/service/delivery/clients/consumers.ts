/** The consumers of all groups. They record what they get, and demand nothing. */
import { broken } from '../../../../../src/base/assert.ts'
import { FIRST_SUBSCRIPTION_LEVEL } from '../../../../../src/broker/machine/levels.ts'
import type {
  GroupDescription,
  GroupInspection,
  ListGroupsResponse,
} from '../../../../../src/rpc/generated/admin-types.ts'
import type { Group } from '../../member/broker-group.ts'
import { HOUR_MS } from '../../settings.ts'
import { nameOf } from '../brokers.ts'
import { type Filter, type Handling, OLDEST_IF_FIRST, type Start } from '../checker/history.ts'
import type { Scene, Topic } from '../scene.ts'
import { announce, type Consumer, LANES, leave, pollOf, seekToEnd, VISITS } from './protocols.ts'

const BROADCASTER = { group: 'caches', clientId: 'caches', filter: '*' } as const
/** How often a drain waits for missing messages, so that later steps find consumers that have caught up. */
const WAITS_MAX = 5
/** A former filter ends only while its group reads: after the manual's 10 minutes, and the slack of a new leader. */
const FILTER_MINUTES_MAX = 11

export interface PollOptions {
  readonly messagesMax?: number
  readonly handling?: Handling
  /** While filters overlap: the index of the filter whose consumer polls. */
  readonly instance?: number
}

export class Consumers {
  readonly all = new Set<Consumer>()
  /** The names of the short-lived groups, which consume nothing. */
  readonly jobs = new Set<string>()
  /** The topic that a broadcasting consumer reads. It must get no subscription. */
  broadcast: Topic | undefined
  readonly #scene: Scene
  #liteVersion = 0

  constructor(scene: Scene) {
    this.#scene = scene
  }

  of(topic: Topic): Consumer[] {
    return [...this.all].filter(({ topics }) => topics.includes(topic))
  }

  /** The consumer groups that have a subscription. */
  readersOf(topic: Topic): Consumer[] {
    return this.of(topic).filter(({ name }) => topic.model.of(name).state === 'present')
  }

  /** Polls once, and returns the number of messages. */
  async poll(consumer: Consumer, topic: Topic, at: Group, options: PollOptions = {}): Promise<number> {
    const scene = this.#scene
    const { messagesMax = 32, instance = 0 } = options
    const handling = consumer.protocol === 'ownOffsets' ? 'uncommitted' : (options.handling ?? 'acknowledged')
    const { filters } = topic.model.of(consumer.name)
    const [filter, staysMember] = [filters[instance] ?? '*', filters.length > 1]
    const clientId = staysMember ? releaseId(consumer, filter) : consumer.name
    if (topic.model.isLite) await this.subscribeToLanes(consumer, topic)
    const visit = {
      at,
      prng: scene.prng,
      consumer,
      topic,
      filter,
      clientId,
      staysMember,
      messagesMax,
      handling,
    }
    const keys = await VISITS[consumer.protocol](visit)
    this.recordRead(consumer, topic, at, keys, handling)
    if (consumer.isWildcard && keys.length > 0) scene.reach('wildcard delivery')
    return keys.length
  }

  /** Polls until nothing comes. If messages are still missing, it asks the broker group for the backlog. */
  async drain(
    consumer: Consumer,
    topic: Topic,
    groups: readonly Group[],
    waitsMax = WAITS_MAX,
    filterMinutesMax = FILTER_MINUTES_MAX,
  ): Promise<void> {
    const scene = this.#scene
    const subscription = topic.model.of(consumer.name)
    for (const at of groups) {
      for (let waits = 0, minutes = 0; ;) {
        let count = 0
        for (const instance of subscription.filters.keys())
          count += await this.poll(consumer, topic, at, { instance })
        if (count > 0) continue
        if (subscription.owedIn(nameOf(at)).length === 0) break
        await this.#recordBacklog(consumer, topic, at)
        // After a long wait, one of two overlapping releases would no longer count as running.
        if (subscription.filters.length > 1) break
        if (minutes < filterMinutesMax && (await waitsForFilter(consumer, at))) {
          minutes++
          await scene.skip(60_000)
          continue
        }
        if (waits++ === waitsMax) break
        await (waits === 1 ? scene.rest() : scene.cluster.sleep(waits * 400))
      }
      if (subscription.excused.keys().some(({ brokerGroup }) => brokerGroup === nameOf(at)))
        await this.countLosses(consumer, topic, at)
    }
  }

  recordRead(
    consumer: Consumer,
    topic: Topic,
    at: Group,
    keys: readonly string[] = [],
    handling: Handling = 'held',
  ): void {
    const place = { topic: topic.name, group: consumer.name, brokerGroup: nameOf(at) }
    this.#scene.record({ type: 'read', ...place, start: this.startOf(consumer), keys, handling })
    if (handling === 'acknowledged' && keys.length > 0) this.#scene.calendar.progressed(place)
  }

  /** Where a subscription starts by its group's policy. Classic clients state a start, and one that pulls chooses its offsets. */
  startOf({ start, createdKey, protocol }: Consumer): Start {
    const isCurrent = this.#scene.brokers.all.every(
      ({ cluster }) => cluster.levelMax >= FIRST_SUBSCRIPTION_LEVEL,
    )
    // The history does not show the subscriptions of short-lived groups.
    const mayBeFirst = protocol === 'receive' && isCurrent && this.jobs.size === 0
    return { default: mayBeFirst ? OLDEST_IF_FIRST : undefined, earliest: '', latest: createdKey }[start]
  }

  /** As `group describe`. */
  async countLosses({ name, protocol }: Consumer, topic: Topic, at: Group): Promise<void> {
    const request = { name, brokerGroups: [nameOf(at)] }
    const { balance, losses } = await at.rpc<GroupDescription>('Admin', 'DescribeGroup', request)
    const { waiting, inFlight, expired } = balance ?? broken('a group has a balance', { name })
    const { undelivered = 0, unacknowledged = 0, deadLetters = 0 } = losses ?? {}
    this.#scene.record({
      type: 'lossesCounted',
      topic: topic.name,
      group: name,
      brokerGroup: nameOf(at),
      unfinished: waiting + inFlight,
      lost: undelivered + unacknowledged + deadLetters,
      expired: ['receive', 'pop', 'jms'].includes(protocol) ? expired : undefined,
    })
  }

  setFilters({ name: group }: Consumer, { name: topic }: Topic, ...filters: Filter[]): void {
    this.#scene.record({ type: 'filtersSet', topic, group, filters })
  }

  /** A release with another filter overlaps with its predecessor during `overlap`, and then replaces it. */
  async release(
    consumer: Consumer,
    topic: Topic,
    filter: Filter,
    overlap: () => Promise<void>,
  ): Promise<void> {
    const [old = '*'] = topic.model.of(consumer.name).filters
    const holders = this.#scene.holdersOf(topic)
    await this.drain(consumer, topic, holders)
    this.setFilters(consumer, topic, old, filter)
    for (const at of holders)
      for (const instance of [0, 1]) await this.poll(consumer, topic, at, { instance })
    await overlap()
    await this.drain(consumer, topic, holders)
    for (const at of consumer.protocol === 'receive' ? [] : holders)
      for (const one of [old, filter]) await leave(at, consumer.name, releaseId(consumer, one))
    this.setFilters(consumer, topic, filter)
    this.#scene.reach(`filter change of a ${consumer.protocol} consumer`)
  }

  async seekToEnd(consumer: Consumer, topic: Topic, at: Group): Promise<void> {
    await seekToEnd(at, consumer, topic)
    const place = { topic: topic.name, group: consumer.name, brokerGroup: nameOf(at) }
    this.#scene.record({ type: 'repositioned', ...place, start: this.#scene.nextKey(), by: 'seek' })
  }

  /** A lite consumer subscribes in every broker group, and repeats that periodically. */
  async subscribeToLanes(consumer: Consumer, topic: Topic): Promise<void> {
    const { name, isWildcard } = consumer
    for (const at of this.#scene.holdersOf(topic)) {
      const request = {
        requestKey: at.cluster.newRequestKey(),
        clientId: name,
        group: name,
        topic: topic.name,
        version: ++this.#liteVersion,
        action: isWildcard ? 'replace' : 'add',
        names: isWildcard ? [] : LANES,
        start: null,
      } as const
      await at.call('lite', ({ broker }) => broker.lite.sync(request))
      this.recordRead(consumer, topic, at)
    }
  }

  /** A broadcasting consumer that has reconnected pulls before its heartbeat, so the broker takes it for an ordinary reader. */
  async reconnectBroadcaster(topic: Topic, at: Group): Promise<void> {
    this.broadcast = topic
    const request = { topic: topic.name, queueId: 0, group: BROADCASTER.group, offset: 0, messagesMax: 1 }
    await at.call('pull', ({ broker, clock }) =>
      broker.classic.pull({ ...request, ...pollOf('*', clock.mono()) }),
    )
  }

  async announceBroadcaster(): Promise<void> {
    const topic = this.broadcast
    if (topic === undefined) return
    for (const at of this.#scene.holdersOf(topic))
      await announce(at, { ...BROADCASTER, topic: topic.name }, { isBroadcasting: true })
  }

  /** A classic group uses the broker groups in `first`, and half a day later only those in `later`. Returns its name. */
  async runJob(topic: Topic, first: readonly Group[], later: readonly Group[]): Promise<string> {
    const scene = this.#scene
    const group = `job-${this.jobs.size + 1}`
    this.jobs.add(group)
    for (const groups of [first, later]) {
      for (const at of groups) {
        await announce(
          at,
          { group, clientId: group, topic: topic.name, filter: '*' },
          { consumeType: 'CONSUME_ACTIVELY' },
        )
        await leave(at, group, group)
      }
      await scene.brokers.retain()
      await scene.skip(14 * HOUR_MS)
    }
    return group
  }

  async groupsIn(at: Group): Promise<string[]> {
    const { groups } = await at.rpc<ListGroupsResponse>('Admin', 'ListGroups', { brokerGroups: [nameOf(at)] })
    return groups.map(({ name }) => name)
  }

  /** After a restore or the deletion of a topic, the offsets that clients store are no longer valid. */
  forgetOffsets(): void {
    for (const { offsets } of this.all) offsets.clear()
  }

  async #recordBacklog({ name: group }: Consumer, { name: topic }: Topic, at: Group): Promise<void> {
    const row = (await this.#scene.subscriptionsIn(at)).find(
      (one) => one.group === group && one.topic === topic,
    )
    this.#scene.record({
      type: 'reported',
      topic,
      group,
      brokerGroup: nameOf(at),
      backlog: row?.backlog ?? 0,
    })
  }
}

/** As `group why`. */
async function waitsForFilter({ name: group }: Consumer, at: Group): Promise<boolean> {
  const { queues } = await at.rpc<GroupInspection>('Admin', 'InspectGroup', {
    group,
    brokerGroups: [nameOf(at)],
  })
  return queues.some(({ filterWait }) => filterWait !== undefined)
}

/** Each release of an application has its own clients. */
function releaseId({ name }: Consumer, filter: Filter): string {
  return `${name}@${filter}`
}
