/**
 * Checks linearizable reads in the node ring. The leader supplies a read index, and any member that has applied it may
 * answer (thesis 6.4). The answer must include every write that was acknowledged before the read began.
 */
import { assert } from '../../../src/base/assert.ts'
import { BrokerError } from '../../../src/base/errors.ts'
import type { NodeMember } from './node-member.ts'
import type { Tally } from '../shared/tally.ts'

export class NodeReads {
  readonly #tally: Tally
  readonly #fail: (error: unknown) => void
  /** The highest `place` acknowledged to any client. */
  #acknowledged = 0

  /** `fail` is called for a stale read. */
  constructor(tally: Tally, fail: (error: unknown) => void) {
    this.#tally = tally
    this.#fail = fail
  }

  /** Records an acknowledged write. */
  acknowledged(place: number): void {
    this.#acknowledged = Math.max(this.#acknowledged, place)
  }

  /** Starts a read at `reader`, with a read index from `leader`, which may not be the real leader. */
  begin(leader: NodeMember, reader: NodeMember): void {
    this.#read(leader, reader, this.#acknowledged).catch((error: unknown) => {
      if (error instanceof BrokerError && error.outcome === 'none') this.#tally.add('reached: read refused')
      else this.#fail(error)
    })
  }

  async #read(leader: NodeMember, reader: NodeMember, place: number): Promise<void> {
    // If either member dies first, the read never completes.
    const { server, machine } = reader
    const index = await leader.server.requests.readIndex()
    await server.waitApplied(index, new AbortController().signal)
    const { stored } = machine
    assert(stored >= place, 'a read sees what was acknowledged before it', { index, stored, place })
    this.#tally.add(leader === reader ? 'reached: read' : 'reached: read of a follower')
  }
}
