/**
 * Tracks the group's configurations. A configuration takes effect when it is appended, and is reverted if its entry is
 * truncated (thesis 4.1). Changes use joint consensus (thesis 4.3): one entry combines the old and new voters, and
 * once a majority of both has it, a second entry removes the old voters.
 */
import { assert } from '../base/assert.ts'
import { logIndex, type LogIndex, type NodeId } from '../base/brand.ts'
import { NOOP_RECORD_BYTES } from './noop.ts'
import type { Configuration, ConfigurationAt } from './types.ts'

/** The fixed part of a configuration record's body: a version and three counts. */
const BODY_HEAD_BYTES = 8
const ID_BYTES = 4

/** The size of a configuration's record. The shell must write exactly this many bytes. */
export function configurationRecordBytes(configuration: Configuration): number {
  const { voters, votersOutgoing, learners, details } = configuration
  const ids = voters.length + votersOutgoing.length + learners.length
  return NOOP_RECORD_BYTES + BODY_HEAD_BYTES + ID_BYTES * ids + (details?.byteLength ?? 0)
}

/** The initial configuration. `voters` is empty on a joining node, which learns them from the leader. */
export function founding(voters: readonly NodeId[]): ConfigurationAt {
  return { index: logIndex(0), configuration: { voters, votersOutgoing: [], learners: [] } }
}

export function isJoint(configuration: Configuration): boolean {
  return configuration.votersOutgoing.length > 0
}

/** The final configuration that follows a joint one. */
export function withoutOutgoing(joint: Configuration): Configuration {
  return { ...joint, votersOutgoing: [] }
}

/** Whether `id` is in either voter set. */
export function isVoterOf(configuration: Configuration, id: NodeId): boolean {
  return configuration.voters.includes(id) || configuration.votersOutgoing.includes(id)
}

/** All voters of both sets, each once. */
export function votersOf({ voters, votersOutgoing }: Configuration): readonly NodeId[] {
  return votersOutgoing.length === 0 ? voters : [...new Set([...voters, ...votersOutgoing])]
}

/** The configurations of one log. */
export class Membership {
  // Rule: indexes are strictly increasing. The first configuration is the one in effect at the log's base.
  #known: ConfigurationAt[] = []
  // Rule: the last element of `#known`.
  #latest: ConfigurationAt

  constructor(known: readonly ConfigurationAt[]) {
    assert(known[0] !== undefined, 'a log has a configuration')
    this.#latest = known[0]
    for (const at of known) this.append(at)
  }

  /** The latest configuration in the log. It is in effect even if uncommitted. */
  get latest(): ConfigurationAt {
    return this.#latest
  }

  get current(): Configuration {
    return this.#latest.configuration
  }

  /** The configuration that a truncation of the latest would restore; `null` if it has been compacted. */
  get previous(): Configuration | null {
    return this.#known.at(-2)?.configuration ?? null
  }

  /** The configuration in effect at an entry of the log. */
  at(index: LogIndex): Configuration {
    const at = this.#known.findLast((known) => known.index <= index)
    assert(at !== undefined, 'the configuration is not compacted', { index })
    return at.configuration
  }

  append(at: ConfigurationAt): void {
    assert(isWhole(at.configuration), 'a configuration is valid', { index: at.index })
    const last = this.#known.at(-1)
    assert(last === undefined || at.index > last.index, 'configurations follow one another', {
      index: at.index,
    })
    this.#known.push(at)
    this.#latest = at
  }

  /** Drops the configurations at or after `index`. */
  truncateFrom(index: LogIndex): void {
    while (this.latest.index >= index) {
      const previous = this.#known.at(-2)
      assert(previous !== undefined, 'the first configuration is never truncated', { index })
      this.#known.pop()
      this.#latest = previous
    }
  }

  /** Drops the configurations before the one in effect at `index`. */
  forgetTo(index: LogIndex): void {
    this.#known.splice(
      0,
      this.#known.findLastIndex((known) => known.index <= index),
    )
    assert(this.latest.index >= (this.#known[0]?.index ?? 0), 'the first configuration stays')
  }

  /** Restarts from the configuration of a snapshot. */
  reset(at: ConfigurationAt): void {
    this.#known = []
    this.append(at)
  }
}

/** Valid means: no duplicates in a set, no incoming voter is a learner, and if joint, there are incoming voters. */
export function isWhole({ voters, votersOutgoing, learners }: Configuration): boolean {
  const isPlain = [voters, votersOutgoing, learners].every((ids) => new Set(ids).size === ids.length)
  const isDisjoint = voters.every((id) => !learners.includes(id))
  return isPlain && isDisjoint && (voters.length > 0 || votersOutgoing.length === 0)
}
