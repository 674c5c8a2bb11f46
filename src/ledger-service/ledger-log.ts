/** The replicated log as ledgers use it, and the leader's confirmation of its leadership. */
import type { LogIndex } from '../base/brand.ts'
import type { ReplicatedLog } from '../broker/replicated-log.ts'

export type LedgerLog = ReplicatedLog

/**
 * Confirms leadership and returns a read index, which covers every write acknowledged before the call. It costs one
 * round of heartbeats and no log entry (thesis 6.4). Throws NOT_LEADER.
 */
export function confirmLeadership(log: LedgerLog): Promise<LogIndex> {
  return log.requests.readIndex()
}
