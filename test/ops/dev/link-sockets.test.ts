import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import type { LinkFault } from '../../../src/ops/dev/control.ts'
import { LinkSockets } from '../../../src/ops/dev/link-sockets.ts'
import { WAIT } from '../../../harness/wait.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'

const OUT = { from: 1, to: 2 }
const IN = { from: 2, to: 1 }

/** Member 1 dials member 2, which echoes. */
async function link(...initial: LinkFault[]) {
  const accepted: Socket[] = []
  const server = createServer((socket) => accepted.push(socket.on('error', () => undefined).pipe(socket)))
  await once(server.listen(0, '127.0.0.1'), 'listening')
  const target = { host: '127.0.0.1', port: (server.address() as AddressInfo).port }
  const clock = new ManualClock()
  const sockets = new LinkSockets(clock)
  const set = (...faults: LinkFault[]): void => {
    sockets.setFaults({ type: 'setLinkFaults', member: 1, peerPorts: [1, target.port, 3], faults })
    clock.advance(0)
  }
  set(...initial)
  const socket = sockets.connect(target)
  let heard = ''
  socket.on('data', (chunk) => (heard += String(chunk))).on('end', () => (heard += '<end>'))
  onTestFinished(() => {
    set()
    for (const one of [socket, ...accepted]) one.destroy()
    server.close()
  })
  /** A round trip on another connection, after which everything that was sent before it has arrived. */
  const settle = (): Promise<unknown> => once(connect(target).end('x').resume(), 'close')
  await settle()
  return { socket, accepted, clock, set, settle, heard: () => heard }
}

test('a link without a fault needs no timer, also while other links are cut', async () => {
  const { socket, heard } = await link({ from: 1, to: 3, isCut: true }, { from: 3, to: 2, isCut: true })
  socket.write('a')
  await expect.poll(heard, WAIT).toBe('a')
})

test('a cut holds one direction back, and the heal delivers it in order', async () => {
  const { socket, accepted, set, heard } = await link()
  set({ ...OUT, isCut: true })
  socket.write('a')
  accepted[0]?.write('1')
  await expect.poll(heard, WAIT).toBe('1')
  expect(socket.bytesWritten).toBe(0)
  set({ ...IN, isCut: true })
  socket.write('b')
  await expect.poll(() => socket.bytesRead, WAIT).toBe(3)
  accepted[0]?.end()
  await expect.poll(() => socket.readableEnded, WAIT).toBe(true)
  expect(heard()).toBe('1')
  set()
  expect(heard()).toBe('1ab<end>')
})

test('a close does not cross a cut', async () => {
  const { socket, accepted, set, settle } = await link()
  set({ ...OUT, isCut: true })
  socket.write('abandoned')
  socket.destroy()
  await settle()
  expect(accepted[0]?.readableEnded).toBe(false)
  set()
  await expect.poll(() => accepted[0]?.readableEnded, WAIT).toBe(true)
  expect(accepted[0]?.bytesRead).toBe(0)
})

test('a socket that both sides have given up is freed during a fault', async () => {
  const { socket, accepted } = await link({ ...OUT, delayMs: 600_000 })
  socket.destroy()
  accepted[0]?.destroy()
  await expect.poll(() => socket.destroyed, WAIT).toBe(true)
})

test.each([OUT, IN])('a dial waits while the link from $from to $to is cut', async (direction) => {
  const { socket, set, heard } = await link({ ...direction, isCut: true })
  socket.write('a')
  expect(socket.pending).toBe(true)
  set()
  await expect.poll(heard, WAIT).toBe('a')
})

test('a dial that was given up during a cut does not connect after the heal', async () => {
  const { socket, set } = await link({ ...OUT, isCut: true })
  socket.destroy()
  set()
  expect(socket).toMatchObject({ connecting: false, destroyed: true })
})

test('delays do not add up between writes, and jitter keeps their order', async () => {
  const { socket, clock, heard } = await link({ ...OUT, delayMs: 100, jitterMs: 40 })
  for (const letter of 'abcdefgh') socket.write(letter)
  clock.advance(59)
  expect(socket.bytesWritten).toBe(0)
  clock.advance(82)
  await expect.poll(heard, WAIT).toBe('abcdefgh')
})
