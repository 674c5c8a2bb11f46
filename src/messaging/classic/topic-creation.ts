/** Finds the topic of a send on the leader, and creates it where a RocketMQ broker would. */
import type { GroupClients } from '../../cluster/fan-out/group-client.ts'
import { createTopic } from '../../cluster/fan-out/topic-creation.ts'
import { findTopic } from '../../cluster/fan-out/topics.ts'
import { BrokerError } from '../../base/errors.ts'
import { checkNewTopic } from '../../base/text/request-rules.ts'
import {
  autoQueueCount,
  autoTopicRefusal,
  expectReply,
  isDraining,
  TOPIC_TYPE_MIXED,
} from '../../broker/api/catalog.ts'
import { encodeCommand, type TopicView } from '../../broker/api/state.ts'
import type { Broker } from '../../broker/api/lifecycle.ts'

export interface TopicCreationOptions {
  readonly broker: Pick<Broker, 'machine' | 'log' | 'names'>
  readonly autoCreatesTopics: () => boolean
  /** The member's own clients of all broker groups; `undefined` outside a joined cluster. */
  readonly groupClients: () => GroupClients | undefined
}

export interface WantedTopic {
  readonly topic: string
  /** The number of queues that the producer asks for if the topic is new; `undefined` if it asks for no creation. */
  readonly newQueueCount: number | undefined
}

export class TopicCreation {
  readonly #options: TopicCreationOptions
  readonly #pending = new Map<string, Promise<TopicView>>()

  constructor(options: TopicCreationOptions) {
    this.#options = options
  }

  /**
   * Synchronous for a known topic. Sends that arrive during a creation share its promise, so they keep their order.
   * Throws ILLEGAL_TOPIC or TOPIC_NOT_FOUND.
   */
  resolve({ topic: name, newQueueCount }: WantedTopic, isConfined: boolean): TopicView | Promise<TopicView> {
    const { machine, names } = this.#options.broker
    const found = this.#pending.get(name) ?? machine.topic(name)
    if (found !== undefined) return found
    checkNewTopic(name)
    const isEnabled = this.#options.autoCreatesTopics() && newQueueCount !== undefined
    const refusal = autoTopicRefusal({ name, isEnabled, isConfined, isDraining: isDraining(machine) })
    if (refusal !== undefined) {
      if (!isEnabled && this.#options.autoCreatesTopics())
        refusal.message = `only a producer with the default createTopicKey creates topics: ${refusal.message}`
      return names.confirm().then(() => machine.topic(name) ?? Promise.reject(refusal))
    }
    const queueCount = autoQueueCount(name, newQueueCount ?? 0)
    const creation = this.#create(name, queueCount).finally(() => this.#pending.delete(name))
    this.#pending.set(name, creation)
    return creation
  }

  async #create(name: string, queueCount: number): Promise<TopicView> {
    const { log, machine, names } = this.#options.broker
    const cluster = this.#options.groupClients()
    if (cluster !== undefined) return this.#createInCluster(cluster, name, queueCount)
    const command = { type: 'createTopic', name, messageType: TOPIC_TYPE_MIXED, queueCount } as const
    const { reply } = await log.propose(encodeCommand(command))
    // Another request may have created the topic meanwhile, with other settings.
    if (machine.topic(name) === undefined) expectReply(reply, 'topic')
    return names.topic(name)
  }

  /**
   * A MIXED topic has a placement, which all its holders must agree on. A new topic is therefore created in every active
   * group, so that concurrent creations choose the same one. An existing topic is added here with the placement it has.
   */
  async #createInCluster(cluster: GroupClients, name: string, queueCount: number): Promise<TopicView> {
    const { machine, names } = this.#options.broker
    try {
      const { parts } = await findTopic(cluster, name)
      const brokerGroups = parts.length === 0 ? [] : [cluster.ownGroup]
      const settings = { messageType: TOPIC_TYPE_MIXED, queueCount, liteExpirationMs: 0 }
      await createTopic(cluster, { name, ...settings, brokerGroups })
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      if (machine.topic(name) === undefined) {
        const message = `topic "${name}" cannot be created automatically: ${error.message}`
        throw new BrokerError('TOPIC_NOT_FOUND', message, { cause: error })
      }
    }
    return names.topic(name)
  }
}
