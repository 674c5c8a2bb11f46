/**
 * Detects that a peer's process has exited: the peer or its OS closed a connection, and a new one is refused. Silence
 * never counts, nor does a connection that can be re-established, so a live leader survives connection resets. Pure.
 */
import { unreachable } from '../../base/assert.ts'
import type { NodeId } from '../../base/brand.ts'
import type { ConnectionEvent, Ending } from './index.ts'

export class PeerFailureDetector {
  readonly #closed = new Set<NodeId>()

  /** Returns true once, for the event that shows that its peer's process has exited. */
  provesExit(event: ConnectionEvent): boolean {
    switch (event.type) {
      case 'up':
        this.#closed.delete(event.peer)
        return false
      case 'down':
        if (isAnswer(event.ending)) this.#closed.add(event.peer)
        return false
      case 'unreached':
        return isAnswer(event.ending) && this.#closed.delete(event.peer)
      case 'refused':
        return false
      default:
        return unreachable(event)
    }
  }
}

/** Whether the peer or its OS actively ended the connection. */
function isAnswer(ending: Ending): boolean {
  return ending === 'closed' || ending === 'reset'
}
