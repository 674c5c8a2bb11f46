import { expect, test } from 'vitest'
import type { QueueOffset } from '../../../../src/base/brand.ts'
import { DESTINATION_KINDS } from '../../../../src/base/attributes/topic.ts'
import { utf8 } from '../../../../src/base/bytes.ts'
import { hash64 } from '../../../../src/base/encoding/hash64.ts'
import { DELETED_TOPICS_PER_GROUP_MAX } from '../../../../src/base/limits.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import {
  RECREATED_TOPICS_LEVEL,
  RECREATED_TOPIC_LOSSES_LEVEL,
} from '../../../../src/broker/machine/levels.ts'
import { TABLE_DELETED_TOPICS } from '../../../../src/broker/machine/rows/tables.ts'
import { Harness } from '../support/harness.ts'
import { LiteScene } from '../support/lite-scene.ts'
import { sendMany, sendOf, storedMessage } from '../support/messages.ts'

/** Group 1 is `shop`. */
class Catalog extends Harness {
  constructor(from: 'latest' | 'default' = 'latest', level = RECREATED_TOPICS_LEVEL) {
    super()
    this.apply([
      { type: 'activate', level },
      { type: 'createGroup', name: 'shop', start: { from }, ...plainPolicy(3) },
    ])
  }

  /** Creates a topic with five messages, and returns its queue. */
  create(name = 'orders'): number {
    this.one({ type: 'createTopic', name, messageType: 1, queueCount: 1 })
    const topic = this.machine.topic(name)
    this.one(sendMany(topic?.id ?? 0, 0, 5))
    return topic?.queues[0] ?? 0
  }

  /** Subscribes the group, and returns where it starts. */
  start(name = 'orders'): number | undefined {
    const topic = this.machine.topic(name)
    this.one({ type: 'contact', group: 'shop', topicId: topic?.id ?? 0, timeOffsets: [] })
    return this.machine.consumer(1, topic?.queues[0] ?? 0)?.cursor
  }

  deleteUnderGroup(name = 'orders'): void {
    this.create(name)
    this.start(name)
    this.one({ type: 'deleteTopic', name })
  }

  /** Trims a queue, and returns the undelivered messages that the group has lost so far. */
  lostAfterTrim(queue: number, minOffset: number): number {
    this.one({ type: 'trim', queues: [{ queue, minOffset: minOffset as QueueOffset }] })
    return this.machine.losses().get(1)?.undelivered ?? 0
  }

  get hasRow(): boolean {
    this.drain()
    return [...this.table.values()].some(({ key }) => key[1] === TABLE_DELETED_TOPICS)
  }
}

test('a group that starts at latest reads a recreated topic from its first message, also after a restart', () => {
  const catalog = new Catalog()
  catalog.deleteUnderGroup()
  catalog.restart()
  catalog.create()
  expect(catalog.start()).toBe(0)
  expect(catalog.hasRow).toBe(false)
})

test('it does so when the topic was recreated twice before the group came back', () => {
  const catalog = new Catalog()
  catalog.deleteUnderGroup()
  catalog.create()
  catalog.one({ type: 'deleteTopic', name: 'orders' })
  catalog.create()
  expect(catalog.start()).toBe(0)
})

test('what retention removed before the group came back counts as missed', () => {
  const catalog = new Catalog('default')
  catalog.deleteUnderGroup()
  const queue = catalog.create()
  catalog.one({ type: 'trim', queues: [{ queue, minOffset: 2 as QueueOffset }] })
  expect(catalog.start()).toBe(2)
  expect(catalog.machine.missed(1, queue)).toBe(2)
})

test('from level 15, a trim of a recreated topic counts once as a loss of a group that has not come back', () => {
  const catalog = new Catalog('latest', RECREATED_TOPIC_LOSSES_LEVEL - 1)
  catalog.deleteUnderGroup()
  const queue = catalog.create()
  expect(catalog.lostAfterTrim(queue, 1)).toBe(0)
  catalog.one({ type: 'activate', level: RECREATED_TOPIC_LOSSES_LEVEL })
  catalog.restart()
  expect(catalog.lostAfterTrim(queue, 3)).toBe(2)
  catalog.start()
  expect(catalog.lostAfterTrim(queue, 4)).toBe(3)
})

test('at that level, a group with a position loses what lies between that and the new minimum', () => {
  const catalog = new Catalog('latest', RECREATED_TOPIC_LOSSES_LEVEL)
  const queue = catalog.create()
  catalog.start()
  catalog.one(sendMany(1, 5, 5))
  expect([catalog.lostAfterTrim(queue, 5), catalog.lostAfterTrim(queue, 7)]).toEqual([0, 2])
})

test('a group loses nothing by a purge of a recreated topic, or in a topic that it has left or never read', () => {
  const catalog = new Catalog('latest', RECREATED_TOPIC_LOSSES_LEVEL)
  catalog.deleteUnderGroup()
  expect(catalog.lostAfterTrim(catalog.create('other'), 5)).toBe(0)
  const queue = catalog.create()
  catalog.one({ type: 'purge', queues: [{ queue, minOffset: 2 as QueueOffset }] })
  expect(catalog.lostAfterTrim(queue, 3)).toBe(1)
  catalog.one({ type: 'leaveTopic', group: 'shop', topic: 'orders' })
  expect(catalog.lostAfterTrim(queue, 5)).toBe(1)
})

test('a group loses nothing in the lite topics of a recreated parent, to which it has no subscription', () => {
  const scene = new LiteScene()
  const messageType = scene.machine.topic('parent')?.messageType ?? 0
  scene.apply([
    { type: 'activate', level: RECREATED_TOPIC_LOSSES_LEVEL },
    { type: 'deleteTopic', name: 'parent' },
    { type: 'createTopic', name: 'parent', messageType, queueCount: 2 },
    { type: 'openLite', topicId: 2, names: ['a'] },
  ])
  const queue = scene.machine.liteTopic(2, 'a')?.queue ?? 0
  scene.one(sendOf(2, [storedMessage(0, 'm', { messageType, hash: hash64(utf8('a')) })]))
  scene.one({ type: 'trim', queues: [{ queue, minOffset: 1 as QueueOffset }] })
  expect(scene.machine.queue(queue)?.minOffset).toBe(1)
  expect(scene.machine.losses().get(1)?.undelivered ?? 0).toBe(0)
})

test('the group of a deleted JMS queue loses nothing in a plain topic of the same name', () => {
  const catalog = new Catalog('latest', RECREATED_TOPIC_LOSSES_LEVEL)
  const destination = DESTINATION_KINDS.queue
  catalog.apply([
    { type: 'createTopic', name: 'orders', messageType: 127, queueCount: 1, destination },
    { type: 'deleteTopic', name: 'orders' },
  ])
  const groupId = catalog.machine.group('JMS_QUEUE_orders')?.id
  const queue = catalog.create()
  catalog.lostAfterTrim(queue, 3)
  expect(groupId).toBe(2)
  expect(catalog.machine.losses().get(2)?.undelivered ?? 0).toBe(0)
})

test('a group starts at latest in a topic that it has left or never read', () => {
  const catalog = new Catalog()
  catalog.deleteUnderGroup()
  catalog.create('other')
  expect(catalog.start('other')).toBe(5)
  catalog.create()
  catalog.one({ type: 'leaveTopic', group: 'shop', topic: 'orders' })
  expect(catalog.start()).toBe(5)
})

test('a group remembers only its most recently deleted topics, and nothing once it is deleted itself', () => {
  const catalog = new Catalog()
  for (let n = 0; n <= DELETED_TOPICS_PER_GROUP_MAX; n++) catalog.deleteUnderGroup(`t${n}`)
  catalog.restart()
  for (const name of ['t0', 't1']) catalog.create(name)
  expect([catalog.start('t0'), catalog.start('t1')]).toEqual([5, 0])
  catalog.one({ type: 'deleteGroup', name: 'shop' })
  expect(catalog.hasRow).toBe(false)
})

test('below its format level no row is written', () => {
  const catalog = new Catalog('latest', RECREATED_TOPICS_LEVEL - 1)
  catalog.deleteUnderGroup()
  expect(catalog.hasRow).toBe(false)
})
