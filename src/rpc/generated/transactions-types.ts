/**
 * @generated from proto/dledger/v1/transactions.proto by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

import type {
  Coverage,
} from './admin-types.ts'

/**
 * Transactions that nobody has ended yet, on the client port of every member; the leader answers. Errors as in
 * dledger.v1.Admin: INVALID_TRANSACTION_ID says that a transaction is not open, or that it ended otherwise.
 *
 * On a member of a joined cluster, calls act on all broker groups or on `broker_groups`, as in dledger.v1.Admin.
 */
export type TransactionsCalls = {
  readonly List: { readonly request: ListTransactionsRequest; readonly response: TransactionList }
  /** With what the half message holds. */
  readonly Show: { readonly request: TransactionRequest; readonly response: TransactionDetail }
  /** Ends a transaction in the place of its producer. The same again changes nothing. */
  readonly End: { readonly request: EndOpenTransactionRequest; readonly response: EndOpenTransactionResponse }
}

export interface ListTransactionsRequest {
  /** Empty for all topics. */
  readonly topic: string
  /** Only those that were checked as often as they may be. */
  readonly parkedOnly: boolean
  /** 0 is 100, at most 1,000: the oldest. */
  readonly limit: number
  /** Only younger ones than this one, to go on where a list ended. */
  readonly after: string
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface OpenTransaction {
  readonly transactionId: string
  readonly topic: string
  readonly size: number
  readonly openedMs: number
  /** Checks that reached a producer. */
  readonly checks: number
  readonly parked: boolean
  /** When it is checked next, or since when it is parked. */
  readonly dueMs: number
  /** Only from a group that has joined a cluster. */
  readonly brokerGroup?: string
}

export interface TransactionList {
  readonly transactions: readonly OpenTransaction[]
  /** Of all topics together. */
  readonly open: number
  readonly parked: number
  /** There are more of those that were asked for. */
  readonly more: boolean
  /** Only from a group that has joined a cluster. */
  readonly coverage?: Coverage
}

export interface TransactionRequest {
  readonly transactionId: string
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export interface TransactionDetail {
  readonly transaction: OpenTransaction | null
  readonly messageId: string
  readonly tag: string
  readonly keys: readonly string[]
  readonly properties: Readonly<Record<string, string>>
  readonly body: Uint8Array
  /** GZIP when the producer compressed the body, else IDENTITY. */
  readonly bodyEncoding: string
}

export interface EndOpenTransactionRequest {
  readonly transactionId: string
  /** Otherwise it is rolled back. */
  readonly commit: boolean
  /** The broker groups to act on; empty for all. */
  readonly brokerGroups: readonly string[]
}

export type EndOpenTransactionResponse = Readonly<Record<string, never>>
