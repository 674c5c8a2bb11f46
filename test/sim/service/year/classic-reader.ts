/** A classic consumer that pulls each queue from its stored offset, and commits. */
import { Aborter } from '../../../../src/base/signal.ts'
import { parseFilter } from '../../../../src/broker/filter/parse-filter.ts'
import { classicMember } from '../clients/classic-session.ts'
import { keyOf } from '../clients/messages.ts'
import type { Group } from './group.ts'
import type { Account } from './oracle.ts'
import type { Reader } from './reader.ts'

const ALL = parseFilter('tag', '*')

interface Queue {
  readonly topic: string
  readonly queueId: number
}

export class ClassicReader implements Reader {
  readonly account: Account
  readonly #group: Group
  readonly #queues: readonly Queue[]

  constructor(group: Group, account: Account) {
    const { name: topic, queueCount: length } = account.topic
    this.#group = group
    this.account = account
    this.#queues = Array.from({ length }, (_, queueId) => ({ topic, queueId }))
  }

  /** Stores the first offsets, from which on the group counts as a reader. */
  async start(from: 'beginning' | 'end'): Promise<void> {
    const { name, topic } = this.account
    const subscription = { topic: topic.name, expressionType: 'TAG', expression: '*', version: 1 }
    await this.#group.call('the first heartbeat', async ({ broker }) => {
      await broker.classic.register(name, classicMember(name, false), [subscription])
      for (const queue of this.#queues)
        await this.#commit(queue, await broker.queueReads.queryOffset(queue, from))
      await broker.classic.unregister(name, name)
    })
  }

  async consume(count: number): Promise<number> {
    const counts = await Promise.all(this.#queues.map((queue) => this.#consumeIn(queue, count)))
    return counts.reduce((sum, one) => sum + one, 0)
  }

  /** The broker does not know what a classic consumer holds. */
  async hold(): Promise<void> {}

  async letGo(): Promise<void> {}

  async #consumeIn(queue: Queue, messagesMax: number): Promise<number> {
    const { name: group } = this.account
    const stored = await this.#group.call('offset', async ({ broker }) =>
      broker.classic.getOffset(group, queue),
    )
    for (let offset = stored ?? 0; ;) {
      const request = { ...queue, group, offset, messagesMax, filter: ALL }
      const { messages, nextOffset } = await this.#group.call('pull', ({ broker, clock }) =>
        broker.classic.pull({ ...request, pollUntilMono: clock.mono(), signal: new Aborter() }),
      )
      if (nextOffset === offset) return 0
      await this.#commit(queue, nextOffset)
      for (const message of messages) this.account.acknowledged(keyOf(message.stored))
      if (messages.length > 0) return messages.length
      offset = nextOffset
    }
  }

  #commit(queue: Queue, offset: number): Promise<void> {
    const request = {
      ...queue,
      group: this.account.name,
      offset,
      requestKey: this.#group.cluster.newRequestKey(),
    }
    return this.#group.call('commit', ({ broker }) => broker.classic.commitOffset(request))
  }
}
