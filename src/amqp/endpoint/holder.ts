/** The AMQP connections of one member, and what they share: the batches to the log, the reads and the timers. */
import { BrokerError } from '../../base/errors.ts'
import { asBrokerError } from '../../base/health/defects.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import type { Signal } from '../../base/signal.ts'
import type { Scheduler } from '../../base/scheduler.ts'
import type { AmqpStore } from '../../broker/amqp/amqp-store.ts'
import { DONE, type Request, type Result, refusedAs } from '../../broker/machine/amqp/operations.ts'
import { BatchStream } from '../../core/holder/batch-stream.ts'
import { clientMemoryOf } from '../../core/holder/connection-memory.ts'
import type { ClientMemory, Transport } from '../../core/holder/ports.ts'
import { WorkQueue } from '../../core/holder/work-queue.ts'
import { ByteBudget } from '../../rpc/limits/byte-budget.ts'
import { RefusalLog } from '../../rpc/limits/refusal-log.ts'
import { Connection } from './connection.ts'
import { CONDITION, CONNECTION_ENDED, faultOf, STOPPING } from './faults.ts'
import type { Authenticate } from './ports.ts'
import { ReadQueue } from './read-queue.ts'
import type { Cause, Counters, Shared } from './shared.ts'
import { Watch } from './watch.ts'

const TICK_MS = 200
/** Idle time and access are checked in one of this many ticks. */
const REVIEW_TICKS = 5

export interface HolderOptions {
  readonly store: AmqpStore
  /** The broker group and id of this member. */
  readonly member: string
  readonly authenticate: Authenticate
  /** The limit on the encoded sections of one message. */
  readonly messageBytesMax: () => number
  /** By default there is no limit. */
  readonly memory?: ClientMemory
  /** A random number below 2^48. */
  readonly random: () => number
  readonly clock: Clock
  readonly schedule: (run: () => void) => void
  readonly scheduler: Scheduler
  readonly logger: Logger
}

export class Holder {
  readonly counters: Counters = {
    published: 0,
    refused: 0,
    delivered: 0,
    skipped: 0,
    committed: 0,
    rolledBack: 0,
    ended: new Map(),
  }
  readonly #options: HolderOptions
  readonly #shared: Shared
  readonly #readFailures: RefusalLog
  /** One for each condition, so that a frequent one does not hide the others. */
  readonly #closeLogs = new Map<string, RefusalLog>()
  #cancelTick: (() => void) | undefined
  #ticks = 0
  #isClosed = false

  constructor(options: HolderOptions) {
    const { store, clock, schedule, logger } = options
    this.#options = options
    this.#readFailures = new RefusalLog(clock, logger, 'AMQP messages could not be read')
    const watch = new Watch({ ...options, failed: (error) => this.#readFailed(error) })
    this.#shared = {
      ...options,
      counters: this.counters,
      memory: options.memory ?? clientMemoryOf(new ByteBudget(Number.POSITIVE_INFINITY, clock, logger)),
      work: new WorkQueue(options.scheduler, schedule),
      watch,
      reads: new ReadQueue(),
      stream: new BatchStream<Request, Result>({
        ...options,
        protocol: { done: DONE, ended: refusedAs('ended', CONNECTION_ENDED.description) },
        isHolding: () => !watch.isEmpty,
        lost: (error) => this.#lost(error),
      }),
      connections: new Set(),
      retries: new Set(),
      read: (receipts) => this.#read((index, signal) => store.read({ index, receipts }, signal)),
      scan: (request) => this.#read((index, signal) => store.scan({ index, ...request }, signal)),
      ended: (cause, client) => this.#ended(cause, client),
    }
  }

  get connectionCount(): number {
    return this.#shared.connections.size
  }

  /** The listener passes the events of the transport to the result. */
  accept(transport: Transport): Connection {
    const connection = new Connection(transport, this.#shared)
    this.#shared.connections.add(connection)
    if (this.#isClosed) this.#shared.work.add(() => connection.end(STOPPING))
    else this.#cancelTick ??= this.#options.clock.timer(TICK_MS, () => this.#tick())
    return connection
  }

  /** Ends all connections, and waits up to `graceMs` until the log has their acknowledgements. */
  async close(graceMs: number): Promise<void> {
    const { connections, stream, clock } = this.#shared
    this.#isClosed = true
    for (const connection of connections) connection.end(STOPPING)
    await new Promise<void>((resolve) => {
      const cancelTimer = clock.timer(graceMs, resolve)
      void stream.settled().then(cancelTimer).then(resolve)
    })
    stream.lose(new BrokerError('CLOSED', STOPPING.description))
    this.#cancelTick?.()
  }

  #tick(): void {
    const { connections, retries, stream, work, clock } = this.#shared
    stream.tick()
    for (const task of retries) work.add(task)
    retries.clear()
    if (++this.#ticks % REVIEW_TICKS === 0) for (const { review } of connections) work.add(review)
    this.#cancelTick = connections.size === 0 ? undefined : clock.timer(TICK_MS, () => this.#tick())
  }

  #ended(cause: Cause, client: object): void {
    const { ended } = this.counters
    const name = typeof cause === 'string' ? cause : cause.condition
    ended.set(name, (ended.get(name) ?? 0) + 1)
    if (typeof cause === 'string' || cause === STOPPING) return
    const { clock, logger } = this.#options
    const log = this.#closeLogs.get(name) ?? new RefusalLog(clock, logger, 'AMQP connection closed')
    this.#closeLogs.set(name, log)
    log.add({ ...client, cause: name, reason: cause.description })
  }

  #lost(error: BrokerError): void {
    const { connections, watch } = this.#shared
    if (connections.size > 0)
      this.#options.logger.warn(
        { connections: connections.size, reason: error.message },
        'AMQP connections closed',
      )
    const fault = faultOf(CONDITION.forced, error.message)
    for (const connection of connections) connection.abandon(fault)
    watch.reset(error)
  }

  /** A read reflects every result and every change that this member has seen. */
  async #read<Page>(read: (index: number, signal: Signal) => Promise<Page>): Promise<Page | undefined> {
    const { stream, watch } = this.#shared
    const { aborter } = watch
    try {
      return await read(Math.max(stream.index, watch.index), aborter)
    } catch (error) {
      if (!aborter.aborted) this.#readFailed(error)
      return undefined
    }
  }

  #readFailed(error: unknown): void {
    this.#readFailures.add({ reason: asBrokerError(error).message })
  }
}
