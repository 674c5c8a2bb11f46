import { expect, test, vi } from 'vitest'
import { HeldMessages } from '../../../../../src/broker/catalog/held-messages.ts'
import { KeepingScene } from '../../support/keeping-scene.ts'

test('a count visits only the groups that hold messages in the queue, and counts a shared message once', () => {
  const scene = new KeepingScene({ keeps: false, queues: 2 })
  const [other] = ['a', 'b', 'c', 'd'].map((name) => scene.join(name))
  scene.send(20)
  scene.claim({ parts: [{ end: 3 }] })
  scene.claim({ groupId: other, parts: [{ end: 7, offsets: [2, 3, 6] }] })
  scene.trim(5)
  const visits = vi.spyOn(scene.machine, 'strandedIn')
  const held = new HeldMessages(scene.machine)
  expect([held.countIn([1]), held.countIn([2])]).toEqual([4, 0])
  expect(visits).toHaveBeenCalledTimes(2)
})
