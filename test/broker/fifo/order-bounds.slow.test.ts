import { describe, expect, test } from 'vitest'
import { IN_FLIGHT_PER_GROUP_QUEUE_MAX } from '../../../src/base/limits.ts'
import { INVISIBLE_MS, OrderScene, textsOf } from '../support/order-scene.ts'

describe('at a bound nothing is forgotten, and what comes next waits:', () => {
  test('of message groups under way', () => {
    const scene = new OrderScene({ queues: 2, lanesMax: 2 })
    scene.send('a1', 'b1', 'a2', 'c1', 'd1', 'b2')
    const got = scene.receive()
    expect(textsOf(got)).toEqual(['a1', 'b1', 'a2'])
    expect(scene.receive()).toEqual([])
    scene.ack(got.slice(1, 2))
    expect(textsOf(scene.receive())).toEqual(['c1'])
    scene.ack(got)
    expect(textsOf(scene.receive())).toEqual(['d1'])
    expect(scene.receive()).toEqual([])
  })

  test('of messages that wait behind others', () => {
    const scene = new OrderScene({ parkedMax: 2 })
    scene.send('a1', 'a2', 'a3', 'a4', 'b1')
    const [a1] = scene.receive({ max: 1 })
    expect(scene.receive()).toEqual([])
    expect(scene.machine.consumer(1, 1)).toMatchObject({ cursor: 3, parked: 2 })
    scene.ack(a1 === undefined ? [] : [a1])
    expect(textsOf(scene.receive())).toEqual(['a2', 'a3', 'a4', 'b1'])
  })

  test('of messages that wait behind others, and what waits for nothing still comes', () => {
    const scene = new OrderScene({ parkedMax: 2 })
    scene.send('a1', 'a2', 'a3', 'b1', 'b2', 'b3', 'a4', 'c1')
    scene.receive({ max: 1 })
    expect(textsOf(scene.receive())).toEqual(['b1', 'b2', 'b3'])
    expect(scene.receive()).toEqual([])
    expect(scene.machine.consumer(1, 1)).toMatchObject({ cursor: 6, parked: 2 })
    const before = new OrderScene({ parkedMax: 2, level: 2 })
    before.send('a1', 'a2', 'a3', 'b1')
    before.receive({ max: 1 })
    expect(before.receive()).toEqual([])
    expect(before.machine.consumer(1, 1)).toMatchObject({ cursor: 1, parked: 0 })
  })

  test('of messages in flight, and what comes again takes its own place', () => {
    const scene = new OrderScene()
    scene.send('a1', 'a2')
    scene.receive({ max: 1 })
    expect(scene.receive()).toEqual([])
    scene.send(...Array.from({ length: IN_FLIGHT_PER_GROUP_QUEUE_MAX }, (_, i) => `b${i}x`))
    for (let left = IN_FLIGHT_PER_GROUP_QUEUE_MAX - 2; left > 0;) {
      left -= scene.receive({ client: 2, max: Math.min(left, 2_000) }).length
    }
    expect(scene.machine.consumer(1, 1)?.inFlight).toBe(IN_FLIGHT_PER_GROUP_QUEUE_MAX - 1)
    scene.later(INVISIBLE_MS)
    expect(textsOf(scene.receive({ max: 2 }))).toEqual(['a1', 'a2'])
  })
})
