/**
 * The part of a simulated client that sends priority messages and exercises the less common group operations: storing
 * offsets, renewing claims, resetting offsets and redriving dead letters.
 */
import { millis, queueOffset, type Millis } from '../../../../src/base/brand.ts'
import { Writer } from '../../../../src/base/bytes.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import {
  type BrokerMachine,
  MESSAGE_TYPE_PRIORITY,
  plainPolicy,
} from '../../../../src/broker/machine/index.ts'
import type { Command, Receipt, Reply } from '../../../../src/broker/machine/commands.ts'
import { DEAD_LETTER_PREFIX } from '../../../../src/broker/machine/catalog/topics.ts'
import type { GroupView, TopicView } from '../../../../src/broker/machine/view.ts'
import { planClaim, storedMessage } from './broker-calls.ts'

export const ALERT_TOPIC = 'alerts'
export const ALERT_GROUP = 'pagers'
export const ALERT_QUEUES = 3
/** Few attempts, so that dead letters happen. */
export const ALERT_ATTEMPTS_MAX = 2
/** More priorities than queues: the highest ones share a queue. */
const PRIORITIES = 5
const REDRIVEN_MAX = 5

/** A command, and the ids of the messages if it is a send. */
interface AlertCall {
  readonly command: Command
  readonly ids: readonly number[]
}

export class AlertClient {
  readonly #number: number
  #requests = 0
  #messages = 0
  #receipts: Receipt[] = []
  /** Ids of messages whose send was acknowledged. */
  readonly acknowledged: number[] = []

  constructor(number: number) {
    this.#number = number
  }

  /** The next call, or `null` if there is nothing to do. */
  choose(machine: BrokerMachine, now: Millis, prng: Prng): AlertCall | null {
    const topic = machine.topic(ALERT_TOPIC)
    if (topic === undefined) {
      const messageType = MESSAGE_TYPE_PRIORITY
      return plain({ type: 'createTopic', name: ALERT_TOPIC, messageType, queueCount: ALERT_QUEUES })
    }
    const group = machine.group(ALERT_GROUP)
    if (group === undefined) {
      const start = { from: 'earliest' } as const
      return plain({ type: 'createGroup', name: ALERT_GROUP, start, ...plainPolicy(ALERT_ATTEMPTS_MAX) })
    }
    if (!group.topics.includes(topic.id)) {
      return plain({ type: 'contact', group: ALERT_GROUP, topicId: topic.id, timeOffsets: [] })
    }
    const roll = prng.below(100)
    if (roll < 28) return this.#send(topic.id, prng)
    if (roll < 56) return plain(this.#claim(machine, group, now, prng))
    if (roll < 72) return plain(this.#ack(prng))
    if (roll < 80) return plain(this.#renew(prng))
    if (roll < 90) return plain(this.#keepOffset(machine, group, topic, prng))
    if (roll < 93) return plain(this.#reset(machine, group, topic, prng))
    return plain(redrive(machine, group, topic))
  }

  /** Records the reply to a call. */
  answered({ command, ids }: AlertCall, reply: Reply | undefined): void {
    if (reply?.type === 'sent') this.acknowledged.push(...ids)
    if (reply?.type !== 'claimed' || command.type !== 'claim') return
    for (const message of reply.messages) this.#receipts.push({ ...message, groupId: command.groupId })
  }

  #send(topicId: number, prng: Prng): AlertCall {
    const count = prng.below(4, 1)
    const ids = Array.from({ length: count }, () => this.#number * 1_000_000 + 750_000 + ++this.#messages)
    const messages = new Writer()
    for (const id of ids) messages.raw(storedMessage(id, MESSAGE_TYPE_PRIORITY, priorityOfId(id)))
    return { command: { type: 'send', topicId, count, messages: messages.done().slice() }, ids }
  }

  #claim(machine: BrokerMachine, group: GroupView, now: Millis, prng: Prng): Command | null {
    const request = { messagesMax: prng.below(6, 1), rotation: prng.below(8) }
    const parts = planClaim(machine, { topic: ALERT_TOPIC, group: ALERT_GROUP }, now, request)
    if (parts.length === 0) return null
    return {
      type: 'claim',
      request: this.#request(),
      client: Uint8Array.of(0, 0, 0, 0, 0, 0, 2, this.#number),
      groupId: group.id,
      invisibleMs: millis(prng.pick([300, 4000, 20_000])),
      autoRenew: prng.chance(0.5),
      parts,
    }
  }

  #ack(prng: Prng): Command | null {
    if (this.#receipts.length === 0) return null
    const receipts = this.#receipts.splice(prng.chance(0.2) ? 0 : -3, prng.below(4, 1))
    return { type: 'ack', request: this.#request(), receipts }
  }

  /** Renews claims as the leader does for live clients, including some that have ended or are not renewable. */
  #renew(prng: Prng): Command | null {
    const deliveries = this.#receipts.slice(-prng.below(6, 1))
    return deliveries.length === 0 ? null : { type: 'renew', invisibleMs: millis(5000), deliveries }
  }

  /** Sometimes stores an offset beyond the end of the queue. */
  #keepOffset(machine: BrokerMachine, group: GroupView, topic: TopicView, prng: Prng): Command {
    const queue = prng.pick(topic.queues)
    const offset = queueOffset(prng.below((machine.queue(queue)?.nextOffset ?? 0) + 3))
    return { type: 'updateOffset', request: this.#request(), groupId: group.id, queue, offset }
  }

  /** Resets to an offset near the group's cursor. */
  #reset(machine: BrokerMachine, group: GroupView, topic: TopicView, prng: Prng): Command {
    const queues = topic.queues
      .filter(() => prng.chance(0.5))
      .map((queue) => {
        const cursor = machine.consumer(group.id, queue)?.cursor ?? 0
        return { queue, offset: queueOffset(Math.max(0, cursor + prng.below(8, -12))) }
      })
    return { type: 'resetOffsets', request: this.#request(), groupId: group.id, queues }
  }

  #request(): Uint8Array {
    return new Writer(16)
      .uint32(this.#number + 0x2000_0000)
      .uint32(++this.#requests)
      .uint64(this.#number * 1_299_709)
      .done()
  }
}

export function priorityOfId(id: number): number {
  return id % PRIORITIES
}

/** Redrives the oldest dead letters whose pointers are in memory, as an operator would. */
function redrive(machine: BrokerMachine, group: GroupView, topic: TopicView): Command | null {
  const queue = machine.topic(DEAD_LETTER_PREFIX + ALERT_GROUP)?.queues[0]
  const view = queue === undefined ? undefined : machine.queue(queue)
  if (queue === undefined || view === undefined) return null
  const items = []
  for (
    let offset: number = view.minOffset;
    offset < view.nextOffset && items.length < REDRIVEN_MAX;
    offset++
  ) {
    const pointer = machine.pointerInMemory(queue, queueOffset(offset))
    if (pointer === undefined) break
    items.push({ ...pointer, topicId: topic.id })
  }
  return items.length === 0
    ? null
    : { type: 'redrive', groupId: group.id, queue, start: view.minOffset, items }
}

function plain(command: Command | null): AlertCall | null {
  return command && { command, ids: [] }
}
