/**
 * The budgets of connections that have made no authenticated call. They apply from the accept, so they cover the TLS
 * handshake, and are lifted permanently by the connection's first authenticated call.
 */
import type { Clock, Logger } from '../../base/ports.ts'
import { repeat, type Repeater } from '../../base/tasks/repeat.ts'
import { RefusalLog } from './refusal-log.ts'

export const UNAUTHENTICATED_CONNECTIONS_MAX = 1_024
/** The time to authenticate. An open call (one that needs no credentials) renews the budgets for another period. */
export const PERIOD_MS = 10_000
export const BYTES_PER_PERIOD_MAX = 256 * 1024
export const CALLS_PER_PERIOD_MAX = 1_000
/** The limits on concurrent open calls, such as health checks, and on the request size of each. */
export const OPEN_CALLS_MAX = 8
export const OPEN_REQUEST_BYTES_MAX = 1_024
/**
 * After GOAWAY the client has this time to read its refusals, and the bytes that it had in flight are discarded.
 * Closing immediately would turn "wrong secret" into "connection reset" for a large request.
 */
export const GRACE_MS = 1_000
export const GRACE_BYTES_MAX = 16 * 1024 * 1024
/** During the TLS handshake and with grpc-js, received bytes are checked only this often, instead of at every read. */
const SWEEP_MS = 250

/** The part of a connection that the budgets use. */
export interface BudgetedConnection {
  readonly host: string | undefined
  readonly bytesRead: number
  /** Sends GOAWAY, or closes a connection that does not speak HTTP/2 yet. */
  drain(): void
  destroy(): void
}

/** The unauthenticated connections of one listener. */
export class UnauthenticatedConnections {
  /** Connections that were closed because of a budget. */
  readonly closed: RefusalLog
  readonly #clock: Clock
  /** By host, in the order of arrival. Rule: no set is empty. */
  readonly #byHost = new Map<string | undefined, Set<ConnectionBudget>>()
  #count = 0
  readonly #sweeps: Repeater

  constructor(clock: Clock, logger: Logger) {
    this.#clock = clock
    this.closed = new RefusalLog(clock, logger, 'unauthenticated connection closed')
    this.#sweeps = repeat(clock, SWEEP_MS, () => {
      for (const budgets of this.#byHost.values()) for (const budget of budgets) budget.check()
    })
  }

  get count(): number {
    return this.#count
  }

  /** Starts the budgets of a connection. The caller calls `delete` when it authenticates or closes. */
  add(connection: BudgetedConnection): ConnectionBudget {
    if (this.#count >= UNAUTHENTICATED_CONNECTIONS_MAX) this.evictOne()
    const budget = new ConnectionBudget(connection, this.#clock, this)
    this.#byHost.set(connection.host, (this.#byHost.get(connection.host) ?? new Set()).add(budget))
    this.#count += 1
    this.#sweeps.start()
    return budget
  }

  delete(budget: ConnectionBudget): void {
    const { host } = budget.connection
    const budgets = this.#byHost.get(host)
    if (budgets?.delete(budget) !== true) return
    if (budgets.size === 0) this.#byHost.delete(host)
    this.#count -= 1
    if (this.#count === 0) this.#sweeps.stop()
  }

  /** Closes the oldest connection of the host that has the most, so that a flood displaces only itself. */
  evictOne(): void {
    let largest: ReadonlySet<ConnectionBudget> = new Set()
    for (const budgets of this.#byHost.values()) if (budgets.size > largest.size) largest = budgets
    const [oldest] = largest
    oldest?.close('connections')
  }
}

type Exceeded = 'connections' | 'time' | 'bytes' | 'calls'

/** One connection's usage in the current period. */
export class ConnectionBudget {
  readonly connection: BudgetedConnection
  readonly #clock: Clock
  readonly #owner: UnauthenticatedConnections
  #periodStartMono: number
  #periodStartBytes: number
  #bytesMax = BYTES_PER_PERIOD_MAX
  #calls = 0
  #openCalls = 0
  #sawOpenCall = false
  #wasRenewed = false
  #draining: { readonly exceeded: Exceeded; readonly untilMono: number } | undefined

  constructor(connection: BudgetedConnection, clock: Clock, owner: UnauthenticatedConnections) {
    this.connection = connection
    this.#clock = clock
    this.#owner = owner
    this.#periodStartMono = clock.mono()
    this.#periodStartBytes = connection.bytesRead
  }

  /** Counts a call, served or refused. If it exceeds the limit, closes the connection and returns false. */
  countCall(): boolean {
    this.#calls += 1
    if (this.#calls === CALLS_PER_PERIOD_MAX + 1) this.close('calls')
    return this.#calls <= CALLS_PER_PERIOD_MAX
  }

  /** Takes a slot for a call that needs no credentials. False when all are taken. */
  beginOpenCall(): boolean {
    if (this.#openCalls >= OPEN_CALLS_MAX) return false
    this.#openCalls += 1
    this.#sawOpenCall = true
    return true
  }

  endOpenCall(): void {
    this.#openCalls -= 1
  }

  /** Grants the grace bytes without draining. Only the first period gets them, so health checks cannot renew them. */
  advanceGraceBytes(): void {
    if (!this.#wasRenewed) this.#bytesMax = BYTES_PER_PERIOD_MAX + GRACE_BYTES_MAX
  }

  /** Drains or closes the connection if it has exceeded its bytes or its time. */
  check(): void {
    const now = this.#clock.mono()
    const bytes = this.connection.bytesRead - this.#periodStartBytes
    if (this.#draining !== undefined) {
      const isGraceExhausted =
        now >= this.#draining.untilMono || bytes > BYTES_PER_PERIOD_MAX + GRACE_BYTES_MAX
      if (isGraceExhausted) this.close(this.#draining.exceeded)
    } else if (bytes > this.#bytesMax) {
      this.#drain('bytes', now)
    } else if (now - this.#periodStartMono >= PERIOD_MS) {
      if (this.#sawOpenCall) this.#renew(now)
      else this.#drain('time', now)
    }
  }

  close(exceeded: Exceeded): void {
    if (this.#draining === undefined) this.#report(exceeded)
    this.#owner.delete(this)
    this.connection.destroy()
  }

  #drain(exceeded: Exceeded, now: number): void {
    this.#draining = { exceeded, untilMono: now + GRACE_MS }
    this.#report(exceeded)
    this.connection.drain()
  }

  #renew(now: number): void {
    this.#periodStartMono = now
    this.#periodStartBytes = this.connection.bytesRead
    this.#calls = 0
    this.#bytesMax = BYTES_PER_PERIOD_MAX
    this.#wasRenewed = true
    this.#sawOpenCall = this.#openCalls > 0
  }

  #report(exceeded: Exceeded): void {
    // A probe that keeps its connection between checks is no cause for a warning.
    if (exceeded === 'time' && this.#wasRenewed) return
    this.#owner.closed.add({ host: this.connection.host, exceeded })
  }
}
