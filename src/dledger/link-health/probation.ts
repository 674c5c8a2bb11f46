/**
 * Decides which voters should not lead because of their links; raft/impaired-links.ts acts on the verdicts.
 *
 * An impaired link alone is no reason for an election: in an overloaded or uniformly slow group, the links of every
 * leader fill up. So this member first runs a trial on its other links. A voter is put on probation only if the links
 * to a majority without it carry many times as much. Its probation ends when its own link passes the same trial.
 */
import type { NodeId } from '../../base/brand.ts'
import { BrokerError } from '../../base/errors.ts'
import type { Logger } from '../../base/ports.ts'
import type { LinkVerdicts } from '../../raft/types.ts'
import { BUSY_BYTES_PER_TICK } from './inbound-link.ts'
import { type LinkMonitor, type LinkObserver, PADDING_BYTES, SUSPECT_PADDING_TICKS } from './link-monitor.ts'

/** A leader divides its bandwidth among followers and clients, so an idle link must be better by this factor. */
const BETTER_FACTOR = 16
/** The time for one echo, half of it for each direction. */
const ECHO_TICKS = 4
/** The echoes of a trial grow from this size, so that a trial that fails wastes little of a slow link. */
const ECHO_BYTES_MIN = 32 * 1024
const ECHO_GROWTH = 4
/** The pause after a failed trial doubles between these limits. */
const RETRY_TICKS = { min: 2, max: 128 }
/**
 * Clients can take so much of every leader's bandwidth that each trial succeeds. A member therefore helps to replace only
 * `count` leaders within `ticks` (ten minutes by default), unless the link does not even carry the padding.
 */
const LEADER_LIMIT = { count: 2, ticks: 2667 }
const BLOCKED_BYTES_PER_TICK = PADDING_BYTES / SUSPECT_PADDING_TICKS

export interface ProbationOptions {
  readonly ownId: NodeId
  readonly links: Pick<LinkMonitor, 'impairmentOf' | 'isSound' | 'isTimely' | 'tickMs'>
  readonly voters: () => readonly NodeId[]
  readonly leader: () => NodeId | 0
  /** Sends the bytes to the peer and back. Rejects with a `BrokerError`. */
  readonly echo: (peer: NodeId, bytes: number, timeoutMs: number) => Promise<unknown>
  readonly logger: Logger
}

/** A voter that is on probation, or whose link is impaired. */
interface Suspect {
  isOnProbation: boolean
  /** The voter leads, and its replacement counts towards `LEADER_LIMIT`. */
  isLimitedLeader: boolean
  /** The size of the latest trial. */
  trialBytes: number
  isTrialRunning: boolean
  retryTick: number
  retryTicks: number
}

export class Probation implements LinkObserver {
  readonly #options: ProbationOptions
  readonly #suspects = new Map<NodeId, Suspect>()
  /** When leaders on probation were replaced, within `LEADER_LIMIT`. */
  #leaderTicks: number[] = []
  #verdicts: LinkVerdicts | undefined
  #tick = 0

  constructor(options: ProbationOptions) {
    this.#options = options
  }

  /** `undefined` while there is nothing to report. */
  get verdicts(): LinkVerdicts | undefined {
    return this.#verdicts
  }

  /** A probation is suspended while the group may need the voter for a majority. */
  isOnProbation(peer: NodeId): boolean {
    return (
      this.#suspects.get(peer)?.isOnProbation === true && this.#isMajority(this.#alternativesTo(peer).length)
    )
  }

  tick(): void {
    const { ownId, links, voters } = this.#options
    this.#tick++
    const peers = voters().includes(ownId) ? voters() : []
    for (const peer of this.#suspects.keys()) if (!peers.includes(peer)) this.#suspects.delete(peer)
    for (const peer of peers) this.#examine(peer)
    const suspects = [...this.#suspects.keys()]
    this.#verdicts =
      suspects.length === 0
        ? undefined
        : {
            impaired: suspects.filter((peer) => links.impairmentOf(peer) !== undefined),
            onProbation: suspects.filter((peer) => this.isOnProbation(peer)),
          }
  }

  #examine(peer: NodeId): void {
    const { links } = this.#options
    const known = this.#suspects.get(peer)
    if (known?.isLimitedLeader === true && peer !== this.#options.leader()) {
      known.isLimitedLeader = false
      this.#leaderTicks.push(this.#tick)
    }
    if (known?.isTrialRunning === true) return
    if (known?.isOnProbation === true) {
      if (links.isSound(peer) && this.#tick >= known.retryTick) void this.#tryOwnLink(peer, known)
      return
    }
    const impairment = links.impairmentOf(peer)
    if (impairment === undefined) return void this.#suspects.delete(peer)
    const suspect = known ?? newSuspect()
    this.#suspects.set(peer, suspect)
    if (links.isTimely(peer) || !this.#isMajority(this.#alternativesTo(peer).length)) return
    const { inbound = Infinity, outbound = Infinity } = impairment
    const bytesPerTick = Math.min(inbound, outbound, BUSY_BYTES_PER_TICK)
    const trialBytes = Math.max(ECHO_BYTES_MIN, (BETTER_FACTOR * bytesPerTick * ECHO_TICKS) / 2)
    const hasWorsened = ECHO_GROWTH * trialBytes <= suspect.trialBytes
    if (this.#tick < suspect.retryTick && !hasWorsened) return
    this.#leaderTicks = this.#leaderTicks.filter((tick) => this.#tick - tick < LEADER_LIMIT.ticks)
    const isLimited = peer === this.#options.leader() && bytesPerTick > BLOCKED_BYTES_PER_TICK
    if (isLimited && this.#leaderTicks.length >= LEADER_LIMIT.count) return
    suspect.trialBytes = trialBytes
    void this.#tryOtherLinks(peer, suspect, isLimited)
  }

  async #tryOtherLinks(peer: NodeId, suspect: Suspect, isLimited: boolean): Promise<void> {
    if (!this.#isMajority(await this.#trial(suspect, this.#alternativesTo(peer)))) return
    suspect.isLimitedLeader = isLimited
    suspect.isOnProbation = true
    this.#options.logger.warn({ peer, trialBytes: suspect.trialBytes }, 'peer is on probation for its link')
  }

  async #tryOwnLink(peer: NodeId, suspect: Suspect): Promise<void> {
    if ((await this.#trial(suspect, [peer])) === 0) return
    this.#suspects.delete(peer)
    this.#options.logger.info({ peer }, 'probation of peer has ended')
  }

  /** Returns the number of peers whose links pass. */
  async #trial(suspect: Suspect, peers: readonly NodeId[]): Promise<number> {
    suspect.isTrialRunning = true
    const results = await Promise.all(peers.map((peer) => this.#tryLink(peer, suspect.trialBytes)))
    suspect.isTrialRunning = false
    // The connections of a repaired link return one by one. A trial that finds none has cost nothing, and proves nothing.
    if (results.every((result) => result === 'unconnected')) {
      suspect.retryTick = this.#tick + RETRY_TICKS.min
      return 0
    }
    suspect.retryTick = this.#tick + suspect.retryTicks
    suspect.retryTicks = Math.min(2 * suspect.retryTicks, RETRY_TICKS.max)
    return results.filter((result) => result === 'passed').length
  }

  async #tryLink(peer: NodeId, trialBytes: number): Promise<'passed' | 'failed' | 'unconnected'> {
    const { echo, links } = this.#options
    try {
      for (let bytes = ECHO_BYTES_MIN; ; bytes *= ECHO_GROWTH) {
        await echo(peer, Math.min(bytes, trialBytes), ECHO_TICKS * links.tickMs)
        if (bytes >= trialBytes) return 'passed'
      }
    } catch (error) {
      if (!(error instanceof BrokerError)) throw error
      return error.code === 'NO_LEADER' && error.outcome === 'none' ? 'unconnected' : 'failed'
    }
  }

  /** A recovering link counts, or a second fault would have no alternative for several seconds. The trial tests it. */
  #alternativesTo(peer: NodeId): NodeId[] {
    const { voters, links } = this.#options
    return voters().filter((voter) => voter !== peer && links.isTimely(voter))
  }

  /** Whether this member and so many others are a majority of the voters. */
  #isMajority(others: number): boolean {
    return 2 * (others + 1) > this.#options.voters().length
  }
}

function newSuspect(): Suspect {
  return {
    isOnProbation: false,
    isLimitedLeader: false,
    trialBytes: 0,
    isTrialRunning: false,
    retryTick: 0,
    retryTicks: RETRY_TICKS.min,
  }
}
