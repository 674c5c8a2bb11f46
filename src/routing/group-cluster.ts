/** Tracks the leader of a member's own broker group. */
import type { NodeId } from '../base/brand.ts'
import type { Signal } from '../base/signal.ts'
import type { RoleChange } from '../raft/types.ts'
import type { Calls } from './calls/calls.ts'
import { ChangeSignal } from './change-signal.ts'
import type { LeaderPlace, Leadership } from './cluster.ts'

/** The leadership state of this member's log. */
interface LogLeadership {
  /** Whether this member is the leader and has applied all earlier entries. */
  readonly leading: boolean
  readonly role: Pick<RoleChange, 'leader'>
  /** Why the group rejects this member permanently; `null` if it does not. */
  readonly refusal: string | null
}

type LeaderCalls = Pick<Calls, 'abandon'>

export class GroupCluster implements Leadership {
  readonly #ownId: NodeId
  readonly #log: LogLeadership
  readonly #calls: LeaderCalls
  readonly #changes = new ChangeSignal()
  /** The last known leader. */
  #leader: NodeId | 0 = 0
  /** The place at the last change. */
  #place: LeaderPlace = 'nobody'

  constructor(ownId: NodeId, log: LogLeadership, calls: LeaderCalls) {
    this.#ownId = ownId
    this.#log = log
    this.#calls = calls
  }

  /**
   * Notifies waiters of a leadership change, unless there is no leader both before and after it. Calls forwarded to
   * the previous leader are abandoned once a new one is known: if its packets are being dropped, they would otherwise
   * hang until the connection is detected as dead.
   */
  changed(): void {
    const { leader } = this.#log.role
    if (leader !== 0 && leader !== this.#leader) {
      const earlier = this.#leader
      this.#leader = leader
      if (earlier !== 0 && earlier !== this.#ownId) this.#calls.abandon(earlier)
    }
    const before = this.#place
    this.#place = this.leaderPlace()
    // A failed election changes nothing for the waiters, of which there may be 20,000.
    if (before === 'nobody' && this.#place === 'nobody') return
    this.#changes.notify()
  }

  leaderPlace(): LeaderPlace {
    if (this.#log.leading) return 'here'
    if (this.#log.refusal !== null) return 'never'
    const { leader } = this.#log.role
    return leader === 0 || leader === this.#ownId ? 'nobody' : 'elsewhere'
  }

  async leaderChange(signal: Signal): Promise<void> {
    await this.#changes.next(signal)
  }

  /** 0 if none is known. */
  leaderId(): NodeId | 0 {
    return this.#log.role.leader
  }
}
