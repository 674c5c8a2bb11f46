/** A message that only waited behind another uses no attempt. */
import { expect, test } from 'vitest'
import { UNCOUNTED_MAX } from '../../../../src/broker/machine/consume/consumer.ts'
import { deliveryStatesOf } from '../../../../src/broker/query/trace.ts'
import { type Got, INVISIBLE_MS, OrderScene, type OrderSceneOptions } from '../../support/order-scene.ts'

function sceneOf(options: OrderSceneOptions): OrderScene {
  const scene = new OrderScene({ dedupeIdsMax: 1 << 10, requestsMax: 1 << 10, ...options })
  scene.send('a1', 'a2', 'a3')
  return scene
}

const shown = (batch: readonly Got[]): string =>
  batch.map(({ text, attempt, uncounted = 0 }) => `${text}#${attempt - uncounted}`).join(' ')

/** The batches that a worker gets if it acknowledges nothing. */
function failAll(scene: OrderScene): string[] {
  const batches: string[] = []
  for (;;) {
    scene.later(INVISIBLE_MS)
    scene.moveToDeadLetters()
    scene.restart()
    expect(scene.machine.faults()).toEqual([])
    const batch = scene.receive()
    if (batch.length === 0) return batches
    batches.push(shown(batch))
  }
}

test.each([
  [1, ['a1#1 a2#1 a3#1', 'a2#1 a3#1', 'a3#1']],
  [2, ['a1#1 a2#1 a3#1', 'a1#2 a2#1 a3#1', 'a2#1 a3#1', 'a2#2 a3#1', 'a3#1', 'a3#2']],
])('each message is first for exactly its %i attempts', (attemptsMax, batches) => {
  const scene = sceneOf({ attemptsMax })
  expect(failAll(scene)).toEqual(batches)
  expect(scene.machine.balance(1)).toMatchObject({ deadLettered: 3 })
})

test('a delivery counts once the earlier messages are acknowledged in time', () => {
  const scene = sceneOf({ attemptsMax: 2 })
  scene.ack(scene.receive().slice(0, 1))
  expect(failAll(scene)).toEqual(['a2#2 a3#1', 'a3#1', 'a3#2'])
})

test('messages that expire behind an extended one wait for it and use no attempt', () => {
  const scene = sceneOf({ attemptsMax: 1 })
  const [first] = scene.receive()
  scene.change(first, 2 * INVISIBLE_MS)
  scene.later(INVISIBLE_MS)
  expect(scene.receive()).toEqual([])
  scene.ack([first])
  expect(failAll(scene)).toEqual(['a2#1 a3#1', 'a3#1'])
})

test.each([false, true])(
  'messages held behind a dead letter keep their attempts (released: %s)',
  (isReleased) => {
    const scene = sceneOf({ attemptsMax: 1 })
    const [first, ...others] = scene.receive()
    scene.change(first, 0)
    scene.moveToDeadLetters()
    if (isReleased) scene.one({ type: 'release', deliveries: others.map((one) => ({ ...one, groupId: 1 })) })
    expect(failAll(scene)).toEqual(['a2#1 a3#1', 'a3#1'])
  },
)

test('the receipt of an uncounted delivery does not acknowledge the next one', () => {
  const scene = sceneOf({})
  const [, old] = scene.receive()
  scene.later(INVISIBLE_MS)
  const [, current] = scene.receive()
  expect([shown([old, current]), scene.ack([old, current])]).toEqual(['a2#1 a2#1', [false, true]])
})

test('waiting counts below level 16, which then returns the attempts', () => {
  const scene = sceneOf({ attemptsMax: 2, level: 15 })
  scene.receive()
  scene.later(INVISIBLE_MS)
  expect(shown(scene.receive())).toBe('a1#2 a2#2 a3#2')
  scene.one({ type: 'activate', level: 16 })
  expect(failAll(scene)).toEqual(['a2#1 a3#1', 'a2#2 a3#1', 'a3#1', 'a3#2'])
})

test('a message that nears the limit of uncounted deliveries is withheld until it is first', () => {
  const scene = sceneOf({ attemptsMax: 10_000 })
  for (let count = 0; count < UNCOUNTED_MAX / 2; count++) {
    scene.receive()
    scene.later(INVISIBLE_MS)
    scene.moveToDeadLetters()
  }
  const batch = scene.receive()
  expect(shown(batch)).toBe('a2#6385')
  scene.ack(batch)
  expect(shown(scene.receive())).toBe('a3#1')
})

test('the state in a trace has the attempt that the consumer sees', () => {
  const scene = sceneOf({})
  scene.receive()
  scene.later(INVISIBLE_MS)
  const states = scene
    .receive()
    .flatMap(({ queue, offset }) => deliveryStatesOf(scene.machine, queue, offset))
  expect(states.map(({ attempt }) => attempt)).toEqual([2, 1, 1])
})
