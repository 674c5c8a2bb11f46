/** Simulated calls between members for log repair and snapshot transfer. Each ends with a reply or a timeout. */
import { InvariantError } from '../../../src/base/assert.ts'
import type { LogIndex, NodeId } from '../../../src/base/brand.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { Prng } from '../../../src/base/prng.ts'
import type { FetchedLog } from '../../../src/dledger/repair/repair-codec.ts'
import type { Links } from './links.ts'
import type { Scheduler } from '../shared/scheduler.ts'
import type { Serve } from './member-environment.ts'

/** The call timeout. */
const CALL_US = 2_000_000

/** The handlers that a member exposes to its peers. */
export interface Peer {
  readonly isUp: boolean
  readonly serve: Serve | null
  readonly server: { readonly snapshots: { answer(from: NodeId, request: Uint8Array): Promise<Uint8Array> } }
}

interface PeerCallsOptions<Member> {
  readonly settings: { readonly linkUs: number }
  readonly scheduler: Scheduler
  readonly links: Links
  readonly members: ReadonlyMap<NodeId, Member>
  readonly prng: Prng
}

export class PeerCalls<Member extends Peer> {
  readonly #options: PeerCallsOptions<Member>

  constructor(options: PeerCallsOptions<Member>) {
    this.#options = options
  }

  /** Asks a peer for a part of its log. */
  fetch(from: NodeId, to: NodeId, first: LogIndex, bytesMax: number): Promise<FetchedLog> {
    return this.call(from, to, (member) => member.serve?.(first, bytesMax))
  }

  /** Offers a peer a state, or asks it for a part of one. */
  state(from: NodeId, to: NodeId, request: Uint8Array): Promise<Uint8Array> {
    const copy = request.slice()
    return this.call(from, to, (member) =>
      member.isUp ? member.server.snapshots.answer(from, copy) : undefined,
    )
  }

  /** `ask` returns `undefined` if the peer does not answer. */
  call<Answer>(
    from: NodeId,
    to: NodeId,
    ask: (peer: Member) => Promise<Answer> | undefined,
  ): Promise<Answer> {
    const { settings, scheduler, links, members, prng } = this.#options
    return new Promise((resolve, reject) => {
      let isOver = false
      const refuse = (error = new BrokerError('NO_LEADER', 'the peer does not answer')): void => {
        if (!isOver) reject(error)
        isOver = true
      }
      const later = (run: () => void): void => {
        scheduler.at(scheduler.now + prng.below(settings.linkUs + 1, 50), run)
      }
      const answered = (answer: Answer): void => {
        isOver = true
        resolve(answer)
      }
      // As in the real transport, the caller receives the error, and a violated invariant ends the peer.
      const failed = (error: unknown): void => {
        if (error instanceof InvariantError) throw error
        refuse(error instanceof BrokerError ? error : new BrokerError('CLOSED', 'the call failed there'))
      }
      scheduler.at(scheduler.now + CALL_US, () => refuse())
      later(() => {
        const member = members.get(to)
        const isCut = links.isCut(from, to) || links.isCut(to, from)
        const answer = isCut || member === undefined ? undefined : ask(member)
        if (answer === undefined) refuse()
        else answer.then((fetched) => later(() => answered(fetched)), failed)
      })
    })
  }
}
