/** Builds the parts of a broker that hand messages to waiting consumers, and that act when a deadline or timer is due. */
import { GroupProtocols } from '../classic/group-protocols.ts'
import { ClientLiveness } from '../consume/client-liveness.ts'
import { DeadlineDriver } from '../consume/settle/deadline-driver.ts'
import { Receivers } from '../consume/receive/receivers.ts'
import { DeliveryLimits } from '../delivery/delivery-limits.ts'
import { TimerDriver } from '../timer/timer-driver.ts'
import { TimerMetrics } from '../timer/timer-metrics.ts'
import type { Foundation } from './foundation.ts'
import { GroupFilters } from '../filter/group-filters.ts'
import type { PeerFiltersOptions } from '../filter/peer-filters.ts'
import { SubscriptionUses } from '../subscription/subscription-uses.ts'

export interface Delivery {
  readonly liveness: ClientLiveness
  readonly protocols: GroupProtocols
  readonly uses: SubscriptionUses
  readonly filters: GroupFilters
  readonly limits: DeliveryLimits
  readonly receivers: Receivers
  readonly deadlines: DeadlineDriver
  readonly timers: TimerDriver
  readonly timerMetrics: TimerMetrics
}

export function wireDelivery(parts: Foundation): Delivery {
  const { context, jobs, matcher, traffic, time, groupSpace: space } = parts
  const liveness = new ClientLiveness()
  const protocols = new GroupProtocols(context)
  const uses = new SubscriptionUses(context)
  const timeWithLeader = (): number => time.timeWithLeader()
  const exchangeFilters: PeerFiltersOptions['exchangeFilters'] = (brokerGroup, report) =>
    parts.options.host.subscriptionsAt?.(brokerGroup).exchangeFilters(report)
  const filters = jobs.add('leader', new GroupFilters({ ...context, uses, timeWithLeader, exchangeFilters }))
  const limits = new DeliveryLimits(context)
  const receivers = new Receivers({
    ...context,
    limits,
    matcher,
    protocols,
    filters,
    traffic,
    clock: parts.clientClock,
  })
  const pump = (): void => {
    limits.claimsChanged()
    receivers.pumpAll()
  }
  const deadlines = jobs.add('leader', new DeadlineDriver({ ...context, liveness, space, pump }))
  const timerMetrics = new TimerMetrics()
  const timers = jobs.add('leader', new TimerDriver({ ...context, space, metrics: timerMetrics, time }))
  return { liveness, protocols, uses, filters, limits, receivers, deadlines, timers, timerMetrics }
}
