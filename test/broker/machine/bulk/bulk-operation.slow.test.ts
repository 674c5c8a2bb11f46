import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import type { LogIndex, LogPosition, Millis, QueueOffset } from '../../../../src/base/brand.ts'
import { BULK_ITEM_KINDS } from '../../../../src/broker/machine/bulk/bulk-commands.ts'
import type { Command, Reply } from '../../../../src/broker/machine/commands.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { BULK_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { TABLE_META } from '../../../../src/broker/machine/rows/tables.ts'
import { OrderScene } from '../../support/order-scene.ts'
import { Harness, SMALL_WINDOWS } from '../support/harness.ts'
import { LiteScene } from '../support/lite-scene.ts'
import { requestKey, sendOf, storedMessage } from '../support/messages.ts'
import type { Mix } from '../support/mixes.ts'
import { range, receiptsOf, Scene } from '../support/scene.ts'
import { Actor, steps } from '../support/steps.ts'

const ACTIVATE: Command = { type: 'activate', level: BULK_LEVEL }
const DELETE_TOPIC: Command = { type: 'deleteTopic', name: 'orders' }

/** Another member that has applied the same log. */
function replicaOf({ log, nowMs }: Harness, bulkStepCostMax: number): Harness {
  const replica = new Harness({ ...SMALL_WINDOWS, bulkStepCostMax })
  for (const { data } of log) replica.applyData(data)
  replica.nowMs = nowMs
  replica.one(ACTIVATE)
  return replica
}

function nextStep({ machine }: Harness): Command {
  return { type: 'bulkStep', operation: machine.bulkOperation ?? (0 as LogIndex), items: machine.bulkItems() }
}

/** All rows but the one that holds the applied index. */
function rowsOf(harness: Harness): Map<string, string> {
  harness.drain()
  const rows = [...harness.table].filter(([, { key }]) => key[1] !== TABLE_META)
  return new Map(rows.map(([key, { value }]) => [key, Buffer.from(value ?? []).toString('hex')]))
}

/**
 * Applies a command in steps on a leader and on a member that restarts after every step, and at once on a third machine.
 * All must end with the same rows. Returns the kinds of items that the steps removed, and the types of the replies.
 */
function expectSameAsAtOnce(scene: Harness, command: Command, stepCostMax = 4): Set<string> {
  const leader = replicaOf(scene, stepCostMax)
  const restarting = replicaOf(scene, stepCostMax)
  const atOnce = replicaOf(scene, Number.POSITIVE_INFINITY)
  const kinds = new Set<string>()
  let reply: Reply | undefined
  for (let next = command; ; next = reply?.type === 'unfinished' ? command : nextStep(leader)) {
    if (next.type === 'bulkStep') for (const { kind } of next.items) kinds.add(kind)
    restarting.restart()
    reply = leader.one(next)
    kinds.add(reply.type)
    expect(restarting.one(next)).toEqual(reply)
    expect(restarting.digest).toBe(leader.digest)
    expect(leader.machine.faults()).toEqual([])
    if (reply.type !== 'inProgress' && reply.type !== 'unfinished') break
  }
  atOnce.one(command)
  expect(rowsOf(leader)).toEqual(rowsOf(atOnce))
  expect(rowsOf(restarting)).toEqual(rowsOf(atOnce))
  return kinds
}

function resetOf(queues: readonly number[], groupId = 1): Command {
  const places = queues.map((queue) => ({ queue, offset: 0 as QueueOffset }))
  return { type: 'resetOffsets', request: requestKey(77_777), groupId, queues: places }
}

/** Every bulk command that names something in the machine. */
function bulkCommandsOf({ machine }: Harness): Command[] {
  const commands: Command[] = [...machine.topics()].map(({ name }) => ({ type: 'deleteTopic', name }))
  for (const group of machine.groups()) {
    commands.push({ type: 'deleteGroup', name: group.name })
    for (const topic of group.topics.flatMap((id) => machine.topicById(id) ?? [])) {
      const lite = [...machine.liteTopics(topic.id)].map(({ queue }) => queue)
      commands.push({ type: 'leaveTopic', group: group.name, topic: topic.name })
      commands.push(resetOf([...topic.queues, ...lite], group.id))
    }
  }
  return commands
}

function withClaims(count: number, bulkStepCostMax = 4_096): Scene {
  const scene = new Scene({ bulkStepCostMax })
  scene.send(count)
  scene.claim()
  return scene
}

/** Claims, moved messages, an open transaction, a stored offset in another topic and a retry topic. */
function plainScene(): Harness {
  const scene = new Scene({ messageType: 127, attemptsMax: 1 })
  scene.send(20)
  scene.one(
    sendOf(
      1,
      range(100, 110).map((id) => storedMessage(id, 'half', { messageType: 4, value: 1_000 })),
    ),
  )
  scene.claim({ parts: [{ end: 1 as QueueOffset }], invisibleMs: 1 as Millis })
  const pointer = scene.pointer(1, 0 as QueueOffset)
  scene.one(
    { type: 'deadLetter', groupId: 1, queue: 1, items: [{ offset: 0 as QueueOffset, ...pointer }] },
    10,
  )
  scene.one({
    type: 'redrive',
    groupId: 1,
    queue: 2,
    start: 0 as QueueOffset,
    items: [{ ...pointer, topicId: 1 }],
  })
  scene.claim()
  const items = range(5, 15).map((offset) => {
    const old = scene.pointer(1, offset)
    return { queue: 1, offset, position: old.position, stored: scene.bytesAt(old) }
  })
  scene.one({ type: 'moveUp', items })
  scene.one({ type: 'createTopic', name: 'pulled', messageType: 1, queueCount: 8 })
  for (const queue of scene.machine.topic('pulled')?.queues ?? []) {
    scene.one({
      type: 'updateOffset',
      request: requestKey(queue),
      groupId: 1,
      queue,
      offset: 0 as QueueOffset,
    })
  }
  return scene
}

/** Lanes with claims, one of them acknowledged out of order, and parked messages on both sides of the minimum. */
function fifoScene(): Harness {
  const scene = new OrderScene({ queues: 2, level: BULK_LEVEL - 1 })
  scene.send(...range(0, 120).map((n) => `${'abcdef'[n % 6]}${n}`))
  const got = range(0, 6).flatMap(() => scene.receive({ max: 3 }))
  scene.receive()
  scene.one({ type: 'ack', request: requestKey(1), receipts: receiptsOf(got.slice(1, 2)) })
  scene.one({ type: 'trim', queues: [1, 2].map((queue) => ({ queue, minOffset: 30 as QueueOffset })) })
  return scene
}

function liteScene(): Harness {
  const scene = new LiteScene()
  const names = ['a', 'b', 'c', 'd', 'e', 'f']
  scene.open(names)
  for (const client of [1, 2]) scene.sync(client, 'add', names)
  for (const name of names) scene.send(name, 4)
  for (const name of names) scene.claim(1, name, 3)
  return scene
}

describe('a deletion or reset in steps', () => {
  test('leaves the same rows as at once, with a restart after every step', () => {
    const kinds = [plainScene(), fifoScene(), liteScene()].flatMap((scene) =>
      bulkCommandsOf(scene).flatMap((command) => [...expectSameAsAtOnce(scene, command)]),
    )
    expect(kinds).toEqual(expect.arrayContaining([...BULK_ITEM_KINDS]))
  })

  test('does so after any history', async () => {
    await fc.assert(
      fc.property(steps(80), fc.constantFrom<Mix>('all', 'returns'), fc.nat(), (list, mix, pick) => {
        const scene = new Harness()
        const actor = new Actor(mix)
        for (const step of list) {
          const commands = actor.commandsOf(step, scene.machine)
          actor.learn(commands, scene.apply(commands, step.laterMs))
        }
        const commands = bulkCommandsOf(scene)
        const command = commands[pick % commands.length]
        if (command !== undefined) expectSameAsAtOnce(scene, command, 2)
      }),
      { numRuns: 60, seed: 55 },
    )
  })

  test('writes a bounded number of rows for each entry, and asks for them to be written', () => {
    const scene = withClaims(1_000, 100)
    scene.one(ACTIVATE)
    scene.drain()
    let reply = scene.one(DELETE_TOPIC)
    const sizes = [scene.drain().length]
    while (reply.type === 'inProgress') {
      reply = scene.one(nextStep(scene))
      expect(scene.machine.isDrainDue).toBe(true)
      sizes.push(scene.drain().length)
    }
    expect(sizes).toHaveLength(11)
    expect(Math.max(...sizes)).toBeLessThanOrEqual(210)
    expect(scene.machine.topic('orders')).toBeUndefined()
  })

  test('does not exist below its format level, nor for a small deletion', () => {
    expect(withClaims(1_000, 100).one(DELETE_TOPIC)).toEqual({ type: 'done' })
    expect(withClaims(10, 100).apply([ACTIVATE, DELETE_TOPIC])[1]).toEqual({ type: 'done' })
  })
})

describe('retention in steps leaves the same rows as at once', () => {
  const trimOf = (queues: readonly number[]): Command => ({
    type: 'trim',
    queues: queues.map((queue) => ({ queue, minOffset: 200 as QueueOffset })),
  })

  test('for a trim over moved messages', () => {
    expect(expectSameAsAtOnce(plainScene(), trimOf([1]))).toContain('unfinished')
  })

  test('for a trim over parked messages', () => {
    expect(expectSameAsAtOnce(fifoScene(), trimOf([1, 2]), 1)).toContain('unfinished')
  })

  test('for a floor that leaves claims and parked messages behind', () => {
    const position = 1_000_000 as LogPosition
    expect(expectSameAsAtOnce(fifoScene(), { type: 'floor', rising: position, position })).toContain(
      'unfinished',
    )
  })
})

describe('while an operation is running', () => {
  function running(command: Command): { scene: Scene; operation: LogIndex } {
    const scene = withClaims(1_000, 100)
    scene.one({ type: 'createTopic', name: 'other', messageType: 1, queueCount: 1 })
    scene.one({ type: 'contact', group: 'bystander', topicId: 2, timeOffsets: [] })
    scene.apply([ACTIVATE, command])
    return { scene, operation: scene.machine.appliedIndex }
  }

  test.each<Command>([
    DELETE_TOPIC,
    { type: 'deleteGroup', name: 'shop' },
    { type: 'leaveTopic', group: 'shop', topic: 'orders' },
    resetOf([1]),
  ])('nothing is delivered within the scope of $type, and other groups are served', (command) => {
    const { scene, operation } = running(command)
    scene.send(1)
    scene.send(1, 2)
    expect(scene.claim()).toEqual([])
    expect(scene.one({ type: 'contact', group: 'shop', topicId: 1, timeOffsets: [] })).toMatchObject({
      code: 'BUSY',
    })
    expect(scene.claim({ groupId: 2, parts: [{ queue: 2 }] })).toHaveLength(1)
    expect(scene.one(command)).toEqual({ type: 'inProgress', operation, isOwn: true })
  })

  test('a FIFO group gets no message whose predecessors a step has removed', () => {
    const scene = new OrderScene({ bulkStepCostMax: 2 })
    scene.send('a1', 'a2', 'a3', 'a4', 'a5', 'a6')
    scene.receive()
    scene.one(resetOf([1]))
    scene.one(nextStep(scene))
    scene.send('b1')
    expect(scene.receive()).toEqual([])
  })

  test.each<Command>([
    { type: 'deleteTopic', name: 'other' },
    { type: 'createTopic', name: 'orders', messageType: 1, queueCount: 1 },
    { type: 'updateTopic', name: 'orders', queueCount: 2, permission: null, retentionMs: null },
    { type: 'updateGroup', name: 'shop', ...plainPolicy(5) },
  ])('$type has to wait', (command) => {
    const { scene, operation } = running(DELETE_TOPIC)
    expect(scene.one(command)).toEqual<Reply>({ type: 'inProgress', operation, isOwn: false })
  })

  test('a step of another operation changes nothing', () => {
    const { scene, operation } = running(DELETE_TOPIC)
    scene.one({ type: 'bulkStep', operation: (operation - 1) as LogIndex, items: scene.machine.bulkItems() })
    expect(scene.machine.inFlightInAll).toBe(1_000)
  })
})
