import { describe, expect, test } from 'vitest'
import { KeepingScene } from '../../support/keeping-scene.ts'
import { range, receiptsOf } from '../../support/scene.ts'

/** Of 40 messages the group holds the first 30, and a trim has passed 20. A FIFO group has two in flight. */
function holding(options) {
  const scene = new KeepingScene(options)
  scene.send(40)
  const held = options.fifo ? scene.claimInOrder(2, 30) : scene.claim({ parts: [{ end: 30 }] })
  while (scene.one({ type: 'trim', queues: [{ queue: 1, minOffset: 20 }] }).type === 'unfinished');
  return { scene, receipts: receiptsOf(held) }
}

describe.each([
  { fifo: false },
  { fifo: true },
  { fifo: false, bulkStepCostMax: 1 },
  { fifo: true, bulkStepCostMax: 1 },
])('a reset with %o', (options) => {
  test.each([0, 1, 5, 20, 25, 35])('to offset %i does what its preview says', (target) => {
    const { scene, receipts } = holding(options)
    const kept = range(target, 20)
    expect(scene.machine.previewReset(1, 1, target)).toEqual({ skipped: target, kept: kept.length })
    expect(scene.reset(target) > 0).toBe('bulkStepCostMax' in options)
    expect(scene.machine.faults()).toEqual([])
    scene.restart()
    expect(scene.machine.consumer(1, 1).cursor).toBe(Math.max(target, 20))
    expect(scene.machine.balance(1)).toMatchObject({ entered: 40, skipped: target })
    expect(scene.ack(receipts.slice(0, 2))).toEqual([false, false])
    const again = options.fifo ? scene.claimLane(kept) : scene.claim({ parts: [{ again: kept }] })
    expect(again.map(({ offset, attempt }) => [offset, attempt])).toEqual(
      kept.map((one) => [one, 2 ** 16 + 1]),
    )
  })

  test('below level 16 drops every held message', () => {
    const { scene } = holding({ ...options, level: 15 })
    scene.reset(0)
    expect(scene.machine.consumer(1, 1)).toMatchObject({ cursor: 20, inFlight: 0, parked: 0 })
  })
})

test('a reset keeps the copy of a stranded message, and gives it all its attempts again', () => {
  const scene = new KeepingScene({ attemptsMax: 1 })
  scene.send(1)
  scene.claim()
  scene.trim(1)
  const pointer = scene.pointer(1, 0)
  const item = { queue: 1, offset: 0, position: pointer.position, stored: scene.bytesAt(pointer) }
  scene.one({ type: 'moveUp', items: [item] })
  scene.reset(0)
  expect([scene.visible(), scene.machine.movedCount]).toEqual([[0], 1])
})

test('a reset does not deliver again what was acknowledged out of order', () => {
  const scene = new KeepingScene({ fifo: true })
  scene.send(3)
  scene.ack(receiptsOf(scene.claimInOrder(3, 3).slice(1, 2)))
  scene.trim(3)
  expect([scene.machine.previewReset(1, 1, 0), scene.machine.heldBelowMinimum(1)]).toEqual([
    { skipped: 0, kept: 2 },
    2,
  ])
  scene.reset(0)
  expect(scene.balance()).toEqual({ entered: 3, inFlight: 2, acknowledged: 1 })
  expect(scene.claimLane([0, 2])).toHaveLength(2)
})
