/** What clients send, read as turns of the event loop have time for it. */
import type { Socket } from 'node:net'
import type { Turns } from '../../base/turns.ts'

/** Hands each chunk of the socket to `read`, in order and before the socket's end. One that has to wait stays in the socket. */
export function readInTurns(socket: Socket, turns: Turns, read: (chunk: Buffer) => void): void {
  let isItsTurn = false
  const goOn = (): void => {
    isItsTurn = true
    socket.resume()
  }
  socket.on('data', (chunk: Buffer) => {
    if (isItsTurn || turns.hasTime) {
      isItsTurn = false
      read(chunk)
      return
    }
    socket.pause()
    socket.unshift(chunk)
    turns.later(goOn)
  })
}
