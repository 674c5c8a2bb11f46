/**
 * The global invariant checker, with state that no node has: each term's leader, all votes and all committed entries.
 * It runs after every step of every node, and checks Raft's safety properties (thesis figure 3.2) and that every
 * acknowledged entry is durable on a majority.
 */
import { assert } from '../../../src/base/assert.ts'
import { logIndex, type LogIndex, type NodeId, type Term } from '../../../src/base/brand.ts'
import {
  isJoint,
  votersOf,
  type Configuration,
  type EntryMark,
  type Envelope,
  type HardState,
  type RaftHead,
  type Ready,
} from '../../../src/raft/index.ts'
import type { Packet } from '../core/node.ts'

/** The checker's view of a node: its in-memory state and its disk. */
export interface Watched {
  readonly id: NodeId
  readonly isUp: boolean
  /** The entry that precedes the log. Everything up to it is committed and compacted. */
  readonly base: EntryMark
  head(): RaftHead
  /** The term of an entry in memory, or of the base; `undefined` where there is none. */
  termAt(index: number): number | undefined
  /** A value that distinguishes entries with the same index and term, or `undefined` if it is unavailable. */
  contentAt(index: number): unknown
  /** The configuration that an entry contains, if any. */
  configurationIn(index: number): Configuration | undefined
  /** Whether the entry, or a snapshot that covers it, would survive a power loss. */
  holds(index: LogIndex, term: number): boolean
  /** Whether the entry was made durable and not truncated, even if it has been corrupted since. */
  held(index: LogIndex, term: number): boolean
  /** Term and vote on the disk. */
  durableHardState(): HardState
}

/** A committed entry, and the configuration whose quorum committed it. */
interface Committed {
  readonly index: LogIndex
  readonly term: number
  /** The term of the leader that committed it. */
  readonly inTerm: Term
  readonly content: unknown
  /** The new configuration, if this is a configuration entry. */
  readonly newConfiguration: Configuration | undefined
  readonly configuration: Configuration
}

/** A node's state after its latest step. */
interface NodeState {
  readonly term: Term
  readonly commitIndex: LogIndex
  readonly applyTo: LogIndex
}

interface Known {
  readonly term: Term
  readonly content: unknown
  readonly prevTerm: number
}

/** A violated invariant throws `InvariantError`. */
export class InvariantChecker {
  readonly #nodes: ReadonlyMap<NodeId, Watched>
  readonly #leaders = new Map<Term, NodeId>()
  readonly #votes = new Map<string, NodeId>()
  /** Every entry ever written on any node, by index. Most indexes have one. */
  readonly #known: Known[][] = []
  /** All committed entries. Entry i is at i - 1. */
  readonly #committed: Committed[] = []
  /** The highest term that each node has sent in a message other than a pre-vote or its reply. */
  readonly #promised = new Map<NodeId, Term>()
  /** The entry that each node last acknowledged since it started. */
  readonly #acknowledged = new Map<NodeId, { readonly index: LogIndex; readonly term: number }>()
  /** Each node's latest state since it started. */
  readonly #last = new Map<NodeId, NodeState>()

  constructor(nodes: ReadonlyMap<NodeId, Watched>) {
    this.#nodes = nodes
  }

  get committedCount(): number {
    return this.#committed.length
  }

  /** The newest committed configuration, or `null` while it is the initial one. */
  get configuration(): Configuration | null {
    return (
      this.#committed.findLast(({ newConfiguration }) => newConfiguration !== undefined)?.newConfiguration ??
      null
    )
  }

  /** Checks a node that has started from its disk. */
  started(node: Watched): void {
    this.#acknowledged.delete(node.id)
    const head = node.head()
    const { term, commitIndex, lastIndex } = head
    assert(term >= (this.#promised.get(node.id) ?? 0), 'a restart forgets no term that was shown', { term })
    assert(commitIndex <= lastIndex, 'what was applied is on the disk', { commitIndex })
    this.#last.set(node.id, { term, commitIndex, applyTo: logIndex(0) })
    this.#checkCommitted(node, head, 0)
  }

  /** Checks one step of a node. */
  stepped(node: Watched, ready: Ready, packets: readonly (Packet | Envelope)[]): void {
    const head = node.head()
    const last = this.#last.get(node.id)
    assert(last === undefined || head.term >= last.term, 'a term never goes back')
    assert(last === undefined || head.commitIndex >= last.commitIndex, 'a commit index never goes back')
    for (const entry of ready.write?.entries ?? []) this.#checkEntry(node, entry.index, entry.term)
    if (head.role === 'leader') this.#checkLeader(node, head)
    this.#checkCommitted(node, head, last?.commitIndex ?? 0)
    if (ready.applyTo > (last?.applyTo ?? 0)) this.#checkApplied(node, ready)
    for (const packet of packets) this.#checkPacket(node, packet)
    const { term, commitIndex } = head
    this.#last.set(node.id, { term, commitIndex, applyTo: ready.applyTo })
  }

  /** Checks that a majority made the last committed entry durable, regardless of crashes and corruption. */
  checkMajority(): void {
    const last = this.#committed.at(-1)
    if (last === undefined) return
    const { index, term } = last
    assert(this.#isOnMajority(last, last.configuration), 'a majority keeps what is committed', {
      index,
      term,
    })
  }

  /** Checks every committed entry against a majority of the current members, at the end of a run. */
  checkAll(): void {
    const configuration = this.#committed.at(-1)?.configuration
    if (configuration === undefined) return
    for (const entry of this.#committed) {
      assert(this.#isOnMajority(entry, configuration), 'a majority keeps what is committed', {
        index: entry.index,
      })
    }
  }

  /** Log matching: an index and a term identify the same entry and the same predecessor on every node. */
  #checkEntry(node: Watched, index: LogIndex, entryTerm: Term): void {
    const prevTerm = node.termAt(index - 1) ?? 0
    const content = node.contentAt(index)
    this.#known[index] ??= []
    const known = this.#known[index].find((one) => one.term === entryTerm)
    if (known === undefined) {
      this.#known[index].push({ term: entryTerm, content, prevTerm })
      return
    }
    const facts = { node: node.id, index, entryTerm }
    assert(known.content === content, 'index and term name one entry', facts)
    assert(known.prevTerm === prevTerm, 'equal entries have equal logs before them', facts)
  }

  /** Election safety and leader completeness. */
  #checkLeader(node: Watched, { term, commitIndex, configuration: at }: RaftHead): void {
    if (at.index <= commitIndex) {
      assert(votersOf(at.configuration).includes(node.id), 'a removed leader steps down when it knows', {
        term,
      })
    }
    const leader = this.#leaders.get(term)
    if (leader !== undefined) {
      assert(leader === node.id, 'a term has one leader', { term, leader, other: node.id })
      return
    }
    this.#leaders.set(term, node.id)
    // Skip entries committed in later terms: an older leader's last vote may arrive after them (thesis 3.6.3).
    for (const entry of this.#committed) {
      if (entry.inTerm >= term) continue
      assert(this.#termAt(node, entry.index) === entry.term, 'a leader has all that is committed', {
        term,
        index: entry.index,
      })
    }
  }

  /** State machine safety: no two nodes commit different entries at an index, and a majority has the entry on disk. */
  #checkCommitted(node: Watched, head: RaftHead, after: number): void {
    const { role, term, configuration, commitIndex: to } = head
    if (to <= after) return
    if (role === 'leader') {
      assert(node.termAt(to) === term, 'a leader commits by an entry of its own term', { term, to })
    }
    for (let index = after + 1; index <= to; index++) {
      const committed = this.#committed[index - 1]
      if (index <= node.base.index) {
        assert(committed !== undefined, 'a state holds what is committed', { node: node.id, index })
        continue
      }
      const [entryTerm, content] = [node.termAt(index), node.contentAt(index)]
      assert(entryTerm !== undefined, 'committed entries are in the log', { node: node.id, index })
      if (committed === undefined) {
        assert(this.#committed.length === index - 1, 'commits come in order', { index })
        const newConfiguration = node.configurationIn(index)
        const at = logIndex(index)
        this.#committed.push({
          index: at,
          term: entryTerm,
          inTerm: term,
          content,
          newConfiguration,
          configuration: configuration.configuration,
        })
      } else {
        assert(committed.term === entryTerm, 'a committed entry is never another', { node: node.id, index })
        const isKnown = content !== undefined && committed.content !== undefined
        assert(!isKnown || committed.content === content, 'a committed entry is never another', { index })
      }
    }
    this.checkMajority()
  }

  #checkApplied(node: Watched, ready: Ready): void {
    const { applyTo } = ready
    assert(applyTo <= ready.commitIndex, 'only committed entries are applied', { applyTo })
    if (applyTo === 0) return
    const entry = this.#committed[applyTo - 1]
    const isDurable = entry !== undefined && node.holds(entry.index, entry.term)
    assert(isDurable, 'only what is durable is applied', { applyTo })
  }

  /** A message may be sent only after the state that it implies is durable. */
  #checkPacket(node: Watched, { to, message }: Packet | Envelope): void {
    if (message.type === 'preVote' || message.type === 'preVoteReply') return
    if (this.#promised.get(node.id) !== message.term) {
      const isDurable = node.durableHardState().term >= message.term
      assert(isDurable, 'a term is durable before it is shown', { term: message.term })
      this.#promised.set(node.id, message.term)
    }
    if (message.type === 'vote') this.#vote(node, message.term, node.id)
    if (message.type === 'voteReply' && message.granted) this.#vote(node, message.term, to)
    if (message.type !== 'appendReply' || message.result !== 'matched') return
    const itsTerm = this.#termAt(node, message.index)
    this.#checkAcknowledged(node, message.index, itsTerm ?? 0)
    const leader = this.#nodes.get(this.#leaders.get(message.term) ?? to)
    // A crashed leader may have lost entries that its followers kept, so skip the comparison.
    if (leader === undefined || !leader.isUp) return
    const { role, term: leaderTerm } = leader.head()
    if (role !== 'leader' || leaderTerm !== message.term) return
    assert(this.#termAt(leader, message.index) === itsTerm, 'what is acknowledged is the leader’s', {
      node: node.id,
      index: message.index,
    })
  }

  /** Heartbeat replies acknowledge the same entry repeatedly, so it is checked only once. */
  #checkAcknowledged(node: Watched, index: LogIndex, entryTerm: number): void {
    const before = this.#acknowledged.get(node.id)
    if (before?.index === index && before.term === entryTerm) return
    assert(node.holds(index, entryTerm), 'what is acknowledged is durable', { node: node.id, index })
    this.#acknowledged.set(node.id, { index, term: entryTerm })
  }

  #vote(node: Watched, term: Term, candidate: NodeId): void {
    const hardState = node.durableHardState()
    assert(hardState.term > term || hardState.votedFor === candidate, 'a vote is durable before it is given')
    const key = `${node.id}/${term}`
    const before = this.#votes.get(key)
    assert(before === undefined || before === candidate, 'a node votes once in a term', {
      node: node.id,
      term,
    })
    this.#votes.set(key, candidate)
    this.#checkCandidateUpToDate(node, term, candidate)
  }

  /** While the candidate is still campaigning, its log must be at least as up to date as the voter's (thesis 3.6.1). */
  #checkCandidateUpToDate(voter: Watched, term: Term, candidate: NodeId): void {
    const candidateNode = this.#nodes.get(candidate)
    if (candidateNode === undefined || !candidateNode.isUp) return
    // Another candidate won while the reply waited for the disk, so the voter now has that leader's log.
    if (voter.head().leader !== 0) return
    const { role, term: itsTerm, lastIndex: its } = candidateNode.head()
    if (role !== 'candidate' || itsTerm !== term) return
    const { lastIndex: own } = voter.head()
    const [itsLast, ownLast] = [candidateNode.termAt(its) ?? 0, voter.termAt(own) ?? 0]
    const isComplete = itsLast === ownLast ? its >= own : itsLast > ownLast
    assert(isComplete, 'a vote goes to a log as complete as the voter’s', { voter: voter.id, candidate })
  }

  /** The term of an entry in a node's log. Compacted entries are looked up among the committed ones. */
  #termAt(node: Watched, index: number): number | undefined {
    if (index === 0) return 0
    if (index < node.base.index) return this.#committed[index - 1]?.term
    return node.termAt(index)
  }

  /** Whether a majority made the entry durable, in both voter sets if the configuration is joint. */
  #isOnMajority(entry: Committed, configuration: Configuration): boolean {
    const { voters, votersOutgoing } = configuration
    const byMajority = (members: readonly NodeId[]): boolean => {
      const holders = members.filter((id) => this.#nodes.get(id)?.held(entry.index, entry.term) === true)
      return holders.length * 2 > members.length
    }
    return byMajority(voters) && (!isJoint(configuration) || byMajority(votersOutgoing))
  }
}
