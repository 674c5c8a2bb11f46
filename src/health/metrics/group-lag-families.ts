/** Consumer lag by group alone, summed from the subscriptions that the scrape has already measured. */
import type { Family } from '../../observe/prometheus.ts'
import { OTHER } from './labels.ts'
import type { SubscriptionLag } from './lag-families.ts'

/** The number of groups that have series. */
export const GROUP_LAGS_MAX = 100

/** Unconsumed messages outside lite topics, and how many of them are in flight. */
export interface GroupLag {
  readonly group: string
  lag: number
  inFlight: number
}

/** The `GROUP_LAGS_MAX` groups with the largest lag, the largest first. A group without a subscription has a lag of 0. */
export function groupLags(
  groups: Iterable<{ readonly name: string }>,
  lags: readonly SubscriptionLag[],
): GroupLag[] {
  const totals = new Map<string, GroupLag>()
  for (const { name } of groups) totals.set(name, { group: name, lag: 0, inFlight: 0 })
  for (const { group, withoutLite } of lags) {
    const total = totals.get(group)
    if (total === undefined) continue // Deleted during the scrape.
    total.lag += withoutLite.lag
    total.inFlight += withoutLite.inFlight
  }
  return [...totals.values()].sort((a, b) => b.lag - a.lag).slice(0, GROUP_LAGS_MAX)
}

/** The lag gauges by consumer group. If `labelSetsMax` is 0, one overflow series has the sum. */
export function groupLagFamilies(named: readonly GroupLag[], labelSetsMax: number): Family[] {
  const lags = labelSetsMax === 0 && named.length > 0 ? [withoutNames(named)] : named
  const gauge = (name: string, help: string, field: 'lag' | 'inFlight'): Family => ({
    type: 'gauge',
    name: `rocketmq_dledger_consumer_${name}_messages`,
    help,
    samples: lags.map((one) => ({ labels: { consumer_group: one.group }, value: one[field] })),
  })
  return [
    gauge('lag', 'Messages that a group has not consumed.', 'lag'),
    gauge('inflight', 'Messages delivered to a group and not acknowledged.', 'inFlight'),
  ]
}

function withoutNames(lags: readonly GroupLag[]): GroupLag {
  const sum = (field: 'lag' | 'inFlight'): number => lags.reduce((total, one) => total + one[field], 0)
  return { group: OTHER, lag: sum('lag'), inFlight: sum('inFlight') }
}
