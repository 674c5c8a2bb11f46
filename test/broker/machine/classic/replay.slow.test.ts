/** Random mixes of classic and gRPC commands keep the invariants, and a restart at any point changes nothing. */
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { type LogPosition, millis, queueOffset } from '../../../../src/base/brand.ts'
import type { Command, Timer } from '../../../../src/broker/machine/commands.ts'
import { plainPolicy, readTimer } from '../../../../src/broker/machine/index.ts'
import { CLASSIC_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { TABLE_TIMER } from '../../../../src/broker/machine/rows/tables.ts'
import { Harness } from '../support/harness.ts'
import { clientHash, delayedMessage, requestKey, storedMessage } from '../support/messages.ts'

const TOPIC: Command = { type: 'createTopic', name: 't', messageType: 1, queueCount: 2 }
const GROUP: Command = { type: 'createGroup', name: 'g', start: { from: 'earliest' }, ...plainPolicy(3) }

/** What a step builds its command from. `n` is unique, `a` and `b` are small random numbers. */
interface Draw {
  readonly harness: Harness
  readonly n: number
  readonly a: number
  readonly b: number
  readonly groupId: number
  readonly queue: number
}

function pick<T>(items: readonly [T, ...T[]], at: number): T {
  return items[at % items.length] ?? items[0]
}

function timersOf(harness: Harness): Timer[] {
  harness.drain()
  const rows = [...harness.table.values()].filter(({ key }) => key[1] === TABLE_TIMER)
  return rows.flatMap(({ key, value }) => readTimer(key, value ?? new Uint8Array()) ?? [])
}

function send({ a }: Draw, messages: Uint8Array): Command {
  return { type: 'sendToQueue', topicId: 1, count: 1, queueId: a % 2, messages }
}

function claim({ harness, n, groupId, queue }: Draw): Command {
  const start = harness.machine.consumer(groupId, queue)?.cursor ?? queueOffset(0)
  const parts = [{ queue, start, end: queueOffset(start + 1), offsets: [start], again: [] }]
  const terms = { request: requestKey(n), client: clientHash(1), invisibleMs: millis(500), autoRenew: false }
  return { type: 'claim', groupId, parts, ...terms }
}

function requeue({ harness, n, a, b, groupId, queue }: Draw): Command {
  const kind = pick(['request', 'claim', 'next'] as const, a)
  const source =
    kind === 'request' ? { kind, request: requestKey(n) } : { kind, queue, offset: queueOffset(b % 2) }
  const target = pick(['retry', 'dead', 'topicRetry'] as const, b)
  const dueMs = millis(harness.nowMs + (n % 2) * 300)
  return { type: 'requeue', groupId, source, target, topicId: 1, dueMs, stored: storedMessage(n) }
}

function join({ a, b, groupId }: Draw): Command {
  const settings = { address: 'h:1', language: 'GO', version: 317, consumeType: '', consumeFromWhere: '' }
  const member = { clientId: `c${a % 3}`, isBroadcasting: b === 0, ...settings }
  const subscription = { topic: `t${a}`, expressionType: 'TAG', expression: `é${b}`, version: b }
  return { type: 'joinGroup', groupId, member, subscriptions: [subscription] }
}

function commit({ n, a, b, groupId, queue }: Draw): Command {
  const event = pick(['commit', 'commit', 'pulled', 'fetched'] as const, n + a)
  return { type: 'commitOffset', request: requestKey(n), groupId, queue, offset: queueOffset(b % 3), event }
}

const STEPS: readonly [(draw: Draw) => Command, ...((draw: Draw) => Command)[]] = [
  (draw) => send(draw, storedMessage(draw.n)),
  (draw) => send(draw, storedMessage(draw.n)),
  (draw) => send(draw, delayedMessage(draw.n, draw.harness.nowMs + 400)),
  (draw) => send(draw, storedMessage(draw.n, 'half', { messageType: 4, value: 100 })),
  ({ harness }) => ({ type: 'fire', timers: timersOf(harness) }),
  ({ harness }) => ({
    type: 'moveTimers',
    items: timersOf(harness).map((timer) => ({ timer, stored: harness.bytesAt(timer) })),
  }),
  ({ harness, a }) => {
    const { transaction = 0 as LogPosition } = [...harness.machine.transactions()][0] ?? {}
    if (a % 2 === 0)
      return { type: 'deferChecks', nextAt: millis(harness.nowMs), transactions: [transaction] }
    return { type: 'endTransaction', transaction, topicId: 1, resolution: 'commit' }
  },
  claim,
  claim,
  requeue,
  requeue,
  join,
  commit,
  commit,
  ({ a, groupId }) => ({ type: 'leaveGroup', groupId, clientId: `c${a % 3}` }),
  ({ a, groupId, queue }) => ({
    type: 'setLocks',
    groupId,
    clientId: pick(['', 'c0', 'c1'], a),
    queues: [queue],
  }),
  ({ b, groupId }) => ({ type: 'setProtocol', groupId, isClassic: b % 3 > 0 }),
  ({ b, groupId }) => ({ type: 'setProtocol', groupId, isClassic: b % 3 > 0 }),
  ({ n, b, groupId, queue }) => ({
    type: 'resetOffsets',
    request: requestKey(n),
    groupId,
    queues: [{ queue, offset: queueOffset(b % 3) }],
  }),
  ({ a, b }) => ({ type: 'setLeases', ttlMs: 150 * (b % 2), names: [`é${a % 2}`, `é${a % 3}`] }),
  ({ a }) => ({ type: 'createTopic', name: `t${a}`, messageType: 1, queueCount: 1 }),
  ({ a }) => ({ type: 'leaveTopic', group: 'g', topic: `t${a}` }),
  ({ b, queue }) => ({ type: 'trim', queues: [{ queue, minOffset: queueOffset(b % 2) }] }),
  () => ({ type: 'contact', group: 'g', topicId: 1, timeOffsets: [] }),
  () => ({ type: 'contact', group: 'g', topicId: 1, timeOffsets: [] }),
  ({ a }) =>
    pick<Command>(
      [
        { type: 'deleteGroup', name: 'g' },
        { type: 'deleteTopic', name: '%RETRY%g' },
        { type: 'leaveTopic', group: 'g', topic: 't' },
        GROUP,
      ],
      a,
    ),
]

test('a machine that restarts gives the replies and the digest of one that replays the whole log', async () => {
  const step = fc.tuple(fc.nat(STEPS.length - 1), fc.nat(11), fc.nat(5), fc.nat(9))
  const levels = fc.constantFrom(CLASSIC_LEVEL, 9)
  const property = fc.property(levels, fc.array(step, { minLength: 40, maxLength: 80 }), (level, steps) => {
    const [harness, whole] = [new Harness(), new Harness()]
    const setup: Command[] = [{ type: 'activate', level }, TOPIC, GROUP]
    expect(harness.apply(setup)).toEqual(whole.apply(setup))
    for (const [n, [kind, a, b, restart]] of steps.entries()) {
      const groupId = harness.machine.group('g')?.id ?? 0
      const command = pick(
        STEPS,
        kind,
      )({ harness, n: n + 1, a, b, groupId, queue: pick([1, 1, 2, 3, 1, 4], a >> 1) })
      expect(harness.one(command, 100)).toEqual(whole.one(command, 100))
      expect(harness.machine.faults()).toEqual([])
      if (restart === 0) harness.restart()
    }
    harness.restart()
    expect([harness.digest, harness.tableDigest()]).toEqual([whole.digest, whole.digest])
  })
  await fc.assert(property, { numRuns: 100, endOnFailure: true })
})

test('a timer that was moved up keeps its bytes and its queue', () => {
  const harness = new Harness()
  const messages = delayedMessage(1, harness.nowMs + 400)
  harness.apply([TOPIC, { type: 'sendToQueue', topicId: 1, count: 1, queueId: 1, messages }])
  harness.one({ type: 'moveTimers', items: timersOf(harness).map((timer) => ({ timer, stored: messages })) })
  harness.restart()
  harness.one({ type: 'fire', timers: timersOf(harness) }, 400)
  const pointer = harness.pointer(2, queueOffset(0))
  expect(pointer.position).toBeGreaterThan(harness.log[1]?.position ?? Number.NaN)
  expect([...harness.bytesAt(pointer)]).toEqual([...messages])
})
