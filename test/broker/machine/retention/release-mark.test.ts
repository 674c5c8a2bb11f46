import { expect, test, vi } from 'vitest'
import { HOUR_MS } from '../../../../src/base/units.ts'
import { encodeEntry } from '../../../../src/broker/machine/codec/entry-codec.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { ParkedPage } from '../../../../src/broker/machine/fifo/parked.ts'
import { age, stateOf } from '../support/aged.ts'
import { KeepingScene } from '../support/keeping-scene.ts'
import { receiptsOf } from '../support/scene.ts'

/** Ten messages, of which the group has consumed the first four. */
function consumed(options = {}) {
  const scene = new KeepingScene(options)
  scene.send(10)
  scene.ack(receiptsOf(scene.claim({ parts: [{ end: 4 }] })))
  return scene
}

const floorTo = (position: number) => ({ type: 'floor', rising: position, position })

test('no trim passes an undelivered message, whatever the leader asks', () => {
  const scene = consumed()
  scene.one({ type: 'trim', queues: [{ queue: 1, minOffset: 9 }] })
  expect(scene.machine.queue(1)).toMatchObject({ minOffset: 4, released: 4 })
  expect(scene.machine.losses().size).toBe(0)
})

test.each([{ level: 15 }, { keeps: false }])('with %o a trim is not checked', (options) => {
  expect(consumed(options).trim(9)).toBe(9)
})

test('the mark stops at the first undelivered message, never goes back, and survives a restart', () => {
  const scene = consumed()
  expect([scene.release(2), scene.release(9), scene.release(1)]).toEqual([2, 4, 4])
  scene.restart()
  expect(scene.machine.queue(1)).toMatchObject({ minOffset: 0, released: 4 })
})

test.each(['a late reader', 'a replay', 'the deletion of the last group'])(
  'what was released stays released after %s',
  (event) => {
    const scene = consumed()
    scene.release(4)
    if (event === 'a late reader') scene.join('debug')
    else if (event === 'a replay') scene.reset(0)
    else scene.one({ type: 'deleteGroup', name: 'shop' })
    expect([scene.release(10), scene.trim(10)]).toEqual([4, 4])
  },
)

test.each([false, true])('the mark waits for a held message until a trim strands it (FIFO: %s)', (fifo) => {
  const scene = new KeepingScene({ fifo })
  scene.send(10)
  const held = fifo ? scene.claimInOrder(2, 6) : scene.claim({ parts: [{ end: 6 }] })
  scene.ack(receiptsOf(held.slice(0, 2)))
  expect([scene.release(10), scene.trim(3), scene.release(10)]).toEqual([2, 3, 3])
  expect([scene.trim(10), scene.machine.heldBelowMinimum(1)]).toEqual([6, 4])
})

test.each([false, true])(
  'a held message lets no late reader keep the history behind it, and stays kept in a reset (FIFO: %s)',
  (fifo) => {
    const scene = new KeepingScene({ fifo })
    scene.send(10)
    scene.ack(receiptsOf(fifo ? scene.claimInOrder(2, 3) : scene.claim({ parts: [{ end: 3 }] }).slice(0, 2)))
    scene.ack(
      receiptsOf(fifo ? scene.claimInOrder(5, 8, { orderHash: 8 }) : scene.claim({ parts: [{ end: 8 }] })),
    )
    scene.release(10)
    const groupId = scene.join('late')
    scene.claim({ groupId, parts: [{ end: 1 }] })
    scene.one({
      type: 'resetOffsets',
      request: new Uint8Array(16),
      groupId,
      queues: [{ queue: 1, offset: 0 }],
    })
    scene.restart()
    expect(scene.machine.queue(1)).toMatchObject({ released: 2, keptFrom: 8 })
    scene.reset(0)
    scene.restart()
    expect([scene.machine.queue(1).keptFrom, scene.trim(10)]).toEqual([2, 2])
  },
)

test('a stranded message does not hold the mark back', () => {
  const scene = new KeepingScene()
  scene.send(10)
  scene.ack(receiptsOf(scene.claim({ parts: [{ end: 6 }] }).slice(1)))
  expect([scene.trim(1), scene.release(10)]).toEqual([1, 6])
})

test('a decision made under another retention time releases nothing', () => {
  const scene = consumed()
  scene.release(1)
  scene.update({ retentionMs: 90_000 })
  expect([scene.release(4), scene.trim(4), scene.trim(4, { retentionMs: 80_000 })]).toEqual([1, 1, 1])
  expect([scene.release(2, 90_000), scene.trim(4, { retentionMs: 90_000 })]).toEqual([2, 4])
})

test('expired messages are passed only if everything before them is delivered, and are no loss', () => {
  const scene = consumed()
  expect(scene.trim(8, { ended: { from: 5, reason: 'expired' } })).toBe(4)
  expect(scene.trim(8, { ended: { from: 4, reason: 'expired' } })).toBe(8)
  expect(scene.machine.losses().size).toBe(0)
  expect(scene.trim(9, { ended: { from: 8, reason: 'lost' } })).toBe(9)
  expect(scene.balance()).toEqual({ entered: 10, waiting: 1, acknowledged: 4, expired: 4, lost: 1 })
  expect(scene.machine.losses().get(1)).toMatchObject({ undelivered: 1 })
})

test('a late reader loses the released messages before the expired ones', () => {
  const scene = consumed()
  scene.release(4)
  const late = scene.join('late')
  scene.trim(6, { ended: { from: 4, reason: 'expired' } })
  expect(scene.balance(late)).toEqual({ entered: 10, waiting: 4, lost: 4, expired: 2 })
})

test.each([
  [false, 'expired', undefined],
  [true, 'expired', undefined],
  [false, 'lost', { undelivered: 0, unacknowledged: 3 }],
  [true, 'lost', { undelivered: 2, unacknowledged: 1 }],
])('the floor stays below kept stranded messages (FIFO: %s) until they end as %s', (fifo, reason, losses) => {
  const scene = new KeepingScene({ fifo })
  scene.send(4)
  if (fifo) scene.claimInOrder(1, 4)
  else scene.claim()
  scene.trim(3)
  for (const offsets of [[0], [1, 2, 3]]) {
    scene.one(floorTo(500))
    expect(scene.machine.floor).toBe(0)
    scene.one({ type: 'endStranded', reason, queue: 1, offsets })
  }
  scene.one(floorTo(500))
  expect([scene.machine.floor, scene.machine.balance(1)[reason]]).toEqual([500, 3])
  expect(scene.machine.losses().get(1)).toEqual(losses && expect.objectContaining(losses))
  expect(scene.machine.faults()).toEqual([])
})

test('nothing is released between the steps of a reset', () => {
  const scene = new KeepingScene({ bulkStepCostMax: 2 })
  scene.send(10)
  scene.claim()
  scene.startReset(0)
  scene.bulkStep()
  expect([scene.release(10), scene.trim(10)]).toEqual([0, 0])
  scene.finishBulk()
  expect(scene.balance()).toEqual({ entered: 10, waiting: 10 })
})

test('a forward is a reader, with or without groups', () => {
  const scene = consumed()
  scene.one({ type: 'createTopic', name: 'copy', messageType: 1, queueCount: 1 })
  scene.one({ type: 'startForward', from: 1, to: 2, start: 'earliest' })
  const forwardTo = (start, end) =>
    scene.one({ type: 'forward', from: 1, to: 2, parts: [{ queue: 1, start, end }], messages: [] })
  forwardTo(0, 2)
  expect([scene.release(10), scene.trim(10)]).toEqual([2, 2])
  scene.one({ type: 'deleteGroup', name: 'shop' })
  forwardTo(2, 7)
  expect(scene.trim(10)).toBe(7)
})

test.each([
  [16, 1],
  [17, 0],
])(
  'at level %i, a trim passes %i dead letters that only one of two readers has consumed',
  (level, trimmed) => {
    const scene = new KeepingScene({ level })
    scene.send(2)
    for (const [n, receipt] of receiptsOf(scene.claim()).entries()) {
      const pointer = scene.pointer(1, receipt.offset)
      scene.one({ type: 'forwardDead', request: new Uint8Array(16).fill(n + 1), receipt, pointer })
    }
    for (const group of ['fast', 'slow']) scene.one({ type: 'contact', group, topicId: 2, timeOffsets: [] })
    scene.ack(receiptsOf(scene.claim({ groupId: 2, parts: [{ queue: 2, end: 1 }] }), 2))
    scene.one({ type: 'releaseKept', queues: [{ queue: 2, end: 2, retentionMs: 0 }], barred: [] })
    expect(scene.machine.queue(2).released).toBe(0)
    scene.one({ type: 'trim', queues: [{ queue: 2, minOffset: 2 }] })
    expect(scene.machine.queue(2).minOffset).toBe(trimmed)
  },
)

test.each([
  [14, 16, 90_000, 10],
  [14, 16, 0, 0],
  [14, 15, 90_000, 0],
  [15, 16, 90_000, 0],
])(
  'the rise from level %i to %i, with a retention of %i ms, releases %i messages',
  (level, next, retentionMs, mark) => {
    const scene = consumed({ level, keeps: false })
    scene.update({ retentionMs })
    scene.one({ type: 'activate', level: next })
    expect(scene.machine.queue(1).released).toBe(mark)
  },
)

test('a position that nothing has read for long is found without a walk over the consumed offsets', () => {
  const scene = new KeepingScene()
  age(scene, 2 ** 16)
  scene.send(4)
  const { minOffset, nextOffset } = scene.machine.queue(1)
  // As on a follower, nothing has read the position so far.
  scene.ack(receiptsOf(scene.claim({ parts: [{ start: minOffset }] })).slice(0, 2))
  const lookups = vi.spyOn(stateOf(scene.machine).groups.consumer(1, 1).inFlight, 'has')
  expect(scene.release(nextOffset)).toBe(nextOffset - 2)
  expect(scene.machine.consumer(1, 1).committed).toBe(nextOffset - 2)
  expect(lookups.mock.calls.length).toBeLessThan(20)
})

test('a release reads the head of each parked page, and not every parked message', () => {
  const scene = new KeepingScene({ fifo: true, queues: 2 })
  scene.send(2_000)
  for (const queue of [1, 2]) {
    const { nextOffset } = scene.machine.queue(queue)
    scene.ack(receiptsOf(scene.claimInOrder(queue, nextOffset, { queue, orderHash: queue })))
  }
  const reads = vi.spyOn(ParkedPage.prototype, 'offset')
  const queues = [1, 2].map((queue) => ({ queue, end: 1_000, retentionMs: 0 }))
  scene.one({ type: 'releaseKept', queues, barred: [] })
  const count = reads.mock.calls.length
  reads.mockRestore()
  expect([1, 2].map((queue) => scene.machine.queue(queue).released)).toEqual([1, 2])
  expect(count).toBeLessThan(50)
})

test('the leader lists every message that holds the floor, also after the clocks were decades ahead', () => {
  const scene = consumed()
  scene.claim({ parts: [{ end: 5 }] })
  scene.trim(5)
  const aheadMs = 60 * 365 * 24 * HOUR_MS
  scene.one({ type: 'advance' }, aheadMs)
  const back = encodeEntry(scene.nowMs - aheadMs, [encodeCommand({ type: 'advance' })], 0, aheadMs)
  scene.applyData(Buffer.concat(back.chunks))
  expect([...scene.machine.stranded()]).toEqual([{ queue: 1, offset: 4 }])
})

test('a trim deletes nothing if a subscription has gone back into its range since the leader decided', () => {
  const scene = new KeepingScene({ keeps: false })
  scene.send(8)
  scene.reset(2)
  expect([
    scene.trim(2, { owedFrom: 6 }),
    scene.trim(3, { owedFrom: 6 }),
    scene.trim(3, { owedFrom: 2 }),
  ]).toEqual([2, 2, 3])
})
