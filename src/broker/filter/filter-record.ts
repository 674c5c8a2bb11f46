/**
 * What a leader leaves to its successor about the running filters of a group and topic.
 *
 * Rule: the group's recorded filter matches whatever a running filter matches, or else a lease says that the filters differ.
 * A group with one unchanging filter therefore writes nothing.
 */
import { BrokerError } from '../../base/errors.ts'
import { HOUR_MS } from '../../base/units.ts'
import type { BrokerContext } from '../context.ts'
import { encodeCommand } from '../machine/index.ts'
import type { MachineView } from '../machine/machine-view.ts'
import {
  type FilterText,
  isSameFilterText,
  NO_FILTER,
} from '../machine/subscription/subscription-commands.ts'
import type { GroupView } from '../machine/view.ts'
import { ignoreDiskFull } from '../retention/space/group-disk-space.ts'
import type { MessageFilter } from './message-filter.ts'
import { parseFilter, parseSubscription } from './parse-filter.ts'
import type { RunningFilters } from './running-filters.ts'
import { ALL_MESSAGES } from './tag-filter.ts'

/** The consume type of a classic consumer that states its filter in each pull. Its heartbeat may say `*` instead. */
export const CONSUME_ACTIVELY = 'CONSUME_ACTIVELY'

/** Stands for the previous leader's filters if they are not known. It matches every message, and equals no other filter. */
export const UNKNOWN_FILTERS: MessageFilter = {
  ...ALL_MESSAGES,
  text: { language: 'opaque', expression: '*' },
}

const LEASE_MS = 30_000
/** A lease with less time left is renewed. It exceeds the pause between two rounds of `GroupFilters`. */
const LEASE_LEFT_MS_MIN = 15_000
/** Twice the interval at which a subscription records a poll that finds nothing. */
const UNUSED_MS = 2 * HOUR_MS

export interface RecordOptions extends Pick<BrokerContext, 'view' | 'log'> {
  readonly timeWithLeader: () => number
}

/** The start of a leader's term, on each clock. */
export interface TermStart {
  readonly mono: number
  readonly logTime: number
  readonly timeWithLeader: number
}

/** Takes or renews the lease if the rule requires it. A full disk must stop no consumer, so it leaves that to a later call. */
export async function recordFilters(
  { view, log, timeWithLeader }: RecordOptions,
  group: GroupView,
  topic: string,
  { all }: RunningFilters,
): Promise<void> {
  const recorded = recordedFilter(view, group, topic)
  const isCovered =
    all.length <= 1 &&
    (isSameFilterText(recorded, NO_FILTER) ||
      all.every(({ filter }) => isSameFilterText(filter.text, recorded)))
  if (isCovered) return
  const name = leaseOf(group, topic)
  if ((view.leases.get(name)?.expiresAt ?? 0) - timeWithLeader() >= LEASE_LEFT_MS_MIN) return
  await log
    .propose(encodeCommand({ type: 'setLeases', ttlMs: LEASE_MS, names: [name] }))
    .catch(ignoreDiskFull)
}

/**
 * A filter that matches whatever the consumers of the previous leader may want; `undefined` if there were none. `first` is
 * the first filter that this leader has seen.
 */
export function inheritedFilter(
  view: MachineView,
  group: GroupView,
  topic: string,
  term: TermStart,
  first: MessageFilter,
): MessageFilter | undefined {
  if ((view.leases.get(leaseOf(group, topic))?.expiresAt ?? 0) > term.timeWithLeader) return UNKNOWN_FILTERS
  const { firstUsedAt = 0, usedAt = 0 } = view.subscriptions.find(group.id, topic)?.fields ?? {}
  const wasRead = firstUsedAt > 0 && firstUsedAt < term.logTime && term.logTime - usedAt < UNUSED_MS
  if (!wasRead && announcedFilter(group, topic) === undefined) return undefined
  const recorded = recordedFilter(view, group, topic)
  return isSameFilterText(recorded, first.text) ? first : parseRecorded(recorded)
}

/** A filter that this version cannot evaluate may match any message. */
export function parseRecorded({ language, expression }: FilterText): MessageFilter {
  try {
    return language === 'opaque' ? UNKNOWN_FILTERS : parseFilter(language, expression)
  } catch (error) {
    if (error instanceof BrokerError) return UNKNOWN_FILTERS
    throw error
  }
}

export function recordedFilter(view: MachineView, group: GroupView, topic: string): FilterText {
  const read = view.subscriptions.find(group.id, topic)?.fields.filter
  return announcedFilter(group, topic)?.text ?? read ?? NO_FILTER
}

/** The filter with which the group's classic push consumers are served. */
function announcedFilter({ classic }: GroupView, topic: string): MessageFilter | undefined {
  const isPushed = classic?.members.some((one) => !one.isBroadcasting && one.consumeType !== CONSUME_ACTIVELY)
  const subscription =
    isPushed === true ? classic?.subscriptions.find((one) => one.topic === topic) : undefined
  return subscription && parseSubscription(subscription)
}

function leaseOf({ id }: GroupView, topic: string): string {
  return `filters/${id}/${topic}`
}
