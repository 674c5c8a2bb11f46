import { expect, test } from 'vitest'
import { subscriptionGroupName } from '../../../../src/base/amqp/names.ts'
import { queueOffset } from '../../../../src/base/brand.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import type { Command } from '../../../../src/broker/machine/commands.ts'
import { AmqpScene, DURABLE, Q, sourceOf, subscriptionOf, T } from '../support/amqp-scene.ts'
import { SMALL_WINDOWS } from '../support/harness.ts'
import { requestKey } from '../support/messages.ts'

const GROUP = subscriptionGroupName(DURABLE, 'c')

function subscribed(bulkStepCostMax: number, source = subscriptionOf()) {
  const scene = new AmqpScene({ ...SMALL_WINDOWS, bulkStepCostMax })
  const connection = scene.open()
  const link = scene.attach(connection, source)
  scene.send(connection, ['a', 'b', 'c', 'd', 'e', 'f'], { topicId: T })
  scene.take(link, 5)
  return { scene, connection, link }
}

function finishBulk(scene: AmqpScene): void {
  for (
    let operation = scene.machine.bulkOperation;
    operation !== undefined;
    operation = scene.machine.bulkOperation
  ) {
    scene.check()
    scene.one({ type: 'bulkStep', operation, items: scene.machine.bulkItems() })
  }
}

test.each<[Command, number]>([
  [{ type: 'deleteTopic', name: 't' }, 1],
  [{ type: 'deleteGroup', name: GROUP }, 2],
  [{ type: 'leaveTopic', group: GROUP, topic: 't' }, 2],
])('%o ends the links and the subscription that it concerns, at once or in steps', (command, linksLeft) => {
  for (const costMax of [4_096, 2]) {
    const { scene, connection } = subscribed(costMax)
    scene.attach(connection, sourceOf('t', { mode: 'topic' }))
    scene.attach(connection)
    expect(scene.one(command).type).toBe(costMax === 2 ? 'inProgress' : 'done')
    finishBulk(scene)
    expect(scene.machine.counts).toMatchObject({ amqpLinks: linksLeft, amqpSubscriptions: 0, groups: 1 })
    scene.check()
  }
})

test('during a reset in steps nothing is granted, and a subscription ends only after it', () => {
  const source = subscriptionOf({ isShared: true, subscription: { ...DURABLE, isDurable: false } })
  const { scene, connection, link } = subscribed(2, source)
  scene.one({
    type: 'resetOffsets',
    request: requestKey(1),
    groupId: 1,
    queues: [{ queue: 2, offset: queueOffset(0) }],
  })
  expect(scene.positions(link)).toEqual([])
  scene.detach(link)
  expect([scene.amqp.subscriptions.size, scene.outcome({ type: 'attach', connection, source })]).toEqual([
    1,
    'unavailable',
  ])
  finishBulk(scene)
  expect(scene.machine.counts).toMatchObject({ amqpSubscriptions: 0, groups: 0 })
})

test('a lookup at any step of a topic deletion leaves no link or subscription behind', () => {
  const { scene, connection } = subscribed(2)
  // The claims of a second group keep the deletion going after the subscription has left the topic.
  const queue = scene.attach(connection, sourceOf('t'))
  scene.take(queue, 5)
  scene.one({ type: 'deleteTopic', name: 't' })
  for (let operation; (operation = scene.machine.bulkOperation) !== undefined;) {
    expect(scene.outcome({ type: 'lookup', connection, subscription: DURABLE })).toBe('attached')
    scene.check()
    scene.one({ type: 'bulkStep', operation, items: scene.machine.bulkItems().slice(0, 1) })
  }
  expect(scene.machine.counts).toMatchObject({ amqpLinks: 0, amqpSubscriptions: 0 })
  scene.check()
})

test('a changed group policy wakes the links', () => {
  const scene = new AmqpScene()
  scene.attach(scene.open())
  scene.one({ type: 'updateGroup', name: 'JMS_QUEUE_q', ...plainPolicy(17) })
  expect(scene.changed()).toEqual([-Q])
})
