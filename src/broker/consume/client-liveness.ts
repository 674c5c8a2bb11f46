/**
 * The leader's view of which clients are alive. Any call of a client to any member counts. A new leader has no history,
 * so it treats every client as alive for a grace period.
 */
import { createHash } from 'node:crypto'
import { LEADER_GRACE_MS } from '../../base/limits.ts'

/** A client that is silent for this long counts as dead: its claims are no longer renewed. */
const CLIENT_ALIVE_MS = 60_000
/** Dead clients are evicted when the table reaches this size. */
const CLIENTS_MAX = 100_000

/** The hash of a client id, as bytes and as a map key. */
interface Names {
  readonly hash: Uint8Array
  readonly key: string
}

/** A cache by client id, because hashing an id costs more than planning a whole receive. */
const knownNames = new Map<string, Names>()

export class ClientLiveness {
  readonly #lastSeen = new Map<string, number>()
  #graceUntil = 0

  /** Starts a leadership term at the given monotonic time. */
  start(mono: number): void {
    this.#lastSeen.clear()
    this.#graceUntil = mono + LEADER_GRACE_MS
  }

  seen(clientId: string, mono: number): void {
    this.#lastSeen.set(namesOf(clientId).key, mono)
    if (this.#lastSeen.size > CLIENTS_MAX) this.#sweep(mono)
  }

  /** The client announced its termination, so it is dead even in the grace period. */
  ended(clientId: string): void {
    this.#lastSeen.set(namesOf(clientId).key, Number.NEGATIVE_INFINITY)
  }

  isAlive(client: Uint8Array, mono: number): boolean {
    const last = this.#lastSeen.get(keyText(client))
    if (last === undefined) return mono < this.#graceUntil
    return mono - last < CLIENT_ALIVE_MS
  }

  #sweep(mono: number): void {
    for (const [key, last] of this.#lastSeen) {
      if (mono - last > CLIENT_ALIVE_MS) this.#lastSeen.delete(key)
    }
  }
}

/** The 8 bytes that identify a client in the log. Must not be changed. */
export function clientHash(clientId: string): Uint8Array {
  return namesOf(clientId).hash
}

function namesOf(clientId: string): Names {
  const known = knownNames.get(clientId)
  if (known !== undefined) return known
  if (knownNames.size >= CLIENTS_MAX) knownNames.clear()
  const hash = createHash('sha256').update(clientId).digest().subarray(0, 8)
  const names = { hash, key: keyText(hash) }
  knownNames.set(clientId, names)
  return names
}

export function keyText(hash: Uint8Array): string {
  return Buffer.from(hash.buffer, hash.byteOffset, hash.byteLength).toString('latin1')
}
