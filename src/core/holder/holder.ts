/**
 * Holds the MQTT or AMQP connections of one member under one lease, and owns what they share: the batches to the log, the
 * reads and the periodic work. An incarnation lasts from the start of a lease to its loss, which ends all connections.
 */
import { BrokerError } from '../../base/errors.ts'
import { asBrokerError } from '../../base/health/defects.ts'
import type { Logger } from '../../base/ports.ts'
import type { Scheduler } from '../../base/scheduler.ts'
import { Aborter, type Signal } from '../../base/signal.ts'
import { repeat, type Repeater } from '../../base/tasks/repeat.ts'
import { ByteBudget } from '../../rpc/limits/byte-budget.ts'
import { RefusalLog } from '../../rpc/limits/refusal-log.ts'
import { type BatchProtocol, BatchStream, type BatchStreamOptions } from './batch-stream.ts'
import { clientMemoryOf } from './connection-memory.ts'
import type { ClientMemory, Transport } from './ports.ts'
import { type Task, WorkQueue } from './work-queue.ts'

const TICK_MS = 200
/** Each connection is reviewed in one of this many ticks. */
const REVIEW_TICKS = 5

export interface HolderOptions<Request, Result>
  extends Omit<BatchStreamOptions<Request, Result>, 'protocol' | 'isHolding' | 'lost'> {
  /** By default the memory for clients has no limit. */
  readonly memory?: ClientMemory
  /** Why clients must use another member. While there is a reason, the holder ends its connections. */
  readonly redirection?: () => string | undefined
  readonly scheduler: Scheduler
  readonly logger: Logger
}

/** `Fault` is the protocol's form of the reason for which the server ends a connection. */
export interface HolderProtocol<Request, Result, Fault> {
  readonly name: string
  readonly batches: BatchProtocol<Request, Result>
  /** The faults for a stop of the member, for the loss of its lease and for a redirection. */
  readonly stopping: Fault
  readonly unavailable: (text: string) => Fault
  readonly redirected: (text: string) => Fault
  /** `cause` labels the fault in metrics, and `reason` explains it in the process log. */
  readonly describe: (fault: Fault) => { readonly cause: string; readonly reason: string }
}

export interface HeldConnection<Fault> {
  /** Checks the idle time and the permissions of the client. */
  readonly review: Task
  /** Closes the connection once the requests that were read have their answers. */
  end(fault: Fault): void
  /** Closes the connection at once and submits nothing, because the log has ended the connection or will. */
  abandon(fault: Fault): void
}

/** The parts of a holder that the connections of either protocol use. */
export interface HolderParts<Request, Result, Fault> {
  readonly stream: BatchStream<Request, Result>
  readonly work: WorkQueue
  readonly memory: ClientMemory
  /** Forgets a closed connection, and counts and logs the cause. A string names a way in which the client ended it. */
  readonly ended: (connection: HeldConnection<Fault>, cause: Fault | string, logFields: object) => void
}

export abstract class Holder<
  Request,
  Result,
  Fault extends object,
  Connection extends HeldConnection<Fault>,
> {
  abstract readonly counters: { readonly ended: Map<string, number> }
  protected readonly parts: HolderParts<Request, Result, Fault>
  /** Aborts the reads of the current incarnation. */
  protected aborter = new Aborter()
  readonly #protocol: HolderProtocol<Request, Result, Fault>
  readonly #options: HolderOptions<Request, Result>
  readonly #connections = new Set<HeldConnection<Fault>>()
  readonly #readFailures: RefusalLog
  /** One rate-limited log for each cause, so that a frequent cause does not hide the others. */
  readonly #closeLogs = new Map<string, RefusalLog>()
  readonly #ticker: Repeater
  #ticks = 0
  #isClosed = false

  constructor(protocol: HolderProtocol<Request, Result, Fault>, options: HolderOptions<Request, Result>) {
    const { clock, logger } = options
    this.#protocol = protocol
    this.#options = options
    this.#readFailures = new RefusalLog(clock, logger, `${protocol.name} messages could not be read`)
    this.#ticker = repeat(clock, TICK_MS, () => this.#tick())
    this.parts = {
      stream: new BatchStream({
        ...options,
        protocol: protocol.batches,
        isHolding: () => this.isHolding,
        lost: (error) => this.#lost(error),
      }),
      work: new WorkQueue(options.scheduler, options.schedule),
      memory: options.memory ?? clientMemoryOf(new ByteBudget(Number.POSITIVE_INFINITY, clock, logger)),
      ended: (connection, cause, logFields) => this.#ended(connection, cause, logFields),
    }
  }

  /** Whether a connection of this member exists in the log, and so needs the lease. */
  protected abstract get isHolding(): boolean
  protected abstract connectionOf(transport: Transport): Connection
  /** Does the protocol's periodic work. Returns whether further ticks are needed even without connections. */
  protected abstract tick(): boolean
  /** Forgets the ids and log indexes of a lost incarnation. */
  protected abstract reset(): void

  get connectionCount(): number {
    return this.#connections.size
  }

  /** Returns a new connection, to which the listener passes the events of the transport. */
  accept(transport: Transport): Connection {
    const connection = this.connectionOf(transport)
    this.#connections.add(connection)
    if (this.#isClosed) this.parts.work.add(() => connection.end(this.#protocol.stopping))
    else this.#ticker.start()
    return connection
  }

  /** Ends all connections, and waits up to `graceMs` until the log has their acknowledgements. */
  async close(graceMs: number): Promise<void> {
    const { stream } = this.parts
    const { stopping, describe } = this.#protocol
    this.#isClosed = true
    for (const connection of this.#connections) connection.end(stopping)
    await new Promise<void>((resolve) => {
      const cancelTimer = this.#options.clock.timer(graceMs, resolve)
      void stream.settled().then(cancelTimer).then(resolve)
    })
    stream.lose(new BrokerError('CLOSED', describe(stopping).reason))
    this.#ticker.stop()
  }

  /** Reads from the store once. Resolves to `undefined` if the read fails or the incarnation is lost meanwhile. */
  protected async tryRead<Value>(read: (signal: Signal) => Promise<Value>): Promise<Value | undefined> {
    const { aborter } = this
    try {
      const value = await read(aborter)
      return aborter.aborted ? undefined : value
    } catch (error) {
      if (!aborter.aborted) this.readFailed(error)
      return undefined
    }
  }

  protected readFailed(error: unknown): void {
    this.#readFailures.add({ reason: asBrokerError(error).message })
  }

  #tick(): void {
    const { stream } = this.parts
    stream.tick()
    const needsTicks = this.tick()
    if (++this.#ticks % REVIEW_TICKS === 0) this.#review()
    if (this.#connections.size === 0 && !needsTicks) this.#ticker.stop()
  }

  #review(): void {
    const text = this.#options.redirection?.()
    const fault = text === undefined ? undefined : this.#protocol.redirected(text)
    for (const connection of this.#connections)
      this.parts.work.add(fault === undefined ? connection.review : () => connection.end(fault))
  }

  #ended(connection: HeldConnection<Fault>, ending: Fault | string, logFields: object): void {
    const { name, stopping, describe } = this.#protocol
    const { ended } = this.counters
    const cause = typeof ending === 'string' ? ending : describe(ending).cause
    this.#connections.delete(connection)
    ended.set(cause, (ended.get(cause) ?? 0) + 1)
    if (typeof ending === 'string' || ending === stopping) return
    const { clock, logger } = this.#options
    const log = this.#closeLogs.get(cause) ?? new RefusalLog(clock, logger, `${name} connection closed`)
    this.#closeLogs.set(cause, log)
    log.add({ ...logFields, ...describe(ending) })
  }

  #lost(error: BrokerError): void {
    const { name, unavailable } = this.#protocol
    const connections = this.#connections.size
    if (connections > 0)
      this.#options.logger.warn({ connections, reason: error.message }, `${name} connections closed`)
    const fault = unavailable(error.message)
    for (const connection of this.#connections) connection.abandon(fault)
    this.reset()
    this.aborter.abort(error)
    this.aborter = new Aborter()
  }
}
