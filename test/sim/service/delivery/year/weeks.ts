/** The ordinary life of the group: long-lived topics, and what clients, the operator and faults do to them in a week. */
import { broken } from '../../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../../src/base/attributes/topic.ts'
import type { Prng } from '../../../../../src/base/prng.ts'
import { DAY_MS } from '../../../../../src/base/units.ts'
import { DISK_BYTES, type Group } from '../../member/broker-group.ts'
import { LOG_SHAPE } from '../../settings.ts'
import type { GroupSettings } from '../clients/commands.ts'
import type { PollOptions } from '../clients/consumers.ts'
import type { Consumer } from '../clients/protocols.ts'
import type { Outcome, SendOptions } from '../clients/senders.ts'
import type { DeliveryFeature } from '../plan.ts'
import type { Scene, Topic } from '../scene.ts'
import { DiskUse } from './disk-use.ts'

/** The values of `retention.bytes` outside the episodes. */
export const SIZE_LIMITS = [12 * LOG_SHAPE.segmentBytes, 16 * LOG_SHAPE.segmentBytes]
const HOURS = [24, 72, 168]
/** Longer than any value of `retention.hours`. */
export const LONG_DAYS = 8
const GROUPS_MAX = 3
/** Members write their tables and indexes once in this time. It is also the precision of the start of a group. */
const MAINTENANCE_MS = 1000

interface Topics {
  /** Keeps nothing, and turns the log and the index over. */
  readonly clicks: Topic
  readonly reminders: Topic
  readonly orders: Topic
  readonly payments: Topic
  /** Often without a group. */
  readonly inbox: Topic
  /** Its retention time changes. */
  readonly audit: Topic
  /** Keeps a few bytes of each week for the whole run. */
  readonly archive: Topic
}

export class Weeks {
  readonly scene: Scene
  readonly group: Group
  readonly disk: DiskUse
  readonly topics: Topics
  /** While true, an episode has more live data than usual, and decides the settings. */
  isUnusual = false
  readonly #prng: Prng
  /** A time between the sends of each two weeks. */
  readonly #boundariesMs: number[] = []
  #limitBytes: number | undefined
  #jobs: Topic | undefined
  #groupCount = 0

  private constructor(scene: Scene, topics: Topics, prng: Prng) {
    this.scene = scene
    this.group = scene.brokers.first
    this.topics = topics
    this.#prng = prng
    this.disk = new DiskUse(this.group)
  }

  static async open(scene: Scene, prng: Prng): Promise<Weeks> {
    const { commands } = scene
    const topics = {
      clicks: await commands.createTopic('clicks', { queueCount: 1 }),
      reminders: await commands.createTopic('reminders', { queueCount: 1, messageType: TOPIC_TYPES.DELAY }),
      orders: await commands.createTopic('orders', { queueCount: 3 }),
      payments: await commands.createTopic('payments', { messageType: TOPIC_TYPES.FIFO }),
      inbox: await commands.createTopic('inbox'),
      audit: await commands.createTopic('audit', { queueCount: 1 }),
      archive: await commands.createTopic('archive', { queueCount: 1 }),
    }
    const weeks = new Weeks(scene, topics, prng)
    await weeks.addGroup(topics.orders, 'latest')
    if (scene.has('classic')) await weeks.addGroup(topics.orders, 'latest', { protocol: 'classic' })
    if (scene.has('fifo')) await weeks.addGroup(topics.payments, 'latest', { fifo: true })
    await weeks.setLimit(prng.pick(SIZE_LIMITS))
    for (const topic of weeks.#keeping) await commands.setKeeping(topic, true)
    await commands.setRetention(topics.audit, 90 * DAY_MS)
    await commands.setRetention(topics.archive, 1000 * DAY_MS)
    if (scene.has('amqp')) {
      const consumer = await commands.createJmsQueue('jobs')
      weeks.#jobs = topicOf(consumer)
      await weeks.hold(consumer, 1)
    }
    return weeks
  }

  async setLimit(bytes: number | undefined): Promise<void> {
    this.#limitBytes = bytes
    this.scene.record({ type: 'quotaSet', quotaBytes: (bytes ?? DISK_BYTES) / 2 })
    await this.group.cluster.operator.set('retention.bytes', bytes)
  }

  /** Creates a consumer group that reads one topic, and starts its client. */
  async addGroup(
    topic: Topic,
    start: Consumer['start'],
    settings: Partial<GroupSettings> = {},
  ): Promise<Consumer> {
    const { scene, group } = this
    const name = `${topic.name}-${++this.#groupCount}`
    const consumer = await scene.commands.createGroup({
      name,
      start,
      topics: [topic],
      fifo: false,
      ...settings,
    })
    if (consumer.protocol === 'classic') await this.poll(consumer, { messagesMax: 1, handling: 'held' })
    else {
      await group.call('contact', ({ broker }) => broker.operations.contact(name, [topic.name], name))
      scene.consumers.recordRead(consumer, topic, group)
    }
    return consumer
  }

  send(topic: Topic, options?: SendOptions): Promise<Outcome> {
    return this.scene.senders.send(topic, this.group, options)
  }

  poll(consumer: Consumer, options?: PollOptions): Promise<number> {
    return this.scene.consumers.poll(consumer, topicOf(consumer), this.group, options)
  }

  /** In a FIFO group, the second receive parks what waits behind the first. */
  async hold(consumer: Consumer, messagesMax: number): Promise<void> {
    if (consumer.protocol === 'receive') await this.poll(consumer, { messagesMax: 1, handling: 'held' })
    await this.poll(consumer, { messagesMax, handling: 'held' })
  }

  /** The client restarts, which returns its messages. No time is skipped, because other consumers run meanwhile. */
  async drain(consumer: Consumer): Promise<void> {
    const { name, protocol } = consumer
    if (protocol === 'receive')
      await this.group.call('terminate', ({ broker }) => broker.operations.terminate(name, name))
    await this.scene.consumers.drain(consumer, topicOf(consumer), [this.group], 0)
  }

  /** One week's events, and then `days` of idle time. */
  async pass(days = this.#prng.pick([1, 4, LONG_DAYS, LONG_DAYS, 15])): Promise<void> {
    const [{ scene, group, topics }, prng] = [this, this.#prng]
    await this.#useTopics()
    await group.cluster.sleep(MAINTENANCE_MS)
    for (let count = 0; count < 2; count++) await this.#operate()
    this.#boundariesMs.push(group.wallMs + DAY_MS / 2)
    await scene.skip(days * DAY_MS, prng.chance(0.8))
    const fault = prng.pick(['crash', 'powerCut', 'transfer'] as const)
    if (prng.chance(0.1) && scene.has('leaderChanges'))
      await group.disturb(fault, () => Promise.all([group.retain(), this.send(topics.orders)]))
    await this.retain()
    group.cluster.note(`${days} days later: ${JSON.stringify(this.disk.parts)}`)
    group.cluster.tally.add('reached: day passed', days)
    if (days >= LONG_DAYS && !this.isUnusual) this.disk.sample()
    await this.#recordBalances()
    for (const topic of [topics.audit, topics.archive]) await scene.browse(topic, group)
  }

  async retain(): Promise<void> {
    await this.group.retain()
    if (this.#limitBytes !== undefined) await this.disk.checkLimit(this.#limitBytes)
  }

  /** Sends that need the quota for kept data, to topics that use little of it. */
  async sendAsBystanders(): Promise<void> {
    await this.send(this.topics.orders)
    await this.send(this.topics.reminders, { value: this.group.wallMs + 1000 })
    if (this.#jobs !== undefined) await this.send(this.#jobs)
  }

  /** Asks for the dead letters, and for everything that a retention time keeps. */
  async drainAll(): Promise<void> {
    for (const topic of [this.topics.audit, this.topics.archive]) await this.addGroup(topic, 'earliest')
    for (const consumer of this.scene.consumers.all) await this.#redriveAndDrain(consumer)
    await this.#recordBalances()
  }

  get #keeping(): Topic[] {
    return [this.topics.orders, this.topics.payments, this.topics.inbox]
  }

  /** The groups of an episode's topics belong to that episode. */
  get #consumers(): Consumer[] {
    return [...this.#keeping, ...(this.#jobs === undefined ? [] : [this.#jobs])].flatMap((topic) =>
      this.scene.consumers.of(topic),
    )
  }

  /** What the clients do in a week. */
  async #useTopics(): Promise<void> {
    const [{ scene, topics }, prng] = [this, this.#prng]
    const lifetime = (): SendOptions =>
      scene.has('timeToLive') && prng.chance(0.25) ? { timeToLiveMs: prng.pick([2.5, 20.5]) * DAY_MS } : {}
    await Promise.all([
      this.send(topics.clicks, { count: 32, bodyBytes: 1500, hasKeys: scene.has('keys') }),
      this.send(topics.orders, { count: 3, ...lifetime() }),
      this.send(topics.inbox, { count: 2, ...lifetime() }),
      this.send(topics.payments, { count: 3, lane: prng.pick(['a', 'b']) }),
      this.send(topics.audit),
      this.send(topics.archive),
      this.#jobs && prng.chance(0.3) && this.send(this.#jobs, { count: 3 }),
    ])
    await Promise.all(this.#consumers.map((one) => this.#read(one)))
  }

  async #read(consumer: Consumer): Promise<void> {
    const prng = this.#prng
    const action = prng.chance(0.4)
      ? 'rest'
      : prng.pick(['consume', 'consume', 'hold', 'hold', 'fail', 'drain'])
    if (action === 'consume') await this.poll(consumer, { messagesMax: prng.below(5, 1) })
    else if (action === 'hold') await this.hold(consumer, prng.below(4, 1))
    else if (action === 'drain') await this.#redriveAndDrain(consumer)
    else if (action === 'fail' && consumer.protocol === 'receive' && this.scene.has('deadLetters'))
      await this.poll(consumer, { messagesMax: prng.below(3, 1), handling: 'deadLettered' })
  }

  async #redriveAndDrain(consumer: Consumer): Promise<void> {
    const topic = topicOf(consumer)
    // A replay can bring the original of a dead letter again, which must not pass for the redriven one.
    await this.drain(consumer)
    if (topic.model.of(consumer.name).deadLetters.size === 0) return
    await this.scene.commands.redrive(consumer, topic)
    await this.drain(consumer)
  }

  async #operate(): Promise<void> {
    const [{ scene, topics }, prng] = [this, this.#prng]
    const [consumer, topic] = [prng.pick(this.#consumers), prng.pick(this.#keeping)]
    // One group always stays, and so does that of the JMS queue.
    const mayDelete = consumer.protocol !== 'jms' && this.#consumers.length > 1
    const choices: readonly (readonly [DeliveryFeature, number, () => Promise<unknown>])[] = [
      ['resets', 6, () => this.#reset(consumer)],
      ['newGroups', 3, () => this.#addDrawnGroup(topic)],
      ['deletedGroups', 2, async () => mayDelete && scene.commands.deleteGroup(consumer)],
      ['purges', 1, () => scene.commands.purge(prng.pick([topic, this.#jobs ?? topic, topics.audit]))],
      ['settings', 3, () => this.#changeSetting(topic)],
    ]
    const [feature, , run] = prng.pick(
      choices.flatMap((choice) => Array.from({ length: choice[1] }, () => choice)),
    )
    if (!scene.has(feature)) return
    scene.cluster.tally.add(`fault: ${feature}`)
    await run()
  }

  #reset(consumer: Consumer): Promise<void> {
    const prng = this.#prng
    const timeMs = prng.pick([0, ...this.#boundariesMs.slice(-4)])
    const target = prng.pick(['earliest', 'earliest', 'latest', { timeMs }, { timeMs }] as const)
    return this.scene.commands.reset(consumer, topicOf(consumer), this.group, target, prng.chance(0.2))
  }

  async #addDrawnGroup(topic: Topic): Promise<void> {
    const [{ scene, topics }, prng] = [this, this.#prng]
    if (scene.consumers.of(topic).length >= GROUPS_MAX) return
    const start = prng.pick(['default', 'earliest', 'latest'] as const)
    const isClassic = start !== 'default' && scene.has('classic') && prng.chance(0.3)
    await this.addGroup(
      topic,
      start,
      isClassic ? { protocol: 'classic' } : { fifo: topic === topics.payments && scene.has('fifo') },
    )
  }

  async #changeSetting(topic: Topic): Promise<void> {
    const [{ scene, group, topics }, prng] = [this, this.#prng]
    const key = prng.pick(['hours', 'bytes', 'retention', 'keep'])
    if (key === 'retention')
      await scene.commands.setRetention(topics.audit, prng.pick([30.5, 90.5, 120.5]) * DAY_MS)
    else if (key === 'keep') {
      await scene.commands.setKeeping(topic, false)
      await this.retain()
      await scene.commands.setKeeping(topic, true)
    } else if (this.isUnusual) return
    else if (key === 'hours') await group.cluster.operator.set('retention.hours', prng.pick(HOURS))
    else await this.setLimit(prng.pick(SIZE_LIMITS))
  }

  async #recordBalances(): Promise<void> {
    const { scene, group } = this
    await group.converge()
    for (const consumer of scene.consumers.all) {
      const { name, protocol } = consumer
      const byMember = group.brokers.map(
        ({ machine }) =>
          machine.balance(machine.group(name)?.id ?? 0) ?? broken('a group has a balance', { name }),
      )
      scene.record({
        type: 'counted',
        topic: topicOf(consumer).name,
        group: name,
        byMember,
        isByOffset: protocol === 'classic',
      })
    }
  }
}

function topicOf({ topics: [topic] }: Consumer): Topic {
  return topic ?? broken('a consumer group has a topic')
}
