/** The broker group as the facade of one member sees it: who leads, and the way there. */
import type { NodeId } from '../base/brand.ts'
import { BrokerError } from '../base/errors.ts'
import type { Signal } from '../base/signal.ts'
import type { RoleChange } from '../raft/types.ts'
import type { CallHead } from './call-head.ts'
import { ChangeSignal } from './change-signal.ts'
import type { Cluster, LeaderPlace } from './cluster.ts'
import type { InternalCalls } from './internal-calls.ts'

/** The leader as this member's log knows it. */
export interface Leadership {
  /** Whether this member leads and has applied all that came before. */
  readonly leading: boolean
  readonly role: Pick<RoleChange, 'leader'>
  /** Why this member takes no part, for good; `null` when it does. */
  readonly refusal: string | null
}

/** The way of client calls to another member. */
export type LeaderCalls = Pick<InternalCalls, 'clientCall' | 'abandonClientCalls'>

export class GroupCluster implements Cluster {
  readonly #ownId: NodeId
  readonly #ledger: Leadership
  readonly #calls: LeaderCalls
  readonly #changes = new ChangeSignal()
  /** The last one that was known to lead. */
  #leader: NodeId | 0 = 0
  /** At the last change. */
  #place: LeaderPlace = 'nobody'

  constructor(ownId: NodeId, ledger: Leadership, calls: LeaderCalls) {
    this.#ownId = ownId
    this.#ledger = ledger
    this.#calls = calls
  }

  /**
   * Tells everyone who waits that leadership changed, if there is a leader now or was one before. What was forwarded to
   * an earlier leader is given up once another one is known: a leader whose packets vanish would answer only when its
   * connection is found dead.
   */
  changed(): void {
    const { leader } = this.#ledger.role
    if (leader !== 0 && leader !== this.#leader) {
      const earlier = this.#leader
      this.#leader = leader
      if (earlier !== 0 && earlier !== this.#ownId) this.#calls.abandonClientCalls(earlier)
    }
    const before = this.#place
    this.#place = this.leaderPlace()
    // Elections that nobody wins concern nobody who waits, and there may be twenty thousand of them.
    if (before === 'nobody' && this.#place === 'nobody') return
    this.#changes.notify()
  }

  leaderPlace(): LeaderPlace {
    if (this.#ledger.leading) return 'here'
    if (this.#ledger.refusal !== null) return 'never'
    const { leader } = this.#ledger.role
    return leader === 0 || leader === this.#ownId ? 'nobody' : 'elsewhere'
  }

  async leaderChange(signal: Signal): Promise<void> {
    await this.#changes.next(signal)
  }

  async callLeader(head: CallHead, request: Uint8Array, signal: Signal): Promise<readonly Uint8Array[]> {
    const { leader } = this.#ledger.role
    if (leader === 0 || leader === this.#ownId)
      throw new BrokerError('NO_LEADER', 'nobody leads at the moment')
    return this.#calls.clientCall(leader, head, request, signal)
  }
}
