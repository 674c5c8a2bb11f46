/**
 * Checks stored offsets, renewals, offset resets and redrives against the committed log, independently of the broker's
 * code.
 */
import { assert } from '../../../../src/base/assert.ts'
import type {
  ClaimedMessage,
  Command,
  Delivery,
  Receipt,
  Reply,
} from '../../../../src/broker/machine/commands.ts'
import type { BrokerMachine } from '../../../../src/broker/machine/index.ts'
import { ALERT_ATTEMPTS_MAX, ALERT_GROUP, ALERT_QUEUES, priorityOfId } from './alert-client.ts'

/** Attempts restart at 1 after a reset; the upper 16 bits of an attempt number count the resets. */
const RESET = 65_536

/** A message that was delivered to the group. */
interface Held {
  attempt: number
  /** The end of its invisibility, in log time. */
  until: number
  isRenewed: boolean
  /** Acked, or a dead letter. */
  isOver: boolean
}

interface Queue {
  length: number
  resets: number
  /** The offset that the group stored. */
  storedOffset: number | null
  /** By offset. */
  readonly held: Map<number, Held>
}

export class AlertOracle {
  /** The topic's queue numbers by queue id, once a member knows them. */
  queues: readonly number[] = []
  /** Log time excluding leaderless periods. Claims use this clock. */
  #now = 0
  readonly #byId: readonly Queue[] = Array.from({ length: ALERT_QUEUES }, newQueue)
  /** The separate queue of redriven messages. */
  readonly #back = newQueue()
  #backNumber: number | null = null
  readonly #requests = new Set<string>()
  readonly #ids = new Set<number>()
  #dead = 0
  #redriven = 0
  #resets = 0
  #renewed = 0

  /** Coverage counts of this seed. */
  get counts(): { readonly resets: number; readonly redriven: number; readonly renewed: number } {
    return { resets: this.#resets, redriven: this.#redriven, renewed: this.#renewed }
  }

  hasStored(id: number): boolean {
    return this.#ids.has(id)
  }

  /** `ids` are the message ids of a send, or `null` if the command is not from an alert client. */
  observe(command: Command, reply: Reply, now: number, ids: readonly number[] | null): void {
    this.#now = now
    if (command.type === 'deadLetter') this.#deadLettered(command.queue, command.items)
    else if (ids === null) return
    else if (reply.type === 'sent') this.#sentBy(ids, reply)
    else if (command.type === 'renew') this.#renewedBy(command.deliveries, command.invisibleMs)
    else if (reply.type === 'redriven') this.#redrivenBy(reply.count, reply.next)
    else if ('request' in command) this.#asked(command, reply)
  }

  /** The final checks. */
  finish(machine: BrokerMachine): void {
    const group = machine.group(ALERT_GROUP)
    for (const [queueId, { storedOffset }] of this.#byId.entries()) {
      const queue = this.queues[queueId]
      if (group === undefined || queue === undefined) continue
      const offset = machine.pullOffset(group.id, queue)?.offset ?? null
      assert(offset === storedOffset, 'an offset that a group keeps is the one that it said last', {
        queueId,
        offset,
      })
    }
  }

  #asked(command: Command & { readonly request: Uint8Array }, reply: Reply): void {
    const name = command.request.join()
    // A retry must change nothing, which the checks of later commands verify.
    if (this.#requests.has(name)) return
    if (reply.type !== 'refused') this.#requests.add(name)
    if (command.type === 'claim' && reply.type === 'claimed') {
      this.#claimed(reply.messages, command.autoRenew)
    } else if (command.type === 'ack' && reply.type === 'acked') this.#ackedBy(command.receipts, reply.valid)
    else if (command.type === 'updateOffset') this.#storedOffset(command.queue, command.offset, reply)
    else if (command.type === 'resetOffsets' && reply.type === 'reset') {
      const wanted = new Map(command.queues.map(({ queue, offset }) => [queue as number, offset as number]))
      for (const { queue, offset } of reply.queues) this.#resetTo(queue, wanted.get(queue), offset)
    }
  }

  #sentBy(ids: readonly number[], reply: Extract<Reply, { type: 'sent' }>): void {
    for (const [at, { queueId, offset, repeated }] of reply.messages.entries()) {
      const id = ids[at] ?? 0
      const expected = Math.min(priorityOfId(id), ALERT_QUEUES - 1)
      assert(queueId === expected, 'a priority has its queue', { id, queueId, expected })
      this.#ids.add(id)
      const queue = this.#byId[queueId]
      if (repeated || queue === undefined) continue
      assert(offset === queue.length, 'a queue has no hole', { queueId, offset })
      queue.length++
    }
  }

  #claimed(messages: readonly ClaimedMessage[], isRenewed: boolean): void {
    for (const { queue: number, offset, attempt, deadline } of messages) {
      if (!this.queues.includes(number)) this.#backNumber ??= number
      const queue = this.#queueOf(number)
      assert(offset < queue.length, 'what is delivered was sent', { number, offset })
      const before = queue.held.get(offset)
      const isFree = before === undefined || (!before.isOver && before.until <= this.#now)
      assert(isFree, 'a message is held by one receiver at a time', { number, offset, until: before?.until })
      const expected = before === undefined ? queue.resets * RESET + 1 : before.attempt + 1
      assert(attempt === expected, 'attempts are counted since the last reset', { offset, attempt, expected })
      queue.held.set(offset, { attempt, until: deadline, isRenewed, isOver: false })
    }
  }

  #ackedBy(receipts: readonly Receipt[], valid: readonly boolean[]): void {
    for (const [at, receipt] of receipts.entries()) {
      const held = this.#heldBy(receipt)
      const isValid = valid[at] === true
      assert(held === undefined || isValid, 'who holds a message can ack it', { offset: receipt.offset })
      const resets = Math.floor(receipt.attempt / RESET)
      const isOfNow = resets === this.#queueOf(receipt.queue).resets
      assert(isOfNow || !isValid, 'a receipt of before a reset counts no more', { offset: receipt.offset })
      if (held !== undefined) held.isOver = true
    }
  }

  #renewedBy(deliveries: readonly Delivery[], invisibleMs: number): void {
    for (const delivery of deliveries) {
      const held = this.#heldBy(delivery)
      if (held?.isRenewed !== true) continue
      held.until = Math.max(held.until, this.#now + invisibleMs)
      this.#renewed++
    }
  }

  #storedOffset(number: number, offset: number, reply: Reply): void {
    const queue = this.#queueOf(number)
    const isInside = offset <= queue.length
    assert((reply.type === 'done') === isInside, 'an offset that is kept is one of the queue', { offset })
    if (isInside) queue.storedOffset = offset
  }

  #resetTo(number: number, wanted: number | undefined, offset: number): void {
    const queue = this.#queueOf(number)
    const nearest = Math.min(wanted ?? 0, queue.length)
    assert(offset === nearest, 'a group goes on where it is said', { number, offset, nearest })
    queue.resets++
    queue.held.clear()
    if (queue.storedOffset !== null) queue.storedOffset = offset
    this.#resets++
  }

  #deadLettered(number: number, items: readonly { readonly offset: number }[]): void {
    const queue = this.#find(number)
    for (const { offset } of items) {
      const held = queue?.held.get(offset)
      if (held === undefined || held.isOver || held.until > this.#now) continue
      if (held.attempt % RESET < ALERT_ATTEMPTS_MAX) continue
      held.isOver = true
      this.#dead++
    }
  }

  #redrivenBy(count: number, next: number): void {
    this.#redriven += count
    this.#back.length += count
    assert(this.#redriven <= this.#dead, 'only dead letters come back', { count })
    assert(next === this.#redriven, 'each comes back once', { next, redriven: this.#redriven })
  }

  #heldBy({ queue, offset, attempt }: Delivery): Held | undefined {
    const held = this.#queueOf(queue).held.get(offset)
    return held?.attempt === attempt && !held.isOver && held.until > this.#now ? held : undefined
  }

  #queueOf(number: number): Queue {
    const queue = this.#find(number)
    assert(queue !== undefined, 'the group reads no other queue', { number })
    return queue
  }

  #find(number: number): Queue | undefined {
    return number === this.#backNumber ? this.#back : this.#byId[this.queues.indexOf(number)]
  }
}

function newQueue(): Queue {
  return { length: 0, resets: 0, storedOffset: null, held: new Map() }
}
