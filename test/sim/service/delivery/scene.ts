/** What all profiles share: the broker groups, the clients, the passing of time, and the one history that they write. */
import { broken } from '../../../../src/base/assert.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import { DAY_MS } from '../../../../src/base/units.ts'
import type {
  ListSubscriptionsResponse,
  SubscriptionSummary,
} from '../../../../src/rpc/generated/admin-types.ts'
import type { Group } from '../member/broker-group.ts'
import type { Cluster } from '../member/cluster.ts'
import { HOUR_MS } from '../settings.ts'
import { Brokers, nameOf } from './brokers.ts'
import { Calendar } from './calendar.ts'
import { Checker } from './checker/checker.ts'
import type { Event, Listed } from './checker/history.ts'
import type { TopicModel } from './checker/topic-model.ts'
import { Commands } from './clients/commands.ts'
import { Consumers } from './clients/consumers.ts'
import { storedKeys } from './clients/protocols.ts'
import { Senders } from './clients/senders.ts'
import type { DeliveryFeature } from './plan.ts'

/** Longer than any invisible time of the consumers, and than the brokers wait for a silent client. */
const REST_MS = 2 * HOUR_MS
const FILLER_BYTES = 70_000

export interface Topic {
  readonly name: string
  readonly messageType: number
  readonly queueCount: number
  readonly isJms: boolean
  readonly model: TopicModel
  /** The broker groups that take its ordered keys. */
  placement: readonly string[]
  /** A retention time that the size limit does not shorten. */
  retentionMs?: number
  isRecreated?: boolean
}

export class Scene {
  readonly cluster: Cluster
  readonly prng: Prng
  readonly brokers: Brokers
  readonly checker = new Checker((situation) => this.reach(situation))
  readonly calendar: Calendar
  readonly commands = new Commands(this)
  readonly senders = new Senders(this)
  readonly consumers = new Consumers(this)
  readonly topics = new Set<Topic>()
  /** Its messages close the newest segment, which retention never deletes. */
  #filler: Topic | undefined

  constructor(cluster: Cluster, prng: Prng) {
    this.cluster = cluster
    this.brokers = new Brokers(cluster, (event) => this.record(event), prng.split())
    this.prng = prng
    this.calendar = new Calendar(this, cluster.settings.retention.hours * HOUR_MS)
  }

  get wallMs(): number {
    return this.cluster.clock.wall()
  }

  record(event: Event): void {
    this.cluster.note(JSON.stringify(event))
    this.checker.add(event)
  }

  reach(situation: string): void {
    this.cluster.tally.add(`reached: ${situation}`)
  }

  has(feature: DeliveryFeature): boolean {
    return this.cluster.settings.faults.has(feature)
  }

  /** A key that follows those of all earlier sends, and precedes those of all later ones. */
  nextKey(): string {
    return this.cluster.accounts.newKey()
  }

  topicNamed(name: string): Topic {
    return this.topics.values().find((one) => one.name === name) ?? broken('the topic exists', { name })
  }

  /** The running broker groups that have a topic. */
  holdersOf({ model }: Topic): Group[] {
    return this.brokers.running.filter((group) => model.holders.includes(nameOf(group)))
  }

  async found(levels: readonly number[]): Promise<void> {
    const { bytes } = this.cluster.settings.retention
    await this.brokers.found(levels)
    if (bytes !== undefined) this.record({ type: 'quotaSet', quotaBytes: bytes / 2 })
    this.#filler = await this.commands.createTopic('filler', { queueCount: 1 })
    this.topics.delete(this.#filler)
  }

  async skip(ms: number, isMonotonic = true): Promise<void> {
    this.calendar.advance(ms)
    await this.brokers.skip(ms, isMonotonic)
  }

  rest(): Promise<void> {
    return this.skip(REST_MS)
  }

  /** Lets the retention time pass, and retention delete the log that had all messages so far. */
  async expire(): Promise<void> {
    const { brokers, calendar, senders } = this
    const filler = this.#filler ?? broken('the scene is founded')
    const open = brokers.running.filter((at) => at !== brokers.draining)
    calendar.advance(4 * DAY_MS)
    for (const _ of [1, 2])
      await Promise.all(open.map((at) => senders.send(filler, at, { bodyBytes: FILLER_BYTES })))
    await this.skip(4 * DAY_MS)
    await brokers.retain()
  }

  /** Reads a topic as `mqadmin` does, which subscribes to nothing. */
  async browse(topic: Topic, at: Group): Promise<void> {
    this.record({
      type: 'browsed',
      topic: topic.name,
      brokerGroup: nameOf(at),
      queues: await storedKeys(at, topic),
    })
  }

  /** Lets the broker groups copy each other's subscriptions, and returns whether they then agree. All must be reachable. */
  async compare(): Promise<boolean> {
    const { brokers, consumers } = this
    await this.rest()
    await consumers.announceBroadcaster()
    await brokers.retain()
    if (!(await brokers.catchUp())) return false
    const rows: Listed[] = []
    for (const at of brokers.all)
      for (const { topic, group, kept } of await this.subscriptionsIn(at))
        if (!consumers.jobs.has(group)) rows.push({ topic, group, brokerGroup: nameOf(at), keeps: kept })
    this.record({ type: 'compared', rows })
    return this.checker.isAgreed
  }

  async subscriptionsIn(at: Group): Promise<readonly SubscriptionSummary[]> {
    const request = { brokerGroups: [nameOf(at)] }
    return (await at.rpc<ListSubscriptionsResponse>('Admin', 'ListSubscriptions', request)).subscriptions
  }
}
