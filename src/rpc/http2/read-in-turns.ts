/** Reads from client sockets within the time budget of each event loop turn. */
import type { Socket } from 'node:net'
import type { Turns } from '../../base/turns.ts'

/**
 * A connection that has waited can read this much before it waits again. With one chunk per turn, a saturated leader
 * would create small entries, and every entry has a fixed cost on each member.
 */
const QUANTUM_BYTES = 256 * 1024
/** A smaller chunk shows that the connection has no backlog, and ends its quantum. This is the size of a TLS record. */
const BACKLOG_CHUNK_BYTES_MIN = 16 * 1024

/** Passes each chunk to `read`, in order and before the socket ends. A deferred chunk stays in the socket's buffer. */
export function readInTurns(socket: Socket, turns: Turns, read: (chunk: Buffer) => void): void {
  let isItsTurn = false
  let quantumBytes = 0
  const goOn = (): void => {
    isItsTurn = true
    quantumBytes = QUANTUM_BYTES
    socket.resume()
  }
  socket.on('data', (chunk: Buffer) => {
    if (isItsTurn || (quantumBytes > 0 ? turns.hasTimeToContinue : turns.hasTime)) {
      isItsTurn = false
      quantumBytes = chunk.length < BACKLOG_CHUNK_BYTES_MIN ? 0 : quantumBytes - chunk.length
      read(chunk)
      return
    }
    socket.pause()
    socket.unshift(chunk)
    turns.later(goOn)
  })
}
