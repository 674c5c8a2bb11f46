import { expect, test } from 'vitest'
import { CONSUMERS_PER_CONNECTION_MAX, SELECTOR_BYTES_MAX } from '../../../../src/base/amqp/amqp-limits.ts'
import { millis } from '../../../../src/base/brand.ts'
import type { Source } from '../../../../src/broker/machine/amqp/operations.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { AmqpScene, DURABLE, sourceOf, T } from '../support/amqp-scene.ts'

test('the links of a queue share one group that starts at the oldest message', () => {
  const scene = new AmqpScene()
  const connection = scene.open()
  scene.send(connection, ['a', 'b'])
  const links = [scene.attach(connection), scene.attach(scene.open())]
  expect(links.map((link) => scene.shown(scene.take(link, 1)))).toEqual([['a#1'], ['b#1']])
  expect([...scene.machine.groups()]).toMatchObject([{ name: 'JMS_QUEUE_q', start: { from: 'earliest' } }])
  scene.check()
})

test('a plain subscriber starts at the ends of the queues and has no group', () => {
  const scene = new AmqpScene()
  const connection = scene.open()
  scene.send(connection, ['a'], { topicId: T, queueId: 1 })
  const { cursor } = scene.result('attached', {
    type: 'attach',
    connection,
    source: sourceOf('t', { mode: 'topic' }),
  })
  expect(cursor).toEqual([
    { queue: 2, offset: 0 },
    { queue: 3, offset: 1 },
  ])
  expect(scene.machine.counts.groups).toBe(0)
})

test('an existing group keeps its policy and is no longer automatic', () => {
  const scene = new AmqpScene()
  const start = { from: 'time', time: millis(5) } as const
  scene.one({ type: 'createGroup', name: 'JMS_QUEUE_q', start, ...plainPolicy(3) })
  scene.one({ type: 'contact', group: 'JMS_QUEUE_t', topicId: null, timeOffsets: [] })
  const connection = scene.open()
  for (const address of ['q', 't']) scene.attach(connection, sourceOf(address))
  expect([...scene.machine.groups()]).toMatchObject([{ start, attemptsMax: 3 }, { automatic: undefined }])
})

test.each<[string, Source, string]>([
  ['a missing topic', sourceOf('none'), 'notFound'],
  ['a LITE topic', sourceOf('lite'), 'notAllowed'],
  ['a FIFO group', sourceOf('q'), 'notAllowed'],
  ['a long address', sourceOf('é'.repeat(128)), 'invalid'],
  ['a long selector', sourceOf('t', { selector: 'x'.repeat(SELECTOR_BYTES_MAX + 1) }), 'invalid'],
  ['a subscription without a name', sourceOf('t', { mode: 'subscription' }), 'invalid'],
  ['a queue with a name', sourceOf('t', { subscription: DURABLE }), 'invalid'],
])('a link to %s is refused', (_, source, refusal) => {
  const scene = new AmqpScene()
  scene.one({ type: 'createTopic', name: 'lite', messageType: 5, queueCount: 1 })
  scene.one({
    type: 'createGroup',
    name: 'JMS_QUEUE_q',
    start: { from: 'earliest' },
    ...plainPolicy(3),
    fifo: true,
  })
  expect(scene.outcome({ type: 'attach', connection: scene.open(), source })).toBe(refusal)
  expect([scene.amqp.links.size, scene.machine.counts.groups]).toEqual([0, 1])
})

test('a connection has a limited number of links', () => {
  const scene = new AmqpScene()
  const attach = { type: 'attach', connection: scene.open(), source: sourceOf('q') } as const
  const results = scene.batch(Array.from({ length: CONSUMERS_PER_CONNECTION_MAX + 1 }, () => attach))
  expect(results.slice(-2)).toMatchObject([{ type: 'attached' }, { refusal: 'limit' }])
})
