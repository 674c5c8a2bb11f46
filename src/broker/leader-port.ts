/**
 * The leader's client operations, as the front end sees them. The front end of any member turns a request into one of
 * these calls, either local or forwarded to the leader. Nothing here depends on gRPC.
 */
import type { Receipt, TimerName, TopicId } from './machine/commands.ts'
import type { Resolution } from './machine/transaction/transaction-commands.ts'
import type { TransactionId } from './machine/transaction/transaction-id.ts'
import type { MessageFilter } from './filter/message-filter.ts'
import type { ReplyMemory } from '../base/memory/memory-port.ts'
import type { BufferLoan } from '../base/memory/buffer-loan.ts'
import type { Signal } from '../base/signal.ts'

export interface SendRequest {
  readonly topic: string
  readonly count: number
  /** The types of the messages (apache.rocketmq.v2: MessageType), each once. */
  readonly messageTypes: ReadonlySet<number>
  /** The lite topics that the messages name; absent for other message types. */
  readonly liteTopics?: ReadonlySet<string>
  /** Concatenated stored messages (stored-message.ts), in any number of chunks. */
  readonly messages: readonly Uint8Array[]
  /** Length of all chunks together. */
  readonly bytes: number
}

export interface SendResult {
  readonly queueId: number
  readonly offset: number
  /** The message is a duplicate; the queue and offset are those of the original. */
  readonly repeated: boolean
  /** Set for a pending delayed message. */
  readonly timer?: TimerName | undefined
  /** Set for a half message, which enters no queue until its transaction commits (`transaction-id.ts`). */
  readonly transactionId?: string
}

export interface EndTransactionRequest {
  readonly topic: string
  readonly id: TransactionId
  readonly resolution: Resolution
  /** The half message's id, if the client names it. A failover or a restore reuses transaction numbers. */
  readonly messageId?: string | undefined
}

export interface ReceiveRequest {
  /** 16 bytes, the same when the call is repeated at another leader. */
  readonly requestKey: Uint8Array
  readonly clientId: string
  readonly group: string
  readonly topic: string
  readonly filter: MessageFilter
  /** The user to whom the work of the filter is charged. */
  readonly user?: string | undefined
  readonly messagesMax: number
  /** The limit while the client keeps up (`push-batches.ts`). Only a push consumer has one. */
  readonly grownMessagesMax?: number | undefined
  /** The client handles the messages concurrently, so a FIFO group gets at most one message of each lane. */
  readonly isOnePerLane?: boolean
  readonly invisibleMs: number
  readonly autoRenew: boolean
  /** The receiver is a classic consumer, to which the topic has been handed (`consume-modes.ts`). */
  readonly isPop?: boolean
  /** The receiver keeps no session: it is an HTTP worker, or a consumer of this project's own clients. */
  readonly isSessionless?: boolean
  /** Monotonic time at which an empty answer is due. */
  readonly pollUntilMono: number
  /** Aborts when the client is gone. */
  readonly signal: Signal
  /** Reserved before messages are read from the log; the caller releases it. */
  readonly memory?: ReplyMemory | undefined
  /** With a loan, the stored messages may be views of the log's cache, which are valid until the caller ends the loan. */
  readonly loan?: BufferLoan | undefined
}

export interface ReceivedMessage {
  /** The log position of `stored` when the claim was planned, which is the same on every member. Absent for a retried receive. */
  readonly position?: number | undefined
  /** The stored message: header and raw bytes. */
  readonly stored: Uint8Array
  readonly queueId: number
  readonly offset: number
  readonly attempt: number
  readonly receipt: Receipt
  /** The topic that it was read from. */
  readonly topic: string
  /** It was read from a dead letter topic. */
  readonly deadLetter: boolean
}

export interface AckRequest {
  readonly requestKey: Uint8Array
  readonly clientId: string
  /** `undefined` for an unparsable handle, which is reported as invalid. */
  readonly receipts: readonly (Receipt | undefined)[]
  /** The client does not block on the result, so the command may wait briefly for the entry of another. */
  readonly isDeferrable?: boolean
  /** A delivery whose invisible time has ended is accepted while it is the latest of its message. */
  readonly acceptsLate?: boolean
}

export interface RecallRequest {
  readonly requestKey: Uint8Array
  readonly topic: string
  readonly topicId: TopicId
  readonly timer: TimerName
  /** The id in the recall handle. A failover or a restore reuses timer ids. */
  readonly messageId?: string
}

export interface ChangeInvisibleRequest {
  readonly requestKey: Uint8Array
  readonly clientId: string
  readonly receipt: Receipt
  readonly invisibleMs: number
  /** In a FIFO group, the delivery does not count as an attempt. */
  readonly suspend?: boolean
  /** As in `AckRequest`. */
  readonly acceptsLate?: boolean
}

/**
 * Runs on the leader only. Every method may throw `BrokerError`: NOT_LEADER (outcome none or unknown), BUSY,
 * DISK_FULL, TOPIC_NOT_FOUND, WRONG_MESSAGE_TYPE, GROUP_NOT_FOUND and others.
 */
export interface LeaderOperations {
  /** Stores the messages, all or none. Throws WRONG_BROKER_GROUP, outcome none, if they are fenced (`send-fence.ts`). */
  send(request: SendRequest): Promise<readonly SendResult[]>
  /**
   * Ends a transaction. Idempotent. Throws INVALID_TRANSACTION_ID if it belongs to another topic, ended with the other
   * resolution, or ended too long ago to be remembered.
   */
  endTransaction(request: EndTransactionRequest): Promise<void>
  /** Delivers messages. Empty if none arrived before the polling deadline. The caller owns the list, and may empty it. */
  receive(request: ReceiveRequest): Promise<readonly ReceivedMessage[]>
  /** Returns whether each receipt was valid, in order. */
  ack(request: AckRequest): Promise<readonly boolean[]>
  /** The receipt of the same delivery with its new deadline. */
  changeInvisible(
    request: ChangeInvisibleRequest,
  ): Promise<{ readonly valid: boolean; readonly receipt: Receipt }>
  /**
   * Cancels a delayed message. Throws ILLEGAL_OPERATION if it is already due or belongs to another topic, and
   * WRONG_MESSAGE_TYPE for a topic that accepts no delayed messages.
   */
  recall(request: RecallRequest): Promise<void>
  /** Releases deliveries that were never sent to a client. They become visible immediately and cost no attempt. */
  release(receipts: readonly Receipt[]): Promise<void>
  /**
   * Confirms that these deliveries were sent to their clients. They are then renewed while the client is alive. An
   * unconfirmed delivery expires, because its reply may have been lost with the member that was sending it.
   */
  handedOver(receipts: readonly Receipt[]): Promise<void>
  /** A group's first contact with these topics. Missing topics are skipped. `filters` has the consumer's filter for each topic, if any. */
  contact(
    group: string,
    topics: readonly string[],
    clientId: string,
    isSessionless?: boolean,
    filters?: readonly (MessageFilter | undefined)[],
  ): Promise<void>
  /** The client is shutting down: its claimed messages become visible. */
  terminate(clientId: string, group: string | null): Promise<void>
  /** Records activity of the client on any member. */
  clientSeen(clientId: string): void
  /** A read barrier: afterwards, a name missing from the local view did not exist at the call. */
  confirmAbsent(): Promise<void>
}
