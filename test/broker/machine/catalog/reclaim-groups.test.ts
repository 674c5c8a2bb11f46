import { expect, test } from 'vitest'
import type { Millis, QueueOffset } from '../../../../src/base/brand.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import type { Command } from '../../../../src/broker/machine/commands.ts'
import { ABANDONED_GROUPS_LEVEL, CLASSIC_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { Harness, START_MS } from '../support/harness.ts'
import { requestKey, storedMessage } from '../support/messages.ts'

const IDLE_MS = 60_000
const RECLAIM: Command = { type: 'reclaimGroups', idleMs: IDLE_MS, groupIds: [1] }
const settings = { address: 'h:1', language: 'JAVA', version: 1, consumeType: 'a', consumeFromWhere: 'b' }
const member = { ...settings, clientId: 'pod', isBroadcasting: true }
const JOIN: Command = { type: 'joinGroup', groupId: 1, member, subscriptions: [] }
const LEAVE: Command = { type: 'leaveGroup', groupId: 1, clientId: 'pod' }

function contact(group: string, topicId: number | null): Command {
  return { type: 'contact', group, topicId, timeOffsets: [] }
}

function requeue(target: 'retry' | 'dead', dueMs = 0): Command {
  const source = { kind: 'request', request: requestKey(1) } as const
  return {
    type: 'requeue',
    groupId: 1,
    source,
    target,
    topicId: 0,
    dueMs: dueMs as Millis,
    stored: storedMessage(1),
  }
}

/** A consumer has created group g and left. Topic and queue 1 are `t`, 2 are `%RETRY%g`. */
function abandoned(level = ABANDONED_GROUPS_LEVEL): Harness {
  const harness = new Harness()
  const topic: Command = { type: 'createTopic', name: 't', messageType: 1, queueCount: 1 }
  harness.apply([{ type: 'activate', level }, topic, contact('g', null), JOIN, LEAVE])
  return harness
}

test('an idle automatic group is deleted with its empty retry and dead letter topics, also after a restart', () => {
  const harness = abandoned()
  harness.apply([requeue('dead'), { type: 'trim', queues: [{ queue: 3, minOffset: 1 as QueueOffset }] }])
  harness.restart()
  harness.one(RECLAIM, IDLE_MS)
  expect(harness.reload().counts).toMatchObject({ groups: 0, topics: 1 })
})

test('the idle time starts again with each use, and does not count time without a leader', () => {
  const harness = abandoned()
  harness.apply([JOIN, LEAVE], IDLE_MS)
  harness.one(RECLAIM, IDLE_MS - 1)
  harness.applyAfterPause([RECLAIM], IDLE_MS)
  expect(harness.machine.group('g')).toBeDefined()
  harness.one(RECLAIM, 1)
  expect(harness.machine.group('g')).toBeUndefined()
})

test.each<[string, ...Command[]]>([
  ['has a member', JOIN],
  ['holds a lock', { type: 'setLocks', groupId: 1, clientId: 'pod', queues: [1] }],
  ['has a cursor', contact('g', 1)],
  [
    'has an offset',
    { type: 'updateOffset', request: requestKey(2), groupId: 1, queue: 1, offset: 0 as QueueOffset },
  ],
  ['remembers a deleted topic', contact('g', 1), { type: 'deleteTopic', name: 't' }],
  ['has a retry', requeue('retry')],
  ['has a delayed retry', requeue('retry', 2 * START_MS)],
  ['has a dead letter', requeue('dead')],
  ['has a retry topic that another group reads', contact('other', 2)],
  [
    'an operator then created',
    { type: 'createGroup', name: 'g', start: { from: 'default' }, ...plainPolicy(17) },
  ],
  ['an operator updated', { type: 'updateGroup', name: 'g', ...plainPolicy(17) }],
  [
    'has a topic that an operator created',
    { type: 'createTopic', name: '%DLQ%g', messageType: 1, queueCount: 1 },
  ],
  [
    'has a topic that an operator updated',
    { type: 'updateTopic', name: '%RETRY%g', queueCount: 2, permission: null, retentionMs: null },
  ],
])('a group that %s stays', (_, ...commands) => {
  const harness = abandoned()
  expect(harness.apply(commands).filter(({ type }) => type === 'refused')).toEqual([])
  harness.one(RECLAIM, IDLE_MS)
  expect(harness.machine.group('g')).toBeDefined()
})

test('a group from before level 9 stays, because an operator may have created it', () => {
  const harness = abandoned(CLASSIC_LEVEL)
  harness.apply([{ type: 'activate', level: ABANDONED_GROUPS_LEVEL }, contact('g', null)])
  harness.one(RECLAIM, IDLE_MS)
  expect(harness.machine.group('g')).toBeDefined()
})
