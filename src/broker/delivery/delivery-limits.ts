/**
 * Decides on the leader how many messages a consumer group may be given now, under its delivery rate and its in-flight limit.
 * Every planner asks `roomFor`, reserves what it has planned, and reports what it has delivered.
 *
 * The rate is a token bucket. A reserved token stays in the bucket until its message is delivered, so a stalled log cannot
 * collect a burst. Rule: any period of T seconds has at most `1 + rate * (T + BURST_SECONDS)` deliveries.
 *
 * Askers take turns: each leaves a share for every waiting asker that was served less recently. Turns belong to keys and not
 * to calls, because a long poll can end before its turn comes.
 */
import { assert } from '../../base/assert.ts'
import type { BrokerContext } from '../context.ts'
import type { GroupId } from '../machine/commands.ts'
import type { GroupView } from '../machine/view.ts'

/** Half of the 10% by which 10 seconds may exceed the rate. */
const BURST_SECONDS = 0.5
/** The bucket must hold the tokens of this period before it gives any, so that a high rate is served in batches. */
const BATCH_SECONDS = 0.02
const SLEEP_MS_MIN = 10
/** A count of the held messages that examines more rows than this postpones the next count in proportion. */
const FREE_COUNT_ROWS = 256
const COUNT_PAUSE_MS_PER_ROW = 0.002
const TURNS_MAX = 1 << 17
/** The rate counts as reached for this long after the bucket was empty. */
const REACHED_MS = 5_000

/** A wait list, a pulled queue or a link. */
export interface Asker {
  readonly key: string
  /** A pull claims no message, so the in-flight limit does not apply to it. */
  readonly isPull?: boolean
  /** Called once after a refusal, when the asker should ask again. Absent if it returns by itself (`expect`). */
  readonly wake?: () => void
}

/** Messages that were planned and are not delivered yet. */
export interface Reservation {
  readonly count: number
  /** Returns all but `count` messages. */
  shrink(count: number): void
  /** Ends the reservation. Only the first call has an effect. */
  end(deliveredCount: number): void
}

interface Budget {
  readonly groupId: GroupId
  rate: number
  tokens: number
  refilledMono: number
  emptyMono: number
  reserved: number
  /** The last count of the held messages, plus the deliveries since then. */
  heldBound: number
  nextCountMono: number
  isCountPostponed: boolean
  readonly waiting: Set<Asker>
  /** By key, the time until which a share is left for an asker that returns by itself. */
  readonly expected: Map<string, number>
  /** By key, the value of `turn` when it was last served. */
  readonly turns: Map<string, number>
  turn: number
  timer: { readonly dueMono: number; readonly cancel: () => void } | undefined
}

export type DeliveryLimitsOptions = Pick<BrokerContext, 'view' | 'clock' | 'now'>

/** Planners consult `DeliveryLimits` only for such a group. */
export function isLimited({ policy }: GroupView): boolean {
  return (policy.deliveryRateMax ?? 0) > 0 || (policy.inFlightMax ?? 0) > 0
}

export class DeliveryLimits {
  readonly #options: DeliveryLimitsOptions
  readonly #budgets = new Map<GroupId, Budget>()
  /** The budgets in which an asker may wait for an acknowledgement. */
  readonly #full = new Set<Budget>()
  #leadingSinceMono = 0

  constructor(options: DeliveryLimitsOptions) {
    this.#options = options
  }

  /** Empties every bucket, because the previous leader may have just spent its tokens. */
  leadershipChanged(): void {
    for (const budget of this.#budgets.values()) this.#close(budget)
    this.#leadingSinceMono = this.#options.clock.mono()
  }

  /** The number of messages, at most `wanted`, that the asker may plan now. After 0, the asker waits until `wake` or `leave`. */
  roomFor(group: GroupView, asker: Asker, wanted: number): number {
    const budget = this.#budgetOf(group)
    const rateRoom = this.#rateRoom(budget, group)
    const claimRoom = rateRoom === 0 ? 0 : Math.min(rateRoom, this.#inFlightRoom(budget, group, wanted))
    const room = asker.isPull === true ? rateRoom : claimRoom
    const share = room === 0 ? 0 : Math.floor(room / (1 + this.#countBefore(budget, asker, claimRoom > 0)))
    if (share > 0) {
      budget.waiting.delete(asker)
      budget.expected.delete(asker.key)
    } else if (asker.wake !== undefined) {
      budget.waiting.add(asker)
      this.#scheduleWake(budget, rateRoom, room)
    }
    return Math.min(share, wanted)
  }

  /** Call it in the same turn as `roomFor`, with at most its result. The keys move to the end of the rotation. */
  reserve(group: GroupView, count: number, ...keys: readonly string[]): Reservation {
    const budget = this.#budgetOf(group)
    if (budget.turns.size >= TURNS_MAX) budget.turns.clear()
    for (const key of keys) budget.turns.set(key, ++budget.turn)
    budget.reserved += count
    let left = count
    const release = (keptCount: number, deliveredCount: number): void => {
      if (left === 0) return
      assert(keptCount + deliveredCount <= left, 'a planner delivers only what it has reserved')
      this.#rateRoom(budget, group)
      budget.reserved -= left - keptCount
      budget.tokens -= deliveredCount
      budget.heldBound += deliveredCount
      left = keptCount
      if (budget.waiting.size > 0) this.#wakeIn(budget, 0)
    }
    return {
      get count() {
        return left
      },
      shrink: (kept) => release(kept, 0),
      end: (delivered) => release(0, delivered),
    }
  }

  /** Leaves a share for an asker that will ask within `withinMs`. */
  expect(group: GroupView, key: string, withinMs: number): void {
    const { expected } = this.#budgetOf(group)
    if (expected.size >= TURNS_MAX) expected.clear()
    expected.set(key, this.#options.clock.mono() + withinMs)
  }

  leave(groupId: GroupId, asker: Asker): void {
    const budget = this.#budgets.get(groupId)
    if (budget?.waiting.delete(asker) === true && budget.waiting.size === 0) this.#rest(budget)
  }

  /** Sorts items so that the least recently served key comes first. */
  leastRecentlyServedFirst<T>(groupId: GroupId, items: Iterable<T>, keyOf: (item: T) => string): T[] {
    const turns = this.#budgets.get(groupId)?.turns
    return Array.from(items, (item) => ({ item, turn: turns?.get(keyOf(item)) ?? 0 }))
      .sort((one, other) => one.turn - other.turn)
      .map(({ item }) => item)
  }

  /** Whether the group has used up its rate lately. */
  isRateReached(groupId: GroupId): boolean {
    const budget = this.#budgets.get(groupId)
    return (
      budget !== undefined && budget.rate > 0 && this.#options.clock.mono() - budget.emptyMono < REACHED_MS
    )
  }

  /** Entries were applied or a deadline has passed, so messages may have left their consumers. */
  claimsChanged(): void {
    if (this.#full.size === 0) return
    for (const budget of Array.from(this.#full)) this.#wake(budget)
  }

  /** A limit may have been changed or removed. */
  catalogChanged(): void {
    for (const budget of Array.from(this.#budgets.values())) this.#wake(budget)
  }

  #budgetOf({ id, policy }: GroupView): Budget {
    let budget = this.#budgets.get(id)
    if (budget === undefined) {
      budget = {
        groupId: id,
        rate: policy.deliveryRateMax ?? 0,
        tokens: 0,
        refilledMono: this.#leadingSinceMono,
        emptyMono: Number.NEGATIVE_INFINITY,
        reserved: 0,
        heldBound: Number.POSITIVE_INFINITY,
        nextCountMono: 0,
        isCountPostponed: false,
        waiting: new Set(),
        expected: new Map(),
        turns: new Map(),
        turn: 0,
        timer: undefined,
      }
      this.#budgets.set(id, budget)
    }
    return budget
  }

  /** Refills the bucket at the rate that has applied so far, and then adopts the current one. */
  #rateRoom(budget: Budget, { policy }: GroupView): number {
    const nowMono = this.#options.clock.mono()
    const refilled = Math.max(0, budget.tokens) + (budget.rate * (nowMono - budget.refilledMono)) / 1_000
    budget.refilledMono = nowMono
    budget.rate = policy.deliveryRateMax ?? 0
    budget.tokens = Math.min(refilled, capacityOf(budget))
    if (budget.rate === 0) return Number.POSITIVE_INFINITY
    const free = budget.tokens - budget.reserved
    if (free >= batchOf(budget)) return Math.floor(free)
    budget.emptyMono = nowMono
    return 0
  }

  /** Counts the held messages only if the upper bounds leave less room than is wanted. */
  #inFlightRoom(budget: Budget, group: GroupView, wanted: number): number {
    const { view, clock, now } = this.#options
    const max = group.policy.inFlightMax ?? 0
    if (max === 0) return Number.POSITIVE_INFINITY
    const room = (): number => max - budget.reserved - Math.min(group.inFlight, budget.heldBound)
    if (room() >= wanted) return room()
    budget.isCountPostponed = clock.mono() < budget.nextCountMono
    if (!budget.isCountPostponed) {
      const { count, rowCount } = view.heldByGroup(group.id, now())
      budget.heldBound = count
      budget.nextCountMono = rowCount > FREE_COUNT_ROWS ? clock.mono() + rowCount * COUNT_PAUSE_MS_PER_ROW : 0
    }
    return Math.max(0, room())
  }

  /** The number of other askers that wait, could be served, and were served less recently. */
  #countBefore({ waiting, expected, turns }: Budget, { key }: Asker, mayClaim: boolean): number {
    const nowMono = this.#options.clock.mono()
    const own = turns.get(key) ?? 0
    let count = 0
    for (const other of waiting)
      if ((mayClaim || other.isPull === true) && (turns.get(other.key) ?? 0) < own) count++
    for (const [other, untilMono] of expected) {
      if (untilMono <= nowMono) expected.delete(other)
      else if (mayClaim && (turns.get(other) ?? 0) < own) count++
    }
    return count
  }

  /** Arranges the wake-up for an asker that has found `room` messages before the shares of others. */
  #scheduleWake(budget: Budget, rateRoom: number, room: number): void {
    if (rateRoom === 0) {
      const needed = budget.reserved + batchOf(budget)
      // Otherwise the end of a reservation wakes the askers.
      if (needed <= capacityOf(budget))
        this.#wakeIn(
          budget,
          Math.max(SLEEP_MS_MIN, Math.ceil(((needed - budget.tokens) / budget.rate) * 1_000)),
        )
    } else if (room > 0) this.#wakeIn(budget, SLEEP_MS_MIN)
    else {
      this.#full.add(budget)
      if (budget.isCountPostponed)
        this.#wakeIn(budget, Math.max(1, Math.ceil(budget.nextCountMono - this.#options.clock.mono())))
    }
  }

  #wakeIn(budget: Budget, ms: number): void {
    const { clock } = this.#options
    const dueMono = clock.mono() + ms
    if (budget.timer !== undefined && budget.timer.dueMono <= dueMono) return
    budget.timer?.cancel()
    budget.timer = { dueMono, cancel: clock.timer(ms, () => this.#wake(budget)) }
  }

  /** Wakes the askers in turn for as long as there is room. An asker plans before its `wake` returns. */
  #wake(budget: Budget): void {
    const group = this.#options.view.groupById(budget.groupId)
    const askers = this.leastRecentlyServedFirst(budget.groupId, budget.waiting, ({ key }) => key)
    if (group === undefined || !isLimited(group)) {
      this.#close(budget)
      for (const asker of askers) asker.wake?.()
      return
    }
    this.#rest(budget)
    let rateRoom = this.#rateRoom(budget, group)
    let isFull = false
    for (const asker of askers) {
      const isPull = asker.isPull === true
      if (rateRoom > 0 && !isPull) isFull ||= this.#inFlightRoom(budget, group, 1) === 0
      if (rateRoom === 0 || (isFull && !isPull)) this.#scheduleWake(budget, rateRoom, 0)
      else if (budget.waiting.delete(asker)) {
        asker.wake?.()
        rateRoom = this.#rateRoom(budget, group)
      }
    }
  }

  #rest(budget: Budget): void {
    budget.timer?.cancel()
    budget.timer = undefined
    this.#full.delete(budget)
  }

  #close(budget: Budget): void {
    this.#rest(budget)
    budget.waiting.clear()
    this.#budgets.delete(budget.groupId)
  }
}

/** The extra token keeps a low rate from losing the time by which its consumer is late. */
function capacityOf({ rate }: Budget): number {
  return rate === 0 ? 0 : 1 + rate * BURST_SECONDS
}

function batchOf({ rate }: Budget): number {
  return Math.max(1, rate * BATCH_SECONDS)
}
