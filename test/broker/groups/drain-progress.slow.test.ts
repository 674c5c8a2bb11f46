import { expect, test } from 'vitest'
import { drainProgress } from '../../../src/broker/groups/drain-progress.ts'
import { KeepingScene } from '../machine/support/keeping-scene.ts'
import { LiteScene } from '../machine/support/lite-scene.ts'
import { delayedMessage, sendOf, storedMessage } from '../machine/support/messages.ts'
import { receiptsOf, Scene } from '../machine/support/scene.ts'
import { OrderScene } from '../support/order-scene.ts'

test('a group is empty only when every consumer group has acknowledged everything', () => {
  const scene = new Scene()
  scene.one({ type: 'contact', group: 'audit', topicId: 1, timeOffsets: [] })
  scene.send(3)
  scene.ack(receiptsOf(scene.claim()))
  const held = receiptsOf(scene.claim({ groupId: 2 }), 2)
  const largest = [{ topic: 'orders', consumerGroup: 'audit', messages: 3 }]
  expect(drainProgress(scene.machine)).toMatchObject({ messages: 3, largest, isEmpty: false })
  scene.ack(held)
  expect(drainProgress(scene.machine)).toMatchObject({ messages: 0, largest: [], isEmpty: true })
})

test('timers, open transactions and forwards are counted', () => {
  const scene = new Scene({ messageType: 127 })
  scene.send(2)
  scene.ack(receiptsOf(scene.claim()))
  scene.apply([
    sendOf(1, [
      delayedMessage(10, scene.nowMs + 1_000),
      storedMessage(11, 'half', { messageType: 4, value: 0 }),
    ]),
    { type: 'createTopic', name: 'copy', messageType: 127, queueCount: 1 },
    { type: 'startForward', from: 1, to: 2, start: 'earliest' },
  ])
  const counts = { messages: 0, timers: 1, transactions: 1, deadLetters: 0, forwards: 2 }
  expect(drainProgress(scene.machine)).toEqual({ ...counts, largest: [], isEmpty: false })
})

test('timers and open transactions of a deleted topic do not block a drain', () => {
  const scene = new Scene({ messageType: 127 })
  const half = storedMessage(11, 'half', { messageType: 4, value: 0 })
  scene.apply([sendOf(1, [delayedMessage(10, scene.nowMs + 86_400_000), half])])
  scene.one({ type: 'deleteTopic', name: 'orders' })
  scene.one({ type: 'createTopic', name: 'orders', messageType: 127, queueCount: 1 })
  expect(drainProgress(scene.machine)).toMatchObject({ timers: 0, transactions: 0, isEmpty: true })
})

test('an unread dead letter is counted apart from messages', () => {
  const scene = new OrderScene({ attemptsMax: 1 })
  scene.send('a1')
  scene.receive()
  scene.later(60_000)
  scene.moveToDeadLetters()
  const largest = [{ topic: '%DLQ%shop', consumerGroup: '', messages: 1 }]
  expect(drainProgress(scene.machine)).toMatchObject({ messages: 0, deadLetters: 1, largest, isEmpty: false })
})

test('lite topics count with and without a subscriber', () => {
  const scene = new LiteScene()
  scene.open(['read', 'unread'])
  scene.sync(1, 'add', ['read'])
  scene.send('read', 3)
  scene.send('unread', 2)
  expect(drainProgress(scene.machine).largest).toEqual([
    { topic: 'parent', consumerGroup: 'lite', messages: 3 },
    { topic: 'parent', consumerGroup: '', messages: 2 },
  ])
})

test('messages that wait for a first reader count while their topic keeps them', () => {
  const scene = new KeepingScene()
  scene.one({ type: 'deleteGroup', name: 'shop' })
  scene.send(3)
  scene.join('monitor', 'latest')
  const largest = [{ topic: 'orders', consumerGroup: '', messages: 3 }]
  expect(drainProgress(scene.machine)).toMatchObject({ messages: 3, largest, isEmpty: false })
  scene.update({ keepUnconsumed: false })
  expect(drainProgress(scene.machine)).toMatchObject({ isEmpty: true })
})
