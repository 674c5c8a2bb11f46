/**
 * The state that all roles share, and the transitions that preserve its invariants: entering a term, becoming a
 * follower, appending, truncating and committing. The roles (`follower.ts`, `election.ts`, `leader.ts`) are functions
 * over this state, driven by `raft.ts`.
 */
import { assert } from '../base/assert.ts'
import { logIndex, term, type LogIndex, type NodeId, type Term } from '../base/brand.ts'
import { Prng } from '../base/prng.ts'
import { Durability } from './durability.ts'
import { Log } from './log.ts'
import { founding, isVoterOf, Membership } from './membership.ts'
import type { Progress } from './progress.ts'
import type { Ballot } from './quorum.ts'
import { ReadyBuilder } from './ready.ts'
import { ROLE_REASONS, type RoleCause } from './role-causes.ts'
import type { Rounds } from './rounds.ts'
import type {
  ConfigurationAt,
  Conflict,
  LinkVerdicts,
  Payload,
  RaftOptions,
  Ready,
  Role,
  SnapshotMark,
  Target,
  Write,
} from './types.ts'

/** A follower's state for the current leader. Reset in each term. */
export interface Following {
  /** Messages of this term have proved that the log matches the leader's up to here. */
  verifiedIndex: LogIndex
  /** The last index acknowledged to the leader. */
  ackedIndex: LogIndex
  /** The latest round received; replies echo it. */
  round: number
  /** A reply is sent at the end of the step, or as soon as the term is durable. */
  ackDue: boolean
  /** The pre-votes against a leader behind a bad link (impaired-links.ts). */
  challenge: Ballot | null
}

/** A leadership transfer. */
export interface Transfer {
  readonly to: NodeId
  /** The leader started the transfer itself, because it prefers the target. */
  readonly isOwn: boolean
  /** `Core.ticks` when it began. */
  readonly sinceTick: number
  /** The target has caught up and was sent TimeoutNow. */
  isSent: boolean
}

/** The leader's pending reads. */
export interface Reads {
  /** Reads that wait for the next round. */
  waiting: number[]
  /** The round in progress, and the commit index at its start. */
  confirming: { readonly ids: readonly number[]; readonly round: number; readonly index: LogIndex } | null
}

/** Leader-only state. */
export interface Leading {
  /** One entry for each replication target. */
  readonly progress: Map<NodeId, Progress>
  /** `progress` follows a configuration that was not committed, so it may include removed members. */
  mayHaveRemovedTargets: boolean
  /** The target of a membership change that was requested on this node. */
  change: Target | null
  /** The entry that abandons `change`; 0 if there is none. Rule: nothing commits before this entry does. */
  abandonIndex: LogIndex
  transfer: Transfer | null
  /** The leader does not look for a preferred voter before this value of `Core.ticks`. */
  preferAtTick: number
  /** Every append carries the latest round, and every reply echoes it. */
  readonly rounds: Rounds
  readonly reads: Reads
  heartbeatElapsed: number
  heartbeatDue: boolean
  /** The last entry that is not lazy. */
  eagerIndex: LogIndex
  /** The last index one to two election timeouts ago. A peer that has reached it is caught up. */
  caughtUpIndex: LogIndex
  /** The last index less than an election timeout ago. */
  recentIndex: LogIndex
}

/** A node's state. Fields with an invariant change only through the methods here. */
export class Core {
  readonly options: RaftOptions
  readonly id: NodeId
  readonly log: Log
  readonly membership: Membership
  readonly durability: Durability
  readonly out: ReadyBuilder
  readonly #prng: Prng

  role: Role = 'follower'
  /** 0 while the leader is unknown. */
  leader: NodeId | 0 = 0
  following: Following = freshFollowing()
  /** The votes for this node. Exists only while it is a pre-candidate or a candidate. */
  ballot: Ballot | null = null
  /**
   * The votes for this node in the current term. They outlast the election timeout, because a vote from a slow disk is
   * still valid. Rule: `null` once a leader of the term is known.
   */
  votes: Ballot | null = null
  leading: Leading | null = null
  /** Entries acknowledged in terms up to this one may be lost (doubt.ts); `null` if not in doubt. */
  doubtTerm: Term | null
  /** Set once a leader has contradicted a committed entry (divergence.ts). */
  conflict: Conflict | null = null
  /** The process is shutting down, so electing this node would only cause another election. */
  isStopping = false
  /** The state machine has an apply backlog, so this node could not serve yet. */
  isBehind = false
  /** The voters that should not lead, as of the last tick. */
  unfit: ReadonlySet<NodeId> | undefined
  /** As in the latest `tick` input. */
  sendLimits: ReadonlyMap<NodeId, LogIndex> | undefined = undefined
  links: LinkVerdicts | undefined = undefined
  /** Ticks since a leader was known. */
  leaderlessTicks = 0
  /** The node does not campaign before this tick. */
  campaignBlockedUntil = 0
  /** Ticks since startup. */
  ticks = 0
  /** Ticks since the leader was heard, a vote was granted or an election began. */
  electionElapsed = 0
  /** The election timeout, randomized again for each election. */
  electionTicks: number
  /** `electionTicks` includes time for slow disks (slow-disks.ts). */
  isElectionExtended = false
  /** The tick since which term and vote have been waiting for the disk. */
  hardStateChangedTick = 0

  #term: Term
  #votedFor: NodeId | 0
  /** Counts the changes of term and vote. */
  #hardVersion = 0
  #commitIndex: LogIndex
  /** The last index at the time of the latest write. */
  #writtenLast: LogIndex

  constructor(options: RaftOptions) {
    const { recovered } = options
    this.options = options
    this.id = options.id
    assert(options.electionTicksMin >= 1, 'an election waits for a tick')
    assert(options.electionTicksMin < options.electionTicksMax, 'election timeouts have a range')
    assert(options.heartbeatTicks < options.electionTicksMin, 'heartbeats come before elections')
    this.#prng = new Prng(options.seed)
    this.electionTicks = this.#drawElectionTicks()
    this.log = new Log(recovered)
    this.membership = new Membership(knownConfigurations(options))
    assert(this.membership.latest.index <= recovered.lastIndex, 'configurations are in the log')
    this.out = new ReadyBuilder(this.membership.latest)
    this.durability = new Durability(recovered.lastIndex, 0)
    this.#writtenLast = recovered.lastIndex
    this.#commitIndex = recovered.appliedIndex
    assert(recovered.appliedIndex <= recovered.lastIndex, 'applied entries are in the log')
    assert(recovered.appliedIndex >= this.log.base.index, 'compacted entries were applied')
    this.doubtTerm = recovered.doubtTerm ?? null
    this.#term = recovered.hardState.term
    this.#votedFor = recovered.hardState.votedFor
    if (this.log.lastTerm > this.#term) this.#setHardState(this.log.lastTerm, 0)
  }

  get term(): Term {
    return this.#term
  }

  get votedFor(): NodeId | 0 {
    return this.#votedFor
  }

  get commitIndex(): LogIndex {
    return this.#commitIndex
  }

  get isVoter(): boolean {
    return isVoterOf(this.membership.current, this.id)
  }

  /**
   * Whether this node may campaign. A removed voter may until it knows that its removal is committed, because the
   * others may need its log to commit it (thesis 4.2.2, figure 4.6).
   */
  get mayCampaign(): boolean {
    const { latest, current, previous } = this.membership
    if (this.isStopping || this.ticks < this.campaignBlockedUntil || current.voters.length === 0) return false
    const { voters, recovered } = this.options
    if (voters.length === 0 && latest.index <= (recovered.foundedAt ?? -1)) return false
    if (this.isVoter) return true
    return latest.index > this.#commitIndex && previous !== null && isVoterOf(previous, this.id)
  }

  /** Whether the current term and vote are on disk. */
  get hardStateDurable(): boolean {
    return this.durability.hardVersion === this.#hardVersion
  }

  /** The last index that may be applied: committed and locally durable. */
  get applyTo(): LogIndex {
    const durable = this.durability.durableIndex
    return this.#commitIndex < durable ? this.#commitIndex : durable
  }

  /** Whether a write has been pending for at least `ticks`. */
  isDiskStalled(ticks: number): boolean {
    const oldest = this.durability.oldestTick
    return oldest !== undefined && this.ticks - oldest >= ticks
  }

  /** Advances to `newTerm` with a vote for `votedFor`; 0 means no vote yet. */
  enterTerm(newTerm: Term, votedFor: NodeId | 0): void {
    assert(newTerm > this.#term, 'terms only grow', { newTerm, term: this.#term })
    this.#setHardState(newTerm, votedFor)
    this.leader = 0
    this.votes = null
    this.following = freshFollowing()
    this.out.dropHeld()
  }

  /** Casts the only vote of this term (thesis 3.4). */
  voteFor(candidate: NodeId): void {
    assert(this.#votedFor === 0, 'a node votes once per term', { votedFor: this.#votedFor, candidate })
    assert(this.role === 'follower', 'only a follower votes for another')
    this.#setHardState(this.#term, candidate)
  }

  /** Follows `leader` (0 if unknown) in `newTerm`. The vote is kept if the term is unchanged. */
  becomeFollower(newTerm: Term, leader: NodeId | 0, cause: RoleCause): void {
    const led = this.leading !== null
    if (this.leading !== null) this.#endLeading(this.leading)
    const before = `${this.role} ${this.#term} ${this.leader}`
    if (newTerm > this.#term) this.enterTerm(newTerm, 0)
    assert(newTerm === this.#term, 'terms only grow', { newTerm, term: this.#term })
    assert(leader !== this.id, 'a follower is not its own leader')
    this.role = 'follower'
    this.leader = leader
    this.leading = null
    this.ballot = null
    if (leader !== 0) this.votes = null
    if (led || leader !== 0) this.resetElection()
    if (before !== `follower ${this.#term} ${leader}`) this.noteRole(cause)
  }

  /** Reports a change of role, term or leader. */
  noteRole(cause: RoleCause): void {
    this.out.changeRole({
      role: this.role,
      term: this.#term,
      leader: this.leader,
      cause,
      reason: ROLE_REASONS[cause],
    })
  }

  /** Restarts the election timer with a new random timeout. */
  resetElection(): void {
    this.electionElapsed = 0
    this.electionTicks = this.#drawElectionTicks()
    this.isElectionExtended = false
  }

  /** Restarts the election timeout and lengthens it by `ticks`. */
  extendElection(ticks: number): void {
    this.resetElection()
    this.electionTicks += ticks
    this.isElectionExtended = true
  }

  /**
   * Shortens the election timeout to two ticks, in which the other nodes also detect the failure, plus random jitter
   * against split votes. Never lengthens it.
   */
  shortenElectionTimeout(): void {
    const shortened = this.electionElapsed + 2 + this.#prng.below(2 * this.options.heartbeatTicks)
    this.electionTicks = Math.min(this.electionTicks, shortened)
  }

  /** Appends the next entry of the leader. */
  append(index: LogIndex, entryTerm: Term, payload: Payload, proposed: boolean): void {
    assert(entryTerm <= this.#term, 'no entry is of a later term', { entryTerm, term: this.#term })
    const entry = { index, term: entryTerm, payload }
    this.log.append(entry)
    if (payload.configuration !== undefined) {
      this.membership.append({ index, configuration: payload.configuration })
    }
    this.out.append(entry, proposed)
  }

  /** Removes entries that conflict with the leader's log. A leader never truncates (thesis 3.5). */
  truncateFrom(index: LogIndex): void {
    assert(this.role !== 'leader', 'a leader only appends')
    assert(index > this.#commitIndex, 'committed entries are never removed', {
      index,
      commit: this.#commitIndex,
    })
    assert(index > this.following.verifiedIndex, 'entries verified by the leader are never removed', {
      index,
    })
    this.log.truncateFrom(index)
    this.membership.truncateFrom(index)
    this.durability.cut(this.log.lastIndex, this.log.lastTerm)
    this.out.truncateFrom(index, this.#writtenLast)
    if (this.#writtenLast >= index) this.#writtenLast = logIndex(index - 1)
  }

  /** Compacts applied entries, so that the log starts after `index`. */
  forgetTo(index: LogIndex): void {
    assert(index <= this.applyTo, 'only applied entries are compacted', { index, applyTo: this.applyTo })
    if (index <= this.log.base.index) return
    this.log.forgetTo(index)
    this.membership.forgetTo(index)
  }

  /** Replaces the whole log with a snapshot, which includes all entries applied so far (thesis 5.3). */
  restore(mark: SnapshotMark): void {
    const { index, configuration } = mark
    assert(this.role === 'follower', 'a leader and a candidate have their own log')
    assert(index > this.#commitIndex, 'a snapshot is installed only if it is ahead', { index })
    assert(index > this.following.verifiedIndex, 'entries verified by the leader are never removed', {
      index,
    })
    this.durability.restore(this.applyTo)
    this.log.reset(mark)
    this.membership.reset({ index, configuration })
    this.out.restore(mark)
    this.#writtenLast = index
    this.#commitIndex = index
    assert(this.applyTo < index, 'a snapshot takes effect only once it is durable')
  }

  commitTo(index: LogIndex): void {
    assert(index > this.#commitIndex, 'the commit index moves forward', { index })
    assert(index <= this.log.lastIndex, 'committed entries are in the log', { index })
    this.#commitIndex = index
  }

  /** Ends the step. */
  finish(): Ready {
    const ready = this.out.build({
      writeId: this.durability.nextId,
      hardState: { term: this.#term, votedFor: this.#votedFor },
      applyTo: this.applyTo,
      commitIndex: this.#commitIndex,
      configuration: this.membership.latest,
    })
    if (ready.write !== null) this.#issue(ready.write)
    return ready
  }

  /** Reports the outcome of the requests that are pending when the leader steps down. */
  #endLeading(leading: Leading): void {
    const { change, transfer, reads } = leading
    this.out.refuseReads([...(reads.confirming?.ids ?? []), ...reads.waiting])
    if (change !== null) this.out.changeEnded({ type: 'unknown' })
    if (transfer !== null && !transfer.isOwn) this.out.transferEnded({ type: 'left', to: transfer.to })
  }

  #issue(write: Write): void {
    const { lastIndex, lastTerm } = this.log
    this.durability.issue(write.id, lastIndex, lastTerm, this.#hardVersion, this.ticks)
    this.#writtenLast = lastIndex
  }

  #setHardState(newTerm: Term, votedFor: NodeId | 0): void {
    if (this.hardStateDurable) this.hardStateChangedTick = this.ticks
    this.#term = newTerm
    this.#votedFor = votedFor
    this.#hardVersion++
    this.out.hardStateChanged()
  }

  #drawElectionTicks(): number {
    return this.#prng.below(this.options.electionTicksMax, this.options.electionTicksMin)
  }
}

/** The configuration at the base of the log and those after it. */
function knownConfigurations({ voters, recovered }: RaftOptions): readonly ConfigurationAt[] {
  const known = recovered.configurations ?? []
  const isComplete = (known[0]?.index ?? Infinity) <= (recovered.base?.index ?? 0)
  return isComplete ? known : [founding(voters), ...known]
}

function freshFollowing(): Following {
  return { verifiedIndex: logIndex(0), ackedIndex: logIndex(0), round: 0, ackDue: false, challenge: null }
}

export function nextTerm(t: Term): Term {
  return term(t + 1)
}
