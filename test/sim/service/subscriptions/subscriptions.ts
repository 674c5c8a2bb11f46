/** A seed in which three broker groups must agree on who still needs each message, through faults and changes. */
import { Prng } from '../../../../src/base/prng.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import type { Cluster } from '../member/cluster.ts'
import type { Group } from '../year/group.ts'
import { nameOf } from './brokers.ts'
import type { Consumer } from './clients.ts'
import type { TopicOracle } from './oracle.ts'
import type { SubscriptionFeature, SubscriptionPlan } from './plan.ts'
import { BROADCASTER, Scene } from './scene.ts'

const STEPS = 40
const STEPS_BEFORE_UPGRADE = 4
const STEPS_IN_EPISODE = 4
const FILTERS = ['*', 'even', 'odd'] as const
const LEADER_FAULTS = ['crash', 'powerCut', 'transfer'] as const

type Planned = Omit<Consumer, 'createdMs'>
type Step = readonly [weight: number, isPossible: boolean, run: () => Promise<unknown>]

export async function runSubscriptions(cluster: Cluster, { levels }: SubscriptionPlan): Promise<void> {
  const prng = new Prng(cluster.settings.seed + 19)
  const scene = new Scene(cluster, prng.split())
  await scene.found(levels)
  const planned = await createCatalog(new Draw(scene, [], prng.split()))
  const draw = (): Draw => new Draw(scene, planned, prng.split())
  await upgrade(draw())
  await draw().runSteps(STEPS)
  await finish(draw())
}

async function createCatalog(draw: Draw): Promise<Planned[]> {
  const { scene, prng } = draw
  const orders = await scene.createTopic('orders', 'keeping', draw.someGroups())
  const audit = await scene.createTopic('audit', 'keeping', draw.someGroups())
  const events = await scene.createTopic('events', 'plain', scene.brokers.all)
  const planned: Planned[] = ['billing', 'search'].map((name) => {
    const protocol = prng.pick(['receive', 'classic', 'pop'] as const)
    const start = prng.pick(['default', 'earliest', 'latest'] as const)
    const isOn = protocol !== 'receive' && draw.has(protocol)
    return { name, start, protocol: isOn ? protocol : 'receive', topics: [orders, audit, events] }
  })
  if (draw.has('ownOffsets'))
    planned.push({ name: 'warehouse', start: 'earliest', protocol: 'ownOffsets', topics: [orders, audit] })
  for (const kind of (['fifo', 'lite'] as const).filter((one) => draw.has(one))) {
    const topics = [await scene.createTopic(kind, kind, draw.someGroups())]
    const isWildcard = kind === 'lite' && draw.has('wildcard')
    planned.push({ name: `${kind}-worker`, start: 'earliest', protocol: 'receive', topics, isWildcard })
    planned.push({ name: `${kind}-monitor`, start: 'latest', protocol: 'receive', topics, isWildcard })
  }
  // A monitor comes later, and so starts behind the messages that wait for a first reader.
  for (const settings of planned) if (!settings.name.endsWith('-monitor')) await scene.createGroup(settings)
  if (draw.has('upgrade') && draw.has('broadcaster')) scene.broadcast = orders
  return planned
}

/** Raises one broker group at a time. */
async function upgrade(draw: Draw): Promise<void> {
  const { scene, prng } = draw
  const { brokers, broadcast } = scene
  if (broadcast !== undefined) {
    // Until its heartbeat, the broadcaster is a reader like any other.
    const at = prng.pick(scene.holdersOf(broadcast))
    await scene.clients.broadcast(BROADCASTER, broadcast, at, true)
    await brokers.retain()
    await scene.settle()
  }
  for (const group of brokers.all.filter(({ cluster }) => cluster.levelMax < NEWEST_LEVEL)) {
    await draw.runSteps(STEPS_BEFORE_UPGRADE)
    scene.cluster.note(`${nameOf(group)} is upgraded`)
    await group.raiseLevel(NEWEST_LEVEL)
    scene.cluster.tally.add('fault: upgrade')
  }
}

/** The broker groups agree, and every consumer group gets what it is owed, also what waits for a first reader. */
async function finish(draw: Draw): Promise<void> {
  const { scene } = draw
  await scene.settle()
  for (const consumer of scene.consumers)
    for (const topic of consumer.topics.filter(({ keeps }) => !keeps)) await draw.drain(consumer, topic)
  await scene.expire()
  for (const consumer of scene.consumers)
    for (const topic of consumer.topics) await draw.drain(consumer, topic)
  await scene.settle()
  for (const group of scene.brokers.all) await group.converge()
}

/** The choices of one step. Each step has its own random numbers, so `--without` changes the other steps little. */
class Draw {
  readonly scene: Scene
  readonly prng: Prng
  readonly #planned: readonly Planned[]

  constructor(scene: Scene, planned: readonly Planned[], prng: Prng) {
    this.scene = scene
    this.prng = prng
    this.#planned = planned
  }

  has(feature: SubscriptionFeature): boolean {
    return this.scene.cluster.settings.faults.has(feature)
  }

  /** One broker group, or sometimes more. */
  someGroups(from: readonly Group[] = this.scene.brokers.all): Group[] {
    const first = this.prng.pick(from)
    return from.filter((group) => group === first || this.prng.chance(0.35))
  }

  drain(consumer: Consumer, topic: TopicOracle): Promise<void> {
    const holders = this.scene.holdersOf(topic)
    const first = this.prng.below(Math.max(holders.length, 1))
    return this.scene.clients.drain(consumer, topic, [...holders.slice(first), ...holders.slice(0, first)])
  }

  /** The steps of an episode prefer the episode's `topic`. */
  async runSteps(count: number, topic?: TopicOracle): Promise<void> {
    for (let done = 0; done < count && !this.scene.isCongested; done++)
      await new Draw(this.scene, this.#planned, this.prng.split()).#runStep(topic)
  }

  async #runStep(preferred: TopicOracle | undefined): Promise<void> {
    const { scene, prng } = this
    const topic = preferred !== undefined && prng.chance(0.7) ? preferred : prng.pick(scene.topics)
    const holders = scene.holdersOf(topic)
    const consumers = [...scene.consumers].filter(({ topics }) => topics.includes(topic))
    if (holders.length === 0) return
    const at = prng.pick(holders)
    const steps = [
      ...this.#topicSteps(topic, at),
      ...this.#faultSteps(topic),
      ...(consumers.length > 0 ? this.#readerSteps(prng.pick(consumers), topic, at) : []),
    ].filter(([, isPossible]) => isPossible)
    const [, , run] = prng.pick(steps.flatMap((step) => Array.from({ length: step[0] }, () => step)))
    const race = async (): Promise<void> => {
      await scene.cluster.sleep(prng.below(10))
      for (const { retention } of scene.brokers.all.flatMap(({ brokers }) => brokers)) retention.poke()
    }
    // A retention round starts during some steps.
    await Promise.all([prng.chance(0.2) && race(), run()])
  }

  #readerSteps(consumer: Consumer, topic: TopicOracle, at: Group): Step[] {
    const { scene, prng } = this
    const { brokers, clients } = scene
    const subscription = topic.of(consumer.name)
    const { state, filters, lagging } = subscription
    const isWhole = brokers.apart === undefined
    const isDeclarable = topic.kind !== 'lite'
    const mayDeclare = isDeclarable && this.has('declarations') && consumer.protocol !== 'ownOffsets'
    const mayUnsubscribe = isDeclarable && state === 'present' && this.has('deletedSubscriptions')
    const isSteady = state === 'present' && isWhole && lagging.size === 0
    const hold = (): Promise<number> =>
      clients.poll(consumer, topic, at, { messagesMax: topic.isOrdered ? 1 : 2, acknowledges: false })
    const replace = async (): Promise<void> => {
      await this.#fill(topic)
      await scene.passSecondOfSends(topic)
      await scene.unsubscribe(consumer, topic, at)
      if (subscription.state === 'absent') await scene.declare(consumer, topic, at, 'latest')
      await this.#fill(topic)
      await this.drain(consumer, topic)
    }
    const replaceBeforeRestore = async (): Promise<void> => {
      await scene.unsubscribe(consumer, topic, at)
      await scene.declare(consumer, topic, at, 'earliest')
      const backup = await brokers.backUp(prng.pick(scene.holdersOf(topic)))
      await replace()
      await scene.settle()
      await scene.restore(backup)
      if (prng.chance(0.7)) await scene.settle()
      await this.drain(consumer, topic)
    }
    const mayRestore = isSteady && scene.draining === undefined && this.has('restore')
    const keepNothing = async (): Promise<void> => {
      await scene.keepNothing(consumer, topic)
      const other = [...scene.consumers].find((one) => one !== consumer && one.topics.includes(topic))
      if (other !== undefined) await clients.poll(other, topic, at)
      await this.runSteps(1, topic)
      if (this.#mayFlood(topic, at) && scene.holdersOf(topic).includes(at)) await this.#flood(topic, at)
    }
    const abandon = async (): Promise<void> => {
      for (const other of scene.readersOf(topic))
        if (other !== consumer) await scene.unsubscribe(other, topic, at)
      await this.#fill(topic)
      // The second poll parks the messages behind those of the first.
      for (const _ of [1, 2, 3]) await hold()
      await scene.unsubscribe(consumer, topic, at)
      await scene.expire()
    }
    const overlap = async (): Promise<void> => {
      for (const _ of [1, 2]) {
        await this.#fill(topic)
        if (this.has('leaderChanges') && prng.chance(0.3))
          await brokers.changeLeader(at, prng.pick(LEADER_FAULTS))
        if (prng.chance(0.3)) await brokers.retain()
        for (const one of scene.holdersOf(topic))
          await clients.poll(consumer, topic, one, { instance: prng.below(2) })
      }
    }
    const filter = prng.pick(FILTERS.filter((one) => one !== filters[0]))
    const hasFilter = topic.kind !== 'lite' && consumer.protocol !== 'ownOffsets' && this.has('filterChanges')
    return [
      [8, true, () => clients.poll(consumer, topic, at, { messagesMax: prng.below(5, 1) })],
      [2, this.has('holds'), hold],
      [5, state === 'present', () => this.drain(consumer, topic)],
      [
        5,
        mayDeclare && state === 'absent',
        () => scene.declare(consumer, topic, at, prng.pick(['earliest', 'latest'] as const)),
      ],
      [isWhole ? 2 : 8, mayUnsubscribe, () => scene.unsubscribe(consumer, topic, at)],
      [isWhole ? 3 : 8, mayUnsubscribe && mayDeclare, replace],
      [3, mayUnsubscribe && mayDeclare && mayRestore && topic.holders.length > 1, replaceBeforeRestore],
      [3, mayUnsubscribe && isWhole && topic.keeps && this.has('holds'), abandon],
      [1, isDeclarable && this.has('deletedGroups'), () => scene.deleteGroup(consumer, at)],
      [5, isSteady && hasFilter, () => scene.changeFilter(consumer, topic, filter, overlap)],
      [4, isSteady && topic.keeps && this.has('keepNothing'), keepNothing],
    ]
  }

  #topicSteps(topic: TopicOracle, at: Group): Step[] {
    const { scene, prng } = this
    const { brokers } = scene
    const isWhole = brokers.apart === undefined
    const isCalm = isWhole && scene.draining === undefined
    const others = brokers.all.filter(
      (one) => !(topic.isOrdered ? topic.placement : topic.holders).includes(nameOf(one)),
    )
    const missing = this.#missing.find(({ topics }) => topics.includes(topic))
    const extend = (): Promise<void> =>
      this.#aroundMove([topic], () => scene.extend(topic, prng.pick(others)))
    const recreate = async (): Promise<void> => {
      await scene.recreateTopic(topic, this.someGroups(), async () => prng.chance(0.5) && brokers.retain())
      const reader = prng.pick([undefined, ...scene.readersOf(topic)])
      await this.#fill(topic)
      if (reader !== undefined) await this.drain(reader, topic)
      await this.runSteps(2, topic)
      if (!scene.isCongested) await scene.expire()
    }

    const runJobs = (): Promise<void> => {
      const holders = scene.holdersOf(topic)
      return scene.runJobs(topic, holders, prng.chance(0.8) ? [prng.pick(holders)] : [])
    }
    return [
      [8, true, () => this.#fill(topic)],
      [1, true, () => brokers.retain()],
      [2, true, () => scene.expire()],
      [2, isWhole, () => scene.settle()],
      [6, isWhole && missing !== undefined, async () => missing && this.#createGroup(missing)],
      [topic.isOrdered ? 10 : 2, isCalm && others.length > 0 && this.has('extensions'), extend],
      [3, isCalm && topic.keeps && this.has('topicRecreation'), recreate],
      [isWhole ? 3 : 8, this.#mayFlood(topic, at), () => this.#flood(topic, at)],
      [4, isWhole && topic.kind === 'plain' && this.has('shortLivedGroups'), runJobs],
    ]
  }

  #faultSteps(topic: TopicOracle): Step[] {
    const { scene, prng } = this
    const { brokers, backup } = scene
    const group = prng.pick(brokers.running)
    const isWhole = brokers.apart === undefined
    const isCalm = isWhole && scene.draining === undefined
    const apart = async (fault: (work: () => Promise<void>) => Promise<void>): Promise<void> => {
      if (prng.chance(0.7)) await scene.settle()
      await fault(() => this.runSteps(STEPS_IN_EPISODE, topic))
      if (scene.isCongested || prng.chance(0.4)) await scene.settle()
    }
    const backUp = async (): Promise<void> => {
      scene.backup = await brokers.backUp(group)
      await this.runSteps(STEPS_IN_EPISODE, topic)
    }
    const restore = async (): Promise<void> => {
      if (prng.chance(0.8)) await scene.settle()
      if (backup !== undefined) await scene.restore(backup)
      if (prng.chance(0.5)) await brokers.retain()
    }
    const drainGroup = async (): Promise<void> => {
      // A drain needs another broker group for each topic.
      for (const one of scene.topics.filter(({ holders }) => holders.join() === nameOf(group)))
        await scene.extend(one, prng.pick(brokers.all.filter((other) => other !== group)))
      const ordered = scene.topics.filter(({ isOrdered }) => isOrdered)
      await this.#aroundMove(ordered, () => scene.drainGroup(group, () => this.runSteps(2, topic)))
    }
    return [
      [2, this.has('leaderChanges'), () => brokers.changeLeader(group, prng.pick(LEADER_FAULTS))],
      [3, isWhole && this.has('outage'), () => apart((work) => scene.outage(group, work))],
      [1, isWhole && this.has('partition'), () => apart((work) => brokers.partition(group, work))],
      [3, isCalm && backup === undefined && this.has('restore'), backUp],
      [4, isCalm && backup !== undefined, restore],
      [2, isCalm && this.has('drains'), drainGroup],
    ]
  }

  /** The consumer groups that are deleted, or not yet created. */
  get #missing(): Planned[] {
    return this.#planned.filter(({ name }) => ![...this.scene.consumers].some((one) => one.name === name))
  }

  /** The deletion of an earlier consumer group of that name completes first. */
  async #createGroup(planned: Planned): Promise<void> {
    if (planned.topics.some((topic) => topic.of(planned.name).lagging.size > 0)) await this.scene.settle()
    await this.scene.createGroup(planned)
  }

  /** The subscriptions must be known, so that all their consumers can keep up. */
  #mayFlood(topic: TopicOracle, at: Group): boolean {
    const { brokers, draining } = this.scene
    const subscriptions = [...topic.subscriptions.values()]
    return (
      this.has('floods') &&
      topic.kind === 'keeping' &&
      at !== draining &&
      brokers.apart?.isDown !== false &&
      subscriptions.every(({ state, lagging }) => state !== 'unknown' && lagging.size === 0) &&
      subscriptions.some(({ state, keeps }) => state === 'present' && keeps)
    )
  }

  async #flood(topic: TopicOracle, at: Group): Promise<void> {
    const { scene, prng } = this
    const { brokers } = scene

    if (this.has('leaderChanges') && prng.chance(0.6)) {
      await brokers.changeLeader(at, prng.pick(LEADER_FAULTS))
      if (brokers.apart !== undefined) scene.reach('flood after a leader change in an outage')
    }
    await scene.flood(topic, at, this.has('endHold'))
  }

  /** Sends before and after ordered keys may move. Some readers catch up first, and the others start or resume afterwards. */
  async #aroundMove(topics: readonly TopicOracle[], move: () => Promise<void>): Promise<void> {
    const { scene, prng } = this
    const consumersOf = (topic: TopicOracle): Consumer[] =>
      [...scene.consumers].filter((one) => one.topics.includes(topic))
    for (const topic of topics) {
      await this.#fill(topic)
      const late = this.#missing.find(({ topics }) => topics.includes(topic))
      if (late !== undefined && topic.isOrdered) await this.#createGroup(late)
      for (const consumer of consumersOf(topic))
        if (prng.chance(topic.of(consumer.name).state === 'absent' ? 0.5 : 0.85))
          await this.drain(consumer, topic)
      if (topic.isOrdered && topic.hasWaiting)
        scene.reach(`move while ${topic.kind} messages wait for a reader`)
    }
    await move()
    for (const topic of topics) {
      await this.#fill(topic)
      for (const consumer of consumersOf(topic)) if (prng.chance(0.75)) await this.drain(consumer, topic)
    }
  }

  async #fill(topic: TopicOracle): Promise<void> {
    const { scene } = this
    for (const at of scene.holdersOf(topic))
      if (at !== scene.draining || topic.isOrdered)
        await scene.clients.send(topic, at, topic.isOrdered ? 2 : 4)
  }
}
