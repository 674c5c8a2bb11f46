/** The public API of the package: what `import ... from 'dledger'` gives. Names are only added here, never removed. */
export { connect } from './connect.ts'
export { DledgerError, type ErrorCode, type Outcome } from './dledger-error.ts'
export type {
  AppendOptions,
  AppendResult,
  CallOptions,
  Client,
  ClientOptions,
  Consumer,
  ConsumerOptions,
  Ledger,
  LedgerEntry,
  LedgerRetention,
  LedgerStatus,
  Message,
  ReadOptions,
  ReceivedMessage,
  ReceiveOptions,
  RejectedSend,
  SendResult,
  Spool,
  SpoolOptions,
  SpoolStatus,
} from './api.ts'
