/**
 * The leader's choice of the member that holds the floating address. Pure.
 *
 * A move resets every connection to the address, so the holder is replaced only if it is lost or another member is in
 * better standing. The choice needs neither the log nor fencing: every member forwards requests, so two holders are
 * harmless, and a new leader finds the holder by asking.
 */

/** A member is lost when Raft has not heard from it for this long, which is several election timeouts. */
export const SILENCE_MS = 4_000

/** From worst to best. `failing`: its recent attempts to take or release the address have failed. */
export const STANDINGS = ['stopping', 'failing', 'ready'] as const
export const PHASES = ['released', 'taking', 'held', 'releasing'] as const

/** What a member answers to an assignment. */
export interface AddressReport {
  readonly standing: (typeof STANDINGS)[number]
  readonly phase: (typeof PHASES)[number]
}

/** What the leader tells every member. */
export interface Assignment {
  /** The id of the member that is to hold the address. While the leader has not chosen, it is 0 and members keep their state. */
  readonly holder: number
  /** Whether the chosen member has taken the address. The previous holder keeps the address until then. */
  readonly isTaken: boolean
  /** Another member has let go of the address and may have drawn its traffic away, so the holder takes it again. */
  readonly isRepeated: boolean
}

/** A voter as the leader sees it. */
export interface Voter {
  readonly id: number
  readonly hasExited: boolean
  readonly silentMs: number
}

/** Chooses the holder from the members' reports. An instance serves one term of one leader. */
export class AddressArbiter {
  readonly #ownId: number
  /** `null`: the member cannot hold the address, because of its version or its configuration. */
  readonly #reports = new Map<number, AddressReport | null>()
  #holder = 0
  #isRepeatDue = false

  constructor(ownId: number) {
    this.#ownId = ownId
  }

  /** Records a member's answer to `sent`. */
  answered(id: number, sent: Assignment, report: AddressReport | null): void {
    const before = this.#reports.get(id)?.phase ?? 'released'
    this.#reports.set(id, report)
    if (id === this.#holder) this.#isRepeatDue &&= !sent.isRepeated
    else if (before !== 'released' && report?.phase === 'released') this.#isRepeatDue = true
  }

  /** `ledMs` is the time for which this member has led. */
  decide(voters: readonly Voter[], ledMs: number): Assignment {
    const live = voters.filter(({ hasExited, silentMs }) => !hasExited && silentMs < SILENCE_MS)
    for (const id of this.#reports.keys()) {
      if (!live.some((voter) => voter.id === id)) this.#reports.delete(id)
    }
    const candidates = live.flatMap(({ id }) => {
      const report = this.#reports.get(id)
      return report ? [{ id, ...report }] : []
    })
    const incumbent =
      candidates.find(({ id }) => id === this.#holder) ??
      candidates.find(({ phase }) => phase === 'held') ??
      candidates.find(({ phase }) => phase === 'taking')
    // A member that has not answered this leader yet may be the holder.
    const mayBeUnknown =
      this.#holder === 0 && ledMs < SILENCE_MS && live.some(({ id }) => !this.#reports.has(id))
    // Among equals the incumbent comes first, and then the leader, which saves the clients a hop.
    const rank = ({ id, standing }: (typeof candidates)[number]): number =>
      4 * STANDINGS.indexOf(standing) + (id === incumbent?.id ? 2 : 0) + (id === this.#ownId ? 1 : 0)
    const best =
      incumbent === undefined && mayBeUnknown ? undefined : candidates.sort((a, b) => rank(b) - rank(a))[0]
    if (best?.id !== this.#holder) this.#isRepeatDue = false
    this.#holder = best?.id ?? 0
    return { holder: this.#holder, isTaken: best?.phase === 'held', isRepeated: this.#isRepeatDue }
  }
}
