/**
 * Tells the other broker groups of the filters that run here, and learns theirs. A consumer that receives reaches a broker group
 * only when it polls there, and it does not poll while it is busy with another group's message.
 */
import { rethrowInvariant } from '../../base/assert.ts'
import { BrokerError } from '../../base/errors.ts'
import { FILTER_LIFETIME_MS } from '../../base/limits.ts'
import { Aborter } from '../../base/signal.ts'
import type { BrokerContext } from '../context.ts'
import type { FilterText } from '../machine/subscription/subscription-commands.ts'
import { distinctText } from './message-filter.ts'
import { type RunningFilters, silentMs } from './running-filters.ts'

/** A broker group that hangs delays the first receive with a new filter by this much. */
const WAIT_MS_MAX = 1_000

export interface ReportedFilter extends FilterText {
  /** The time since the filter's last use. Version 1.2.0 omits it. */
  readonly silentMs?: number
}

/** The filters that run in one broker group. */
export interface FilterReport {
  readonly brokerGroup: string
  readonly group: string
  readonly topic: string
  readonly filters: readonly ReportedFilter[]
}

export interface PeerFiltersOptions extends Pick<BrokerContext, 'view' | 'clock'> {
  /** Sends a report to another broker group's leader, and returns the filters that run there. */
  readonly exchangeFilters: (
    brokerGroup: string,
    report: FilterReport,
  ) => Promise<readonly ReportedFilter[]> | undefined
}

/** A group that fails is left out. `learnt` can still be called after the wait has ended. */
export async function exchangeWithPeers(
  { view, clock, exchangeFilters }: PeerFiltersOptions,
  own: Omit<FilterReport, 'brokerGroup'>,
  learnt: (report: FilterReport) => Promise<unknown>,
): Promise<void> {
  const ownName = view.brokerGroups.own?.name ?? ''
  const exchanges = [...view.brokerGroups.groups.keys()]
    .filter((name) => name !== ownName)
    .map(async (brokerGroup) => {
      const filters = await exchangeFilters(brokerGroup, { ...own, brokerGroup: ownName })
      if (filters !== undefined) await learnt({ ...own, brokerGroup, filters })
    })
  if (exchanges.length === 0) return
  const done = new Aborter()
  const all = Promise.all(exchanges.map((exchange) => exchange.catch(rethrowInvariant)))
  await Promise.race([all, clock.sleep(WAIT_MS_MAX, done).catch(rethrowInvariant)])
  done.abort(new BrokerError('CLOSED', 'the wait has ended'))
}

export function reportOf({ all }: RunningFilters, mono: number): ReportedFilter[] {
  return all
    .map((running) => ({ ...distinctText(running.filter), silentMs: silentMs(running, mono) }))
    .filter((reported) => reported.silentMs < FILTER_LIFETIME_MS)
}
