/**
 * The one rule that divides a shared limit: an owner may grow only while it leaves a fraction of its own holding free
 * (the dynamic threshold of shared-buffer switches). A sole owner gets nearly the whole limit, and a smaller owner
 * finds room after it. The rule refuses only growth, so a holding above its share stays.
 *
 * Rule: `apply` depends on the fractions, so a change needs a new format level.
 */

/** A user, topic, consumer group or ledger leaves one unit free for this many that it holds. */
export const OWNER_HELD_PER_FREE = 16
/** A client leaves more, so that the other clients of its user find room too. */
export const CLIENT_HELD_PER_FREE = 8

/** An empty name has no share: a user without access control, or the unknown owner of an old row. */
export interface Owner {
  readonly user: string
  readonly clientId: string
}

export const NO_OWNER: Owner = { user: '', clientId: '' }

/** A request for more of a limit. */
export interface Demand {
  readonly capacity: number
  /** What all owners hold. */
  readonly total: number
  /** The default is 1. */
  readonly growth?: number
}

/** Whether the growth fits the limit, and the share of an owner that holds `held`, which may be an overestimate. */
export function fitsShare(
  { capacity, total, growth = 1 }: Demand,
  held: number,
  heldPerFree = OWNER_HELD_PER_FREE,
): boolean {
  return capacity - total - growth >= Math.floor((Math.min(held, total) + growth) / heldPerFree)
}

/** What each user and each of its clients holds of one limit. Holdings are derived from rows, and never stored. */
export class Holdings {
  /** The pairs of user and client that hold anything. */
  ownerCount = 0
  readonly #users = new Map<string, { amount: number; readonly clients: Map<string, number> }>()

  /** A negative change releases. */
  add({ user, clientId }: Owner, change: number): void {
    if (change === 0) return
    const ofUser = this.#users.get(user) ?? { amount: 0, clients: new Map<string, number>() }
    const { clients } = ofUser
    const amount = (clients.get(clientId) ?? 0) + change
    ofUser.amount += change
    this.ownerCount -= clients.size
    if (amount === 0) clients.delete(clientId)
    else clients.set(clientId, amount)
    this.ownerCount += clients.size
    if (clients.size === 0) this.#users.delete(user)
    else this.#users.set(user, ofUser)
  }

  ofUser({ user }: Owner): number {
    return this.#users.get(user)?.amount ?? 0
  }

  ofClient({ user, clientId }: Owner): number {
    return this.#users.get(user)?.clients.get(clientId) ?? 0
  }

  /** Whether the holdings are exactly 1 for each of these owners, which may repeat. */
  counts(owners: readonly Owner[]): boolean {
    const expected = new Holdings()
    for (const owner of owners) expected.add(owner, 1)
    return (
      expected.ownerCount === this.ownerCount &&
      owners.every((owner) => expected.ofClient(owner) === this.ofClient(owner))
    )
  }

  /** The user that holds most, and its client if one holds more than a tenth of that. Visits the clients of the user. */
  get largest(): Owner {
    const user = largestOf(this.#users, ([, { amount }]) => amount)
    if (user === undefined) return NO_OWNER
    const [name, all] = user
    const client = largestOf(all.clients, ([, amount]) => amount - all.amount / 10)
    return { user: name, clientId: client?.[0] ?? '' }
  }
}

export type HoldingsView = Pick<Holdings, 'ofUser' | 'ofClient'>

/** The holdings in a short list, of which each item counts 1. */
export function holdingsAmong<Item>(items: readonly Item[], ownerOf: (item: Item) => Owner): HoldingsView {
  const ofUser = (user: string): Owner[] => items.map(ownerOf).filter((owner) => owner.user === user)
  return {
    ofUser: ({ user }) => ofUser(user).length,
    ofClient: ({ user, clientId }) => ofUser(user).filter((owner) => owner.clientId === clientId).length,
  }
}

/** `undefined` if the growth fits. Otherwise the user or client whose share is used up, or `NO_OWNER` at the limit itself. */
export function overShare(demand: Demand, owner: Owner, holdings: HoldingsView): Owner | undefined {
  const { capacity, total, growth = 1 } = demand
  if (total + growth > capacity) return NO_OWNER
  // Far from the limit every holding fits, so none is looked up.
  if (fitsShare(demand, total, CLIENT_HELD_PER_FREE)) return undefined
  if (owner.clientId !== '' && !fitsShare(demand, holdings.ofClient(owner), CLIENT_HELD_PER_FREE))
    return owner
  if (owner.user !== '' && !fitsShare(demand, holdings.ofUser(owner)))
    return { user: owner.user, clientId: '' }
  return undefined
}

/** For example `client "17" of user "fleet"`. Empty for `NO_OWNER`. */
export function ownerText({ user, clientId }: Owner): string {
  const parts = [clientId && `client ${JSON.stringify(clientId)}`, user && `user ${JSON.stringify(user)}`]
  return parts.filter((part) => part !== '').join(' of ')
}

/** Adds the result of `overShare` to the sentence that states a limit. A refusal never names another user. */
export function shareText(limit: string, over: Owner): string {
  const share = over === NO_OWNER ? '' : `, and ${ownerText(over)} has used its share`
  return `${limit}${share}; dledger-cli status names the largest holder`
}

/** The first item with the largest positive amount. */
export function largestOf<Item>(items: Iterable<Item>, amountOf: (item: Item) => number): Item | undefined {
  let largest: Item | undefined
  let amountMax = 0
  for (const item of items) {
    const amount = amountOf(item)
    if (amount <= amountMax) continue
    largest = item
    amountMax = amount
  }
  return largest
}
