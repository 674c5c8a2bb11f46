/** What the leader offers to the classic protocol: sends to a queue, pulls, pops, offsets and locks. */
export type { ClassicBroker } from '../classic/classic-broker.ts'
export type {
  ClassicSendRequest,
  ClassicSendResult,
  ClassicSubscription,
  ConsumeMode,
  CopiedMessage,
  PoppedMessage,
  StalledReset,
} from '../classic/classic-operations.ts'
export { ownerOf } from '../classic/message-copies.ts'
export {
  NO_TOKEN,
  offsetOfToken,
  parseToken,
  positionToken,
  type QueueToken,
  queueToken,
  tokenOffsetsEnd,
} from '../classic/message-token.ts'
export { readRestorePoint } from '../classic/restore-point.ts'
export { originTokenOf, reconsumeTimesOf } from '../classic/retry-message.ts'
export type { QueueMapping } from '../machine/classic/classic-commands.ts'
export { mappingFault } from '../machine/classic/static-topics.ts'
export { nameValueFault } from '../machine/names/name-values.ts'
