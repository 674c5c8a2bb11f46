/** One session: its links by handle, and its flow state (AMQP 1.0, section 2.5). */
import { LINKS_PER_CONNECTION_MAX } from '../../../base/amqp/amqp-limits.ts'
import { broken } from '../../../base/assert.ts'
import {
  type Attach,
  type Begin,
  type Detach,
  type Disposition,
  type Flow,
  ProtocolFault,
  type Transfer,
} from '../codec/performatives.ts'
import { ConsumerLink } from './consumer-link.ts'
import { CoordinatorLink } from './coordinator-link.ts'
import { CONDITION, faultOf } from './faults.ts'
import type { Host } from './host.ts'
import type { Link, LinkFlow, LinkSession } from './link.ts'
import { Outbox } from './outbox.ts'
import type { Fault } from './ports.ts'
import { ProducerLink } from './producer-link.ts'
import { Unsettled } from './unsettled.ts'

/** There are more handles than links, because refusing a link beyond the limit takes a handle too. */
export const HANDLES_MAX = 2 * LINKS_PER_CONNECTION_MAX
/** The session window is in effect unlimited, because link credit and the transport already slow a sender down. */
const WINDOW = 2 ** 31 - 1

export class Session implements LinkSession {
  readonly host: Host
  readonly channel: number
  readonly outbox: Outbox
  readonly unsettled: Unsettled
  readonly #links = new Map<number, Link>()
  #nextIncomingId: number
  #isEnded = false

  constructor(host: Host, channel: number, begin: Begin) {
    this.host = host
    this.channel = channel
    this.unsettled = new Unsettled(host, channel)
    this.outbox = new Outbox(host.writer, channel, begin.incomingWindow)
    this.#nextIncomingId = begin.nextOutgoingId
    // The `end` of an earlier session on the channel may still be unanswered.
    host.requests.exclusive(undefined, () =>
      host.writer.send(channel, {
        type: 'begin',
        remoteChannel: channel,
        nextOutgoingId: this.outbox.nextTransferId,
        incomingWindow: WINDOW,
        outgoingWindow: WINDOW,
        handleMax: HANDLES_MAX - 1,
      }),
    )
  }

  get linkCount(): number {
    return this.#links.size
  }

  /** Whether to handle a frame. A wrong handle ends the session, which then discards frames until the client's `end`. */
  admits(frame: Attach | Detach | Disposition | Flow | Transfer): boolean {
    const handle = frame.type === 'disposition' ? undefined : frame.handle
    if (frame.type === 'attach' && this.#links.has(frame.handle))
      this.end(true, faultOf('amqp:session:handle-in-use', `handle ${handle} is in use`))
    if (frame.type !== 'attach' && handle !== undefined && !this.#links.has(handle))
      this.end(true, faultOf('amqp:session:unattached-handle', `handle ${handle} has no link`))
    if (!this.#isEnded) return true
    if ('state' in frame && frame.state?.type === 'transactional')
      this.host.transactions.find(frame.state.txnId)?.doom('it used a session that had ended')
    return false
  }

  attach(attach: Attach, refusal: Fault | undefined): void {
    const { handle, role, target } = attach
    if (handle >= HANDLES_MAX)
      throw new ProtocolFault(CONDITION.framing, `handle ${handle} exceeds handle-max`)
    const Kind =
      role === 'receiver' ? ConsumerLink : target?.type === 'coordinator' ? CoordinatorLink : ProducerLink
    const link = new Kind(this, attach)
    this.#links.set(handle, link)
    if (refusal === undefined) link.attach(attach)
    else link.refuse(attach, refusal)
  }

  flow(flow: Flow): void {
    const link = flow.handle === undefined ? undefined : this.#linkOf(flow.handle)
    this.outbox.flow(flow)
    if (link?.isActive === true) link.flow(flow)
    else if (link === undefined && flow.echo === true) this.sendFlow(undefined)
  }

  transfer(transfer: Transfer, payload: Uint8Array): void {
    this.#nextIncomingId = (this.#nextIncomingId + 1) >>> 0
    this.#linkOf(transfer.handle).transfer(transfer, payload)
  }

  /** A sender's disposition is ignored, because the server settles each incoming delivery without waiting for the client. */
  disposition(disposition: Disposition): void {
    if (disposition.role === 'receiver') this.unsettled.dispose(disposition)
  }

  detach(detach: Detach): void {
    this.#linkOf(detach.handle).detach(detach)
    this.#links.delete(detach.handle)
  }

  end(isLost: boolean, fault?: Fault): void {
    if (this.#isEnded) return
    this.#isEnded = true
    const { settlements, writer } = this.host
    for (const link of this.#links.values()) link.end(isLost)
    this.unsettled.close()
    settlements.after(() => writer.send(this.channel, { type: 'end', error: fault && writer.errorOf(fault) }))
  }

  /** The connection is ending. */
  stop(): void {
    for (const link of this.#links.values()) link.stop()
  }

  sendFlow(link: LinkFlow | undefined): void {
    this.host.writer.send(this.channel, {
      type: 'flow',
      nextIncomingId: this.#nextIncomingId,
      incomingWindow: WINDOW,
      nextOutgoingId: this.outbox.nextTransferId,
      outgoingWindow: WINDOW,
      ...link,
    })
  }

  #linkOf(handle: number): Link {
    return this.#links.get(handle) ?? broken('an admitted frame names a link')
  }
}
