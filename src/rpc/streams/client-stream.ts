/** The bytes to and from one client of a protocol that is not HTTP, and their simplest carrier: a TCP or TLS socket. */
import type { Socket } from 'node:net'
import type { Clock } from '../../base/ports.ts'
import { sentBytesOf } from '../limits/sent-bytes.ts'
import { destroyAfter } from '../transport/acceptor.ts'

/** How long a client may take to read the last bytes of a stream and close its side. */
export const LINGER_MS_MAX = 5_000
/** A TLS socket keeps a buffer as large as its largest write for as long as it is open, and no budget counts that buffer. */
const TLS_WRITE_BYTES_MAX = 64 * 1024

export interface StreamPeer {
  readonly host: string
  readonly port: number
  readonly isTls: boolean
  /** The common name of a verified client certificate. */
  readonly certificateName: string | undefined
}

export interface ClientStream {
  readonly peer: StreamPeer
  /** Whether the client has left so much unread that nothing more should be written until `drained`. */
  readonly isBlocked: boolean
  /** A count that grows while the client reads. */
  readonly sentBytes?: number
  /** Does nothing after `end`, or when the connection is lost. */
  write(bytes: Uint8Array): void
  pause(): void
  resume(): void
  /** Closes after what was written, within `LINGER_MS_MAX`, or at once with `discardsUnread`. The reader gets no more bytes. */
  end(discardsUnread?: boolean): void
}

/** The protocol's side of a stream. */
export interface StreamReader {
  received(chunk: Uint8Array): void
  drained(): void
  /** No more bytes will come. It can be called more than once. The reader must call `end`, but may write first. */
  closed(): void
}

/** A stream before it has its reader. */
export interface Carrier extends ClientStream {
  read(reader: StreamReader): void
}

/**
 * Paho for Python under asyncio, as in Home Assistant, reads one packet each time its socket is readable, and so overlooks
 * the other packets of the last TLS record. For a protocol with this test, the last byte of several packets gets a record of
 * its own, which keeps the socket readable until all of them are read.
 */
export type PacketTest = (bytes: Uint8Array) => boolean

export class SocketStream implements Carrier {
  readonly peer: StreamPeer
  readonly #socket: Socket
  readonly #clock: Clock
  /** What a TLS socket has not been given yet. Rule: empty unless the socket is blocked or closed. */
  readonly #pieces: Uint8Array[] = []
  readonly #isOnePacket: PacketTest | undefined
  /** Follows `#pieces` once the socket is idle, because the socket joins waiting writes into one record. */
  #lastByte: Uint8Array | undefined
  #isEnded = false

  constructor(socket: Socket, peer: StreamPeer, clock: Clock, isOnePacket?: PacketTest) {
    this.#isOnePacket = isOnePacket
    this.peer = peer
    this.#socket = socket
    this.#clock = clock
    socket.allowHalfOpen = true
  }

  get sentBytes(): number {
    return sentBytesOf(this.#socket)
  }

  get isBlocked(): boolean {
    return this.#socket.writableNeedDrain
  }

  read(reader: StreamReader): void {
    const socket = this.#socket
    const received = (chunk: Buffer): void => {
      if (!this.#isEnded) reader.received(chunk)
    }
    const closed = (): void => reader.closed()
    // A client that closes without reading causes a reset. What it sent before may still wait in a paused socket.
    const failed = (): void => {
      for (let chunk = socket.read(); chunk !== null; chunk = socket.read()) received(chunk as Buffer)
    }
    const drained = (): void => {
      this.#writePieces()
      if (!this.isBlocked) reader.drained()
    }
    socket.on('data', received).on('drain', drained)
    socket.on('error', failed).on('end', closed).on('close', closed)
  }

  write(bytes: Uint8Array): void {
    if (!this.#socket.writable) return
    if (!this.peer.isTls) return void this.#socket.write(bytes)
    this.#queueLastByte()
    let end = bytes.length
    if (this.#isOnePacket !== undefined && end > 0 && !(this.#isIdle && this.#isOnePacket(bytes)))
      this.#lastByte = Buffer.from(bytes.subarray(--end))
    for (let at = 0; at < end; at += TLS_WRITE_BYTES_MAX)
      this.#pieces.push(bytes.subarray(at, Math.min(end, at + TLS_WRITE_BYTES_MAX)))
    this.#writePieces()
  }

  pause(): void {
    if (!this.#isEnded) this.#socket.pause()
  }

  resume(): void {
    this.#socket.resume()
  }

  /** Input is read and discarded meanwhile: closing with unread input would reset the connection, and lose the output. */
  end(discardsUnread = false): void {
    if (this.#isEnded) return
    this.#isEnded = true
    this.#queueLastByte()
    const pieces = this.#pieces.splice(0)
    if (discardsUnread) return void this.#socket.destroy()
    if (this.#socket.writable) for (const piece of pieces) this.#socket.write(piece)
    this.#socket.end().resume()
    destroyAfter(this.#socket, LINGER_MS_MAX, this.#clock)
  }

  get #isIdle(): boolean {
    return this.#pieces.length === 0 && this.#socket.writableLength === 0
  }

  #queueLastByte(): void {
    if (this.#lastByte !== undefined) this.#pieces.push(this.#lastByte)
    this.#lastByte = undefined
  }

  readonly #writePieces = (): void => {
    if (this.#isIdle) this.#queueLastByte()
    while (this.#socket.writable && !this.isBlocked) {
      const piece = this.#pieces.shift()
      if (piece === undefined) return
      this.#socket.write(piece, this.#writePieces)
    }
  }
}
