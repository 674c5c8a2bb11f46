/** The way of an administration call to the leader, wherever it is; waits while there is none. */
import type { NodeId } from '../base/brand.ts'
import { BrokerError, type Outcome } from '../base/errors.ts'
import type { Clock } from '../base/ports.ts'
import type { Cluster } from './cluster.ts'
import { Deadline } from './deadline.ts'
import type { AdminCall, InternalCalls } from './internal-calls.ts'
import { isMomentary, mayHaveWorked } from './retry.ts'

/** A call waits this long for a leader, and for its answer. */
const CALL_MS_MAX = 10_000
const RETRY_MS = 100

export interface AdminRouterOptions {
  readonly cluster: Pick<Cluster, 'leaderPlace' | 'leaderChange'>
  readonly calls: Pick<InternalCalls, 'adminCall'>
  readonly clock: Clock
  /** The member that leads, as far as is known; 0: nobody. */
  readonly leader: () => NodeId | 0
  /** Runs a call on this member, which must lead. */
  readonly run: (call: AdminCall) => Promise<unknown>
}

export class AdminRouter {
  readonly #options: AdminRouterOptions

  constructor(options: AdminRouterOptions) {
    this.#options = options
  }

  /**
   * Runs a change at the leader. A repeat after an unknown outcome must be safe; `settle` may tell what an error of such
   * a repeat means, `undefined` when it is one.
   */
  async call(call: AdminCall, settle: (error: BrokerError) => unknown = () => undefined): Promise<unknown> {
    const { cluster, calls, leader, run, clock } = this.#options
    const dueMono = clock.mono() + CALL_MS_MAX
    let outcome: Outcome = 'none'
    do {
      const place = cluster.leaderPlace()
      if (place === 'never')
        throw new BrokerError('NO_LEADER', 'the group does not take this member', { outcome })
      try {
        if (place === 'here') return await run(call)
        if (place === 'elsewhere') return await calls.adminCall(leader() as NodeId, call, CALL_MS_MAX)
      } catch (error) {
        if (!(error instanceof BrokerError)) throw error
        const settled = outcome === 'unknown' ? settle(error) : undefined
        if (settled !== undefined) return settled
        if (outcome === 'unknown' && isMomentary(error)) throw mayHaveWorked(call.method, error)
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
