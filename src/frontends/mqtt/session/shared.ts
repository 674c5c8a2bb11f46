/** What the connections of one member share. `holder.ts` builds it. */
import type { Clock } from '../../../base/ports.ts'
import type { Eviction, Result, RetainedRange, StoredSession } from '../../../broker/api/mqtt.ts'
import type { HolderParts } from '../../../core/holder/holder.ts'
import type { Fault } from '../codec/packets.ts'
import type { MqttRequest } from './batches.ts'
import type { FeedEnds } from './feed-ends.ts'
import type { Load } from './load.ts'
import type { MessageCache } from './message-cache.ts'
import type { Authenticate } from './ports.ts'
import type { Task } from '../../../core/holder/work-queue.ts'

export interface Shared extends HolderParts<MqttRequest, Result, Fault> {
  readonly feeds: FeedEnds
  readonly cache: MessageCache
  /** The connections that exist in the log, by id. Each stays until its `close` has a result. */
  readonly byId: Map<number, EstablishedConnection>
  /** The progress reports that are due at the next tick, one task per connection. A task removes itself when it runs. */
  readonly unreported: Set<Task>
  /** A connection was added to `byId`. */
  readonly connected: () => void
  /** `session` and `retained` retry their reads, and reject only after the holder has lost its lease. */
  readonly session: (connection: number) => Promise<StoredSession | undefined>
  readonly retained: (request: RetainedRange) => Promise<readonly number[]>
  readonly authenticate: Authenticate
  readonly random: () => number
  readonly counters: Counters
  readonly loads: readonly Load[]
  readonly clock: Clock
  readonly startedMono: number
  /** The replicated totals, which only a member of the home group knows. */
  readonly totals?: () => Readonly<Record<'sessions' | 'subscriptions' | 'retained', number>> | undefined
}

/** Why a connection ends: the server's fault, or the client's DISCONNECT, or its close without one. */
export type Cause = Fault | 'disconnect' | 'lost'

export interface EstablishedConnection {
  evict(eviction: Eviction): void
  /** Reads the stored session again, because the holder has missed changes. */
  refresh(): void
}

/** Totals since the member started. */
export interface Counters {
  published: number
  /** Publishes that were not stored. */
  refused: number
  delivered: number
  /** Messages that exceeded a client's Maximum Packet Size. */
  skipped: number
  /** The bytes of MQTT packets, without TLS and WebSocket framing. */
  receivedBytes: number
  sentBytes: number
  /** Accepted transports, and their CONNECT packets. */
  accepted: number
  connects: number
  /** Closed connections by the name of their reason code, or by `disconnect` or `lost` if the client ended them. */
  readonly ended: Map<string, number>
}
