/** Finds the topic of a send on the leader, and creates it where a RocketMQ broker would. */
import { NAME_CHARACTERS, TOPIC_NAME_LENGTH_MAX } from '../../base/limits.ts'
import { isSystemTopic } from '../../base/system-names.ts'
import { expectReply } from '../../broker/catalog/name-resolver.ts'
import { encodeCommand, isDeadLetterTopic, TOPIC_TYPE_MIXED } from '../../broker/machine/index.ts'
import type { TopicView } from '../../broker/machine/view.ts'
import { IllegalMessage } from '../message/illegal-message.ts'
import type { ProducerOptions } from './options.ts'
import type { SendHeader } from './send-header.ts'

const DEFAULT_TOPIC = 'TBW102'
/** As many as the route of the default topic has. */
const CREATED_QUEUES_MAX = 8
const TRACE_TOPIC = 'RMQ_SYS_TRACE_TOPIC'

export class TopicCreation {
  readonly #options: ProducerOptions
  readonly #pending = new Map<string, Promise<TopicView>>()

  constructor(options: ProducerOptions) {
    this.#options = options
  }

  /**
   * Synchronous for a known topic. Sends that arrive during a creation share its promise, so they keep their order.
   * Throws `IllegalMessage` or TOPIC_NOT_FOUND.
   */
  resolve(header: SendHeader, isConfined: boolean): TopicView | Promise<TopicView> {
    const { topic: name } = header
    const { machine, names } = this.#options.broker
    const found = this.#pending.get(name) ?? machine.topic(name)
    if (found !== undefined) return found
    requireSendable(name)
    const queueCount = this.#queuesToCreate(header, isConfined)
    if (queueCount === 0) return names.topic(name)
    const creation = this.#create(name, queueCount).finally(() => this.#pending.delete(name))
    this.#pending.set(name, creation)
    return creation
  }

  /** 0 if the topic may not be created. */
  #queuesToCreate({ topic, defaultTopic, defaultTopicQueueNums }: SendHeader, isConfined: boolean): number {
    const { broker, autoCreateTopics } = this.#options
    if ((broker.machine.brokerGroups.own?.state ?? 'active') !== 'active') return 0
    if (topic === TRACE_TOPIC) return 1
    if (!autoCreateTopics || isConfined || defaultTopic !== DEFAULT_TOPIC || isDeadLetterTopic(topic))
      return 0
    return Math.min(Math.max(1, defaultTopicQueueNums), CREATED_QUEUES_MAX)
  }

  async #create(name: string, queueCount: number): Promise<TopicView> {
    const { ledger, machine, names } = this.#options.broker
    const command = { type: 'createTopic', name, messageType: TOPIC_TYPE_MIXED, queueCount } as const
    const { reply } = await ledger.propose(encodeCommand(command))
    // Somebody else may have created it meanwhile, with other settings.
    if (machine.topic(name) === undefined) expectReply(reply, 'topic')
    return names.topic(name)
  }
}

function requireSendable(name: string): void {
  if (name.length > TOPIC_NAME_LENGTH_MAX || !NAME_CHARACTERS.test(name)) {
    throw new IllegalMessage(`a topic name has 1 to ${TOPIC_NAME_LENGTH_MAX} letters, digits, _, -, % or |`)
  }
  if (isSystemTopic(name) && name !== TRACE_TOPIC) {
    throw new IllegalMessage(`clients cannot send to the system topic ${name}`)
  }
}
