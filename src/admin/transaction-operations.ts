/** Administration of open transactions, on any member. Every operation runs on the leader. */
import { BrokerError } from '../base/errors.ts'
import type { HalfMessage, TransactionAdmin } from '../broker/transaction/transaction-admin.ts'
import type { AdminRouter } from '../routing/admin-router.ts'
import type { AdminCall } from '../routing/internal-calls.ts'
import type {
  EndOpenTransactionRequest,
  ListTransactionsRequest,
  TransactionList,
  TransactionRequest,
} from '../rpc/generated/transactions-types.ts'

/** How these calls are named on their way to the leader. */
const PREFIX = 'transactions/'

/** A transaction on its way: bytes as base64. */
interface ShownTransaction {
  readonly transaction: HalfMessage['transaction']
  readonly stored: string
}

export class TransactionOperations {
  readonly #admin: TransactionAdmin
  readonly #atLeader: AdminRouter

  constructor(admin: TransactionAdmin, atLeader: AdminRouter) {
    this.#admin = admin
    this.#atLeader = atLeader
  }

  async list(request: ListTransactionsRequest): Promise<TransactionList> {
    return (await this.#read('list', request)) as TransactionList
  }

  /** An open transaction with its stored half message. */
  async show(request: TransactionRequest): Promise<HalfMessage> {
    const { transaction, stored } = (await this.#read('show', request)) as ShownTransaction
    return { transaction, stored: Buffer.from(stored, 'base64') }
  }

  /** Commits or rolls back an open transaction. */
  async end(request: EndOpenTransactionRequest): Promise<void> {
    await this.#atLeader.call({ method: `${PREFIX}end`, request })
  }

  #read(name: string, request: unknown): Promise<unknown> {
    return this.#atLeader.read({ method: `${PREFIX}${name}`, request })
  }

  /** Does `run` know the call? */
  knows({ method }: AdminCall): boolean {
    return method.startsWith(PREFIX)
  }

  /** Runs a call of another member on this one, which must lead. */
  async run({ method, request }: AdminCall): Promise<unknown> {
    switch (method) {
      case `${PREFIX}list`:
        return this.#admin.list(request as ListTransactionsRequest)
      case `${PREFIX}show`: {
        const shown = await this.#admin.show((request as TransactionRequest).transactionId)
        return { transaction: shown.transaction, stored: Buffer.from(shown.stored).toString('base64') }
      }
      case `${PREFIX}end`: {
        const { transactionId, commit } = request as EndOpenTransactionRequest
        await this.#admin.end(transactionId, commit)
        return {}
      }
      default:
        throw new BrokerError('NOT_IMPLEMENTED', `there is no call ${method}`)
    }
  }
}
