/** Two members' link monitors, joined by real `Connection`s on sockets that the test can block. */
import { EventEmitter } from 'node:events'
import type { Socket } from 'node:net'
import { expect, test } from 'vitest'
import { nodeId } from '../../../src/base/brand.ts'
import { IDLE_TICKS } from '../../../src/dledger/link-health/idle-link.ts'
import { LinkMonitor } from '../../../src/dledger/link-health/link-monitor.ts'
import { Connection } from '../../../src/dledger/peers/connection.ts'
import { FrameKind } from '../../../src/dledger/peers/frame-codec.ts'
import { QuietLogger } from '../../support/simulated/manual-clock.ts'

const SLOTS = 8
const BULK = 6
const PEER = nodeId(9)

class TestSocket extends EventEmitter {
  readonly writableLength = 0
  other: TestSocket | undefined
  /** A larger write blocks the socket for good, as a dropped TCP segment does. */
  bytesMax = Infinity
  /** System calls: the pieces between `cork` and `uncork` count once. */
  writes = 0
  #isCorked = false

  write(bytes: Uint8Array) {
    if (!this.#isCorked) this.writes++
    if (bytes.length > this.bytesMax) this.bytesMax = 0
    else this.other?.emit('data', Buffer.from(bytes))
  }

  setNoDelay() {}

  cork() {
    this.#isCorked = true
  }

  uncork() {
    this.#isCorked = false
    this.writes++
  }

  destroy() {}
}

function side(sender: number) {
  const sockets = Array.from({ length: SLOTS }, () => new TestSocket())
  const slots = sockets.map(
    (socket) => new Connection(socket as unknown as Socket, { frame() {}, ended() {} }),
  )
  for (const connection of slots) connection.bindIn(0)
  const monitor = new LinkMonitor(sender, 225, new QuietLogger())
  const tick = () => {
    const up = slots.map((connection) => (connection.ended ? undefined : connection))
    monitor.tick(new Map([[PEER, { slots: up, bulk: up[BULK] }]]), 225)
    for (const connection of slots) {
      connection.tick(true)
      connection.flush()
    }
  }
  const ended = () => slots.flatMap((connection, slot) => (connection.ended ? [slot] : []))
  return { sockets, slots, monitor, tick, ended }
}

/** `bytes` is the size of a frame that the first member sends in every tick. */
function link(ticks: number, bytes: number) {
  const [a, b] = [side(1), side(2)] as const
  for (const [slot, socket] of a.sockets.entries()) {
    socket.other = b.sockets[slot]
    Object.assign(b.sockets[slot] ?? {}, { other: socket })
  }
  const run = (count: number, size = bytes) => {
    for (const socket of b.sockets) socket.writes = 0
    for (let n = 0; n < count; n++) {
      a.slots[0]?.send(FrameKind.raft, [new Uint8Array(size)], 1)
      a.tick()
      b.tick()
    }
    return b.sockets.reduce((sum, { writes }) => sum + writes, 0)
  }
  const ticksUntil = (isMet: () => boolean, size = bytes) => {
    let count = 0
    for (; !isMet() && count < 200; count++) run(1, size)
    return count
  }
  const block = (slots: readonly number[], bytesMax = 0) => {
    for (const { sockets } of [a, b])
      for (const slot of slots) Object.assign(sockets[slot] ?? {}, { bytesMax })
  }
  run(ticks)
  return { a, b, run, ticksUntil, block }
}

const HEARTBEAT = 42
const DATA = 200
const PHASES = Array.from({ length: SLOTS }, (_, phase) => 2 * IDLE_TICKS + phase)
const ALL = Array.from({ length: SLOTS }, (_, slot) => slot)

test('an idle link carries one keepalive per tick, and stays sound and connected', () => {
  const { a, b, run } = link(2 * IDLE_TICKS, HEARTBEAT)
  expect(run(12)).toBe(12)
  expect(run(640)).toBeLessThanOrEqual(640 + 14)
  expect([a.ended(), b.ended(), a.monitor.isSound(PEER), b.monitor.isSound(PEER)]).toEqual([
    [],
    [],
    true,
    true,
  ])
})

test('data restores a keepalive on every connection at once, until the link is idle again', () => {
  const { run } = link(2 * IDLE_TICKS, HEARTBEAT)
  expect(run(1, DATA)).toBe(SLOTS)
  expect(run(IDLE_TICKS - 1)).toBe((IDLE_TICKS - 1) * SLOTS)
  run(1)
  expect(run(4)).toBe(4)
})

test.each([
  ['stays idle through a poll', 1, 1],
  ['becomes busy with many small calls', 4, SLOTS],
])('an idle link %s', (_, calls, keepalives) => {
  const { a, run } = link(2 * IDLE_TICKS, HEARTBEAT)
  for (let n = 0; n < calls; n++) a.slots[4]?.send(FrameKind.call, [new Uint8Array(300)], 1)
  expect([run(1), run(1)][1]).toBe(keepalives)
})

test('a peer that never reports an idle link gets every keepalive', () => {
  const { a, run } = link(0, HEARTBEAT)
  for (const one of a.slots) {
    const take = one.takeArrivals.bind(one)
    one.takeArrivals = () => ({ ...take(), hasData: true })
  }
  expect(run(100)).toBe(100 * SLOTS)
})

test.each(PHASES)(
  'after %i ticks, a silent peer is noticed as early on an idle link as on a busy one',
  (ticks) => {
    const [idle, busy] = [HEARTBEAT, DATA].map((bytes) => {
      const { a, block, ticksUntil } = link(ticks, bytes)
      block(ALL)
      return ticksUntil(() => a.ended().length === SLOTS)
    })
    expect(busy).toBe(5)
    expect(idle).toBe(busy)
  },
)

test.each(PHASES)(
  'after %i idle ticks, dead connections end within a rotation more, and no others',
  (ticks) => {
    for (const dead of [[3], [1, 3, 5, 7]]) {
      const { a, b, block, ticksUntil, run } = link(ticks, HEARTBEAT)
      block(dead)
      expect(ticksUntil(() => a.ended().length + b.ended().length === 2 * dead.length)).toBeLessThanOrEqual(
        5 + SLOTS,
      )
      run(20)
      expect([a.ended(), b.ended()]).toEqual([dead, dead])
    }
  },
)

test.each(PHASES)(
  'after %i idle ticks, the first data that is lost impairs the link as early as on a busy one',
  (ticks) => {
    const [idle, busy] = [HEARTBEAT, DATA].map((bytes) => {
      const { b, block, ticksUntil } = link(ticks, bytes)
      block([0], DATA)
      return ticksUntil(() => b.monitor.impairmentOf(PEER) !== undefined, 10 * DATA)
    })
    expect(busy).toBeLessThan(10)
    expect(idle).toBe(busy)
  },
)

test('an idle link that drops large packets is found by the padding, whenever the fault begins', () => {
  for (let ticks = 2 * IDLE_TICKS; ticks < 100; ticks++) {
    const { b, block, ticksUntil } = link(ticks, HEARTBEAT)
    block(ALL, 1000)
    expect(ticksUntil(() => b.monitor.impairmentOf(PEER) !== undefined)).toBeLessThan(64)
  }
})
