/** Ends the parked transactions that nobody has decided within the retention time, at a hard limit or when they take too much room. */
import { OPEN_TRANSACTION_BYTES_MAX, OPEN_TRANSACTIONS_MAX } from '../../../base/limits.ts'
import { HOUR_MS } from '../../../base/units.ts'
import type { RetentionConfig } from '../../../config/config.ts'
import type { BrokerContext } from '../../context.ts'
import { encodeCommand, encodeTransactionId } from '../../machine/index.ts'
import type { TransactionView } from '../../machine/view.ts'
import { hardLimitMs } from '../retention-kinds.ts'

/** Overdue transactions may use this share of each limit of open transactions, and of the quota for kept data. */
const ROOM_SHARE = 1 / 2

export interface ParkedOptions extends Pick<BrokerContext, 'view' | 'now'> {
  readonly config: RetentionConfig
  readonly diskBytes: () => number
}

/** The transactions that have been parked for longer than the retention time. */
export function overdueTransactions({ view, config, now }: ParkedOptions): TransactionView[] {
  if (view.transactionCounts.parked === 0) return []
  const since = now() - config.hours * HOUR_MS
  return [...view.transactions()].filter(({ parked, dueAt }) => parked && dueAt < since)
}

/** The transactions to roll back. Those that yield are the oldest. */
export function endedTransactions(options: ParkedOptions): TransactionView[] {
  const { view, config, diskBytes } = options
  const now = options.now()
  const overdue = overdueTransactions(options).sort((one, other) => other.dueAt - one.dueAt)
  const quotaBytes = (config.bytes ?? diskBytes()) / 2
  const bytesMax = ROOM_SHARE * Math.min(OPEN_TRANSACTION_BYTES_MAX, quotaBytes)
  let [count, bytes] = [0, 0]
  return overdue.filter(({ topicId, dueAt, size }) => {
    if (now - dueAt > hardLimitMs(view.topicById(topicId), config)) return true
    bytes += size
    return ++count > ROOM_SHARE * OPEN_TRANSACTIONS_MAX || bytes > bytesMax
  })
}

export async function rollBackEnded(
  options: ParkedOptions & Pick<BrokerContext, 'log' | 'logger'>,
  rolledBack: () => void,
): Promise<void> {
  for (const { transaction, topicId } of endedTransactions(options)) {
    const transactionId = encodeTransactionId({ topicId, transaction })
    options.logger.warn(
      { transactionId },
      'parked transaction rolled back: it is older than the retention time',
    )
    await options.log.propose(
      encodeCommand({ type: 'endTransaction', transaction, topicId, resolution: 'rollback' }),
    )
    rolledBack()
  }
}
