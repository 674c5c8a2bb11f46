import { expect, test } from 'vitest'
import { UNOWNED_RANGES_MAX } from '../../../../src/broker/machine/retention/unowned.ts'
import { KeepingScene } from '../support/keeping-scene.ts'

test('beyond the limit of ranges, the two with the fewest messages between them are joined', () => {
  const scene = new KeepingScene()
  for (let round = 0; round <= UNOWNED_RANGES_MAX; round++) {
    scene.one({ type: 'deleteGroup', name: 'shop' })
    scene.send(1)
    const groupId = scene.join('shop', 'latest')
    scene.send(round === 1 ? 1 : 2)
    scene.claim({ groupId, parts: [{ offsets: [] }] })
    scene.release(1_000)
  }
  scene.restart()
  const { ranges } = scene.machine.queue(1).unowned
  expect(ranges).toHaveLength(UNOWNED_RANGES_MAX)
  expect(ranges.slice(0, 3)).toEqual([
    { start: 0, end: 1 },
    { start: 3, end: 6 },
    { start: 8, end: 9 },
  ])
  expect(scene.machine.faults()).toEqual([])
})
