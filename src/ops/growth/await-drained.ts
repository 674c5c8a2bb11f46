/** Waits until the messages of a draining broker group are consumed. */
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { NEVER_ABORTED } from '../../base/signal.ts'
import { backlogPhrases } from '../../cluster/growth/backlog.ts'
import type { DrainGroupResponse } from '../../rpc/generated/cluster-types.ts'
import type { ClusterCall } from '../clients/cluster-client.ts'
import type { Operator } from '../operator.ts'

/** Each poll is an audited call that asks every group, so polls become rarer. */
const POLL_MS = { first: 250, max: 5_000 } as const

export interface DrainPorts {
  readonly call: ClusterCall
  readonly clock: Pick<Clock, 'sleep'>
  readonly operator: Operator
}

/** Polls with dry runs, so that waiting does not undo another operator's `--cancel`. */
export async function awaitDrained(
  group: string,
  { call, clock, operator }: DrainPorts,
): Promise<DrainGroupResponse> {
  using progress = operator.startProgress()
  for (let pauseMs: number = POLL_MS.first; ; pauseMs = Math.min(2 * pauseMs, POLL_MS.max)) {
    await clock.sleep(pauseMs, NEVER_ABORTED)
    const result = await call('Drain', { group, dryRun: true })
    if (result.drained) return result
    if (result.changes.length > 0 || result.backlog === null) {
      const message = `the drain of ${group} was cancelled, or an ordered topic was placed on it: repeat the command to drain it`
      throw new BrokerError('ILLEGAL_OPERATION', message)
    }
    progress.update(`Draining ${group}: ${backlogPhrases(result.backlog).join(', ')}`)
  }
}
