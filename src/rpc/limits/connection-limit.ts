/**
 * Limits client connections so that storage and peers never run out of file descriptors. The
 * process's own descriptors are measured, since their number grows with its data. A reserve covers those that it can
 * open between two measurements, and clients get the rest. A protocol with a limit of its own takes a share of that rest.
 */
import { Holdings, overShare } from '../../base/access/fair-share.ts'
import { PHRASES } from '../../base/health/event-phrases.ts'
import { MEMBERS_MAX } from '../../base/limits.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import { aligned, repeat, type Repeater } from '../../base/tasks/repeat.ts'
import type { Descriptors } from './file-descriptors.ts'
import { RefusalLog } from './refusal-log.ts'

const CONNECTIONS_MAX = 10_000
/** Connections beyond the limit that are kept briefly, for `status`. */
export const OVERFLOW_CONNECTIONS_MAX = 32
export const MEASURE_EVERY_MS = 5_000
/** The shares leave this part of the descriptors to the main limit, so that devices cannot lock out other clients. */
const MAIN_PART_MIN = 1 / 4

/** Four channels in each direction for every other member, and 64 sockets that have not identified themselves. */
const PEER_RESERVE = 8 * (MEMBERS_MAX - 1) + 64
/** The connection pools of the HTTP listener: scrapers, probes and the console. */
export const HTTP_RESERVE = 80
/** New segments, compactions, short-lived files and name server connections. */
const STORAGE_RESERVE = 64
/** LevelDB maps its first 1,000 tables into memory and keeps a descriptor for further ones, up to a fifth of the limit. */
const TABLE_RESERVE_MAX = 1_024

/** The descriptors kept free in addition to those in use. At most half of a small limit. */
export function reserveOf(limit: number): number {
  const fixed = PEER_RESERVE + HTTP_RESERVE + STORAGE_RESERVE + OVERFLOW_CONNECTIONS_MAX
  return Math.floor(Math.min(fixed + Math.min(limit / 5, TABLE_RESERVE_MAX), limit / 2))
}

/** The part of a socket that the limit uses. */
export interface LimitedSocket {
  readonly remoteAddress?: string | undefined
  destroy(): unknown
  once(event: 'close', listener: () => void): unknown
}

export interface ConnectionLimitOptions {
  readonly descriptors: Descriptors
  readonly clock: Clock
  readonly logger: Logger
  /** A cap that applies regardless of the available descriptors. */
  readonly connectionsMax?: number | undefined
  /** Whether connections beyond the limit are kept briefly. */
  readonly hasOverflow: boolean
}

/** The connections of one listener. */
export class ConnectionLimit {
  /** Connections that exceeded the limit, or were closed because it shrank. */
  readonly refused: RefusalLog
  /** The limits that take their descriptors from this one, by the name of their protocol. */
  readonly shares = new Map<string, ConnectionLimit>()
  /** Called for each new connection of this limit and its shares. */
  onArrival: () => void = () => undefined
  readonly #options: ConnectionLimitOptions
  /** The limit that measures the descriptors. */
  #main: ConnectionLimit = this
  /** Both in the order of arrival. */
  readonly #admitted = new Set<LimitedSocket>()
  readonly #overflow = new Set<LimitedSocket>()
  /** By host, how many of its next connections beyond the limit are closed immediately. */
  readonly #redirected = new Map<string | undefined, number>()
  readonly #holdings = new Holdings()
  #ownDescriptors = 0
  readonly #measurements: Repeater

  constructor(options: ConnectionLimitOptions) {
    this.#options = options
    this.refused = new RefusalLog(options.clock, options.logger, PHRASES.connectionsRefused)
    this.#measurements = repeat(options.clock, aligned(options.clock, MEASURE_EVERY_MS), () =>
      this.#measure(),
    )
  }

  get count(): number {
    return this.#admitted.size
  }

  get max(): number {
    return Math.min(this.#options.connectionsMax ?? CONNECTIONS_MAX, this.#descriptorsLeft)
  }

  get descriptorLimit(): number {
    return this.#options.descriptors.limit
  }

  /** Descriptors in use for anything but client connections, at the last measurement. */
  get ownDescriptors(): number {
    return this.#main.#ownDescriptors
  }

  /** Whether a higher descriptor limit would admit more clients. */
  get isBoundByDescriptors(): boolean {
    return this.max === this.#descriptorsLeft
  }

  /** A separate limit for one protocol. It needs no `start`. */
  share(protocol: string, connectionsMax: number): ConnectionLimit {
    const logger = this.#options.logger.child({ listener: protocol })
    const share = new ConnectionLimit({ ...this.#options, logger, connectionsMax })
    share.#main = this
    this.shares.set(protocol, share)
    return share
  }

  /** Measures now, and again at intervals until `stop`. */
  start(): Promise<void> {
    this.#measurements.startNow()
    return this.#measurements.settled()
  }

  stop(): void {
    this.#measurements.stop()
  }

  /** Classifies a new connection. The caller closes a refused one immediately, and an overflow connection soon. */
  admit(socket: LimitedSocket): 'admitted' | 'overflow' | 'refused' {
    this.#main.onArrival()
    if (this.#admitted.size < this.max) {
      keep(this.#admitted, socket)
      return 'admitted'
    }
    this.#countRefusal()
    if (!this.#options.hasOverflow || this.#takeRedirect(socket.remoteAddress)) return 'refused'
    const [oldest] = this.#overflow
    if (oldest !== undefined && this.#overflow.size >= OVERFLOW_CONNECTIONS_MAX) drop(this.#overflow, oldest)
    keep(this.#overflow, socket)
    return 'overflow'
  }

  /** Charges an admitted, open connection to the user who has signed in on it. Returns the refusal beyond that user's share. */
  assign(socket: LimitedSocket, user: string): string | undefined {
    const owner = { user, clientId: '' }
    const over = overShare({ capacity: this.max, total: this.count - 1 }, owner, this.#holdings)
    if (over !== undefined) {
      this.refused.add({ connectionsMax: this.max, user, largestHolder: this.#holdings.largest.user })
      return `user "${user}" has used its share of this member's ${this.max} connections`
    }
    this.#holdings.add(owner, 1)
    socket.once('close', () => this.#holdings.add(owner, -1))
    return undefined
  }

  /** Frees the slot of a destroyed socket without waiting for its `close` event. */
  release(socket: LimitedSocket): void {
    this.#admitted.delete(socket)
  }

  /**
   * A connection in the overflow turned out to be an ordinary client. gRPC tries its next address only when connecting
   * fails, so the reconnect of that host must fail.
   */
  redirect(host: string | undefined): void {
    this.#redirected.set(host, (this.#redirected.get(host) ?? 0) + 1)
  }

  #takeRedirect(host: string | undefined): boolean {
    const count = this.#redirected.get(host) ?? 0
    if (count > 0) this.#redirected.set(host, count - 1)
    return count > 0
  }

  /** The descriptors for the admitted connections of the main limit and all its shares. */
  get #pool(): number {
    const { descriptorLimit: limit, ownDescriptors } = this
    const overflow = OVERFLOW_CONNECTIONS_MAX * this.#main.shares.size
    return Math.max(0, limit - reserveOf(limit) - ownDescriptors - overflow)
  }

  get #descriptorsLeft(): number {
    const main = this.#main
    const { connectionsMax = CONNECTIONS_MAX } = main.#options
    const pool = this.#pool
    const kept = Math.min(connectionsMax, Math.ceil(pool * MAIN_PART_MIN))
    let taken = main === this ? 0 : Math.max(main.count, kept)
    for (const share of main.shares.values()) if (share !== this) taken += share.count
    return Math.max(0, pool - taken)
  }

  async #measure(): Promise<void> {
    this.#redirected.clear()
    const limits = [...this.shares.values(), this]
    const sockets = (): number => limits.reduce((sum, one) => sum + one.count + one.#overflow.size, 0)
    const before = sockets()
    const open = await this.#options.descriptors.countOpen()
    if (open === undefined) return
    this.#ownDescriptors = Math.max(0, open - Math.max(before, sockets()))
    // Peers and short-lived files may use the reserve. Clients are closed only when over half of it is used.
    if (this.descriptorLimit - open >= reserveOf(this.descriptorLimit) / 2) return
    for (const limit of limits) limit.#shed()
  }

  #shed(): void {
    const excess = this.#admitted.size - this.#descriptorsLeft
    if (excess <= 0) return
    for (const newest of [...this.#admitted].slice(-excess)) {
      drop(this.#admitted, newest)
      this.#countRefusal()
    }
  }

  #countRefusal(): void {
    const { max: connectionsMax, descriptorLimit, ownDescriptors } = this
    this.refused.add({ connectionsMax, descriptorLimit, ownDescriptors })
  }
}

function keep(sockets: Set<LimitedSocket>, socket: LimitedSocket): void {
  sockets.add(socket)
  socket.once('close', () => sockets.delete(socket))
}

function drop(sockets: Set<LimitedSocket>, socket: LimitedSocket): void {
  sockets.delete(socket)
  socket.destroy()
}
