import { expect, test } from 'vitest'
import { stateOf } from '../support/aged.ts'
import { KeepingScene } from '../support/keeping-scene.ts'
import { requestKey } from '../support/messages.ts'
import { receiptsOf } from '../support/scene.ts'

test('every message is waiting, in flight or ended for one reason, also after a restart', () => {
  const scene = new KeepingScene({ keeps: false })
  scene.send(30)
  const [a, b, c, d, e, f, g] = receiptsOf(
    scene.claim({ parts: [{ end: 10, offsets: [0, 1, 2, 3, 4, 5, 6, 9] }] }),
  )
  scene.ack([a, b])
  scene.one({ type: 'expire', receipts: [c] })
  scene.one({ type: 'expire', receipts: [d], reason: 'filtered' })
  scene.one({ type: 'expire', receipts: [e], reason: 'skipped' })
  scene.one({ type: 'forwardDead', request: requestKey(1), receipt: f, pointer: scene.pointer(1, 5) })
  scene.ack([a, c, f])
  scene.trim(14)
  const ended = { acknowledged: 2, filtered: 3, deadLettered: 1, expired: 1 }
  expect(scene.balance()).toEqual({ entered: 30, waiting: 16, inFlight: 2, ...ended, skipped: 1, lost: 4 })
  scene.restart()
  scene.ack([g])
  scene.one({ type: 'floor', rising: 500, position: 500 })
  scene.one({ type: 'purge', queues: [{ queue: 1, minOffset: 20 }] })
  expect(scene.balance()).toEqual({
    entered: 30,
    waiting: 10,
    ...ended,
    acknowledged: 3,
    skipped: 7,
    lost: 5,
  })
})

test('a FIFO message that is settled out of order keeps its reason through a restart', () => {
  const scene = new KeepingScene({ fifo: true })
  scene.send(6)
  const [a, b, c, d] = receiptsOf(scene.claimInOrder(4, 6))
  scene.one({ type: 'expire', receipts: [b] })
  scene.one({ type: 'expire', receipts: [c], reason: 'skipped' })
  scene.ack([d])
  scene.restart()
  expect(scene.balance()).toEqual({ entered: 6, waiting: 2, inFlight: 4 })
  scene.ack([a])
  expect(scene.balance()).toEqual({ entered: 6, waiting: 2, acknowledged: 2, expired: 1, skipped: 1 })
})

test('a message that a replay reads again enters again', () => {
  const scene = new KeepingScene()
  scene.send(5)
  scene.ack(receiptsOf(scene.claim().slice(0, 3)))
  scene.reset(1)
  expect(scene.balance()).toEqual({ entered: 7, waiting: 4, acknowledged: 3 })
})

test.each([
  [false, { type: 'leaveTopic', group: 'shop', topic: 'orders' }],
  [true, { type: 'deleteTopic', name: 'orders' }],
  [true, { type: 'purge', queues: [{ queue: 1, minOffset: 9 }] }],
])('all unconsumed messages (FIFO: %s) are skipped by %o', (fifo, command) => {
  for (const sizes of [{}, { bulkStepCostMax: 3 }]) {
    const scene = new KeepingScene({ fifo, ...sizes })
    scene.send(9)
    const held = fifo ? scene.claimInOrder(3, 6) : scene.claim({ parts: [{ end: 6 }] })
    scene.ack(receiptsOf(held.slice(1, 2)))
    while (scene.one(command).type === 'unfinished');
    scene.finishBulk()
    expect(scene.balance()).toEqual({ entered: 9, acknowledged: 1, skipped: 8 })
  }
})

test.each([false, true])('stored offsets count as acknowledgements (with a cursor too: %s)', (hasCursor) => {
  const scene = new KeepingScene({ keeps: false })
  scene.send(20)
  const { groupId } = scene.one({
    type: 'contact',
    group: 'pulls',
    topicId: hasCursor ? 1 : null,
    timeOffsets: [],
  })
  for (const offset of [0, 4, 6])
    scene.one({ type: 'updateOffset', request: requestKey(offset), groupId, queue: 1, offset })
  scene.trim(8)
  scene.one({ type: 'resetOffsets', request: requestKey(99), groupId, queues: [{ queue: 1, offset: 11 }] })
  expect(scene.balance(groupId)).toEqual({ entered: 20, waiting: 9, acknowledged: 6, lost: 2, skipped: 3 })
  expect(scene.machine.losses().get(groupId)).toMatchObject({ undelivered: 2 })
  scene.one({ type: 'deleteTopic', name: 'orders' })
  expect(scene.balance(groupId)).toEqual({ entered: 20, acknowledged: 6, lost: 2, skipped: 12 })
})

test('a classic group acknowledges by its commits, and a commit backwards lets messages enter again', () => {
  const scene = new KeepingScene()
  scene.send(10)
  scene.one({ type: 'setProtocol', groupId: 1, isClassic: true })
  for (const offset of [6, 4])
    scene.one({
      type: 'commitOffset',
      request: requestKey(offset),
      groupId: 1,
      queue: 1,
      offset,
      event: 'commit',
    })
  expect(scene.balance()).toEqual({ entered: 12, waiting: 6, acknowledged: 6 })
})

test('the counts begin at level 16, and end with their group', () => {
  const scene = new KeepingScene({ level: 15 })
  scene.send(5)
  const receipts = receiptsOf(scene.claim())
  scene.ack(receipts.slice(0, 2))
  expect(scene.machine.balance(1)).toBeUndefined()
  scene.one({ type: 'activate', level: 16 })
  scene.ack(receipts.slice(2, 3))
  expect(scene.balance()).toEqual({ entered: 3, inFlight: 2, acknowledged: 1 })
  scene.drain()
  scene.one({ type: 'deleteGroup', name: 'shop' })
  scene.restart()
  expect(scene.machine.balance(1)).toBeUndefined()
})

test('a cursor that passes a message without ending it stops the machine', () => {
  const scene = new KeepingScene()
  scene.send(5)
  stateOf(scene.machine).groups.consumer(1, 1).cursor++
  expect(scene.machine.faults()).toEqual(['a cursor has passed the settled and the held messages'])
  expect(() => scene.claim()).toThrow('a cursor has passed the settled and the held messages')
})

test('a count that rewinds and skips have driven to the largest safe integer stays there', () => {
  const scene = new KeepingScene()
  scene.send(10)
  stateOf(scene.machine).groups.byId.get(1).ended.counts.skipped = Number.MAX_SAFE_INTEGER - 15
  for (const offset of [10, 0, 10]) scene.reset(offset)
  scene.restart()
  expect(scene.balance()).toEqual({ entered: Number.MAX_SAFE_INTEGER, skipped: Number.MAX_SAFE_INTEGER })
  scene.send(1)
  expect(scene.balance()).toMatchObject({ entered: Number.MAX_SAFE_INTEGER, waiting: 1 })
})
