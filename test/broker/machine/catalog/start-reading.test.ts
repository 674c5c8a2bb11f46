import { expect, test } from 'vitest'
import { KeepingScene } from '../support/keeping-scene.ts'

/** Five messages in each of two queues, of which the first has lost two. No group reads the topic. */
function purged(options) {
  const scene = new KeepingScene({ queues: 2, ...options })
  scene.one({ type: 'deleteGroup', name: 'shop' })
  for (let count = 0; count < 10; count++) scene.send(1)
  scene.one({ type: 'purge', queues: [{ queue: 1, minOffset: 2 }] })
  return scene
}

const cursorsOf = (scene, groupId) => [1, 2].map((queue) => scene.machine.consumer(groupId, queue).cursor)

test.each([
  [{ keeps: false }, [5, 5]],
  [{ keeps: true }, [2, 0]],
  [{ keeps: true, level: 15 }, [5, 0]],
])('with %o a default group starts at %o', (options, cursors) => {
  const scene = purged(options)
  expect(cursorsOf(scene, scene.join('new', 'default'))).toEqual(cursors)
})

test('a default group starts at the messages that the first reader has started after', () => {
  const scene = purged({})
  expect(scene.balance(scene.join('first', 'latest'))).toEqual({})
  expect([scene.release(4), scene.trim(4)]).toEqual([4, 2])
  expect(cursorsOf(scene, scene.join('second', 'default'))).toEqual([2, 0])
})

test('at level 16, only the first reader of a keeping topic skips what it starts after', () => {
  const scene = purged({ level: 16 })
  expect(scene.balance(scene.join('first', 'latest'))).toEqual({ entered: 8, skipped: 8 })
  expect(scene.balance(scene.join('second', 'latest'))).toEqual({})
  expect(scene.release(4)).toBe(4)
  expect(cursorsOf(scene, scene.join('third', 'default'))).toEqual([4, 0])
})
