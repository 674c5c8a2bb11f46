/** A link on which the client sends: its credit, the assembly of transfers into messages, and their answers. */
import { FRAME_BYTES_MAX } from '../../../base/amqp/amqp-limits.ts'
import { assert } from '../../../base/assert.ts'
import type { Task } from '../../../core/holder/work-queue.ts'
import {
  type Attach,
  type Coordinator,
  type DeliveryState,
  type Flow,
  RECEIVER_SETTLE_MODE,
  type Target,
  type Transfer,
} from '../codec/performatives.ts'
import { CONDITION, faultOf, NO_MEMORY, UNKNOWN_TRANSACTION } from './faults.ts'
import { Link, type LinkSession } from './link.ts'
import type { Fault } from './ports.ts'
import type { Transaction } from './transactions.ts'

/** The limit on the sum of a link's credit and its unanswered messages. */
export const LINK_CREDIT = 1_024
/** The same limit for a link that waits for a quota, so that few messages delay the other frames of its connection. */
const SLOWED_CREDIT = 16
/** The estimated memory of one buffered frame of a message, besides its payload. */
const PART_BYTES = 128

const NO_CREDIT = faultOf('amqp:link:transfer-limit-exceeded', 'a message was sent without link credit')
const NO_ID = faultOf(CONDITION.invalidField, 'a first transfer needs a delivery-id')
const UNKNOWN_FORMAT = faultOf(CONDITION.notImplemented, 'only message-format 0 is supported')

/** A delivery from the client. */
export interface Inbound {
  readonly id: number
  isSettled: boolean
  transaction: Transaction | undefined
  /** Why the delivery will be rejected. Once this is set, further payload is dropped. */
  fault: Fault | undefined
  bytes: number
}

export abstract class InboundLink extends Link {
  #deliveryCount: number
  #credit = 0
  /** The current limit on credit and unanswered messages. Each grant doubles it, up to `LINK_CREDIT`. */
  #window = LINK_CREDIT
  #unansweredCount = 0
  #messageBytesMax = 0
  /** The delivery whose last frame has not arrived. */
  #current: Inbound | undefined
  #parts: Uint8Array[] = []
  #reservedBytes = 0

  constructor(session: LinkSession, attach: Attach) {
    super(session, attach)
    this.#deliveryCount = attach.initialDeliveryCount ?? 0
  }

  /** Handles a complete message. Rule: each call leads to one call of `answer` or `reject`, unless the connection ends. */
  protected abstract received(inbound: Inbound, bytes: Uint8Array): void

  flow({ deliveryCount = this.#deliveryCount, echo }: Flow): void {
    // A sender may give up credit by advancing its count.
    const unused = (deliveryCount - this.#deliveryCount) >>> 0
    if (unused <= this.#credit) {
      this.#credit -= unused
      this.#deliveryCount = deliveryCount
    }
    if (echo === true) this.#sendFlow()
    this.#grant()
  }

  transfer(transfer: Transfer, payload: Uint8Array): void {
    const { state, more, aborted } = transfer
    const transaction = state?.type === 'transactional' ? this.host.transactions.find(state.txnId) : undefined
    if (this.#current === undefined && this.#credit === 0) this.fail(NO_CREDIT)
    if (this.#current === undefined && transfer.deliveryId === undefined) this.fail(NO_ID)
    if (!this.isActive) return transaction?.doom('a message was sent on a link that had been detached')
    const inbound = this.#current ?? this.#begin(transfer)
    inbound.isSettled ||= transfer.settled === true
    inbound.bytes += payload.length
    if (state?.type === 'transactional' && inbound.transaction === undefined) {
      inbound.transaction = transaction
      if (transaction === undefined) inbound.fault ??= UNKNOWN_TRANSACTION
      else transaction.incompleteCount++
    }
    // The standard would detach the link, but Spring caches producers and never replaces a closed one.
    if (inbound.bytes > this.#messageBytesMax) {
      inbound.fault ??= faultOf(CONDITION.messageSize, `a message has at most ${this.#messageBytesMax} bytes`)
      this.#takeParts()
    }
    if (more === true && aborted !== true) return this.#keep(inbound, payload)
    const parts = this.#takeParts()
    if (inbound.transaction !== undefined) inbound.transaction.incompleteCount--
    if (aborted === true) this.#finish()
    else if (inbound.fault !== undefined) this.reject(inbound, inbound.fault)
    else this.received(inbound, parts.length === 0 ? payload : Buffer.concat([...parts, payload]))
  }

  protected accept(attach: Attach, target: Target | Coordinator, messageBytesMax: number): void {
    const { name, handle, sndSettleMode, source } = attach
    this.#messageBytesMax = messageBytesMax
    this.send({
      type: 'attach',
      name,
      handle,
      role: 'receiver',
      sndSettleMode,
      rcvSettleMode: RECEIVER_SETTLE_MODE.first,
      source,
      target,
      maxMessageSize: messageBytesMax,
    })
    this.#grant()
  }

  protected answer({ id, isSettled }: Inbound, state: DeliveryState): void {
    if (!isSettled) this.host.writer.settle(this.session.channel, 'receiver', id, state)
    this.#finish()
  }

  /** Rejects a delivery. A presettled delivery has no disposition, so the commit or else a `detach` reports its fault. */
  protected reject(inbound: Inbound, fault: Fault): void {
    const { transaction, isSettled } = inbound
    const outcome = { type: 'rejected', error: this.host.writer.errorOf(fault) } as const
    transaction?.doom(fault.description, fault.condition === CONDITION.limit ? 'excuse' : 'fail')
    if (isSettled && transaction === undefined) return this.fail(fault)
    this.answer(inbound, transaction ? { type: 'transactional', txnId: transaction.txnId, outcome } : outcome)
  }

  /** Passes a message to `received` again later, and reduces the link's further credit. */
  protected postpone(inbound: Inbound, bytes: Uint8Array): void {
    const { buffers, defer } = this.host
    if (!buffers.reserveInput(bytes.length)) return this.reject(inbound, NO_MEMORY)
    this.#window = SLOWED_CREDIT
    defer(() => {
      buffers.release(bytes.length)
      if (this.isActive) this.received(inbound, bytes)
      else inbound.transaction?.doom('a link was detached while its message waited for a quota')
    })
  }

  protected release(): void {
    this.#takeParts()
  }

  #begin({ deliveryId: id, messageFormat = 0 }: Transfer): Inbound {
    assert(id !== undefined, 'a delivery without an id was refused before it began')
    assert(this.#credit > 0, 'a delivery without credit was refused before it began')
    this.#credit--
    this.#deliveryCount = (this.#deliveryCount + 1) >>> 0
    this.#unansweredCount++
    assert(this.#credit + this.#unansweredCount <= LINK_CREDIT, 'the credit bounds the unanswered messages')
    const fault = messageFormat === 0 ? undefined : UNKNOWN_FORMAT
    return { id, isSettled: false, transaction: undefined, fault, bytes: 0 }
  }

  #keep(inbound: Inbound, payload: Uint8Array): void {
    const bytes = PART_BYTES + payload.length
    if (inbound.fault === undefined && payload.length > 0) {
      if (this.host.buffers.reserveInput(bytes)) {
        this.#reservedBytes += bytes
        this.#parts.push(new Uint8Array(payload))
      } else {
        inbound.fault = NO_MEMORY
        this.#takeParts()
      }
    }
    this.#current = inbound
  }

  #takeParts(): readonly Uint8Array[] {
    const parts = this.#parts
    this.#current = undefined
    if (parts.length === 0) return parts
    this.host.buffers.release(this.#reservedBytes)
    this.#reservedBytes = 0
    this.#parts = []
    return parts
  }

  #finish(): void {
    assert(this.#unansweredCount > 0, 'each delivery is answered once')
    this.#unansweredCount--
    if (this.#isShortOfCredit) this.host.shared.work.add(this.#grant)
  }

  get #isShortOfCredit(): boolean {
    return this.#credit + this.#unansweredCount <= this.#window / 2
  }

  readonly #grant: Task = () => {
    if (!this.isActive || !this.#isShortOfCredit) return
    const { memory, retries } = this.host.shared
    if (!memory.acquire(FRAME_BYTES_MAX)) {
      retries.add(this.#grant)
      return
    }
    memory.release(FRAME_BYTES_MAX)
    this.#credit = this.#window - this.#unansweredCount
    this.#window = Math.min(2 * this.#window, LINK_CREDIT)
    this.#sendFlow()
  }

  #sendFlow(): void {
    this.session.sendFlow({
      handle: this.handle,
      deliveryCount: this.#deliveryCount,
      linkCredit: this.#credit,
    })
  }
}
