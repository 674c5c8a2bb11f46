/** One client's connection, from its first byte to its `close` in the log: reading, opening, idle time and the end. */
import { FRAME_BYTES_MAX, NAME_BYTES_MAX } from '../../../base/amqp/amqp-limits.ts'
import { assert } from '../../../base/assert.ts'
import { repeat, type Repeater } from '../../../base/tasks/repeat.ts'
import { ConnectionMemory } from '../../../core/holder/connection-memory.ts'
import type { HeldConnection } from '../../../core/holder/holder.ts'
import { Output } from '../../../core/holder/output.ts'
import type { Transport } from '../../../core/holder/ports.ts'
import type { Task } from '../../../core/holder/work-queue.ts'
import { decodePerformative } from '../codec/decode.ts'
import { HEARTBEAT } from '../codec/encode.ts'
import { FrameReader } from '../codec/frame-reader.ts'
import { type Open, ProtocolFault } from '../codec/performatives.ts'
import { CONDITION, CONNECTION_ENDED, faultOf, faultOfError, isPassing, NO_MEMORY } from './faults.ts'
import { FrameWriter } from './frame-writer.ts'
import { Handshake } from './handshake.ts'
import { checkOpen, faultOfOpen, isSole, openOf } from './open.ts'
import type { Fault, Permissions } from './ports.ts'
import { Requests } from './requests.ts'
import { Reservation } from './reservation.ts'
import { Sessions } from './sessions.ts'
import type { Cause, Shared } from './shared.ts'

export const AUTHENTICATION_MS_MAX = 10_000
/**
 * How long an `open` is retried while its container id is in use. A client that reconnects can arrive before the end of
 * its earlier connection is in the log.
 */
export const IN_USE_MS_MAX = 2_000
/** The idle timeouts that may pass before `open`, which Qpid JMS delays until the application uses the connection. */
const UNOPENED_TIMEOUTS_MAX = 60
const READ_SLICE_MS = 5

const NOT_AUTHENTICATED = faultOf(CONDITION.limit, `not authenticated within ${AUTHENTICATION_MS_MAX} ms`)

export class Connection implements HeldConnection<Fault> {
  readonly #transport: Transport
  readonly #shared: Shared
  readonly #memory: ConnectionMemory
  readonly #buffers: Reservation
  readonly #deliveries: Reservation
  readonly #output: Output
  readonly #writer: FrameWriter
  readonly #requests: Requests
  readonly #handshake: Handshake
  readonly #frames = new FrameReader()
  /** Frames are read only in `new` and `open`. In `ending`, the requests that were read still get their answers. */
  #state: 'new' | 'opening' | 'open' | 'ending' | 'closed' = 'new'
  /** `undefined` until the server has accepted the client's `open`. */
  #sessions: Sessions | undefined
  /** Why the connection is `ending`, or is about to be. */
  #cause: Cause | undefined
  #containerId = ''
  #isPaused = false
  /** The client has closed its side of the transport. The input that arrived earlier is still handled. */
  #isInputEnded = false
  /** See `Host.defer`. */
  #deferred: Task | undefined
  #heardMono: number
  #heartbeat: Repeater | undefined

  constructor(transport: Transport, shared: Shared) {
    const exhausted = (): void => {
      this.#buffers.close()
      this.#deliveries.close()
      this.#cause ??= NO_MEMORY
      shared.work.add(() => this.#abort(NO_MEMORY))
    }
    this.#transport = transport
    this.#shared = shared
    this.#memory = new ConnectionMemory(shared.memory, shared.clock, transport, exhausted)
    this.#buffers = new Reservation(shared.memory, shared.clock, shared.memory.waiting(exhausted))
    this.#deliveries = new Reservation(
      shared.memory,
      shared.clock,
      shared.memory.unread(transport, exhausted),
    )
    this.#output = new Output(transport, shared.work, this.#memory.output)
    this.#writer = new FrameWriter(this.#output, shared.work, this.#fail)
    this.#requests = new Requests(shared, {
      submitted: (bytes) => this.#handshake.permissions?.pace(bytes),
      answered: () => this.#answered(),
      ended: () => this.#abort(CONNECTION_ENDED),
      failed: (error) => this.#abort(faultOfError(error)),
    })
    this.#handshake = new Handshake({
      authenticate: () => shared.authenticate(transport.peer),
      output: this.#output,
      resumed: this.#read,
      failed: (fault) => this.end(fault),
    })
    this.#heardMono = shared.clock.mono()
  }

  /** The caller must not reuse the chunk. */
  received(chunk: Uint8Array): void {
    if (this.#isOver) return
    if (this.#state === 'open') this.#heardMono = this.#shared.clock.mono()
    this.#frames.push(chunk)
    this.#read()
  }

  /** The transport is no longer blocked. */
  drained(): void {
    this.#output.drained()
    this.#sessions?.drained()
    if (this.#isPaused) this.#shared.work.add(this.#read)
  }

  /** The transport has ended or failed. */
  closed(): void {
    this.#isInputEnded = true
    this.#read()
  }

  end(fault: Fault): void {
    this.#finish(fault, true)
  }

  abandon(fault: Fault): void {
    this.#requests.close()
    this.#abort(fault)
  }

  readonly review: Task = () => {
    if (this.#isOver) return
    const { permissions } = this.#handshake
    const now = this.#shared.clock.mono()
    // While the server pauses reading, the client does not count as idle, unless it caused the pause by not reading.
    if (this.#state === 'open' && this.#isPaused && !this.#output.isCongested) this.#heardMono = now
    const silentMs = now - this.#heardMono
    if (permissions === undefined && silentMs > AUTHENTICATION_MS_MAX) return this.end(NOT_AUTHENTICATED)
    const silentMsMax = this.#shared.idleTimeoutMs * (this.#state === 'open' ? 1 : UNOPENED_TIMEOUTS_MAX)
    if (silentMs > silentMsMax)
      return this.end(
        faultOf(CONDITION.limit, `nothing was received for ${silentMsMax} ms (see amqp.idleTimeoutMs)`),
      )
    const fault = this.#sessions === undefined ? permissions?.review(() => [], '') : this.#sessions.review()
    if (fault !== undefined) this.end(fault)
    else if (this.#isPaused) this.#read()
  }

  get #isOver(): boolean {
    return this.#state === 'ending' || this.#state === 'closed'
  }

  /** Whether input that has been read waits for memory or for a quota. */
  get #isWaiting(): boolean {
    return this.#buffers.isWaiting || this.#deferred !== undefined
  }

  get #mayRead(): boolean {
    if (this.#cause !== undefined || this.#state === 'opening' || this.#handshake.isBusy) return false
    if (this.#isWaiting) return false
    if (this.#requests.isFull || this.#handshake.permissions?.isSuspended === true) return false
    return !this.#output.isCongested || this.#isInputEnded
  }

  /** Ends the connection in a later task, because the caller may be in the middle of a change of state. */
  readonly #fail = (fault: Fault): void => {
    if (this.#cause !== undefined) return
    this.#cause = fault
    this.#shared.work.add(() => this.end(fault))
  }

  readonly #read: Task = () => {
    const { clock, work, retries } = this.#shared
    this.#buffers.retry()
    const endMono = clock.mono() + READ_SLICE_MS
    let needsInput = false
    try {
      this.#retryDeferred()
      while (this.#mayRead && !needsInput && clock.mono() < endMono) needsInput = !this.#readNext()
    } catch (error) {
      this.end(faultOfError(error))
    }
    if ((needsInput || this.#deferred !== undefined) && this.#isInputEnded) this.#finish('lost', true)
    if (this.#isOver) return
    const next = needsInput ? this.#memory.awaitInput(this.#frames) : 'pause'
    if (next === 'close') return this.#abort(NO_MEMORY)
    const isPaused = next === 'pause' || !this.#mayRead
    if (isPaused) this.#memory.parkInput(this.#frames.heldBytes)
    if (this.#isWaiting || (needsInput && isPaused)) retries.add(this.#read)
    else if (isPaused && this.#mayRead) work.add(this.#read)
    if (isPaused === this.#isPaused) return
    this.#isPaused = isPaused
    if (isPaused) this.#transport.pause()
    else this.#transport.resume()
  }

  #retryDeferred(): void {
    const deferred = this.#deferred
    if (deferred === undefined) return
    this.#deferred = undefined
    if (this.#mayRead) deferred()
    else this.#deferred = deferred
  }

  /** Handles the next frame. Returns false if that frame has not arrived completely. */
  #readNext(): boolean {
    const { permissions, isDone } = this.#handshake
    if (permissions === undefined || !isDone) return this.#handshake.read(this.#frames)
    const frame = this.#frames.next(FRAME_BYTES_MAX)
    if (frame === undefined) return false
    this.#memory.progressed()
    if (frame.isSasl) throw new ProtocolFault(CONDITION.framing, 'unexpected SASL frame')
    if (frame.body.length === 0) return true
    const { performative, payload } = decodePerformative(frame.body)
    if (this.#sessions === undefined && performative.type === 'open') this.#open(performative, permissions)
    else if (this.#sessions === undefined || performative.type === 'open')
      throw new ProtocolFault(CONDITION.illegalState, 'a connection has one open, as its first frame')
    else if (performative.type === 'close') this.#finish('close', performative.error !== undefined)
    else this.#sessions.handle(frame.channel, performative, payload)
    return true
  }

  #open(open: Open, permissions: Permissions): void {
    const { clock, retries } = this.#shared
    const { host, port } = this.#transport.peer
    const { containerId, idleTimeOut = 0 } = open
    checkOpen(open)
    assert(this.#state === 'new', 'only a new connection is opened')
    this.#state = 'opening'
    this.#containerId = containerId.slice(0, NAME_BYTES_MAX)
    this.#writer.negotiate(open.maxFrameSize)
    const peerAddress = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
    const request = {
      type: 'open',
      containerId,
      isSole: isSole(open),
      user: permissions.user,
      peerAddress,
    } as const
    const endMono = clock.mono() + IN_USE_MS_MAX
    const attempt = (): void =>
      this.#requests.submit(request, (result) => {
        if (result.type === 'opened')
          return this.#opened(result.connection, request.isSole, permissions, idleTimeOut)
        const isInUse = result.type === 'refused' && result.refusal === 'inUse'
        if (isInUse && clock.mono() < endMono) retries.add(attempt)
        else this.end(faultOfOpen(result))
      })
    attempt()
  }

  #opened(connection: number, isJms: boolean, permissions: Permissions, idleMs: number): void {
    const shared = this.#shared
    if (this.#isOver) {
      const operation = { type: 'close', connection, isLost: true } as const
      return shared.stream.submit({ operation, bytes: 0, owner: undefined, done: () => undefined })
    }
    assert(this.#state === 'opening', 'the log opens a connection once')
    this.#state = 'open'
    this.#heardMono = shared.clock.mono()
    this.#sessions = new Sessions({
      connection,
      containerId: this.#containerId,
      isJms,
      permissions,
      shared,
      requests: this.#requests,
      writer: this.#writer,
      memory: this.#memory,
      buffers: this.#buffers,
      deliveries: this.#deliveries,
      fail: this.#fail,
      defer: (task) => (this.#deferred = task),
    })
    shared.watch.add(connection, { ended: () => this.end(CONNECTION_ENDED) }, shared.stream.index)
    this.#writer.send(0, openOf(shared, false))
    if (idleMs === 0) return
    this.#heartbeat = repeat(shared.clock, Math.min(idleMs, shared.idleTimeoutMs) / 2, () => {
      if (!this.#output.isBlocked) this.#output.answer(HEARTBEAT)
    })
    this.#heartbeat.start()
  }

  #answered(): void {
    if (this.#state === 'ending' && this.#requests.isEmpty) this.#close(this.#cause ?? 'lost')
    else if (this.#isPaused) this.#shared.work.add(this.#read)
  }

  /** Submits the `close` to the log at once, behind the pending requests. The transport stays open until they are answered. */
  #finish(cause: Cause, isLost: boolean): void {
    if (this.#isOver) return
    this.#state = 'ending'
    this.#cause = cause
    try {
      if (cause !== 'close') this.#sessions?.salvage(this.#frames)
    } catch (error) {
      // `faultOfError` reports the error if it is a defect. A malformed frame only ends the search for acknowledgements.
      faultOfError(error)
    }
    this.#frames.clear()
    this.#memory.parkInput(0)
    try {
      this.#sessions?.close(isLost, typeof cause === 'object' && isPassing(cause))
    } finally {
      this.#requests.close()
      this.#answered()
    }
  }

  /** Closes the connection without answering its pending requests. */
  #abort(fault: Fault): void {
    this.#finish(fault, true)
    // An answer to the client's `close` would confirm acknowledgements whose outcome is unknown.
    this.#close(this.#cause === 'lost' ? 'lost' : fault)
  }

  #close(cause: Cause): void {
    if (this.#state === 'closed') return
    const shared = this.#shared
    assert(this.#state === 'ending', 'a connection ends in the log before its transport closes')
    this.#state = 'closed'
    this.#heartbeat?.stop()
    shared.ended(this, cause, { host: this.#transport.peer.host, containerId: this.#containerId })
    if (this.#handshake.isDone && cause !== 'lost') {
      if (this.#sessions === undefined) this.#writer.send(0, openOf(shared, true))
      this.#writer.send(0, {
        type: 'close',
        error: cause === 'close' ? undefined : this.#writer.errorOf(cause),
      })
    }
    this.#output.end(cause === NO_MEMORY)
    this.#handshake.close()
    this.#buffers.close()
    this.#deliveries.close()
    this.#memory.close()
  }
}
