/** Events that the machine reports while it applies an entry, for metrics and exports. They never affect its state. */
import type { LogIndex } from '../../base/brand.ts'
import type { GroupId, TopicId } from './commands.ts'
import type { Resolution } from './transaction/transaction-commands.ts'

/** Each method reports a change that took effect: never a refused or deduplicated command. None may throw. */
export interface MachineObserver {
  /** Whether to report the changes of this entry. Called once for each entry, in order. */
  observes(index: LogIndex): boolean
  /** A message was sent or forwarded to a topic. `bytes` is its size in the log. */
  stored(topicId: TopicId, messageType: number, bytes: number): void
  /** A producer's message entered a queue or, with `timerId`, began its delay. A half message is reported at its commit. */
  accepted?(topicId: TopicId, queueId: number, position: number, size: number, timerId?: number): void
  /** The home group passed another broker group's message on to MQTT subscribers. */
  relayed?(position: number, size: number): void
  timerRecalled?(timerId: number): void
  timerAdded(topicId: TopicId, delayMs: number): void
  timerFired(topicId: TopicId): void
  transactionEnded(topicId: TopicId, resolution: Resolution, openMs: number): void
  /** `source` is the topic that the group read the message from, or the stored message, which names its topic. */
  deadLettered(groupId: GroupId, source: TopicId | Uint8Array): void
  /** A classic consumer returned this message. */
  sentBack(groupId: GroupId, stored: Uint8Array): void
}
