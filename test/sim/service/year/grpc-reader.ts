/** A gRPC consumer, which also abandons messages and dead-letters them. */
import { assert } from '../../../../src/base/assert.ts'
import { INVISIBLE_MS_MAX } from '../../../../src/base/limits.ts'
import { Aborter } from '../../../../src/base/signal.ts'
import { parseFilter } from '../../../../src/broker/filter/parse-filter.ts'
import type { ReceivedMessage } from '../../../../src/broker/leader-port.ts'
import { keyOf } from '../clients/messages.ts'
import type { Group } from './group.ts'
import type { Account } from './oracle.ts'
import type { Reader } from './reader.ts'

const ALL = parseFilter('tag', '*')

export class GrpcReader implements Reader {
  readonly account: Account
  readonly #group: Group

  constructor(group: Group, account: Account) {
    this.#group = group
    this.account = account
  }

  async consume(count: number, waitMs: number): Promise<number> {
    const messages = await this.#receive(count, waitMs)
    if (messages.length === 0) return 0
    const request = { ...this.#newRequest(), receipts: messages.map(({ receipt }) => receipt) }
    const results = await this.#group.call('ack', ({ broker }) => broker.operations.ack(request))
    assert(results.every(Boolean), 'a fresh receipt is valid', { group: this.account.name })
    for (const { stored } of messages) this.account.acknowledged(keyOf(stored))
    return messages.length
  }

  /** In a FIFO group, the second receive parks what waits behind the first. */
  async hold(count: number): Promise<void> {
    await this.#receive(1, 0)
    await this.#receive(count, 0)
  }

  letGo(): Promise<void> {
    const { name } = this.account
    return this.#group.call('terminate', ({ broker }) => broker.operations.terminate(name, name))
  }

  async deadLetter(count: number): Promise<void> {
    for (const { receipt, stored } of await this.#receive(count, 0)) {
      const { name: group, topic } = this.account
      const request = { ...this.#newRequest(), group, topic: topic.name, receipt, messageId: keyOf(stored) }
      const isValid = await this.#group.call('forward', ({ broker }) => broker.deadLetters.forward(request))
      assert(isValid, 'a fresh receipt is valid', { group: this.account.name })
      this.account.deadLettered(keyOf(stored))
    }
  }

  async #receive(messagesMax: number, waitMs: number): Promise<readonly ReceivedMessage[]> {
    const { name: group, topic } = this.account
    const request = { ...this.#newRequest(), group, topic: topic.name, filter: ALL, messagesMax }
    const messages = await this.#group.call('receive', ({ broker, clock }) =>
      broker.operations.receive({
        ...request,
        invisibleMs: INVISIBLE_MS_MAX,
        autoRenew: false,
        pollUntilMono: clock.mono() + 20 + waitMs,
        signal: new Aborter(),
      }),
    )
    for (const { stored } of messages) this.account.delivered(keyOf(stored))
    return messages
  }

  #newRequest(): { readonly requestKey: Uint8Array; readonly clientId: string } {
    return { requestKey: this.#group.cluster.newRequestKey(), clientId: this.account.name }
  }
}
