/**
 * Checks the broker's guarantees against the committed log, independently of the broker's code: a message sent twice is
 * stored once, a message in flight has one consumer, and an acked message is never redelivered.
 */
import { assert } from '../../../../src/base/assert.ts'
import { DEDUPE_MS } from '../../../../src/base/limits.ts'
import type {
  Command,
  Fire,
  Receipt,
  Reply,
  SentMessage,
  Timer,
} from '../../../../src/broker/machine/commands.ts'
import { QUEUE_COUNT } from './broker-client.ts'
import { TransactionOracle } from './transaction-oracle.ts'

/** A message as its sender knows it. */
export interface SentId {
  readonly id: number
}

interface Held {
  attempt: number
  /** The end of its invisibility, in log time excluding leaderless periods. */
  until: number
  readonly request: string
}

type Replied<Type extends Reply['type']> = Extract<Reply, { type: Type }>

/** A model of the broker's state, built from commands and replies alone. */
export class BrokerOracle {
  /** Log time. */
  #now = 0
  /** Log time excluding leaderless periods. Claims and deduplication use this clock. */
  #led = 0
  /** The location of each sent message, by id. */
  readonly #stored = new Map<number, SentMessage>()
  /** When each message was stored, by id, because deduplication expires. */
  readonly #storedAt = new Map<number, number>()
  /** How many messages each queue holds. */
  readonly #lengths = new Map<number, number>()
  readonly #held = new Map<string, Held>()
  readonly #attempts = new Map<string, number>()
  readonly #ended = new Set<string>()
  /** The messages that each claim request returned. */
  readonly #claims = new Map<string, readonly string[]>()
  /** The results of ack and `changeInvisible` requests, to recognize retries. */
  readonly #acks = new Map<string, readonly boolean[]>()
  readonly #timers = new Map<number, { readonly dueMs: number; state: 'waits' | 'came' | 'recalled' }>()
  readonly transactions = new TransactionOracle()
  /** The queue that receives the next message. */
  #nextQueue = 0
  #fired = 0
  #hasFiredEarly = false
  #recalled = 0
  #delivered = 0
  #acked = 0
  #repeated = 0

  /** Coverage counts of this seed. */
  get counts(): {
    readonly stored: number
    readonly delivered: number
    readonly acked: number
    readonly repeated: number
    readonly fired: number
    readonly recalled: number
    readonly committed: number
  } {
    return {
      stored: this.#stored.size,
      delivered: this.#delivered,
      acked: this.#acked,
      repeated: this.#repeated,
      fired: this.#fired,
      recalled: this.#recalled,
      committed: this.transactions.committed,
    }
  }

  /** The location that the send of this id reported. */
  storedAt(id: number): SentMessage | undefined {
    return this.#stored.get(id)
  }

  /** The number of pending timers. */
  get waiting(): number {
    return [...this.#timers.values()].filter(({ state }) => state === 'waits').length
  }

  lengthOf(queueId: number): number {
    return this.#lengths.get(queueId) ?? 0
  }

  /** Checks one command and its reply. `ledMs` is log time excluding leaderless periods; `ids` are those of a send. */
  observe(command: Command, reply: Reply, now: number, ledMs: number, ids: readonly number[]): void {
    this.#now = now
    this.#led = ledMs
    if (reply.type === 'sent') this.#sent(ids, reply)
    else if (command.type === 'fire' && reply.type === 'fired') this.#firedBy(command, reply.count)
    else if (command.type === 'recall') this.#recalledBy(nameOf(command.request), command.timer, reply)
    else if (command.type === 'endTransaction') {
      const enqueued = this.transactions.ended(command, reply, this.#now)
      if (enqueued !== undefined) this.#enqueuedAt(enqueued.queueId, enqueued.offset)
    } else if (command.type === 'claim' && reply.type === 'claimed')
      this.#claimed(nameOf(command.request), reply)
    else if (command.type === 'ack' && reply.type === 'acked') {
      this.#ackedBy(nameOf(command.request), command.receipts, reply)
    } else if (command.type === 'changeInvisible' && reply.type === 'changed') {
      this.#changed(nameOf(command.request), command.receipt, reply)
    } else if (command.type === 'deadLetter' && reply.type === 'done') {
      for (const item of command.items) this.#deadLetter(`${command.queue}/${item.offset}`)
    }
  }

  #sent(ids: readonly number[], reply: Replied<'sent'>): void {
    assert(reply.messages.length === ids.length, 'each message has an answer')
    reply.messages.forEach((message, at) => {
      const id = ids[at] ?? 0
      const isKnown = (this.#storedAt.get(id) ?? Number.NEGATIVE_INFINITY) + DEDUPE_MS > this.#led
      const first = isKnown ? this.#stored.get(id) : undefined
      assert(message.repeated === isKnown, 'a repeat is known as one', { id, now: this.#led })
      if (first === undefined) {
        this.#stored.set(id, message)
        this.#storedAt.set(id, this.#led)
        if (message.timer !== undefined) {
          assert(message.timer.dueMs > this.#now, 'what is due does not wait', { id })
          assert(!this.#timers.has(message.timer.id), 'a timer has a number of its own', { id })
          this.#timers.set(message.timer.id, { dueMs: message.timer.dueMs, state: 'waits' })
          return
        }
        if (message.transaction !== undefined) {
          this.transactions.opened(message.transaction)
          return
        }
        this.#enqueuedAt(message.queueId, message.offset)
        return
      }
      this.#repeated++
      const same =
        first.queueId === message.queueId &&
        first.offset === message.offset &&
        first.timer?.id === message.timer?.id &&
        first.transaction === message.transaction
      assert(same, 'a repeated send returns the original offset', { id })
    })
  }

  #enqueuedAt(queueId: number, offset: number): void {
    assert(offset === this.lengthOf(queueId), 'queue offsets have no gap', { queueId, offset })
    this.#enqueued(queueId)
  }

  #enqueued(queueId: number): void {
    this.#lengths.set(queueId, this.lengthOf(queueId) + 1)
    this.#nextQueue = (queueId + 1) % QUEUE_COUNT
  }

  /** Each pending timer that is due, or is made due, fires once, and no other timer fires. */
  #firedBy({ timers, ignoresDueTime = false }: Fire, count: number): void {
    let fired = 0
    for (const { id } of timers) {
      const timer = this.#timers.get(id)
      assert(timer !== undefined, 'a timer was made by a send', { id })
      if (timer.state !== 'waits' || (timer.dueMs > this.#now && !ignoresDueTime)) continue
      this.#hasFiredEarly ||= ignoresDueTime
      timer.state = 'came'
      this.#enqueued(this.#nextQueue)
      fired++
    }
    assert(fired === count, 'what waits and is due comes, once', { fired, count })
    this.#fired += fired
  }

  #recalledBy(request: string, { id }: Timer, reply: Reply): void {
    const timer = this.#timers.get(id)
    assert(timer !== undefined, 'a timer was made by a send', { id })
    if (reply.type === 'refused') {
      const mayHaveFired = this.#hasFiredEarly && timer.state !== 'waits'
      assert(timer.dueMs <= this.#now || mayHaveFired, 'what is not due can be recalled', { id })
      return
    }
    assert(timer.state !== 'came', 'what came is not said to be recalled', { id })
    assert(timer.state === 'recalled' || timer.dueMs > this.#now, 'what is due comes', { id, request })
    if (timer.state === 'waits') this.#recalled++
    timer.state = 'recalled'
  }

  #claimed(request: string, reply: Replied<'claimed'>): void {
    const keys = reply.messages.map(({ queue, offset }) => `${queue}/${offset}`)
    const before = this.#claims.get(request)
    if (before === undefined) this.#claims.set(request, keys)
    else {
      const still = before.filter((key) => this.#isHeldUnder(key, request))
      const same = keys.length === still.length && still.every((key) => keys.includes(key))
      assert(same, 'a repeated claim answers what it still holds', { request, keys, still })
    }
    for (const message of reply.messages) {
      const key = `${message.queue}/${message.offset}`
      assert(!this.#ended.has(key), 'what was acked is not handed out again', { key, request })
      const held = this.#held.get(key)
      if (held?.request === request && held.attempt === message.attempt) {
        assert(held.until === message.deadline, 'a repeated claim answers what it holds', { key })
        continue
      }
      const isFree = held === undefined || held.until <= this.#led
      assert(isFree, 'a message is held by one receiver at a time', {
        key,
        until: held?.until,
        now: this.#led,
      })
      const attempt = (this.#attempts.get(key) ?? 0) + 1
      assert(message.attempt === attempt, 'attempts are counted one by one', { key, attempt })
      assert(message.deadline > this.#led, 'a claim holds for a while', { key })
      this.#attempts.set(key, attempt)
      this.#held.set(key, { attempt, until: message.deadline, request })
      this.#delivered++
    }
  }

  #ackedBy(request: string, receipts: readonly Receipt[], reply: Replied<'acked'>): void {
    const before = this.#acks.get(request)
    if (before !== undefined) {
      assert(before.join() === reply.valid.join(), 'a repeated ack is answered as the first', { request })
      return
    }
    this.#acks.set(request, reply.valid)
    receipts.forEach((receipt, at) => {
      const key = `${receipt.queue}/${receipt.offset}`
      const isValid = reply.valid[at] === true
      const isHeld = this.#isHeldBy(key, receipt.attempt)
      assert(!isHeld || isValid, 'who holds a message can ack it', { key })
      if (!isValid || this.#ended.has(key)) return
      assert(isHeld, 'only who holds a message can ack it', { key, attempt: receipt.attempt })
      this.#ended.add(key)
      this.#held.delete(key)
      this.#acked++
    })
  }

  #changed(request: string, receipt: Receipt, reply: Replied<'changed'>): void {
    const key = `${receipt.queue}/${receipt.offset}`
    if (this.#acks.has(request)) return
    this.#acks.set(request, [reply.valid])
    const held = this.#held.get(key)
    const isHeld = this.#isHeldBy(key, receipt.attempt)
    assert(isHeld === reply.valid, 'only who holds a message can hide it longer', { key })
    if (held !== undefined && isHeld) held.until = reply.deadline
  }

  #deadLetter(key: string): void {
    const held = this.#held.get(key)
    if (held === undefined || held.until > this.#led) return
    this.#ended.add(key)
    this.#held.delete(key)
  }

  #isHeldUnder(key: string, request: string): boolean {
    const held = this.#held.get(key)
    return held !== undefined && held.request === request && held.until > this.#led
  }

  #isHeldBy(key: string, attempt: number): boolean {
    const held = this.#held.get(key)
    return held !== undefined && held.attempt === attempt && held.until > this.#led
  }
}

function nameOf(request: Uint8Array): string {
  return request.join()
}
