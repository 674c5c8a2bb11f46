/** One AMQP 1.0 connection with one session, which uses the frames of Qpid JMS. `rhea` has no transactions. */
import { connect, type Socket } from 'node:net'
import { decodePerformative, decodeSasl } from '../../src/frontends/amqp/codec/decode.ts'
import { encodeControl, encodeFrame, encodeSasl } from '../../src/frontends/amqp/codec/encode.ts'
import { FrameReader, PROTOCOL_HEADER } from '../../src/frontends/amqp/codec/frame-reader.ts'
import type {
  Attach,
  DeliveryState,
  Performative,
  Source,
  Target,
} from '../../src/frontends/amqp/codec/performatives.ts'
import { FRAME_BYTES_MAX } from '../../src/base/amqp/amqp-limits.ts'
import { DESCRIPTOR } from '../../src/base/amqp/descriptors.ts'
import { AmqpReader } from '../../src/base/amqp/reader.ts'
import { AmqpWriter } from '../../src/base/amqp/writer.ts'
import { addressOf } from '../../src/config/address-of.ts'

/** A member that sends nothing for this long is left. Answers have no timeout, so that a missing one shows as a stall. */
const SILENT_MS_MAX = 4_000
const PREFETCH = 20
const WINDOW = 2 ** 30
const ACCEPTED = { type: 'accepted' } as const

export interface Delivery {
  readonly id: number
  readonly text: string
  readonly deliveryCount: number
}

export interface Link {
  readonly handle: number
  isAttached: boolean
  deliveryCount: number
  credit: number
}

/** What a call throws instead of waiting, once the connection has ended. */
export class ConnectionEnded extends Error {}

export class JmsConnection {
  readonly #socket: Socket
  readonly #frames = new FrameReader()
  readonly #links: Link[] = []
  readonly #prefetched: Delivery[] = []
  readonly #answers = new Map<number, DeliveryState | undefined>()
  readonly #waiting: (() => void)[] = []
  #expectsHeader = true
  #sentCount = 0
  #receivedCount = 0
  #endReason: string | undefined

  /** With `isSole` the container id is a JMS client id, which is refused while an earlier connection has it. */
  constructor(endpoint: string, containerId: string, isSole: boolean) {
    const socket = connect({ ...addressOf(endpoint), noDelay: true })
    const silence = setTimeout(() => this.drop('the member is silent'), SILENT_MS_MAX)
    this.#socket = socket
    socket.on('data', (chunk: Buffer) => {
      silence.refresh()
      this.#read(chunk)
    })
    socket.on('error', ({ message }) => this.drop(message))
    socket.on('close', () => {
      clearTimeout(silence)
      this.drop('the socket was closed')
    })
    const sasl = encodeSasl({ type: 'saslInit', mechanism: 'ANONYMOUS' })
    socket.write(Buffer.concat([PROTOCOL_HEADER.sasl, sasl, PROTOCOL_HEADER.amqp]))
    this.#write({
      type: 'open',
      containerId,
      maxFrameSize: FRAME_BYTES_MAX,
      channelMax: 0,
      idleTimeOut: SILENT_MS_MAX / 2,
      desiredCapabilities: isSole ? ['sole-connection-for-container'] : [],
    })
    const windows = { incomingWindow: WINDOW, outgoingWindow: WINDOW }
    this.#write({ type: 'begin', nextOutgoingId: 0, handleMax: 255, ...windows })
  }

  sender(target: Omit<Target, 'type'>): Promise<Link> {
    return this.#attach({ role: 'sender', source: {}, target: { type: 'target', ...target } })
  }

  coordinator(): Promise<Link> {
    return this.#attach({ role: 'sender', source: {}, target: { type: 'coordinator' } })
  }

  /** Rule: a connection has at most one. */
  receiver(source: Source): Promise<Link> {
    return this.#attach({ name: 'receiver', role: 'receiver', source, target: { type: 'target' } })
  }

  /** Calls leave in their order. A `messageId` makes the broker recognize a resend. */
  async send(link: Link, text: string, how: { messageId: string } | { txnId: Uint8Array }): Promise<boolean> {
    const out = new AmqpWriter()
    if ('messageId' in how) out.composite(DESCRIPTOR.properties).string(how.messageId).end()
    const bytes = out.descriptor(DESCRIPTOR.amqpValue).string(text).done()
    const state = await this.#transfer(
      link,
      bytes,
      'txnId' in how ? { type: 'transactional', ...how } : undefined,
    )
    return (state?.type === 'transactional' ? state.outcome : state)?.type === 'accepted'
  }

  /** Waits for a message, and returns at most `countMax`. */
  async receive(link: Link, countMax: number): Promise<readonly Delivery[]> {
    if (link.credit + this.#prefetched.length <= PREFETCH / 2) {
      link.credit = PREFETCH - this.#prefetched.length
      this.#write({
        type: 'flow',
        nextIncomingId: this.#receivedCount,
        incomingWindow: WINDOW,
        nextOutgoingId: this.#sentCount,
        outgoingWindow: WINDOW,
        handle: link.handle,
        deliveryCount: link.deliveryCount,
        linkCredit: link.credit,
      })
    }
    await this.#until(() => this.#prefetched.length > 0)
    return this.#prefetched.splice(0, countMax)
  }

  acknowledge({ id }: Delivery, txnId?: Uint8Array): void {
    const state: DeliveryState = txnId ? { type: 'transactional', txnId, outcome: ACCEPTED } : ACCEPTED
    this.#write({ type: 'disposition', role: 'receiver', first: id, settled: true, state })
  }

  async declare(coordinator: Link): Promise<Uint8Array> {
    const state = await this.#transfer(coordinator, encodeControl({ type: 'declare' }))
    if (state?.type === 'declared') return state.txnId
    this.drop(`a declare was answered with ${JSON.stringify(state)}`)
    throw new ConnectionEnded(this.#endReason)
  }

  /** Whether it was accepted. A commit that is not has been rolled back. */
  async discharge(coordinator: Link, txnId: Uint8Array, fail: boolean): Promise<boolean> {
    const state = await this.#transfer(coordinator, encodeControl({ type: 'discharge', txnId, fail }))
    return state?.type === 'accepted'
  }

  /** Closes in good order, which releases the prefetched messages. Like any call it throws at the end. */
  close(): Promise<void> {
    this.#write({ type: 'close' })
    return this.#until(() => false)
  }

  throwIfEnded(): void {
    if (this.#endReason !== undefined) throw new ConnectionEnded(this.#endReason)
  }

  /** Closes the socket without a `close`. */
  drop(reason: string): void {
    this.#endReason ??= reason
    this.#socket.destroy()
    this.#wake()
  }

  async #attach(fields: Partial<Attach> & Pick<Attach, 'role'>): Promise<Link> {
    const link = { handle: this.#links.length, isAttached: false, deliveryCount: 0, credit: 0 }
    const { handle } = link
    const modes = { sndSettleMode: 0, rcvSettleMode: 0 }
    this.#links.push(link)
    this.#write({
      type: 'attach',
      name: `link-${handle}`,
      handle,
      initialDeliveryCount: 0,
      ...modes,
      ...fields,
    })
    await this.#until(() => link.isAttached && (fields.role === 'receiver' || link.credit > 0))
    return link
  }

  async #transfer(link: Link, bytes: Uint8Array, state?: DeliveryState): Promise<DeliveryState | undefined> {
    // The broker renews credit long before it runs out, unless it is short of memory.
    if (link.credit === 0) this.drop('a link has no credit')
    const deliveryId = this.#sentCount++
    const deliveryTag = Buffer.from(String(deliveryId))
    link.credit--
    link.deliveryCount++
    this.#write({ type: 'transfer', handle: link.handle, deliveryId, deliveryTag, state }, bytes)
    await this.#until(() => this.#answers.has(deliveryId))
    const answer = this.#answers.get(deliveryId)
    this.#answers.delete(deliveryId)
    return answer
  }

  #write(performative: Performative, payload: Uint8Array = new Uint8Array(0)): void {
    if (this.#endReason === undefined)
      this.#socket.write(Buffer.concat([encodeFrame(0, performative, payload.length), payload]))
  }

  #read(chunk: Uint8Array): void {
    this.#frames.push(chunk)
    while (!this.#expectsHeader || this.#frames.header() !== undefined) {
      this.#expectsHeader = false
      const frame = this.#frames.next(FRAME_BYTES_MAX)
      if (frame === undefined) break
      if (frame.isSasl) this.#expectsHeader = decodeSasl(frame.body).type === 'saslOutcome'
      else if (frame.body.length > 0) this.#handle(decodePerformative(frame.body))
    }
    this.#wake()
  }

  #handle({ performative: frame, payload }: ReturnType<typeof decodePerformative>): void {
    if (frame.type === 'detach' || frame.type === 'end' || frame.type === 'close')
      return this.drop(frame.error ? `${frame.type}: ${frame.error.description}` : frame.type)
    if (frame.type === 'disposition' && frame.role === 'receiver')
      for (let id = frame.first; id <= (frame.last ?? frame.first); id++) this.#answers.set(id, frame.state)
    const link = 'handle' in frame ? this.#links[frame.handle ?? -1] : undefined
    if (link === undefined) return
    if (frame.type === 'attach') link.isAttached = frame.source !== undefined && frame.target !== undefined
    if (frame.type === 'flow')
      link.credit = (frame.deliveryCount ?? 0) + (frame.linkCredit ?? 0) - link.deliveryCount
    if (frame.type !== 'transfer') return
    this.#receivedCount++
    link.deliveryCount++
    link.credit--
    this.#prefetched.push(deliveryOf(frame.deliveryId ?? 0, payload))
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds()) {
      this.throwIfEnded()
      await new Promise<void>((resolve) => this.#waiting.push(resolve))
    }
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve()
  }
}

function deliveryOf(id: number, bytes: Uint8Array): Delivery {
  const delivery = { id, text: '', deliveryCount: 0 }
  for (const reader = new AmqpReader(bytes); reader.hasMore;) {
    const descriptor = reader.descriptor()
    if (descriptor === DESCRIPTOR.header) {
      const header = reader.list()
      // The fields before it are durable, priority, ttl and first-acquirer.
      for (let field = 0; field < 4; field++) header.skip()
      delivery.deliveryCount = header.uint() ?? 0
    } else if (descriptor === DESCRIPTOR.amqpValue) delivery.text = reader.text() ?? ''
    else reader.skip()
  }
  return delivery
}
