/** Collects stored messages as AMQP clients get them, up to the size of one reply. */
import { DecompressionBudget } from '../message/compression.ts'
import { outgoingOf } from '../message/amqp-outgoing.ts'
import { plainMessage } from '../message/plain-message.ts'
import type { Outgoing } from './amqp-store.ts'

/** A page takes no more messages once it has this size. */
const PAGE_BYTES_TARGET = 512 * 1024

export class OutgoingPage {
  readonly #budget = new DecompressionBudget()
  #bytes = 0

  get isFull(): boolean {
    return this.#bytes >= PAGE_BYTES_TARGET || this.#budget.isSpent
  }

  /** `deliveryCount` is the number of earlier attempts. */
  async add(stored: Uint8Array, deliveryCount: number, canExpire: boolean): Promise<Outgoing> {
    const outgoing = outgoingOf(await plainMessage(stored, this.#budget), deliveryCount, this.#budget)
    this.#bytes += outgoing.bytes.length
    return canExpire ? outgoing : { bytes: outgoing.bytes, expiresAtMs: 0 }
  }
}
