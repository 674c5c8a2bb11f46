/**
 * One HTTP/2 connection of a load generator on a bare socket: greeting, windows and gathered writes. What calls
 * look like is the matter of those who extend it. Everything that a call does not need is left out, since the
 * generator shares its cores with what it measures.
 */
import { connect, type Socket } from 'node:net'
import { connect as connectTls } from 'node:tls'
import { secureContextOf } from '../src/rpc/client-security.ts'
import { securityOf } from './client-security.ts'
import { type FrameSink, FrameReader } from './frame-reader.ts'
import { frame } from './request.ts'

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')
const WINDOW_BYTES = 2 ** 30
const WINDOW_BYTES_DEFAULT = 65_535
const OUT_BYTES = 131_072
const ACK_FLAG = 0x1

export const END_STREAM = 0x1

export abstract class RawConnection implements FrameSink {
  readonly address: string
  /** Calls may be written: the server has said its settings. */
  protected ready = false
  /** Bytes that the server takes now, over all calls. */
  protected window = WINDOW_BYTES_DEFAULT
  /** The id of the next call's stream. */
  protected nextStream = 1
  /** What `room` made place in, up to `outUsed`. */
  protected out: Buffer
  protected outUsed = 0
  private readonly socket: Socket
  private readonly outs: Buffer[] = []
  private received = 0
  private reason = 'the connection ended'

  /** `callBytesMax`: the most that one call writes. */
  constructor(address: string, callBytesMax: number) {
    this.address = address
    this.out = Buffer.allocUnsafeSlow(Math.max(OUT_BYTES, callBytesMax))
    const [host = '', port = ''] = address.split(':')
    const { tls } = securityOf(address)
    const target = { host, port: Number(port) }
    this.socket =
      tls === undefined
        ? connect(target)
        : connectTls({ ...target, secureContext: secureContextOf(tls), ALPNProtocols: ['h2'] })
    this.socket.setNoDelay(true)
    const reader = new FrameReader(this)
    this.socket.on(tls === undefined ? 'connect' : 'secureConnect', () => this.greet())
    this.socket.on('data', (chunk: Buffer) => {
      reader.push(chunk)
      if (this.ready) this.read()
      this.flush()
    })
    this.socket.on('error', (error) => (this.reason = error.message))
    this.socket.on('close', () => {
      this.ready = false
      this.gone(this.reason)
    })
  }

  /** Bytes of an answer. The payload is valid only during the call. */
  protected abstract data(stream: number, flags: number, bytes: Buffer, start: number, end: number): void
  /** Headers or a reset came, and perhaps the end of the answer. */
  protected abstract finishIf(stream: number, flags: number): void
  /** All that had arrived was handed on. */
  protected abstract read(): void
  protected abstract gone(reason: string): void

  private greet(): void {
    const settings = Buffer.alloc(12)
    settings.writeUInt16BE(0x1, 0) // SETTINGS_HEADER_TABLE_SIZE 0
    settings.writeUInt16BE(0x4, 6) // SETTINGS_INITIAL_WINDOW_SIZE
    settings.writeUInt32BE(WINDOW_BYTES, 8)
    this.socket.write(Buffer.concat([PREFACE, frame(0x4, 0, settings)]))
    this.widen(WINDOW_BYTES)
  }

  /** Lets the server send so many more bytes. */
  private widen(bytes: number): void {
    const increment = Buffer.alloc(4)
    increment.writeUInt32BE(bytes)
    this.socket.write(frame(0x8, 0, increment))
  }

  /** Makes place for a call of so many bytes in `out`. */
  protected room(bytes: number): void {
    if (this.outUsed + bytes > this.out.length) this.flush()
  }

  /** Writes what was gathered. */
  flush(): void {
    if (this.outUsed === 0) return
    const full = this.out
    this.socket.write(full.subarray(0, this.outUsed), () => this.outs.push(full))
    this.out = this.outs.pop() ?? Buffer.allocUnsafeSlow(full.length)
    this.outUsed = 0
  }

  /** Gives up a call: CANCEL. */
  protected reset(stream: number): void {
    const reset = frame(0x3, 0, Buffer.from([0, 0, 0, 0x8]))
    reset.writeUInt32BE(stream, 5)
    this.socket.write(reset)
  }

  close(): void {
    this.socket.destroy()
  }

  frame(type: number, flags: number, stream: number, bytes: Buffer, start: number, end: number): void {
    if (type === 0x0) {
      this.count(end - start)
      this.data(stream, flags, bytes, start, end)
    } else if (type === 0x1) this.finishIf(stream, flags)
    else if (type === 0x3) this.finishIf(stream, END_STREAM)
    else if (type === 0x4 && (flags & ACK_FLAG) === 0) this.settings()
    else if (type === 0x6 && (flags & ACK_FLAG) === 0) {
      this.socket.write(frame(0x6, ACK_FLAG, bytes.subarray(start, end)))
    } else if (type === 0x7) this.goAway(bytes.toString('latin1', start + 8, end))
    else if (type === 0x8 && stream === 0) this.window += bytes.readUInt32BE(start)
  }

  private count(bytes: number): void {
    this.received += bytes
    if (this.received < WINDOW_BYTES / 2) return
    this.widen(this.received)
    this.received = 0
  }

  private settings(): void {
    this.socket.write(frame(0x4, ACK_FLAG, Buffer.alloc(0)))
    this.ready = true
  }

  private goAway(text: string): void {
    this.reason = `the server said goodbye ${text}`
    this.socket.destroy()
  }
}
