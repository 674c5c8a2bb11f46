/** Sending, receiving and acknowledging on the leader, with lite topics and transactions. */
export { isLimited } from '../delivery/delivery-limits.ts'
export { claimKeyOf, keyWithGrace } from '../consume/receive/claim-keys.ts'
export { clientHash } from '../consume/client-liveness.ts'
export type { ClientStarts } from '../consume/offsets/client-starts.ts'
export {
  type ConsumerGroupCopy,
  type ConsumerGroupPeers,
  localCopy,
  PEER_START,
  type PeerCopies,
  type Withdrawal,
} from '../consume/offsets/cluster-start.ts'
export type { DeadLetters, RedriveRequest } from '../consume/settle/dead-letter-operations.ts'
export type { DeliveryMask } from '../consume/settle/delivery-mask.ts'
export { queueBacklog, queueLag } from '../consume/offsets/group-lags.ts'
export { topicsReadBy } from '../machine/subscription/read-topics.ts'
export type {
  OffsetOperations,
  QueueName,
} from '../consume/offsets/offset-operations.ts'
export { endsReply, fitsReply } from '../consume/receive/reply-size.ts'
export { releaseMessage, releaseRefusal } from '../consume/settle/release-message.ts'
export { skipMessage } from '../consume/settle/skip-message.ts'
export { expiresAtOf, TIME_TO_LIVE_PROPERTY, wasSentWithTimeToLive } from '../consume/settle/time-to-live.ts'
export type { Readiness, Watchers } from '../consume/receive/watchers.ts'
export { expiryInTopic } from '../delivery/verdict.ts'
export { filterId } from '../filter/message-filter.ts'
export type { RunningFilters } from '../filter/running-filters.ts'
export type {
  LeaderOperations,
  ReceivedMessage,
  ReceiveRequest,
  SendRequest,
  SendResult,
} from '../leader-port.ts'
export type { LiteOperations, SyncLiteRequest } from '../lite/lite-operations.ts'
export { LITE_TOPICS_LISTED_MAX } from '../lite/lite-status.ts'
export { ClaimHeap, type Timed } from '../machine/consume/claims/claim-heap.ts'
export { attemptOf } from '../machine/consume/claims/delivery-number.ts'
export {
  HANDLE_TEXT_BYTES,
  putReceiptHandle,
  receiptHandleAt,
} from '../machine/consume/claims/receipt-handle.ts'
export { readTimer, TIMER_ROWS_END, timerRowKey } from '../machine/timer/timers.ts'
export { parseTransactionId } from '../machine/transaction/transaction-id.ts'
export {
  type HalfMessage,
  LIST_DEFAULT,
  LIST_MAX,
  TransactionAdmin,
} from '../transaction/transaction-admin.ts'
export type { CheckRelay } from '../transaction/transaction-checker.ts'
