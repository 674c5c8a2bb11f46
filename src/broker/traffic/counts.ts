/** The counters of one topic and of one subscription, with RocketMQ's histogram buckets. */
import { Histogram } from '../../base/health/metrics.ts'

const SIZE_BOUNDS_BYTES = [1024, 4096, 524_288, 1_048_576, 2_097_152, 4_194_304]
const DELAY_BOUNDS_SECONDS = [60, 600, 3600, 43_200, 86_400, 259_200]
const TRANSACTION_BOUNDS_SECONDS = [5, 60, 600, 3600, 43_200, 86_400]

/** Messages, and their size in the log. */
export interface Volume {
  messages: number
  bytes: number
}

/** A histogram is created by its first observation, so a topic pays only for the features that it uses. */
export class TopicCounts {
  /** The sizes of stored messages, by message type. Their count and sum are the topic's inbound traffic. */
  readonly sizes: (Histogram | undefined)[] = []
  /** In seconds. Its count is the number of timers added. */
  delays: Histogram | undefined
  timersFired = 0
  /** In seconds, from the half message to the commit or rollback. */
  transactionTimes: Histogram | undefined
  commits = 0
  rollbacks = 0

  /** Inbound traffic of all message types. */
  get stored(): Volume {
    const volume = { messages: 0, bytes: 0 }
    for (const sizes of this.sizes) {
      volume.messages += sizes?.count ?? 0
      volume.bytes += sizes?.sum ?? 0
    }
    return volume
  }

  addMessage(messageType: number, bytes: number): void {
    const sizes = (this.sizes[messageType] ??= new Histogram(SIZE_BOUNDS_BYTES))
    sizes.observe(bytes)
  }

  addTimer(delayMs: number): void {
    this.delays ??= new Histogram(DELAY_BOUNDS_SECONDS)
    this.delays.observe(delayMs / 1000)
  }

  addTransaction(isCommit: boolean, openMs: number): void {
    this.transactionTimes ??= new Histogram(TRANSACTION_BOUNDS_SECONDS)
    this.transactionTimes.observe(Math.max(0, openMs) / 1000)
    if (isCommit) this.commits++
    else this.rollbacks++
  }
}

/** What one consumer group received from one topic. */
export class SubscriptionCounts {
  readonly first: Volume = { messages: 0, bytes: 0 }
  /** Later attempts, and messages from the group's retry topics. */
  readonly retried: Volume = { messages: 0, bytes: 0 }
  deadLetters = 0
  /** By classic consumers, for a retry or as a dead letter. */
  sentBack = 0
}
