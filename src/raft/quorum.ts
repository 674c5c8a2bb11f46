/**
 * Quorum arithmetic and vote counting. A joint configuration needs a majority in each of its two voter sets
 * (thesis 4.3).
 */
import { assert } from '../base/assert.ts'
import type { NodeId } from '../base/brand.ts'
import { isJoint } from './membership.ts'
import type { Configuration } from './types.ts'

/** The smallest size at which any two subsets of the voters intersect. */
export function majorityOf(voterCount: number): number {
  assert(voterCount >= 1, 'a group has a voter', { voterCount })
  return Math.floor(voterCount / 2) + 1
}

/**
 * The largest index that a majority has reached, given the index of every voter (thesis 3.5). Sorts
 * `reached` in place.
 */
export function majorityReached(reached: number[]): number {
  const needed = majorityOf(reached.length)
  sortDescending(reached)
  const index = reached[needed - 1]
  assert(index !== undefined, 'a majority is not larger than the group')
  return index
}

/** An insertion sort, because `Array.prototype.sort` allocates a work array for even three values. */
function sortDescending(values: number[]): void {
  for (let next = 1; next < values.length; next++) {
    const value = values[next] ?? 0
    let at = next
    for (; at > 0 && (values[at - 1] ?? 0) < value; at--) values[at] = values[at - 1] ?? 0
    values[at] = value
  }
}

/** The largest value that a majority of each voter set has reached. `reachedBy` is called only for voters. */
export function quorumReached(configuration: Configuration, reachedBy: (voter: NodeId) => number): number {
  const incoming = majorityReached(configuration.voters.map(reachedBy))
  if (!isJoint(configuration)) return incoming
  return Math.min(incoming, majorityReached(configuration.votersOutgoing.map(reachedBy)))
}

export type Tally = 'won' | 'lost' | 'open'

type Vote = 'yes' | 'yes, in doubt' | 'no'

/** The votes of one election. Duplicates and votes from non-voters do not count. */
export class Ballot {
  readonly #configuration: Configuration
  readonly #votes = new Map<NodeId, Vote>()

  constructor(configuration: Configuration) {
    this.#configuration = configuration
  }

  /** Counts the first answer of a voter; later ones change nothing. `inDoubt`: see doubt.ts. */
  count(voter: NodeId, granted: boolean, inDoubt = false): void {
    if (this.#votes.has(voter)) return
    const yes = inDoubt ? 'yes, in doubt' : 'yes'
    this.#votes.set(voter, granted ? yes : 'no')
  }

  /** `won` requires a win in each voter set; a loss in either set is `lost`. */
  get tally(): Tally {
    const incoming = this.#tallyOf(this.#configuration.voters)
    if (!isJoint(this.#configuration)) return incoming
    const outgoing = this.#tallyOf(this.#configuration.votersOutgoing)
    if (incoming === 'lost' || outgoing === 'lost') return 'lost'
    return incoming === 'won' ? outgoing : 'open'
  }

  /**
   * `won`: a majority without doubt granted the vote, or all voters did. `lost`: neither is possible any more.
   *
   * A majority without doubt has lost nothing, so one of its voters has each committed entry. The set of all voters has
   * each committed entry as long as any copy survives.
   */
  #tallyOf(voters: readonly NodeId[]): Tally {
    const count = (vote: Vote): number => voters.filter((voter) => this.#votes.get(voter) === vote).length
    const needed = majorityOf(voters.length)
    const [granted, inDoubt, refused] = [count('yes'), count('yes, in doubt'), count('no')]
    if (granted >= needed || granted + inDoubt === voters.length) return 'won'
    const grantedAtMost = voters.length - refused - inDoubt
    return refused > 0 && grantedAtMost < needed ? 'lost' : 'open'
  }
}
