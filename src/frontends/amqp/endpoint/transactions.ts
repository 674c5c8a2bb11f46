/** The open transactions of one connection. Each is buffered here, and commits as one request or not at all. */
import {
  TRANSACTION_BYTES_MAX,
  TRANSACTION_RECEIPTS_MAX,
  TRANSACTION_SENDS_MAX,
} from '../../../base/amqp/amqp-limits.ts'
import { assert } from '../../../base/assert.ts'
import { putUint32, uint32At } from '../../../base/bytes.ts'
import type { Receipt, Result, Transfer } from '../../../broker/api/amqp.ts'
import type { ConnectionMemory } from '../../../core/holder/connection-memory.ts'
import type { DeliveryState } from '../codec/performatives.ts'
import { CONDITION, faultOf, faultOfResult, NO_MEMORY } from './faults.ts'
import type { Fault } from './ports.ts'
import { bytesOfMessage, type Requests } from './requests.ts'
import type { Reservation } from './reservation.ts'
import { type Outcome, type Settlements, settlementOf } from './settlements.ts'
import type { Shared } from './shared.ts'

export const TRANSACTIONS_PER_CONNECTION_MAX = 1_024
const ID_BYTES = 4
/** The estimated memory of a transaction, and of each delivery that it has acquired. */
const ENTRY_BYTES = 192

interface TransactionHost {
  readonly connection: number
  readonly shared: Shared
  readonly requests: Requests
  readonly settlements: Settlements
  readonly memory: ConnectionMemory
  readonly buffers: Reservation
}

/** A delivery whose outcome takes effect with the commit. */
export interface Acquired {
  readonly feed: { readonly isClaiming: boolean; settle(receipt: Receipt, outcome: Outcome): void }
  readonly receipt: Receipt
  readonly outcome: Outcome
  /** Receives the final outcome. `undefined` if the client has already settled the delivery and expects no disposition. */
  readonly decided: ((outcome: Outcome) => void) | undefined
}

export class Transactions {
  readonly #host: TransactionHost
  readonly #byId = new Map<number, Transaction>()
  #lastId = 0

  constructor(host: TransactionHost) {
    this.#host = host
  }

  /** Opens a transaction. Returns `undefined` if the connection has too many open transactions. */
  declare(): Transaction | undefined {
    if (this.#byId.size === TRANSACTIONS_PER_CONNECTION_MAX) return undefined
    do this.#lastId = (this.#lastId + 1) >>> 0
    while (this.#byId.has(this.#lastId))
    const id = this.#lastId
    const txnId = new Uint8Array(ID_BYTES)
    putUint32(txnId, 0, id)
    const transaction = new Transaction(this.#host, txnId, () => this.#byId.delete(id))
    this.#byId.set(id, transaction)
    return transaction
  }

  find(txnId: Uint8Array): Transaction | undefined {
    return txnId.length === ID_BYTES ? this.#byId.get(uint32At(txnId, 0)) : undefined
  }
}

export class Transaction {
  readonly txnId: Uint8Array
  /** The delivery state that answers each accepted send of this transaction. */
  readonly accepted: DeliveryState
  /** The messages whose last frame has not arrived. A message that is lost with its link stays counted, and prevents the commit. */
  incompleteCount = 0
  readonly #host: TransactionHost
  readonly #discharged: () => void
  readonly #acquired: Acquired[] = []
  #messages: Transfer[] = []
  #messageBytes = 0
  #reservedBytes = 0
  #isDischarged = false
  /** Why the transaction can no longer commit. */
  #failure: string | undefined
  /** The outcome of the acquired deliveries in a rollback. After a shortage at the broker it is `excuse`, which uses no attempt. */
  #returnAs: 'fail' | 'excuse' = 'fail'

  constructor(host: TransactionHost, txnId: Uint8Array, discharged: () => void) {
    this.#host = host
    this.txnId = txnId
    this.accepted = { type: 'transactional', txnId, outcome: { type: 'accepted' } }
    this.#discharged = discharged
    host.memory.keep(ENTRY_BYTES)
  }

  /** Buffers a message until the commit, or returns why it is refused. After a refusal the caller must `doom` the transaction. */
  send({ address, bytes }: Transfer): Fault | undefined {
    if (this.#failure !== undefined) return faultOf(CONDITION.rollback, this.#failure)
    if (this.#messages.length === TRANSACTION_SENDS_MAX)
      return this.#tooLarge(`a transaction has at most ${TRANSACTION_SENDS_MAX} sends`)
    if (this.#messageBytes + bytes.length > TRANSACTION_BYTES_MAX)
      return this.#tooLarge(`a transaction sends at most ${TRANSACTION_BYTES_MAX} bytes`)
    // The bytes are copied, because a view would keep the whole input buffer alive. The copy avoids Node's pool, for the same reason.
    const message = { address, bytes: Buffer.from(new Uint8Array(bytes).buffer) }
    if (!this.#host.buffers.reserveInput(bytesOfMessage(message))) return NO_MEMORY
    this.#reservedBytes += bytesOfMessage(message)
    this.#messageBytes += bytes.length
    this.#messages.push(message)
    return undefined
  }

  acquire(acquired: Acquired): void {
    assert(!this.#isDischarged, 'only an open transaction acquires a delivery')
    this.#host.memory.keep(ENTRY_BYTES)
    if (this.#acquired.push(acquired) > TRANSACTION_RECEIPTS_MAX)
      this.doom(`a transaction acknowledges at most ${TRANSACTION_RECEIPTS_MAX} messages`)
  }

  /** Marks the transaction as rollback-only, because part of its work is lost. */
  doom(reason: string, returnAs: 'fail' | 'excuse' = 'fail'): void {
    if (this.#failure === undefined) this.#returnAs = returnAs
    this.#failure ??= reason
    this.#dropMessages()
  }

  /** `done` receives a fault if the transaction was rolled back instead, and is not called if the outcome is unknown. */
  commit(done: (fault: Fault | undefined) => void): void {
    const { connection, requests, settlements: gathered, shared } = this.#host
    if (this.incompleteCount > 0) this.doom('one of its messages was not received completely')
    const failure = this.#failure
    if (failure !== undefined) return this.rollback(() => done(rolledBack(failure)))
    assert(this.incompleteCount === 0, 'a transaction commits with all its messages')
    const messages = this.#messages
    const settlements = this.#acquired
      .filter(({ feed }) => feed.isClaiming)
      .map(({ receipt, outcome }) => settlementOf(receipt, outcome))
    const isEmpty = messages.length === 0 && settlements.length === 0
    this.#end()
    gathered.flush()
    requests.submit(isEmpty ? undefined : { type: 'commit', connection, messages, settlements }, (result) => {
      if (result.type === 'done') {
        shared.counters.committed++
        shared.counters.published += messages.length
        for (const { feed, receipt, outcome } of this.#acquired)
          if (!feed.isClaiming) feed.settle(receipt, outcome)
      } else this.#returnReceipts(isShortage(result) ? 'excuse' : 'fail')
      for (const { outcome, decided } of this.#acquired) decided?.(result.type === 'done' ? outcome : 'fail')
      done(result.type === 'done' ? undefined : rolledBack(faultOfResult(result).description))
    })
  }

  rollback(done: () => void): void {
    this.#end()
    this.#returnReceipts(this.#returnAs)
    this.#host.settlements.after(() => {
      for (const { decided } of this.#acquired) decided?.('fail')
      done()
    })
  }

  /** Dooms a transaction that exceeds a size limit. A retry would exceed the limit again, so the rollback uses a delivery attempt. */
  #tooLarge(reason: string): Fault {
    this.doom(reason)
    return faultOf(CONDITION.limit, reason)
  }

  #returnReceipts(outcome: Outcome): void {
    this.#host.shared.counters.rolledBack++
    for (const { feed, receipt } of this.#acquired) feed.settle(receipt, outcome)
    this.#host.settlements.flush()
  }

  #end(): void {
    assert(!this.#isDischarged, 'a transaction is discharged once')
    this.#isDischarged = true
    this.#discharged()
    this.doom('it has been discharged')
    this.#host.memory.keep(-ENTRY_BYTES * (1 + this.#acquired.length))
  }

  #dropMessages(): void {
    this.#host.buffers.release(this.#reservedBytes)
    this.#reservedBytes = 0
    this.#messages = []
  }
}

function isShortage(result: Result): boolean {
  return result.type === 'refused' && (result.refusal === 'limit' || result.refusal === 'unavailable')
}

function rolledBack(reason: string): Fault {
  return faultOf(CONDITION.rollback, `the transaction was rolled back: ${reason}`)
}
