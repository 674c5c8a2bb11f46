import { expect, test } from 'vitest'
import { DESTINATION_KINDS } from '../../../../src/base/attributes/topic.ts'
import { DELETED_TOPICS_PER_GROUP_MAX } from '../../../../src/base/limits.ts'
import { Prng } from '../../../../src/base/prng.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { levelOf } from '../../../../src/broker/machine/codec/command-traits.ts'
import { SUBSCRIPTIONS_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { filterText, NO_FILTER } from '../../../../src/broker/machine/subscription/subscription-commands.ts'
import { AnyCommands } from '../support/any-command.ts'
import { Harness } from '../support/harness.ts'
import { KeepingScene } from '../support/keeping-scene.ts'
import { LiteScene } from '../support/lite-scene.ts'

const subscribe = (fields) => ({
  type: 'subscribe',
  group: 'new',
  topic: 'orders',
  topicId: 1,
  start: { from: 'latest', time: 5 },
  offsets: [],
  use: 'none',
  filter: NO_FILTER,
  ...fields,
})
const createTopic = (name) => ({ type: 'createTopic', name, messageType: 1, queueCount: 1 })

test('of several first uses the earliest start prevails, and the cursors begin there', () => {
  const scene = new KeepingScene()
  scene.send(9)
  for (const offset of [20, 4]) scene.one(subscribe({ offsets: [offset] }))
  expect([scene.machine.consumer(2, 1), scene.machine.subscriptions.find(2, 'orders').fields.usedAt]).toEqual(
    [undefined, 0],
  )
  scene.restart()
  scene.one(subscribe({ offsets: [7], use: 'receive' }))
  expect(scene.machine.consumer(2, 1).cursor).toBe(4)
})

test('offsets that were found in a former topic of the same name are refused', () => {
  const scene = new KeepingScene()
  scene.one({ type: 'deleteTopic', name: 'orders' })
  scene.one(createTopic('orders'))
  expect(scene.one(subscribe({ offsets: [3] }))).toMatchObject({ code: 'TOPIC_NOT_FOUND' })
  expect(scene.machine.group('new')).toBeUndefined()
})

test('dormant subscriptions are limited, and can be deleted', () => {
  const scene = new KeepingScene()
  for (let at = 0; at <= DELETED_TOPICS_PER_GROUP_MAX; at++)
    scene.one(subscribe({ group: 'shop', topic: `t${at}`, topicId: 0 }))
  scene.one({ type: 'deleteTopic', name: 'orders' })
  scene.restart()
  const has = (topic) => scene.machine.subscriptions.find(1, topic) !== undefined
  expect(['t0', 't1', `t${DELETED_TOPICS_PER_GROUP_MAX}`, 'orders'].map(has)).toEqual([
    false,
    true,
    false,
    true,
  ])
  scene.one({ type: 'leaveTopic', group: 'shop', topic: 'orders' })
  expect(scene.machine.subscriptions.count).toBe(DELETED_TOPICS_PER_GROUP_MAX - 1)
})

test('a long filter is cut between characters', () => {
  expect(filterText('sql', 'x'.repeat(4_096)).language).toBe('sql')
  expect(filterText('sql', `${'x'.repeat(4_095)}😀`)).toEqual({
    language: 'opaque',
    expression: 'x'.repeat(4_095),
  })
})

test('the upgrade keeps the start of a group whose topic was deleted', () => {
  const scene = new KeepingScene({ level: SUBSCRIPTIONS_LEVEL - 1 })
  const id = scene.join('late', 'latest')
  scene.one({ type: 'deleteTopic', name: 'orders' })
  scene.one({ type: 'activate', level: SUBSCRIPTIONS_LEVEL })
  scene.restart()
  scene.one(createTopic('orders'))
  expect(scene.machine.subscriptions.find(id, 'orders').fields).toMatchObject({ topicId: 2, offsets: [] })
})

test.each([1, 2, 3, 4, 5, 6, 7, 8])('the upgrade of random state %i releases nothing', (seed) => {
  const [harness, source] = [new Harness(), new AnyCommands(new Prng(seed))]
  harness.skipTo(4_096)
  harness.one({ type: 'activate', level: SUBSCRIPTIONS_LEVEL - 1 })
  for (let draw = 0; draw < 600; draw++) {
    const commands = source
      .next(harness.machine)
      .filter((one) => one.type !== 'activate' && levelOf(encodeCommand(one)) < SUBSCRIPTIONS_LEVEL)
    if (commands.length > 0) source.learn(commands, harness.apply(commands, 0))
  }
  const { machine } = harness
  for (const { name } of machine.topics())
    if (!name.startsWith('%'))
      harness.one({
        type: 'updateTopic',
        name,
        queueCount: null,
        permission: null,
        retentionMs: 0,
        keepUnconsumed: true,
      })
  const trimEnds = () =>
    Array.from(machine.queues(), (queue) => machine.releaseCheck(() => false).trimEnd(queue, {}))
  const before = trimEnds()
  harness.one({ type: 'activate', level: SUBSCRIPTIONS_LEVEL })
  expect(trimEnds().filter((end, at) => end > before[at])).toEqual([])
  expect(machine.faults()).toEqual([])
})

test.each([
  ['a stopped broadcasting group', 'c', ['orders'], false],
  ['the group of the tools', 'TOOLS_CONSUMER', ['orders', '%RETRY%TOOLS_CONSUMER'], false],
  ['a stopped clustering group', 'c', ['orders', '%RETRY%c'], true],
])('the upgrade subscribes %s only if it can commit', (name, group, topics, isSubscribed) => {
  const scene = new KeepingScene({ level: SUBSCRIPTIONS_LEVEL - 1 })
  const { groupId } = scene.one({ type: 'contact', group, topicId: null, timeOffsets: [] })
  const settings = { address: 'h:1', language: 'JAVA', version: 1, consumeType: 'a', consumeFromWhere: 'b' }
  // Any pull that precedes its heartbeat makes a group classic.
  scene.one({ type: 'setProtocol', groupId, isClassic: true })
  scene.one({
    type: 'joinGroup',
    groupId,
    member: { ...settings, clientId: 'pod', isBroadcasting: name.includes('broadcasting') },
    subscriptions: topics.map((topic) => ({ topic, expressionType: 'TAG', expression: '*', version: 1 })),
  })
  scene.one({ type: 'leaveGroup', groupId, clientId: 'pod' })
  scene.one({ type: 'activate', level: SUBSCRIPTIONS_LEVEL })
  expect(scene.machine.subscriptions.find(groupId, 'orders') !== undefined).toBe(isSubscribed)
})

test.each([SUBSCRIPTIONS_LEVEL - 1, SUBSCRIPTIONS_LEVEL])(
  'an undecided destination from level %i keeps its messages until another subscription reads it',
  (level) => {
    const scene = new KeepingScene({ level })
    scene.one({ type: 'deleteTopic', name: 'orders' })
    scene.one({ ...createTopic('orders'), destination: DESTINATION_KINDS.undecided })
    scene.one({ type: 'activate', level: SUBSCRIPTIONS_LEVEL })
    const keeps = () =>
      scene.machine.releaseCheck(() => false).keeping.of(scene.machine.topic('orders')) !== undefined
    expect(keeps()).toBe(true)
    scene.one(subscribe({ group: 'shop', topicId: 2, use: 'receive' }))
    expect(keeps()).toBe(false)
  },
)

test('a reset moves a subscription in a queue in which its group has no position', () => {
  const scene = new KeepingScene()
  scene.send(9)
  scene.one(subscribe({ offsets: [0], use: 'pull' }))
  const queues = [{ queue: 1, offset: 9 }]
  const request = new Uint8Array(16).fill(7)
  expect(scene.one({ type: 'resetOffsets', request, groupId: 2, queues })).toMatchObject({ queues })
  expect(scene.machine.balance(2)).toMatchObject({ waiting: 0, skipped: 9 })
})

test('a deleted subscription leaves no stored offset in a lite topic', () => {
  const scene = new LiteScene()
  scene.one({ type: 'activate', level: SUBSCRIPTIONS_LEVEL })
  scene.open(['a'])
  const [topic, queue] = [scene.machine.topicById(1).name, scene.queueOf('a')]
  const { groupId } = scene.one(subscribe({ topic }))
  scene.one({ type: 'updateOffset', request: new Uint8Array(16).fill(7), groupId, queue, offset: 0 })
  scene.one({ type: 'leaveTopic', group: 'new', topic })
  expect(scene.machine.faults()).toEqual([])
})

test('the first receive of a declared subscription reports what was deleted since its start', () => {
  const scene = new KeepingScene({ keeps: false })
  scene.send(9)
  scene.one(subscribe({ offsets: [2] }))
  scene.trim(5)
  scene.one(subscribe({ offsets: [2], use: 'receive' }))
  expect(scene.machine.missed(2, 1)).toBe(3)
})

test.each([
  [1, 3],
  [6, 6],
])('a contact whose start time is at offset %i begins at the retained offset %i', (offset, cursor) => {
  const scene = new KeepingScene({ keeps: false })
  scene.send(9)
  scene.trim(3)
  scene.one({ type: 'contact', group: 'new', topicId: 1, timeOffsets: [offset], startedAt: 1 })
  expect([scene.machine.consumer(2, 1).cursor, scene.machine.missed(2, 1)]).toEqual([cursor, 0])
})

test.each([
  ['past', 5, []],
  ['future', 2 ** 50, undefined],
])(
  'a start time in the %s gets offsets in a re-created topic only if it has passed',
  (_name, time, offsets) => {
    const scene = new KeepingScene()
    scene.one(subscribe({ start: { from: 'time', time }, offsets: [0] }))
    scene.one({ type: 'deleteTopic', name: 'orders' })
    scene.one(createTopic('orders'))
    expect(scene.machine.subscriptions.find(2, 'orders').fields.offsets).toEqual(offsets)
  },
)
