/** Messages of one message group in two queues, since the topic has grown between them. */
import { expect, test } from 'vitest'
import { OrderScene, textsOf } from '../support/order-scene.ts'

test('a message group does not go on in another queue of a grown topic when the claim before it in the turn does not hold', () => {
  const scene = new OrderScene()
  scene.send('a1', 'a2')
  scene.one({ type: 'updateTopic', name: 'carts', queueCount: 2, permission: null, retentionMs: null })
  scene.send('a3', 'a4')
  const planner = scene.planner()
  const [first, second] = [1, 2].map((client) => scene.claimFor(planner, { client, max: 2 }))
  if (first === undefined || second === undefined) throw new Error('two were planned')
  const cursors = first.cursors.map((one) => ({ ...one, start: one.end }))
  expect(scene.claim({ ...first, cursors })).toEqual([])
  expect(scene.claim(second)).toEqual([])
  expect(textsOf(scene.receive())).toEqual(['a1', 'a2', 'a3', 'a4'])
})
