/** Checks against the committed log that each lite topic is delivered in order, independently of the broker's code. */
import { assert } from '../../../../src/base/assert.ts'
import type { Command, Reply } from '../../../../src/broker/machine/commands.ts'
import { liteQueueNumber } from '../../../../src/broker/machine/lite/lite-queue-id.ts'
import { OrderModel } from './order-model.ts'
import { LITE_ATTEMPTS_MAX } from './lite-client.ts'

export class LiteOracle {
  readonly #models = new Map<number, OrderModel>()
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
      for (const { offset } of command.items) this.#models.get(command.queue)?.moveToDeadLetters(offset, now)
    } else if (ids !== null && reply.type === 'sent') this.#sentBy(ids, reply)
    else if (ids !== null && 'request' in command) this.#asked(command, reply, now)
  }

  #sentBy(ids: readonly number[], { messages }: Extract<Reply, { type: 'sent' }>): void {
    for (const [at, { queueId, offset, repeated }] of messages.entries()) {
      this.#ids.add(ids[at] ?? 0)
      const number = liteQueueNumber(queueId)
      const model = this.#models.get(number) ?? new OrderModel(LITE_ATTEMPTS_MAX)
      this.#models.set(number, model)
      if (repeated) continue
      assert(offset === model.sent, 'a lite topic has no hole', { number, offset })
      model.sent++
    }
  }

  #asked(command: Command & { readonly request: Uint8Array }, reply: Reply, now: number): void {
    const name = command.request.join()
    // A retry returns the original reply or what remains of it. The machine's own model covers that.
    if (this.#requests.has(name)) return
    this.#requests.add(name)
    if (reply.type === 'claimed') {
      const models = new Set<OrderModel>()
      for (const { queue, offset, attempt, deadline } of reply.messages) {
        const model = this.#models.get(queue)
        assert(model !== undefined, 'what is delivered was sent', { queue, offset })
        if (!models.has(model)) model.begin(now)
        models.add(model)
        model.deliver(offset, attempt, deadline)
        this.delivered++
      }
    } else if (command.type === 'ack' && reply.type === 'acked') {
      for (const [at, { queue, offset, attempt }] of command.receipts.entries()) {
        this.#models.get(queue)?.ack(offset, attempt, now, reply.valid[at] === true)
      }
    }
  }
}
