/** The bytes of every operation between members. Rule: a released id keeps its layouts. */
import { readFileSync, writeFileSync } from 'node:fs'
import { test, expect } from 'vitest'
import { Reader } from '../../src/base/bytes.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { OPERATIONS } from '../../src/messaging/operations.ts'
import { pushCall, encodeResult, readCall, readResult } from '../../src/messaging/path/batch-codec.ts'
import { Refusal } from '../../src/messaging/refusal.ts'

const FIXTURE = new URL('../formats/operations-1.json', import.meta.url)
const HEAD = {
  requestKey: new Uint8Array(16).fill(7),
  remainingMs: 2_500,
  isConfined: true,
  clientId: 'client',
  hasSession: false,
  caller: { user: 'ann', address: '192.0.2.1', proof: 'proof' },
}
const names = { topic: 'orders', group: 'billing' }
const queue = { topic: 'orders', queueId: 2, brokerGroup: '' }
const receipt = { groupId: 3, queue: 70, offset: 2 ** 40, attempt: 5, deadline: 1_790_000_000_000 }
const handle = { receipt, issuer: 'east' }
const read = {
  ...names,
  filter: { language: 'sql', expression: "a = 'ü'" },
  messagesMax: 16,
  pollMs: 0,
  brokerGroup: '',
}
const receive = { ...read, invisibleMs: 30_000, autoRenew: true, attemptId: '' }
const message = { stored: Uint8Array.of(1, 2, 3), queueId: 2, offset: receipt.offset }
const delivered = { storeHost: 'host:8081', deadLetterTopic: '%DLQ%billing' }
const offer = { brokerGroup: 'east', permission: 4, messageTypes: [1, 2] }
const failures = [
  undefined,
  new Refusal(40_013, 'refused'),
  new BrokerError('TIMEOUT', 'late', { outcome: 'unknown' }),
]
const classicQueue = { topic: 'orders', queueId: -1, isLogical: true }
const token = (1n << 62n) + 0xffff_fff0n
const storeAddress = Uint8Array.of(192, 0, 2, 1, 0, 0, 42, 159)
const poll = {
  ...names,
  filter: { expressionType: 'SQL92', expression: "a = 'ü'" },
  messagesMax: 16,
  waitMs: 15_000,
}
const arrived = { ...message, arrivedAtMs: 1_790_000_000_000 }
const popped = {
  ...names,
  popTime: 1_790_000_000_000,
  invisibleMs: 30_000,
  delivery: 2 ** 32 - 1,
  isRetry: true,
  queueId: 2,
}

const SAMPLES: Readonly<Record<string, readonly [request: object, result?: unknown]>> = {
  sendMessage: [
    { payload: Uint8Array.of(10, 0), isKeyed: true, isBackup: false },
    [
      { idStart: 1, idEnd: 2, offset: 300 },
      { idStart: 3, idEnd: 4, offset: 0, transactionId: 'transaction', recallHandle: 'recall' },
    ],
  ],
  endTransaction: [
    { topic: 'orders', transactionId: 'transaction', messageId: 'id', resolution: 'rollback' },
  ],
  recallMessage: [{ topic: 'orders', recallHandle: 'recall' }, 'id'],
  receiveMessage: [
    receive,
    { ...delivered, messages: [{ ...message, attempt: 1, receipt }], issuer: 'east' },
  ],
  receiveForHandlers: [
    { ...receive, autoRenew: false },
    { ...delivered, messages: [{ ...message, attempt: 1, receipt }], issuer: 'east' },
  ],
  awaitMessages: [receive, 'held'],
  ackMessage: [{ ...names, handles: [handle, undefined, { receipt }], isDeferrable: true }, failures],
  changeInvisible: [{ ...names, handle, invisibleMs: 5_000, suspend: true }, handle],
  ackMessageLate: [{ ...names, handles: [handle, undefined], isDeferrable: false }, failures],
  changeInvisibleLate: [{ ...names, handle, invisibleMs: 5_000, suspend: false }, handle],
  forwardDead: [{ ...names, hasHandle: true, handle, messageId: 'id' }],
  release: [{ group: 'billing', handles: [handle] }],
  handedOver: [{ handles: [handle] }],
  pullMessage: [
    { ...read, ...queue, offset: 300 },
    { ...delivered, messages: [message], nextOffset: 301 },
  ],
  updateOffset: [{ ...names, ...queue, offset: 300 }],
  getOffset: [{ ...names, ...queue }, 300],
  queryOffset: [{ ...queue, position: 'time', timeMs: 1_790_000_000_000 }, 300],
  syncLite: [{ ...names, action: 'replace', names: ['a', 'b'], version: 9, from: 'tail', value: 6 }],
  heartbeat: [{ group: 'billing' }],
  contact: [{ group: 'billing', topics: ['orders', 'returns'] }],
  filteredContact: [{ group: 'billing', topics: ['orders'], filters: [read.filter] }],
  clientSeen: [{}],
  notifyTermination: [{ group: undefined }],
  queryRoute: [{ topic: 'orders' }, [{ ...offer, queueCount: 8 }]],
  queryAssignment: [names, [offer]],
  classicSend: [
    {
      ...classicQueue,
      newQueueCount: 4,
      producerGroup: 'shop',
      sysFlag: 1,
      flag: -7,
      bornMs: 1_790_000_000_000,
      peer: { host: '192.0.2.9', port: 40_000 },
      properties: 'TAGS\u0001ü\u0002',
      reconsumeTimes: 3,
      maxReconsumeTimes: 16,
      isBatch: false,
      payload: Uint8Array.of(1, 2),
    },
    {
      storeAddress,
      queueId: 2,
      offset: 300,
      messageId: 'id',
      tokens: [token],
      staged: { queue: 70, count: 9_000 },
      recall: { dueMs: 5, handle: 'recall' },
    },
  ],
  classicEndTransaction: [{ resolution: 'rollback', producerGroup: 'shop', token, messageId: 'id' }],
  classicRecall: [{ topic: 'orders', recallHandle: 'recall' }, 'id'],
  classicPull: [
    { ...poll, ...classicQueue, offset: 300, subscriptionVersion: 9, commitOffset: 290, bytesMax: 4_096 },
    {
      status: 'moved',
      topic: 'orders',
      storeAddress,
      nextOffset: 301,
      minOffset: 7,
      maxOffset: 400,
      messages: [{ ...arrived, token }],
    },
  ],
  classicCommitOffset: [{ ...names, ...classicQueue, offset: 300 }],
  sendBack: [{ group: 'billing', token, delayLevel: -1, maxReconsumeTimes: 16 }],
  popMessage: [
    { ...poll, invisibleMs: 30_000, startsAtOldest: true, needsOrder: false, sharesDelivery: true },
    {
      popTime: popped.popTime,
      readyCount: 9,
      storeAddress,
      issuer: 'east',
      messages: [{ ...arrived, attempt: 3, isRetry: true, receipt }],
    },
  ],
  ackPop: [{ pops: [{ ...popped, offsets: [300, 302] }] }, true],
  extendPop: [
    { ...popped, offset: 300, newInvisibleMs: 5_000, suspend: false },
    { popTime: popped.popTime, delivery: 6 },
  ],
}

function bytesOf({ name, wire }: (typeof OPERATIONS)[number]): { call: string; result: string } {
  const [request, result] = SAMPLES[name] ?? expect.fail(`${name} has no sample`)
  const chunks: Uint8Array[] = []
  pushCall(chunks, wire, HEAD, request)
  return {
    call: Buffer.concat(chunks).toString('hex'),
    result: Buffer.from(encodeResult(wire, result, undefined)).toString('hex'),
  }
}

const RECORDED = JSON.parse(readFileSync(FIXTURE, 'utf8'))
// The recorded bytes are released, so an update only adds operations.
if (process.env['UPDATE_FORMATS'] === '1') {
  for (const operation of OPERATIONS) RECORDED[operation.name] ??= bytesOf(operation)
  writeFileSync(FIXTURE, `${JSON.stringify(RECORDED, null, 2)}\n`)
}

test('the recorded operations are those that a leader serves', () => {
  expect(new Set(OPERATIONS.map(({ name }) => name))).toEqual(new Set(Object.keys(RECORDED)))
})

test.each(OPERATIONS)('$name writes and reads its recorded bytes', (operation) => {
  const { name, wire } = operation
  expect(bytesOf(operation)).toEqual(RECORDED[name])
  const [request, result] = SAMPLES[name]
  const [call, reply] = [RECORDED[name].call, RECORDED[name].result].map(
    (hex) => new Reader(Uint8Array.from(Buffer.from(hex, 'hex'))),
  )
  expect([call.varint(), readCall(call, wire), call.left]).toEqual([wire.id, { head: HEAD, request }, 0])
  expect([readResult(reply, wire), reply.left]).toEqual([{ result }, 0])
})
