/** A scripted AMQP 1.0 client on an in-memory transport. Tests can send any frame, or use its sessions and links. */
import { DESCRIPTOR } from '../../../src/base/amqp/descriptors.ts'
import { AmqpReader } from '../../../src/base/amqp/reader.ts'
import { AmqpWriter } from '../../../src/base/amqp/writer.ts'
import { decodePerformative, decodeSasl } from '../../../src/frontends/amqp/codec/decode.ts'
import { encodeControl, encodeFrame, encodeSasl } from '../../../src/frontends/amqp/codec/encode.ts'
import { FrameReader, PROTOCOL_HEADER } from '../../../src/frontends/amqp/codec/frame-reader.ts'
import type {
  AmqpError,
  Attach,
  Begin,
  DeliveryState,
  Detach,
  Flow,
  Open,
  Outcome,
  Performative,
  SaslBody,
  Source,
  Target,
  TransactionControl,
  Transfer,
} from '../../../src/frontends/amqp/codec/performatives.ts'
import type { ClientStream, StreamPeer, StreamReader } from '../../../src/rpc/streams/client-stream.ts'

export const ACCEPTED: Outcome = { type: 'accepted' }
const PAYLOAD_BYTES_MAX = 60_000
const NO_BYTES = new Uint8Array(0)

type Body = Performative | SaslBody
export type BodyOf<Type extends Body['type']> = Extract<Body, { type: Type }>

export interface AmqpClientOptions {
  readonly peer?: Partial<StreamPeer> | undefined
  /** Lets simulated time pass until the condition holds, and throws if it never does. */
  readonly until: (what: string, holds: () => boolean) => Promise<void>
}

export interface Received {
  readonly id: number
  readonly isSettled: boolean
  readonly bytes: Uint8Array
  /** The body, if it is a string. */
  readonly text: string
  readonly deliveryCount: number
}

export class AmqpClient {
  /** The frames that have arrived and that `next` has not taken, without transfers and heartbeats. */
  readonly inbox: Body[] = []
  /** The protocol headers that have arrived. */
  readonly headers: string[] = []
  readonly until: AmqpClientOptions['until']
  heartbeats = 0
  writes = 0
  /** The server has closed the connection. */
  isEnded = false
  /** The server does not read. */
  isPaused = false
  readonly #connection: StreamReader
  readonly #frames = new FrameReader()
  readonly #sessions = new Map<number, ClientSession>()
  /** What the server has not read yet; `undefined` is the end of the stream. */
  readonly #unsent: (Uint8Array | undefined)[] = []
  /** What the server has written since `stall`. */
  #unread: Uint8Array[] | undefined
  #expectsHeader = true
  #frameBytesMax = Number.POSITIVE_INFINITY

  constructor(holder: { accept(stream: ClientStream): StreamReader }, { peer, until }: AmqpClientOptions) {
    this.until = until
    const isBlocked = (): boolean => this.unreadBytes > 0
    this.#connection = holder.accept({
      peer: { host: '127.0.0.1', port: 50_000, isTls: false, certificateName: undefined, ...peer },
      get isBlocked() {
        return isBlocked()
      },
      write: (bytes) => void (this.#unread?.push(bytes) ?? this.#parse(bytes)),
      pause: () => void (this.isPaused = true),
      resume: () => {
        this.isPaused = false
        this.#transmit()
      },
      end: () => void (this.isEnded = true),
    })
  }

  get unreadBytes(): number {
    return this.#unread?.reduce((sum, { length }) => sum + length, 0) ?? 0
  }

  /** The types of the frames in the inbox. */
  get types(): string[] {
    return this.inbox.map(({ type }) => type)
  }

  send(channel: number, performative: Performative, payload: Uint8Array = NO_BYTES): void {
    this.sendBytes(Buffer.concat([encodeFrame(channel, performative, payload.length), payload]))
  }

  /** What is sent in one turn arrives as one chunk. */
  sendBytes(bytes: Uint8Array): void {
    this.#unsent.push(bytes)
    this.#transmit()
  }

  /** Closes the connection without a `close`. */
  drop(): void {
    this.#unsent.push(undefined)
    this.#transmit()
  }

  /** Stops reading. The transport is blocked after the next write. */
  stall(): void {
    this.#unread ??= []
  }

  unstall(): void {
    const unread = this.#unread ?? []
    this.#unread = undefined
    for (const bytes of unread) this.#parse(bytes)
    this.#connection.drained()
  }

  /** Waits for the condition, and throws if the connection ends first. */
  async wait(what: string, holds: () => boolean): Promise<void> {
    await this.until(what, () => holds() || this.isEnded)
    if (!holds()) throw new Error(`closed before ${what}: ${JSON.stringify(this.error)}`)
  }

  /** Takes the first frame of this type from the inbox, waiting for it if necessary. */
  async next<Type extends Body['type']>(type: Type): Promise<BodyOf<Type>> {
    await this.wait(`${type} arrives`, () => this.types.includes(type))
    return this.inbox.splice(this.types.indexOf(type), 1)[0] as BodyOf<Type>
  }

  /** Passes SASL as ANONYMOUS, or with credentials as PLAIN. */
  authenticate(user?: { readonly accessKey: string; readonly secretKey: string }): void {
    const plain = user && {
      mechanism: 'PLAIN',
      initialResponse: Buffer.from(`\0${user.accessKey}\0${user.secretKey}`),
    }
    this.sendBytes(PROTOCOL_HEADER.sasl)
    this.sendBytes(encodeSasl({ type: 'saslInit', mechanism: 'ANONYMOUS', ...plain }))
    this.sendBytes(PROTOCOL_HEADER.amqp)
  }

  open(fields: Partial<Open> = {}): Promise<Open> {
    const open: Open = {
      type: 'open',
      containerId: 'client',
      maxFrameSize: 2 ** 20,
      channelMax: 65_535,
      ...fields,
    }
    this.#frameBytesMax = open.maxFrameSize
    this.send(0, open)
    return this.next('open')
  }

  /** It does not wait for the answer. */
  begin(fields: Partial<Begin> = {}, channel = this.#sessions.size): ClientSession {
    const session = new ClientSession(this, channel, fields)
    this.#sessions.set(channel, session)
    return session
  }

  close(): Promise<string | undefined> {
    this.send(0, { type: 'close' })
    return this.ended()
  }

  /** The error of the server's `close`. */
  get error(): AmqpError | undefined {
    return this.inbox.find((body) => body.type === 'close')?.error
  }

  /** Waits until the server closes, and returns the condition of its error. */
  async ended(): Promise<string | undefined> {
    await this.until('the server closes', () => this.isEnded)
    return this.error?.condition
  }

  #parse(bytes: Uint8Array): void {
    this.writes++
    this.#frames.push(bytes)
    for (;;) {
      if (this.#expectsHeader) {
        const header = this.#frames.header()
        if (header === undefined) return
        this.headers.push(header)
        this.#expectsHeader = false
      }
      const frame = this.#frames.next(this.#frameBytesMax)
      if (frame === undefined) return
      if (frame.body.length === 0) this.heartbeats++
      else if (frame.isSasl) {
        const body = decodeSasl(frame.body)
        this.inbox.push(body)
        this.#expectsHeader = body.type === 'saslOutcome'
      } else {
        const { performative, payload } = decodePerformative(frame.body)
        if (performative.type !== 'transfer') this.inbox.push(performative)
        this.#sessions.get(frame.channel)?.received(performative, payload)
      }
    }
  }

  /** Like a socket, it never calls the server from within one of the server's own calls. */
  #transmit(): void {
    queueMicrotask(() => {
      const end = this.#unsent.indexOf(undefined)
      if (!this.isPaused && !this.isEnded && this.#unsent[0] !== undefined) {
        const chunks = this.#unsent.splice(0, end < 0 ? this.#unsent.length : end)
        this.#connection.received(Buffer.concat(chunks.filter((chunk) => chunk !== undefined)))
      }
      // A paused socket reports its end too, once it has nothing unread.
      if (end >= 0 && this.#unsent[0] === undefined && !this.isEnded) this.#connection.closed()
    })
  }
}

export class ClientSession {
  readonly client: AmqpClient
  readonly channel: number
  /** The server's states of the client's deliveries, and of its own. */
  readonly outcomes = new Map<number, DeliveryState | undefined>()
  readonly confirmed = new Map<number, DeliveryState | undefined>()
  /** The incoming window that each `flow` announces. */
  window: number
  /** The transfer frames that have arrived. */
  frameCount = 0
  readonly #links = new Map<number, ClientLink>()
  #nextOutgoingId: number
  #nextDeliveryId: number

  constructor(client: AmqpClient, channel: number, fields: Partial<Begin>) {
    const begin: Begin = {
      type: 'begin',
      nextOutgoingId: 0,
      incomingWindow: 2 ** 30,
      outgoingWindow: 2 ** 30,
      handleMax: 65_535,
      ...fields,
    }
    this.client = client
    this.channel = channel
    this.window = begin.incomingWindow
    this.#nextOutgoingId = this.#nextDeliveryId = begin.nextOutgoingId
    this.send(begin)
  }

  send(performative: Performative, payload?: Uint8Array): void {
    if (performative.type === 'transfer') this.#nextOutgoingId = (this.#nextOutgoingId + 1) >>> 0
    this.client.send(this.channel, performative, payload)
  }

  takeDeliveryId(): number {
    const id = this.#nextDeliveryId
    this.#nextDeliveryId = (id + 1) >>> 0
    return id
  }

  flow(fields: Partial<Flow> = {}): void {
    this.send({
      type: 'flow',
      nextIncomingId: this.frameCount,
      incomingWindow: this.window,
      nextOutgoingId: this.#nextOutgoingId,
      outgoingWindow: 2 ** 30,
      ...fields,
    })
  }

  /** It does not wait for the answer. */
  link(fields: Partial<Attach> & Pick<Attach, 'role'>): ClientLink {
    const { handle = this.#links.size } = fields
    const link = new ClientLink(this, handle)
    this.#links.set(handle, link)
    this.send({
      type: 'attach',
      name: `link-${handle}`,
      handle,
      sndSettleMode: 0,
      rcvSettleMode: 0,
      ...fields,
    })
    return link
  }

  sender(target: string | Omit<Target, 'type'>, fields: Partial<Attach> = {}): Promise<ClientLink> {
    const own: Target = { type: 'target', ...(typeof target === 'string' ? { address: target } : target) }
    return this.link({
      role: 'sender',
      source: {},
      target: own,
      initialDeliveryCount: 0,
      ...fields,
    }).attached()
  }

  /** A string is the address of a queue. */
  receiver(source: string | Source | undefined, fields: Partial<Attach> = {}): Promise<ClientLink> {
    const own = typeof source === 'string' ? { address: source, capabilities: ['queue'] } : source
    return this.link({ role: 'receiver', source: own, target: { type: 'target' }, ...fields }).attached()
  }

  coordinator(): Promise<ClientLink> {
    return this.sender({}, { target: { type: 'coordinator' } })
  }

  /** Settles the deliveries from `first` to `last`. */
  settle(first: number, last = first, state: DeliveryState = ACCEPTED): void {
    this.send({ type: 'disposition', role: 'receiver', first, last, settled: true, state })
  }

  async outcomeOf(id: number): Promise<DeliveryState | undefined> {
    await this.client.wait(`delivery ${id} is settled`, () => this.outcomes.has(id))
    return this.outcomes.get(id)
  }

  received(frame: Performative, payload: Uint8Array): void {
    if (frame.type === 'transfer') this.frameCount++
    if (frame.type === 'disposition') {
      const states = frame.role === 'receiver' ? this.outcomes : this.confirmed
      for (let id = frame.first; id <= (frame.last ?? frame.first); id++) states.set(id, frame.state)
    } else if ('handle' in frame && frame.handle !== undefined)
      this.#links.get(frame.handle)?.received(frame, payload)
  }
}

export class ClientLink {
  readonly session: ClientSession
  readonly handle: number
  readonly messages: Received[] = []
  /** The server's frames. */
  remote: Attach | undefined
  detached: Detach | undefined
  credit = 0
  /** The drains that the server has answered. */
  drains = 0
  #deliveryCount = 0
  #parts: Uint8Array[] = []

  constructor(session: ClientSession, handle: number) {
    this.session = session
    this.handle = handle
  }

  get texts(): string[] {
    return this.messages.map(({ text }) => text)
  }

  /** The condition of the server's `detach`. */
  get condition(): string | undefined {
    return this.detached?.error?.condition
  }

  /** Waits for the server's `attach`, and for the `detach` of a refusal. */
  async attached(): Promise<this> {
    await this.session.client.wait('the link is attached', () => {
      const terminus = this.remote?.role === 'sender' ? this.remote.source : this.remote?.target
      return terminus !== undefined || this.detached !== undefined
    })
    return this
  }

  /** Sends a message without regard to credit, and returns its delivery id. */
  transfer(message: string | Uint8Array, fields: Partial<Transfer> = {}): number {
    const bytes = typeof message === 'string' ? textMessage(message) : message
    const deliveryId = this.session.takeDeliveryId()
    const first = {
      type: 'transfer',
      handle: this.handle,
      deliveryId,
      deliveryTag: Uint8Array.of(1),
    } as const
    for (let start = 0; start < bytes.length; start += PAYLOAD_BYTES_MAX) {
      const end = start + PAYLOAD_BYTES_MAX
      this.session.send({ ...first, more: end < bytes.length, ...fields }, bytes.subarray(start, end))
    }
    this.#count()
    return deliveryId
  }

  send(message: string | Uint8Array, fields: Partial<Transfer> = {}): Promise<DeliveryState | undefined> {
    return this.session.outcomeOf(this.transfer(message, fields))
  }

  control(control: TransactionControl): Promise<DeliveryState | undefined> {
    return this.send(encodeControl(control))
  }

  /** Returns the transaction id. */
  async declare(): Promise<Uint8Array> {
    const state = await this.control({ type: 'declare' })
    if (state?.type !== 'declared') throw new Error(`not declared: ${JSON.stringify(state)}`)
    return state.txnId
  }

  discharge(txnId: Uint8Array, fail = false): Promise<DeliveryState | undefined> {
    return this.control({ type: 'discharge', txnId, fail })
  }

  /** Sets the credit of a receiver. */
  flow(linkCredit: number, fields: Partial<Flow> = {}): void {
    this.credit = linkCredit
    this.session.flow({ handle: this.handle, deliveryCount: this.#deliveryCount, linkCredit, ...fields })
  }

  /** Returns the messages that arrive before the answer. */
  async drain(credit = 1_000): Promise<Received[]> {
    const [drains, start] = [this.drains, this.messages.length]
    this.flow(credit, { drain: true })
    await this.session.client.wait('the link is drained', () => this.drains > drains)
    return this.messages.slice(start)
  }

  /** Waits until `count` messages have arrived in all, and returns `texts`. */
  async receive(count: number): Promise<string[]> {
    await this.session.client.wait(`${count} messages arrive`, () => this.messages.length >= count)
    return this.texts
  }

  detach(closed = true): Promise<string | undefined> {
    this.session.send({ type: 'detach', handle: this.handle, closed })
    return this.ended()
  }

  /** Waits for the server's `detach`, and returns its condition. */
  async ended(): Promise<string | undefined> {
    await this.session.client.wait('the link is detached', () => this.detached !== undefined)
    return this.condition
  }

  received(frame: Performative, payload: Uint8Array): void {
    if (frame.type === 'attach') this.remote = frame
    // Until then the frames belong to an earlier link with the handle.
    if (this.remote === undefined) return
    if (frame.type === 'detach') this.detached = frame
    if (frame.type === 'flow') this.#flowed(frame)
    if (frame.type !== 'transfer') return
    this.#parts.push(payload)
    if (frame.more === true) return
    const bytes = Buffer.concat(this.#parts.splice(0))
    this.#count()
    this.messages.push({
      id: frame.deliveryId ?? -1,
      isSettled: frame.settled === true,
      bytes,
      ...contentOf(bytes),
    })
  }

  #flowed({ deliveryCount = 0, linkCredit = 0, drain }: Flow): void {
    if (this.remote?.role === 'receiver') this.credit = deliveryCount + linkCredit - this.#deliveryCount
    else if (drain === true && linkCredit === 0) {
      this.credit -= (deliveryCount - this.#deliveryCount) >>> 0
      this.#deliveryCount = deliveryCount
      this.drains++
    }
  }

  #count(): void {
    this.credit--
    this.#deliveryCount = (this.#deliveryCount + 1) >>> 0
  }
}

export interface MessageOptions {
  readonly priority?: number | undefined
  readonly messageId?: string
  readonly to?: string
  readonly expiresAtMs?: number
  readonly groupId?: string | undefined
  /** String application properties. */
  readonly properties?: Readonly<Record<string, string>>
}

export function textMessage(
  text: string,
  { messageId, to, expiresAtMs, groupId, priority, properties = {} }: MessageOptions = {},
): Uint8Array {
  const out = new AmqpWriter()
  if (priority !== undefined) out.composite(DESCRIPTOR.header).null().ubyte(priority).end()
  out.composite(DESCRIPTOR.properties).string(messageId).null().string(to)
  out.null().null().null().null().null().timestamp(expiresAtMs).null().string(groupId).end()
  out.descriptor(DESCRIPTOR.applicationProperties).map()
  for (const [key, value] of Object.entries(properties)) out.string(key).string(value)
  return out.end().descriptor(DESCRIPTOR.amqpValue).string(text).done()
}

/** The state of a transfer in a transaction, or with an outcome that of a disposition. */
export function within(txnId: Uint8Array, outcome?: Outcome): DeliveryState {
  return { type: 'transactional', txnId, outcome }
}

/** The condition of a rejection, or else the name of the outcome. */
export function verdictOf(state: DeliveryState | undefined): string | undefined {
  if (state?.type === 'transactional') return verdictOf(state.outcome)
  return state?.type === 'rejected' ? state.error?.condition : state?.type
}

function contentOf(bytes: Uint8Array): Pick<Received, 'text' | 'deliveryCount'> {
  const content = { text: '', deliveryCount: 0 }
  for (const reader = new AmqpReader(bytes); reader.hasMore;) {
    const descriptor = reader.descriptor()
    if (descriptor === DESCRIPTOR.header) {
      const header = reader.list()
      for (let field = 0; field < 4; field++) header.skip()
      content.deliveryCount = header.uint() ?? 0
    } else if (descriptor === DESCRIPTOR.amqpValue && reader.peek() === 'string')
      content.text = reader.text() ?? ''
    else reader.skip()
  }
  return content
}
