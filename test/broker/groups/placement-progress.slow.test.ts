import { expect, test } from 'vitest'
import type { TopicBacklog } from '../../../src/base/cluster/broker-groups.ts'
import type { QueueOffset } from '../../../src/base/brand.ts'
import { PlacementProgress } from '../../../src/broker/groups/placement-progress.ts'
import { plainPolicy } from '../../../src/broker/machine/catalog/group-policy.ts'
import type { Command } from '../../../src/broker/machine/commands.ts'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import { fifoMessage, joinAs, keyOf, place, placement } from '../machine/support/cluster.ts'
import type { Harness } from '../machine/support/harness.ts'
import { KeepingScene } from '../machine/support/keeping-scene.ts'
import { LiteScene } from '../machine/support/lite-scene.ts'
import { requestKey, sendOf } from '../machine/support/messages.ts'
import { receiptsOf, Scene } from '../machine/support/scene.ts'
import { OrderScene } from '../support/order-scene.ts'

const [STAYS, LEAVES] = [keyOf('a', 'ab'), keyOf('b', 'ab')]

/** Fences the topic in group `a`, and returns a reader of its blockers. */
function fence(scene: Harness, topic: string, value = placement(2, 'a', 'ab')) {
  scene.apply([joinAs('a'), place(topic, value)])
  const progress = new PlacementProgress(scene.machine, () => Promise.resolve())
  return async (): Promise<readonly TopicBacklog[] | undefined> => (await progress.read(topic))?.blockers
}

function withMessages(count: number): Scene {
  const scene = new Scene({ messageType: 2 })
  for (let id = 0; id < count; id++) scene.one(sendOf(1, [fifoMessage(id, LEAVES)]))
  return scene
}

function pulled(groupId: number, offset: number): Command {
  return {
    type: 'updateOffset',
    request: requestKey(offset),
    groupId,
    queue: 1,
    offset: offset as QueueOffset,
  }
}

test('unread and in-flight messages block, and those after the fence do not', async () => {
  const scene = withMessages(2)
  const blockers = fence(scene, 'orders')
  expect(await blockers()).toEqual([{ topic: 'orders', consumerGroup: 'shop', messages: 2 }])
  scene.one(sendOf(1, [fifoMessage(9, STAYS)]))
  const receipts = receiptsOf(scene.claim())
  scene.ack(receipts.slice(1, 2))
  expect(await blockers()).toHaveLength(1)
  scene.ack(receipts.slice(0, 1))
  expect(await blockers()).toEqual([])
})

test('a later fence waits for the messages that followed an earlier one', async () => {
  const scene = withMessages(0)
  const blockers = fence(scene, 'orders')
  expect(await blockers()).toEqual([])
  scene.apply([place('orders', placement(3, 'a')), sendOf(1, [fifoMessage(1, LEAVES)])])
  scene.one(place('orders', placement(4, 'a', 'ab')))
  expect(await blockers()).toMatchObject([{ messages: 1 }])
})

test('a parked message blocks although the cursor has passed it', async () => {
  const scene = new OrderScene()
  scene.send('a1', 'a2', 'b1')
  const blockers = fence(scene, 'carts')
  const held = [...scene.receive({ max: 1 }), ...scene.receive({ max: 1 })]
  scene.ack(held)
  expect(scene.machine.consumer(1, 1)).toMatchObject({ cursor: 3, inFlight: 0, parked: 1 })
  expect(await blockers()).toMatchObject([{ consumerGroup: 'shop', messages: 1 }])
  scene.ack(scene.receive())
  expect(await blockers()).toEqual([])
})

test('pull consumers block until their stored offsets pass the fence, with or without a cursor', async () => {
  const scene = withMessages(4)
  scene.apply([
    { type: 'contact', group: 'puller', topicId: null, timeOffsets: [] },
    pulled(2, 1),
    pulled(1, 4),
  ])
  const blockers = fence(scene, 'orders')
  expect(await blockers()).toEqual([{ topic: 'orders', consumerGroup: 'puller', messages: 3 }])
  scene.one({ ...pulled(2, 4), request: requestKey(99) } as Command)
  expect(await blockers()).toEqual([])
})

test('messages block while no consumer group reads the topic', async () => {
  const scene = withMessages(2)
  scene.one({ type: 'deleteGroup', name: 'shop' })
  expect(await fence(scene, 'orders')()).toEqual([{ topic: 'orders', consumerGroup: '', messages: 2 }])
})

test('a group that loses no key has no blockers', async () => {
  expect(await fence(withMessages(2), 'orders', placement(2, 'ab', 'a'))()).toEqual([])
  expect(await fence(withMessages(2), 'orders', placement(2, 'ab', 'b'))()).toHaveLength(1)
})

test('a forward blocks until it has copied, and then the consumers of its target do', async () => {
  const scene = withMessages(1)
  scene.ack(receiptsOf(scene.claim()))
  scene.apply([
    { type: 'createTopic', name: 'copy', messageType: 2, queueCount: 1 },
    { type: 'contact', group: 'shop', topicId: 2, timeOffsets: [] },
    { type: 'startForward', from: 1, to: 2, start: 'earliest' },
  ])
  const blockers = fence(scene, 'orders')
  expect(await blockers()).toEqual([{ topic: 'orders', consumerGroup: '', forwardTo: 'copy', messages: 1 }])
  const parts = [{ queue: 1, start: 0 as QueueOffset, end: 1 as QueueOffset }]
  scene.one({ type: 'forward', from: 1, to: 2, parts, messages: [fifoMessage(0, LEAVES)] })
  expect(await blockers()).toEqual([{ topic: 'copy', consumerGroup: 'shop', messages: 1 }])
  scene.ack(receiptsOf(scene.claim({ parts: [{ queue: 2 }] })))
  expect(await blockers()).toEqual([])
})

test('only the lite topics that move block', async () => {
  const scene = new LiteScene()
  scene.open([STAYS, LEAVES])
  scene.sync(1, 'add', [STAYS, LEAVES])
  scene.send(STAYS, 5)
  scene.send(LEAVES, 2)
  const blockers = fence(scene, 'parent')
  const held = scene.claim(1, LEAVES)
  expect(await blockers()).toEqual([{ topic: 'parent', consumerGroup: 'lite', messages: 2 }])
  scene.ack(held)
  expect(await blockers()).toEqual([])
})

const KEEP = { queueCount: null, permission: null, retentionMs: null, keepUnconsumed: true }

/** Adds a consumer group to a topic, and returns its id. */
function join(scene: Harness, name: string, from: 'earliest' | 'latest', topicId = 1): number {
  scene.one({ type: 'createGroup', name, start: { from }, ...plainPolicy(3) })
  return scene.one({ type: 'contact', group: name, topicId, timeOffsets: [] }).groupId
}

test('messages that wait for a first reader block until one has finished them', async () => {
  const scene = new KeepingScene({ messageType: 2 })
  scene.apply([{ type: 'deleteGroup', name: 'shop' }, sendOf(1, [fifoMessage(1, LEAVES)])])
  join(scene, 'monitor', 'latest')
  const blockers = fence(scene, 'orders')
  expect(await blockers()).toEqual([{ topic: 'orders', consumerGroup: '', messages: 1 }])
  const groupId = join(scene, 'billing', 'earliest')
  const receipts = receiptsOf(scene.claim({ groupId }), groupId)
  expect(await blockers()).toEqual([{ topic: 'orders', consumerGroup: 'billing', messages: 1 }])
  scene.ack(receipts)
  expect(await blockers()).toEqual([])
})

test("messages that wait for a first reader in a forward's target block", async () => {
  const scene = new KeepingScene({ messageType: 2, keeps: false })
  scene.one(sendOf(1, [fifoMessage(0, LEAVES)]))
  scene.ack(receiptsOf(scene.claim()))
  const parts = [{ queue: 1, start: 0 as QueueOffset, end: 1 as QueueOffset }]
  scene.apply([
    { type: 'createTopic', name: 'copy', messageType: 2, queueCount: 1 },
    { type: 'updateTopic', name: 'copy', ...KEEP },
    { type: 'startForward', from: 1, to: 2, start: 'earliest' },
    { type: 'forward', from: 1, to: 2, parts, messages: [fifoMessage(0, LEAVES)] },
  ])
  join(scene, 'monitor', 'latest', 2)
  expect(await fence(scene, 'orders')()).toEqual([{ topic: 'copy', consumerGroup: '', messages: 1 }])
})

test('a lite topic that waits for a first reader blocks, also behind a reader that skipped its messages', async () => {
  const scene = new LiteScene()
  scene.apply([
    { type: 'activate', level: NEWEST_LEVEL },
    { type: 'updateTopic', name: 'parent', ...KEEP },
  ])
  scene.open([STAYS, LEAVES])
  scene.send(STAYS, 5)
  scene.send(LEAVES, 2)
  const blockers = fence(scene, 'parent')
  const waiting = [{ topic: 'parent', consumerGroup: '', messages: 2 }]
  expect(await blockers()).toEqual(waiting)
  scene.sync(1, 'add', [LEAVES], { newPositions: [{ queue: scene.queueOf(LEAVES), offset: 2 }] })
  expect(scene.machine.consumer(1, scene.queueOf(LEAVES))).toMatchObject({ cursor: 2 })
  expect(await blockers()).toEqual(waiting)
  scene.one({ type: 'purge', queues: [{ queue: scene.queueOf(LEAVES), minOffset: 2 }] })
  expect(await blockers()).toEqual([])
})
