import { expect, test } from 'vitest'
import { LiteScene } from '../support/lite-scene.ts'

test('only lite topics that clients of the group read are looked through for work', () => {
  const scene = new LiteScene()
  scene.open(['a', 'b'])
  scene.sync(1, 'add', ['a', 'b'])
  scene.sync(2, 'add', ['a'])
  scene.send('a', 1)
  scene.send('b', 1)
  scene.sync(1, 'remove', ['a', 'b'])
  expect(scene.work()).toEqual(['a'])
  scene.sync(2, 'leave', [])
  expect(scene.work()).toEqual([])
  expect(scene.machine.faults()).toEqual([])
  scene.restart()
  scene.sync(1, 'add', ['b'])
  expect(scene.work()).toEqual(['b'])
  expect(scene.claim(1, 'b')).toMatchObject([{ offset: 0 }])
})
