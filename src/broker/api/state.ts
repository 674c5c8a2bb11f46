/** The state machine, its read-only views, and the encoding of commands. */
export {
  examineRows,
  type LoadedMachine,
  loadMachine,
  loadVerifiedMachine,
  machineOf,
} from '../load-machine.ts'
export {
  blankedCommand,
  blankedRow,
  levelActivatedBy,
  type LoggedCommand,
  SECRET_TABLES,
  secretOf,
  userCommandsIn,
  userIn,
  usersAfter,
} from '../machine/access/blank-secrets.ts'
export { isAdministrator } from '../machine/access/users.ts'
export { encodeCommand } from '../machine/codec/command-encode.ts'
export { COMMAND_HEADER_BYTES, type EncodedCommand } from '../machine/codec/command-header.ts'
export { timesOf } from '../machine/codec/entry-codec.ts'
export type { Command, Reply } from '../machine/commands.ts'
export type { MachineView } from '../machine/machine-view.ts'
export type { BrokerMachine } from '../machine/machine.ts'
export type { MachineObserver } from '../machine/observer.ts'
export {
  type GroupId,
  type Pointer,
  type QueueNumber,
  type Receipt,
  REQUEST_KEY_BYTES,
  type TopicId,
} from '../machine/primitives.ts'
export type { TopicReaders } from '../machine/retention/keeping.ts'
export { ALL_GROUPS, NO_LOSSES } from '../machine/retention/losses.ts'
export { type Owed, owedIn } from '../machine/retention/owed.ts'
export { DigestSum, digestText } from '../machine/rows/digest.ts'
export { MachineDigester, withDigest } from '../machine/rows/machine-audit.ts'
export { peekMeta } from '../machine/rows/meta.ts'
export { MACHINE_ROWS_END, MACHINE_ROWS_START } from '../machine/rows/tables.ts'
export { NEVER } from '../machine/subscription/progress.ts'
export type {
  ClaimDetail,
  GroupView,
  LiteTaken,
  LiteTopicView,
  MachineCounts,
  QueueView,
  TopicView,
} from '../machine/view.ts'
export { resumeMachine, withPageSummaries } from '../resume-machine.ts'
export { isDefeatedByOtherFiles, LOG_SHARE_MIN } from '../retention/space/size-limit.ts'
