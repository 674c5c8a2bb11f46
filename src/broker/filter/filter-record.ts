/**
 * What a leader leaves to its successor about the running filters of a group and topic.
 *
 * Rule: the group's recorded filter matches whatever the only running filter matches, or else each filter has a lease, whose
 * name holds the expression. A group with one unchanging filter therefore writes nothing, and a new leader starts the lifetime of
 * that filter anew.
 *
 * While the lifetimes are paused, the leases expire but are not deleted (`GroupFilters.retains`). The latest one dates the pause.
 *
 * A lease cannot be shortened. An operator's end of a filter is therefore a second lease, which outlasts the first and cancels it.
 */
import { FILTER_LIFETIME_MS, FILTER_PAUSE_AFTER_MS } from '../../base/limits.ts'
import { HOUR_MS } from '../../base/units.ts'
import type { BrokerContext } from '../context.ts'
import type { GroupId } from '../machine/commands.ts'
import { encodeCommand } from '../machine/index.ts'
import type { MachineView } from '../machine/machine-view.ts'
import {
  type FilterText,
  isSameFilterText,
  NO_FILTER,
} from '../machine/subscription/subscription-commands.ts'
import type { GroupView } from '../machine/view.ts'
import { ignoreDiskFull } from '../retention/space/group-disk-space.ts'
import { distinctText, isNamedBy } from './message-filter.ts'
import { parseSubscription } from './parse-filter.ts'
import { type RunningFilters, silentMs } from './running-filters.ts'

/** The consume type of a classic consumer that states its filter in each pull. Its heartbeat may say `*` instead. */
export const CONSUME_ACTIVELY = 'CONSUME_ACTIVELY'

const USE_PREFIX = 'filter/'
const END_PREFIX = 'filter-end/'
/** A filter that is in use renews its lease this often. */
export const RENEWAL_MS = 30_000
const LEASE_MS = FILTER_LIFETIME_MS + RENEWAL_MS
/** Log time and monotonic time drift apart, which must not renew the lease of an inherited filter. */
const DRIFT_MS = 1_000
/** Twice the interval at which a subscription records a poll that finds nothing. */
const UNUSED_MS = 2 * HOUR_MS

export interface RecordOptions extends Pick<BrokerContext, 'view' | 'log' | 'now' | 'clock'> {
  readonly timeWithLeader: () => number
}

export class FilterRecord {
  readonly #options: RecordOptions
  #termStart = { logTime: 0, timeWithLeader: 0 }
  /** By `placeOf`, the filters that earlier leaders have leased. Computed at the first need. */
  #leased: Map<string, FilterText[]> | undefined

  constructor(options: RecordOptions) {
    this.#options = options
  }

  startTerm(): void {
    const { now, timeWithLeader } = this.#options
    this.#termStart = { logTime: now(), timeWithLeader: timeWithLeader() }
    this.#leased = undefined
  }

  /** Adds the filters that earlier leaders have left, and that have not ended. */
  inherit(group: GroupView, topic: string, into: RunningFilters): void {
    const { view, timeWithLeader, clock } = this.#options
    const adopt = (text: FilterText, usedAt: number): void => {
      const silence = timeWithLeader() - usedAt
      if (silence < FILTER_LIFETIME_MS && !this.#isCancelled(group, topic, text))
        into.adopt(text, clock.mono() - silence)
    }
    this.#leased ??= leasedFilters(view)
    const leased = (this.#leased.get(placeOf(group, topic)) ?? [])
      .filter((text) => this.#isLeased(group, topic, text))
      .map((text) => ({ text, usedAt: this.#expiry(USE_PREFIX, group, topic, text) - FILTER_LIFETIME_MS }))
    const pausedAt = Math.max(...leased.map(({ usedAt }) => usedAt)) + FILTER_PAUSE_AFTER_MS
    const wereSeveral = leased.filter(({ usedAt }) => pausedAt - usedAt < FILTER_LIFETIME_MS).length > 1
    const pauseMs = wereSeveral ? Math.max(0, timeWithLeader() - pausedAt) : 0
    for (const { text, usedAt } of leased) adopt(text, usedAt + pauseMs)
    // A new term must not count as a read.
    if (into.areSeveral) return
    const recorded = recordedFilter(view, group, topic)
    // Leases name all filters, so a recorded filter without one has ended before them.
    const isCurrent = into.all.length === 0 || into.named(recorded) !== undefined
    if (isCurrent && this.#wasRead(group, topic)) adopt(recorded, this.#termStart.timeWithLeader)
  }

  /** Whether the rule requires leases. */
  needsLeases(group: GroupView, topic: string, { all }: RunningFilters): boolean {
    if (all[0] === undefined || all.length > 1) return all.length > 1
    const { filter } = all[0]
    const recorded = recordedFilter(this.#options.view, group, topic)
    if (this.#isCancelled(group, topic, recorded)) return true
    return !isSameFilterText(recorded, NO_FILTER) && !isNamedBy(filter, recorded)
  }

  /** Whether each filter has a lease, which may have expired. */
  hasLeases(group: GroupView, topic: string, { all }: RunningFilters): boolean {
    return all.every(({ filter }) => this.#isLeased(group, topic, distinctText(filter)))
  }

  /** Takes or renews the lease of each filter. It is one command, because a lease left behind after a pause would count as ended. */
  async lease(group: GroupView, topic: string, { all }: RunningFilters): Promise<void> {
    const [now, mono] = [this.#options.timeWithLeader(), this.#options.clock.mono()]
    const renewals = all.flatMap((running) => {
      const [text, silence] = [distinctText(running.filter), silentMs(running, mono)]
      const leftMs = this.#expiry(USE_PREFIX, group, topic, text) - now
      const isValid =
        leftMs + DRIFT_MS >= FILTER_LIFETIME_MS - silence && !this.#isCancelled(group, topic, text)
      if (isValid || silence >= FILTER_LIFETIME_MS) return []
      return { name: leaseOf(USE_PREFIX, group, topic, text), ttlMs: Math.ceil(LEASE_MS - silence) }
    })
    const names = renewals.map(({ name }) => name)
    if (names.length > 0) await this.#take(names, Math.max(...renewals.map(({ ttlMs }) => ttlMs)))
  }

  /** Records that an operator has ended the filter. */
  end(group: GroupView, topic: string, text: FilterText): Promise<void> {
    return this.#take([leaseOf(END_PREFIX, group, topic, text)], LEASE_MS)
  }

  /** Whether an operator has ended the filter in the last `ms`. */
  isEndedWithin(group: GroupView, topic: string, text: FilterText, ms: number): boolean {
    return this.#expiry(END_PREFIX, group, topic, text) - LEASE_MS >= this.#options.timeWithLeader() - ms
  }

  #isLeased(group: GroupView, topic: string, text: FilterText): boolean {
    return this.#expiry(USE_PREFIX, group, topic, text) > this.#expiry(END_PREFIX, group, topic, text)
  }

  #isCancelled(group: GroupView, topic: string, text: FilterText): boolean {
    const end = this.#expiry(END_PREFIX, group, topic, text)
    return end > -Infinity && end >= this.#expiry(USE_PREFIX, group, topic, text)
  }

  #wasRead(group: GroupView, topic: string): boolean {
    const { firstUsedAt = 0, usedAt = 0 } =
      this.#options.view.subscriptions.find(group.id, topic)?.fields ?? {}
    const { logTime } = this.#termStart
    const wasUsed = firstUsedAt > 0 && firstUsedAt < logTime && logTime - usedAt < UNUSED_MS
    return wasUsed || announcedFilter(group, topic) !== undefined
  }

  #expiry(prefix: string, group: GroupView, topic: string, text: FilterText): number {
    return this.#options.view.leases.get(leaseOf(prefix, group, topic, text))?.expiresAt ?? -Infinity
  }

  /** A full disk must stop no consumer, so it leaves the lease to a later round. */
  async #take(names: readonly string[], ttlMs: number): Promise<void> {
    const command = encodeCommand({ type: 'setLeases', ttlMs, names })
    await this.#options.log.propose(command).catch(ignoreDiskFull)
  }
}

export function recordedFilter(view: MachineView, group: GroupView, topic: string): FilterText {
  const read = view.subscriptions.find(group.id, topic)?.fields.filter
  return announcedFilter(group, topic) ?? read ?? NO_FILTER
}

/** The filter with which the group's classic push consumers are served. */
function announcedFilter({ classic }: GroupView, topic: string): FilterText | undefined {
  const isPushed = classic?.members.some((one) => !one.isBroadcasting && one.consumeType !== CONSUME_ACTIVELY)
  const subscription =
    isPushed === true ? classic?.subscriptions.find((one) => one.topic === topic) : undefined
  return subscription && parseSubscription(subscription)?.text
}

/** `undefined` unless the lease records the use of a filter. */
export function parseLease(name: string): { groupId: GroupId; topic: string; text: FilterText } | undefined {
  if (!name.startsWith(USE_PREFIX)) return undefined
  const [place, language, expression] = JSON.parse(name.slice(USE_PREFIX.length)) as LeaseKey
  const slash = place.indexOf('/')
  return {
    groupId: Number(place.slice(0, slash)),
    topic: place.slice(slash + 1),
    text: { language, expression },
  }
}

function leasedFilters({ leases }: MachineView): Map<string, FilterText[]> {
  const byPlace = new Map<string, FilterText[]>()
  for (const name of leases.keys()) {
    const leased = parseLease(name)
    if (leased !== undefined)
      byPlace.getOrInsertComputed(placeOf({ id: leased.groupId }, leased.topic), () => []).push(leased.text)
  }
  return byPlace
}

type LeaseKey = readonly [place: string, language: FilterText['language'], expression: string]

function leaseOf(prefix: string, group: GroupView, topic: string, text: FilterText): string {
  return prefix + JSON.stringify([placeOf(group, topic), text.language, text.expression] satisfies LeaseKey)
}

function placeOf({ id }: Pick<GroupView, 'id'>, topic: string): string {
  return `${id}/${topic}`
}
