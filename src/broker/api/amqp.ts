/** The state of AMQP connections and JMS destinations, and the operations that change it. */
export { proposeSteps } from '../amqp/amqp-maintenance.ts'
export type { AmqpStore, Changes, Outgoing, ScanPage, ScanRequest, Submitted } from '../amqp/amqp-store.ts'
export { CURSOR, RECEIPT, REQUEST_BATCH, RESULTS } from '../machine/amqp/amqp-codec.ts'
export type { Connection, Link, Subscription, Temporary } from '../machine/amqp/amqp-rows.ts'
export {
  type Attach,
  type Cursor,
  DONE,
  isReturn,
  type Lookup,
  type Receipt,
  type Refusal,
  refusedAs,
  type Request,
  type Result,
  type Settlement,
  type Source,
  type SubscriptionKey,
  type Transfer,
} from '../machine/amqp/operations.ts'
