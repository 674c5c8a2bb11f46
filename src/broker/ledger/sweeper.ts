/** On the leader, proposes the deletion of expired entries and snapshots, so that ledgers without appends also expire them. */
import { millis } from '../../base/brand.ts'
import type { BrokerContext } from '../context.ts'
import { LeaderJob } from '../leader-job.ts'
import { encodeLedgerCommand } from '../machine/ledger/command-codec.ts'
import type { LedgersView } from '../machine/ledger/view.ts'
import type { ReplicatedLog } from '../replicated-log.ts'

const CHECK_EVERY_MS = 1_000
const END_OF_TIME = millis(Number.MAX_SAFE_INTEGER)

export interface LedgerSweeperOptions extends Pick<BrokerContext, 'clock' | 'now' | 'logger'> {
  readonly ledgers: LedgersView
  readonly log: Pick<ReplicatedLog, 'propose'>
  /** The time of the leases of snapshots. */
  readonly timeWithLeader: () => number
}

export function ledgerSweeperJob(options: LedgerSweeperOptions): LeaderJob {
  const { ledgers, log, now, timeWithLeader, clock, logger } = options
  const isDue = (): boolean => {
    for (const { snapshots, uploads } of ledgers.ledgers())
      if (snapshots.length > 1 || uploads.length > 0) return true
    return ledgers.isExpiryDue(END_OF_TIME)
  }
  const round = async (): Promise<void> => {
    if (ledgers.isExpiryDue(now()) || ledgers.hasExpiredSnapshots(timeWithLeader()))
      await log.propose(encodeLedgerCommand({ type: 'expireLedgers' }))
  }
  const phrase = 'ledger cleanup failed'
  return new LeaderJob({
    name: 'ledger_sweeper',
    phrase,
    everyMs: CHECK_EVERY_MS,
    isDue,
    round,
    clock,
    logger,
  })
}
