/** Searches and traces of stored messages, traffic counts, and the restore of a topic. */
export { MessageIndex } from '../query/message-index.ts'
export type { MessageLocation, MessageMatch } from '../query/message-location.ts'
export { positionByTime } from '../query/position-by-time.ts'
export {
  type BrowseStart,
  type FoundMessage,
  type MessageSearch,
  Queries,
  type QueuePlace,
} from '../query/queries.ts'
export { type SentMessage, sentMessageAt } from '../query/sent-message.ts'
export {
  currentDeliveryStatesOf,
  deliveryStatesOf,
  entriesUntil,
  type LogTrace,
  retryTopicsOf,
  traceLog,
  unloggedReadersOf,
  withRetries,
} from '../query/trace.ts'
export { type WaitingAnswer, WaitingMessages } from '../query/waiting-messages.ts'
export { HeldOffsets } from '../restore/held-offsets.ts'
export { fingerprintOf, headerOf } from '../restore/restored-message.ts'
export {
  type RestoreBatch,
  type Scan,
  type ScanPage,
  type ScanPosition,
  TopicRestore,
} from '../restore/topic-restore.ts'
export { requireWellFormed } from '../restore/well-formed.ts'
export { SubscriptionCounts, TopicCounts, type Volume } from '../traffic/counts.ts'
export type { CreationTimes } from '../traffic/creation-times.ts'
export { subscribedTopic, type Traffic } from '../traffic/traffic.ts'
