/**
 * A connection whose receivers take messages, acknowledge them, and ask again. Of a delivery it reads
 * only the message id and the receipt handle.
 */
import { WireError, WireReader } from '../base/encoding/wire.ts'
import { WireWriter } from '../base/encoding/wire-writer.ts'
import { Code } from '../rpc/generated/apache-enums.ts'
import {
  END_STREAM,
  field,
  Frame,
  FRAME_BYTES_MAX,
  FRAME_HEAD_BYTES,
  GRPC_HEAD_BYTES,
  grpcFrame,
  headersFrame,
  numberField,
  resourceField,
  STREAM_AT,
  type Target,
} from './frames.ts'
import { RawConnection } from './raw-connection.ts'
import { type Failure, isAccepted, NO_STATUS, statusAt } from './status.ts'

/** Field numbers on the way to the id and the handle. */
const STATUS = 1
const MESSAGE = 2
const SYSTEM_PROPERTIES = 3
const MESSAGE_ID = 3
const RECEIPT_HANDLE = 12
const TAG_FILTER = 1
/** A member that is silent for this much longer than a long poll is considered lost. */
const SILENCE_MARGIN_MS = 3_000

export interface Subscription {
  readonly group: string
  readonly messagesMax: number
  readonly pollSeconds: number
  readonly invisibleSeconds: number
}

export interface ReceiveOwner {
  /** Whether a receive may start now. Each `true` is followed by one `receiveEnded`. */
  admit(now: number): boolean
  receiveEnded(messages: number): void
  received(messageId: string, now: number): void
  /** An acknowledgment of so many messages has ended. */
  acknowledged(messages: number, isAccepted: boolean): void
  failed(failure: Failure, connection: ReceiveConnection): void
  closed(connection: ReceiveConnection, failure: Failure): void
}

/** The requests of one receiver. */
interface Receiver {
  readonly request: Buffer
  /** The gRPC prefix, the group and the topic of an `AckMessageRequest`. */
  readonly ackStart: Buffer
}

interface Ack {
  readonly messages: number
  failure: Failure | undefined
}

export class ReceiveConnection extends RawConnection {
  readonly #owner: ReceiveOwner
  readonly #silenceMsMax: number
  readonly #idle: Receiver[]
  readonly #receives = new Map<number, { readonly receiver: Receiver; readonly parts: Buffer[] }>()
  readonly #acks = new Map<number, Ack>()
  /** The next acknowledgment as a gRPC message, and the number of its entries. */
  readonly #ack: WireWriter = new WireWriter()
  #ackEntries = 0
  /** Reused to join the frames of a response. */
  readonly #response: WireWriter = new WireWriter()
  #headers: { readonly receive: Buffer; readonly ack: Buffer }
  #askedAt = 0

  /** `topics` has one entry for each receiver. */
  constructor(target: Target, subscription: Subscription, topics: readonly string[], owner: ReceiveOwner) {
    super(target)
    this.#owner = owner
    this.#silenceMsMax = subscription.pollSeconds * 1000 + SILENCE_MARGIN_MS
    this.#idle = topics.map((topic) => receiverOf(subscription, topic))
    this.#headers = headersOf(target)
  }

  /** The acknowledgments in flight. */
  get inflight(): number {
    return this.#acks.size
  }

  /** Starts a receive for each idle receiver that the owner admits. */
  poll(now: number): void {
    if (!this.ready || now < this.pausedUntil) return
    for (let receiver = this.#idle.at(-1); receiver !== undefined; receiver = this.#idle.at(-1)) {
      if (!this.#owner.admit(now)) return
      this.#idle.pop()
      this.#askedAt = now
      this.#receives.set(this.#call(this.#headers.receive, receiver.request), { receiver, parts: [] })
    }
  }

  protected override read(): void {
    this.poll(this.heardAt)
  }

  protected override data(stream: number, bytes: Buffer, start: number, end: number): void {
    this.#receives.get(stream)?.parts.push(bytes.subarray(start, end))
    const ack = this.#acks.get(stream)
    if (ack?.failure !== NO_STATUS) return
    ack.failure = isAccepted(bytes, start, end) ? undefined : statusAt(bytes, start, end)
  }

  protected override finish(stream: number): void {
    const receive = this.#receives.get(stream)
    if (receive !== undefined) {
      this.#receives.delete(stream)
      this.#response.clear()
      for (const part of receive.parts) this.#response.raw(part)
      this.#take(bufferOf(this.#response), receive.receiver)
      this.#idle.push(receive.receiver)
    }
    const ack = this.#acks.get(stream)
    if (ack === undefined) return
    this.#acks.delete(stream)
    if (ack.failure !== undefined) this.#owner.failed(ack.failure, this)
    this.#owner.acknowledged(ack.messages, ack.failure === undefined)
  }

  /** Its requests are few and small, so they never exhaust a window. */
  protected override widened(): void {}

  protected override sign(): void {
    this.#headers = headersOf(this.target)
  }

  protected override expire(now: number): void {
    const isSilent = now - Math.max(this.heardAt, this.#askedAt) > this.#silenceMsMax
    if (isSilent && this.#receives.size > 0) this.close(`no response within ${this.#silenceMsMax / 1000} s`)
  }

  protected override gone(failure: Failure): void {
    for (let open = this.#receives.size; open > 0; open -= 1) this.#owner.receiveEnded(0)
    for (const { messages } of this.#acks.values()) this.#owner.acknowledged(messages, false)
    this.#acks.clear()
    this.#owner.closed(this, failure)
  }

  #call(headers: Buffer, request: Buffer): number {
    const stream = this.begin(headers)
    for (let at = 0; at < request.length; at += FRAME_BYTES_MAX) {
      const end = Math.min(request.length, at + FRAME_BYTES_MAX)
      this.reserve(FRAME_HEAD_BYTES + end - at)
      const { out, outUsed } = this
      out.writeUIntBE(end - at, outUsed, 3)
      out[outUsed + 3] = Frame.data
      out[outUsed + 4] = end === request.length ? END_STREAM : 0
      out.writeUInt32BE(stream, outUsed + STREAM_AT)
      this.outUsed += FRAME_HEAD_BYTES + request.copy(out, outUsed + FRAME_HEAD_BYTES, at, end)
    }
    return stream
  }

  /** Reports the messages of a whole response, and acknowledges them. */
  #take(response: Buffer, { ackStart }: Receiver): void {
    let messages = 0
    let status = NO_STATUS
    try {
      for (let at = 0; at + GRPC_HEAD_BYTES < response.length;) {
        const start = at + GRPC_HEAD_BYTES
        const end = start + response.readUInt32BE(at + 1)
        if (end > response.length) break
        const reader = new WireReader(response, start, end)
        if (reader.next() && reader.field === STATUS) status = statusAt(response, at, end)
        else if (reader.field === MESSAGE) {
          this.#addEntry(response, reader, ackStart)
          messages += 1
        }
        at = end
      }
    } catch (error) {
      if (!(error instanceof WireError)) throw error
      status = { code: 0, message: `a delivery is malformed: ${error.message}` }
    }
    if (status.code !== Code.OK && status.code !== Code.MESSAGE_NOT_FOUND) this.#owner.failed(status, this)
    this.#owner.receiveEnded(messages)
    if (this.#ackEntries > 0) this.#sendAck()
  }

  #sendAck(): void {
    const request = bufferOf(this.#ack)
    request.writeUInt32BE(request.length - GRPC_HEAD_BYTES, 1)
    this.#acks.set(this.#call(this.#headers.ack, request), { messages: this.#ackEntries, failure: NO_STATUS })
    this.#ackEntries = 0
  }

  /** Reports the message on which `reader` stands, and adds it to the next acknowledgment. */
  #addEntry(bytes: Buffer, reader: WireReader, ackStart: Buffer): void {
    reader.reset(reader.valueStart, reader.valueEnd)
    do if (!reader.next()) throw new WireError('it has no system properties')
    while (reader.field !== SYSTEM_PROPERTIES)
    reader.reset(reader.valueStart, reader.valueEnd)
    let handleStart = 0
    let handleEnd = 0
    while (reader.next()) {
      const { field: number, valueStart, valueEnd } = reader
      if (number === MESSAGE_ID)
        this.#owner.received(bytes.toString('latin1', valueStart, valueEnd), this.heardAt)
      else if (number === RECEIPT_HANDLE) {
        handleStart = valueStart
        handleEnd = valueEnd
      }
    }
    if (handleEnd === 0) throw new WireError('it has no receipt handle')
    if (this.#ackEntries++ === 0) this.#ack.clear().raw(ackStart)
    const entry = this.#ack.open(3)
    this.#ack.bytes(2, bytes, handleStart, handleEnd).close(entry)
  }
}

/** A view that is valid until the next write. */
function bufferOf(writer: WireWriter): Buffer {
  const { buffer, byteOffset, length } = writer.view()
  return Buffer.from(buffer, byteOffset, length)
}

function headersOf(target: Target): { readonly receive: Buffer; readonly ack: Buffer } {
  return { receive: headersFrame('ReceiveMessage', target), ack: headersFrame('AckMessage', target) }
}

function receiverOf(
  { group, messagesMax, pollSeconds, invisibleSeconds }: Subscription,
  topic: string,
): Receiver {
  const request = Buffer.concat([
    resourceField(1, group),
    field(2, resourceField(1, topic)), // message_queue
    field(3, numberField(1, TAG_FILTER), field(2, Buffer.from('*'))),
    numberField(4, messagesMax),
    field(5, numberField(1, invisibleSeconds)),
    field(7, numberField(1, pollSeconds)),
  ])
  return {
    request: grpcFrame(request),
    ackStart: grpcFrame(Buffer.concat([resourceField(1, group), resourceField(2, topic)])),
  }
}
