import { describe, expect, test } from 'vitest'
import type { QueueOffset } from '../../../src/base/brand.ts'
import { currentDeliveryStatesOf, deliveryStatesOf } from '../../../src/broker/query/trace.ts'
import { INVISIBLE_MS, OrderScene } from '../support/order-scene.ts'

const offset = (n: number): QueueOffset => n as QueueOffset

function states({ machine }: OrderScene, count: number): string[] {
  return Array.from({ length: count }, (_, at) => deliveryStatesOf(machine, 1, offset(at))[0]?.state ?? '')
}

describe('a group that reads in order', () => {
  test('waits for what stands behind a message that is not acked', () => {
    const scene = new OrderScene()
    scene.send('a1', 'a2', 'b1', 'a3')
    scene.receive({ max: 1 })
    scene.ack(scene.receive())
    expect(scene.machine.consumer(1, 1)).toMatchObject({ cursor: 4, parked: 2 })
    expect(states(scene, 4)).toEqual(['inFlight', 'waiting', 'done', 'waiting'])
  })

  test('is done with what it has acked, also before what came earlier', () => {
    const scene = new OrderScene()
    scene.send('a1', 'a2', 'a3')
    scene.ack(scene.receive().slice(1, 2))
    expect(states(scene, 3)).toEqual(['inFlight', 'done', 'inFlight'])
  })
})

test('a dead letter that was given back to its group waits there', async () => {
  const scene = new OrderScene({ attemptsMax: 1 })
  const { machine } = scene
  scene.send('a1')
  scene.receive()
  scene.later(INVISIBLE_MS)
  scene.moveToDeadLetters()
  const [dead = 0] = machine.topic('%DLQ%shop')?.queues ?? []
  const items = [{ ...scene.pointer(dead, offset(0)), topicId: 1 }]
  scene.one({ type: 'redrive', groupId: 1, queue: dead, start: offset(0), items })
  const find = (name: string) => {
    const queues = machine.topic(name)?.queues ?? []
    return Promise.resolve(queues.map((queue) => ({ queue, offset: offset(0) })))
  }
  const place = { queue: 1, offset: offset(0) }
  expect(states(scene, 1)).toEqual(['done'])
  expect(await currentDeliveryStatesOf(machine, place, find)).toMatchObject([
    { group: 'shop', state: 'waiting' },
  ])
  const retryId = machine.retryTopic(1, 1)?.id ?? 0
  scene.ack(scene.receive({ topicId: retryId }))
  expect(await currentDeliveryStatesOf(machine, place, find)).toMatchObject([
    { group: 'shop', state: 'done' },
  ])
})
