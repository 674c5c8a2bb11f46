/** One command or more of every type, with values at the ends of their ranges. */
import type { LogIndex, LogPosition, Millis, QueueOffset } from '../../../../src/base/brand.ts'
import { BULK_ITEM_KINDS } from '../../../../src/broker/machine/bulk/bulk-commands.ts'
import type { Command, MoveTimers, Receipt, Timer } from '../../../../src/broker/machine/commands.ts'
import { plainPolicy } from '../../../../src/broker/machine/catalog/group-policy.ts'
import { clientHash, delayedMessage, requestKey, storedMessage } from './messages.ts'

const FAR = 2 ** 53 - 1
const offset = (n: number) => n as QueueOffset
const user = { request: Buffer.from(requestKey(4)), name: 'ann' }
const brokerGroup = { name: 'b', clusterId: 'c', members: [{ id: 1, peer: 'h:1', client: '[::1]:2' }] }
const receipt: Receipt = {
  groupId: 7,
  queue: 0xffff_ffff,
  offset: offset(FAR),
  attempt: 3,
  deadline: 1_700_000_000_000 as Millis,
}
const { deadline: _, ...delivery } = receipt

const timer: Timer = {
  id: FAR,
  dueMs: FAR as Millis,
  topicId: 0xffff_ffff,
  position: FAR as LogPosition,
  size: 0xffff_ffff,
  tagHash: 0xffff_ffff,
}

function movedTimer(id: number): MoveTimers['items'][number] {
  const stored = Buffer.from(delayedMessage(id, 5))
  return { timer: { ...timer, id, size: stored.byteLength }, stored }
}

export const SAMPLES: readonly Command[] = [
  { type: 'createTopic', name: 'täst', messageType: 1, queueCount: 8 },
  { type: 'deleteTopic', name: '' },
  { type: 'createGroup', name: 'g', start: { from: 'default' }, ...plainPolicy(17) },
  { type: 'createGroup', name: 'g', start: { from: 'time', time: FAR as Millis }, ...plainPolicy(1) },
  { type: 'createGroup', name: 'g', start: { from: 'latest' }, ...plainPolicy(3), fifo: true },
  {
    type: 'createGroup',
    name: 'g',
    start: { from: 'latest' },
    attemptsMax: 3,
    fifo: false,
    backoff: { kind: 'list', delaysMs: [5 as Millis, 7_000 as Millis] },
  },
  {
    type: 'createGroup',
    name: 'g',
    start: { from: 'latest' },
    attemptsMax: 3,
    fifo: true,
    backoff: {
      kind: 'exponential',
      initialMs: 10 as Millis,
      maxMs: 1_000 as Millis,
      multiplierThousandths: 1_500,
    },
  },
  { type: 'activate', level: 2 },
  { type: 'createGroup', name: 'g', start: { from: 'latest' }, ...plainPolicy(3), exclusive: true },
  { type: 'updateGroup', name: 'g', ...plainPolicy(3), fifo: true, exclusive: true },
  { type: 'updateTopic', name: 't', queueCount: 9, permission: null, retentionMs: null },
  { type: 'updateTopic', name: 't', queueCount: null, permission: 2, retentionMs: FAR as Millis },
  { type: 'updateGroup', name: 'g', ...plainPolicy(3) },
  { type: 'createGroup', name: 'g', start: { from: 'latest' }, ...plainPolicy(3), priorityFactor: 0 },
  { type: 'updateGroup', name: 'g', ...plainPolicy(3), exclusive: true, liteSubscriptionQuota: 0xffff_ffff },
  { type: 'createTopic', name: 't', messageType: 5, queueCount: 1, liteExpirationMs: FAR as Millis },
  {
    type: 'updateTopic',
    name: 't',
    queueCount: null,
    permission: 2,
    retentionMs: null,
    liteExpirationMs: 0 as Millis,
  },
  { type: 'createGroup', name: 'g', start: { from: 'latest' }, ...plainPolicy(3), paused: true },
  { type: 'updateGroup', name: 'g', ...plainPolicy(3), priorityFactor: 0, retryQueueCount: FAR },
  { type: 'updateTopic', name: 't', queueCount: null, permission: null, retentionMs: null, messageType: 127 },
  {
    type: 'updateTopic',
    name: 't',
    queueCount: 9,
    permission: null,
    retentionMs: null,
    liteExpirationMs: 0 as Millis,
    writeQueueCount: 0,
    readQueueCount: FAR,
    order: false,
  },
  { type: 'fire', timers: [timer, { ...timer, queueId: 0 }, { ...timer, queueId: 255 }] },
  { type: 'leaveTopic', group: 'g', topic: 't' },
  { type: 'deleteGroup', name: 'g' },
  { type: 'contact', group: 'g', topicId: null, timeOffsets: [] },
  { type: 'contact', group: 'g', topicId: 5, timeOffsets: [offset(1), offset(2)] },
  { type: 'contact', group: 'g', topicId: 5, timeOffsets: [offset(1)], startedAt: FAR as Millis },
  { type: 'send', topicId: 5, count: 1, messages: Buffer.from('anything') },
  {
    type: 'claimInOrder',
    request: Buffer.from(requestKey(4)),
    client: Buffer.from(clientHash(2)),
    groupId: 3,
    topicId: 0xffff_ffff,
    invisibleMs: 30_000 as Millis,
    autoRenew: true,
    lanes: [
      { key: FAR, messages: [{ queue: 1, offset: offset(FAR) }] },
      { key: 0, messages: [] },
    ],
    cursors: [{ queue: 0xffff_ffff, start: offset(1), end: offset(FAR) }],
    messages: [
      { queue: 1, offset: offset(7), orderHash: 0xffff_ffff, handedOut: true },
      { queue: 2, offset: offset(FAR), orderHash: 0, handedOut: false },
    ],
  },
  {
    type: 'claim',
    request: Buffer.from(requestKey(1)),
    client: Buffer.from(clientHash(2)),
    groupId: 3,
    invisibleMs: 30_000 as Millis,
    autoRenew: true,
    parts: [
      { queue: 1, start: offset(5), end: offset(9), offsets: [offset(5), offset(8)], again: [offset(2)] },
      { queue: 2, start: offset(0), end: offset(0), offsets: [], again: [] },
    ],
  },
  { type: 'ack', request: Buffer.from(requestKey(3)), receipts: [receipt, { ...receipt, attempt: 0 }] },
  { type: 'changeInvisible', request: Buffer.from(requestKey(4)), receipt, invisibleMs: 0 as Millis },
  {
    type: 'changeInvisible',
    request: Buffer.from(requestKey(4)),
    receipt,
    invisibleMs: 5 as Millis,
    suspend: true,
  },
  { type: 'release', deliveries: [delivery] },
  { type: 'releaseClient', client: Buffer.from(clientHash(5)), groupId: null },
  { type: 'releaseClient', client: Buffer.from(clientHash(5)), groupId: 0 },
  { type: 'renew', invisibleMs: 60_000 as Millis, deliveries: [delivery, delivery] },
  {
    type: 'deadLetter',
    groupId: 1,
    queue: 2,
    items: [{ offset: offset(4), position: 99 as LogPosition, size: 50, tagHash: 0xffff_ffff }],
  },
  { type: 'advance' },
  { type: 'floor', rising: FAR as LogPosition, position: 0 as LogPosition },
  { type: 'trim', queues: [] },
  { type: 'trim', queues: [{ queue: 3, minOffset: offset(FAR) }] },
  { type: 'compact', position: 4_096 as LogPosition },
  { type: 'purge', queues: [{ queue: 3, minOffset: offset(FAR) }] },
  { type: 'moveUp', items: [] },
  {
    type: 'moveUp',
    items: [1, 2].map((id) => ({
      queue: 3,
      offset: offset(id),
      position: FAR as LogPosition,
      stored: Buffer.from(storedMessage(id)),
    })),
  },
  { type: 'dropPages', queue: 4, endPage: FAR },
  { type: 'reclaimGroups', idleMs: 0, groupIds: [1, 2, 3, 4, 5, 0xffff_ffff] },
  {
    type: 'changeSettings',
    request: Buffer.from(requestKey(5)),
    changes: [
      { scope: 'group', name: '', key: 'retention.hours', value: 72 },
      { scope: 'namespace', name: 'é', key: 'quota.connections', value: undefined },
    ],
  },
  { type: 'setNameValue', request: Buffer.from(requestKey(5)), namespace: 'é', key: 'k', value: 'a:4;é:4' },
  { type: 'setNameValue', request: Buffer.from(requestKey(6)), namespace: 'n', key: '', value: null },
  { type: 'stageMessages', messages: Buffer.from(storedMessage(1)) },
  {
    type: 'appendStaged',
    topicId: 1,
    queueId: 63,
    firstHeader: Buffer.alloc(48, 1),
    pointers: Buffer.alloc(42, 2),
  },
  { type: 'setLeases', ttlMs: 65_000, names: ['lock/1/2', 'member/1/é'] },
  { type: 'setGrace', reviewedPausedMs: FAR - 1, endsAt: FAR },
  { type: 'endTransaction', transaction: FAR as LogPosition, topicId: 5, resolution: 'commit' },
  { type: 'endTransaction', transaction: 9 as LogPosition, topicId: 0xffff_ffff, resolution: 'rollback' },
  {
    type: 'checkTransactions',
    items: [
      { transaction: 9 as LogPosition, checks: 3, nextAt: 1_700_000_000_000 as Millis },
      { transaction: 10 as LogPosition, checks: 15, nextAt: null },
    ],
  },
  {
    type: 'moveTransactions',
    items: [1, 2].map((id) => ({
      transaction: id as LogPosition,
      position: FAR as LogPosition,
      stored: Buffer.from(storedMessage(id, 'half', { messageType: 4, value: 6000 })),
    })),
  },
  { type: 'fire', timers: [timer, { ...timer, id: 3 }] },
  { type: 'recall', request: Buffer.from(requestKey(9)), timer },
  { type: 'purgeTimers', timers: [timer] },
  { type: 'purgeTimers', timers: [{ ...timer, queueId: 63 }] },
  { type: 'moveTimers', items: [] },
  { type: 'moveTimers', items: [1, 2].map((id) => movedTimer(id)) },
  {
    type: 'updateOffset',
    request: Buffer.from(requestKey(6)),
    groupId: 7,
    queue: 0xffff_ffff,
    offset: offset(FAR),
  },
  { type: 'release', deliveries: [receipt] },
  { type: 'release', deliveries: [receipt], counts: true },
  {
    type: 'forwardDead',
    request: Buffer.from(requestKey(7)),
    receipt,
    pointer: { position: FAR as LogPosition, size: 9, tagHash: 0xffff_ffff },
  },
  { type: 'resetOffsets', request: Buffer.from(requestKey(8)), groupId: 1, queues: [] },
  {
    type: 'resetOffsets',
    request: Buffer.from(requestKey(8)),
    groupId: 1,
    queues: [
      { queue: 1, offset: offset(FAR) },
      { queue: 2, offset: offset(0) },
    ],
  },
  { type: 'redrive', groupId: 1, queue: 2, start: offset(3), items: [] },
  {
    type: 'redrive',
    groupId: 1,
    queue: 2,
    start: offset(FAR),
    items: [{ position: FAR as LogPosition, size: 4, tagHash: 5, topicId: 6 }],
  },
  {
    type: 'redriveSelected',
    groupId: 1,
    queue: 2,
    items: [{ offset: offset(FAR), position: FAR as LogPosition, size: 4, tagHash: 5, topicId: 6 }],
  },
  { type: 'claimRepeat', request: Buffer.from(requestKey(9)), invisibleMs: FAR as Millis },
  { type: 'openLite', topicId: 0xffff_ffff, names: ['session-1', 's'] },
  {
    type: 'syncLite',
    request: Buffer.from(requestKey(2)),
    groupId: 1,
    topicId: 0xffff_ffff,
    client: Buffer.from(clientHash(2)),
    action: 'leave',
    version: FAR,
    start: null,
    queues: [],
  },
  ...(
    [{ from: 'min' }, { from: 'max' }, { from: 'offset', value: FAR }, { from: 'tail', value: 3 }] as const
  ).map(
    (start) =>
      ({
        type: 'syncLite',
        request: Buffer.from(requestKey(3)),
        groupId: 1,
        topicId: 2,
        client: Buffer.from(clientHash(2)),
        action: 'add',
        version: 0,
        start,
        queues: [1, 0xffff_ffff],
      }) as const,
  ),
  {
    type: 'bulkStep',
    operation: FAR as LogIndex,
    items: BULK_ITEM_KINDS.map((kind, id) => ({ kind, groupId: 0xffff_ffff, id, detail: FAR })),
  },
  { type: 'dropLite', leases: [], queues: [0xffff_ffff] },
  {
    type: 'dropLite',
    leases: [{ groupId: 1, client: Buffer.from(clientHash(2)), renewedAt: FAR as Millis }],
    queues: [],
  },
  { type: 'expire', receipts: [receipt, receipt] },
  { type: 'startForward', from: 1, to: 0xffff_ffff, start: 'earliest' },
  { type: 'startForward', from: 2, to: 3, start: 'latest' },
  { type: 'forward', from: 1, to: 2, parts: [], messages: [] },
  {
    type: 'forward',
    from: 1,
    to: 2,
    parts: [{ queue: 7, start: 0 as QueueOffset, end: FAR as QueueOffset }],
    messages: [
      Buffer.from(storedMessage(1)),
      Buffer.from(storedMessage(2, 'b', { messageType: 2, hash: 9n })),
    ],
  },
  { type: 'stopForward', from: 1, to: 2 },
  { type: 'createUser', ...user, userType: 'Super', isEnabled: true, secret: 'sécret', isBootstrap: true },
  { type: 'updateUser', ...user, userType: null, isEnabled: null, secretChange: { type: 'expire' } },
  ...[null, 0, FAR].map(
    (graceMs) =>
      ({
        type: 'updateUser',
        ...user,
        userType: 'Normal',
        isEnabled: false,
        secretChange: { type: 'rotate', secret: 's', graceMs },
      }) as const,
  ),
  { type: 'deleteUser', ...user },
  {
    type: 'setPolicy',
    ...user,
    entries: [
      {
        resource: { type: 'Ledger', pattern: 'Prefixed', name: 'a' },
        actions: ['Pub', 'List'],
        sourceIps: ['10.0.0.0/8', '::1'],
        decision: 'Deny',
      },
    ],
  },
  { type: 'deletePolicy', ...user, resources: [{ type: 'Any', pattern: 'Any', name: '' }], decision: null },
  { type: 'setBrokerGroup', group: { ...brokerGroup, state: 'draining' }, isOwn: true },
  { type: 'updateBrokerGroup', ...brokerGroup, state: null },
  { type: 'updateBrokerGroup', ...brokerGroup, state: 'active', members: null },
  { type: 'forgetBrokerGroup', name: 'b' },
  {
    type: 'setPlacement',
    topic: 't',
    expectedEpoch: 0,
    placement: { epoch: 1, groups: ['a'], next: undefined },
  },
  {
    type: 'setPlacement',
    topic: 't',
    expectedEpoch: null,
    placement: { epoch: FAR, groups: ['a'], next: ['a', 'b'] },
  },
  { type: 'sendToQueue', topicId: 1, count: 1, queueId: 63, messages: Buffer.from(storedMessage(1)) },
  ...(
    [
      { kind: 'request', request: user.request },
      { kind: 'next', queue: 2, offset: FAR as QueueOffset },
    ] as const
  ).map(
    (source): Command => ({
      type: 'requeue',
      groupId: 1,
      source,
      target: 'topicRetry',
      topicId: 3,
      dueMs: FAR as Millis,
      stored: Buffer.from(storedMessage(2)),
    }),
  ),
  {
    type: 'joinGroup',
    groupId: 1,
    member: {
      clientId: 'é@1',
      address: 'h:1',
      language: 'JAVA',
      version: 513,
      consumeType: 'CONSUME_PASSIVELY',
      consumeFromWhere: 'CONSUME_FROM_LAST_OFFSET',
      isBroadcasting: true,
    },
    subscriptions: [{ topic: 't', expressionType: 'SQL92', expression: 'a > 1', version: FAR }],
  },
  { type: 'fire', timers: [timer, { ...timer, queueId: 63 }] },
  { type: 'recall', request: user.request, timer: { ...timer, queueId: 0 } },
  { type: 'leaveGroup', groupId: 1, clientId: 'c' },
  { type: 'setLocks', groupId: 1, clientId: 'c', queues: [1, 2] },
  { type: 'setProtocol', groupId: 1, isClassic: true },
  { type: 'setConsumeMode', groupId: 1, topicId: 2, isPop: true, shareCount: 8 },
  { type: 'setPopped', groupId: 1, topicId: 2, isPopped: true },
  { type: 'setQueueMapping', topicId: 2, mapping: { epoch: FAR, totalQueues: 4, logicalIds: [3, 1] } },
  {
    type: 'commitOffset',
    request: user.request,
    groupId: 1,
    queue: 2,
    offset: FAR as QueueOffset,
    event: 'fetched',
  },
  { type: 'deferChecks', nextAt: FAR as Millis, transactions: [FAR as LogPosition] },
]
