/**
 * Checks FIFO delivery against the committed log, independently of the broker's code. A message group is delivered from
 * its first unconsumed message, and never while one of its messages is in flight.
 */
import { assert } from '../../../../src/base/assert.ts'
import type { LogPosition } from '../../../../src/base/brand.ts'
import type {
  ClaimedMessage,
  Command,
  QueueEntry,
  Receipt,
  Reply,
} from '../../../../src/broker/machine/commands.ts'
import { OrderModel } from './order-model.ts'
import { MESSAGE_GROUPS, ORDER_ATTEMPTS_MAX, orderHashOfId, QUEUE_COUNT } from './order-client.ts'

interface Place {
  readonly model: OrderModel
  readonly number: number
  readonly entry: QueueEntry
}

export class OrderOracle {
  /** The topic's queue numbers by queue id. The topic grows, so this is the longest list seen on any member. */
  #queues: readonly number[] = []
  /** Log time excluding leaderless periods. Claims use this clock. */
  #now = 0
  #sent = 0
  #delivered = 0
  #deliveredOfAdded = 0
  readonly #models: readonly OrderModel[] = Array.from(
    { length: MESSAGE_GROUPS },
    () => new OrderModel(ORDER_ATTEMPTS_MAX),
  )
  readonly #places = new Map<string, Place>()
  readonly #requests = new Set<string>()
  readonly #ids = new Set<number>()

  /** The number of deliveries in this seed. */
  get delivered(): number {
    return this.#delivered
  }

  /** The number of deliveries from queues that were added later. */
  get deliveredOfAdded(): number {
    return this.#deliveredOfAdded
  }

  learn(queues: readonly number[]): void {
    if (queues.length > this.#queues.length) this.#queues = queues
  }

  hasStored(id: number): boolean {
    return this.#ids.has(id)
  }

  entryOf(queue: number, offset: number): QueueEntry | undefined {
    return this.#placeOf(queue, offset)?.entry
  }

  /** `ids` are the message ids of a send, or `null` if the command is not from a FIFO client. */
  observe(command: Command, reply: Reply, now: number, ids: readonly number[] | null): void {
    this.#now = now
    if (ids !== null && reply.type === 'sent') this.#sentBy(ids, reply)
    else if (command.type === 'deadLetter') this.#deadLettered(command.queue, command.items)
    else if (ids !== null && 'request' in command) this.#asked(command, reply)
  }

  #asked(command: Command & { readonly request: Uint8Array }, reply: Reply): void {
    const name = command.request.join()
    // A retry returns the original reply or what remains of it. The machine's own model covers that.
    if (this.#requests.has(name)) return
    this.#requests.add(name)
    if (reply.type === 'claimed') this.#claimed(reply.messages)
    else if (command.type === 'ack' && reply.type === 'acked') this.#ackedBy(command.receipts, reply.valid)
    else if (command.type === 'changeInvisible' && reply.type === 'changed' && reply.valid) {
      const place = this.#placeOf(command.receipt.queue, command.receipt.offset)
      const held = place?.model.heldBy(place.number, command.receipt.attempt, this.#now)
      assert(held !== undefined, 'only who holds a message can hide it longer')
      held.until = reply.deadline
    }
  }

  #sentBy(ids: readonly number[], reply: Extract<Reply, { type: 'sent' }>): void {
    for (const [at, { queueId, offset, repeated }] of reply.messages.entries()) {
      const id = ids[at] ?? 0
      this.#ids.add(id)
      const model = this.#models[id % MESSAGE_GROUPS]
      if (repeated || model === undefined) continue
      const position = ++this.#sent as LogPosition
      const entry = { position, size: 1, tagHash: 0, sinceSeconds: 0, orderHash: orderHashOfId(id) }
      this.#places.set(`${queueId}/${offset}`, { model, number: model.sent++, entry })
    }
  }

  #claimed(messages: readonly ClaimedMessage[]): void {
    const models = new Set<OrderModel>()
    for (const { queue, offset, attempt, deadline } of messages) {
      const place = this.#placeOf(queue, offset)
      assert(place !== undefined, 'what is delivered was sent', { queue, offset })
      const { model, number } = place
      if (!models.has(model)) model.begin(this.#now)
      models.add(model)
      model.deliver(number, attempt, deadline)
      this.#delivered++
      if (this.#queues.indexOf(queue) >= QUEUE_COUNT) this.#deliveredOfAdded++
    }
  }

  #ackedBy(receipts: readonly Receipt[], valid: readonly boolean[]): void {
    for (const [at, receipt] of receipts.entries()) {
      const place = this.#placeOf(receipt.queue, receipt.offset)
      place?.model.ack(place.number, receipt.attempt, this.#now, valid[at] === true)
    }
  }

  #deadLettered(queue: number, items: readonly { readonly offset: number }[]): void {
    for (const { offset } of items) {
      const place = this.#placeOf(queue, offset)
      place?.model.moveToDeadLetters(place.number, this.#now)
    }
  }

  #placeOf(queue: number, offset: number): Place | undefined {
    return this.#places.get(`${this.#queues.indexOf(queue)}/${offset}`)
  }
}
