/** The public types of messages. They refer to no internal or generated type. */
import type { CallOptions } from './call-options.ts'

/** A message to send. At most one of `messageGroup`, `deliverAt`, `delayMs` and `priority` can be set. */
export interface Message {
  /** From 1 byte to the broker's `messages.bodyBytesMax`, by default 4 MiB. A string is encoded as UTF-8. */
  readonly body: string | Uint8Array
  readonly tag?: string | undefined
  readonly keys?: readonly string[] | undefined
  readonly properties?: Readonly<Record<string, string>> | undefined
  /** Default: a new id. Set it to have your own retries deduplicated too; they need `deliverAt` instead of `delayMs`. */
  readonly messageId?: string | undefined
  /** For FIFO topics: messages of one group are delivered in order. */
  readonly messageGroup?: string | undefined
  /** For DELAY topics: the delivery time. */
  readonly deliverAt?: Date | undefined
  /** For DELAY topics: the delivery time, relative to the call. */
  readonly delayMs?: number | undefined
  /** For PRIORITY topics: higher values are delivered first. */
  readonly priority?: number | undefined
}

export interface ReceivedMessage {
  readonly messageId: string
  readonly topic: string
  /** A gzip body is decompressed, unless it is corrupt or expands beyond 64 MiB. */
  readonly body: Uint8Array
  readonly tag: string | undefined
  readonly keys: readonly string[]
  readonly properties: Readonly<Record<string, string>>
  readonly messageGroup: string | undefined
  readonly queueId: number
  readonly offset: number
  /** 1 for the first delivery. */
  readonly attempt: number
  /** When the producer created the message, by its own clock. */
  readonly bornAt: Date
  /** The body, decoded as UTF-8. */
  text(): string
  /** Marks the message as consumed. Fails with `INVALID_RECEIPT_HANDLE` if the message has been delivered again. */
  ack(options?: CallOptions): Promise<void>
  /** Hides the message for `invisibleMs` from now, to extend the processing time or to schedule a retry. */
  changeInvisible(invisibleMs: number, options?: CallOptions): Promise<void>
}
