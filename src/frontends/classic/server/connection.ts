/**
 * One Remoting connection: it reads frames, gathers writes, matches responses to the server's own requests, and applies
 * backpressure. A malformed frame, a client that does not read and a long silence each close this connection only.
 *
 * The socket is read as a `Readable`. Node offers `onread` for neither accepted nor wrapped sockets. Replacing the
 * socket's `push` raised the rate of the Java client by 8%, but relies on Node's internals.
 */
import type { Socket } from 'node:net'
import type { Principal } from '../../../auth/principal.ts'
import { BytesError } from '../../../base/bytes.ts'
import { BrokerError } from '../../../base/errors.ts'
import { asBrokerError } from '../../../base/health/defects.ts'
import type { Clock, Logger } from '../../../base/ports.ts'
import { BUDGET_EXHAUSTED, type ByteBudget, ClientBytes } from '../../../rpc/limits/byte-budget.ts'
import { sentBytesOf } from '../../../rpc/limits/sent-bytes.ts'
import type { AcceptedConnection } from '../../../rpc/transport/accepted-connection.ts'
import type { Connection, ListenerName, PeerAddress } from '../api.ts'
import {
  type Command,
  type HeaderEncoding,
  ONE_WAY_FLAG,
  type Request,
  RESPONSE_FLAG,
} from '../codec/command.ts'
import { bodyBytesOf, chunksOf, encodeHead, FRAME_BYTES_MAX } from '../codec/frame.ts'
import { ResponseCode } from '../codes.ts'
import { unqualifyRequest } from '../namespace/translation.ts'
import { ConnectionSignal } from './connection-signal.ts'
import { FrameReader } from './frame-reader.ts'
import { type Answer, answerOf } from './status.ts'

/** A connection that completes no frame for this long is closed. Clients send heartbeats every 30 s. */
export const IDLE_MS_MAX = 120_000
/** How long a client may take to read the last responses of a drained connection and close it. */
export const CLOSING_MS_MAX = 10_000
/** Reading pauses at this many running requests, not counting long polls, or at this many of their bytes. */
const RUNNING_MAX = 1_024
const RUNNING_BYTES_MAX = 16 * 1024 * 1024
/** Reading pauses, and the server makes no requests, while this much output is unread. */
const UNREAD_BYTES_MAX = 4 * 1024 * 1024
/** The server's own requests that wait for a response. */
const AWAITED_MAX = 1_024
/** Output up to this size is copied into one write. */
const GATHER_BYTES_MAX = 64 * 1024

/** Why the server closes a connection. */
export const CLOSE_REASONS = ['malformed', 'idle', 'memory', 'revoked', 'unavailable', 'moved'] as const
export type CloseReason = (typeof CLOSE_REASONS)[number]

/** What the connections of one server share. */
export interface ConnectionHost {
  readonly clock: Clock
  readonly logger: Logger
  readonly budget: ByteBudget
  /** `isTruncated`: the body did not fit into the budget, so the request must be refused. */
  received(connection: RemotingConnection, command: Command, frameBytes: number, isTruncated: boolean): void
  closing(reason: CloseReason): void
}

/** The limits of the port that accepted the connection. */
export type PortGate = Pick<AcceptedConnection, 'admitRequest' | 'assign' | 'authenticated' | 'received'>

let lastId = 0

export class RemotingConnection implements Connection {
  readonly id = ++lastId
  readonly peer: PeerAddress
  readonly listener: ListenerName
  /** The server aborts it when the connection closes or the member stops. */
  readonly signal = new ConnectionSignal()
  readonly gate: PortGate
  /** The last authenticated caller. The connection is closed when those credentials are revoked. */
  principal: Principal | undefined
  /** The isolated namespace of the last request, or empty. The server's own requests use its names. */
  namespace = ''
  readonly #socket: Socket
  readonly #host: ConnectionHost
  readonly #reader = new FrameReader((command, bytes, isTruncated) =>
    this.#onFrame(command, bytes, isTruncated),
  )
  readonly #input: ClientBytes
  readonly #output: ClientBytes
  readonly #awaited = new Map<number, (result: Command | BrokerError) => void>()
  readonly #closeListeners = new Set<() => void>()
  #outbox: Uint8Array[] = []
  #outboxBytes = 0
  #encoding: HeaderEncoding = 'json'
  #opaque = 0
  #unanswered = 0
  #running = 0
  #runningBytes = 0
  #sawFrame = false
  #activeMono: number
  #isDraining = false
  #isClosed = false

  constructor(socket: Socket, gate: PortGate, listener: ListenerName, host: ConnectionHost) {
    const address = (socket.remoteAddress ?? '').replace(/^::ffff:(?=\d+\.)|%.*$/g, '')
    this.peer = { host: address, port: socket.remotePort ?? 0 }
    this.listener = listener
    this.gate = gate
    this.#socket = socket
    this.#host = host
    this.#activeMono = host.clock.mono()
    const evictable = { evict: () => this.closeFor('memory'), sentBytes: () => sentBytesOf(socket) }
    this.#input = new ClientBytes(host.budget, evictable)
    this.#output = new ClientBytes(host.budget, evictable).asReply()
    socket.on('data', (chunk: Buffer) => this.#onData(chunk))
    socket.on('error', () => this.close())
    socket.on('close', () => this.close())
    socket.resume()
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  /** The IP address of this host that the client connected to. */
  get localAddress(): string {
    return this.#socket.localAddress ?? ''
  }

  send(request: Request): boolean {
    return (
      this.#takesRequests &&
      this.#write(unqualifyRequest(this.namespace, request), this.#nextOpaque(), ONE_WAY_FLAG, this.#encoding)
    )
  }

  request(request: Request, timeoutMs: number): Promise<Command> {
    if (this.#isClosed) return Promise.reject(new BrokerError('CLOSED', 'the connection is closed'))
    const opaque = this.#nextOpaque()
    if (
      !this.#takesRequests ||
      this.#awaited.size >= AWAITED_MAX ||
      !this.#write(unqualifyRequest(this.namespace, request), opaque, 0, this.#encoding)
    ) {
      return Promise.reject(new BrokerError('BUSY', 'the client has too many unanswered requests'))
    }
    return new Promise((resolve, reject) => {
      const settle = (result: Command | BrokerError): void => {
        this.#awaited.delete(opaque)
        cancel()
        if (result instanceof BrokerError) reject(result)
        else resolve(result)
      }
      const cancel = this.#host.clock.timer(timeoutMs, () =>
        settle(
          new BrokerError('TIMEOUT', `the client did not answer within ${timeoutMs} ms`, {
            outcome: 'unknown',
          }),
        ),
      )
      this.#awaited.set(opaque, settle)
    })
  }

  onClose(listener: () => void): void {
    if (this.#isClosed) listener()
    else this.#closeListeners.add(listener)
  }

  /** Counts a request towards backpressure until `leave`. */
  enter(frameBytes: number): void {
    this.#running++
    this.#runningBytes += frameBytes
  }

  leave(frameBytes: number): void {
    this.#running--
    this.#runningBytes -= frameBytes
    if (this.#socket.isPaused()) this.#regulate()
  }

  /** Ends a request. Call it once for each, also for a one-way request, which gets no response. */
  answer(command: Command, answer: Answer): void {
    this.#unanswered--
    if (this.#respond(command, answer)) return
    const remark = `the response exceeds ${FRAME_BYTES_MAX} bytes or the free client memory (clients.memoryBytes)`
    const refusal = answerOf(command, { code: ResponseCode.SYSTEM_ERROR, remark })
    if (!this.#respond(command, refusal)) this.closeFor('memory')
  }

  /** Returns false if the response could not be written. */
  #respond({ opaque, flag, encoding }: Command, answer: Answer): boolean {
    if (answer !== 'silence' && (flag & ONE_WAY_FLAG) === 0)
      return this.#write(answer, opaque, RESPONSE_FLAG, encoding)
    this.#endIfDrained()
    return true
  }

  /** The port's budgets for unauthenticated connections, which may have begun a drain, no longer apply. */
  authenticated(principal: Principal): void {
    if (this.principal === undefined) {
      this.#isDraining = false
      this.gate.authenticated()
    }
    this.principal = principal
  }

  /** Closes the connection once every request is answered. */
  drain(): void {
    this.#isDraining = true
    this.#endIfDrained()
  }

  /** Call it periodically. */
  closeIfIdle(): void {
    const now = this.#host.clock.mono()
    if (this.#sawFrame) this.#activeMono = now
    else if (now - this.#activeMono >= IDLE_MS_MAX) this.closeFor('idle')
    this.#sawFrame = false
  }

  closeFor(reason: CloseReason, detail?: string): void {
    if (this.#isClosed) return
    this.#host.closing(reason)
    this.#host.logger.debug({ peer: this.peer, reason, detail }, 'remoting connection closed')
    this.close()
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#socket.destroy()
    this.#outbox = []
    this.#input.resize(0)
    this.#output.resize(0)
    for (const settle of this.#awaited.values()) {
      settle(
        new BrokerError('CLOSED', 'the connection closed before the client answered', { outcome: 'unknown' }),
      )
    }
    for (const listener of this.#closeListeners) listener()
    this.#closeListeners.clear()
  }

  get #takesRequests(): boolean {
    return this.#output.bytes < UNREAD_BYTES_MAX
  }

  #nextOpaque(): number {
    this.#opaque = (this.#opaque + 1) | 0
    return this.#opaque
  }

  #onData(chunk: Buffer): void {
    if (this.#socket.writableEnded) return
    try {
      this.#reader.push(chunk)
      if (!this.#isClosed && !this.#chargeInput()) this.closeFor('memory')
    } catch (error) {
      return this.closeFor('malformed', (error instanceof BytesError ? error : asBrokerError(error)).message)
    }
    if (this.#isClosed) return
    this.gate.received()
    this.#regulate()
  }

  /** Charges the incomplete frame, without its body if that does not fit. False if its header does not fit either. */
  #chargeInput(): boolean {
    if (this.#input.resize(this.#reader.heldBytes)) return true
    this.#reader.discardBody()
    return !this.#isClosed && this.#input.resize(this.#reader.heldBytes)
  }

  #onFrame(command: Command, frameBytes: number, isTruncated: boolean): void {
    if (this.#isClosed) return
    this.#sawFrame = true
    if (this.#input.bytes > 0) this.#input.resize(0)
    if ((command.flag & RESPONSE_FLAG) !== 0) {
      const result = isTruncated ? new BrokerError('BUSY', BUDGET_EXHAUSTED, { outcome: 'unknown' }) : command
      return this.#awaited.get(command.opaque)?.(result)
    }
    this.#encoding = command.encoding
    this.#unanswered++
    this.#host.received(this, command, frameBytes, isTruncated)
  }

  #regulate(): void {
    const isFull =
      this.#running >= RUNNING_MAX || this.#runningBytes >= RUNNING_BYTES_MAX || !this.#takesRequests
    if (isFull) this.#socket.pause()
    else if (this.#socket.isPaused()) this.#socket.resume()
  }

  /** Returns false, and writes nothing, if the connection is closed or the frame does not fit. */
  #write(request: Request, opaque: number, flag: number, encoding: HeaderEncoding): boolean {
    if (this.#isClosed || this.#socket.writableEnded) return false
    const head = encodeHead(request, opaque, flag, encoding)
    const bytes = head.length + bodyBytesOf(request)
    if (bytes > FRAME_BYTES_MAX) return false
    // A small response may acknowledge a write, so it is never refused. Backpressure bounds their number.
    if (bytes <= 1_024) this.#output.overdraw(bytes)
    else if (!this.#output.resize(this.#output.bytes + bytes)) return false
    if (this.#outbox.length === 0) process.nextTick(this.#flush)
    this.#outbox.push(head)
    for (const chunk of chunksOf(request)) this.#outbox.push(chunk)
    this.#outboxBytes += bytes
    return true
  }

  readonly #flush = (): void => {
    if (this.#isClosed) return
    const bytes = this.#outboxBytes
    const chunks =
      bytes <= GATHER_BYTES_MAX && this.#outbox.length > 1
        ? [Buffer.concat(this.#outbox, bytes)]
        : this.#outbox
    this.#outbox = []
    this.#outboxBytes = 0
    const written = (): void => {
      if (this.#isClosed) return
      this.#output.resize(this.#output.bytes - bytes)
      this.#output.progressed()
      this.#regulate()
    }
    this.#socket.cork()
    for (const [i, chunk] of chunks.entries())
      this.#socket.write(chunk, i === chunks.length - 1 ? written : undefined)
    this.#socket.uncork()
    this.#endIfDrained()
  }

  #endIfDrained(): void {
    if (!this.#isDraining || this.#unanswered > 0 || this.#outbox.length > 0 || this.#reader.heldBytes > 0)
      return
    if (this.#isClosed || this.#socket.writableEnded) return
    // Closing resets the connection, which would discard what the kernel has not sent yet. The client closes first.
    this.#socket.end().resume()
    this.onClose(this.#host.clock.timer(CLOSING_MS_MAX, () => this.close()))
  }
}
