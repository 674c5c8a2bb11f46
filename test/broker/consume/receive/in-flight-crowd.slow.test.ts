/** Groups that acknowledge nothing fill the memory of the members only so far, and keep no other group from its messages. */
import { expect, test } from 'vitest'
import { IN_FLIGHT_PER_GROUP_QUEUE_CONTENDED_MAX as FEW } from '../../../../src/base/limits.ts'
import { ClaimPlanner } from '../../../../src/broker/consume/receive/claim-planner.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'
import { INVISIBLE_MS, OrderScene } from '../../support/order-scene.ts'

const CROWD = 1_000

/** Group 2 holds its whole part, half of the capacity; group 1 reads in order and group 3 in any, and both have got nothing yet. */
function crowded(): OrderScene {
  const scene = new OrderScene({ inFlightShared: 2 * CROWD })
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

test('other groups, in order or not, are not throttled by a group that holds a crowd', () => {
  const scene = crowded()
  expect(plannedInAnyOrder(scene)).toBe(CROWD)
  expect(scene.receive({ max: CROWD })).toHaveLength(CROWD)
  expect(scene.machine.faults()).toEqual([])
})

test('when several groups hold the whole capacity, another gets a few at a time, until they are gone', () => {
  const scene = crowded()
  scene.receive({ max: CROWD })
  expect(plannedInAnyOrder(scene)).toBe(FEW)
  scene.one({ type: 'deleteGroup', name: 'failing' })
  expect(plannedInAnyOrder(scene)).toBe(CROWD)
})

test('a throttled group is woken when it acknowledges, and gets the rest', () => {
  const scene = crowded()
  const got = scene.receive({ max: CROWD })
  expect(scene.receive()).toEqual([])
  scene.machine.takeEffects()
  scene.ack(got)
  expect([...scene.machine.takeEffects().arrived]).toEqual([1])
  expect(scene.receive({ max: CROWD })).toHaveLength(CROWD)
})
