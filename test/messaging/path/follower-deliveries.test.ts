/** When a follower trusts its own log. The leader and the follower are two logs on simulated disks. */
import { expect, test } from 'vitest'
import { logIndex, term } from '../../../src/base/brand.ts'
import { Aborter, NEVER_ABORTED } from '../../../src/base/signal.ts'
import { FailStopBoundary } from '../../../src/dledger/fail-stop-boundary.ts'
import { CommittedRanges } from '../../../src/dledger/log/committed-ranges.ts'
import { RECORD_HEADER_BYTES } from '../../../src/dledger/log/files/record-codec.ts'
import { commandOf } from '../../../src/frontends/classic/codec/command.ts'
import { popHandler } from '../../../src/frontends/classic/consumer/pop.ts'
import { pullHandlers } from '../../../src/frontends/classic/consumer/pull.ts'
import { receiveOf } from '../../../src/frontends/grpc/calls/delivery-calls.ts'
import { receiveRequests } from '../../../src/frontends/grpc/codecs.ts'
import { MEMBER_CLIENT } from '../../../src/messaging/caller.ts'
import { addressBytes } from '../../../src/messaging/classic/message/address.ts'
import type { Handle } from '../../../src/messaging/consume/handle.ts'
import { handlesOf, NOTHING_RECEIVED, type Received } from '../../../src/messaging/consume/receive-request.ts'
import { RECEIVE } from '../../../src/messaging/consume/receive.ts'
import { encodeResult } from '../../../src/messaging/path/batch-codec.ts'
import { FollowerDeliveries } from '../../../src/messaging/path/follower-deliveries.ts'
import { Forwarding } from '../../../src/messaging/path/forwarding.ts'
import { ByteBudget, READ_WAIT_MS_MAX } from '../../../src/rpc/limits/byte-budget.ts'
import { storedOne } from '../../frontends/classic/message/classic-messages.ts'
import { world } from '../../frontends/grpc/support/facade-world.ts'
import { receiveBytes } from '../../frontends/grpc/support/receive-world.ts'
import { append, openLog } from '../../support/simulated/log-harness.ts'
import { ManualClock, QuietLogger, settle } from '../../support/simulated/manual-clock.ts'
import { SimDisk } from '../../support/simulated/sim-disk.ts'

const STORED = Buffer.from(storedOne({ KEYS: 'one' }))
const OTHER = Buffer.from(storedOne({ KEYS: 'two' }))

async function pair() {
  const clock = new ManualClock()
  const handlers = []
  const calls = {
    serve: (_, handler) => handlers.push(handler),
    forward: (_, request) => handlers[0](request, NEVER_ABORTED),
  }
  const member = async () => {
    const disk = new SimDisk()
    const log = await openLog(disk, { create: true })
    const state = { appliedIndex: logIndex(0), floor: 0, isReplicating: true }
    const boundary = new FailStopBoundary((error) => expect.unreachable(error.message))
    const ranges = new CommittedRanges({
      log,
      machine: state,
      boundary,
      isReplicating: () => state.isReplicating,
    })
    const budget = new ByteBudget(1 << 20, clock, new QuietLogger())
    const deliveries = new FollowerDeliveries({ ranges, calls, budget, clock })
    return { disk, log, state, ranges, budget, deliveries }
  }
  const [leader, follower] = [await member(), await member()]
  const [record] = await append(leader.log, 2, [STORED, OTHER])
  leader.state.appliedIndex = logIndex(2)
  const message = { position: record.position + RECORD_HEADER_BYTES, stored: STORED }
  const references = leader.deliveries.refer([message])
  const resolve = (asked = references) =>
    follower.deliveries.resolve(asked, 'g', NEVER_ABORTED, (stored) => {
      expect(follower.budget.usedBytes).toBe(STORED.length)
      return Buffer.concat(stored)
    })
  return { clock, leader, follower, message, references, resolve }
}

type Member = Awaited<ReturnType<typeof pair>>['follower']

test('a follower reads an entry that it has not applied, from memory or disk, without the later entries', async () => {
  const { follower, resolve } = await pair()
  await append(follower.log, 2, [STORED])
  expect(await resolve()).toEqual(STORED)
  follower.log.dropCaches()
  expect(await resolve()).toEqual(STORED)
  expect(follower.deliveries.counts).toEqual({ local: 2, fetched: 0 })
  expect(follower.budget.usedBytes).toBe(0)
})

test('a reply that overtakes its append waits for it', async () => {
  const { clock, follower, resolve } = await pair()
  const reply = resolve()
  await settle()
  clock.advance(19)
  await append(follower.log, 2, [STORED])
  follower.ranges.appended()
  expect(await reply).toEqual(STORED)
  expect(follower.deliveries.counts).toEqual({ local: 1, fetched: 0 })
})

test.each<[string, number, Buffer, ((follower: Member) => unknown)?]>([
  ['has an entry of another term', 1, OTHER],
  ['has another history in the same term', 2, OTHER],
  ['is in doubt', 2, STORED, ({ log }) => log.integrity.raiseDoubt(term(2))],
  ['receives a snapshot', 2, STORED, ({ state }) => (state.isReplicating = false)],
  ['has a higher floor', 2, STORED, ({ state, log }) => (state.floor = log.end)],
  ['has a stalled disk', 2, STORED, (follower) => breakDisk(follower, () => new Promise(() => undefined))],
  [
    'cannot read its disk',
    2,
    STORED,
    (follower) => breakDisk(follower, () => Promise.reject(new Error('EIO'))),
  ],
])('a follower that %s fetches the bytes', async (_, ownTerm, ownBytes, disturb) => {
  const { clock, follower, resolve } = await pair()
  await append(follower.log, ownTerm, [ownBytes])
  await disturb?.(follower)
  const reply = resolve()
  await settle()
  clock.advance(250)
  expect(await reply).toEqual(STORED)
  expect(follower.deliveries.counts).toEqual({ local: 0, fetched: 1 })
  expect(follower.deliveries.wantsReferences).toBe(false)
})

function breakDisk({ log, disk }: Member, hook: SimDisk['hook']): void {
  log.dropCaches()
  disk.hook = hook
}

test('a member asks for no references until it has caught up', async () => {
  const { clock, follower, resolve } = await pair()
  const reply = resolve()
  await settle()
  clock.advance(20)
  expect(await reply).toEqual(STORED)
  clock.advance(5000)
  expect(follower.deliveries.wantsReferences).toBe(false)
  await append(follower.log, 2, [STORED])
  expect(follower.deliveries.wantsReferences).toBe(true)
})

test('a leader refers to no message without a position or below the floor', async () => {
  const { leader, message } = await pair()
  expect(leader.deliveries.refer([message, { stored: STORED }])).toBeUndefined()
  leader.state.floor = message.position + 1
  expect(leader.deliveries.refer([message])).toBeUndefined()
})

test('an empty reply has no references', async () => {
  const { leader } = await pair()
  expect(leader.deliveries.refer([])).toBeUndefined()
})

test.each([{ position: 1 << 30 }, { size: 500 }])(
  'a range outside a record stops no member: %o',
  async (change) => {
    const { follower, references, resolve } = await pair()
    await append(follower.log, 2, [STORED])
    const reply = resolve({ ...references, ranges: [{ ...references.ranges[0], ...change }] })
    await expect(reply).rejects.toMatchObject({ code: 'NO_LEADER', outcome: 'unknown' })
    expect(follower.budget.usedBytes).toBe(0)
  },
)

test('a defect in building a reply is not reported as a lost leader', async () => {
  const { follower, references } = await pair()
  await append(follower.log, 2, [STORED])
  const defect = new TypeError('a defect')
  const reply = follower.deliveries.resolve(references, 'g', NEVER_ABORTED, () => {
    throw defect
  })
  await expect(reply).rejects.toBe(defect)
  expect(follower.budget.usedBytes).toBe(0)
})

test('a follower that lacks memory does not switch to whole replies', async () => {
  const { clock, follower, resolve } = await pair()
  await append(follower.log, 2, [STORED])
  follower.budget.overdraw(1 << 20)
  const reply = resolve()
  clock.advance(READ_WAIT_MS_MAX)
  await expect(reply).rejects.toMatchObject({ code: 'BUSY', outcome: 'none' })
  expect(follower.deliveries.wantsReferences).toBe(true)
})

test.each([
  { failure: 'lacks memory', code: 'BUSY', isReleased: true },
  { failure: 'has lost its client', code: 'NO_LEADER', isReleased: true },
  { failure: 'cannot get the bytes', code: 'NO_LEADER', isReleased: false },
])(
  'a follower that $failure releases the claims of a receive: $isReleased',
  async ({ failure, code, isReleased }) => {
    const { clock, leader, follower, message } = await pair()
    const receipt = { groupId: 1, queue: 2, offset: 3, attempt: 1, deadline: 30_000 }
    const claims = [{ ...message, topic: 't', deadLetter: false, queueId: 0, attempt: 1, receipt }]
    const result = encodeResult(RECEIVE.wire, { ...NOTHING_RECEIVED, messages: claims }, leader.deliveries)
    const forwarding = new Forwarding({
      calls: { forward: async () => [result] },
      deliveries: follower.deliveries,
      context: world().context,
    })
    const released: Handle[] = []
    const call = {
      operation: RECEIVE,
      request: receiveOf(receiveRequests.decode(receiveBytes()), 0),
      client: MEMBER_CLIENT,
      requestKey: new Uint8Array(16),
      onLost: (lost: Received) => released.push(...handlesOf(lost)),
    }
    if (failure === 'cannot get the bytes') leader.state.floor = leader.log.end
    else follower.budget.overdraw(1 << 20)
    const signal = new Aborter()
    const reply = new Promise((complete, fail) =>
      forwarding.forward('broker-0', [{ call, remainingMs: () => 0, complete, fail }], signal),
    )
    await settle()
    if (failure === 'has lost its client') signal.abort('gone')
    clock.advance(READ_WAIT_MS_MAX)
    await expect(reply).rejects.toMatchObject({ code })
    expect(released).toEqual(isReleased ? [{ receipt }] : [])
  },
)

test('without memory, a classic pull is refused, and a pop waits for memory or its deadline', async () => {
  const { clock, leader, follower, message } = await pair()
  await append(follower.log, 2, [STORED])
  const receipt = { groupId: 1, queue: 2, offset: 0, attempt: 1, deadline: 30_000 }
  const messages = [
    { ...message, queueId: 0, offset: 0, token: 1n, arrivedAtMs: 1, attempt: 1, isRetry: false, receipt },
  ]
  const position = { status: 'read', topic: 't', nextOffset: 1, minOffset: 0, maxOffset: 1 }
  const result = {
    ...position,
    popTime: 1,
    readyCount: 0,
    storeAddress: addressBytes('192.0.2.1', 10_911),
    messages,
  }
  const fields = {
    consumerGroup: 'g',
    topic: 't',
    queueId: 0,
    queueOffset: 0,
    sysFlag: 0,
    maxMsgNums: 1,
    invisibleTime: 1,
  }
  const context = { cluster: 'east', brokerName: 'a', messaging: { release: () => undefined } }
  const [pull, pop] = [pullHandlers(context)[0], popHandler(context)]
  const ask = ({ operation, decode, encode }, signal = NEVER_ABORTED) => {
    const forwarding = new Forwarding({
      calls: { forward: async () => [encodeResult(operation.wire, result, leader.deliveries)] },
      deliveries: follower.deliveries,
      context: world().context,
    })
    const request = decode(commandOf({ code: 0, fields }))
    const call = {
      operation,
      request,
      client: MEMBER_CLIENT,
      requestKey: new Uint8Array(16),
      isConfined: false,
    }
    return new Promise((resolve, fail) => {
      const complete = (read) => resolve(encode(read, request))
      forwarding.forward('broker-0', [{ call, remainingMs: () => 0, complete, fail }], signal)
    })
  }
  follower.budget.overdraw(1 << 20)
  const deadline = new Aborter()
  const results = Promise.allSettled([ask(pull), ask(pop, deadline), ask(pop)])
  await settle()
  for (const waitingReads of [2, 1]) {
    clock.advance(READ_WAIT_MS_MAX)
    await settle()
    expect(follower.budget.waitingReads).toBe(waitingReads)
    deadline.abort('due')
  }
  follower.budget.release(1 << 20)
  clock.advance(0)
  expect(await results).toMatchObject([
    { reason: { code: 'BUSY' } },
    { reason: { outcome: 'unknown' } },
    { value: pop.encode(result, pop.decode(commandOf({ code: 0, fields }))) },
  ])
  expect([follower.budget.usedBytes, follower.deliveries.wantsReferences]).toEqual([0, true])
})

test('a fetch that the leader refuses for lack of memory counts as a lost reply', async () => {
  const { clock, leader, follower, resolve } = await pair()
  leader.budget.overdraw(1 << 20)
  const results = Promise.allSettled([resolve()])
  for (const _wait of ['for the append', 'for memory']) {
    await settle()
    clock.advance(READ_WAIT_MS_MAX)
  }
  expect(await results).toMatchObject([
    { reason: { code: 'NO_LEADER', outcome: 'unknown', cause: { code: 'BUSY' } } },
  ])
  expect(follower.deliveries.wantsReferences).toBe(false)
})
