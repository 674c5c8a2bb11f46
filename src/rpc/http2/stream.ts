/**
 * One HTTP/2 stream, carrying a request and its response. It holds its state, its two windows and its pending output;
 * the connection encodes the frames.
 */
import { assert } from '../../base/assert.ts'
import { joinLast } from '../../base/memory/coalesce-chunks.ts'
import { NO_PREFIX } from './frame-writer.ts'
import { Http2Code, WINDOW_BYTES_MAX } from './protocol.ts'

/** Receives the events of a stream. `closed` is called once, last. */
export interface StreamUser {
  /** Request bytes, as views that may be retained. Not called between `pause` and `resume`. */
  data(chunk: Buffer): void
  /** The client has half-closed the stream. */
  inputEnded(): void
  /** The pending output has been passed to the connection, after `write` returned false. */
  drained(): void
  /** Bytes arrived while the stream is paused: `heldBytes` grew. */
  buffered?(): void
  /** The stream has waited too long for its client. The user may end it with a status; otherwise it is reset. */
  stalled?(): void
  /** The stream has finished in both directions, was reset, or lost its connection. */
  closed(): void
}

/** The connection as a stream sees it. */
export interface StreamHost {
  /** Sends the prefix and the bytes now, or returns false if they must wait. */
  trySend(stream: Stream, bytes: Uint8Array, prefix: Uint8Array): boolean
  /** The stream has pending output. */
  wantsToSend(stream: Stream): void
  sendHeaders(stream: Stream, block: Uint8Array, endsStream: boolean): void
  /** Ends a response without trailers. */
  sendEnd(stream: Stream): void
  sendReset(stream: Stream, code: Http2Code): void
  /** The user has consumed `bytes`, which can be returned to the client's window. */
  consumed(stream: Stream, bytes: number): void
  /** Closes the connection if the stream waits for a socket that its client does not read. */
  closeIfBlocked(stream: Stream): void
  /** The stream has closed, with `heldBytes` of its request unconsumed. */
  forget(stream: Stream, heldBytes: number): void
}

const NO_USER: StreamUser = {
  data: () => undefined,
  inputEnded: () => undefined,
  drained: () => undefined,
  closed: () => undefined,
}

export class Stream {
  readonly id: number
  readonly #host: StreamHost
  user: StreamUser = NO_USER
  /** May be negative after the client has reduced the initial window size. */
  sendWindow: number
  /** The bytes that the client may still send. */
  receiveWindow: number
  /** Bytes consumed by the user but not yet returned to the client's window. */
  owed = 0
  /** The output that had to wait and has since been passed to the connection. */
  dequeuedBytes = 0
  /** The client has half-closed or reset the stream. */
  inputEnded = false
  /** The response headers have been queued. */
  headersSent = false
  /** Whether the stream is in the send queue. Owned by the connection. */
  queued = false
  /** The user can do nothing before the request is complete. */
  needsWholeRequest = false
  /** Whether any bytes were transferred since the last call of `hasStalled`. */
  #moved = true
  #closed = false
  #resetByClient = false
  #out: Uint8Array[] | undefined
  #outBytes = 0
  #ending = false
  #trailers: Uint8Array | null = null
  #outputEnded = false
  #wantsDrain = false
  #paused = false
  #held: Buffer[] | undefined
  #heldBytes = 0
  #endHeld = false

  constructor(id: number, host: StreamHost, sendWindow: number, receiveWindow: number) {
    this.id = id
    this.#host = host
    this.sendWindow = sendWindow
    this.receiveWindow = receiveWindow
  }

  /** Whether the stream has finished, was reset, or lost its connection. It then transfers no more bytes. */
  get closed(): boolean {
    return this.#closed
  }

  /** Whether the whole response was passed to the connection before any reset by the client. */
  get handedOver(): boolean {
    return this.#outputEnded && !this.#resetByClient
  }

  /** Bytes that wait to be handed to the connection. */
  get pendingBytes(): number {
    return this.#outBytes
  }

  /** Bytes of the request that wait for `resume`. */
  get heldBytes(): number {
    return this.#heldBytes
  }

  /** Sends an interim (1xx) response. */
  inform(block: Uint8Array): void {
    if (!this.#closed) this.#host.sendHeaders(this, block, false)
  }

  /** Sends the headers of the response. `endsStream`: nothing follows. */
  respond(block: Uint8Array, endsStream = false): void {
    if (this.#closed) return
    assert(!this.headersSent, 'response headers are sent once')
    this.headersSent = true
    this.#host.sendHeaders(this, block, endsStream)
    if (endsStream) this.#endOutput()
  }

  /**
   * Sends or queues a copy of a short `prefix`, and then `bytes`, which must not be modified afterwards. If it returns
   * false, wait for `drained` to write more.
   */
  write(bytes: Uint8Array, prefix = NO_PREFIX): boolean {
    if (this.#closed) return true
    assert(
      this.headersSent && !this.#ending,
      'data is sent after the headers and before the end of the stream',
    )
    const length = prefix.length + bytes.length
    if (length > 0) {
      if (this.#outBytes === 0) {
        this.#moved = true
        if (this.#host.trySend(this, bytes, prefix)) return true
      }
      this.#out ??= []
      this.#out.push(prefix.length === 0 ? bytes : Buffer.concat([prefix, bytes]))
      this.#outBytes += length
      this.#host.wantsToSend(this)
    }
    this.#wantsDrain = this.#outBytes > 0
    return !this.#wantsDrain
  }

  /** Ends the response after the pending output. `closed` follows once everything was passed to the connection. */
  end(trailers: Uint8Array | null = null): void {
    if (this.#closed) return
    assert(this.headersSent && !this.#ending, 'a response ends once, after its headers')
    this.#ending = true
    this.#trailers = trailers
    this.#host.wantsToSend(this)
  }

  /** Resets the stream immediately and discards the pending output. */
  reset(code: Http2Code): void {
    if (this.#closed) return
    this.#host.sendReset(this, code)
    this.close()
  }

  /**
   * Ends the response immediately with a final header block, which needs no window, and discards the pending output.
   * With `mustFree`, the connection is closed too if that is the only way to free the stream's buffers.
   */
  abort(block: Uint8Array, mustFree = true): void {
    if (this.#closed) return
    this.#host.sendHeaders(this, block, true)
    if (!this.inputEnded) this.#host.sendReset(this, Http2Code.noError)
    // A blocked socket would deliver no status, and keeps views of the buffers that are to be freed.
    if (mustFree) this.#host.closeIfBlocked(this)
    this.close()
  }

  /** As `abort`, for a response that has no trailers to report a failure in. */
  cancel(): void {
    if (!this.#closed) this.#host.closeIfBlocked(this)
    this.reset(Http2Code.cancel)
  }

  /** Buffers request bytes instead of delivering them, until `resume`. */
  pause(): void {
    this.#paused = true
  }

  resume(): void {
    this.#paused = false
    const held = this.#held ?? []
    this.#held = undefined
    this.#heldBytes = 0
    for (const chunk of held) this.received(chunk)
    if (!this.#endHeld || this.#paused || this.#closed) return
    this.#endHeld = false
    this.user.inputEnded()
  }

  /** Called by the connection when request bytes arrive. */
  received(chunk: Buffer): void {
    this.#moved = true
    if (this.#closed) this.#host.consumed(this, chunk.length)
    else this.#deliver(chunk)
  }

  /** Called by the connection when the client half-closes the stream. */
  receivedEnd(): void {
    if (this.inputEnded) return
    this.inputEnded = true
    if (this.#closed) return
    if (this.#paused) this.#endHeld = true
    else this.user.inputEnded()
  }

  /** Called by the connection when the client resets the stream. */
  receivedReset(): void {
    this.#resetByClient = true
    this.inputEnded = true
    this.close()
  }

  /** Called by the connection to adjust the send window. Returns false, and changes nothing, on overflow. */
  widen(bytes: number): boolean {
    if (this.sendWindow + bytes > WINDOW_BYTES_MAX) return false
    this.sendWindow += bytes
    if (this.#outBytes > 0) this.#host.wantsToSend(this)
    return true
  }

  /** Called by the connection to dequeue at most `bytesMax` bytes of output; `undefined` if there are none. */
  next(bytesMax: number): Uint8Array | undefined {
    const out = this.#out ?? []
    const first = out[0]
    if (first === undefined || bytesMax <= 0) return undefined
    this.#moved = true
    this.dequeuedBytes += Math.min(first.length, bytesMax)
    if (first.length <= bytesMax) {
      out.shift()
      this.#outBytes -= first.length
      return first
    }
    out[0] = first.subarray(bytesMax)
    this.#outBytes -= bytesMax
    return first.subarray(0, bytesMax)
  }

  /** Whether the stream is waiting for the client and has made no progress since the connection last called this. */
  hasStalled(): boolean {
    const moved = this.#moved
    this.#moved = false
    const waits = this.#outBytes > 0 || (this.needsWholeRequest && !this.inputEnded)
    return waits && !moved
  }

  /** Called by the connection after it has dequeued output. Sends the trailers once no bytes are pending. */
  settle(): void {
    if (this.#closed || this.#outBytes > 0) return
    if (this.#ending && !this.#outputEnded) {
      if (this.#trailers === null) this.#host.sendEnd(this)
      else this.#host.sendHeaders(this, this.#trailers, true)
      this.#endOutput()
    }
    if (this.#closed || !this.#wantsDrain) return
    this.#wantsDrain = false
    this.user.drained()
  }

  /** Closes the stream locally, without sending a frame. */
  close(): void {
    if (this.#closed) return
    this.#closed = true
    this.#out = undefined
    this.#outBytes = 0
    const heldBytes = this.#heldBytes
    this.#held = undefined
    this.#heldBytes = 0
    this.#host.forget(this, heldBytes)
    this.user.closed()
  }

  #deliver(chunk: Buffer): void {
    if (this.#paused) {
      this.#held ??= []
      this.#held.push(chunk)
      this.#heldBytes += chunk.length
      joinLast(this.#held)
      this.user.buffered?.()
      return
    }
    this.user.data(chunk)
    this.#host.consumed(this, chunk.length)
  }

  /** Closes the stream after a complete response. A client that is still sending gets RST_STREAM with NO_ERROR. */
  #endOutput(): void {
    this.#outputEnded = true
    if (!this.inputEnded) this.#host.sendReset(this, Http2Code.noError)
    this.close()
  }
}
