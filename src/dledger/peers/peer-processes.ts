/**
 * Admits one process of each member at a time. A member sends Raft messages only on connections that it dialled, so only
 * the process at a peer's address can vote or acknowledge. A process that merely dials in therefore yields to that one,
 * and otherwise the connected process stays.
 */
import type { NodeId } from '../../base/brand.ts'
import type { GreetingOrigin, PeerGreeting, Verdict } from './api.ts'

type Claim = GreetingOrigin & Pick<PeerGreeting, 'processId' | 'channel'>

export class PeerProcesses {
  /** Rule: the open connections of one peer belong to one process. */
  readonly #claims = new Map<NodeId, Claim[]>()
  /** The process at each peer's address that last refused this member as a duplicate. */
  readonly #refusers = new Map<NodeId, string>()

  /** The refusal of a second process; `null` if the greeting may proceed. */
  refusalOf(
    { fromId, processId, channel }: PeerGreeting,
    { direction, address }: GreetingOrigin,
  ): Verdict | null {
    const isAtAddress = direction === 'out' || this.#refusers.get(fromId) === processId
    const isRival = (held: Claim): boolean => {
      if (held.processId !== processId) return !isAtAddress || held.direction === 'out'
      // A clone with memory has the same process id. Probes use `bulk`, possibly by another route.
      const wouldReplace = direction === 'in' && held.direction === 'in' && held.channel === channel
      return wouldReplace && channel !== 'bulk' && held.address !== address
    }
    if (!this.#open(fromId).some(isRival)) return null
    const reason = `A second process of member ${fromId} runs at ${address}, probably on a clone of its machine, and is refused while the first is connected: stop one of them`
    return { accepted: false, code: 'duplicate-member', reason, folderRefused: false }
  }

  /** Records an admitted connection, and closes those of any other process. */
  admitted({ fromId, processId, channel }: PeerGreeting, origin: GreetingOrigin): void {
    for (const held of this.#open(fromId)) {
      if (held.processId !== processId)
        held.connection.end('replaced', "another process answers at the member's address")
    }
    this.#claims.set(fromId, [...this.#open(fromId), { ...origin, processId, channel }])
  }

  /**
   * A refusal also shows which process is at the peer's address. Without that, two members that have each admitted a clone
   * of the other would refuse each other for as long as the clones run.
   */
  refusedBy(peer: NodeId, processId: string): void {
    this.#refusers.set(peer, processId)
  }

  /** Whether this process answers at the peer's address. */
  isReached(peer: NodeId, processId: string): boolean {
    return this.#open(peer).some((held) => held.direction === 'out' && held.processId === processId)
  }

  #open(peer: NodeId): Claim[] {
    return (this.#claims.get(peer) ?? []).filter(({ connection }) => !connection.ended)
  }
}
