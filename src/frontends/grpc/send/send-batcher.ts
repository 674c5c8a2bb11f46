/**
 * Batches the sends that queue up for one message group (`send-order.ts`), so that a pipelining client is not limited
 * to one message per round trip. The send at the head of the queue carries those directly after it: their concatenated
 * requests form one valid request, which is stored atomically.
 */
import { BATCH_MESSAGES_MAX, ENTRY_BYTES_TARGET } from '../../../base/limits.ts'
import { BrokerError } from '../../../base/errors.ts'
import type { Deadline } from '../../../routing/deadline.ts'
import { SendOrder } from './send-order.ts'
import { countOf, errorFor, sendTogether, type Waiting } from './send-together.ts'

/** One for each member. */
export class SendBatcher {
  readonly #order = new SendOrder()
  /** The waiting sends of each message group, in order. */
  readonly #waiting = new Map<string, Set<Waiting>>()

  /** The number of message groups with sends in progress. */
  get groups(): number {
    return this.#order.groups
  }

  /**
   * Sends a request after all earlier ones of its message groups, alone or batched with later ones. A batched request
   * that got no response is resent in its own turn with the same message ids. If `resends` is false, its outcome stays
   * unknown instead, because in a cluster the resend could reach another broker group. Throws as `SendOrder.run`.
   */
  async run(
    groups: readonly string[],
    request: Uint8Array,
    deadline: Deadline,
    send: (request: Uint8Array) => Promise<Uint8Array>,
    resends = true,
  ): Promise<Uint8Array> {
    const own: Waiting = {
      request: groups.length === 1 ? request : undefined,
      taken: false,
      answer: undefined,
    }
    for (const group of groups) this.#enter(group, own)
    try {
      return await this.#order.run(groups, deadline, async () => {
        this.#leave(groups, own)
        if (own.answer !== undefined) return own.answer
        if (own.taken && !resends) {
          const message = 'sendMessage: it was sent together with others and not confirmed'
          throw new BrokerError('TIMEOUT', message, { outcome: 'unknown' })
        }
        const others = own.request === undefined ? [] : this.#batchableWith(groups[0] ?? '', request)
        return (await sendTogether(own, request, others, send)) ?? (await send(request))
      })
    } catch (error) {
      throw errorFor(own, error)
    } finally {
      this.#leave(groups, own)
    }
  }

  /** The waiting sends that can be batched with `request`. */
  #batchableWith(group: string, request: Uint8Array): Waiting[] {
    const others: Waiting[] = []
    let bytes = request.byteLength
    let messages = countOf(request)
    for (const one of this.#waiting.get(group) ?? []) {
      if (one.request === undefined || one.answer !== undefined) break
      bytes += one.request.byteLength
      messages += countOf(one.request)
      if (bytes > ENTRY_BYTES_TARGET || messages > BATCH_MESSAGES_MAX) break
      others.push(one)
    }
    return others
  }

  #enter(group: string, own: Waiting): void {
    const waiting = this.#waiting.get(group)
    if (waiting === undefined) this.#waiting.set(group, new Set([own]))
    else waiting.add(own)
  }

  #leave(groups: readonly string[], own: Waiting): void {
    for (const group of groups) {
      const waiting = this.#waiting.get(group)
      if (waiting?.delete(own) === true && waiting.size === 0) this.#waiting.delete(group)
    }
  }
}
