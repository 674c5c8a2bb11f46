/** Draws what clients, the operator and faults do. Each step has its own random numbers, so `--without` changes the others little. */
import type { Prng } from '../../../../src/base/prng.ts'
import type { Group } from '../member/broker-group.ts'
import { nameOf } from './brokers.ts'
import type { GroupSettings } from './clients/commands.ts'
import type { Consumer } from './clients/protocols.ts'
import { isOrdered } from './clients/senders.ts'
import { flood } from './floods.ts'
import type { Scene, Topic } from './scene.ts'

const STEPS_IN_EPISODE = 4
const COMPARISONS_MAX = 4
const FILTERS = ['*', 'even', 'odd'] as const
const STARTS = ['default', 'earliest', 'latest'] as const

type Step = readonly [weight: number, isPossible: boolean, run: () => Promise<unknown>]

export class Steps {
  readonly scene: Scene
  readonly #prng: Prng
  /** The consumer groups that can exist. Whatever their settings leave open is drawn at each creation. */
  readonly #planned: readonly GroupSettings[]

  constructor(scene: Scene, planned: readonly GroupSettings[], prng: Prng) {
    this.scene = scene
    this.#planned = planned
    this.#prng = prng
  }

  /** The steps prefer `topic`. They stop if the broker groups disagree, so that no later command hides that from the final question. */
  async run(count: number, topic?: Topic): Promise<void> {
    for (let done = 0; done < count && this.scene.checker.isAgreed; done++)
      await new Steps(this.scene, this.#planned, this.#prng.split()).#runOne(topic)
  }

  async settle(): Promise<void> {
    for (let count = 0; count < COMPARISONS_MAX; count++) if (await this.scene.compare()) return
  }

  /** One broker group, or sometimes more. */
  someGroups(): Group[] {
    const { all } = this.scene.brokers
    const first = this.#prng.pick(all)
    return all.filter((group) => group === first || this.#prng.chance(0.35))
  }

  drain(consumer: Consumer, topic: Topic): Promise<void> {
    const holders = this.scene.holdersOf(topic)
    const first = this.#prng.below(Math.max(holders.length, 1))
    return this.scene.consumers.drain(consumer, topic, [...holders.slice(first), ...holders.slice(0, first)])
  }

  /** The deletion of an earlier consumer group of that name spreads first. */
  async createGroup(settings: GroupSettings): Promise<Consumer> {
    if (settings.topics.some(({ model }) => model.of(settings.name).lagging.size > 0)) await this.settle()
    return this.scene.commands.createGroup(this.complete(settings))
  }

  /** Draws what the settings leave open. */
  complete(settings: GroupSettings): GroupSettings {
    const [scene, prng] = [this.scene, this.#prng]
    const protocol = prng.pick(['receive', 'classic', 'classic', 'pop', 'pull'] as const)
    const [start, filter] = [prng.pick(STARTS), prng.pick(FILTERS)]
    return {
      protocol: protocol !== 'receive' && scene.has(protocol) ? protocol : 'receive',
      filter: scene.has('filters') ? filter : '*',
      start,
      ...settings,
    }
  }

  async #runOne(preferred: Topic | undefined): Promise<void> {
    const [scene, prng] = [this.scene, this.#prng]
    const topic = preferred !== undefined && prng.chance(0.7) ? preferred : prng.pick([...scene.topics])
    const [holders, consumers] = [scene.holdersOf(topic), scene.consumers.of(topic)]
    if (holders.length === 0) return
    const at = prng.pick(holders)
    const steps = [
      ...this.#topicSteps(topic, at),
      ...this.#faultSteps(topic),
      ...(consumers.length > 0 ? this.#readerSteps(prng.pick(consumers), topic, at) : []),
      ...(consumers.length > 0 ? this.#subscriptionSteps(prng.pick(consumers), topic, at) : []),
    ].filter(([, isPossible]) => isPossible)
    const [, , run] = prng.pick(steps.flatMap((step) => Array.from({ length: step[0] }, () => step)))
    const race = async (): Promise<void> => {
      await scene.cluster.sleep(prng.below(10))
      for (const { retention } of scene.brokers.all.flatMap(({ brokers }) => brokers)) retention.poke()
    }
    // A retention round starts during some steps.
    await Promise.all([prng.chance(0.2) && race(), run()])
  }

  #readerSteps(consumer: Consumer, topic: Topic, at: Group): Step[] {
    const [scene, prng] = [this.scene, this.#prng]
    const { brokers, commands, consumers } = scene
    const subscription = topic.model.of(consumer.name)
    const { state, filters, lagging } = subscription
    const isSteady = state === 'present' && brokers.apart === undefined && lagging.size === 0
    const filter = prng.pick(FILTERS.filter((one) => one !== filters[0]))
    const hasFilter = !topic.model.isLite && consumer.protocol !== 'ownOffsets'
    const overlap = async (): Promise<void> => {
      for (const _ of [1, 2]) {
        await scene.senders.fill(topic)
        if (scene.has('leaderChanges') && prng.chance(0.3)) await brokers.changeLeader(at, prng)
        if (prng.chance(0.3)) await brokers.retain()
        for (const one of scene.holdersOf(topic))
          await consumers.poll(consumer, topic, one, { instance: prng.below(2) })
      }
    }
    // The offset fence of a recreated topic would refuse a seek.
    const maySeek = ['pull', 'classic'].includes(consumer.protocol) && topic.isRecreated !== true
    const skipBacklog = (): Promise<void> =>
      maySeek ? consumers.seekToEnd(consumer, topic, at) : commands.reset(consumer, topic, at, 'latest')
    return [
      [8, true, () => consumers.poll(consumer, topic, at, { messagesMax: prng.below(5, 1) })],
      [2, scene.has('holds'), () => this.#hold(consumer, topic, at)],
      [5, state === 'present', () => this.drain(consumer, topic)],
      [2, subscription.isCurrentIn(nameOf(at)) && scene.has('skips'), skipBacklog],
      [2, hasFilter && scene.has('filterChanges'), async () => consumers.setFilters(consumer, topic, filter)],
      [
        5,
        isSteady && hasFilter && scene.has('releases'),
        () => consumers.release(consumer, topic, filter, overlap),
      ],
    ]
  }

  #subscriptionSteps(consumer: Consumer, topic: Topic, at: Group): Step[] {
    const [scene, prng] = [this.scene, this.#prng]
    const { brokers, commands, consumers, senders } = scene
    const { model } = topic
    const subscription = model.of(consumer.name)
    const { state, lagging } = subscription
    const isWhole = brokers.apart === undefined
    const isSteady = state === 'present' && isWhole && lagging.size === 0
    const mayDeclare = scene.has('declarations') && consumer.protocol !== 'ownOffsets'
    const mayUnsubscribe = state === 'present' && scene.has('deletedSubscriptions')
    const mayRestore =
      isSteady && brokers.draining === undefined && scene.has('restore') && model.holders.length > 1
    const replace = async (): Promise<void> => {
      await senders.fill(topic)
      await commands.passSecondOfSends(topic)
      await commands.unsubscribe(consumer, topic, at)
      if (subscription.state === 'absent') await commands.declare(consumer, topic, at, 'latest')
      await senders.fill(topic)
      await this.drain(consumer, topic)
    }
    const replaceBeforeRestore = async (): Promise<void> => {
      await commands.unsubscribe(consumer, topic, at)
      await commands.declare(consumer, topic, at, 'earliest')
      await commands.backUp(prng.pick(scene.holdersOf(topic)))
      await replace()
      await this.settle()
      await commands.restore()
      if (prng.chance(0.7)) await this.settle()
      await this.drain(consumer, topic)
    }
    const keepNothing = async (): Promise<void> => {
      await commands.keepNothing(consumer, topic)
      const other = consumers.of(topic).find((one) => one !== consumer)
      if (other !== undefined) await consumers.poll(other, topic, at)
      await this.run(1, topic)
      if (this.#mayFlood(topic, at)) await this.#flood(topic, at)
    }
    const abandon = async (): Promise<void> => {
      for (const other of consumers.readersOf(topic))
        if (other !== consumer) await commands.unsubscribe(other, topic, at)
      await senders.fill(topic)
      // The second poll parks the messages behind those of the first.
      for (const _ of [1, 2, 3]) await this.#hold(consumer, topic, at)
      await commands.unsubscribe(consumer, topic, at)
      await scene.expire()
    }
    if (model.isLite) return []
    return [
      [
        5,
        mayDeclare && state === 'absent',
        () => commands.declare(consumer, topic, at, prng.pick([...STARTS, 'time'])),
      ],
      [isWhole ? 2 : 8, mayUnsubscribe, () => commands.unsubscribe(consumer, topic, at)],
      [isWhole ? 2 : 8, mayUnsubscribe && mayDeclare, replace],
      [3, mayUnsubscribe && mayDeclare && mayRestore, replaceBeforeRestore],
      [2, mayUnsubscribe && isWhole && model.keeps && scene.has('holds'), abandon],
      [1, scene.has('deletedGroups'), () => commands.deleteGroup(consumer, at)],
      [4, isSteady && model.keeps && scene.has('keepNothing'), keepNothing],
    ]
  }

  #topicSteps(topic: Topic, at: Group): Step[] {
    const [scene, prng] = [this.scene, this.#prng]
    const { brokers, commands, consumers, senders } = scene
    const { model, placement } = topic
    const isWhole = brokers.apart === undefined
    const isCalm = isWhole && brokers.draining === undefined
    const others = brokers.all.filter(
      (one) => !(isOrdered(topic) ? placement : model.holders).includes(nameOf(one)),
    )
    const missing = this.#missingOf(topic)
    const extend = (): Promise<void> =>
      this.#aroundMove([topic], () => commands.extend(topic, prng.pick(others)))
    const recreate = async (): Promise<void> => {
      const groups = scene.has('extensions') ? this.someGroups() : brokers.all
      await commands.recreateTopic(topic, groups, async () => prng.chance(0.5) && brokers.retain())
      const reader = prng.pick([undefined, ...consumers.readersOf(topic)])
      await senders.fill(topic)
      if (reader !== undefined) await this.drain(reader, topic)
      await this.run(2, topic)
      await scene.expire()
    }
    const peek = async (): Promise<void> => {
      const request = { topic: topic.name, messagesMax: 32, withBody: true, brokerGroups: [nameOf(at)] }
      await at.rpc('Query', 'BrowseMessages', request)
      await scene.browse(topic, at)
    }
    const runJob = async (): Promise<void> => {
      const holders = scene.holdersOf(topic)
      await consumers.runJob(topic, holders, prng.chance(0.8) ? [prng.pick(holders)] : [])
      await this.settle()
    }
    return [
      [8, true, () => senders.fill(topic)],
      [isWhole ? 1 : 3, model.keeps || scene.has('ordinaryTopic'), () => this.#serve(topic)],
      [1, true, () => brokers.retain()],
      [2, true, () => scene.expire()],
      [2, isWhole && brokers.all.length > 1, () => this.settle()],
      [2, scene.has('peeks'), peek],
      [5, isWhole && missing !== undefined, async () => missing && this.createGroup(missing)],
      [isOrdered(topic) ? 10 : 2, isCalm && others.length > 0 && scene.has('extensions'), extend],
      [2, isCalm && (model.keeps || scene.has('ordinaryTopic')) && scene.has('topicRecreation'), recreate],
      [isWhole ? 3 : 8, this.#mayFlood(topic, at), () => this.#flood(topic, at)],
      [4, isWhole && !model.keeps && !model.isLite && scene.has('shortLivedGroups'), runJob],
    ]
  }

  #faultSteps(topic: Topic): Step[] {
    const [scene, prng] = [this.scene, this.#prng]
    const { brokers, commands } = scene
    const group = prng.pick(brokers.running)
    const mayPart = brokers.apart === undefined && brokers.all.length > 1
    const isCalm = mayPart && brokers.draining === undefined
    const missing = topic.model.isLite ? undefined : this.#missingOf(topic)
    const apart = async (
      fault: 'outage' | 'partition',
      work = () => this.run(STEPS_IN_EPISODE, topic),
    ): Promise<void> => {
      if (prng.chance(0.7)) await this.settle()
      await brokers[fault](group, work)
      if (prng.chance(0.4)) await this.settle()
    }
    // A consumer group first reads on one side, while the other goes on without knowing it.
    const subscribeApart = async (): Promise<void> => {
      const late = scene.consumers.of(topic).find(({ name }) => topic.model.of(name).state === 'absent')
      const holders = scene.holdersOf(topic)
      if (late !== undefined && holders.length > 0)
        await scene.consumers.poll(late, topic, prng.pick(holders))
      await this.run(2, topic)
      await this.#serve(topic)
    }
    // A consumer group is declared on one side of a partition, and first reads on both.
    const declareApart = async (settings: GroupSettings): Promise<void> => {
      await scene.senders.fill(topic)
      const late = await this.createGroup({ start: 'latest', ...settings })
      await apart('partition', async () => {
        await commands.declare(
          late,
          topic,
          prng.pick(scene.holdersOf(topic)),
          prng.pick(['earliest', 'time']),
        )
        await this.drain(late, topic)
        await this.run(2, topic)
      })
    }
    const backUp = async (): Promise<void> => {
      await commands.backUp(group)
      await this.run(STEPS_IN_EPISODE, topic)
    }
    const restore = async (): Promise<void> => {
      if (prng.chance(0.8)) await this.settle()
      await commands.restore()
      if (prng.chance(0.5)) await brokers.retain()
    }
    const drainGroup = async (): Promise<void> => {
      // A drain needs another broker group for each topic.
      for (const one of [...scene.topics].filter(({ model }) => model.holders.join() === nameOf(group)))
        await commands.extend(one, prng.pick(brokers.all.filter((other) => other !== group)))
      await this.#aroundMove([...scene.topics].filter(isOrdered), () =>
        commands.drainGroup(group, () => this.run(2, topic)),
      )
    }
    const mayDeclareApart = mayPart && scene.has('partition') && scene.has('declarations')
    return [
      [3, scene.has('leaderChanges'), () => brokers.changeLeader(group, prng)],
      [3, mayPart && scene.has('outage'), () => apart('outage')],
      [
        2,
        mayPart && scene.has('partition'),
        () => apart('partition', prng.chance(0.5) ? subscribeApart : undefined),
      ],
      [2, mayDeclareApart && missing !== undefined, async () => missing && declareApart(missing)],
      [3, isCalm && commands.backup === undefined && scene.has('restore'), backUp],
      [4, isCalm && commands.backup !== undefined, restore],
      [2, isCalm && scene.has('drains'), drainGroup],
    ]
  }

  /** A consumer group of the topic that is deleted, or not yet created. */
  #missingOf(topic: Topic): GroupSettings | undefined {
    const existing = this.scene.consumers.of(topic).map(({ name }) => name)
    return this.#planned.find(({ name, topics }) => topics.includes(topic) && !existing.includes(name))
  }

  #hold(consumer: Consumer, topic: Topic, at: Group): Promise<number> {
    return this.scene.consumers.poll(consumer, topic, at, {
      messagesMax: isOrdered(topic) ? 1 : 2,
      handling: 'held',
    })
  }

  /** Ordinary traffic ages. Afterwards, only the readers that have never reached a broker group are owed anything there. */
  async #serve(topic: Topic): Promise<void> {
    const { consumers, senders } = this.scene
    await senders.fill(topic)
    for (const reader of consumers.readersOf(topic)) {
      const { reached } = topic.model.of(reader.name)
      await consumers.drain(
        reader,
        topic,
        this.scene.holdersOf(topic).filter((at) => reached.has(nameOf(at))),
      )
    }
    await this.scene.expire()
  }

  /** The subscriptions must be known, so that all their consumers can keep up. */
  #mayFlood(topic: Topic, at: Group): boolean {
    const { scene } = this
    const subscriptions = [...topic.model.subscriptions.values()]
    return (
      scene.has('floods') &&
      topic.model.keeps &&
      !isOrdered(topic) &&
      scene.holdersOf(topic).includes(at) &&
      at !== scene.brokers.draining &&
      scene.brokers.apart?.isDown !== false &&
      subscriptions.every(({ state, lagging }) => state !== 'unknown' && lagging.size === 0) &&
      subscriptions.some(({ state, keeps }) => state === 'present' && keeps)
    )
  }

  async #flood(topic: Topic, at: Group): Promise<void> {
    const [scene, prng] = [this.scene, this.#prng]
    const { brokers, commands } = scene
    const [holder] = brokers.missedFrom(at)
    if (scene.has('leaderChanges') && prng.chance(0.6)) {
      await brokers.changeLeader(at, prng)
      if (holder !== undefined) scene.reach('flood after a leader change in an outage')
    }
    if (holder !== undefined && scene.has('endHold') && prng.chance(0.6)) {
      await scene.rest()
      await brokers.retain()
      // The end of a hold applies to the subscriptions that the model knows.
      if (await brokers.namesHold(at, holder)) await commands.endHold(at, holder)
      if (!this.#mayFlood(topic, at)) return
      scene.reach('flood after the end of a hold')
    }
    await flood(scene, topic, at)
  }

  /** Sends before and after ordered keys may move. Some readers catch up first, and the others start or resume afterwards. */
  async #aroundMove(topics: readonly Topic[], move: () => Promise<void>): Promise<void> {
    const [scene, prng] = [this.scene, this.#prng]
    for (const topic of topics) {
      await scene.senders.fill(topic)
      const late = this.#missingOf(topic)
      if (late !== undefined && isOrdered(topic)) await this.createGroup(late)
      for (const consumer of scene.consumers.of(topic))
        if (prng.chance(topic.model.of(consumer.name).state === 'absent' ? 0.5 : 0.85))
          await this.drain(consumer, topic)
      if (isOrdered(topic) && topic.model.waiting.length > 0)
        scene.reach(`move while ${topic.name} messages wait for a reader`)
    }
    await move()
    for (const topic of topics) {
      await scene.senders.fill(topic)
      for (const consumer of scene.consumers.of(topic))
        if (prng.chance(0.75)) await this.drain(consumer, topic)
    }
  }
}
