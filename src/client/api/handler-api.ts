/** The public types of `consumer.run`. They refer to no internal or generated type. */
import type { ReceivedMessage } from './message-api.ts'

/** Returning acknowledges the message, and throwing schedules a retry. A returned promise is awaited. */
export type MessageHandler = (message: HandledMessage, context: HandlerContext) => unknown

export type HandledMessage = Omit<ReceivedMessage, 'ack' | 'changeInvisible'>

export interface HandlerContext {
  /** Aborts when the message can no longer be acknowledged: its delivery has ended, a time limit has passed, or the client is closed. */
  readonly signal: AbortSignal
}

/** Closing the client ends both time limits at once, so a `run` with either resolves without its handlers. */
export interface ConsumerRunOptions {
  /** The most handlers that run at once, 1 to 1,024. Default: 1. */
  readonly concurrency?: number | undefined
  /**
   * Aborting it starts no further receive. `run` resolves once the received messages are handled and settled. After the last
   * handler, it waits 5 to 15 s for the broker, so that it ends within 25 s of the stop if the handlers end within 20 s.
   */
  readonly signal?: AbortSignal | undefined
  /** A handler that takes longer has failed: its signal aborts, its slot is free, and its message is retried. Default: no limit. */
  readonly handlerTimeoutMs?: number | undefined
  /** This long after a stop, `run` aborts the handlers' signals, reports their messages to `onError`, and resolves. Default: no limit. */
  readonly stopTimeoutMs?: number | undefined
}
