/**
 * Injects latency, errors and power loss into the disk and tables of one simulated member. Its hooks run before every
 * operation, and the operation waits for the returned promise.
 */
import type { Prng } from '../../../src/base/prng.ts'
import { SimDiskError, type DiskOperation } from '../../support/simulated/sim-disk.ts'
import type { NodeSettings } from './node-settings.ts'
import type { Scheduler } from '../shared/scheduler.ts'
import type { Tally } from '../shared/tally.ts'

type Kind = DiskOperation['kind']

/** Operations that modify the disk. */
const CHANGES: ReadonlySet<Kind> = new Set(['write', 'sync', 'truncate', 'remove', 'rename', 'syncFolder'])
/** Operations that take time on a healthy disk. A write only reaches the page cache. */
const SLOW: ReadonlySet<Kind> = new Set(['read', 'sync', 'syncFolder'])
const CRASH_CHANCE = 0.002
/** Higher probabilities for long runs, which must often lose power at each kind of operation. */
const CRASH_CHANCES: Partial<Record<Kind, number>> = {
  truncate: 0.1,
  remove: 0.1,
  rename: 0.1,
  syncFolder: 0.02,
}
const NEVER = new Promise<void>(() => undefined)

export class DiskFaults {
  readonly #settings: NodeSettings
  readonly #scheduler: Scheduler
  readonly #tally: Tally
  readonly #prng: Prng
  readonly #crash: () => void
  isFaulty = false
  /** The disk is stalled until this time. */
  stuckUntil = 0
  /** The next operation of this kind fails. */
  failNext: Kind | null = null
  /** An operation has failed since the member started, so the member is allowed to stop. */
  failed = false

  /** `crash` cuts the power in a later event at the same simulated time. */
  constructor(settings: NodeSettings, scheduler: Scheduler, tally: Tally, prng: Prng, crash: () => void) {
    this.#settings = settings
    this.#scheduler = scheduler
    this.#tally = tally
    this.#prng = prng
    this.#crash = crash
  }

  before({ kind }: DiskOperation): Promise<void> | undefined {
    const { faults, syncUs, steady } = this.#settings
    if (kind === this.failNext) {
      this.failNext = null
      this.failed = true
      this.#tally.add(`fault: ${kind} fails`)
      throw new SimDiskError('EIO')
    }
    const chance = (steady === null ? undefined : CRASH_CHANCES[kind]) ?? CRASH_CHANCE
    if (this.isFaulty && faults.has('crashAtWrite') && CHANGES.has(kind) && this.#prng.chance(chance)) {
      this.#tally.add(`fault: crash at ${kind}`)
      this.#crash()
      return NEVER
    }
    let takes = SLOW.has(kind) ? this.#prng.below(syncUs, 50) : 0
    if (this.isFaulty && faults.has('slowDisk') && SLOW.has(kind) && this.#prng.chance(0.1)) {
      this.#tally.add('fault: slow disk')
      takes += this.#prng.below(1_200_000)
    }
    if (CHANGES.has(kind)) takes += Math.max(0, this.stuckUntil - this.#scheduler.now)
    return takes === 0 ? undefined : this.#pass(takes)
  }

  /** Before each call to the tables. */
  beforeTables(): Promise<void> {
    const slow = this.isFaulty && this.#settings.faults.has('slowTables') && this.#prng.chance(0.2)
    if (slow) this.#tally.add('fault: slow tables')
    return this.#pass(this.#prng.below(slow ? 800_000 : 1000, 20))
  }

  #pass(microseconds: number): Promise<void> {
    return new Promise((resolve) => this.#scheduler.at(this.#scheduler.now + microseconds, resolve))
  }
}
