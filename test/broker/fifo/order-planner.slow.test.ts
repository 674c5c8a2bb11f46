import { describe, expect, test, vi } from 'vitest'
import type { QueueOffset } from '../../../src/base/brand.ts'
import { Group } from '../../../src/broker/machine/catalog/groups.ts'
import { requestKey } from '../machine/support/messages.ts'
import { range } from '../machine/support/scene.ts'
import {
  type Got,
  INVISIBLE_MS,
  OrderScene,
  type OrderSceneOptions,
  textsOf,
} from '../support/order-scene.ts'

describe('a message group', () => {
  test('comes in the order of sending, several messages at once', () => {
    const scene = new OrderScene({ queues: 4 })
    scene.send('a1', 'b1', 'a2', 'a3', 'b2')
    expect(textsOf(scene.receive())).toEqual(['a1', 'b1', 'a2', 'a3', 'b2'])
    expect(scene.receive()).toEqual([])
  })

  test('waits while a message of it is not acked, and others do not', () => {
    const scene = new OrderScene()
    scene.send('a1', 'a2', 'b1', 'a3', 'c1')
    const [a1] = scene.receive({ max: 1 })
    expect(a1?.text).toBe('a1')
    expect(textsOf(scene.receive({ client: 2 }))).toEqual(['b1', 'c1'])
    expect(scene.receive({ client: 3 })).toEqual([])
    expect(scene.machine.consumer(1, 1)).toMatchObject({ cursor: 5, parked: 2, committed: 0 })
    expect(scene.ack(a1 === undefined ? [] : [a1])).toEqual([true])
    expect(textsOf(scene.receive({ client: 3 }))).toEqual(['a2', 'a3'])
    expect(scene.machine.faults()).toEqual([])
  })

  test('goes to one receiver of a turn only', () => {
    const scene = new OrderScene()
    scene.send('a1', 'a2', 'b1', 'a3')
    const planner = scene.planner()
    const commands = [1, 2, 3].map((client) => scene.claimFor(planner, { client, max: client }))
    const got = commands.map((command) => textsOf(scene.claim(command)))
    expect(got).toEqual([['a1'], ['b1'], []])
    expect(scene.machine.faults()).toEqual([])
  })

  test('keeps its order when a claim would hand out a new message before one that waits', () => {
    const scene = new OrderScene()
    scene.send('a1', 'a2')
    const first = scene.receive({ max: 1 })
    expect(scene.receive()).toEqual([])
    scene.ack(first)
    scene.send('a3')
    const planned = scene.claimFor(scene.planner())
    const messages = planned.messages.map((message) => ({ ...message, handedOut: true }))
    expect(scene.claim({ ...planned, lanes: [], messages })).toEqual([])
    expect(textsOf(scene.receive())).toEqual(['a2', 'a3'])
  })

  test('goes on with the next messages only when all of a batch are acked, in whatever order', () => {
    const scene = new OrderScene()
    scene.send('a1', 'a2', 'a3', 'a4')
    const [a1, a2, a3] = scene.receive({ max: 3 })
    if (a1 === undefined || a2 === undefined || a3 === undefined) throw new Error('three came')
    expect(scene.ack([a3])).toEqual([true])
    expect(scene.ack([a1])).toEqual([true])
    expect(scene.receive()).toEqual([])
    expect(scene.machine.consumer(1, 1)).toMatchObject({ committed: 1, inFlight: 2 })
    expect(scene.ack([a3])).toEqual([true])
    expect(scene.ack([a2])).toEqual([true])
    expect(scene.machine.consumer(1, 1)).toMatchObject({ committed: 3, inFlight: 0 })
    expect(textsOf(scene.receive())).toEqual(['a4'])
  })

  test('begins again where an ack is missing and repeats what came after it, acked or not', () => {
    const scene = new OrderScene()
    scene.send('a1', 'a2', 'a3', 'a4', 'a5')
    const [a1, , a3] = scene.receive({ max: 4 })
    if (a1 === undefined || a3 === undefined) throw new Error('four came')
    scene.ack([a1, a3])
    expect(scene.receive()).toEqual([])
    scene.later(INVISIBLE_MS)
    const again = scene.receive({ client: 2 })
    expect(again.map(({ text, attempt }) => [text, attempt])).toEqual([
      ['a2', 2],
      ['a3', 2],
      ['a4', 2],
      ['a5', 1],
    ])
    expect(scene.ack([a3])).toEqual([false])
    expect(scene.ack(again)).toEqual([true, true, true, true])
    expect(scene.machine.consumer(1, 1)).toMatchObject({ committed: 5, inFlight: 0, parked: 0 })
  })

  test('repeats an acked message even when fewer fit the next batch, also after a restart', () => {
    const scene = new OrderScene({ attemptsMax: 2 })
    scene.send('a1', 'a2', 'a3')
    const first = scene.receive()
    scene.ack(first.slice(1))
    scene.drain()
    scene.later(INVISIBLE_MS)
    const [a1] = scene.receive({ max: 1 })
    expect(a1?.text).toBe('a1')
    expect(scene.receive()).toEqual([])
    scene.restart()
    scene.ack(a1 === undefined ? [] : [a1])
    expect(textsOf(scene.receive())).toEqual(['a2', 'a3'])
    expect(scene.machine.faults()).toEqual([])
  })

  test('makes no dead letter of a message that was acked in its last attempt and is owed again', () => {
    const scene = new OrderScene({ attemptsMax: 1 })
    scene.send('a1', 'a2')
    const first = scene.receive()
    scene.ack(first.slice(1))
    scene.one({ type: 'release', deliveries: first.slice(0, 1).map((a1) => ({ groupId: 1, ...a1 })) })
    scene.ack(scene.receive({ max: 1 }))
    scene.later(INVISIBLE_MS)
    scene.moveToDeadLetters()
    expect(textsOf(scene.receive())).toEqual(['a2'])
  })

  test('waits for all that a receiver still holds before it begins again', () => {
    const scene = new OrderScene()
    scene.send('a1', 'a2')
    const [a1, a2] = scene.receive()
    if (a1 === undefined || a2 === undefined) throw new Error('two came')
    expect(scene.change(a2, 2 * INVISIBLE_MS)).toBe(true)
    scene.later(INVISIBLE_MS)
    expect(scene.receive()).toEqual([])
    expect(scene.ack([a2])).toEqual([true])
    expect(textsOf(scene.receive())).toEqual(['a1', 'a2'])
  })

  test('goes on after a message that used up its attempts', () => {
    const scene = new OrderScene({ attemptsMax: 2 })
    scene.send('a1', 'a2', 'a3')
    expect(textsOf(scene.receive({ max: 1 }))).toEqual(['a1'])
    scene.later(INVISIBLE_MS)
    expect(textsOf(scene.receive({ max: 1 }))).toEqual(['a1'])
    scene.later(INVISIBLE_MS)
    expect(scene.receive()).toEqual([])
    scene.moveToDeadLetters()
    expect(scene.machine.topic('%DLQ%shop')?.queues.length).toBe(1)
    expect(textsOf(scene.receive())).toEqual(['a2', 'a3'])
  })

  test('does not send a later message to the dead letters before an earlier one', () => {
    const scene = new OrderScene({ attemptsMax: 1 })
    scene.send('a1', 'a2')
    const [a1] = scene.receive()
    if (a1 === undefined) throw new Error('two came')
    scene.change(a1, 2 * INVISIBLE_MS)
    scene.later(INVISIBLE_MS)
    scene.moveToDeadLetters()
    expect(scene.machine.topic('%DLQ%shop')).toBeUndefined()
    scene.later(INVISIBLE_MS)
    scene.moveToDeadLetters()
    scene.moveToDeadLetters()
    expect(scene.machine.consumer(1, 1)).toMatchObject({ committed: 1, inFlight: 1 })
    expect(textsOf(scene.receive())).toEqual(['a2'])
  })

  test('given back by its node comes again without another attempt', () => {
    const scene = new OrderScene({ attemptsMax: 1 })
    scene.send('a1', 'a2')
    const got = scene.receive()
    const deliveries = got.map(({ queue, offset, attempt }) => ({ groupId: 1, queue, offset, attempt }))
    scene.one({ type: 'release', deliveries })
    expect(scene.receive().map(({ text, attempt }) => [text, attempt])).toEqual([
      ['a1', 1],
      ['a2', 1],
    ])
  })

  test('keeps its order when its messages stand in two queues after the topic has grown', () => {
    for (const group of ['a', 'b', 'c', 'd', 'e', 'f']) {
      const scene = new OrderScene({ queues: 1 })
      scene.send(`${group}1`, `${group}2`, 'x1', `${group}3`)
      const [first] = scene.receive({ max: 1 })
      scene.one({ type: 'updateTopic', name: 'carts', queueCount: 7, permission: null, retentionMs: null })
      scene.send(`${group}4`, 'x2', `${group}5`)
      expect(textsOf(scene.receive({ client: 2 })).every((text) => text.startsWith('x'))).toBe(true)
      scene.restart()
      scene.ack(first === undefined ? [] : [first])
      const rest = textsOf(scene.receive()).filter((text) => text.startsWith(group))
      expect(rest).toEqual([2, 3, 4, 5].map((n) => `${group}${n}`))
      expect(scene.machine.faults()).toEqual([])
    }
  })

  test('of which nothing was looked at keeps its order over old and new queues', () => {
    const scene = new OrderScene({ queues: 2 })
    const texts = Array.from({ length: 60 }, (_, i) => `g${'abc'[i % 3]}${i}`)
    scene.send(...texts.slice(0, 20))
    scene.one({ type: 'updateTopic', name: 'carts', queueCount: 5, permission: null, retentionMs: null })
    scene.send(...texts.slice(20, 40))
    scene.one({ type: 'updateTopic', name: 'carts', queueCount: 9, permission: null, retentionMs: null })
    scene.send(...texts.slice(40))
    const got = [1, 2].flatMap(() => {
      const batch = scene.receive()
      scene.ack(batch)
      return textsOf(batch)
    })
    expect(got).toEqual(texts)
  })

  test('is in the same order after a restart', () => {
    const scene = new OrderScene({ queues: 2 })
    scene.send('a1', 'b1', 'a2', 'a3', 'b2', 'a4')
    const got = scene.receive({ max: 3 })
    scene.receive({ max: 1 })
    scene.ack(got.filter(({ text }) => text === 'a2'))
    scene.restart()
    expect(scene.machine.faults()).toEqual([])
    scene.later(INVISIBLE_MS)
    const again = textsOf(scene.receive())
    expect(again.filter((text) => text.startsWith('a'))).toEqual(['a1', 'a2', 'a3', 'a4'])
    expect(again.filter((text) => text.startsWith('b'))).toEqual(['b1', 'b2'])
    const loaded = scene.reload()
    expect(loaded.digests().applied.digest).toBe(scene.tableDigest())
  })
})

test('messages without a message group keep the order of their queue', () => {
  const scene = new OrderScene({ queues: 2, messageType: 1 })
  scene.send('-1', '-2', '-3', '-4')
  expect(textsOf(scene.receive({ max: 1 }))).toEqual(['-1'])
  expect(textsOf(scene.receive({ max: 1 }))).toEqual(['-2'])
  expect(scene.receive()).toEqual([])
})

test('waiting lanes and new messages come first in turn, so that neither starves', () => {
  const scene = new OrderScene()
  scene.send('a1', 'a2', 'a3')
  const first = scene.receive({ max: 1 })
  scene.receive({ max: 1 })
  scene.ack(first)
  scene.send('b1')
  expect(textsOf(scene.receive({ max: 1, rotation: 1 }))).toEqual(['b1'])
  expect(textsOf(scene.receive({ max: 1, rotation: 1 }))).toEqual(['a2'])
})

describe('what waits behind a message that is not acked, when retention passes it,', () => {
  /** `a1` is held, `a2` to `a4` wait behind it, and the queue begins behind `a3`. */
  function trimmed(options: OrderSceneOptions = {}): { readonly scene: OrderScene; readonly first: Got[] } {
    const scene = new OrderScene(options)
    scene.send('a1', 'a2', 'a3', 'a4')
    const first = scene.receive({ max: 1 })
    scene.receive({ max: 1 })
    scene.one({ type: 'trim', queues: [{ queue: 1, minOffset: 3 as never }] })
    expect(scene.machine.faults()).toEqual([])
    return { scene, first }
  }

  function moveUp(scene: OrderScene, offsets: readonly number[]): void {
    const items = offsets.map((at) => {
      const offset = at as QueueOffset
      const pointer = scene.pointer(1, offset)
      return { queue: 1, offset, position: pointer.position, stored: scene.bytesAt(pointer) }
    })
    scene.one({ type: 'moveUp', items })
  }

  function pass(scene: OrderScene): void {
    const end = scene.pointer(1, 3 as QueueOffset).position
    scene.one({ type: 'floor', rising: end, position: end })
    scene.one({ type: 'dropPages', queue: 1, endPage: 9 })
    expect(scene.machine.faults()).toEqual([])
  }

  test('is moved up and comes in its turn, also after a restart', () => {
    const { scene, first } = trimmed()
    expect([...scene.machine.stranded()].map(({ offset }) => offset)).toEqual([0, 1, 2])
    scene.restart()
    expect([...scene.machine.stranded()].map(({ offset }) => offset)).toEqual([0, 1, 2])
    moveUp(scene, [0, 1, 2])
    pass(scene)
    scene.restart()
    scene.ack(first)
    const got = scene.receive()
    expect(textsOf(got)).toEqual(['a2', 'a3', 'a4'])
    expect(scene.machine.movedBytes).toBeGreaterThan(0)
    scene.ack(got)
    expect([scene.machine.movedBytes, scene.machine.missed(1, 1)]).toEqual([0, 0])
  })

  test('is missed, and counted so, when it had no room', () => {
    const { scene, first } = trimmed()
    moveUp(scene, [0, 2])
    pass(scene)
    expect(scene.machine.missed(1, 1)).toBe(1)
    scene.restart()
    scene.ack(first)
    expect(textsOf(scene.receive())).toEqual(['a3', 'a4'])
    expect(scene.machine.faults()).toEqual([])
  })

  test('leaves nothing behind when its group or topic is deleted or reset', () => {
    const reset = [{ queue: 1, offset: 4 as QueueOffset }]
    for (const end of [
      { type: 'deleteTopic', name: 'carts' },
      { type: 'deleteGroup', name: 'shop' },
      { type: 'resetOffsets', request: requestKey(1), groupId: 1, queues: reset },
    ] as const) {
      const { scene } = trimmed()
      moveUp(scene, [0, 1, 2])
      scene.one(end)
      expect(scene.machine.movedBytes).toBe(0)
      expect(scene.machine.faults()).toEqual([])
      scene.restart()
      expect(scene.tableDigest()).toBe(scene.digest)
    }
  })

  test('costs no look at all groups for each message when its queue or its group goes on', () => {
    const scene = new OrderScene()
    scene.send(...Array.from({ length: 100 }, (_, i) => `a${i}`))
    scene.receive({ max: 1 })
    scene.receive()
    const trim = (min: number) =>
      scene.one({ type: 'trim', queues: [{ queue: 1, minOffset: min as QueueOffset }] })
    trim(98)
    const group = scene.machine.groupById(1)
    if (!(group instanceof Group)) throw new Error('there is a group')
    const looks = vi.spyOn(group.consumers, 'get')
    const looksOf = (act: () => void): number => {
      looks.mockClear()
      act()
      return looks.mock.calls.length
    }
    moveUp(scene, range(0, 100))
    expect(looksOf(() => trim(99))).toBeLessThan(10)
    const queues = [{ queue: 1, offset: 100 as QueueOffset }]
    const reset = { type: 'resetOffsets', request: requestKey(1), groupId: 1, queues } as const
    expect(looksOf(() => scene.one(reset))).toBeLessThan(10)
    expect([scene.machine.movedPointer(1, 98 as QueueOffset), scene.machine.faults()]).toEqual([
      undefined,
      [],
    ])
  })

  test('was lost in logs of before, which give the same state as then', () => {
    const { scene, first } = trimmed({ level: 2 })
    expect(scene.machine.consumer(1, 1)).toMatchObject({ parked: 1, inFlight: 1 })
    scene.ack(first)
    expect(textsOf(scene.receive())).toEqual(['a4'])
  })
})

test('a deleted topic or group leaves no lane behind', () => {
  for (const end of [
    { type: 'deleteTopic', name: 'carts' },
    { type: 'deleteGroup', name: 'shop' },
  ] as const) {
    const scene = new OrderScene()
    scene.send('a1', 'a2')
    scene.receive({ max: 1 })
    scene.receive()
    expect(scene.machine.orderLoad(1, 1)).toMatchObject({ lanes: 1, parked: 1 })
    scene.one(end)
    expect(scene.machine.orderLoad(1, 1).parkedInAll).toBe(0)
    expect(scene.machine.faults()).toEqual([])
    scene.drain()
    expect([...scene.table.values()].filter(({ key }) => key[1] === 11 || key[1] === 7)).toEqual([])
  }
})
