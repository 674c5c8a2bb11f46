/** Serves snapshots to peers. One is held at a time, shared by all receivers and released when idle. */
import type { LogIndex, NodeId } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Clock } from '../../base/ports.ts'
import { repeat, type Repeater } from '../../base/tasks/repeat.ts'
import type { FrozenSnapshot } from './frozen-snapshot.ts'
import { readPage } from './row-pages.ts'
import type { RowsRequest } from './snapshot-calls.ts'
import type { SnapshotHead } from './snapshot-head.ts'

/** A snapshot is released after this long without a request. */
const IDLE_MS = 60_000

export interface SnapshotSourceOptions {
  readonly freeze: () => Promise<FrozenSnapshot>
  readonly clock: Clock
}

export class SnapshotSource {
  readonly #options: SnapshotSourceOptions
  #held: FrozenSnapshot | null = null
  #freezing: Promise<FrozenSnapshot> | null = null
  /** The time of each receiver's latest request. */
  readonly #askedAt = new Map<NodeId, number>()
  readonly #idleChecks: Repeater
  #closed = false

  constructor(options: SnapshotSourceOptions) {
    this.#options = options
    this.#idleChecks = repeat(options.clock, IDLE_MS / 4, () => {
      if (!this.#isIdle) return
      this.#idleChecks.stop()
      void this.#releaseHeld()
    })
  }

  /** The head of a snapshot at `needed` or later. */
  async atLeast(needed: LogIndex, peer: NodeId): Promise<SnapshotHead> {
    this.#asked(peer)
    if (this.#held !== null && this.#held.head.index < needed) await this.#releaseHeld()
    if (this.#held !== null) return this.#held.head
    this.#freezing ??= this.#freeze().finally(() => {
      this.#freezing = null
    })
    return (await this.#freezing).head
  }

  /** A page of rows. Rejects with CANCELLED if the snapshot has been released. */
  async rows({ index, after, bytesMax }: RowsRequest, peer: NodeId): Promise<Uint8Array> {
    const held = this.#held
    if (held === null || held.head.index !== index) {
      throw new BrokerError('CANCELLED', `The snapshot at entry ${index} is no longer available.`)
    }
    this.#asked(peer)
    return readPage(held.rows, after, bytesMax)
  }

  /** The peer does not read the snapshot. A held snapshot keeps this member from deleting segments. */
  async release(peer: NodeId): Promise<void> {
    this.#askedAt.delete(peer)
    if (this.#isIdle) await this.#releaseHeld()
  }

  get receivers(): readonly NodeId[] {
    return [...this.#askedAt.keys()]
  }

  get #isIdle(): boolean {
    return this.#options.clock.mono() - Math.max(...this.#askedAt.values()) >= IDLE_MS
  }

  async close(): Promise<void> {
    this.#closed = true
    this.#idleChecks.stop()
    await this.#freezing?.catch(() => undefined)
    await this.#releaseHeld()
  }

  async #freeze(): Promise<FrozenSnapshot> {
    const snapshot = await this.#options.freeze()
    if (this.#closed) {
      await snapshot.release()
      throw new BrokerError('CLOSED', 'the member is stopping')
    }
    this.#held = snapshot
    return snapshot
  }

  async #releaseHeld(): Promise<void> {
    const held = this.#held
    this.#held = null
    await held?.release()
  }

  #asked(peer: NodeId): void {
    const { clock } = this.#options
    this.#askedAt.set(peer, clock.mono())
    if (!this.#closed) this.#idleChecks.start()
  }
}
