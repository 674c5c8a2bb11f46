/** Detects that no member refuses this member's data directory any longer. Pure. */
import type { NodeId } from '../../base/brand.ts'
import type { ConnectionEvent } from './api.ts'

export class OwnRefusals {
  readonly #refusing = new Set<NodeId>()
  #hasEnded = false

  /** Returns true once, when each refusing peer has accepted this member or left the group. Silence withdraws nothing. */
  areEndedBy(event: ConnectionEvent, isMember: (id: NodeId) => boolean): boolean {
    if (event.type === 'refused' && event.refused === 'own' && event.folderRefused)
      this.#refusing.add(event.peer)
    if (event.type !== 'up' || event.direction !== 'out' || this.#refusing.size === 0 || this.#hasEnded)
      return false
    for (const peer of this.#refusing) if (peer === event.peer || !isMember(peer)) this.#refusing.delete(peer)
    this.#hasEnded = this.#refusing.size === 0
    return this.#hasEnded
  }
}
