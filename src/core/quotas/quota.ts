/** One quota as one member enforces it: a rate, a number of connections, or the size of a topic. */
import { assert } from '../../base/assert.ts'
import type { QuotaKey, SettingScope } from '../../base/attributes/settings.ts'
import { BrokerError } from '../../base/errors.ts'
import { divideConnections, divideRate } from './allowances.ts'

/** Each member's token bucket holds this much time of the group's whole rate, whatever the member's allowance is. */
const BURST_MS = 1_000
/** A rate is averaged over at least this long. */
const WINDOW_MS_MIN = 500

/** A client's connection. It is the same object for all its requests. */
export interface ClientConnection {
  /** Calls `listener` once when the connection closes, or at once if it is closed. */
  onClose(listener: () => void): void
}

/** A request that writes messages or ledger entries. */
export interface Write {
  /** Absent unless the caller is authenticated. */
  readonly user: string | undefined
  /** The stored name, with its namespace. Absent for a ledger append. */
  readonly topic: string | undefined
  readonly messages: number
  readonly bytes: number
  /** Absent for a request that is made in the process, as by the console. */
  readonly connection: ClientConnection | undefined
}

export interface QuotaDefinition {
  readonly scope: SettingScope
  readonly name: string
  readonly key: QuotaKey
  readonly limit: number
}

/** What one member uses of a quota, and what it would use if it could. */
export interface Use {
  readonly used: number
  readonly demand: number
}

const UNITS: Readonly<Record<QuotaKey, string>> = {
  'quota.messagesPerSecond': 'messages per second',
  'quota.bytesPerSecond': 'bytes per second',
  'quota.connections': 'sending connections',
  'quota.storedBytes': 'stored bytes',
}

/** Identifies a quota between members. Neither a scope nor a key contains a space. */
export function quotaId({ scope, key, name }: Omit<QuotaDefinition, 'limit'>): string {
  return `${scope} ${key} ${name}`
}

export abstract class Quota {
  readonly id: string
  definition: QuotaDefinition
  /** The requests that this member has refused. */
  refusals = 0
  refusedMono = Number.NEGATIVE_INFINITY
  /** One error object for all refusals, so that a flood creates no stack traces. */
  #refusal: BrokerError | undefined

  constructor(definition: QuotaDefinition) {
    this.id = quotaId(definition)
    this.definition = definition
  }

  /** Whether the write fits. It consumes nothing. */
  abstract admits(write: Write, nowMono: number): boolean
  /** Rule: `admits` has just returned true. */
  abstract charge(write: Write): void
  abstract use(nowMono: number): Use
  /** The allowance of each member, given their demands; empty if the members need none. */
  abstract divide(demands: readonly number[]): readonly number[]
  /** Sets this member's allowance. Without one, none of the `members` is known to use the quota. */
  abstract assign(allowance: number | undefined, members: number, nowMono: number): void

  /** The use of the broker group, given the sum of what its members report. */
  groupUse(reported: number): number {
    return reported
  }

  setLimit(limit: number): void {
    this.definition = { ...this.definition, limit }
    this.#refusal = undefined
  }

  /** Counts a refusal. BUSY is what every protocol, and every released client, takes as "retry later". */
  refuse(nowMono: number): BrokerError {
    const { scope, name, key, limit } = this.definition
    this.refusals++
    this.refusedMono = nowMono
    return (this.#refusal ??= new BrokerError(
      'BUSY',
      `quota exceeded: ${scope} "${name}" is limited to ${limit} ${UNITS[key]}, try again later`,
    ))
  }
}

/**
 * A token bucket that refills at the member's allowance. A write passes while any token is left and may overdraw the
 * bucket, so one that is larger than the burst passes too, and small writes cannot starve it.
 */
export class RateQuota extends Quota {
  readonly #unit: 'messages' | 'bytes'
  #perSecond = 0
  #tokens: number
  #refilledMono: number
  #windowMono: number
  #windowAmount = 0
  #lastUse: Use = { used: 0, demand: 0 }

  constructor(definition: QuotaDefinition, unit: 'messages' | 'bytes', nowMono: number) {
    super(definition)
    this.#unit = unit
    this.#tokens = this.#burst
    this.#refilledMono = nowMono
    this.#windowMono = nowMono
  }

  admits(_write: Write, nowMono: number): boolean {
    this.#refill(nowMono)
    return this.#tokens > 0
  }

  /** The time until a write passes if this member gets the whole rate. A wait counts as unmet demand, as a refusal does. */
  waitMs(nowMono: number): number {
    this.#refill(nowMono)
    if (this.#tokens > 0) return 0
    this.refusedMono = nowMono
    return 1 - (1_000 * this.#tokens) / this.definition.limit
  }

  charge(write: Write): void {
    assert(this.#tokens > 0, 'only an admitted write is charged')
    this.#tokens -= write[this.#unit]
    this.#windowAmount += write[this.#unit]
  }

  /** Refused clients back off, which hides what they want. A member that ran out therefore demands the whole quota. */
  use(nowMono: number): Use {
    const windowMs = nowMono - this.#windowMono
    if (windowMs < WINDOW_MS_MIN) return this.#lastUse
    this.#refill(nowMono)
    const used = (1_000 * this.#windowAmount) / windowMs
    const ranOut = this.refusedMono >= this.#windowMono || this.#tokens <= 0
    this.#lastUse = { used, demand: ranOut ? this.definition.limit : used }
    this.#windowMono = nowMono
    this.#windowAmount = 0
    return this.#lastUse
  }

  divide(demands: readonly number[]): readonly number[] {
    return divideRate(this.definition.limit, demands)
  }

  assign(allowance: number | undefined, members: number, nowMono: number): void {
    const { limit } = this.definition
    this.#refill(nowMono)
    this.#perSecond = Math.min(limit, allowance ?? limit / members)
  }

  get #burst(): number {
    return (this.definition.limit * BURST_MS) / 1_000
  }

  #refill(nowMono: number): void {
    const refill = ((nowMono - this.#refilledMono) * this.#perSecond) / 1_000
    this.#tokens = Math.min(this.#burst, this.#tokens + refill)
    this.#refilledMono = nowMono
  }
}

/** A connection counts from its first admitted write until it closes. */
export class ConnectionQuota extends Quota {
  readonly #watch: (connection: ClientConnection) => void
  /** The connections that count against the quota, in the order of admission. */
  readonly #connections = new Set<ClientConnection>()
  #allowance = 0

  /** `watch` must have `release` called when the connection closes, and at once if it is closed. */
  constructor(definition: QuotaDefinition, watch: (connection: ClientConnection) => void) {
    super(definition)
    this.#watch = watch
  }

  admits({ connection }: Write): boolean {
    if (connection === undefined || this.#connections.has(connection)) return true
    return this.#connections.size < this.#allowance
  }

  charge({ connection }: Write): void {
    if (connection === undefined || this.#connections.has(connection)) return
    assert(this.#connections.size < this.#allowance, 'only an admitted connection is counted')
    this.#connections.add(connection)
    this.#watch(connection)
  }

  release(connection: ClientConnection): void {
    this.#connections.delete(connection)
  }

  use(): Use {
    return { used: this.#connections.size, demand: this.#connections.size }
  }

  divide(demands: readonly number[]): readonly number[] {
    return divideConnections(this.definition.limit, demands)
  }

  /** The newest connections beyond the allowance lose their place. They stay open, since they may also consume. */
  assign(allowance: number | undefined): void {
    const { limit } = this.definition
    this.#allowance = Math.min(limit, allowance ?? limit)
    if (this.#connections.size <= this.#allowance) return
    for (const connection of [...this.#connections].slice(this.#allowance)) this.release(connection)
  }
}

/** Every member derives the size from its replicated state, so there is nothing to charge or to divide. */
export class StorageQuota extends Quota {
  readonly #storedBytes: () => number

  constructor(definition: QuotaDefinition, storedBytes: () => number) {
    super(definition)
    this.#storedBytes = storedBytes
  }

  admits(): boolean {
    return this.#storedBytes() < this.definition.limit
  }

  charge(): void {}

  use(): Use {
    return { used: 0, demand: 0 }
  }

  divide(): readonly number[] {
    return []
  }

  assign(): void {}

  override groupUse(): number {
    return this.#storedBytes()
  }
}
