/** Keeps a fixed number of connections open. A connection that ends is replaced by one to the next member. */
import { broken } from '../base/assert.ts'
import type { Target } from './frames.ts'
import type { RawConnection } from './raw-connection.ts'

const RECONNECT_MS = 50

export class ConnectionPool<Connection extends RawConnection> {
  /** By slot. A closed connection keeps its slot until it is replaced. */
  readonly connections: Connection[]
  readonly #targets: readonly Target[]
  readonly #open: (target: Target, slot: number) => Connection
  #isClosed = false

  constructor(targets: readonly Target[], count: number, open: (target: Target, slot: number) => Connection) {
    this.#targets = targets
    this.#open = open
    this.connections = Array.from({ length: count }, (_, slot) => open(this.#targetAt(slot), slot))
  }

  /** Replaces a connection that has closed, after a pause. */
  replace(connection: Connection): void {
    const slot = this.connections.indexOf(connection)
    const target = this.#targetAt(this.#targets.indexOf(connection.target) + 1)
    setTimeout(() => {
      if (!this.#isClosed) this.connections[slot] = this.#open(target, slot)
    }, RECONNECT_MS)
  }

  close(): void {
    this.#isClosed = true
    for (const connection of this.connections) connection.close()
  }

  #targetAt(index: number): Target {
    return this.#targets[index % this.#targets.length] ?? broken('a load has at least one target')
  }
}

/** The part of `total` that belongs to one of `slots` slots. The parts differ by 1 at most. */
export function shareOf(total: number, slots: number, slot: number): number {
  return Math.floor(total / slots) + (slot < total % slots ? 1 : 0)
}
