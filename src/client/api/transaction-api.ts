/** The public types of transactional sends. They refer to no internal or generated type. */
import type { CallOptions } from './call-options.ts'
import type { Message, ReceivedMessage } from './message-api.ts'

export interface TransactionalProducerOptions {
  /** A TRANSACTION or MIXED topic. */
  readonly topic: string
  readonly checker: TransactionChecker
  /** A checker that takes longer has failed, and the broker asks again later. Default: no limit. */
  readonly checkerTimeoutMs?: number | undefined
}

/**
 * Decides a transaction that has stayed open. The transaction can be from any producer of the topic, and can still be in
 * progress. After `unknown` or an exception, the broker asks again later. A producer runs up to 16 checks at once.
 */
export type TransactionChecker = (message: CheckedMessage) => Resolution | Promise<Resolution>

export type Resolution = 'commit' | 'rollback' | 'unknown'

export type CheckedMessage = Pick<
  ReceivedMessage,
  'messageId' | 'topic' | 'body' | 'tag' | 'keys' | 'properties' | 'bornAt' | 'text'
>

export type TransactionalMessage = Omit<Message, 'messageGroup' | 'deliverAt' | 'delayMs' | 'priority'>

/** Answers the broker's checks, and keeps the process alive, until it or its client is closed. */
export interface TransactionalProducer extends AsyncDisposable {
  /** Stores a message that no consumer sees before its commit. The message is never spooled. */
  begin(message: TransactionalMessage, options?: CallOptions): Promise<Transaction>
  /** Stops answering checks, and waits for the running checkers. Open transactions can still be ended. */
  close(): Promise<void>
}

/** Both calls are safe to repeat. They fail with `TRANSACTION_ENDED` if the transaction ended the other way, or long ago. */
export interface Transaction {
  readonly messageId: string
  commit(options?: CallOptions): Promise<void>
  rollback(options?: CallOptions): Promise<void>
}
