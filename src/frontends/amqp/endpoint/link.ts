/** The base of all links: their refusal, and their end by a `detach` or with their session (AMQP 1.0, section 2.6). */
import type { Attach, Detach, Flow, Transfer } from '../codec/performatives.ts'
import { faultOfResult, isPassing } from './faults.ts'
import type { Host } from './host.ts'
import type { Outbox } from './outbox.ts'
import type { Fault } from './ports.ts'
import type { Unsettled } from './unsettled.ts'

export type LinkFlow = Pick<Flow, 'handle' | 'deliveryCount' | 'linkCredit' | 'drain'>

export interface LinkSession {
  readonly host: Host
  readonly channel: number
  readonly outbox: Outbox
  readonly unsettled: Unsettled
  sendFlow(link: LinkFlow): void
}

export interface Ending {
  /** The link ended abnormally. The application may have seen the unsettled deliveries, so they use an attempt. */
  readonly isLost: boolean
  /** No message caused the loss, so the unsettled deliveries use no attempt. */
  readonly isExcused?: boolean
  /** The client has closed the link, which also deletes a durable subscription. */
  readonly isClosed: boolean
}

export abstract class Link {
  readonly handle: number
  /** False once either peer has ended the link. Frames that crossed the server's `detach` are then dropped. */
  isActive = true
  protected readonly session: LinkSession
  protected readonly host: Host
  /** The address of the temporary destination that this link created, which is deleted when the link ends. */
  #temporary: string | undefined

  constructor(session: LinkSession, { handle }: Attach) {
    this.session = session
    this.host = session.host
    this.handle = handle
  }

  /** Rule: the answer is sent from `Requests.exclusive`, so that it follows the `detach` of an earlier link with the same handle. */
  abstract attach(attach: Attach): void
  abstract flow(flow: Flow): void
  abstract transfer(transfer: Transfer, payload: Uint8Array): void
  /** Frees what the link holds on this member. */
  protected abstract release(): void

  /** The standard refuses a link by an `attach` without the server's terminus, and a `detach` with the error. */
  refuse(attach: Attach, fault: Fault): void {
    const { name, handle, sndSettleMode, rcvSettleMode, source, target } = attach
    const own =
      attach.role === 'sender'
        ? ({ role: 'receiver', source } as const)
        : ({ role: 'sender', target, initialDeliveryCount: 0 } as const)
    this.end(false)
    this.host.requests.exclusive(undefined, () => {
      this.send({ type: 'attach', name, handle, sndSettleMode, rcvSettleMode, ...own })
      this.#sendDetach(true, fault)
    })
  }

  /** The client has detached. */
  detach({ closed = false, error }: Detach): void {
    this.#end({ isLost: error !== undefined, isClosed: closed }, (fault) => this.#sendDetach(closed, fault))
  }

  /** Detaches the link from the server's side, with an error. */
  fail(fault: Fault): void {
    this.#end({ isLost: true, isExcused: isPassing(fault), isClosed: false }, () =>
      this.#sendDetach(true, fault),
    )
  }

  /** Ends the link without sending a `detach`, as when its session ends. */
  end(isLost: boolean): void {
    this.#end({ isLost, isClosed: false }, () => undefined)
  }

  /** Ends the link on this member only. The `close` of its connection ends the link in the log. */
  stop(): void {
    if (!this.isActive) return
    this.isActive = false
    this.release()
  }

  /** Submits the requests that end the link in the log. */
  protected leave(_ending: Ending, _refused: (fault: Fault) => void): void {}

  protected send(frame: Attach | Detach): void {
    this.host.writer.send(this.session.channel, frame)
  }

  /** Creates a temporary destination, and calls `created` unless the store refuses or the link has ended meanwhile. */
  protected createTemporary(
    attach: Attach,
    kind: 'queue' | 'topic',
    created: (address: string) => void,
  ): void {
    const { connection, requests } = this.host
    requests.exclusive({ type: 'createTemporary', connection, kind }, (result) => {
      if (!this.isActive) return
      if (result.type !== 'created') return this.refuse(attach, faultOfResult(result))
      this.#temporary = result.address
      created(result.address)
    })
  }

  #end(ending: Ending, done: (fault: Fault | undefined) => void): void {
    if (!this.isActive) return
    const { connection, requests, settlements } = this.host
    const address = this.#temporary
    let refusal: Fault | undefined
    this.stop()
    this.leave(ending, (fault) => (refusal = fault))
    if (address !== undefined)
      requests.submit({ type: 'deleteTemporary', connection, address }, (result) => {
        if (result.type !== 'done') refusal = faultOfResult(result)
      })
    settlements.after(() => done(refusal))
  }

  #sendDetach(closed: boolean, fault: Fault | undefined): void {
    this.send({
      type: 'detach',
      handle: this.handle,
      closed,
      error: fault && this.host.writer.errorOf(fault),
    })
  }
}
