import { expect, test } from 'vitest'
import { deliveryStatesOf } from '../../../src/broker/query/trace.ts'
import { KeepingScene } from '../machine/support/keeping-scene.ts'
import { receiptsOf } from '../machine/support/scene.ts'

test('a message that is still in flight when classic pulls take over is not shown as committed', () => {
  const scene = new KeepingScene({ keeps: false })
  scene.send(3)
  scene.ack(receiptsOf(scene.claim({ parts: [{ end: 2 }] })).slice(0, 1))
  scene.one({ type: 'setProtocol', groupId: 1, isClassic: true })
  const states = [0, 1, 2].map((offset) => deliveryStatesOf(scene.machine, 1, offset)[0].state)
  expect(states).toEqual(['committed', 'inFlight', 'uncommitted'])
})
