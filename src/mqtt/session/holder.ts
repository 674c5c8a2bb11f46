/** The MQTT connections of one member, and what they share: the batches to the log, the reads and the timers. */
import { BrokerError } from '../../base/errors.ts'
import { asBrokerError } from '../../base/health/defects.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { Aborter } from '../../base/signal.ts'
import type { Scheduler } from '../../base/scheduler.ts'
import type { AtIndex, Changes, FeedPage, MqttStore } from '../../broker/mqtt/mqtt-store.ts'
import { ByteBudget } from '../../rpc/limits/byte-budget.ts'
import { RefusalLog } from '../../rpc/limits/refusal-log.ts'
import type { Fault, Reason } from '../codec/packets.ts'
import { BatchStream } from '../../core/holder/batch-stream.ts'
import { MQTT_BATCHES } from './batches.ts'
import { Connection } from './connection.ts'
import { clientMemoryOf } from '../../core/holder/connection-memory.ts'
import { FeedEnds } from './feed-ends.ts'
import { MessageCache } from './message-cache.ts'
import type { ClientMemory, Transport } from '../../core/holder/ports.ts'
import type { Authenticate } from './ports.ts'
import type { Cause, Counters, Shared } from './shared.ts'
import { WorkQueue } from '../../core/holder/work-queue.ts'

const TICK_MS = 200
/** Keep-alive and access are checked in one of this many ticks. */
const REVIEW_TICKS = 5
/** With more connections than this, the interval of their progress grows instead of the log's load. */
const REPORTS_PER_TICK_MAX = 1_024
const RETRY_MS = 100
const STOPPING: Fault = { reason: 'shuttingDown', text: 'this member is stopping' }

export interface HolderOptions {
  readonly store: MqttStore
  /** The broker group and id of this member. */
  readonly member: string
  readonly authenticate: Authenticate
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
  readonly counters: Counters = { published: 0, refused: 0, delivered: 0, skipped: 0, ended: new Map() }
  readonly #options: HolderOptions
  readonly #shared: Shared
  readonly #readFailures: RefusalLog
  /** One for each reason, so that a frequent one does not hide the others. */
  readonly #closeLogs = new Map<Reason, RefusalLog>()
  /** Ends the reads of one incarnation. */
  #aborter = new Aborter()
  /** The `#aborter` of the incarnation whose changes are being followed. */
  #watching: Aborter | undefined
  /** The entry up to which changes have been noted. */
  #watchedIndex = 0
  #cancelTick: (() => void) | undefined
  #ticks = 0
  #isClosed = false

  constructor(options: HolderOptions) {
    const { store, clock, schedule, logger } = options
    this.#options = options
    this.#readFailures = new RefusalLog(clock, logger, 'MQTT messages could not be read')
    const work = new WorkQueue(options.scheduler, schedule)
    const memory = options.memory ?? clientMemoryOf(new ByteBudget(Number.POSITIVE_INFINITY, clock, logger))
    this.#shared = {
      ...options,
      counters: this.counters,
      memory,
      work,
      feeds: new FeedEnds(work),
      cache: new MessageCache({
        read: (feed, offset) => this.#read(feed, offset),
        clientBytesMax: memory.limitBytes,
        work,
        clock,
      }),
      stream: new BatchStream({
        ...options,
        protocol: MQTT_BATCHES,
        isHolding: () => this.#shared.byId.size > 0,
        lost: (error) => this.#lost(error),
      }),
      connections: new Set(),
      byId: new Map(),
      unreported: new Set(),
      connected: () => void this.#watch(),
      ended: (cause, client) => this.#ended(cause, client),
      session: (connection) =>
        this.#retried((signal) => store.session({ ...this.#atIndex, connection }, signal)),
      retained: (request) =>
        this.#retried((signal) => store.retained({ ...this.#atIndex, ...request }, signal)),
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

  /** Ends all connections, and waits up to `graceMs` until the log has their progress. */
  async close(graceMs: number): Promise<void> {
    const { connections, stream, clock } = this.#shared
    this.#isClosed = true
    for (const connection of connections) connection.end(STOPPING)
    await new Promise<void>((resolve) => {
      const cancelTimer = clock.timer(graceMs, resolve)
      void stream.settled().then(cancelTimer).then(resolve)
    })
    stream.lose(new BrokerError('CLOSED', STOPPING.text))
    this.#cancelTick?.()
  }

  /** A read reflects every result and every change that this member has seen. */
  get #atIndex(): AtIndex {
    return { index: Math.max(this.#shared.stream.index, this.#watchedIndex) }
  }

  #tick(): void {
    const { connections, unreported, stream, cache, work, clock } = this.#shared
    stream.tick()
    cache.trim()
    let reports = 0
    for (const report of unreported) {
      if (reports++ === REPORTS_PER_TICK_MAX) break
      report()
    }
    if (++this.#ticks % REVIEW_TICKS === 0) for (const { review } of connections) work.add(review)
    const isIdle = connections.size === 0 && cache.isEmpty
    this.#cancelTick = isIdle ? undefined : clock.timer(TICK_MS, () => this.#tick())
  }

  #ended(cause: Cause, client: object): void {
    const { ended } = this.counters
    const name = typeof cause === 'string' ? cause : cause.reason
    ended.set(name, (ended.get(name) ?? 0) + 1)
    if (typeof cause === 'string' || cause === STOPPING) return
    const { clock, logger } = this.#options
    const log = this.#closeLogs.get(cause.reason) ?? new RefusalLog(clock, logger, 'MQTT connection closed')
    this.#closeLogs.set(cause.reason, log)
    log.add({ ...client, cause: cause.reason, reason: cause.text })
  }

  #lost(error: BrokerError): void {
    const { connections } = this.#shared
    if (connections.size > 0)
      this.#options.logger.warn(
        { connections: connections.size, reason: error.message },
        'MQTT connections closed',
      )
    const fault: Fault = { reason: 'unavailable', text: error.message }
    for (const connection of connections) connection.abandon(fault)
    this.#shared.byId.clear()
    this.#shared.cache.clear()
    this.#aborter.abort(error)
    this.#aborter = new Aborter()
    this.#watchedIndex = 0
  }

  /** Follows the changes for as long as there are connections. */
  async #watch(): Promise<void> {
    const aborter = this.#aborter
    if (this.#watching === aborter) return
    this.#watching = aborter
    const { store } = this.#options
    const { byId, stream } = this.#shared
    this.#watchedIndex = stream.index
    while (byId.size > 0) {
      const request = { index: this.#watchedIndex }
      const changes = await this.#retried((signal) => store.changes(request, signal)).catch(() => undefined)
      if (changes === undefined || aborter.aborted) return
      this.#note(changes)
    }
    this.#watching = undefined
  }

  #note({ index, isComplete, feeds, evicted }: Changes): void {
    const { byId } = this.#shared
    this.#watchedIndex = index
    for (const { feed, end } of feeds) this.#shared.feeds.grew(feed, end)
    for (const { connection, eviction } of evicted) byId.get(connection)?.evict(eviction)
    if (!isComplete) for (const connection of byId.values()) connection.refresh()
  }

  async #read(feed: number, offset: number): Promise<FeedPage | undefined> {
    const aborter = this.#aborter
    try {
      const page = await this.#options.store.read({ ...this.#atIndex, feed, offset }, aborter)
      return aborter.aborted ? undefined : page
    } catch (error) {
      if (!aborter.aborted) this.#readFailures.add({ reason: asBrokerError(error).message })
      return undefined
    }
  }

  /** Rejects only when the incarnation is lost. */
  async #retried<Value>(read: (signal: Aborter) => Promise<Value>): Promise<Value> {
    const aborter = this.#aborter
    for (;;) {
      try {
        return await read(aborter)
      } catch (error) {
        if (aborter.aborted) throw error
        this.#readFailures.add({ reason: asBrokerError(error).message })
        await this.#options.clock.sleep(RETRY_MS, aborter)
      }
    }
  }
}
