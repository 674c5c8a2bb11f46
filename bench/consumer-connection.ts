/**
 * A connection whose receivers take messages and acknowledge them, each answer in one call, and ask again at once.
 * It looks only for what it needs in a delivery: receipt handle and message number.
 */
import { WireReader } from '../src/base/wire.ts'
import { ackRequests, receiveRequests } from '../src/proxy/codecs.ts'
import { Code } from '../src/rpc/generated/apache-enums.ts'
import { isAccepted } from './frame-reader.ts'
import { END_STREAM, RawConnection } from './raw-connection.ts'
import { field, frame, grpcFrame, headerBlock } from './request.ts'

const GRPC_HEAD_BYTES = 5
const CALL_BYTES_MAX = 8_192
/** Fields on the way to what is needed. */
const STATUS = 1
const MESSAGE = 2
const SYSTEM_PROPERTIES = 3
const MESSAGE_ID = 3
const RECEIPT_HANDLE = 12
const HEX = 16
const EXPECTED_CODES: ReadonlySet<number> = new Set([Code.OK, Code.MESSAGE_NOT_FOUND])

/** What receivers ask for. */
export interface Wish {
  readonly group: string
  /** Each receiver reads one of them, in turn. */
  readonly topics: readonly string[]
  readonly messagesMax: number
  readonly pollSeconds: number
}

/** What the owner of a connection hears. */
export interface ConsumerOwner {
  /** A message came; salt and number are those of `writeCall`. */
  came(salt: string, number: number): void
  /** So many messages were acknowledged. */
  acked(messages: number): void
  /** An answer that was neither messages nor "no new message", or an ack that was not taken. */
  refused(text: string): void
  closed(connection: unknown, reason: string): void
}

export class ConsumerConnection extends RawConnection {
  private readonly owner: ConsumerOwner
  private readonly receiveCalls: readonly Buffer[]
  private readonly ackHead: Buffer
  private readonly ackStart: Buffer
  /** What has come for each receive that is open. */
  private readonly receives = new Map<number, { readonly call: Buffer; readonly parts: Buffer[] }>()
  /** How many messages each open ack names; below 0 once it was taken. */
  private readonly acks = new Map<number, number>()
  private readonly receivers: number
  private readonly firstReceiver: number
  private started = false

  /** `receivers` calls wait at any time; the first of them has this number among those of all connections. */
  constructor(address: string, wish: Wish, receivers: number, firstReceiver: number, owner: ConsumerOwner) {
    super(address, CALL_BYTES_MAX)
    this.owner = owner
    this.receivers = receivers
    this.firstReceiver = firstReceiver
    const receiveHead = frame(0x1, 0x4, headerBlock('ReceiveMessage', address))
    this.receiveCalls = wish.topics.map((topic) =>
      Buffer.concat([receiveHead, frame(0x0, END_STREAM, grpcFrame(receiveRequest(wish, topic)))]),
    )
    this.ackHead = frame(0x1, 0x4, headerBlock('AckMessage', address))
    const [group, topic] = [wish.group, wish.topics[0] ?? ''].map((name) => ({ resourceNamespace: '', name }))
    this.ackStart = Buffer.from(ackRequests.encode({ group, topic, entries: [] }))
  }

  protected override read(): void {
    if (this.started) return
    this.started = true
    for (let n = 0; n < this.receivers; n += 1) {
      this.receive(this.receiveCalls[(this.firstReceiver + n) % this.receiveCalls.length] as Buffer)
    }
  }

  private receive(call: Buffer): void {
    this.receives.set(this.write(call), { call, parts: [] })
  }

  /** Writes a call of two frames, HEADERS and DATA, with the next stream's id. */
  private write(call: Buffer): number {
    const stream = this.nextStream
    this.nextStream += 2
    this.room(call.length)
    const at = this.outUsed
    this.outUsed += call.copy(this.out, at)
    this.out.writeUInt32BE(stream, at + 5)
    this.out.writeUInt32BE(stream, at + 9 + this.out.readUIntBE(at, 3) + 5)
    return stream
  }

  private ack(handles: readonly Buffer[]): void {
    const entries = handles.map((handle) => field(3, field(2, handle)))
    const request = grpcFrame(Buffer.concat([this.ackStart, ...entries]))
    const call = Buffer.concat([this.ackHead, frame(0x0, END_STREAM, request)])
    this.acks.set(this.write(call), handles.length)
  }

  protected override data(stream: number, flags: number, bytes: Buffer, start: number, end: number): void {
    if (end > start) {
      this.receives.get(stream)?.parts.push(bytes.subarray(start, end))
      const named = this.acks.get(stream)
      if (named !== undefined && named > 0 && isAccepted(bytes, start, end)) this.acks.set(stream, -named)
    }
    this.finishIf(stream, flags)
  }

  protected override finishIf(stream: number, flags: number): void {
    if ((flags & END_STREAM) === 0) return
    const receive = this.receives.get(stream)
    if (receive !== undefined) {
      this.receives.delete(stream)
      this.take(Buffer.concat(receive.parts))
      this.receive(receive.call)
    }
    const named = this.acks.get(stream)
    if (named === undefined) return
    this.acks.delete(stream)
    if (named < 0) this.owner.acked(-named)
    else this.owner.refused('an acknowledgement was refused')
  }

  /** Acknowledges all messages of an answer. */
  private take(answer: Buffer): void {
    const handles: Buffer[] = []
    for (let at = 0; at + GRPC_HEAD_BYTES <= answer.length; ) {
      const start = at + GRPC_HEAD_BYTES
      at = start + answer.readUInt32BE(at + 1)
      const handle = this.delivery(answer, start, at)
      if (handle !== undefined) handles.push(handle)
    }
    if (handles.length > 0) this.ack(handles)
  }

  private delivery(bytes: Buffer, start: number, end: number): Buffer | undefined {
    const reader = new WireReader(bytes, start, end)
    if (reader.next() && reader.field === STATUS) this.judge(bytes, reader.valueStart, reader.valueEnd)
    reader.reset(start, end)
    for (const wanted of [MESSAGE, SYSTEM_PROPERTIES]) {
      do if (!reader.next()) return undefined
      while (reader.field !== wanted)
      reader.reset(reader.valueStart, reader.valueEnd)
    }
    let handle: Buffer | undefined
    while (reader.next()) {
      if (reader.field === MESSAGE_ID) {
        const id = bytes.toString('latin1', reader.valueStart + 2, reader.valueEnd)
        this.owner.came(id.slice(0, 16), Number.parseInt(id.slice(-8), HEX))
      } else if (reader.field === RECEIPT_HANDLE) {
        handle = bytes.subarray(reader.valueStart, reader.valueEnd)
      }
    }
    return handle
  }

  private judge(bytes: Buffer, start: number, end: number): void {
    const reader = new WireReader(bytes, start, end)
    if (reader.next() && !EXPECTED_CODES.has(reader.low))
      this.owner.refused(bytes.toString('latin1', start, end))
  }

  protected override gone(reason: string): void {
    this.owner.closed(this, reason)
  }
}

function receiveRequest({ group, messagesMax, pollSeconds }: Wish, topic: string): Uint8Array {
  return receiveRequests.encode({
    group: { resourceNamespace: '', name: group },
    messageQueue: { topic: { resourceNamespace: '', name: topic } },
    filterExpression: { type: 1, expression: '*' },
    batchSize: messagesMax,
    invisibleDuration: { seconds: 60, nanos: 0 },
    autoRenew: false,
    longPollingTimeout: { seconds: pollSeconds, nanos: 0 },
  })
}
