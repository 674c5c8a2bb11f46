/**
 * One HTTP/2 connection of the load generator on a bare socket: preface, flow control and gathered writes. Subclasses
 * write the calls. It omits whatever they do not need, because the generator may share its cores with the servers.
 */
import { connect, isIP, type Socket } from 'node:net'
import { checkServerIdentity, connect as connectTls } from 'node:tls'
import { splitEndpoint } from '../config/config.ts'
import { secureContextOf } from '../rpc/client-security.ts'
import { FrameReader, type FrameSink } from './frame-reader.ts'
import { END_STREAM, Frame, frame, STREAM_AT, type Target } from './frames.ts'
import type { Failure } from './status.ts'

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
const WINDOW_BYTES = 2 ** 30
const WINDOW_BYTES_DEFAULT = 65_535
const OUT_BYTES = 131_072
const ACK_FLAG = 0x1
const CANCEL = 0x8
const Setting = { headerTableSize: 1, concurrentStreams: 3, initialWindowSize: 4 } as const
const CONNECT_MS_MAX = 3_000
/** Members refuse a signature that is 15 minutes old. */
const SIGNATURE_MS = 60_000
/** Stream ids end at 2^31. The margin is more than a connection uses between two checks. */
const STREAM_ID_MAX = 2 ** 31 - 2 ** 24

export abstract class RawConnection implements FrameSink {
  readonly target: Target
  /** No call starts before this time. */
  pausedUntil = 0
  /** The server has sent its settings, and the connection is open. */
  protected ready = false
  /** The bytes that the server accepts now, over all calls. */
  protected window = WINDOW_BYTES_DEFAULT
  /** The bytes that the server accepts at the start of each call. */
  protected streamWindow = WINDOW_BYTES_DEFAULT
  protected streamsMax = Number.POSITIVE_INFINITY
  protected nextStream = 1
  /** When bytes last arrived, or else when the connection was opened. */
  protected heardAt = performance.now()
  /** The gathered frames, up to `outUsed`. */
  protected out: Buffer = Buffer.allocUnsafeSlow(OUT_BYTES)
  protected outUsed = 0
  readonly #socket: Socket
  readonly #spareOuts: Buffer[] = []
  #received = 0
  #signedAt = performance.now()
  #reason = 'the member closed the connection'

  constructor(target: Target) {
    this.target = target
    this.#socket = openSocket(target)
    this.#socket.setNoDelay(true)
    const reader = new FrameReader(this)
    this.#socket.on(target.tls === undefined ? 'connect' : 'secureConnect', () => this.#greet())
    this.#socket.on('data', (chunk: Buffer) => {
      this.heardAt = performance.now()
      reader.push(chunk)
      if (this.ready) this.read()
      this.flush()
    })
    this.#socket.on('error', (error) => (this.#reason = error.message))
    this.#socket.on('close', () => {
      this.ready = false
      this.gone({ code: 0, message: `${target.address}: ${this.#reason}` })
    })
  }

  /** Bytes of a response. */
  protected abstract data(stream: number, bytes: Buffer, start: number, end: number): void
  /** The response is complete, or the server has reset the stream. */
  protected abstract finish(stream: number): void
  /** The server accepts more bytes of one call. */
  protected abstract widened(stream: number, bytes: number): void
  /** Everything that had arrived has been passed on. */
  protected abstract read(): void
  /** Rebuilds the headers with the current time. */
  protected abstract sign(): void
  /** Gives up the calls that have taken too long. */
  protected abstract expire(now: number): void
  /** The connection has closed. */
  protected abstract gone(failure: Failure): void

  /** Applies the time limits. The owner calls it several times a second. */
  check(now: number): void {
    if (!this.ready && now - this.heardAt > CONNECT_MS_MAX) this.close('the connection timed out')
    if (this.nextStream > STREAM_ID_MAX) this.close('the connection has used all its stream ids')
    if (now - this.#signedAt > SIGNATURE_MS) {
      this.#signedAt = now
      this.sign()
    }
    if (this.ready) this.expire(now)
  }

  /** Writes the gathered frames. */
  flush(): void {
    if (this.outUsed === 0) return
    const full = this.out
    this.#socket.write(full.subarray(0, this.outUsed), () => this.#spareOuts.push(full))
    this.out = this.#spareOuts.pop() ?? Buffer.allocUnsafeSlow(OUT_BYTES)
    this.outUsed = 0
  }

  close(reason = 'the generator has stopped'): void {
    this.ready = false
    this.#reason = reason
    this.#socket.destroy()
  }

  frame(type: number, flags: number, stream: number, bytes: Buffer, start: number, end: number): void {
    if (this.#socket.destroyed) return
    if (type === Frame.data && end > start) {
      this.#count(end - start)
      this.data(stream, bytes, start, end)
    }
    if (type === Frame.data || type === Frame.headers) {
      if ((flags & END_STREAM) !== 0) this.finish(stream)
    } else if (type === Frame.reset) this.finish(stream)
    else if (type === Frame.settings && (flags & ACK_FLAG) === 0) this.#settings(bytes.subarray(start, end))
    else if (type === Frame.ping && (flags & ACK_FLAG) === 0) {
      this.#socket.write(frame(Frame.ping, ACK_FLAG, bytes.subarray(start, end)))
    } else if (type === Frame.goAway) {
      this.close(`the member sent GOAWAY ${bytes.toString('latin1', start + 8, end)}`.trim())
    } else if (type === Frame.windowUpdate && end - start === 4) {
      if (stream === 0) this.window += bytes.readUInt32BE(start)
      else this.widened(stream, bytes.readUInt32BE(start))
    }
  }

  /** Ensures that `out` has space for so many bytes. */
  protected reserve(bytes: number): void {
    if (this.outUsed + bytes > this.out.length) this.flush()
    if (bytes > this.out.length) this.out = Buffer.allocUnsafeSlow(bytes)
  }

  /** Gathers one frame for a stream. */
  protected put(whole: Buffer, stream: number): void {
    this.reserve(whole.length)
    this.out.set(whole, this.outUsed)
    this.out.writeUInt32BE(stream, this.outUsed + STREAM_AT)
    this.outUsed += whole.length
  }

  /** Starts a call with its HEADERS frame, and returns the stream id. */
  protected begin(headers: Buffer): number {
    const stream = this.nextStream
    this.nextStream += 2
    this.put(headers, stream)
    return stream
  }

  protected cancel(stream: number): void {
    this.put(frame(Frame.reset, 0, Buffer.from([0, 0, 0, CANCEL])), stream)
  }

  #greet(): void {
    const settings = Buffer.alloc(12)
    settings.writeUInt16BE(Setting.headerTableSize, 0)
    settings.writeUInt16BE(Setting.initialWindowSize, 6)
    settings.writeUInt32BE(WINDOW_BYTES, 8)
    this.#socket.write(Buffer.concat([PREFACE, frame(Frame.settings, 0, settings)]))
    this.#grant(WINDOW_BYTES)
  }

  #grant(bytes: number): void {
    const increment = Buffer.alloc(4)
    increment.writeUInt32BE(bytes)
    this.#socket.write(frame(Frame.windowUpdate, 0, increment))
  }

  #count(bytes: number): void {
    this.#received += bytes
    if (this.#received < WINDOW_BYTES / 2) return
    this.#grant(this.#received)
    this.#received = 0
  }

  #settings(payload: Buffer): void {
    for (let at = 0; at + 6 <= payload.length; at += 6) {
      const [id, value] = [payload.readUInt16BE(at), payload.readUInt32BE(at + 2)]
      if (id === Setting.initialWindowSize) this.streamWindow = value
      if (id === Setting.concurrentStreams) this.streamsMax = value
    }
    this.#socket.write(frame(Frame.settings, ACK_FLAG, Buffer.alloc(0)))
    this.ready = true
  }
}

function openSocket({ address, tls }: Target): Socket {
  const { host, port } = splitEndpoint(address) ?? { host: address, port: 0 }
  if (tls === undefined) return connect({ host, port })
  const name = tls.serverName ?? host
  return connectTls({
    host,
    port,
    ...(isIP(name) === 0 ? { servername: name } : {}),
    checkServerIdentity: (_sent, certificate) => checkServerIdentity(name, certificate),
    secureContext: tls.context ?? secureContextOf(tls),
    ALPNProtocols: ['h2'],
  })
}
