/** Checks against the committed log that each lite topic is delivered in order, independently of the broker's code. */
import { assert } from '../../src/base/assert.ts'
import type { Command, Reply } from '../../src/broker/machine/commands.ts'
import { liteQueueNumber } from '../../src/broker/machine/lite/lite-topics.ts'
import { Cart } from './cart.ts'
import { LITE_ATTEMPTS_MAX } from './lite-client.ts'

export class LiteOracle {
  readonly #carts = new Map<number, Cart>()
  readonly #requests = new Set<string>()
  readonly #ids = new Set<number>()
  /** The number of deliveries in this seed. */
  delivered = 0

  hasStored(id: number): boolean {
    return this.#ids.has(id)
  }

  /** `now` excludes leaderless periods. `ids` are those of a send, or `null` for commands of other clients. */
  observe(command: Command, reply: Reply, now: number, ids: readonly number[] | null): void {
    if (command.type === 'deadLetter') {
      for (const { offset } of command.items) this.#carts.get(command.queue)?.moveToDeadLetters(offset, now)
    } else if (ids !== null && reply.type === 'sent') this.#sentBy(ids, reply)
    else if (ids !== null && 'request' in command) this.#asked(command, reply, now)
  }

  #sentBy(ids: readonly number[], { messages }: Extract<Reply, { type: 'sent' }>): void {
    for (const [at, { queueId, offset, repeated }] of messages.entries()) {
      this.#ids.add(ids[at] ?? 0)
      const number = liteQueueNumber(queueId)
      const cart = this.#carts.get(number) ?? new Cart(LITE_ATTEMPTS_MAX)
      this.#carts.set(number, cart)
      if (repeated) continue
      assert(offset === cart.sent, 'a lite topic has no hole', { number, offset })
      cart.sent++
    }
  }

  #asked(command: Command & { readonly request: Uint8Array }, reply: Reply, now: number): void {
    const name = command.request.join()
    // A retry returns the original reply or what remains of it. The machine's own model covers that.
    if (this.#requests.has(name)) return
    this.#requests.add(name)
    if (reply.type === 'claimed') {
      const carts = new Set<Cart>()
      for (const { queue, offset, attempt, deadline } of reply.messages) {
        const cart = this.#carts.get(queue)
        assert(cart !== undefined, 'what is delivered was sent', { queue, offset })
        if (!carts.has(cart)) cart.begin(now)
        carts.add(cart)
        cart.deliver(offset, attempt, deadline)
        this.delivered++
      }
    } else if (command.type === 'ack' && reply.type === 'acked') {
      for (const [at, { queue, offset, attempt }] of command.receipts.entries()) {
        this.#carts.get(queue)?.ack(offset, attempt, now, reply.valid[at] === true)
      }
    }
  }
}
