/** The applied entries of one cluster id, and the messages that they appended to the checked topics. */
import { assert } from '../../../../src/base/assert.ts'
import { isDeleted } from '../../../../src/base/gaps.ts'
import type { QueueNumber } from '../../../../src/broker/machine/commands.ts'
import type { BrokerMachine } from '../../../../src/broker/machine/index.ts'
import { keyOf, keysIn } from '../clients/messages.ts'
import { isChecked } from './topics.ts'

interface Appended {
  readonly topic: string
  readonly queue: QueueNumber
  readonly offset: number
  readonly position: number
}

interface Entry {
  readonly position: number
  readonly data: Buffer
  readonly appended: Appended[]
}

export interface StoredMessage {
  readonly topic: string
  readonly key: string
  readonly isExpired: boolean
}

export class History {
  readonly #entries = new Map<number, Entry>()
  #newest: BrokerMachine | undefined

  /** The history of a successor, which shares the entries up to `index`. */
  forkAt(index: number): History {
    const fork = new History()
    for (const [at, entry] of this.#entries) if (at <= index) fork.#entries.set(at, entry)
    fork.#newest = this.#newest
    return fork
  }

  /** Watches one process of a member, before it starts. */
  watch(machine: BrokerMachine): void {
    const apply = machine.apply.bind(machine)
    machine.apply = (meta, data) => {
      const known = this.#entries.get(meta.index)
      assert(known?.data.equals(data) !== false, 'the members of a cluster apply the same entries', {
        ...meta,
      })
      if (known !== undefined) return apply(meta, data)
      const appended: Appended[] = []
      const unwatch = machine.watchAppends((queue, offset, { position }) => {
        const topic = machine.topicById(machine.queue(queue)?.topicId ?? 0)
        if (topic?.queues.includes(queue) && isChecked(topic.name))
          appended.push({ topic: topic.name, queue, offset, position })
      })
      const replies = apply(meta, data)
      unwatch()
      this.#entries.set(meta.index, { position: meta.position, data: Buffer.from(data), appended })
      this.#newest = machine
      return replies
    }
  }

  /** The keys in the entries that `other` never committed. */
  keysUnknownTo(other: History): string[] {
    return [...this.#entries].flatMap(([index, { data }]) =>
      other.#entries.get(index)?.data.equals(data) === true ? [] : keysIn(data),
    )
  }

  /** Every copy that has entered a queue, unless its topic has been deleted. */
  get messages(): StoredMessage[] {
    const entries = [...this.#entries.values()].sort((one, other) => one.position - other.position)
    return entries
      .flatMap(({ appended }) => appended)
      .flatMap(({ topic, queue, offset, position }) => {
        const newest = this.#newest?.queue(queue)
        if (newest === undefined) return []
        const entry = entries.findLast((one) => one.position <= position)
        assert(entry !== undefined, 'a pointer leads to an entry', { position })
        const key = keyOf(entry.data.subarray(position - entry.position))
        return { topic, key, isExpired: isDeleted(newest, offset) }
      })
  }
}
