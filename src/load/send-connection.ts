/** A connection that writes prebuilt SendMessage calls and reports how each of them ends. */
import { FRAME_HEAD_BYTES, headersFrame, type Target } from './frames.ts'
import { RawConnection } from './raw-connection.ts'
import { type CallTemplate, writeCall } from './send-template.ts'
import { type Failure, isAccepted, NO_STATUS, statusAt } from './status.ts'

/** One call. It keeps its message ids and its start time over all its attempts. */
export interface Send {
  readonly template: CallTemplate
  /** The number of its first message. */
  readonly number: number
  /** When it was due. */
  readonly dueAt: number
  attempts: number
  /** Of the current attempt. */
  sentAt: number
  /** Of the current attempt; `undefined` once the server has accepted it. */
  failure: Failure | undefined
}

export interface SendOwner {
  /** An attempt has ended, with `send.failure` as its result. */
  ended(send: Send, connection: SendConnection): void
  /** There may be room for more calls. */
  refill(): void
  /** The connection is gone. Its calls have ended before. */
  closed(connection: SendConnection, failure: Failure): void
}

/** The rest of a call that exceeded a flow control window. */
interface Upload {
  readonly stream: number
  frames: Buffer
  window: number
}

export class SendConnection extends RawConnection {
  readonly #owner: SendOwner
  readonly #inflightMax: number
  readonly #attemptMsMax: number
  /** By stream id, the oldest first. */
  readonly #open = new Map<number, Send>()
  #headers: Buffer
  #upload: Upload | undefined

  constructor(target: Target, inflightMax: number, attemptMsMax: number, owner: SendOwner) {
    super(target)
    this.#headers = headersFrame('SendMessage', target)
    this.#inflightMax = inflightMax
    this.#attemptMsMax = attemptMsMax
    this.#owner = owner
  }

  get inflight(): number {
    return this.#open.size
  }

  /** Whether `send` may be called. */
  hasRoom(now: number): boolean {
    const isFull = this.#open.size >= Math.min(this.#inflightMax, this.streamsMax)
    return this.ready && !isFull && this.#upload === undefined && now >= this.pausedUntil
  }

  /** Gathers one attempt for the next `flush`. */
  send(send: Send, now: number): void {
    const { template, number } = send
    const stream = this.begin(this.#headers)
    send.attempts += 1
    send.sentAt = now
    send.failure = NO_STATUS
    this.#open.set(stream, send)
    if (template.dataBytes <= Math.min(this.window, this.streamWindow)) {
      this.reserve(template.bytes.length)
      this.outUsed = writeCall(this.out, this.outUsed, template, stream, number)
      this.window -= template.dataBytes
      return
    }
    this.#upload = { stream, frames: Buffer.allocUnsafe(template.bytes.length), window: this.streamWindow }
    writeCall(this.#upload.frames, 0, template, stream, number)
    this.#continueUpload()
  }

  protected override data(stream: number, bytes: Buffer, start: number, end: number): void {
    const send = this.#open.get(stream)
    // The status is in the first frame.
    if (send?.failure !== NO_STATUS) return
    send.failure = isAccepted(bytes, start, end) ? undefined : statusAt(bytes, start, end)
  }

  protected override finish(stream: number): void {
    const send = this.#open.get(stream)
    if (send === undefined) return
    this.#open.delete(stream)
    if (this.#upload?.stream === stream) {
      this.#upload = undefined
      this.cancel(stream)
    }
    this.#owner.ended(send, this)
  }

  protected override widened(stream: number, bytes: number): void {
    if (this.#upload?.stream === stream) this.#upload.window += bytes
  }

  protected override read(): void {
    this.#continueUpload()
    this.#owner.refill()
  }

  protected override sign(): void {
    this.#headers = headersFrame('SendMessage', this.target)
  }

  protected override expire(now: number): void {
    for (const [stream, send] of this.#open) {
      if (now - send.sentAt < this.#attemptMsMax) break
      const message = `no response within ${this.#attemptMsMax / 1000} s`
      if (now - this.heardAt >= this.#attemptMsMax) return this.close(message)
      send.failure = { code: 0, message: `${this.target.address}: ${message}` }
      if (this.#upload?.stream !== stream) this.cancel(stream)
      this.finish(stream)
    }
    this.flush()
  }

  protected override gone(failure: Failure): void {
    for (const [stream, send] of this.#open) {
      send.failure = failure
      this.finish(stream)
    }
    this.#owner.closed(this, failure)
  }

  #continueUpload(): void {
    const upload = this.#upload
    if (upload === undefined) return
    while (upload.frames.length > 0) {
      const bytes = upload.frames.readUIntBE(0, 3)
      if (bytes > Math.min(this.window, upload.window)) return
      this.put(upload.frames.subarray(0, FRAME_HEAD_BYTES + bytes), upload.stream)
      upload.frames = upload.frames.subarray(FRAME_HEAD_BYTES + bytes)
      upload.window -= bytes
      this.window -= bytes
    }
    this.#upload = undefined
  }
}
