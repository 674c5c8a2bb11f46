/** Follows the store's changes while the member has connections, and passes them to the connections and links concerned. */
import type { Clock } from '../../../base/ports.ts'
import type { Aborter } from '../../../base/signal.ts'
import type { AmqpStore, Changes } from '../../../broker/api/amqp.ts'

const RETRY_MS = 100

/** A connection or a link that exists in the log. */
export interface Watched {
  /** The source of the link may have new messages. */
  ready?(): void
  /** The log has ended the connection or link. */
  ended(): void
}

export interface WatchOptions {
  readonly store: Pick<AmqpStore, 'changes'>
  readonly member: string
  readonly clock: Clock
  /** Returns the aborter of the holder's current incarnation. */
  readonly aborter: () => Aborter
  readonly failed: (error: unknown) => void
}

export class Watch {
  /** The log index up to which changes have been passed on. */
  index = 0
  readonly #options: WatchOptions
  readonly #byId = new Map<number, { readonly watched: Watched; readonly index: number }>()
  #isFollowing = false
  /**
   * The next request for changes starts at or before this log index. A change of a new connection or link can arrive
   * before `add` has registered its id, and must then be fetched again.
   */
  #rewindIndex = Number.POSITIVE_INFINITY

  constructor(options: WatchOptions) {
    this.#options = options
  }

  get isEmpty(): boolean {
    return this.#byId.size === 0
  }

  /** Starts to watch a connection or link. `index` is the log entry that created it. */
  add(id: number, watched: Watched, index: number): void {
    this.#byId.set(id, { watched, index })
    this.#rewindIndex = Math.min(this.#rewindIndex, index)
    if (this.#isFollowing) return
    this.#isFollowing = true
    this.index = this.#rewindIndex = index
    void this.#follow(this.#options.aborter())
  }

  delete(id: number): void {
    this.#byId.delete(id)
  }

  /** Forgets all connections and links, after the holder has lost its lease. */
  reset(): void {
    this.#byId.clear()
    this.#isFollowing = false
    this.index = 0
  }

  async #follow(aborter: Aborter): Promise<void> {
    const { store, member, clock, failed } = this.#options
    while (!aborter.aborted && !this.isEmpty) {
      const index = Math.min(this.index, this.#rewindIndex)
      this.#rewindIndex = Number.POSITIVE_INFINITY
      try {
        const changes = await store.changes({ index, member }, aborter)
        if (!aborter.aborted) this.#note(changes)
      } catch (error) {
        if (aborter.aborted) return
        this.#rewindIndex = Math.min(this.#rewindIndex, index)
        failed(error)
        await clock.sleep(RETRY_MS, aborter).catch(() => undefined)
      }
    }
    if (!aborter.aborted) this.#isFollowing = false
  }

  #note({ index, ready, ended, existing }: Changes): void {
    this.index = Math.max(this.index, index)
    for (const id of ended) this.#byId.get(id)?.watched.ended()
    for (const id of ready) this.#byId.get(id)?.watched.ready?.()
    if (existing === undefined) return
    const ids = new Set(existing)
    for (const [id, entry] of this.#byId) {
      if (ids.has(id) || entry.index > index) entry.watched.ready?.()
      else entry.watched.ended()
    }
  }
}
