/** A link on which the client declares and discharges local transactions (AMQP 1.0, part 4). */
import { decodeControl } from '../codec/decode.ts'
import type { Attach, TransactionControl } from '../codec/performatives.ts'
import { CONDITION, faultOf, faultOfError, UNKNOWN_TRANSACTION } from './faults.ts'
import { type Inbound, InboundLink } from './inbound-link.ts'
import type { Fault } from './ports.ts'
import { type Transaction, TRANSACTIONS_PER_CONNECTION_MAX } from './transactions.ts'
import { WIRE_OUTCOMES } from './unsettled.ts'

const CONTROL_BYTES_MAX = 4_096
const CAPABILITIES = ['amqp:local-transactions', 'amqp:multi-txns-per-ssn', 'amqp:multi-ssns-per-txn']

const NO_XA = faultOf(CONDITION.notImplemented, 'distributed (XA) transactions are not supported')
const PRESETTLED = faultOf(CONDITION.illegalState, 'a declare or discharge must be sent unsettled')
const TOO_MANY = faultOf(
  CONDITION.limit,
  `a connection has at most ${TRANSACTIONS_PER_CONNECTION_MAX} open transactions`,
)

export class CoordinatorLink extends InboundLink {
  /** The open transactions that this link declared. They are rolled back when the link ends. */
  readonly #open = new Set<Transaction>()

  attach(attach: Attach): void {
    this.host.requests.exclusive(undefined, () => {
      if (this.isActive)
        this.accept(attach, { type: 'coordinator', capabilities: CAPABILITIES }, CONTROL_BYTES_MAX)
    })
  }

  protected received(inbound: Inbound, bytes: Uint8Array): void {
    if (inbound.isSettled) return this.fail(PRESETTLED)
    let control: TransactionControl
    try {
      control = decodeControl(bytes)
    } catch (error) {
      return this.reject(inbound, faultOfError(error))
    }
    if (control.type === 'discharge') this.#discharge(inbound, control.txnId, control.fail)
    else if (control.globalId === undefined) this.#declare(inbound)
    else this.reject(inbound, NO_XA)
  }

  protected override release(): void {
    super.release()
    for (const transaction of this.#open) transaction.rollback(() => undefined)
    this.#open.clear()
  }

  #declare(inbound: Inbound): void {
    const transaction = this.host.transactions.declare()
    if (transaction === undefined) return this.reject(inbound, TOO_MANY)
    this.#open.add(transaction)
    // A client may pipeline a declare behind a discharge, and the discharge must be answered first.
    this.host.requests.after(() => this.answer(inbound, { type: 'declared', txnId: transaction.txnId }))
  }

  #discharge(inbound: Inbound, txnId: Uint8Array, isRollback: boolean): void {
    const transaction = this.host.transactions.find(txnId)
    if (transaction === undefined || !this.#open.delete(transaction))
      return this.reject(inbound, UNKNOWN_TRANSACTION)
    const done = (fault?: Fault): void =>
      fault === undefined ? this.answer(inbound, WIRE_OUTCOMES.accept) : this.reject(inbound, fault)
    if (isRollback) transaction.rollback(done)
    else transaction.commit(done)
  }
}
