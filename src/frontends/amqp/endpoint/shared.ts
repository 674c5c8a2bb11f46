/** What the connections of one member share. `holder.ts` builds it. */
import type { Clock } from '../../../base/ports.ts'
import type { Outgoing, Receipt, Request, Result, ScanPage, ScanRequest } from '../../../broker/api/amqp.ts'
import type { HolderParts } from '../../../core/holder/holder.ts'
import type { Task } from '../../../core/holder/work-queue.ts'
import type { Authenticate, Fault } from './ports.ts'
import type { ReadQueue } from './read-queue.ts'
import type { Watch } from './watch.ts'

export interface Shared extends HolderParts<Request, Result, Fault> {
  readonly member: string
  readonly watch: Watch
  readonly reads: ReadQueue
  /** Tasks that lacked memory or met a transient failure. Each runs once, at the next tick. */
  readonly retries: Set<Task>
  /** The monotonic time until which a source delivers nothing on this member (`Feed.pause`). */
  readonly pauses: Map<string, number>
  /** `read` and `scan` get messages from the store, and resolve to `undefined` after a failure. */
  readonly read: (receipts: readonly Receipt[]) => Promise<readonly (Outgoing | undefined)[] | undefined>
  readonly scan: (request: Omit<ScanRequest, 'index'>) => Promise<ScanPage | undefined>
  readonly authenticate: Authenticate
  readonly messageBytesMax: () => number
  /** The silence after which the server closes a connection. */
  readonly idleTimeoutMs: number
  readonly counters: Counters
  readonly clock: Clock
}

/** Why a connection ends: the server's fault, the client's `close`, or the end of its stream without one. */
export type Cause = Fault | 'close' | 'lost'

/** Totals since the member started. */
export interface Counters {
  /** Messages that were stored. */
  published: number
  /** Messages that were rejected. */
  refused: number
  delivered: number
  /** Messages that retention deleted before a link read them. */
  skipped: number
  /** The transactions that were committed, and that were rolled back. */
  committed: number
  rolledBack: number
  /** Closed connections by their error condition, or by `close` or `lost` if the client ended them. */
  readonly ended: Map<string, number>
}
