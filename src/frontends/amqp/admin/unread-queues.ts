/** Finds the topics that are used as JMS queues, but were not created as destinations and never had a consumer. */
import { visitRows } from '../../../admin/visit-rows.ts'
import { addressOfTopic } from '../../../base/amqp/names.ts'
import { BrokerError } from '../../../base/errors.ts'
import { presentCount } from '../../../base/gaps.ts'
import { ADMINISTRATION, ITEM_UNITS } from '../../../base/scheduler.ts'
import { DEAD_LETTER_PREFIX, isRetryTopic } from '../../../broker/api/catalog.ts'
import { topicsReadBy } from '../../../broker/api/delivery.ts'
import type { Broker } from '../../../broker/api/lifecycle.ts'
import { amqpPartOf } from '../../../broker/api/messages.ts'
import type { QueueView, TopicView } from '../../../broker/api/state.ts'
import type { AmqpQueue } from '../../../rpc/generated/amqp-types.ts'

/** The annotation of a send to a JMS topic, as encoded: its key, then the `byte` 1 (AMQP JMS mapping). */
const TO_JMS_TOPIC = 'x-opt-jms-dest\x51\x01'

/** A topic is such a queue if nothing reads it, and an AMQP client sent its oldest message, but not to a JMS topic. */
export class UnreadQueues {
  readonly #broker: Broker
  /** Saves reading the oldest message of a topic again. */
  readonly #verdicts = new WeakMap<TopicView, { readonly offset: number; readonly isQueue: boolean }>()

  constructor(broker: Broker) {
    this.#broker = broker
  }

  async list(): Promise<AmqpQueue[]> {
    const { machine, scheduler } = this.#broker
    const unread = new Set([...machine.topics()].filter(({ destination }) => destination === 0))
    await visitRows(scheduler, [...machine.groups()], (group) => {
      for (const topic of topicsReadBy(machine, group)) unread.delete(topic)
    })
    const found: AmqpQueue[] = []
    for (const topic of unread) {
      const { id, name } = topic
      scheduler.charge(topic.queues.length * ITEM_UNITS)
      if (scheduler.mustWait(ADMINISTRATION)) await scheduler.wait(ADMINISTRATION)
      if (machine.amqp.byFeed.has(-id) || name.startsWith(DEAD_LETTER_PREFIX) || isRetryTopic(name)) continue
      const queues = topic.queues.flatMap((queue) => machine.queue(queue) ?? [])
      const first = queues.find(({ minOffset, nextOffset }) => minOffset < nextOffset)
      if (first === undefined || !(await this.#isQueue(topic, first))) continue
      const backlog = queues.reduce((sum, queue) => sum + presentCount(queue), 0)
      found.push({
        address: addressOfTopic(name),
        topic: name,
        group: '',
        consumers: 0,
        backlog,
        inFlight: 0,
      })
    }
    return found
  }

  async #isQueue(topic: TopicView, { queue, minOffset }: QueueView): Promise<boolean> {
    const known = this.#verdicts.get(topic)
    if (known?.offset === minOffset) return known.isQueue
    try {
      const stored = await this.#broker.reader.read(queue, minOffset)
      const head = stored && amqpPartOf(stored)?.head
      const isQueue = head !== undefined && !Buffer.from(head).includes(TO_JMS_TOPIC)
      this.#verdicts.set(topic, { offset: minOffset, isQueue })
      return isQueue
    } catch (error) {
      // A message that was just deleted or is damaged must not fail the whole list.
      if (error instanceof BrokerError) return known?.isQueue ?? false
      throw error
    }
  }
}
