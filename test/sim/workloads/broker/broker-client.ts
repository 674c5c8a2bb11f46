/**
 * A client of the simulated broker: sends, receives and acks. Like a real client, it retries after an unknown outcome
 * with the same ids and request keys.
 */
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { millis, queueOffset, type Millis } from '../../../../src/base/brand.ts'
import { Writer } from '../../../../src/base/bytes.ts'
import type { Prng } from '../../../../src/base/prng.ts'
import type { BrokerMachine } from '../../../../src/broker/machine/index.ts'
import type { Claim, Command, Receipt, Reply, Timer } from '../../../../src/broker/machine/commands.ts'
import {
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_TRANSACTION,
} from '../../../../src/broker/machine/catalog/topics.ts'
import type { TransactionNumber } from '../../../../src/broker/machine/transaction/transaction-commands.ts'
import { AlertClient } from './alert-client.ts'
import { planClaim, storedMessage } from './broker-calls.ts'
import { LiteClient } from './lite-client.ts'
import { OrderClient, type SentLookup } from './order-client.ts'

export const TOPIC = 'orders'
export const GROUP = 'workers'
export const QUEUE_COUNT = 3
/** Few attempts, so that dead letters happen. */
const ATTEMPTS_MAX = 4

/** A command, and the ids of the messages if it is a send. */
export interface Call {
  readonly command: Command
  readonly ids: readonly number[]
  /** Set if the call is from `order-client.ts`, `alert-client.ts` or `lite-client.ts`, which have their own topics. */
  readonly part?: 'order' | 'alert' | 'lite'
}

/** Information that a member's state machine does not provide. */
export interface Known {
  /** All timers that members have reported so far. */
  readonly timers: readonly Timer[]
  readonly sent: SentLookup
}

/** Has one call outstanding at a time. */
export class BrokerClient {
  readonly #number: number
  #requests = 0
  #messages = 0
  /** The outstanding call, which is retried until it gets a reply. */
  #open: Call | null = null
  #receipts: Receipt[] = []
  readonly #transactions: TransactionNumber[] = []
  /** Ids of messages whose send was acknowledged. */
  readonly acknowledged: number[] = []
  readonly order: OrderClient
  readonly alert: AlertClient
  readonly lite: LiteClient

  constructor(number: number) {
    this.#number = number
    this.order = new OrderClient(number)
    this.alert = new AlertClient(number)
    this.lite = new LiteClient(number)
  }

  /** The next call, chosen from the state of the contacted member. */
  next(machine: BrokerMachine, known: Known, now: Millis, prng: Prng): Call {
    if (this.#open === null && prng.chance(0.25)) {
      const call = this.order.choose(machine, known.sent, now, prng)
      this.#open = { ...(call ?? plain({ type: 'advance' })), part: 'order' }
    }
    if (this.#open === null && prng.chance(0.3)) {
      const call = this.alert.choose(machine, now, prng)
      this.#open = { ...(call ?? plain({ type: 'advance' })), part: 'alert' }
    }
    if (this.#open === null && prng.chance(0.25)) {
      const call = this.lite.choose(machine, now, prng)
      this.#open = { ...(call ?? plain({ type: 'advance' })), part: 'lite' }
    }
    this.#open ??= this.#choose(machine, known.timers, now, prng)
    return this.#open
  }

  /** Records the reply and completes the call. */
  answered(call: Call, reply: Reply | undefined): void {
    this.#open = null
    if (call.part !== undefined) return this[call.part].answered(call, reply)
    if (reply?.type === 'sent') {
      this.acknowledged.push(...call.ids)
      this.#transactions.push(...reply.messages.flatMap(({ transaction }) => transaction ?? []))
    }
    if (reply?.type !== 'claimed' || call.command.type !== 'claim') return
    for (const message of reply.messages) {
      this.#receipts.push({ ...message, groupId: call.command.groupId })
    }
  }

  #choose(machine: BrokerMachine, timers: readonly Timer[], now: Millis, prng: Prng): Call {
    const topic = machine.topic(TOPIC)
    if (topic === undefined) {
      return plain({ type: 'createTopic', name: TOPIC, messageType: 127, queueCount: QUEUE_COUNT })
    }
    const group = machine.group(GROUP)
    if (group === undefined) {
      const start = { from: 'earliest' } as const
      return plain({ type: 'createGroup', name: GROUP, start, ...plainPolicy(ATTEMPTS_MAX) })
    }
    if (!group.topics.includes(topic.id)) {
      return plain({ type: 'contact', group: GROUP, topicId: topic.id, timeOffsets: [] })
    }
    const roll = prng.below(100)
    if (roll < 32) return this.#send(topic.id, now, prng)
    if (roll < 38) return plain(this.#transaction(machine, topic.id, now, prng) ?? { type: 'advance' })
    if (roll < 45) return plain(this.#timer(timers, now, prng) ?? { type: 'advance' })
    if (roll < 70) return plain(this.#claim(machine, now, prng) ?? { type: 'advance' })
    if (roll < 88) return plain(this.#ack(prng) ?? { type: 'advance' })
    if (roll < 94) return plain(this.#change(prng) ?? { type: 'advance' })
    return plain(deadLetter(machine, now) ?? { type: 'advance' })
  }

  #send(topicId: number, now: Millis, prng: Prng): Call {
    const count = prng.below(4, 1)
    const ids = Array.from({ length: count }, () => this.#number * 1_000_000 + ++this.#messages)
    const messages = new Writer()
    for (const id of ids) {
      if (prng.chance(0.2))
        messages.raw(storedMessage(id, MESSAGE_TYPE_TRANSACTION, prng.pick([0, 500, 5000])))
      else if (prng.chance(0.3)) {
        messages.raw(storedMessage(id, MESSAGE_TYPE_DELAY, now + prng.pick([0, 400, 3000, 15_000])))
      } else messages.raw(storedMessage(id))
    }
    return { command: { type: 'send', topicId, count, messages: messages.done().slice() }, ids }
  }

  /** Ends a transaction, often one that has already ended, or checks due ones as the leader does, from any view. */
  #transaction(machine: BrokerMachine, topicId: number, now: Millis, prng: Prng): Command | null {
    if (prng.chance(0.3)) {
      const due = machine.dueTransactions(topicId, now, 5)
      const nextAt = prng.chance(0.2) ? null : millis(now + 3000)
      const items = due.map(({ transaction, checks }) => ({ transaction, checks, nextAt }))
      return { type: 'checkTransactions', items }
    }
    if (this.#transactions.length === 0) return null
    const transaction = prng.pick(this.#transactions.slice(-20))
    return { type: 'endTransaction', transaction, topicId, resolution: prng.pick(['commit', 'rollback']) }
  }

  /** Fires timers as the leader's timer driver does, or recalls one; sometimes early, late or twice. */
  #timer(timers: readonly Timer[], now: Millis, prng: Prng): Command | null {
    const known = timers.slice(-40)
    if (known.length === 0) return null
    if (prng.chance(0.3)) return { type: 'recall', request: this.#request(), timer: prng.pick(known) }
    if (prng.chance(0.1)) return { type: 'fire', timers: [prng.pick(known)], ignoresDueTime: true }
    const due = known.filter(({ dueMs }) => dueMs <= now || prng.chance(0.05))
    return due.length === 0 ? null : { type: 'fire', timers: due }
  }

  #claim(machine: BrokerMachine, now: Millis, prng: Prng): Claim | null {
    const group = machine.group(GROUP)
    if (group === undefined) return null
    const request = { messagesMax: prng.below(6, 1), rotation: prng.below(QUEUE_COUNT) }
    const parts = planClaim(machine, { topic: TOPIC, group: GROUP }, now, request)
    if (parts.length === 0) return null
    return {
      type: 'claim',
      request: this.#request(),
      client: Uint8Array.of(0, 0, 0, 0, 0, 0, 0, this.#number),
      groupId: group.id,
      invisibleMs: millis(prng.pick([300, 4000, 20_000])),
      autoRenew: false,
      parts,
    }
  }

  #ack(prng: Prng): Command | null {
    if (this.#receipts.length === 0) return null
    // Old receipts have often expired, new ones rarely.
    const receipts = this.#receipts.splice(prng.chance(0.3) ? 0 : -3, prng.below(4, 1))
    // Sometimes a receipt is used twice, as by a faulty client.
    if (prng.chance(0.1)) this.#receipts.push(...receipts)
    return { type: 'ack', request: this.#request(), receipts }
  }

  #change(prng: Prng): Command | null {
    const receipt = this.#receipts[0]
    if (receipt === undefined) return null
    const invisibleMs = millis(prng.pick([0, 500, 5000]))
    return { type: 'changeInvisible', request: this.#request(), receipt, invisibleMs }
  }

  #request(): Uint8Array {
    return new Writer(16)
      .uint32(this.#number)
      .uint32(++this.#requests)
      .uint64(this.#number * 7919)
      .done()
  }
}

function plain(command: Command): Call {
  return { command, ids: [] }
}

/** Dead-letters messages with no attempts left, as the leader's deadline driver does. */
function deadLetter(machine: BrokerMachine, now: Millis): Command | null {
  const [first, ...others] = machine.exhausted(now, 5)
  if (first === undefined) return null
  const same = [first, ...others].filter(
    ({ queue, groupId }) => queue === first.queue && groupId === first.groupId,
  )
  const items = same.flatMap(({ queue, offset }) => {
    const pointer = machine.pointerInMemory(queue, offset)
    return pointer === undefined ? [] : [{ ...pointer, offset: queueOffset(offset) }]
  })
  return { type: 'deadLetter', groupId: first.groupId, queue: first.queue, items }
}
