/**
 * A planned switch of the active site, on the leader: one joint change swaps the voters and the standbys. A joint
 * configuration commits only with a majority of both sites, so it is appended only when the target has the whole log.
 * Proposals wait meanwhile, or those in flight when the leader steps down would have an unknown outcome. The hold is only
 * in this leader's memory, so no crash can leave sends closed. If the target falls silent before the joint configuration
 * commits, the leader abandons the change.
 */
import type { NodeId } from '../base/brand.ts'
import { BrokerError, notLeader } from '../base/errors.ts'
import type { Clock } from '../base/ports.ts'
import { NEVER_ABORTED } from '../base/signal.ts'
import { isStandby, type KnownMember } from '../dledger/membership/known-members.ts'
import type { MemberDetails } from '../dledger/membership/member-details.ts'
import type { DLedgerServer } from '../dledger/server.ts'
import type { Target } from '../raft/types.ts'

/** A member is near if it reaches the present end of the log within this time. It also bounds the wait under the hold. */
const CATCH_UP_MS = 2_000
const POLL_MS = 10

export interface SiteSwitchOptions {
  readonly log: Pick<DLedgerServer<unknown>, 'leading' | 'status' | 'holdProposals' | 'isSettled'>
  readonly members: readonly KnownMember[]
  /** Resolves with why a member could not take sends, as in "does not answer"; `undefined` if it could. */
  readonly faultOf: (id: NodeId) => Promise<string | undefined>
  readonly change: (target: Target, changed: readonly MemberDetails[]) => Promise<void>
  readonly clock: Clock
}

/** The members of the active site after a switch. `joining` ones were not ready, and vote when they have caught up. */
export interface SwitchedSite {
  readonly voters: readonly NodeId[]
  readonly joining: readonly NodeId[]
}

/** One attempt to switch. */
export class SiteSwitch {
  readonly #options: SiteSwitchOptions
  readonly #site: string
  /** A permanent learner keeps its role at either site. */
  readonly #affected: readonly KnownMember[]
  readonly #targets: readonly KnownMember[]
  readonly #faults = new Map<NodeId, string>()

  constructor(site: string, options: SiteSwitchOptions) {
    this.#options = options
    this.#site = site
    this.#affected = options.members.filter(({ role, goal }) => role !== 'learner' || goal !== 'none')
    this.#targets = this.#affected.filter((member) => member.site === site)
  }

  /** Throws ILLEGAL_OPERATION if the site is not ready, and then has changed nothing. */
  async run(checkOnly: boolean): Promise<SwitchedSite> {
    const { log, faultOf } = this.#options
    if (this.#affected.every((member) => isStandby(member) !== (member.site === this.#site)))
      return this.#result(({ role }) => role === 'voter')
    this.#checkMembers()
    const examine = async ({ id }: KnownMember): Promise<void> => {
      const fault = await faultOf(id)
      if (fault !== undefined) this.#faults.set(id, fault)
    }
    await Promise.all(this.#targets.map(examine))
    await this.#catchUp(() => true)
    if (!checkOnly) {
      await log.holdProposals(async () => {
        await this.#catchUp(() => log.isSettled)
        await this.#swap()
      })
    }
    return this.#ready
  }

  #checkMembers(): void {
    if (this.#targets.length === 0) {
      const sites = [...new Set(this.#affected.flatMap(({ site }) => site ?? []))].join(', ')
      throw refused(`no member is at site "${this.#site}" (sites: ${sites || 'none'})`)
    }
    for (const { id, site, replaces } of this.#affected) {
      if (site === undefined)
        throw refused(`member ${id} has no site: name it with "dledger-cli member update ${id} --site NAME"`)
      if (replaces !== 0)
        throw refused(`member ${id} is replacing member ${replaces}: wait for that, or remove member ${id}`)
    }
  }

  /** Waits until the ready members have the log up to its present end, and gives up on those that take too long. */
  async #catchUp(isSettled: () => boolean): Promise<void> {
    const { log, clock } = this.#options
    const { lastIndex, term } = log.status
    const { voters } = this.#ready
    const behind = (): NodeId[] =>
      log.status.peers.flatMap(({ peer, matchIndex }) =>
        voters.includes(peer) && matchIndex < lastIndex ? peer : [],
      )
    const deadline = clock.mono() + CATCH_UP_MS
    while (log.leading && (behind().length > 0 || !isSettled()) && clock.mono() < deadline)
      await clock.sleep(POLL_MS, NEVER_ABORTED)
    if (!log.leading || log.status.term !== term) throw notLeader()
    if (!isSettled()) throw refused(`the leader did not apply its log within ${CATCH_UP_MS / 1_000} s`)
    for (const id of behind()) this.#faults.set(id, `is more than ${CATCH_UP_MS / 1_000} s behind`)
    if (2 * this.#faults.size < this.#targets.length) return
    const faults = [...this.#faults].map(([id, fault]) => `member ${id} ${fault}`).join(', ')
    throw refused(`no majority of site "${this.#site}" is ready: ${faults}`)
  }

  async #swap(): Promise<void> {
    const { members, change } = this.#options
    const { voters, joining } = this.#ready
    const learners = members.map(({ id }) => id).filter((id) => !voters.includes(id))
    const goalOf = (id: NodeId): MemberDetails['goal'] =>
      voters.includes(id) ? 'none' : joining.includes(id) ? 'voter' : 'standby'
    await change(
      { voters, learners },
      this.#affected.map((member) => ({ ...member, goal: goalOf(member.id) })),
    )
  }

  get #ready(): SwitchedSite {
    return this.#result(({ id }) => !this.#faults.has(id))
  }

  #result(votes: (member: KnownMember) => boolean): SwitchedSite {
    const voters = this.#targets.filter(votes).map(({ id }) => id)
    return { voters, joining: this.#targets.map(({ id }) => id).filter((id) => !voters.includes(id)) }
  }
}

function refused(reason: string): BrokerError {
  return new BrokerError('ILLEGAL_OPERATION', reason)
}
