/**
 * The accounts of a shop that runs on the broker. Each order is decided once, as paid or refused; a paid order is
 * shipped, and a shipped order is booked. Every step is idempotent. Pure.
 */

/** The final state of the accounts. */
export interface Balance {
  readonly orders: number
  readonly paid: number
  readonly shipped: number
  readonly booked: number
  /** Sums of money: paid by customers, and recorded by bookkeeping. */
  readonly income: number
  readonly revenue: number
  /** Orders that were paid but never shipped or booked; and orders that were shipped or booked but not paid. */
  readonly lost: readonly string[]
  readonly fromNowhere: readonly string[]
}

export class Shop {
  readonly #decided = new Map<string, boolean>()
  readonly #shipped = new Set<string>()
  readonly #booked = new Set<string>()

  /** Decides an order. Only the first decision counts. Returns whether the order is paid. */
  decide(order: string, isPaid: boolean): boolean {
    const before = this.#decided.get(order)
    if (before === undefined) this.#decided.set(order, isPaid)
    return before ?? isPaid
  }

  ship(order: string): void {
    this.#shipped.add(order)
  }

  book(order: string): void {
    this.#booked.add(order)
  }

  /** Paid orders that are not booked yet. */
  get open(): number {
    return this.#paid().filter((order) => !this.#booked.has(order)).length
  }

  balance(): Balance {
    const paid = this.#paid()
    const isPaid = new Set(paid)
    const lost = paid.filter((order) => !this.#shipped.has(order) || !this.#booked.has(order))
    const done = new Set([...this.#shipped, ...this.#booked])
    return {
      orders: this.#decided.size,
      paid: paid.length,
      shipped: this.#shipped.size,
      booked: this.#booked.size,
      income: sumOf(paid),
      revenue: sumOf(this.#booked),
      lost,
      fromNowhere: [...done].filter((order) => !isPaid.has(order)),
    }
  }

  #paid(): string[] {
    return [...this.#decided].flatMap(([order, isPaid]) => (isPaid ? [order] : []))
  }
}

/** An order is named `NAME:PRICE`. */
function sumOf(orders: Iterable<string>): number {
  let sum = 0
  for (const order of orders) sum += Number(order.split(':')[1])
  return sum
}
