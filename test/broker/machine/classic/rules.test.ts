/** The rules that `apply` enforces for classic groups, whatever the leader proposes. */
import { expect, test } from 'vitest'
import { millis, queueOffset } from '../../../../src/base/brand.ts'
import type { Requeue } from '../../../../src/broker/machine/classic/classic-commands.ts'
import { CLASSIC_LOCKS_MAX } from '../../../../src/broker/machine/classic/classic-group.ts'
import type { Command } from '../../../../src/broker/machine/commands.ts'
import { plainPolicy } from '../../../../src/broker/machine/index.ts'
import { CLASSIC_LEVEL, NEWEST_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { Harness } from '../support/harness.ts'
import { requestKey, storedMessage } from '../support/messages.ts'

const GROUP = { groupId: 1 }
const QUEUE = 1
const TOPIC: Command = { type: 'createTopic', name: 't', messageType: 1, queueCount: 1 }

/** Topic `t` with three messages, and classic group `g` with member `a`. */
function start(level = 9): Harness {
  const harness = new Harness()
  harness.apply([
    { type: 'activate', level },
    TOPIC,
    { type: 'createGroup', name: 'g', start: { from: 'earliest' }, ...plainPolicy(3) },
    ...[1, 2, 3].map((n): Command => {
      return { type: 'sendToQueue', topicId: 1, count: 1, queueId: 0, messages: storedMessage(n) }
    }),
    join('a', 't', 5),
    { type: 'setProtocol', ...GROUP, isClassic: true },
  ])
  return harness
}

function join(clientId: string, topic: string, version: number): Command {
  const settings = { address: 'h:1', language: 'GO', version: 317, consumeType: '', consumeFromWhere: '' }
  const subscriptions = [{ topic, expressionType: 'TAG', expression: clientId, version }]
  return {
    type: 'joinGroup',
    ...GROUP,
    member: { clientId, isBroadcasting: false, ...settings },
    subscriptions,
  }
}

function commit(key: number, offset: number, event: 'commit' | 'pulled' = 'commit'): Command {
  const place = { ...GROUP, queue: QUEUE, offset: queueOffset(offset) }
  return { type: 'commitOffset', request: requestKey(key), ...place, event }
}

function requeue(source: Requeue['source'], target: Requeue['target'], dueMs = 0): Command {
  return {
    type: 'requeue',
    ...GROUP,
    source,
    target,
    topicId: 1,
    dueMs: millis(dueMs),
    stored: storedMessage(9),
  }
}

const offsetOf = ({ machine }: Harness): number | undefined => machine.pullOffset(1, QUEUE)?.offset
const endOf = ({ machine }: Harness, topic: string): number | undefined =>
  machine.queue(machine.topic(topic)?.queues[0] ?? 0)?.nextOffset

test('a commit that is repeated after a later one changes nothing, and one past the end is refused', () => {
  const harness = start()
  harness.apply([commit(1, 1), commit(2, 3), commit(1, 1)])
  expect(harness.one(commit(3, 4))).toMatchObject({ code: 'ILLEGAL_OFFSET' })
  expect(offsetOf(harness)).toBe(3)
})

test('a classic commit is refused once gRPC consumers have the group', () => {
  const harness = start()
  harness.one({ type: 'setProtocol', ...GROUP, isClassic: false })
  expect(harness.one(commit(1, 1))).toMatchObject({ code: 'FORBIDDEN' })
})

test('a reset holds until a client has pulled from its offset, and then against lower commits', () => {
  const harness = start()
  const queues = [{ queue: QUEUE, offset: queueOffset(1) }]
  harness.apply([commit(1, 3), { type: 'resetOffsets', request: requestKey(2), ...GROUP, queues }])
  harness.apply([commit(3, 3, 'pulled'), commit(4, 3), commit(5, 1, 'pulled'), commit(6, 0)])
  expect(offsetOf(harness)).toBe(1)
  harness.one(commit(7, 2))
  expect(offsetOf(harness)).toBe(2)
})

test('gRPC consumers that return continue at the classic offset', () => {
  const harness = start()
  harness.apply([{ type: 'contact', group: 'g', topicId: 1, timeOffsets: [] }, commit(1, 2)])
  harness.one({ type: 'setProtocol', ...GROUP, isClassic: false })
  expect(harness.machine.consumer(1, QUEUE)?.cursor).toBe(2)
})

test('the newest subscription wins among members, and a sole member replaces all', () => {
  const harness = start()
  const subscribed = (): string[] | undefined =>
    harness.machine
      .group('g')
      ?.classic?.subscriptions.map(({ topic, expression }) => `${topic} ${expression}`)
  harness.apply([join('b', 't', 4), join('b', 'u', 1)])
  expect(subscribed()).toEqual(['t a', 'u b'])
  harness.apply([{ type: 'leaveGroup', ...GROUP, clientId: 'a' }, join('b', 't', 4)])
  expect(subscribed()).toEqual(['t b'])
})

test('a group at its limit of locks can still release one', () => {
  const harness = start()
  const queues = Array.from({ length: CLASSIC_LOCKS_MAX }, (_, at) => at + 1)
  const extra = CLASSIC_LOCKS_MAX + 1
  harness.one({ type: 'setLocks', ...GROUP, clientId: 'a', queues })
  const more = harness.one({ type: 'setLocks', ...GROUP, clientId: 'a', queues: [extra] })
  harness.one({ type: 'setLocks', ...GROUP, clientId: '', queues: [1, extra] })
  expect(more).toMatchObject({ code: 'LIMIT_REACHED' })
  expect(harness.machine.group('g')?.classic?.locks.size).toBe(CLASSIC_LOCKS_MAX - 1)
})

test('a repeated send-back stores one retry, which waits for its time', () => {
  const harness = start()
  const sentBack = requeue({ kind: 'request', request: requestKey(1) }, 'retry', harness.nowMs + 60_000)
  harness.apply([sentBack, sentBack])
  expect([harness.machine.timers.count, endOf(harness, '%RETRY%g')]).toEqual([1, 0])
})

test('a retry moves to gRPC consumers once', () => {
  const harness = start()
  const queue = harness.machine.topic('%RETRY%g')?.queues[0] ?? 0
  harness.apply([1, 2].map((key) => requeue({ kind: 'request', request: requestKey(key) }, 'retry')))
  const moved = requeue({ kind: 'next', queue, offset: queueOffset(0) }, 'topicRetry')
  harness.apply([{ type: 'setProtocol', ...GROUP, isClassic: false }, moved, moved])
  expect([endOf(harness, '%RETRY%g+t'), harness.machine.pullOffset(1, queue)?.offset]).toEqual([1, 1])
})

test.each([
  [CLASSIC_LEVEL, [], 1],
  [9, ['stale/1/3'], 0],
])('level %i decides whether the catalog affects subscriptions', (level, leases, subscriptions) => {
  const harness = start(level)
  harness.apply([{ type: 'deleteTopic', name: 't' }, TOPIC, { ...TOPIC, name: 'other' }])
  expect([...harness.machine.leases.keys()]).toEqual(leases)
  harness.one({ type: 'leaveTopic', group: 'g', topic: 't' })
  expect(harness.machine.group('g')?.classic?.subscriptions).toHaveLength(subscriptions)
})

test('a lease is never shortened, and is deleted only after it has expired', () => {
  const harness = start()
  const set = (ttlMs: number): Command => ({ type: 'setLeases', ttlMs, names: ['x'] })
  harness.apply([set(1_000), set(10)])
  harness.one(set(0), 500)
  harness.restart()
  expect(harness.machine.leases.size).toBe(1)
  harness.one(set(0), 600)
  expect(harness.machine.leases.size).toBe(0)
})

test.each([CLASSIC_LEVEL, NEWEST_LEVEL])(
  'at level %i, a half message in a normal topic waits for its commit',
  (level) => {
    const harness = start(level)
    const messages = storedMessage(4, 'half', { messageType: 4, value: 0 })
    expect(harness.one({ type: 'sendToQueue', topicId: 1, count: 1, queueId: 0, messages })).toMatchObject({
      messages: [{ transaction: expect.any(Number) }],
    })
    expect(endOf(harness, 't')).toBe(3)
  },
)
