/**
 * A message that only waited behind another uses no attempt. A delivery counts when it starts, because the receiver may
 * reach the message, and becomes uncounted once the lane shows otherwise. Its number stays, so receipts remain distinct.
 */
import type { Outcome } from '../consume/balance.ts'
import { type Claim, UNCOUNTED_MAX } from '../consume/consumer.ts'
import { LEGACY_FIFO } from './legacy.ts'
import type { MachineState } from '../state.ts'
import type { Lane } from './lane.ts'

/** Waiting may use half of a claim's uncounted deliveries. The other half remains for suspensions. */
const WAITING_DELIVERIES_MAX = UNCOUNTED_MAX / 2

/** Marks the deliveries behind a lane's first message as uncounted. It runs before the lane is delivered again. */
export function excuseBehindFirst(state: MachineState, { open }: Lane<Claim>): void {
  for (const claim of open) if (claim !== open[0]) excuse(state, claim)
}

/**
 * Before a message leaves its lane. If the first message is given up, it has held up all the others. If it is consumed, it
 * has held up those whose delivery is already over.
 */
export function excuseBehindEnded(state: MachineState, ended: Claim, outcome: Outcome): void {
  const open = ended.lane?.open
  if (open?.[0] !== ended) return
  const isGivenUp = outcome === 'deadLettered' || outcome === 'skipped'
  for (const claim of open) {
    if (claim === ended || claim.acked) continue
    if (isGivenUp || claim.visibleAt <= state.timeWithLeader) excuse(state, claim)
  }
}

/** Keeps `uncounted` at or below `attempt` after a release, which may take back a delivery that was already uncounted. */
export function limitUncounted(state: MachineState, claim: Claim): void {
  if (LEGACY_FIFO[state.level]?.countsWaiting) return
  claim.uncounted = Math.min(claim.uncounted, claim.attempt)
}

/** Whether the leader withholds a message until it is first, so that all its deliveries can remain uncounted. */
export function isWithheld(claim: Claim): boolean {
  return claim.attempt >= WAITING_DELIVERIES_MAX && claim.lane?.open[0] !== claim
}

/** The message has never been first, so none of its deliveries counts, including those from an older level. */
function excuse(state: MachineState, claim: Claim): void {
  if (LEGACY_FIFO[state.level]?.countsWaiting) return
  const uncounted = Math.min(claim.attempt, UNCOUNTED_MAX)
  if (claim.uncounted === uncounted) return
  claim.uncounted = uncounted
  claim.suspended = true
  state.rows.touch(claim)
}
