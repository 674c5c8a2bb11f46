/** The request and the result of a send. */
import type { OperationCall } from '../path/operation-call.ts'

export interface MessageSend {
  /** Messages of one topic in the storage format, `apache.rocketmq.v2.Message`, each as protobuf field 1. */
  readonly payload: Uint8Array
  /** The message ids are idempotency keys, so a retry may differ in its delivery time and trace, and has one broker group. */
  readonly isKeyed: boolean
  /** See `SendTarget.isBackup`. */
  readonly isBackup: boolean
}

/** The result for one message. */
export interface Stored {
  /** Where the message's id is in the payload. */
  readonly idStart: number
  readonly idEnd: number
  readonly offset: number
  readonly transactionId: string | undefined
  readonly recallHandle: string | undefined
}

export type SendCall<Reply = readonly Stored[]> = OperationCall<MessageSend, readonly Stored[], Reply>
