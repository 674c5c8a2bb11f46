/** Deletes all messages of a topic on the leader, and keeps the topic and the positions of its groups. */
import { presentCount } from '../../base/gaps.ts'
import type { BrokerContext } from '../context.ts'
import { type BulkLog, inBatches, proposeUntilFinished } from '../bulk-driver.ts'
import { HeldMessages } from '../catalog/held-messages.ts'
import { requireTopic } from '../catalog/name-resolver.ts'
import { allQueuesOf } from '../catalog/topic-queues.ts'
import { allReaders, owedByQueue } from '../groups/backlog.ts'
import type { Purge, Timer } from '../machine/commands.ts'
import { encodeCommand } from '../machine/index.ts'
import type { QueueView, TopicView } from '../machine/view.ts'
import { readBarrier } from '../replicated-log.ts'
import { pendingTimers } from '../timer/timer-mover.ts'
import { QUEUES_PER_COMMAND } from './floor/queue-trimmer.ts'

const TIMERS_PER_COMMAND = 512

/** What a purge deletes, and what it leaves. */
export interface PurgeCounts {
  /** In the queues of the topic, of its lite topics and of its retry topics. */
  readonly messages: number
  /** In flight or parked below the minimum of those queues. */
  readonly heldMessages: number
  /** Those of `messages` and `heldMessages` that a reader has not finished, or that wait for a first reader. */
  readonly unconsumedMessages: number
  readonly delayedMessages: number
  /** These stay, because their producers decide them. */
  readonly openTransactions: number
}

export interface TopicPurgeOptions extends Pick<BrokerContext, 'view' | 'log' | 'logger'> {
  /** Runs work while nothing moves messages. */
  readonly exclusively: <T>(work: () => Promise<T>) => Promise<T>
}

export class TopicPurge {
  readonly #options: TopicPurgeOptions
  #purgedMessages = 0

  constructor(options: TopicPurgeOptions) {
    this.#options = options
  }

  /** The queued and delayed messages of the purges that this member completed as leader. */
  get purgedMessages(): number {
    return this.#purgedMessages
  }

  /** What `run` would delete now. Throws TOPIC_NOT_FOUND. */
  async preview(name: string): Promise<PurgeCounts> {
    await readBarrier(this.#options.log)
    return this.#counts(requireTopic(this.#options.view, name))
  }

  /** Messages that arrive meanwhile may be deleted too. Throws TOPIC_NOT_FOUND, and as `propose` does. */
  async run(name: string): Promise<PurgeCounts> {
    const { log, logger, exclusively } = this.#options
    await readBarrier(log)
    return exclusively(async () => {
      const topic = requireTopic(this.#options.view, name)
      const counts = this.#counts(topic)
      await inBatches(log, async (batches) => {
        // Timers go first, because one that fires meanwhile enters a queue.
        if (counts.delayedMessages > 0) await this.#purgeTimers(topic, batches)
        await this.#purgeQueues(topic, batches)
      })
      this.#purgedMessages += counts.messages + counts.heldMessages + counts.delayedMessages
      logger.warn({ topic: name, ...counts }, 'topic purged')
      return counts
    })
  }

  async #purgeQueues(topic: TopicView, batches: BulkLog['log']): Promise<void> {
    const queues: Purge['queues'] = this.#queues(topic).map(({ queue, nextOffset }) => ({
      queue,
      minOffset: nextOffset,
    }))
    for (let at = 0; at < queues.length; at += QUEUES_PER_COMMAND) {
      await proposeUntilFinished(batches, {
        type: 'purge',
        queues: queues.slice(at, at + QUEUES_PER_COMMAND),
      })
    }
  }

  async #purgeTimers({ id }: TopicView, batches: BulkLog['log']): Promise<void> {
    const { view, log } = this.#options
    const timers: Timer[] = []
    const propose = (): Promise<unknown> =>
      batches.propose(encodeCommand({ type: 'purgeTimers', timers: timers.splice(0) }))
    for await (const timer of pendingTimers(view, log, ({ topicId }) => topicId === id)) {
      if (timers.push(timer) === TIMERS_PER_COMMAND) await propose()
    }
    if (timers.length > 0) await propose()
  }

  #withRetryTopics(topic: TopicView): TopicView[] {
    const { view } = this.#options
    return [topic, ...[...view.groups()].flatMap(({ id }) => view.retryTopic(id, topic.id) ?? [])]
  }

  #queues(topic: TopicView): QueueView[] {
    const { view } = this.#options
    return this.#withRetryTopics(topic)
      .flatMap((one) => [...allQueuesOf(view, one)])
      .flatMap((queue) => view.queue(queue) ?? [])
  }

  #counts(topic: TopicView): PurgeCounts {
    const { view } = this.#options
    const all = this.#withRetryTopics(topic).map(allReaders(view))
    const owed = all.flatMap((readers) => owedByQueue(view, readers))
    const queues = this.#queues(topic)
    return {
      messages: queues.reduce((sum, queue) => sum + presentCount(queue), 0),
      heldMessages: new HeldMessages(view).countIn(queues.map(({ queue }) => queue)),
      unconsumedMessages: owed.reduce((sum, one) => sum + one.countWithHeld(one.unreceived), 0),
      delayedMessages: view.timersByTopic.get(topic.id) ?? 0,
      openTransactions: view.transactionsByTopic.get(topic.id) ?? 0,
    }
  }
}
