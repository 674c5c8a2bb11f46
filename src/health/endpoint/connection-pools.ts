/**
 * Bounds the connections of the HTTP listener. Scrapers and browsers are in separate pools, so neither can displace the
 * other. A full pool closes one of its own connections instead of refusing the new one, so idle connections lock nobody out.
 */
import type { Socket } from 'node:net'

/** `unclassified` holds a connection until its first request shows who it is. */
export const CONNECTIONS_MAX = { unclassified: 16, monitoring: 16, console: 48 } as const

/** Node parses pipelined requests without waiting for the responses, and each response takes memory. */
export const PIPELINED_REQUESTS_MAX = 8

type Pool = keyof typeof CONNECTIONS_MAX

export class ConnectionPools {
  /** Each pool is in the order of last use. */
  readonly #pools: Record<Pool, Set<Socket>> = {
    unclassified: new Set(),
    monitoring: new Set(),
    console: new Set(),
  }
  readonly #requests = new WeakMap<Socket, number>()
  readonly #onEvicted: () => void

  constructor(onEvicted: () => void) {
    this.#onEvicted = onEvicted
  }

  accept(socket: Socket): void {
    this.#move(socket, 'unclassified')
    socket.once('close', () => this.#remove(socket))
  }

  /** Whether the connection may begin another request. */
  hasRoom(socket: Socket): boolean {
    return !socket.destroyed && (this.#requests.get(socket) ?? 0) < PIPELINED_REQUESTS_MAX
  }

  /** Moves the connection to `pool` and marks it as busy. Call the result when the request has ended. */
  beginRequest(socket: Socket, pool: Pool): () => void {
    const count = (change: number): void => {
      this.#requests.set(socket, (this.#requests.get(socket) ?? 0) + change)
    }
    this.#move(socket, pool)
    count(1)
    return () => count(-1)
  }

  closeAll(): void {
    for (const pool of Object.values(this.#pools)) for (const socket of pool) socket.destroy()
  }

  #move(socket: Socket, name: Pool): void {
    this.#remove(socket)
    const pool = this.#pools[name]
    if (pool.size >= CONNECTIONS_MAX[name]) this.#evict([...pool])
    pool.add(socket)
  }

  #evict(sockets: readonly Socket[]): void {
    const victim = sockets.find((socket) => (this.#requests.get(socket) ?? 0) === 0) ?? sockets[0]
    if (victim === undefined) return
    this.#remove(victim)
    victim.destroy()
    this.#onEvicted()
  }

  #remove(socket: Socket): void {
    for (const pool of Object.values(this.#pools)) pool.delete(socket)
  }
}
