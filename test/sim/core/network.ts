/** The simulated network: decides when, how often and whether a packet arrives. */
import type { NodeId } from '../../../src/base/brand.ts'
import type { Prng } from '../../../src/base/prng.ts'
import type { Packet } from './node.ts'
import type { Settings } from './settings.ts'
import type { Tally } from '../shared/tally.ts'

/** The key offset of side connections, on which messages may overtake. Greater than any pair's key. */
const SIDE_CHANNEL = 64 * 64

/** All decisions derive from the seed. */
export class Network {
  readonly #prng: Prng
  readonly #settings: Settings
  readonly #tally: Tally
  /** The keys of the pairs whose link is cut. */
  readonly #cut = new Set<number>()
  /** The arrival time of each connection's last packet. Only the `reorder` fault overtakes it. */
  readonly #lastArrival = new Map<number, number>()
  /** Loss, duplicates and long delays occur only while this is set. */
  isFaulty = false

  constructor(prng: Prng, settings: Settings, tally: Tally) {
    this.#prng = prng
    this.#tally = tally
    this.#settings = settings
  }

  cut(from: NodeId, to: NodeId): void {
    this.#cut.add(pairKey(from, to))
  }

  heal(): void {
    this.#cut.clear()
  }

  /** Whether no network fault is active. */
  get isWhole(): boolean {
    return !this.isFaulty && this.#cut.size === 0
  }

  isCut(from: NodeId, to: NodeId): boolean {
    return this.#cut.has(pairKey(from, to))
  }

  /** The arrival times of a packet sent now: none if it is lost, two if it is duplicated. */
  arrivals({ from, to, isSideChannel }: Packet, now: number): readonly number[] {
    const { faults } = this.#settings
    const prng = this.#prng
    if (this.isCut(from, to)) return []
    if (this.isFaulty && faults.has('loss') && prng.chance(0.1)) {
      this.#tally.add('fault: message lost')
      return []
    }
    const connection = pairKey(from, to) + (isSideChannel ? SIDE_CHANNEL : 0)
    const times = [this.#arrival(connection, now)]
    if (this.isFaulty && faults.has('duplicates') && prng.chance(0.1)) {
      this.#tally.add('fault: message doubled')
      times.push(this.#arrival(connection, now))
    }
    return times
  }

  #arrival(connection: number, now: number): number {
    const { faults, lateChance } = this.#settings
    const slow = this.isFaulty && faults.has('delay') && this.#prng.chance(lateChance)
    if (slow) this.#tally.add('fault: message late')
    const at = now + this.#prng.below(slow ? 150 : 6, 1)
    if (this.isFaulty && faults.has('reorder')) {
      if (at < (this.#lastArrival.get(connection) ?? 0)) this.#tally.add('fault: message overtaken')
      else this.#lastArrival.set(connection, at)
      return at
    }
    const arrival = Math.max(at, this.#lastArrival.get(connection) ?? 0)
    this.#lastArrival.set(connection, arrival)
    return arrival
  }
}

function pairKey(from: NodeId, to: NodeId): number {
  return from * 64 + to
}
