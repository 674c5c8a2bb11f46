/**
 * The share of a user in the topics, consumer groups and ledgers, and in the memory of the catalog. The catalog stores no creator,
 * so a user holds every name that it may create. That holding is the same on all members and after a restart.
 */
import type { Catalog, CatalogItem, CatalogLimit, Creation } from '../base/access/creation.ts'
import { fitsShare } from '../base/access/fair-share.ts'
import { topicOfQueueGroup } from '../base/amqp/names.ts'
import { BrokerError } from '../base/errors.ts'
import type { Clock } from '../base/ports.ts'
import { onTopic } from './permission.ts'
import type { Principal } from './principal.ts'

const RECOUNT_MS = 10_000

export class CreationShares {
  readonly #catalog: Catalog
  readonly #clock: Clock
  /** What the other users hold, by limit and user. Until the next count, all growth is charged to the user. */
  readonly #foreignAmounts = new Map<string, number>()
  /** By limit, the growth of this member's creations in progress. */
  readonly #pending = new Map<string, number>()
  /** The creations in progress. A retry shares the reservation of its original. */
  readonly #running = new Map<string, { readonly limits: readonly CatalogLimit[]; calls: number }>()
  #recountMono = 0

  constructor(catalog: Catalog, clock: Clock) {
    this.#catalog = catalog
    this.#clock = clock
  }

  /** LIMIT_REACHED if the creation exceeds a share of the user. */
  refusal(principal: Principal, creation: Creation): BrokerError | undefined {
    return this.#refusal(principal, this.#catalog(creation), creation.count)
  }

  /** Runs `create` or rejects with the refusal. The room is reserved meanwhile, so that a burst cannot exceed the share. */
  async during<T>(principal: Principal, creation: Creation, create: () => Promise<T>): Promise<T> {
    const key = JSON.stringify([principal.name, creation.type, creation.name, creation.queueCount])
    const running = this.#running.get(key) ?? { limits: this.#catalog(creation), calls: 0 }
    if (running.calls++ === 0) {
      const refusal = this.#refusal(principal, running.limits)
      if (refusal !== undefined) throw refusal
      this.#reserve(running.limits, 1)
      this.#running.set(key, running)
    }
    try {
      return await create()
    } finally {
      if (--running.calls === 0) {
        this.#reserve(running.limits, -1)
        this.#running.delete(key)
      }
    }
  }

  #reserve(limits: readonly CatalogLimit[], sign: 1 | -1): void {
    for (const { noun, growth } of limits)
      this.#pending.set(noun, (this.#pending.get(noun) ?? 0) + sign * growth)
  }

  #refusal(principal: Principal, limits: readonly CatalogLimit[], count = 1): BrokerError | undefined {
    for (const limit of limits) {
      const { capacity, noun } = limit
      const total = limit.total + (this.#pending.get(noun) ?? 0)
      const demand = { capacity, total, growth: limit.growth * count }
      if (fitsShare(demand, total)) continue
      if (fitsShare(demand, Math.max(0, total - this.#foreignAmount(principal, limit)))) continue
      const text = `a broker group has at most ${capacity} ${noun}, and the request exceeds the share of user "${principal.name}": delete unused ones`
      return new BrokerError('LIMIT_REACHED', text)
    }
    return undefined
  }

  #foreignAmount(principal: Principal, { noun, total, items }: CatalogLimit): number {
    if (this.#clock.mono() >= this.#recountMono) {
      this.#foreignAmounts.clear()
      this.#recountMono = this.#clock.mono() + RECOUNT_MS
    }
    const key = `${noun}:${principal.name}`
    const amount =
      this.#foreignAmounts.get(key) ??
      items().reduce((rest, item) => (holds(principal, item) ? rest - item.amount : rest), total)
    this.#foreignAmounts.set(key, amount)
    return amount
  }
}

/** A JMS consumer creates its consumer group without the Create permission. */
function holds(principal: Principal, { type, name, subscriber }: CatalogItem): boolean {
  if (subscriber !== undefined) return subscriber === principal.name
  const queue = type === 'Group' ? topicOfQueueGroup(name) : undefined
  if (queue !== undefined && principal.may(onTopic(queue, 'Sub'))) return true
  return principal.may({ actions: ['Create', 'AutoCreate'], resource: { type, name } })
}
