/** The part of `MachineView` that reads open transactions. */
import type { Millis } from '../../../base/brand.ts'
import type { TopicId } from '../commands.ts'
import type { TransactionNumber } from '../transaction/transaction-commands.ts'
import type { TransactionView } from '../view.ts'
import { TimerReads } from './timer-reads.ts'

export abstract class TransactionReads extends TimerReads {
  transaction(transaction: TransactionNumber): TransactionView | undefined {
    return this.state.transactions.byNumber.get(transaction)
  }

  /** All open transactions, including parked ones. */
  transactions(): Iterable<TransactionView> {
    return this.state.transactions.byNumber.values()
  }

  /** The topics that have transactions to check, each with the time of its earliest check. */
  checkTimes(): Iterable<readonly [topicId: TopicId, dueAt: Millis]> {
    return this.state.transactions.topics()
  }

  /** Transactions of a topic whose check is due at `time`, earliest first, at most `max`. */
  dueTransactions(topicId: TopicId, time: Millis, max: number): readonly TransactionView[] {
    return this.state.transactions.dueAt(topicId, time, max)
  }

  /** The number of open transactions, how many of them are parked, and the bytes of their half messages. */
  get transactionCounts(): { readonly open: number; readonly parked: number; readonly bytes: number } {
    const { count, parked, bytes } = this.state.transactions
    return { open: count, parked, bytes }
  }

  /** The number of open transactions in each topic that has any. */
  get transactionsByTopic(): ReadonlyMap<TopicId, number> {
    return this.state.transactions.topicCounts
  }

  get transactionBytesByTopic(): ReadonlyMap<TopicId, number> {
    return this.state.transactions.topicBytes
  }
}
