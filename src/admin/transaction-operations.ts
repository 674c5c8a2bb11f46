/** Administration of open transactions, on any member. Every operation runs on the leader. */
import { z } from 'zod'
import type { HalfMessage, TransactionAdmin } from '../broker/api/delivery.ts'
import type { Calls } from '../routing/calls/calls.ts'
import { EMPTY_JSON, json } from '../routing/calls/codecs.ts'
import type { EndOpenTransactionRequest, TransactionRequest } from '../rpc/generated/transactions-types.ts'
import { leaderCall, leaderRead } from './admin-call.ts'

const transaction = z.object({ transactionId: z.string() })

/** `stored` is base64. */
const SHOW = leaderRead(
  'transactions/show',
  json(transaction),
  json<{ readonly transaction: HalfMessage['transaction']; readonly stored: string }>(),
)
const END = leaderCall('transactions/end', json(transaction.extend({ commit: z.boolean() })), EMPTY_JSON)

export class TransactionOperations {
  /** The operations on this member, which must lead. */
  readonly local: TransactionAdmin
  readonly #calls: Calls

  constructor(admin: TransactionAdmin, calls: Calls) {
    this.#calls = calls
    this.local = admin
    calls.serve(SHOW, async ({ transactionId }) => {
      const shown = await admin.show(transactionId)
      return { transaction: shown.transaction, stored: Buffer.from(shown.stored).toString('base64') }
    })
    calls.serve(END, ({ transactionId, commit }) => admin.end(transactionId, commit))
  }

  /** An open transaction with its stored half message. */
  async show(request: TransactionRequest): Promise<HalfMessage> {
    const shown = await this.#calls.toLeader(SHOW, request)
    return { transaction: shown.transaction, stored: Buffer.from(shown.stored, 'base64') }
  }

  /** Commits or rolls back an open transaction. */
  end(request: EndOpenTransactionRequest): Promise<void> {
    return this.#calls.toLeader(END, request)
  }
}
