/**
 * The output of one connection. All frames of one event loop turn are sent in a single write. DATA waits in its stream
 * while the client's windows are exhausted or the socket buffers more than SOCKET_BYTES_MAX, so that output does not
 * accumulate for a client that does not read. Streams are served round-robin.
 */
import type { Socket } from 'node:net'
import { FrameWriter, NO_PREFIX } from './frame-writer.ts'
import { FRAME_BYTES_MAX, WINDOW_BYTES_DEFAULT, WINDOW_BYTES_MAX } from './protocol.ts'
import type { Stream } from './stream.ts'

/** DATA waits in its stream while the socket buffers more than this. */
const SOCKET_BYTES_MAX = 256 * 1024
/** The connection is destroyed if the client leaves more bytes than this unread. */
const UNREAD_BYTES_MAX = 4 * 1024 * 1024

export class Outbox {
  readonly #socket: Socket
  readonly #writer = new FrameWriter()
  readonly #flush: () => void
  /** Streams with bytes to send, each once. */
  #queue: Stream[] = []
  #window = WINDOW_BYTES_DEFAULT
  #flushScheduled = false
  #pumping = false
  #ended = false

  constructor(socket: Socket) {
    this.#socket = socket
    this.#flush = () => this.flush()
    socket.on('drain', () => this.#pump())
  }

  /** The writer for frames other than DATA. Accessing it schedules a flush in this turn. */
  get frames(): FrameWriter {
    if (!this.#flushScheduled) {
      this.#flushScheduled = true
      process.nextTick(this.#flush)
    }
    return this.#writer
  }

  /** Writes one DATA frame, unless the bytes must wait for a window, the socket or another stream. */
  trySend(stream: Stream, bytes: Uint8Array, prefix: Uint8Array): boolean {
    const fits = prefix.length + bytes.length <= this.#frameBytesMax(stream)
    if (!fits || this.#pumping || this.#queue.length > 0 || !this.#hasRoom()) return false
    this.#send(stream, bytes, prefix)
    return true
  }

  /** Schedules a stream that has bytes or trailers to send. */
  enqueue(stream: Stream): void {
    if (stream.queued) return
    // Trailers alone need no window, so they do not queue behind streams that do.
    if (stream.pendingBytes === 0) {
      stream.settle()
      return
    }
    stream.queued = true
    this.#queue.push(stream)
    this.#pump()
  }

  /** Removes a queued stream that has closed. */
  remove(stream: Stream): void {
    stream.queued = false
    this.#queue.splice(this.#queue.indexOf(stream), 1)
  }

  /** Increases the connection's send window. Returns false if it would exceed the maximum. */
  widen(bytes: number): boolean {
    if (this.#window + bytes > WINDOW_BYTES_MAX) return false
    this.#window += bytes
    this.#pump()
    return true
  }

  /** Releases memory that an idle connection does not need. */
  shrink(): void {
    this.#writer.shrink()
  }

  /** Writes the buffered frames to the socket in one write. */
  flush(): void {
    this.#flushScheduled = false
    if (this.#ended || this.#writer.bytes === 0) return
    const socket = this.#socket
    const pieces = this.#writer.take()
    if (pieces.length === 1) {
      socket.write(pieces[0] as Uint8Array)
    } else {
      socket.cork()
      for (const piece of pieces) socket.write(piece)
      socket.uncork()
    }
    if (socket.writableLength > UNREAD_BYTES_MAX) socket.destroy()
    else this.#pump()
  }

  /** Flushes the buffered frames and half-closes the socket. */
  end(): void {
    this.flush()
    this.#ended = true
    this.#socket.end()
  }

  #pump(): void {
    if (this.#pumping) return
    this.#pumping = true
    while (this.#queue.length > 0 && this.#hasRoom()) {
      const stream = this.#queue.shift() as Stream
      stream.queued = false
      this.#serve(stream)
    }
    this.#pumping = false
  }

  /** Sends one frame of a stream, and requeues the stream if it has more. */
  #serve(stream: Stream): void {
    const bytes = stream.next(this.#frameBytesMax(stream))
    // Only the stream's own window can block it here. It is requeued when that window grows.
    if (bytes === undefined) return
    this.#send(stream, bytes, NO_PREFIX)
    if (stream.pendingBytes > 0) this.enqueue(stream)
    else stream.settle()
  }

  #send(stream: Stream, bytes: Uint8Array, prefix: Uint8Array): void {
    const length = prefix.length + bytes.length
    stream.sendWindow -= length
    this.#window -= length
    this.frames.data(stream.id, bytes, false, prefix)
  }

  #frameBytesMax(stream: Stream): number {
    return Math.min(FRAME_BYTES_MAX, stream.sendWindow, this.#window)
  }

  #hasRoom(): boolean {
    return this.#window > 0 && this.#socket.writableLength + this.#writer.bytes <= SOCKET_BYTES_MAX
  }
}
