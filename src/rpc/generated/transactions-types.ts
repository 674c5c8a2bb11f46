/**
 * @generated from proto/dledger/v1/transactions.proto by scripts/proto-types.mjs. Do not edit; run `npm run generate`.
 */

/**
 * Transactions that nobody has ended yet, on the client port of every member; the leader answers. Errors as in
 * dledger.v1.Admin: INVALID_TRANSACTION_ID says that a transaction is not open, or that it ended otherwise.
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
}

export interface TransactionList {
  readonly transactions: readonly OpenTransaction[]
  /** Of all topics together. */
  readonly open: number
  readonly parked: number
  /** There are more of those that were asked for. */
  readonly more: boolean
}

export interface TransactionRequest {
  readonly transactionId: string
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
}

export type EndOpenTransactionResponse = Readonly<Record<string, never>>
