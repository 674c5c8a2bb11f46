/**
 * Enforces each owner's share of a limit that only the leader knows, such as memory. An operation is charged from its admission
 * until it is applied; otherwise several batches in flight could together exceed the share.
 */
import {
  type Demand,
  Holdings,
  type HoldingsView,
  overShare,
  type Owner,
} from '../../base/access/fair-share.ts'

/** The fraction of the MQTT or AMQP memory budget that is reserved for new connections. */
export const CONNECT_RESERVE_SHARE = 1 / 32

export class PendingGrowth {
  readonly #holdings = new Holdings()
  readonly #byBatch = new Map<object, (readonly [Owner, number])[]>()
  #total = 0

  /**
   * Reserves `demand.growth` until `release`. If the growth does not fit, returns the owner whose share is exceeded, as
   * `overShare` does.
   */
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

  /** Frees the reservations of a batch that has been applied or has failed. */
  release(batch: object): void {
    for (const [owner, growth] of this.#byBatch.get(batch) ?? []) this.#count(owner, -growth)
    this.#byBatch.delete(batch)
  }

  #count(owner: Owner, change: number): void {
    this.#holdings.add(owner, change)
    this.#total += change
  }
}
