/** One client's connection, from its first byte to its `close` in the log: reading, flow control, keep-alive and the end. */
import { assert } from '../../../base/assert.ts'
import { asBrokerError } from '../../../base/health/defects.ts'
import { MQTT_CLIENT_ID_BYTES_MAX, MQTT_SESSION_EXPIRY_SECONDS_MAX } from '../../../base/mqtt/mqtt-limits.ts'
import type { Close, Eviction, StoredSession } from '../../../broker/api/mqtt.ts'
import type { HeldConnection } from '../../../core/holder/holder.ts'
import { decodePacket, fromLegacy, versionOfConnect } from '../codec/decode.ts'
import {
  type Dialect,
  encodeConnack,
  encodeConnectRefusal,
  encodeDisconnect,
  PACKET_BYTES_MAX,
} from '../codec/encode.ts'
import { type Frame, FrameReader } from '../codec/frame-reader.ts'
import {
  type ConnectPacket,
  type DisconnectPacket,
  type Fault,
  PACKET,
  ProtocolFault,
  type PublishPacket,
} from '../codec/packets.ts'
import { ConnectionMemory } from '../../../core/holder/connection-memory.ts'
import { type Established, handshake } from './handshake.ts'
import { Output } from '../../../core/holder/output.ts'
import type { Transport } from '../../../core/holder/ports.ts'
import { FAULTS } from './refusals.ts'
import { Requests } from './requests.ts'
import { Session } from './session.ts'
import type { Cause, Shared } from './shared.ts'
import type { Task } from '../../../core/holder/work-queue.ts'

export const CONNECT_BYTES_MAX = 128 * 1024
export const CONNECT_MS_MAX = 10_000
/** For this long, a CONNECT is served even if its client has closed its side and sent nothing else. */
const ABANDONED_MS = 1_000
/** A will with at least this delay is left for the leader to check (`revoked-wills.ts`), as a missing permission may return. */
const LATE_WILL_MS = 5_000
const QUOTA_WAIT_MS_MIN = 10
const QUOTA_WAIT_MS_MAX = 1_000
const KEEP_ALIVE_FACTOR = 1.5

const OPERATOR: Fault = { reason: 'administrativeAction', text: 'an operator has closed the connection' }
const NOT_ESTABLISHED: Fault = {
  reason: 'unavailable',
  text: `the connection was not established within ${CONNECT_MS_MAX} ms`,
}
const SILENT: Fault = {
  reason: 'keepAliveTimeout',
  text: 'nothing was received for one and a half times the keep alive',
}
const NO_MEMORY: Fault = { reason: 'busy', text: 'the memory for clients (clients.memoryBytes) is exhausted' }

type Ending = Pick<Close, 'discardsWill' | 'sessionExpiryMs'>
/** How a connection ends without a DISCONNECT: the will and the session expiry stay in force. */
const ABRUPT: Ending = { discardsWill: false, sessionExpiryMs: undefined }

export class Connection implements HeldConnection<Fault> {
  readonly #transport: Transport
  readonly #shared: Shared
  readonly #memory: ConnectionMemory
  readonly #output: Output
  readonly #requests: Requests
  readonly #frames = new FrameReader()
  /** Packets are read only in `new` and `open`. In `ending`, the requests that were read still get their answers. */
  #state: 'new' | 'connecting' | 'open' | 'ending' | 'closed' = 'new'
  /** `undefined` until a CONNECT has arrived. */
  #dialect: Dialect | undefined
  /** Set while the connection exists in the log: from the result of `connect` until `close` is submitted. */
  #established: Established | undefined
  /** `undefined` until the server has accepted the client with a CONNACK. */
  #session: Session | undefined
  /** Why the connection is `ending`, or why it must end as soon as it is open. */
  #cause: Cause | undefined
  #clientId = ''
  #isPaused = false
  /** The size of the PUBLISH that waits for a rate quota; 0 if none does. */
  #delayedBytes = 0
  /** The client has closed its side of the transport. The input that arrived earlier is still handled. */
  #isInputEnded = false
  #silenceMsMax = CONNECT_MS_MAX
  #heardMono: number

  constructor(transport: Transport, shared: Shared) {
    this.#transport = transport
    this.#shared = shared
    this.#memory = new ConnectionMemory(shared.memory, shared.clock, transport, () => this.#abort(NO_MEMORY))
    this.#output = new Output(transport, shared.work, this.#memory.output, shared.counters)
    this.#requests = new Requests(shared, {
      submitted: (bytes) => this.#established?.permissions.pace(bytes),
      answered: () => this.#answered(),
      failed: (error) => this.#abort(faultOfError(error)),
    })
    this.#heardMono = shared.clock.mono()
  }

  /** The caller must not reuse the chunk. */
  received(chunk: Uint8Array): void {
    if (this.#isOver) return
    if (this.#state === 'open') this.#heardMono = this.#shared.clock.mono()
    this.#shared.counters.receivedBytes += chunk.length
    this.#frames.push(chunk)
    this.#read()
  }

  /** The transport is no longer blocked. */
  drained(): void {
    this.#output.drained()
    this.#session?.outbox.wake()
    if (this.#isPaused) this.#shared.work.add(this.#read)
  }

  /** The transport has ended or failed. */
  closed(): void {
    this.#isInputEnded = true
    this.#read()
  }

  end(fault: Fault): void {
    if (this.#state === 'open') this.#finish(fault, ABRUPT)
    else if (this.#state !== 'ending') this.#abort(fault)
  }

  abandon(fault: Fault): void {
    this.#leave(undefined)
    this.#abort(fault)
  }

  /**
   * Ends the connection for a takeover or an operator. Packets that came with the CONNECT are handled first, because they
   * may end with a DISCONNECT, which discards the will.
   */
  evict(eviction: Eviction): void {
    if (eviction === 'none') return
    const fault = eviction === 'operator' ? OPERATOR : FAULTS.ended
    if (this.#state === 'connecting') this.#cause = fault
    else this.end(fault)
  }

  refresh(): void {
    if (this.#state === 'open') this.#session?.refresh()
  }

  readonly review: Task = () => {
    if (this.#isOver) return
    const now = this.#shared.clock.mono()
    const isOpen = this.#state === 'open'
    if (this.#isAbandoned && now - this.#heardMono > ABANDONED_MS) return this.#close('lost')
    // While the server pauses reading, the client does not count as idle, unless it caused the pause by not reading.
    if (isOpen && this.#isPaused && !this.#output.isCongested) this.#heardMono = now
    if (now - this.#heardMono > this.#silenceMsMax) return this.end(isOpen ? SILENT : NOT_ESTABLISHED)
    this.#session?.review()
    if (this.#isPaused) this.#read()
  }

  get #isOver(): boolean {
    return this.#state === 'ending' || this.#state === 'closed'
  }

  /**
   * Whether the client gave up while its CONNECT was pending. The client may have reconnected elsewhere, and this CONNECT
   * would take that session over.
   */
  get #isAbandoned(): boolean {
    const isWaiting = this.#state === 'connecting' && this.#established === undefined
    return isWaiting && this.#isInputEnded && this.#frames.heldBytes === 0
  }

  get #mayRead(): boolean {
    if (this.#state !== 'open') return this.#state === 'new'
    if (this.#delayedBytes > 0) return false
    if (this.#requests.isFull || this.#established?.permissions.isSuspended === true) return false
    return !this.#output.isCongested || this.#isInputEnded
  }

  readonly #read: Task = () => {
    try {
      for (let frame = this.#nextFrame(); frame !== undefined; frame = this.#nextFrame()) this.#handle(frame)
    } catch (error) {
      this.end(faultOfError(error))
    }
    if (this.#mayRead && this.#isInputEnded) this.#finish('lost', ABRUPT)
    const next = this.#mayRead ? this.#memory.awaitInput(this.#frames) : 'pause'
    if (next === 'close') this.#abort(NO_MEMORY)
    if (this.#isOver) return
    const isPaused = next === 'pause'
    if (isPaused) this.#memory.parkInput(this.#frames.heldBytes + this.#delayedBytes)
    if (isPaused === this.#isPaused) return
    this.#isPaused = isPaused
    if (isPaused) return this.#transport.pause()
    this.#heardMono = this.#shared.clock.mono()
    this.#transport.resume()
  }

  #nextFrame(): Frame | undefined {
    if (!this.#mayRead) return undefined
    if (this.#state === 'open') return this.#frames.next(PACKET_BYTES_MAX)
    const { first } = this.#frames
    if (first !== undefined && first !== PACKET.connect << 4)
      throw new ProtocolFault('protocolError', `the first byte is ${first}, which starts no MQTT CONNECT`)
    return this.#frames.next(CONNECT_BYTES_MAX)
  }

  #handle({ first, body }: Frame): void {
    this.#memory.progressed()
    this.#dialect ??= {
      version: versionOfConnect(body),
      packetBytesMax: Number.POSITIVE_INFINITY,
      wantsProblemText: true,
    }
    const packet = decodePacket(
      this.#established?.isLegacy ? fromLegacy(first) : first,
      body,
      this.#dialect.version,
    )
    if (packet.type === 'connect') {
      if (this.#state !== 'new') throw new ProtocolFault('protocolError', 'a connection has one CONNECT')
      this.#connect(packet).catch((error: unknown) => this.end(faultOfError(error)))
    } else if (packet.type === 'disconnect') this.#disconnect(packet)
    else if (packet.type === 'publish') this.#publish(packet, body.length, QUOTA_WAIT_MS_MIN)
    else this.#session?.handle(packet)
  }

  /**
   * A rate quota pauses the reading instead of refusing the PUBLISH, because Paho for Python takes a refusal for success. The
   * waits double, so that many connections on one quota do not poll it in a tight loop.
   */
  #publish(packet: PublishPacket, bytes: number, waitMsMin: number): void {
    const quotaMs = this.#session?.inbox.waitMs(packet) ?? 0
    const mustWait =
      quotaMs > 0 || (this.#delayedBytes > 0 && this.#established?.permissions.isSuspended === true)
    this.#delayedBytes = mustWait ? bytes : 0
    if (mustWait) this.#publishLater(packet, Math.min(Math.max(quotaMs, waitMsMin), QUOTA_WAIT_MS_MAX))
    else this.#session?.handle(packet)
  }

  #publishLater(packet: PublishPacket, waitMs: number): void {
    this.#shared.clock.timer(Math.ceil(waitMs), () => {
      if (this.#isOver) return
      try {
        this.#publish(packet, this.#delayedBytes, 2 * waitMs)
      } catch (error) {
        this.end(faultOfError(error))
      }
      this.#shared.work.add(this.#read)
    })
  }

  async #connect(packet: ConnectPacket): Promise<void> {
    const { version, packetBytesMax, wantsProblemText, keepAliveSeconds, receiveMaximum } = packet
    const dialect = { version, packetBytesMax, wantsProblemText }
    this.#shared.counters.connects++
    this.#state = 'connecting'
    this.#dialect = dialect
    this.#output.packetBytesMax = packetBytesMax
    this.#clientId = packet.clientId.slice(0, MQTT_CLIENT_ID_BYTES_MAX)
    await handshake(packet, {
      shared: this.#shared,
      peer: this.#transport.peer,
      requests: this.#requests,
      established: (established) => this.#establish(established),
    })
    const established = this.#established
    const stored = established && (await this.#shared.session(established.connection))
    if (established === undefined || this.#isOver) return
    if (stored === undefined) return this.#abort(FAULTS.ended)
    this.evict(stored.eviction)
    this.#silenceMsMax = KEEP_ALIVE_FACTOR * 1000 * (keepAliveSeconds || Number.POSITIVE_INFINITY)
    this.#open(established, stored, dialect, receiveMaximum)
  }

  #establish(established: Established): void {
    assert(this.#established === undefined, 'the log establishes a connection once')
    this.#established = established
    this.#shared.byId.set(established.connection, this)
    this.#shared.connected()
    if (this.#isOver) this.#leave(ABRUPT)
  }

  #open(established: Established, stored: StoredSession, dialect: Dialect, receiveMaximum: number): void {
    assert(this.#state === 'connecting', 'a CONNACK answers a CONNECT')
    this.#state = 'open'
    this.#heardMono = this.#shared.clock.mono()
    this.#output.answer(encodeConnack(dialect, established))
    this.#session = new Session({
      ...established,
      dialect,
      receiveMaximum,
      host: this.#transport.peer.host,
      shared: this.#shared,
      requests: this.#requests,
      output: this.#output,
      memory: this.#memory,
      evict: (eviction) => this.evict(eviction),
      abort: (fault) => this.#abort(fault),
      failed: (error) => this.#abort(faultOfError(error)),
    })
    this.#session.resume(stored)
    this.#read()
    if (typeof this.#cause === 'object') this.end(this.#cause)
  }

  #disconnect({ code, sessionExpirySeconds: seconds }: DisconnectPacket): void {
    if (seconds !== undefined && seconds > 0 && this.#established?.isPersistent !== true)
      throw new ProtocolFault('protocolError', 'DISCONNECT cannot set a session expiry if CONNECT had none')
    const sessionExpiryMs =
      seconds === undefined ? undefined : 1000 * Math.min(seconds, MQTT_SESSION_EXPIRY_SECONDS_MAX)
    this.#finish('disconnect', { discardsWill: code === 0, sessionExpiryMs })
  }

  #answered(): void {
    if (this.#state === 'ending' && this.#requests.isEmpty) this.#close(this.#cause ?? 'lost')
    else if (this.#isPaused) this.#shared.work.add(this.#read)
  }

  /** Submits the `close` to the log at once, behind the pending requests. The transport stays open until they are answered. */
  #finish(cause: Cause, ending: Ending): void {
    assert(!this.#isOver, 'a connection begins to end once')
    this.#state = 'ending'
    this.#cause = cause
    this.#frames.clear()
    this.#memory.parkInput(0)
    this.#leave(ending)
    this.#answered()
  }

  /** Closes the connection without answering its pending requests. */
  #abort(fault: Fault): void {
    if (this.#state === 'closed') return
    this.#leave(ABRUPT)
    this.#close(this.#state === 'ending' && typeof this.#cause === 'string' ? this.#cause : fault)
  }

  /** Releases the session and submits the `close`. Without `ending` nothing is submitted, because the lease is lost. */
  #leave(ending: Ending | undefined): void {
    if (this.#established === undefined) return
    const { stream, byId } = this.#shared
    const established = this.#established
    const { connection, permissions } = established
    this.#established = undefined
    this.#session?.outbox.close(ending !== undefined)
    const isWillDenied = mustDiscardWill(established, ending ?? ABRUPT)
    permissions.close()
    if (ending === undefined) return
    const operation = {
      type: 'close',
      connection,
      ...ending,
      discardsWill: ending.discardsWill || isWillDenied,
    } as const
    stream.submit({ operation, bytes: 0, owner: undefined, done: () => byId.delete(connection) })
  }

  #close(cause: Cause): void {
    assert(this.#established === undefined, 'a connection leaves the log before its transport closes')
    this.#state = 'closed'
    this.#requests.isCancelled = true
    this.#frames.clear()
    this.#shared.ended(this, cause, { host: this.#transport.peer.host, clientId: this.#clientId })
    const encode = this.#session === undefined ? encodeConnectRefusal : encodeDisconnect
    const last = typeof cause === 'string' ? undefined : this.#dialect && encode(this.#dialect, cause)
    if (last !== undefined) this.#output.answer(last)
    this.#output.end(cause === NO_MEMORY)
    this.#memory.close()
  }
}

/**
 * Whether to discard a will that its user may not publish. Such a will is left to the leader only if its delay is long and
 * the client's credentials are still valid, because the leader cannot check credentials.
 */
function mustDiscardWill(
  { will, willDueMs, permissions }: Established,
  { sessionExpiryMs = willDueMs }: Ending,
): boolean {
  if (will === undefined || permissions.willFault(will) === undefined) return false
  if (permissions.user === '' || Math.min(willDueMs, sessionExpiryMs) < LATE_WILL_MS) return true
  return permissions.review(undefined, () => undefined) !== undefined
}

function faultOfError(error: unknown): Fault {
  if (error instanceof ProtocolFault) return { reason: error.reason, text: error.text }
  return { reason: 'implementationError', text: asBrokerError(error).message }
}
