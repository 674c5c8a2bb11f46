/** The public interface of the broker machine, for the shell, the benchmarks and the tools. */
export {
  COMMAND_HEADER_BYTES,
  type EncodedCommand,
  encodeCommand,
  encodeSend,
  encodeSendToQueue,
} from './codec/command-encode.ts'
export { ENTRY_HEADER_BYTES, encodeEntry, isOfPart } from './codec/entry-codec.ts'
export { freesSpace, isCopy, isMessageTraffic, levelOf } from './codec/command-traits.ts'
export { sentCount } from './dedupe/send-command.ts'
export { forwardedType } from './forward/forwards.ts'
export {
  attributesOf,
  DEFAULT_DELAYS_S,
  backoffFault,
  DEFAULT_BACKOFF,
  type GroupPolicy,
  overQuotaText,
  plainPolicy,
  type RetryBackoff,
} from './catalog/group-policy.ts'
export { accessCommandFault } from './access/apply-access.ts'
export { clusterCommandFault } from './cluster/cluster-rules.ts'
export { laneKeyOf } from './fifo/lane.ts'
export { BrokerMachine } from './machine.ts'
export { MachineDigester } from './rows/machine-audit.ts'
export { readTimer, TIMER_ROWS_END, timerRowKey } from './timer/timers.ts'
export { MACHINE_ROWS_END, MACHINE_ROWS_START } from './rows/tables.ts'
export { encodeTransactionId, parseTransactionId } from './transaction/transaction-id.ts'
export {
  acceptedTypes,
  firstTopicOf,
  isDeadLetterTopic,
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_LITE,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_PRIORITY,
  MESSAGE_TYPE_TRANSACTION,
  messageTypeName,
  PERMISSION_READ,
  PERMISSION_READ_WRITE,
  PERMISSION_WRITE,
  TOPIC_TYPE_MIXED,
} from './catalog/topics.ts'
