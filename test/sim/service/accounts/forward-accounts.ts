/** Checks that a forward copies each message of its source once and in order, or counts it as missed. */
import { assert } from '../../../../src/base/assert.ts'
import type { Forward } from '../../../../src/broker/machine/forward/forward-commands.ts'
import type { QueueAccount, Step } from './step.ts'

type Queues = ReadonlyMap<number, QueueAccount>

interface ForwardAccount {
  readonly from: number
  readonly to: number
  /** The next offset to copy, by queue. A queue that is added later starts at 0. */
  readonly offsets: Map<number, number>
  missed: number
}

export class ForwardAccounts {
  readonly #forwards = new Map<string, ForwardAccount>()

  follow(step: Step, queues: Queues): void {
    const { machine, command } = step
    if (command.type === 'stopForward') this.#forwards.delete(nameOf(command))
    if (command.type === 'forward') this.#copied(step, command, queues)
    if (command.type === 'startForward' && !this.#forwards.has(nameOf(command))) {
      const { from, to, start } = command
      const sources = [...queues.values()].filter(({ topicId }) => topicId === from)
      const offsets = new Map(
        sources.map((one) => [one.queue, start === 'earliest' ? one.minOffset : one.nextOffset]),
      )
      this.#forwards.set(nameOf(command), { from, to, offsets, missed: 0 })
    }
    for (const forward of this.#forwards.values())
      for (const queue of queues.values()) if (queue.topicId === forward.from) countAtGaps(forward, queue)
    for (const [name, { from, to, missed }] of this.#forwards) {
      const counted = [...machine.forwards()].find((one) => one.from === from && one.to === to)?.missed
      if (machine.topicById(from) === undefined || machine.topicById(to) === undefined)
        this.#forwards.delete(name)
      else assert(counted === missed, 'a forward lasts, and counts what it misses', { name, counted, missed })
    }
  }

  #copied({ machine, appended }: Step, command: Forward, queues: Queues): void {
    const forward = this.#forwards.get(nameOf(command))
    assert(forward !== undefined, 'a forward that copies was started')
    const keys = appended.filter(({ queue }) => queue.topicId === command.to).map(({ key }) => key)
    const unmatched = [...keys]
    const removed: string[] = []
    const counted: string[] = []
    for (const { queue, end } of command.parts) {
      const { topic, copies, cut, minOffset = 0 } = queues.get(queue) ?? {}
      for (let offset = forward.offsets.get(queue) ?? 0, from = 0; offset < end; offset++) {
        const { key = '', position = 0 } = copies?.get(offset) ?? {}
        if (cut?.has(offset) === true) {
          counted.push(key)
          continue
        }
        if (offset < minOffset || position < machine.floor) {
          removed.push(key)
          continue
        }
        // Several queues can hold copies of one message, so the order and the count are checked separately.
        from = keys.indexOf(key, from) + 1
        const isCopied = from > 0 && take(unmatched, key)
        assert(isCopied, 'a forward copies every retained message in order', { topic, key, keys })
      }
      forward.offsets.set(queue, end)
    }
    for (const key of removed) if (!take(unmatched, key)) forward.missed++
    for (const key of counted) take(unmatched, key)
    assert(unmatched.length === 0, 'a forward copies a message once', { unmatched })
  }
}

/** In a queue with gaps, a forward misses messages when they are deleted, and not only when it passes them. */
function countAtGaps(forward: ForwardAccount, queue: QueueAccount): void {
  let next = forward.offsets.get(queue.queue) ?? 0
  forward.missed += queue.justCut.filter((offset) => offset >= next).length
  if (!queue.isTrimmedWithGaps) return
  for (; next < queue.minOffset; next++) if (!queue.cut.has(next)) forward.missed++
  forward.offsets.set(queue.queue, next)
}

function take(keys: string[], key: string): boolean {
  return keys.includes(key) && keys.splice(keys.indexOf(key), 1).length > 0
}

function nameOf({ from, to }: Pick<Forward, 'from' | 'to'>): string {
  return `${from} to ${to}`
}
