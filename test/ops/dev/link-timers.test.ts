import { expect, test } from 'vitest'
import { LinkSockets } from '../../../src/ops/dev/link-sockets.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

test('a cut link holds its bytes without a timer', () => {
  const clock = new ManualClock()
  const sockets = new LinkSockets(clock)
  const faults = [{ from: 1, to: 2, isCut: true }]
  sockets.setFaults({ type: 'setLinkFaults', member: 1, peerPorts: [1, 2], faults })
  // A cut link is never dialed, so no server is needed.
  const socket = sockets.connect({ host: '127.0.0.1', port: 2 })
  socket.write('a')
  expect([socket.connecting, clock.timers]).toEqual([false, 0])
  socket.destroy()
})
