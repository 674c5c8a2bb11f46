/** Groups that acknowledge nothing fill the memory of the members only so far, and keep no other group from its messages. */
import { expect, test } from 'vitest'
import { IN_FLIGHT_PER_GROUP_QUEUE_CROWDED_MAX as FEW } from '../../src/base/limits.ts'
import { ClaimPlanner } from '../../src/broker/claim-planner.ts'
import { plainPolicy } from '../../src/broker/machine/group-policy.ts'
import { ALL_MESSAGES } from '../../src/broker/tag-filter.ts'
import { INVISIBLE_MS, OrderScene } from './support/order-scene.ts'

const CROWD = 1_000

/** Group 2 holds a crowd of messages; group 1 reads in order and group 3 in any, and both have got nothing yet. */
function crowded(): OrderScene {
  const scene = new OrderScene({ inFlightCrowd: CROWD })
  for (const [name, fifo] of [
    ['failing', true],
    ['free', false],
  ] as const) {
    scene.apply([
      { type: 'createGroup', name, start: { from: 'default' }, ...plainPolicy(3), fifo },
      { type: 'contact', group: name, topicId: 1, timeOffsets: [] },
    ])
  }
  scene.send(...Array.from({ length: 2 * CROWD }, (_, i) => `m${i}x`))
  expect(scene.receive({ groupId: 2, max: CROWD })).toHaveLength(CROWD)
  return scene
}

function plannedInAnyOrder(scene: OrderScene): number {
  const view = scene.machine
  const [group, topic] = [view.groupById(3), view.topicById(1)]
  if (group === undefined || topic === undefined) throw new Error('the topic and the group are there')
  const reads = { pointer: scene.pointer.bind(scene), stored: () => undefined, isBusy: () => false }
  const planner = new ClaimPlanner({ view, group, topic, now: view.now, ...reads })
  return planner.plan({ filter: ALL_MESSAGES, messagesMax: CROWD }, 0).chosen.length
}

test('a group that holds a crowd gets its retries and nothing new, also after a restart', () => {
  const scene = crowded()
  scene.restart()
  expect(scene.receive({ groupId: 2 })).toEqual([])
  scene.later(INVISIBLE_MS)
  const again = scene.receive({ groupId: 2, max: 2 * CROWD })
  expect(again.map(({ attempt }) => attempt)).toEqual(Array(CROWD).fill(2))
})

test('a group that acknowledges gets all its messages beside a crowd, a few at a time, and is woken for them', () => {
  const scene = crowded()
  for (let left = 2 * CROWD; left > 0; left -= FEW) {
    const got = scene.receive({ max: CROWD })
    expect(got).toHaveLength(Math.min(left, FEW))
    scene.machine.takeEffects()
    scene.ack(got)
    if (left > FEW) expect([...scene.machine.takeEffects().arrived]).toEqual([1])
  }
  expect(scene.machine.faults()).toEqual([])
})

test('a group that reads in any order is held back while there is a crowd, and no longer', () => {
  const scene = crowded()
  expect(plannedInAnyOrder(scene)).toBe(FEW)
  scene.one({ type: 'deleteGroup', name: 'failing' })
  expect(plannedInAnyOrder(scene)).toBe(CROWD)
})
