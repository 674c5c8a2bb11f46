/** The applied entries of one cluster id, and the messages that they appended to the checked topic. */
import { assert } from '../../../../src/base/assert.ts'
import type { QueueNumber } from '../../../../src/broker/machine/commands.ts'
import type { BrokerMachine } from '../../../../src/broker/machine/index.ts'
import { keyOf, keysIn } from '../messages.ts'

export const TOPIC = 'sites'

interface Entry {
  readonly position: number
  readonly data: Buffer
  readonly appended: { queue: QueueNumber; offset: number; position: number }[]
}

export class History {
  readonly #entries = new Map<number, Entry>()
  #newest: BrokerMachine | undefined

  /** The history of a successor, which shares the entries up to `index`. */
  forkAt(index: number): History {
    const fork = new History()
    for (const [at, entry] of this.#entries) if (at <= index) fork.#entries.set(at, entry)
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
      const appended: Entry['appended'] = []
      const unwatch = machine.watchAppends((queue, offset, { position }) => {
        if (machine.topic(TOPIC)?.queues.includes(queue)) appended.push({ queue, offset, position })
      })
      const replies = apply(meta, data)
      unwatch()
      this.#entries.set(meta.index, { position: meta.position, data: Buffer.from(data), appended })
      this.#newest = machine
      return replies
    }
  }

  /** The keys in the entries up to `last` that `other` never committed. */
  keysUnknownTo(other: History, last: number): string[] {
    return [...this.#entries].flatMap(([index, { data }]) =>
      index <= last && other.#entries.get(index)?.data.equals(data) !== true ? keysIn(data) : [],
    )
  }

  /** Every copy that has entered a queue. */
  get messages(): { readonly key: string; readonly isExpired: boolean }[] {
    const entries = [...this.#entries.values()].sort((one, other) => one.position - other.position)
    return entries
      .flatMap(({ appended }) => appended)
      .map(({ queue, offset, position }) => {
        const entry = entries.findLast((one) => one.position <= position)
        assert(entry !== undefined, 'a pointer leads to an entry', { position })
        const isExpired = offset < (this.#newest?.queue(queue)?.minOffset ?? 0)
        return { key: keyOf(entry.data.subarray(position - entry.position)), isExpired }
      })
  }
}
