/**
 * Lists the retained messages that match a new subscription. A long search belongs to its subscription and not to a call: it
 * keeps its cursor when the call times out, and the repeated call waits for the same search.
 */
import { CONNECTIONS, type Owner, type Scheduler } from '../../base/scheduler.ts'
import type { BrokerContext } from '../context.ts'
import type { Filter, HeldMessage, Subscription } from '../machine/mqtt/mqtt-rows.ts'
import type { RetainedRange } from './mqtt-store.ts'

const STEP_NODES = 256
/** A search that took this long may have outlasted its call, so its result is kept as long for the repeated call. */
const SLOW_MS = 2_000

export type RetainedSearchesOptions = Pick<BrokerContext, 'view' | 'clock' | 'scheduler'>

export class RetainedSearches {
  readonly #options: RetainedSearchesOptions
  readonly #searches = new Map<string, Promise<number[]>>()
  /** Each user's last long search. A user's searches run in sequence, so that only one holds a partial result. */
  readonly #last = new Map<Owner, Promise<unknown>>()
  /** The ids of a filter's subscriptions by `retainedEnd`, which is unique. Rebuilt when an end is missing. */
  readonly #byEnd = new WeakMap<Filter, ReadonlyMap<number, number>>()

  constructor(options: RetainedSearchesOptions) {
    this.#options = options
  }

  /** See `MqttStore.retained`. */
  list(range: RetainedRange): Promise<number[]> {
    const { clock } = this.#options
    const key = `${range.start} ${range.end} ${range.countMax} ${range.filter}`
    const known = this.#searches.get(key)
    if (known !== undefined) return known
    const startMono = clock.mono()
    const result = this.#search(range).finally(() => {
      if (clock.mono() - startMono < SLOW_MS) this.#searches.delete(key)
      else clock.timer(SLOW_MS, () => this.#searches.delete(key))
    })
    this.#searches.set(key, result)
    return result
  }

  async #search(range: RetainedRange): Promise<number[]> {
    const { view, scheduler } = this.#options
    // Most searches end with their first step, which therefore does not wait behind long searches.
    if (scheduler.mustWait(CONNECTIONS)) await scheduler.wait(CONNECTIONS)
    const cursor = new SearchCursor(view.mqtt.retained.search(range.filter), range, scheduler)
    const ids = cursor.step()
    if (ids !== undefined) return ids
    const subscription = this.#subscriptionOf(range)
    if (subscription === undefined) return []
    const { user } = subscription.session.fields
    const result = this.#finish(subscription, cursor, this.#last.get(user))
    this.#last.set(user, result)
    return result.finally(() => {
      if (this.#last.get(user) === result) this.#last.delete(user)
    })
  }

  async #finish(
    { id, fields: { retainedEnd }, session }: Subscription,
    cursor: SearchCursor,
    previous: Promise<unknown> | undefined,
  ): Promise<number[]> {
    const { view, scheduler } = this.#options
    const { user } = session.fields
    await Promise.allSettled([previous])
    for (;;) {
      if (scheduler.mustWait(user)) await scheduler.wait(user)
      if (view.mqtt.subscriptions.get(id)?.fields.retainedEnd !== retainedEnd) return []
      const ids = cursor.step()
      if (ids !== undefined) return ids
    }
  }

  #subscriptionOf({ filter: text, end }: RetainedRange): Subscription | undefined {
    const { view, scheduler } = this.#options
    const filter = view.mqtt.filterTree.get(text)
    if (filter === undefined) return undefined
    let byEnd = this.#byEnd.get(filter)
    if (byEnd?.has(end) !== true) {
      const owed = [...filter.subscriptions].filter(({ fields }) => fields.retainedStart < fields.retainedEnd)
      byEnd = new Map(owed.map(({ id, fields }) => [fields.retainedEnd, id]))
      this.#byEnd.set(filter, byEnd)
      scheduler.charge(filter.subscriptions.size)
    }
    const subscription = view.mqtt.subscriptions.get(byEnd.get(end) ?? 0)
    return subscription?.fields.retainedEnd === end ? subscription : undefined
  }
}

class SearchCursor {
  readonly #nodes: Iterator<HeldMessage | undefined>
  readonly #range: RetainedRange
  readonly #scheduler: Scheduler
  #ids: number[] = []
  /** The end of the id range that is still of interest. It is lowered once `countMax` smaller ids have been found. */
  #end: number

  constructor(nodes: Iterable<HeldMessage | undefined>, range: RetainedRange, scheduler: Scheduler) {
    this.#nodes = nodes[Symbol.iterator]()
    this.#range = range
    this.#scheduler = scheduler
    this.#end = range.end
  }

  /** The result, if this step completes the search. */
  step(): number[] | undefined {
    const { start, countMax } = this.#range
    for (let n = 0; n < STEP_NODES; n++) {
      const next = this.#nodes.next()
      if (next.done === true) return this.#keepLowest()
      this.#scheduler.charge(1)
      const id = next.value?.id
      if (id !== undefined && id >= start && id < this.#end) this.#ids.push(id)
    }
    if (this.#ids.length > 2 * countMax) this.#end = this.#keepLowest().at(-1) ?? start
    return undefined
  }

  #keepLowest(): number[] {
    this.#scheduler.charge(this.#ids.length)
    this.#ids = this.#ids.sort((one, other) => one - other).slice(0, this.#range.countMax)
    return this.#ids
  }
}
