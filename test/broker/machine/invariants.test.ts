import { expect, test } from 'vitest'
import type { Millis } from '../../../src/base/brand.ts'
import type { Claim } from '../../../src/broker/machine/consume/consumer.ts'
import { stateFaults } from '../../../src/broker/machine/invariants.ts'
import { NEWEST_LEVEL } from '../../../src/broker/machine/levels.ts'
import type { MachineState } from '../../../src/broker/machine/state.ts'
import { Scene } from './support/scene.ts'

/** A scene's state, with one claim in flight. */
function stateOf(inRanges = false): MachineState {
  const scene = new Scene()
  if (inRanges) scene.one({ type: 'activate', level: NEWEST_LEVEL })
  scene.send(2)
  scene.claim({ autoRenew: true, inRanges })
  return (scene.machine as unknown as { state: MachineState }).state
}

test('a state that commands made has no faults', () => {
  expect(stateFaults(stateOf())).toEqual([])
})

test('each kind of damage is a fault', () => {
  const damages: readonly ((state: MachineState) => void)[] = [
    (state) => {
      state.nextTopicId = 1
    },
    (state) => {
      state.nextQueue = 1
    },
    (state) => {
      state.nextGroupId = 1
    },
    (state) => {
      state.neededByPart = () => 1 as never
      state.rising = 2 as never
    },
    (state) => state.topics.queues.clear(),
    (state) => state.batches.clear(),
    (state) => state.clients.clear(),
    (state) => state.groups.byId.get(1)?.consumers.clear(),
    (state) => {
      const consumer = state.groups.consumer(1, 1)
      if (consumer !== undefined) consumer.cursor = 0 as never
    },
    (state) => {
      const claim = state.groups.consumer(1, 1)?.inFlight.get(0 as never)
      if (claim !== undefined) claim.attempt = 4
    },
    (state) => {
      const claim = state.groups.consumer(1, 1)?.inFlight.get(0 as never)
      if (claim !== undefined) claim.turn++
    },
    (state) => {
      state.now = 0 as Millis
    },
    (state) => state.dedupe.ring.blocks[0]?.words.fill(0),
    (state) => state.dedupe.ring.blocks.pop(),
    (state) => state.requests.ring.words.fill(0),
  ]
  for (const [i, damage] of damages.entries()) {
    const state = stateOf()
    damage(state)
    expect(stateFaults(state), `damage ${i}`).not.toEqual([])
  }
})

test.each<[string, (claim: Claim) => unknown]>([
  ['what a queue has in flight is counted', ({ consumer }) => consumer.inFlight.size++],
  ['a batch knows its claims', ({ batch, range }) => (range ? batch.ranges.pop() : batch.claims.clear())],
  ['a claim is in flight', (claim) => ((claim.range ?? claim).gone = true)],
  ['a claim is listed by its time', (claim) => (claim.range ?? claim).turn++],
  ['a deadline to come is known', (claim) => (claim.range ?? claim).turn++],
  ['a claim to renew is listed', (claim) => (claim.range ?? claim).turn++],
])('single claims and ranges are checked for the rule: %s', (rule, damage) => {
  for (const inRanges of [false, true]) {
    const state = stateOf(inRanges)
    const claim = state.groups.consumer(1, 1).inFlight.get(0)
    expect([stateFaults(state), claim.range !== undefined]).toEqual([[], inRanges])
    damage(claim)
    expect(stateFaults(state)).toContain(rule)
  }
})
