/** The operator's commands. Each records what it did, and what its preview announced. */
import { destinationTopic } from '../../../../../src/base/amqp/destination.ts'
import { queueGroupName } from '../../../../../src/base/amqp/names.ts'
import { assert } from '../../../../../src/base/assert.ts'
import { TOPIC_TYPES } from '../../../../../src/base/attributes/topic.ts'
import { DAY_MS } from '../../../../../src/base/units.ts'
import type {
  GroupDescription,
  RedriveDeadLettersResponse,
  ResetPreview,
} from '../../../../../src/rpc/generated/admin-types.ts'
import type { GroupInventory } from '../../../../../src/rpc/generated/cluster-types.ts'
import type {
  KeepingEffect,
  SettingsPreview,
  TopicKeeping,
} from '../../../../../src/rpc/generated/settings-types.ts'
import type { PurgeTopicResponse } from '../../../../../src/rpc/generated/storage-types.ts'
import type { Group } from '../../member/broker-group.ts'
import { type Backup, nameOf } from '../brokers.ts'
import type { Filter } from '../checker/history.ts'
import type { Scene, Topic } from '../scene.ts'
import type { Consumer } from './protocols.ts'
import { isOrdered } from './senders.ts'

const FENCE_MS = 300
const ATTEMPTS_MAX = 1000

export interface TopicSettings {
  readonly messageType?: number
  readonly queueCount?: number
  readonly keeps?: boolean
  readonly groups?: readonly Group[]
}

export interface GroupSettings
  extends Pick<Consumer, 'name' | 'topics'>,
    Partial<Pick<Consumer, 'protocol' | 'start' | 'isWildcard'>> {
  readonly filter?: Filter
  /** By default, the group of a FIFO topic is a FIFO group. */
  readonly fifo?: boolean
}

export type ResetTarget = 'earliest' | 'latest' | { readonly timeMs: number }

export class Commands {
  /** A deletion of a topic and a drain discard the backup, because a rejoin leaves their repetition to the operator. */
  backup: (Backup & { readonly nextKey: string }) | undefined
  readonly #scene: Scene
  /** The consumer groups whose deletion has missed a broker group, and must be repeated. */
  readonly #halfDeleted = new Set<Consumer>()

  constructor(scene: Scene) {
    this.#scene = scene
  }

  async createTopic(name: string, settings: TopicSettings = {}): Promise<Topic> {
    const { messageType = TOPIC_TYPES.NORMAL, queueCount = 2, keeps = false, groups } = settings
    const topic = this.#addTopic({ name, messageType, queueCount, isJms: false })
    await this.#create(topic, keeps, groups)
    return topic
  }

  /** Returns the queue's consumer group, which its first consumer creates. */
  async createJmsQueue(name: string): Promise<Consumer> {
    const topic = this.#addTopic({ name, messageType: TOPIC_TYPES.NORMAL, queueCount: 1, isJms: true })
    await this.#admin('CreateTopic', destinationTopic(name, 'queue'))
    await this.#findHolders(topic)
    this.#scene.record({ type: 'keepingSet', topic: name, keeps: true })
    return this.#addConsumer({
      name: queueGroupName(name),
      protocol: 'jms',
      start: 'latest',
      topics: [topic],
    })
  }

  /** Deletes its consumer groups too. */
  async deleteTopic(topic: Topic): Promise<void> {
    for (const consumer of this.#scene.consumers.of(topic)) await this.deleteGroup(consumer)
    await this.#delete(topic)
    this.#scene.topics.delete(topic)
  }

  async recreateTopic(
    topic: Topic,
    groups: readonly Group[],
    meanwhile: () => Promise<unknown>,
  ): Promise<void> {
    await this.#delete(topic)
    topic.isRecreated = true
    await meanwhile()
    await this.#create(topic, topic.model.keeps, groups)
  }

  async setKeeping(topic: Topic, keeps: boolean): Promise<void> {
    const effect = await this.#update(topic, { keepUnconsumed: keeps })
    this.#scene.record({
      type: 'keepingSet',
      topic: topic.name,
      keeps,
      announced: effect?.unconsumedMessages ?? 0,
    })
  }

  /** `retentionMs` is longer than any retention of the log, or the size limit is out of reach. */
  async setRetention(topic: Topic, retentionMs: number): Promise<void> {
    const effect = await this.#update(topic, { retentionMs })
    topic.retentionMs = retentionMs
    this.#scene.calendar.retentionChanged(topic, effect?.releasedMessages ?? 0)
  }

  async purge({ name }: Topic): Promise<void> {
    const purge = (dryRun: boolean): Promise<PurgeTopicResponse> =>
      this.#scene.brokers.first.rpc('Storage', 'PurgeTopic', { name, dryRun })
    const { messages, heldMessages = 0, unconsumedMessages = 0 } = await purge(true)
    await purge(false)
    this.#scene.record({
      type: 'purged',
      topic: name,
      announced: messages + heldMessages,
      announcedKept: unconsumedMessages,
    })
  }

  async createGroup(settings: GroupSettings): Promise<Consumer> {
    const { name, start = 'default', topics, isWildcard } = settings
    const { fifo = topics.some(({ messageType }) => messageType === TOPIC_TYPES.FIFO) } = settings
    await this.completeDeletions(name)
    await this.#admin('CreateGroup', {
      name,
      start,
      fifo,
      attemptsMax: ATTEMPTS_MAX,
      ...(isWildcard && { liteWildcard: true }),
    })
    return this.#addConsumer(settings)
  }

  async deleteGroup(consumer: Consumer, at = this.#scene.brokers.first): Promise<void> {
    const { brokers, consumers } = this.#scene
    const { name } = consumer
    const missedBy = brokers.missedFrom(at)
    const isComplete = missedBy.length === 0
    const described = isComplete
      ? await at.rpc<GroupDescription>('Admin', 'DescribeGroup', { name })
      : undefined
    await brokers.attempt(at, ['Admin', 'DeleteGroup'], { name }, isComplete ? [] : ['INCOMPLETE'])
    consumers.all.delete(consumer)
    if (!isComplete) this.#halfDeleted.add(consumer)
    for (const { name: topic } of consumer.topics)
      this.#scene.record({
        type: 'unsubscribed',
        topic,
        group: name,
        missedBy,
        announced: described?.summary?.lag,
      })
  }

  /** Repeats the deletions of consumer groups that have missed a broker group, or only that of one name. */
  async completeDeletions(only?: string): Promise<void> {
    const { brokers } = this.#scene
    for (const consumer of this.#halfDeleted) {
      const { name, topics } = consumer
      if (name !== (only ?? name)) continue
      await brokers.attempt(brokers.first, ['Admin', 'DeleteGroup'], { name }, ['GROUP_NOT_FOUND'])
      this.#halfDeleted.delete(consumer)
      for (const topic of topics)
        this.#scene.record({ type: 'unsubscribed', topic: topic.name, group: name, missedBy: [] })
    }
  }

  /** As `subscription create`. A start at a `time` is a day ago. */
  async declare(
    consumer: Consumer,
    topic: Topic,
    at: Group,
    from: Consumer['start'] | 'time',
  ): Promise<void> {
    const scene = this.#scene
    const { brokers } = scene
    const { name: group, protocol } = consumer
    if (from === 'latest') await this.passSecondOfSends(topic)
    const startTimeMs = from === 'time' ? (await brokers.timeBetweenSends()) - DAY_MS : 0
    // A broker group that has missed the deletion, and cannot ask all others, may still have the former start.
    const missedBy = brokers.missedFrom(at)
    const isStale = missedBy.length > 0 && topic.model.of(group).lagging.has(nameOf(at))
    const request = { group, topic: topic.name, start: from, startTimeMs }
    if (
      await brokers.attempt(
        at,
        ['Admin', 'CreateSubscription'],
        request,
        isStale ? ['ILLEGAL_OPERATION'] : [],
      )
    )
      return
    await brokers.timeBetweenSends()
    const own = scene.consumers.startOf(consumer)
    const declared = {
      default: own,
      earliest: '',
      latest: scene.nextKey(),
      time: scene.calendar.keyAt(topic, startTimeMs),
    }[from]
    // A gRPC client that pulls chooses its first offset itself.
    const start = protocol === 'pull' && (own ?? '') > (declared ?? '') ? own : declared
    const dropsEarlier = from === 'latest' && protocol !== 'pull'
    scene.record({ type: 'declared', topic: topic.name, group, start, dropsEarlier, missedBy })
  }

  /** A broker group that copies a start finds it by time, and knows the time of a batch only to the second. */
  async passSecondOfSends(topic: Topic): Promise<void> {
    const { calendar, cluster, wallMs } = this.#scene
    const waitMs = 1000 * (Math.floor(calendar.lastSentMs(topic) / 1000) + 1) - wallMs
    if (waitMs > 0 && topic.model.holders.length > 1) await cluster.sleep(waitMs)
  }

  async unsubscribe({ name: group }: Consumer, { name: topic }: Topic, at: Group): Promise<void> {
    const { brokers } = this.#scene
    const missedBy = brokers.missedFrom(at)
    const codes = missedBy.length > 0 ? (['INCOMPLETE', 'GROUP_NOT_FOUND'] as const) : []
    await brokers.attempt(at, ['Admin', 'DeleteSubscription'], { group, topic }, codes)
    this.#scene.record({ type: 'unsubscribed', topic, group, missedBy })
  }

  async keepNothing({ name: group }: Consumer, { name: topic }: Topic): Promise<void> {
    await this.#admin('UpdateSubscription', { group, topic, keepUnconsumed: false })
    this.#scene.record({ type: 'stoppedKeeping', topic, group })
  }

  async reset(
    { name: group }: Consumer,
    topic: Topic,
    at: Group,
    target: ResetTarget,
    isDryRun = false,
  ): Promise<void> {
    const scene = this.#scene
    const [to, value] = typeof target === 'string' ? [target, 0] : ['time', target.timeMs]
    const request = { group, topic: topic.name, to, value, brokerGroups: [nameOf(at)] }
    const { queues } = await at.rpc<ResetPreview>('Admin', 'PreviewReset', request)
    if (isDryRun) return
    await at.rpc('Admin', 'ResetOffsets', request)
    scene.record({
      type: 'repositioned',
      topic: topic.name,
      group,
      brokerGroup: nameOf(at),
      start: scene.calendar.keyAt(topic, to === 'latest' ? Infinity : value),
      by: to === 'latest' ? 'reset' : 'replay',
      announced: queues.reduce((sum, { skipped }) => sum + skipped, 0),
    })
  }

  async redrive({ name: group }: Consumer, { name: topic }: Topic): Promise<void> {
    const { moved } = await this.#admin<RedriveDeadLettersResponse>('RedriveDeadLetters', {
      group,
      max: 1000,
    })
    this.#scene.record({ type: 'redriven', topic, group, count: moved })
  }

  /** A move of ordered keys is refused while their messages are owed. */
  async extend(topic: Topic, to: Group): Promise<void> {
    const request = { topics: [topic.name], brokerGroups: [nameOf(to)], fenceMs: FENCE_MS }
    const codes = isOrdered(topic) ? (['ILLEGAL_OPERATION'] as const) : []
    await this.#moveKeys('extension', () =>
      this.#scene.brokers.attempt(to, ['Cluster', 'ExtendTopics'], request, codes),
    )
  }

  /** Runs `work` while a broker group drains, and then cancels the drain. */
  async drainGroup(group: Group, work: () => Promise<void>): Promise<void> {
    const { brokers } = this.#scene
    const request = { group: nameOf(group), fenceMs: FENCE_MS }
    brokers.draining = group
    this.backup = undefined
    await this.#moveKeys('drain', () =>
      brokers.attempt(group, ['Cluster', 'Drain'], request, ['ILLEGAL_OPERATION']),
    )
    await work()
    await group.rpc('Cluster', 'Drain', { ...request, cancel: true })
    brokers.draining = undefined
  }

  async endHold(at: Group, brokerGroup: string): Promise<void> {
    await at.rpc('Cluster', 'EndHold', { brokerGroup })
    this.#scene.record({ type: 'holdEnded' })
  }

  async backUp(of: Group): Promise<void> {
    this.backup = { ...(await this.#scene.brokers.backUp(of)), nextKey: this.#scene.nextKey() }
  }

  async restore(): Promise<void> {
    const [scene, { backup }] = [this.#scene, this]
    assert(backup !== undefined, 'a restore has a backup')
    this.backup = undefined
    await scene.brokers.restore(backup)
    scene.record({ type: 'restored', brokerGroup: nameOf(backup.of), lostFrom: backup.nextKey })
    scene.consumers.forgetOffsets()
    await this.#findHolders()
  }

  #addTopic(fields: Omit<Topic, 'model' | 'placement'>): Topic {
    const topic = { ...fields, model: this.#scene.checker.topic(fields.name), placement: [] }
    this.#scene.topics.add(topic)
    return topic
  }

  async #addConsumer(settings: GroupSettings): Promise<Consumer> {
    const scene = this.#scene
    const {
      name,
      topics,
      protocol = 'receive',
      start = 'default',
      isWildcard = false,
      filter = '*',
    } = settings
    const created = { createdMs: await scene.brokers.timeBetweenSends(), createdKey: scene.nextKey() }
    const consumer = {
      name,
      topics,
      protocol,
      start,
      isWildcard,
      ...created,
      offsets: new Map<string, number>(),
    }
    scene.cluster.note(`${name} will use ${protocol}`)
    scene.consumers.all.add(consumer)
    for (const topic of topics) scene.consumers.setFilters(consumer, topic, filter)
    return consumer
  }

  async #create(topic: Topic, keeps: boolean, groups = this.#scene.brokers.all): Promise<void> {
    const { name, messageType, queueCount } = topic
    await this.#admin('CreateTopic', { name, messageType, queueCount, brokerGroups: groups.map(nameOf) })
    if (keeps) await this.#admin('UpdateTopic', { name, keepUnconsumed: true })
    await this.#findHolders(topic)
    this.#scene.record({ type: 'keepingSet', topic: name, keeps: keeps && messageType !== TOPIC_TYPES.LITE })
  }

  async #delete({ name }: Topic): Promise<void> {
    await this.#admin('DeleteTopic', { name })
    this.#scene.record({ type: 'topicDeleted', topic: name })
    this.backup = undefined
    this.#scene.consumers.forgetOffsets()
  }

  /** Returns what the preview of the change has announced. */
  async #update({ name }: Topic, change: Omit<TopicKeeping, 'name'>): Promise<KeepingEffect | undefined> {
    const topic = { name, ...change }
    const { keeping } = await this.#scene.brokers.first.rpc<SettingsPreview>('Settings', 'Preview', { topic })
    await this.#admin('UpdateTopic', topic)
    return keeping.find((effect) => effect.topic === name)
  }

  async #moveKeys(command: string, run: () => Promise<unknown>): Promise<void> {
    const scene = this.#scene
    const before = new Map(scene.topics.values().map((topic) => [topic, topic.placement.join()]))
    const isRefused = (await run()) !== undefined
    await this.#findHolders()
    scene.reach(isRefused ? `${command} refused` : command)
    for (const [topic, placement] of before) {
      if (topic.placement.join() !== placement) scene.reach(`${command} that moves ${topic.name} keys`)
      for (const reader of topic.model.isLite ? scene.consumers.readersOf(topic) : [])
        await scene.consumers.subscribeToLanes(reader, topic)
    }
  }

  async #findHolders(created?: Topic): Promise<void> {
    const scene = this.#scene
    const inventories = await Promise.all(
      scene.brokers.all.map((at) =>
        at.rpc<GroupInventory>('Cluster', 'Inventory', { salt: 'simulated-inventory' }),
      ),
    )
    for (const topic of scene.topics) {
      const copies = scene.brokers.all.flatMap((at, index) =>
        (inventories[index]?.topics ?? []).flatMap((copy) =>
          copy.name === topic.name ? { ...copy, at } : [],
        ),
      )
      const holders = copies.map(({ at }) => nameOf(at))
      assert(!copies.some(({ moving }) => moving), 'a command leaves no keys moving', { topic: topic.name })
      topic.placement = copies[0]?.placement ?? []
      if (topic === created || holders.join() !== topic.model.holders.join())
        scene.record({
          type: 'placed',
          topic: topic.name,
          holders,
          isLite: topic.messageType === TOPIC_TYPES.LITE,
        })
    }
  }

  #admin<Response>(name: string, request: object): Promise<Response> {
    return this.#scene.brokers.first.rpc('Admin', name, request)
  }
}
