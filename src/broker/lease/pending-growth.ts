/**
 * Shares of a limit that only the leader knows, such as memory. The growth of an operation counts from its admission,
 * because a few batches that are not applied yet could otherwise take the room that their owner must leave.
 */
import {
  type Demand,
  Holdings,
  type HoldingsView,
  overShare,
  type Owner,
} from '../../base/access/fair-share.ts'

/** Only new connections can use this share of the memory of MQTT or AMQP. */
export const CONNECT_RESERVE_SHARE = 1 / 32

export class PendingGrowth {
  readonly #holdings = new Holdings()
  readonly #byBatch = new Map<object, (readonly [Owner, number])[]>()
  #total = 0

  /** As `overShare`. Growth that fits counts until `release`. */
  take(batch: object, demand: Required<Demand>, owner: Owner, applied: HoldingsView): Owner | undefined {
    const { capacity, total, growth } = demand
    if (growth <= 0) return undefined
    const over = overShare({ capacity, total: total + this.#total, growth }, owner, {
      ofUser: () => applied.ofUser(owner) + this.#holdings.ofUser(owner),
      ofClient: () => applied.ofClient(owner) + this.#holdings.ofClient(owner),
    })
    if (over !== undefined) return over
    const taken = this.#byBatch.get(batch) ?? []
    // The owner is copied because the user of a session can change.
    taken.push([{ user: owner.user, clientId: owner.clientId }, growth])
    this.#byBatch.set(batch, taken)
    this.#count(owner, growth)
    return undefined
  }

  /** Call it when the batch has been applied or has failed. */
  release(batch: object): void {
    for (const [owner, growth] of this.#byBatch.get(batch) ?? []) this.#count(owner, -growth)
    this.#byBatch.delete(batch)
  }

  #count(owner: Owner, change: number): void {
    this.#holdings.add(owner, change)
    this.#total += change
  }
}
