/** Routes an administrative call to the leader, and waits while there is none. */
import type { NodeId } from '../base/brand.ts'
import { BrokerError, type Outcome } from '../base/errors.ts'
import type { Clock } from '../base/ports.ts'
import type { Cluster } from './cluster.ts'
import { Deadline } from './deadline.ts'
import type { AdminCall, InternalCalls } from './internal-calls.ts'
import { isTransientRefusal, mayHaveWorked } from './retry.ts'

/** Limits both the wait for a leader and the wait for its response. */
const CALL_MS_MAX = 10_000
const RETRY_MS = 100

export interface AdminRouterOptions {
  readonly cluster: Pick<Cluster, 'leaderPlace' | 'leaderChange'>
  readonly calls: Pick<InternalCalls, 'adminCall'>
  readonly clock: Clock
  /** The known leader; 0 if there is none. */
  readonly leader: () => NodeId | 0
  /** Runs a call on this member, which must be the leader. */
  readonly run: (call: AdminCall) => Promise<unknown>
}

export class AdminRouter {
  readonly #options: AdminRouterOptions

  constructor(options: AdminRouterOptions) {
    this.#options = options
  }

  /**
   * Runs a change on the leader. The call must be safe to retry after an unknown outcome. `settle` may convert an error
   * of such a retry into the result of the call; it returns `undefined` for a real error.
   */
  async call(call: AdminCall, settle: (error: BrokerError) => unknown = () => undefined): Promise<unknown> {
    const { cluster, calls, leader, run, clock } = this.#options
    const dueMono = clock.mono() + CALL_MS_MAX
    let outcome: Outcome = 'none'
    do {
      const place = cluster.leaderPlace()
      if (place === 'never') throw new BrokerError('NO_LEADER', 'the group rejects this member', { outcome })
      try {
        if (place === 'here') return await run(call)
        if (place === 'elsewhere') return await calls.adminCall(leader() as NodeId, call, CALL_MS_MAX)
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        const settled = outcome === 'unknown' ? settle(error) : undefined
        if (settled !== undefined) return settled
        if (outcome === 'unknown' && isTransientRefusal(error)) throw mayHaveWorked(call.method, error)
        if (!isAboutLeadership(error)) throw error
        if (error.outcome === 'unknown') outcome = 'unknown'
      }
      await this.#pause()
    } while (clock.mono() < dueMono)
    throw new BrokerError('NO_LEADER', 'no leader answered in time', { outcome })
  }

  /** Runs a call that changes nothing, so its outcome is never unknown. */
  async read(call: AdminCall): Promise<unknown> {
    try {
      return await this.call(call)
    } catch (error) {
      if (!(error instanceof BrokerError) || error.outcome === 'none') throw error
      throw new BrokerError(error.code, error.message, { cause: error })
    }
  }

  /** Waits for a change of leadership, at most `RETRY_MS`. */
  async #pause(): Promise<void> {
    const { cluster, clock } = this.#options
    const pause = new Deadline(clock, clock.mono() + RETRY_MS)
    await cluster.leaderChange(pause.signal).catch(() => undefined)
    pause.close()
  }
}

function isAboutLeadership(error: BrokerError): boolean {
  return error.code === 'NOT_LEADER' || error.code === 'NO_LEADER' || error.code === 'CLOSED'
}
