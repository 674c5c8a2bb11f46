/**
 * A bidirectional streaming call. Incoming messages wait in a bounded queue, and the stream is reset if the client
 * leaves too much output unread. Both directions are charged to the byte budget.
 */
import { REQUEST_BYTES_MAX } from '../../base/limits.ts'
import type { HeaderList } from '../http2/header-field.ts'
import { Http2Code } from '../http2/protocol.ts'
import type { Stream } from '../http2/stream.ts'
import { Call, type CallHost, type Ends } from './call.ts'
import { framed, MessageReader } from './framing.ts'
import { type BidiMethod, type BidiStream, GrpcCode, GrpcFailure } from '../service.ts'

/** Reading from the client pauses while more messages or bytes than this are queued. */
const WAITING_MESSAGES_MAX = 64
const WAITING_BYTES_MAX = 1024 * 1024
export const CONGESTED_BYTES_MIN = 4 * 1024 * 1024
/** The stream is reset if the client leaves more bytes than this unread. Any message fits a stream that is not congested. */
export const PENDING_BYTES_MAX = CONGESTED_BYTES_MIN + REQUEST_BYTES_MAX

/** Runs a bidirectional method on a stream. */
export class BidiCall extends Call implements BidiStream {
  readonly #handle: BidiMethod
  #reader: MessageReader
  #waiting: Buffer[] = []
  #waitingBytes = 0
  #wake: (() => void) | undefined
  #isInputEnded = false
  readonly #onClose: (call: BidiCall) => void

  /** `onClose` is called when the stream closes. */
  constructor(
    handle: BidiMethod,
    host: CallHost,
    ends: Ends,
    stream: Stream,
    headers: HeaderList,
    onClose: (call: BidiCall) => void,
  ) {
    super(host, ends, stream, headers)
    this.#handle = handle
    this.#reader = new MessageReader(host.requestBytesMax, this)
    this.#onClose = onClose
  }

  /** Sends the response headers and starts the handler without waiting for the first message. */
  open(): void {
    this.start()
    if (this.ended) return
    this.respond()
    void this.#run().then(
      () => this.end(),
      (error: unknown) => {
        this.fail(error)
        this.#stop()
      },
    )
  }

  /** Converts a synchronous throw of the handler into a rejection. */
  async #run(): Promise<void> {
    await this.#handle(this, this)
  }

  send(bytes: Uint8Array): boolean {
    if (this.ended) return false
    this.stream.write(framed(bytes))
    if (this.stream.pendingBytes <= PENDING_BYTES_MAX) return this.#charge()
    this.stream.reset(Http2Code.enhanceYourCalm)
    return false
  }

  isCongested(): boolean {
    return this.stream.pendingBytes >= CONGESTED_BYTES_MIN
  }

  end(): void {
    if (!this.ended) this.finish()
    this.#stop()
  }

  override drained(): void {
    this.#charge()
  }

  buffered(): void {
    this.#charge()
  }

  /** Messages that the handler has not taken are dropped: they are the last ones, so no gap arises. */
  override evict(): void {
    this.#waiting = []
    this.#waitingBytes = 0
    super.evict()
  }

  override closed(): void {
    super.closed()
    // The handler may outlive the stream; an incomplete message must not.
    this.#reader = new MessageReader(0)
    this.#stop()
    this.#onClose(this)
  }

  async *[Symbol.asyncIterator](): AsyncIterator<Buffer> {
    for (;;) {
      const message = this.#waiting.shift()
      if (message !== undefined) {
        this.#waitingBytes -= message.byteLength
        if (this.#waiting.length === 0) this.stream.resume()
        this.#charge()
        if (this.stream.pendingBytes === 0) this.held.progressed()
        yield message
      } else if (this.#isInputEnded) {
        return
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve
        })
      }
    }
  }

  protected take(chunk: Buffer): void {
    if (this.#isInputEnded) return
    for (const message of this.#reader.push(chunk)) {
      this.#waiting.push(message)
      this.#waitingBytes += message.byteLength
    }
    if (!this.#charge()) return
    if (this.#waiting.length > WAITING_MESSAGES_MAX || this.#waitingBytes > WAITING_BYTES_MAX)
      this.stream.pause()
    this.#wake?.()
  }

  protected halfClosed(): void {
    this.#stop()
    if (!this.#reader.atBoundary)
      throw new GrpcFailure(GrpcCode.INTERNAL, 'the stream ended inside a message')
  }

  /** Updates the budget. Returns false if the call has ended, whether by eviction or for another reason. */
  #charge(): boolean {
    if (this.gone) return false
    const { heldBytes, pendingBytes } = this.stream
    if (this.held.resize(this.#reader.held + this.#waitingBytes + heldBytes + pendingBytes)) return true
    this.evict()
    return false
  }

  /** Ends the input. Iteration finishes after the queued messages. */
  #stop(): void {
    this.#isInputEnded = true
    this.#wake?.()
  }
}
