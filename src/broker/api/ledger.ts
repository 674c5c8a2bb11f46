/** The state and the commands of ledgers. */
export { EntryReader } from '../ledger/entry-reader.ts'
export { bypassesQuota } from '../ledger/snapshot-quota.ts'
export {
  APPEND_HEADER_BYTES,
  type AppendBody,
  encodeAppend,
  encodeAppendBody,
  hasToken,
  KEY_HASH_BYTES,
} from '../machine/ledger/append-codec.ts'
export { isRepeatedCreation, recreationProblem, withLimits } from '../machine/ledger/catalog.ts'
export { decodeLedgerCommand, encodeLedgerCommand } from '../machine/ledger/command-codec.ts'
export {
  type Campaign,
  isLedgerReply,
  type LedgerCommand,
  type LedgerId,
  type LedgerReply,
  type Resign,
  type Retention,
  type SaveSnapshot,
} from '../machine/ledger/commands.ts'
export type { LedgerMachine } from '../machine/ledger/machine.ts'
export { pointerAt, pointersIn } from '../machine/ledger/page.ts'
export type { LedgersView, LedgerView, SnapshotView } from '../machine/ledger/view.ts'
export { candidateProblem } from '../machine/ledger/writer-commands.ts'
