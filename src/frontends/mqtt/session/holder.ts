/** The part of the holder that is specific to MQTT: the message cache, progress reports, and changes of feeds and sessions. */
import type { Aborter } from '../../../base/signal.ts'
import type { AtIndex, Changes, MqttStore, Result } from '../../../broker/api/mqtt.ts'
import { Holder, type HolderOptions, type HolderProtocol } from '../../../core/holder/holder.ts'
import type { Fault } from '../codec/packets.ts'
import { MQTT_BATCHES, type MqttRequest } from './batches.ts'
import { Connection } from './connection.ts'
import { FeedEnds } from './feed-ends.ts'
import { MessageCache, type MessageCacheOptions } from './message-cache.ts'
import type { Transport } from '../../../core/holder/ports.ts'
import type { Authenticate } from './ports.ts'
import type { Counters, Shared } from './shared.ts'
import { loadsOf } from './statistics.ts'

/** The limit on progress reports per tick. With more connections, each reports less often, and the load on the log stays bounded. */
const REPORTS_PER_TICK_MAX = 1_024
const RETRY_MS = 100

const MQTT: HolderProtocol<MqttRequest, Result, Fault> = {
  name: 'MQTT',
  batches: MQTT_BATCHES,
  stopping: { reason: 'shuttingDown', text: 'this member is stopping' },
  unavailable: (text) => ({ reason: 'unavailable', text }),
  redirected: (text) => ({ reason: 'useAnotherServer', text }),
  describe: ({ reason, text }) => ({ cause: reason, reason: text }),
}

export interface MqttHolderOptions
  extends HolderOptions<MqttRequest, Result>,
    Pick<Shared, 'totals'>,
    Pick<MessageCacheOptions, 'bodyBytesMax'> {
  readonly store: MqttStore
  readonly authenticate: Authenticate
}

export class MqttHolder extends Holder<MqttRequest, Result, Fault, Connection> {
  readonly counters: Counters = {
    published: 0,
    refused: 0,
    delivered: 0,
    skipped: 0,
    receivedBytes: 0,
    sentBytes: 0,
    accepted: 0,
    connects: 0,
    ended: new Map(),
  }
  readonly #shared: Shared
  /** The `aborter` of the incarnation whose changes are being followed. */
  #watching: Aborter | undefined
  /** The log index up to which changes have been passed to the connections. */
  #watchedIndex = 0

  constructor(options: MqttHolderOptions) {
    super(MQTT, options)
    const { store, clock } = options
    const { work, memory } = this.parts
    this.#shared = {
      ...options,
      ...this.parts,
      counters: this.counters,
      loads: loadsOf(this.counters, clock.mono()),
      startedMono: clock.mono(),
      feeds: new FeedEnds(),
      cache: new MessageCache({
        read: (feed, offset, countMax) =>
          this.tryRead((signal) => store.read({ ...this.#atIndex, feed, offset, countMax }, signal)),
        clientBytesMax: memory.limitBytes,
        bodyBytesMax: options.bodyBytesMax,
        work,
        clock,
      }),
      byId: new Map(),
      unreported: new Set(),
      connected: () => void this.#watch(store),
      session: (connection) =>
        this.#retried((signal) => store.session({ ...this.#atIndex, connection }, signal)),
      retained: (request) =>
        this.#retried((signal) => store.retained({ ...this.#atIndex, ...request }, signal)),
    }
  }

  protected get isHolding(): boolean {
    return this.#shared.byId.size > 0
  }

  protected connectionOf(transport: Transport): Connection {
    // A holder without connections has no ticks, so the averages must first decay over the idle time.
    this.#sampleLoads()
    this.counters.accepted++
    return new Connection(transport, this.#shared)
  }

  protected tick(): boolean {
    const { unreported, cache, feeds, stream } = this.#shared
    feeds.forgetUnwatched(stream.index)
    cache.trim()
    this.#sampleLoads()
    let reports = 0
    for (const report of unreported) {
      if (reports++ === REPORTS_PER_TICK_MAX) break
      report()
    }
    return !cache.isEmpty
  }

  protected reset(): void {
    this.#shared.byId.clear()
    this.#shared.cache.clear()
    this.#shared.feeds.forgetUnwatched(Number.POSITIVE_INFINITY)
    this.#watchedIndex = 0
  }

  #sampleLoads(): void {
    const now = this.#shared.clock.mono()
    for (const load of this.#shared.loads) load.sample(now)
  }

  /** A read reflects every result and every change that this member has seen. */
  get #atIndex(): AtIndex {
    return { index: Math.max(this.#shared.stream.index, this.#watchedIndex) }
  }

  /** Follows the store's changes for as long as this member has connections in the log. */
  async #watch(store: MqttStore): Promise<void> {
    const { aborter } = this
    if (this.#watching === aborter) return
    this.#watching = aborter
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
    for (const { feed, end } of feeds) this.#shared.feeds.grew(feed, end, index)
    for (const { connection, eviction } of evicted) byId.get(connection)?.evict(eviction)
    if (!isComplete) for (const connection of byId.values()) connection.refresh()
  }

  /** Repeats a read until it succeeds. Rejects only when the incarnation is lost. */
  async #retried<Value>(read: (signal: Aborter) => Promise<Value>): Promise<Value> {
    const { aborter } = this
    for (;;) {
      try {
        return await read(aborter)
      } catch (error) {
        if (aborter.aborted) throw error
        this.readFailed(error)
        await this.#shared.clock.sleep(RETRY_MS, aborter)
      }
    }
  }
}
