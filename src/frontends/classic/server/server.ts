/**
 * Serves the Remoting protocol on sockets that a port has accepted: it admits, authenticates and dispatches each request, and
 * answers it exactly once. Listening, TLS and the connection limit belong to the port (rpc/transport/server.ts).
 */
import { BlockList, isIPv6 } from 'node:net'
import type { AccessControl } from '../../../auth/access-control.ts'
import { AccessRefusal } from '../../../auth/refusal.ts'
import { BrokerError } from '../../../base/errors.ts'
import { asBrokerError } from '../../../base/health/defects.ts'
import {
  CLIENT_MEMORY_BYTES_DEFAULT,
  RECEIVERS_PARKED_MAX,
  REQUEST_BYTES_MAX,
  REQUESTS_WAITING_MAX,
} from '../../../base/limits.ts'
import type { Clock, Logger } from '../../../base/ports.ts'
import { repeat, type Repeater } from '../../../base/tasks/repeat.ts'
import type { Messaging } from '../../../messaging/service.ts'
import type { Family } from '../../../observe/prometheus.ts'
import { RequestMeter } from '../../../observe/request-meter.ts'
import { Admission } from '../../../routing/admission.ts'
import { RequestKeys } from '../../../routing/request-keys.ts'
import { BUDGET_EXHAUSTED, ByteBudget } from '../../../rpc/limits/byte-budget.ts'
import type { OtherProtocol } from '../../../rpc/transport/server.ts'
import type {
  Command,
  EntryCall,
  EntryHandler,
  LeaderHandler,
  ListenerName,
  Reply,
  Request,
  ServiceHandler,
} from '../api.ts'
import { commandOf, RemotingError } from '../codec/command.ts'
import { checkFields } from '../codec/field-rules.ts'
import { requestName, ResponseCode } from '../codes.ts'
import type { LeaderFrames } from '../frames/leader-frames.ts'
import type { ClientNamespaces } from '../namespace/client-namespaces.ts'
import { statedNamespace } from '../namespace/names.ts'
import { qualifyCommand, unqualifyReply } from '../namespace/translation.ts'
import { Caller } from './access.ts'
import { type CallFacts, REQUEST_MS, RunningCall } from './call.ts'
import { CLOSE_REASONS, type CloseReason, type ConnectionHost, RemotingConnection } from './connection.ts'
import { type HandlerTable, unsupported } from './handler-table.ts'
import { RequestTimers, UNSUPPORTED } from './request-timers.ts'
import { ServiceCall } from './service-call.ts'
import { answerOf, outcomeOf } from './status.ts'

/** Idle connections and revoked credentials are looked for at this interval. */
const SWEEP_MS = 1_000
/** A request with more time than this is a long poll, and does not count towards its connection's backpressure. */
const LONG_REQUEST_MS = 12_000
/** Java clients after 5.3.1 repeat a request on a new connection after GO_AWAY. */
const GO_AWAY_VERSION_FIRST = 476

export interface RemotingServerOptions {
  readonly handlers: HandlerTable
  readonly clock: Clock
  readonly logger: Logger
  readonly messaging: Pick<Messaging, 'call' | 'flush'>
  readonly frames: LeaderFrames
  /** Absent: namespaces are ignored. */
  readonly namespaces?: Pick<ClientNamespaces, 'isolates' | 'resolve'>
  /** Absent: no request is checked. */
  readonly access?: AccessControl
  /** Default: one of its own, of the default size. */
  readonly budget?: ByteBudget
  /** Default: one of its own. */
  readonly meter?: RequestMeter | undefined
}

type ClientHandler = EntryHandler | LeaderHandler

export class RemotingServer implements ConnectionHost {
  readonly clock: Clock
  readonly logger: Logger
  readonly budget: ByteBudget
  readonly #options: RemotingServerOptions
  readonly #keys = new RequestKeys()
  readonly #connections = new Set<RemotingConnection>()
  readonly #requests = new Admission(REQUESTS_WAITING_MAX, Number.POSITIVE_INFINITY)
  readonly #polls = new Admission(RECEIVERS_PARKED_MAX, Number.POSITIVE_INFINITY)
  /** Admits pulls and pops separately, so that other long requests cannot use up their shares (`WaitingReceives`). */
  readonly #receives = new Admission(RECEIVERS_PARKED_MAX, Number.POSITIVE_INFINITY)
  readonly #requestCounts = new Map<number, number>()
  readonly #responseCounts = new Map<number, number>()
  readonly #closeCounts = new Map<CloseReason, number>()
  readonly #timers: RequestTimers
  readonly #sweeps: Repeater
  #isStopping = false

  constructor(options: RemotingServerOptions) {
    this.#options = options
    this.#timers = new RequestTimers(options.meter ?? new RequestMeter())
    this.clock = options.clock
    this.logger = options.logger
    this.budget = options.budget ?? new ByteBudget(CLIENT_MEMORY_BYTES_DEFAULT, options.clock, options.logger)
    this.#sweeps = repeat(this.clock, SWEEP_MS, () => this.#sweep())
  }

  get connectionCount(): number {
    return this.#connections.size
  }

  /** For `RpcServerOptions.otherProtocol`. */
  protocol(listener: ListenerName = 'main'): OtherProtocol {
    return (socket, gate) => {
      const connection = new RemotingConnection(socket, gate, listener, this)
      this.#connections.add(connection)
      this.#sweeps.start()
      connection.onClose(() => {
        connection.signal.abort()
        this.#connections.delete(connection)
        if (this.#connections.size === 0) this.#sweeps.stop()
      })
      return connection
    }
  }

  /** Answers the waiting polls, and refuses new requests. Other running requests finish. */
  stop(): void {
    this.#isStopping = true
    for (const { signal } of this.#connections) signal.abort()
  }

  /** Makes all clients reconnect, because their address now leads to another member. */
  closeConnections(): void {
    for (const connection of this.#connections) connection.closeFor('moved')
  }

  /** Closes the connections to an IP address that is leaving this host. Nothing more can arrive on them. */
  closeConnectionsTo(host: string): void {
    const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIPv6(address) ? 'ipv6' : 'ipv4')
    const moved = new BlockList()
    moved.addAddress(host, familyOf(host))
    for (const connection of this.#connections) {
      const { localAddress } = connection
      if (moved.check(localAddress, familyOf(localAddress))) connection.closeFor('moved')
    }
  }

  received(connection: RemotingConnection, command: Command, frameBytes: number, isTruncated: boolean): void {
    void this.#serve(connection, command, frameBytes, isTruncated)
  }

  closing(reason: CloseReason): void {
    count(this.#closeCounts, reason)
  }

  metrics(): Family[] {
    const prefix = 'rocketmq_dledger_remoting_'
    return [
      {
        type: 'gauge',
        name: `${prefix}connections`,
        help: 'Open connections of classic clients.',
        samples: [{ value: this.#connections.size }],
      },
      {
        type: 'counter',
        name: `${prefix}requests_total`,
        help: 'Requests of classic clients.',
        samples: [...this.#requestCounts].map(([code, value]) => ({
          labels: { request: code < 0 ? 'unsupported' : requestName(code) },
          value,
        })),
      },
      {
        type: 'counter',
        name: `${prefix}responses_total`,
        help: 'Results of the requests of classic clients, by response code.',
        samples: [...this.#responseCounts].map(([code, value]) => ({
          labels: { code: String(code) },
          value,
        })),
      },
      {
        type: 'counter',
        name: `${prefix}closed_connections_total`,
        help: 'Connections of classic clients that this member closed.',
        samples: CLOSE_REASONS.map((reason) => ({
          labels: { reason },
          value: this.#closeCounts.get(reason) ?? 0,
        })),
      },
    ]
  }

  /** Never rejects. Rule: nothing is awaited before a request starts, so requests start in the order of their arrival. */
  async #serve(
    connection: RemotingConnection,
    command: Command,
    frameBytes: number,
    isTruncated: boolean,
  ): Promise<void> {
    const handler = this.#handlerOf(command.code)
    const code = handler === undefined ? UNSUPPORTED : command.code
    count(this.#requestCounts, code)
    const timer = this.#timers.begin(code)
    const startMono = this.clock.mono()
    let outcome: Reply | BrokerError
    try {
      const refusal = connection.gate.admitRequest(this.#options.access === undefined)
      if (refusal !== undefined) throw new BrokerError('FORBIDDEN', refusal)
      if (handler === undefined) throw unsupported(command.code)
      if (this.#isStopping) throw stopping(command)
      if (isTruncated) throw new BrokerError('BUSY', BUDGET_EXHAUSTED)
      const caller = this.#authenticate(connection, command)
      if (frameBytes > REQUEST_BYTES_MAX)
        throw new RemotingError(
          ResponseCode.MESSAGE_ILLEGAL,
          `a request has at most ${REQUEST_BYTES_MAX} bytes`,
        )
      const namespace = this.#namespaceOf(connection, caller, command)
      const qualified = namespace === '' ? command : qualifyCommand(namespace, command)
      checkFields(qualified)
      connection.namespace = namespace
      if (handler.at === 'service') {
        const call = new ServiceCall(
          handler,
          qualified,
          { connection, caller, signal: connection.signal },
          startMono,
        )
        const admission = handler.operation.kind === 'poll' ? this.#receives : this.#requests
        this.#admit(admission, connection, frameBytes)
        try {
          outcome = await call.run(this.#options.messaging)
        } catch (error) {
          outcome = call.outcomeOf(error)
        } finally {
          this.#release(admission, connection, frameBytes)
        }
      } else outcome = await this.#run(connection, caller, handler, qualified, frameBytes)
      if (namespace !== '' && !(outcome instanceof BrokerError))
        outcome = unqualifyReply(namespace, code, outcome)
    } catch (error) {
      outcome = outcomeOf(error)
    }
    try {
      const answer = answerOf(command, outcome)
      this.#timers.end(timer, command, answer, this.clock.mono() - startMono)
      if (answer !== 'silence') count(this.#responseCounts, answer.code)
      else
        this.logger.debug(
          { request: requestName(code), peer: connection.peer },
          'failed request not answered',
        )
      connection.answer(command, answer)
    } catch (error) {
      // The response could not be written, so closing is the only answer left.
      connection.closeFor('unavailable', asBrokerError(error, { request: command.code }).message)
    }
  }

  /** Empty unless the request's names must be qualified. */
  #namespaceOf(connection: RemotingConnection, caller: Caller | undefined, command: Command): string {
    const stated = statedNamespace(command)
    if (stated === '') return ''
    caller?.screen()
    return this.#options.namespaces?.resolve(stated, connection.peer.host) ?? ''
  }

  #handlerOf(code: number): ServiceHandler | ClientHandler | undefined {
    const { service, entry, leader } = this.#options.handlers
    const handler = service.get(code) ?? entry.get(code) ?? leader.get(code)
    return handler?.at === 'leader' && handler.permissions === 'internal' ? undefined : handler
  }

  /** Throws BUSY. */
  #admit(admission: Admission, connection: RemotingConnection, frameBytes: number): void {
    admission.enter(0)
    if (!this.budget.acquire(frameBytes)) {
      admission.leave(0)
      throw new BrokerError('BUSY', BUDGET_EXHAUSTED)
    }
    if (admission === this.#requests) connection.enter(frameBytes)
  }

  #release(admission: Admission, connection: RemotingConnection, frameBytes: number): void {
    admission.leave(0)
    this.budget.release(frameBytes)
    if (admission === this.#requests) connection.leave(frameBytes)
  }

  async #run(
    connection: RemotingConnection,
    caller: Caller | undefined,
    handler: ClientHandler,
    command: Command,
    frameBytes: number,
  ): Promise<Reply> {
    const timeoutMs = handler.timeoutMs?.(command) ?? REQUEST_MS
    const dueMono = this.clock.mono() + timeoutMs
    const isPoll = timeoutMs > LONG_REQUEST_MS
    const admission = isPoll ? this.#polls : this.#requests
    this.#admit(admission, connection, frameBytes)
    let call: ClientCall | undefined
    let result = 'error'
    try {
      if (caller !== undefined) {
        const current = this.#untilCurrent(connection, caller, handler, dueMono)
        if (current !== undefined) {
          await current
          caller.review()
        }
        if (handler.permissions !== 'internal')
          caller.authorize(handler.permissions, command, handler.isStatus === true)
      }
      const { peer, listener } = connection
      const facts = {
        peer,
        listener,
        requestKey: this.#keys.next(),
        caller,
        isConfined: caller?.isConfined ?? false,
        dueMono,
        checked: command,
      }
      this.#options.messaging.flush()
      call = new ClientCall(facts, this.clock, connection, this.#options.frames)
      const reply = await (handler.at === 'entry' ? handler.handle(call, command) : call.toLeader(command))
      result = reply.code === ResponseCode.SUCCESS ? 'ok' : `response code ${reply.code}`
      if (isPoll) caller?.review()
      return reply
    } catch (error) {
      if (error instanceof BrokerError) result = error.code
      throw error
    } finally {
      if (call !== undefined && handler.change !== undefined)
        caller?.auditChange(handler.change, command, result)
      call?.finish()
      this.#release(admission, connection, frameBytes)
    }
  }

  #authenticate(connection: RemotingConnection, command: Command): Caller | undefined {
    const { access } = this.#options
    if (access === undefined || access.mode === 'off') return undefined
    const stated = statedNamespace(command)
    const namespace = stated !== '' && this.#options.namespaces?.isolates === true ? stated : ''
    const caller = Caller.of(access, command, connection.peer.host, connection.principal, namespace)
    const excess = connection.gate.assign(access.chargedUser(caller.principal))
    if (excess !== undefined) throw new BrokerError('BUSY', excess)
    if (caller.principal !== undefined) connection.authenticated(caller.principal)
    return caller
  }

  /** Waits while this member's users may be outdated, as during an election. Requests resume in order. */
  #untilCurrent(
    connection: RemotingConnection,
    caller: Caller,
    handler: ClientHandler,
    dueMono: number,
  ): Promise<void> | undefined {
    const { access } = this.#options
    if (access?.isBehind !== true || caller.principal === undefined || handler.isStatus === true)
      return undefined
    return access.untilCurrent(dueMono, connection.signal)
  }

  #sweep(): void {
    const { access } = this.#options
    for (const connection of this.#connections) {
      connection.closeIfIdle()
      if (access?.mode !== 'enforce' || connection.principal === undefined) continue
      const current = access.refresh(connection.principal)
      if (current instanceof AccessRefusal) connection.closeFor('revoked')
      else connection.principal = current
    }
  }
}

class ClientCall extends RunningCall implements EntryCall {
  readonly connection: RemotingConnection
  readonly #frames: LeaderFrames

  constructor(facts: CallFacts, clock: Clock, connection: RemotingConnection, frames: LeaderFrames) {
    super(facts, clock, connection.signal)
    this.connection = connection
    this.#frames = frames
  }

  toLeader(request: Request): Promise<Reply> {
    return this.#frames.route(this, request === this.checked ? this.checked : commandOf(request))
  }
}

function stopping({ version, language }: Command): Error {
  const message = 'this member is stopping'
  const repeats = language === 'JAVA' && version >= GO_AWAY_VERSION_FIRST
  return repeats ? new RemotingError(ResponseCode.GO_AWAY, message) : new BrokerError('CLOSED', message)
}

function count<Key>(counts: Map<Key, number>, key: Key): void {
  counts.set(key, (counts.get(key) ?? 0) + 1)
}
