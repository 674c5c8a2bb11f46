/**
 * The leader's side of snapshot transfer. It repeats its offer to each peer that the core names until the peer has a
 * snapshot, and reports the result to the core. The peer pulls the data.
 */
import type { LogIndex, NodeId, Term } from '../../base/brand.ts'
import { BytesError } from '../../base/bytes.ts'
import { BrokerError, messageOf } from '../../base/errors.ts'
import type { Clock, Logger } from '../../base/ports.ts'
import {
  decodeOfferAnswer,
  encodeSnapshotCall,
  type OfferAnswer,
  type SnapshotLink,
} from './snapshot-calls.ts'
import type { SnapshotHead } from './snapshot-head.ts'
import { unlessAborted } from './unless-aborted.ts'

/** The interval at which an offer is repeated to poll the peer. */
const ASK_EVERY_MS = 500
/** The same after a refusal. Each such offer freezes a new snapshot, and segments are deleted in between. */
const ASK_REFUSER_EVERY_MS = 2_000
/** The longest wait for a neighbour's transfer, which never ends if that neighbour's disk hangs. */
const TURN_WAIT_MS_MAX = 3_600_000

export interface SnapshotOffersOptions {
  readonly link: SnapshotLink
  readonly clock: Clock
  readonly logger: Logger
  /** The head of a snapshot at this index or later. */
  readonly stateAt: (needed: LogIndex, peer: NodeId) => Promise<SnapshotHead>
  /** The peer does not read that snapshot. */
  readonly release: (peer: NodeId) => Promise<void>
  /** Whether retention keeps the entries after this one. */
  readonly isAboveFloor: (index: LogIndex) => boolean
  /** Whether the core, as leader of this term, still waits for this peer to get a snapshot. */
  readonly isNeeded: (peer: NodeId, term: Term) => boolean
  /** The other standbys at the peer's site. They take turns, so that only the first reads the log from the leader. */
  readonly neighbours: (peer: NodeId) => readonly NodeId[]
  /** If `ok`, the peer has everything up to `index`; otherwise no progress is known. */
  readonly report: (peer: NodeId, index: LogIndex, ok: boolean) => void
  readonly signal: AbortSignal
}

export class SnapshotOffers {
  readonly #options: SnapshotOffersOptions
  /** By peer and term, because an earlier term's offer may still be finishing. */
  readonly #running = new Map<string, Promise<void>>()
  /** The peers that are being offered a snapshot or have accepted one. */
  readonly #receiving = new Set<NodeId>()

  constructor(options: SnapshotOffersOptions) {
    this.#options = options
  }

  /** Starts offering a snapshot at `needed` or later. */
  offer(peer: NodeId, needed: LogIndex, term: Term): void {
    const name = `${peer} in ${term}`
    if (this.#running.has(name)) return
    const run = this.#run(peer, needed, term).finally(() => {
      this.#running.delete(name)
      this.#receiving.delete(peer)
    })
    this.#running.set(name, run)
  }

  /** Resolves when all offers have ended. Abort the signal first. */
  async drained(): Promise<void> {
    await Promise.all(this.#running.values())
  }

  /** Never rejects. */
  async #run(peer: NodeId, needed: LogIndex, term: Term): Promise<void> {
    const { logger, isNeeded, report, release, signal, clock } = this.#options
    logger.info({ peer, index: needed }, 'peer needs a snapshot')
    let refused: string | null = null
    const waitUntil = clock.mono() + TURN_WAIT_MS_MAX
    while (!signal.aborted && isNeeded(peer, term)) {
      if (!this.#hasTurn(peer) && clock.mono() < waitUntil) {
        await clock.sleep(ASK_EVERY_MS, signal).catch(() => undefined)
        continue
      }
      this.#receiving.add(peer)
      const answer = await this.#ask(peer, needed, term)
      if (answer?.type !== 'working') this.#receiving.delete(peer)
      if (answer?.type === 'has') {
        logger.info({ peer, index: answer.index }, 'peer has the snapshot')
        report(peer, answer.index, true)
        // Otherwise the hold keeps the entries that the peer needs next.
        if (this.#options.isAboveFloor(answer.index)) await release(peer)
        return
      }
      if (answer?.type === 'refused' && answer.reason !== refused) {
        refused = answer.reason
        logger.warn({ peer, reason: refused }, 'peer refuses a snapshot')
      }
      if (answer?.type === 'refused') await release(peer)
      await clock
        .sleep(answer?.type === 'refused' ? ASK_REFUSER_EVERY_MS : ASK_EVERY_MS, signal)
        .catch(() => undefined)
      // The core probes the peer, and requests another offer if necessary.
      if (answer === undefined) return report(peer, needed, false)
    }
  }

  #hasTurn(peer: NodeId): boolean {
    return this.#receiving.has(peer) || !this.#options.neighbours(peer).some((id) => this.#receiving.has(id))
  }

  /** `undefined`: there was no answer. */
  async #ask(peer: NodeId, needed: LogIndex, term: Term): Promise<OfferAnswer | undefined> {
    const { link, stateAt, logger, signal } = this.#options
    try {
      const head = await stateAt(needed, peer)
      // The needed entry may not have been applied yet.
      if (head.index < needed) return undefined
      const call = link.call(peer, encodeSnapshotCall({ type: 'offer', term, needed, head }))
      return decodeOfferAnswer(await unlessAborted(call, signal))
    } catch (error) {
      if (!(error instanceof BrokerError || error instanceof BytesError)) throw error
      logger.debug({ peer, error: messageOf(error) }, 'snapshot offer failed')
      return undefined
    }
  }
}
