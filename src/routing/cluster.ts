/** The front end's view of a broker group: where the leader is, and how to call it on another member. */
import type { Signal } from '../base/signal.ts'

/** Where this member believes the leader is. `never`: do not wait for one, as when the group rejects this member. */
export type LeaderPlace = 'here' | 'elsewhere' | 'nobody' | 'never'

/** The leadership of a broker group, as one member sees it. */
export interface Leadership {
  leaderPlace(): LeaderPlace
  /** Why the place is `never`, unless the reason is that the group rejects this member. */
  readonly outage?: string
  /**
   * Resolves when this member next learns of a change of the place, the leader or the term. Rejects with the signal's
   * reason when it aborts.
   */
  leaderChange(signal: Signal): Promise<void>
}

/** A broker group for a `Router`. */
export interface Cluster<Head, Request, Reply> extends Leadership {
  /**
   * Runs the call's leader part on the leader.
   * Throws the leader part's error, or `BrokerError` NOT_LEADER, NO_LEADER, BUSY or CLOSED if forwarding fails; the
   * outcome is `none` only if the request certainly never reached the leader. Aborting the signal also aborts the
   * leader part, and the promise rejects soon afterwards unless a response was already in flight.
   */
  callLeader(head: Head, request: Request, signal: Signal): Promise<Reply>
}
