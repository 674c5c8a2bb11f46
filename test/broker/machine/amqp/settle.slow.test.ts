import { expect, test } from 'vitest'
import { queueOffset } from '../../../../src/base/brand.ts'
import { HOLDER_LEASE_MS } from '../../../../src/base/limits.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { UNCOUNTED_MAX } from '../../../../src/broker/machine/consume/consumer.ts'
import { AmqpScene, Q } from '../support/amqp-scene.ts'
import { requestKey } from '../support/messages.ts'

/** A connection that holds a, b and c of a group with two attempts. */
function holding() {
  const scene = new AmqpScene()
  scene.one({ type: 'createGroup', name: 'JMS_QUEUE_q', start: { from: 'earliest' }, ...plainPolicy(2) })
  const connection = scene.open()
  scene.send(connection, ['a', 'b', 'c'])
  const link = scene.attach(connection)
  return { scene, connection, link, receipts: scene.take(link) }
}

function exhausted({ machine }: AmqpScene): number[] {
  return machine.exhausted(machine.now, 9).map(({ offset }) => offset)
}

test('accept consumes a message, release keeps its delivery count, and fail raises it', () => {
  const { scene, connection, link, receipts } = holding()
  scene.changed()
  for (const [at, outcome] of (['accept', 'release', 'fail'] as const).entries())
    scene.settle(connection, receipts.slice(at, at + 1), outcome)
  expect(scene.changed()).toEqual([-Q])
  scene.check()
  const again = scene.take(link)
  expect(scene.shown(again)).toEqual(['b#1', 'c#2'])
  scene.settle(connection, again, 'fail')
  expect(exhausted(scene)).toEqual([2])
})

test('excuse raises the delivery count and uses no attempt, also beyond the limit of uncounted deliveries', () => {
  const { scene, connection, link, receipts } = holding()
  let held = receipts.slice(0, 1)
  for (let count = 0; count < UNCOUNTED_MAX + 3; count++) {
    scene.settle(connection, held, 'excuse')
    held = scene.take(link)
  }
  scene.check()
  expect(scene.shown(held)).toEqual([`a#${UNCOUNTED_MAX + 1}`])
  scene.settle(connection, held, 'fail')
  expect(exhausted(scene)).toEqual([])
})

test('a rejected message becomes a dead letter, and returns to the link after a redrive', () => {
  const { scene, connection, link, receipts } = holding()
  scene.settle(connection, receipts.slice(0, 1), 'reject')
  scene.check()
  expect([exhausted(scene), scene.take(link)]).toEqual([[0], []])
  const offset = queueOffset(0)
  const pointer = scene.pointer(1, offset)
  scene.one({ type: 'deadLetter', groupId: 1, queue: 1, items: [{ offset, ...pointer }] })
  const [queue = 0] = scene.machine.topic('%DLQ%JMS_QUEUE_q')?.queues ?? []
  scene.changed()
  scene.one({ type: 'redrive', groupId: 1, queue, start: offset, items: [{ ...pointer, topicId: Q }] })
  expect(scene.changed()).toEqual([-Q])
  expect(scene.shown(scene.take(link))).toEqual(['a#1'])
  scene.check()
})

test('a settlement skips what another connection holds, an earlier attempt, and a delivery from before a reset', () => {
  const { scene, connection, link, receipts } = holding()
  scene.settle(scene.open(), receipts, 'accept')
  scene.settle(connection, receipts, 'fail')
  expect(scene.take(link)).toHaveLength(3)
  scene.settle(connection, receipts, 'accept')
  expect(scene.machine.inFlightInAll).toBe(3)
  scene.one({
    type: 'resetOffsets',
    request: requestKey(1),
    groupId: 1,
    queues: [{ queue: 1, offset: queueOffset(0) }],
  })
  expect(scene.take(link)).toHaveLength(3)
  scene.settle(connection, receipts, 'accept')
  expect(scene.machine.inFlightInAll).toBe(3)
})

test('claims outlive their link, and an orderly close returns them undelivered', () => {
  const { scene, connection, link, receipts } = holding()
  scene.detach(link)
  scene.settle(connection, receipts.slice(0, 1), 'accept')
  scene.check()
  scene.close(connection)
  expect(scene.shown(scene.take(scene.attach(scene.open())))).toEqual(['b#1', 'c#1'])
})

test('a lost connection raises every delivery count, but only its first message uses up an attempt', () => {
  const { scene, connection } = holding()
  scene.close(connection, true)
  const second = scene.open()
  expect(scene.shown(scene.take(scene.attach(second)))).toEqual(['a#2', 'b#2', 'c#2'])
  scene.check()
  scene.maintain({ type: 'disconnect', connection: second })
  scene.check()
  expect(exhausted(scene)).toEqual([0])
  expect(scene.shown(scene.take(scene.attach(scene.open())))).toEqual(['b#3', 'c#3'])
})

test('the loss of a member uses no attempt', () => {
  const { scene, connection, link, receipts } = holding()
  scene.one({ type: 'activate', level: 15 })
  scene.settle(connection, receipts, 'fail')
  scene.take(link)
  const [holder = 0] = scene.amqp.holders.keys()
  scene.maintain({ type: 'endHolder', holder, connections: [connection] }, HOLDER_LEASE_MS)
  expect(exhausted(scene)).toEqual([])
  scene.check()
})
