/** The public interface of the ledger machine, for the service and the tools. */
export { encodeAppend, encodeAppendBody, KEY_HASH_BYTES } from './append-codec.ts'
export { encodeLedgerCommand } from './command-codec.ts'
export { LedgerMachine } from './machine.ts'
export { pointerAt, pointersIn } from './page.ts'
