import { expect, test, vi } from 'vitest'
import { millis, queueOffset } from '../../../../src/base/brand.ts'
import { LITE_EMPTY_MS, LITE_POSITIONS_MAX } from '../../../../src/base/limits.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'
import { LitePlanner, LiteRotation } from '../../../../src/broker/lite/lite-planner.ts'
import type { Reply } from '../../../../src/broker/machine/commands.ts'
import { plainPolicy } from '../../../../src/broker/machine/index.ts'
import { NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { positionOf } from '../../../../src/broker/machine/retention/keeping.ts'
import { START_MS } from '../support/harness.ts'
import { LiteScene } from '../support/lite-scene.ts'
import { clientHash } from '../support/messages.ts'

const WILD = 2
const DONE = { type: 'done' }

function start(): LiteScene {
  const scene = new LiteScene()
  scene.one({ type: 'activate', level: NEWEST_LEVEL })
  scene.one({
    type: 'createGroup',
    name: 'wild',
    start: { from: 'earliest' },
    ...plainPolicy(3),
    liteWildcard: true,
  })
  return scene
}

function bind(scene: LiteScene): Reply {
  return scene.one({ type: 'contact', group: 'wild', topicId: 1, timeOffsets: [] })
}

function addPosition(scene: LiteScene, name: string): Reply {
  const newPositions = [{ queue: scene.queueOf(name), offset: queueOffset(0) }]
  return scene.sync(0, 'add', [], { groupId: WILD, newPositions })
}

test('a restart keeps the binding, its work and the positions that it lacks', () => {
  const scene = start()
  scene.open(['old'])
  bind(scene)
  scene.open(['new', 'held'])
  for (const name of ['old', 'new', 'held']) scene.send(name, 2)
  const held = scene.claim(1, 'held', 1, WILD)
  scene.restart()
  expect([scene.work(WILD), [...scene.machine.incompleteWildcards()]]).toEqual([['new'], [WILD]])
  addPosition(scene, 'old')
  scene.ack(held, WILD)
  scene.open(['later'])
  scene.send('later', 1)
  expect(scene.work(WILD)).toEqual(['held', 'later', 'new', 'old'])
  expect([[...scene.machine.incompleteWildcards()], scene.machine.faults()]).toEqual([[], []])
})

test('a repeated batch moves no position', () => {
  const scene = start()
  scene.open(['a'])
  scene.send('a', 1)
  bind(scene)
  addPosition(scene, 'a')
  scene.ack(scene.claim(1, 'a', 1, WILD), WILD)
  expect([addPosition(scene, 'a'), scene.work(WILD)]).toEqual([DONE, []])
})

test('the group is owed a lite topic before it has its position there', () => {
  const scene = start()
  scene.open(['a'])
  bind(scene)
  const { machine } = scene
  expect(positionOf(machine, machine.groupById(WILD), machine.queue(scene.queueOf('a')))).toBe(0)
})

test("only another group's position prolongs the life of an empty lite topic", () => {
  const scene = start()
  bind(scene)
  scene.open(['alone', 'subscribed'])
  scene.sync(1, 'add', ['subscribed'])
  scene.sync(1, 'leave', [])
  scene.one(
    { type: 'dropLite', leases: [], queues: ['alone', 'subscribed'].map((one) => scene.queueOf(one)) },
    LITE_EMPTY_MS,
  )
  expect([...scene.machine.liteTopics(1)].map(({ name }) => name)).toEqual(['subscribed'])
  expect(scene.machine.faults()).toEqual([])
})

test('at the limit of positions no lite topic is created, and the existing ones still work', () => {
  const scene = start()
  bind(scene)
  scene.machine['state'].lite.positions = LITE_POSITIONS_MAX - 1
  expect(scene.open(['a', 'b'])).toMatchObject({ code: 'LITE_TOPIC_QUOTA' })
  expect(scene.open(['a'])).toEqual(DONE)
  expect(scene.open(['b'])).toMatchObject({ code: 'LITE_TOPIC_QUOTA' })
  expect([scene.open(['a']), scene.send('a', 1).type, scene.work(WILD)]).toEqual([DONE, 'sent', ['a']])
})

test('a binding needs room for all its positions, which no other group can then take', () => {
  const scene = start()
  const { lite } = scene.machine['state']
  scene.open(['a', 'b'])
  lite.positions = LITE_POSITIONS_MAX - 1
  expect(bind(scene)).toMatchObject({ code: 'LITE_SUBSCRIPTION_QUOTA' })
  lite.positions--
  expect(bind(scene).type).toBe('group')
  expect(scene.sync(1, 'add', ['a'])).toMatchObject({ code: 'LITE_SUBSCRIPTION_QUOTA' })
  expect(scene.open(['c'])).toMatchObject({ code: 'LITE_TOPIC_QUOTA' })
  expect([addPosition(scene, 'a'), addPosition(scene, 'b'), lite.positions]).toEqual([
    DONE,
    DONE,
    LITE_POSITIONS_MAX,
  ])
})

test('a plan visits only the lite topics that it delivers, however many wait or are in flight', () => {
  const scene = start()
  bind(scene)
  const names = Array.from({ length: 1_000 }, (_, at) => `t${at}`)
  scene.open(names)
  for (const name of names) scene.send(name, 2)
  for (const name of names.slice(0, 500)) scene.claim(1, name, 1, WILD)
  const view = scene.machine
  const visits = vi.spyOn(view, 'lane')
  const planner = new LitePlanner({
    view,
    group: view.groupById(WILD),
    topic: view.topicById(1),
    now: millis(START_MS),
    pointer: (queue, offset) => scene.pointer(queue, offset),
    stored: () => undefined,
    busy: new Set(),
    liteRotation: new LiteRotation(),
  })
  const plan = () => planner.plan({ filter: ALL_MESSAGES, messagesMax: 2 }, clientHash(2)).queues
  expect([plan(), plan()]).toEqual([[scene.queueOf('t500')], [scene.queueOf('t501')]])
  expect([visits.mock.calls.length, view.liteWork(WILD, 1).size]).toEqual([2, 500])
})
