import { expect, test } from 'vitest'
import { FORMER_TRANSACTION_SENDS_MAX } from '../../../../src/base/amqp/amqp-limits.ts'
import { viewOf } from '../../../../src/base/bytes.ts'
import type { StoredTransfer } from '../../../../src/broker/machine/amqp/operations.ts'
import { keyAt } from '../../../../src/broker/machine/dedupe/message-key.ts'
import { AmqpScene, Q, settlementsOf, sourceOf, T, transferOf } from '../support/amqp-scene.ts'
import { joinAs } from '../support/cluster.ts'
import { delayedMessage, storedMessage } from '../support/messages.ts'

function transaction() {
  const scene = new AmqpScene()
  const connection = scene.open()
  scene.send(connection, ['in'])
  const settlements = settlementsOf(scene.take(scene.attach(connection)), 'accept')
  const commit = {
    type: 'commit',
    connection,
    messages: [transferOf('out', { topicId: T })],
    settlements,
  } as const
  const state = (): unknown => [scene.machine.inFlightInAll, scene.machine.queue(2)?.nextOffset]
  return { scene, commit, state }
}

test('a send enters its queue and the deduplication window, and a delayed one keeps its queue', () => {
  const scene = new AmqpScene()
  const connection = scene.open()
  scene.send(connection, ['x', 'y'], { topicId: T, queueId: 1 })
  expect(scene.machine.mayBeStored(keyAt(viewOf(storedMessage(1, 'x')), 0, T))).toBe(true)
  expect(scene.shown(scene.take(scene.attach(connection, sourceOf('t'))))).toEqual(['x#1', 'y#1'])
  scene.send(connection, [''], { topicId: T, queueId: 1, stored: delayedMessage(2, scene.nowMs + 5) })
  expect(scene.machine.takeEffects().timersAdded).toMatchObject([{ topicId: T, queueId: 1 }])
  scene.check()
})

test('a commit stores its messages and consumes its receipts', () => {
  const { scene, commit, state } = transaction()
  expect([scene.outcome(commit), state()]).toEqual(['done', [0, 1]])
  expect([scene.outcome(commit), state()]).toEqual(['staleReceipt', [0, 1]])
  scene.check()
})

test.each<[string, Partial<StoredTransfer>, string]>([
  ['a missing topic', { topicId: 9 }, 'notFound'],
  ['a missing temporary', { temporary: 9 }, 'notFound'],
  ['a missing queue', { topicId: Q, queueId: 1 }, 'invalid'],
  ['a truncated message', { stored: storedMessage(1).subarray(0, -1) }, 'invalid'],
  ['a half message', { stored: storedMessage(1, '', { messageType: 4, value: 1 }) }, 'invalid'],
  ['an impossible due time', { stored: delayedMessage(1, 2 ** 50) }, 'invalid'],
])('a commit with %s changes nothing', (_, changes, refusal) => {
  const { scene, commit, state } = transaction()
  const messages = [...commit.messages, transferOf('bad', changes)]
  expect([scene.outcome({ ...commit, messages }), state()]).toEqual([refusal, [1, 0]])
})

test('a commit that names a receipt twice, is too large or meets a draining group changes nothing', () => {
  const { scene, commit, state } = transaction()
  expect(scene.outcome({ ...commit, settlements: [...commit.settlements, ...commit.settlements] })).toBe(
    'staleReceipt',
  )
  const messages = Array.from({ length: FORMER_TRANSACTION_SENDS_MAX + 1 }, () =>
    transferOf('', { topicId: T }),
  )
  expect(scene.outcome({ ...commit, messages })).toBe('limit')
  scene.one(joinAs('a', 'draining'))
  expect([scene.outcome(commit), state()]).toEqual(['unavailable', [1, 0]])
  expect([scene.outcome({ ...commit, messages: [] }), state()]).toEqual(['done', [0, 0]])
})
