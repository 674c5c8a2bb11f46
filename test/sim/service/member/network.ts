/** The network between the hosts of the service ring's broker groups, and its faults. */
import { Prng } from '../../../../src/base/prng.ts'
import type { Trace } from '../../shared/trace.ts'
import type { Cluster } from './cluster.ts'
import type { Host } from './host.ts'
import { type Flow, SocketNetwork, type Stack } from './sockets.ts'

/** The chance that a write resets its connection while links are unreliable. */
const BREAK_CHANCE = 0.002
const STALL = { chance: 0.1, usMax: 40_000 }

export class Network {
  /** While true, no packet passes between two broker groups. */
  areGroupsCut = false
  /** While true, connections are reset, and lose what is in flight. */
  isUnreliable = false
  /** While true, connections sometimes stall, as they do while their reader collects garbage. */
  hasStalls = false
  readonly #first: Cluster
  readonly #trace: Trace
  readonly #prng: Prng
  readonly #sockets: SocketNetwork
  readonly #hosts = new Map<string, Host>()
  readonly #stacks = new Map<Host, Stack>()
  /** The hosts that have lost power. Their peers notice only silence. */
  readonly #unpowered = new Set<Host>()
  /** The start of each host's isolation from the rest of its group. */
  readonly #isolatedMs = new Map<Host, number>()

  constructor(first: Cluster, trace: Trace) {
    const { scheduler, settings } = first
    this.#first = first
    this.#trace = trace
    this.#prng = new Prng(settings.seed + 9)
    const isLinked = (from: string, to: string): boolean => this.#isLinked(from, to)
    this.#sockets = new SocketNetwork({
      scheduler,
      prng: this.#prng.split(),
      linkUs: settings.linkUs,
      isLinked,
    })
    // Each connection has its own latency, so that heartbeats and calls can overtake appends.
    this.#sockets.openFlows = (from, to) => [this.#newFlow(from, to), this.#newFlow(to, from)]
  }

  /** The hosts of all groups. */
  get hosts(): Host[] {
    return [...this.#hosts.values()]
  }

  add(host: Host): void {
    this.#hosts.set(host.peer, host)
    host.member.stopListeners.push((losesPower) => {
      if (losesPower) this.#unpowered.add(host)
      this.#stacks.get(host)?.close()
    })
  }

  /** The sockets of a host's next process. */
  boot(host: Host): Stack {
    const stack = this.#sockets.stackAt(host.peer)
    this.#stacks.set(host, stack)
    this.#unpowered.delete(host)
    return stack
  }

  /** Cuts a host off from the other members of its group. */
  isolate(host: Host): void {
    this.#isolatedMs.set(host, this.#first.nowMs)
  }

  heal(): void {
    this.#isolatedMs.clear()
  }

  /** 0 for a host that is not isolated. */
  isolatedForMs(host: Host): number {
    const { nowMs } = this.#first
    return nowMs - (this.#isolatedMs.get(host) ?? nowMs)
  }

  /** The explorer records a broker group at addresses that no host has. */
  #isLinked(from: string, to: string): boolean {
    const [one, other] = [this.#hosts.get(from), this.#hosts.get(to)]
    if (one === undefined || other === undefined) return true
    if (this.#unpowered.has(one) || this.#unpowered.has(other)) return false
    if (one.cluster !== other.cluster) return !this.areGroupsCut
    return !this.#isolatedMs.has(one) && !this.#isolatedMs.has(other)
  }

  #newFlow(from: string, to: string): Flow {
    const { scheduler, tally } = this.#first
    const prng = this.#prng
    const stallUs = (): number => (this.hasStalls && prng.chance(STALL.chance) ? prng.below(STALL.usMax) : 0)
    const line = this.#sockets.newLine(from, to, stallUs)
    return (receiver, arrive, bytes) => {
      this.#trace.note([scheduler.now], null)
      if (!this.isUnreliable || bytes === undefined || !prng.chance(BREAK_CHANCE))
        return line(receiver, arrive, bytes)
      tally.add('fault: connection broken')
      line(receiver, () => receiver?.reset?.('ECONNRESET'))
    }
  }
}
