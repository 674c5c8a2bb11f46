import { expect, test } from 'vitest'
import { filterId } from '../../../../src/broker/filter/message-filter.ts'
import { ALL_MESSAGES } from '../../../../src/broker/filter/tag-filter.ts'
import { millis, queueOffset } from '../../../../src/base/brand.ts'
import { MODE_IDLE_MS } from '../../../../src/broker/classic/consume-modes.ts'
import { queueLag } from '../../../../src/broker/consume/offsets/group-lags.ts'
import { encodeCommand } from '../../../../src/broker/machine/index.ts'
import { issueReceipt, redeemHandle } from '../../../../src/messaging/consume/handle.ts'
import type { Command, Request } from '../../../../src/frontends/classic/api.ts'
import { decodeFastjson, encodeFastjson } from '../../../../src/frontends/classic/codec/fastjson.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { poppedQueues, pulledQueues } from '../../../../src/frontends/classic/consumer/allocation.ts'
import { groupRequest, requestKey, typed } from '../../../support/simulated/sim-broker.ts'
import { ConsumerHarness, FakeConnection } from './harness.ts'

const NAMES = { consumerGroup: 'g', topic: 't' }
const RETRY = '%RETRY%g'

interface Popped {
  readonly offset: number
  readonly token: bigint
  readonly reconsumeTimes: number
  readonly receipt: string
}

function recordsOf({ body }: Command): Popped[] {
  const records = []
  for (let at = 0; at < body.length; at += body.readInt32BE(at)) {
    const record = body.subarray(at, at + body.readInt32BE(at))
    const property = record.toString('latin1').split('POP_CK\u0001')[1]
    records.push({
      offset: Number(record.readBigInt64BE(20)),
      token: record.readBigInt64BE(28),
      reconsumeTimes: record.readInt32BE(72),
      receipt: property?.split('\u0002')[0] ?? '',
    })
  }
  return records
}

function popRequest(fields: Request['fields'] = {}): Request {
  const defaults = { ...NAMES, queueId: -1, maxMsgNums: 32, invisibleTime: 5_000, pollTime: 200, initMode: 0 }
  return { code: RequestCode.POP_MESSAGE, fields: { ...defaults, ...fields } }
}

const offsetsOf = (records: readonly Popped[]): number[] => records.map(({ offset }) => offset)
const pop = async (group: ConsumerHarness, fields?: Request['fields']): Promise<Popped[]> =>
  recordsOf(await group.ask(popRequest(fields)))
const ack = async (group: ConsumerHarness, one: Popped | undefined, topic = 't'): Promise<number> =>
  (await group.ask({ code: RequestCode.ACK_MESSAGE, fields: { ...NAMES, topic, extraInfo: one?.receipt } }))
    .code

function pull(group: ConsumerHarness, topic: string, from: number): Promise<Command> {
  const fields = {
    ...NAMES,
    topic,
    queueId: 0,
    queueOffset: from,
    maxMsgNums: 32,
    sysFlag: 4,
    subscription: '*',
  }
  return group.ask({ code: RequestCode.PULL_MESSAGE, fields })
}

function setMode(group: ConsumerHarness, mode: string, more: object = {}): Promise<Command> {
  const body = encodeFastjson({ ...NAMES, mode, ...more })
  return group.ask({ code: RequestCode.SET_MESSAGE_REQUEST_MODE, body })
}

async function assignment(
  group: ConsumerHarness,
  clientId: string,
  more: object = {},
): Promise<string[] | undefined> {
  const body = encodeFastjson({
    ...NAMES,
    clientId,
    strategyName: 'AVG',
    messageModel: 'CLUSTERING',
    ...more,
  })
  const reply = await group.ask({ code: RequestCode.QUERY_ASSIGNMENT, body })
  const { messageQueueAssignments: list } = decodeFastjson(reply.body) as {
    messageQueueAssignments?: { mode: string; messageQueue: { brokerName: string; queueId: number } }[]
  }
  return list?.map(({ mode, messageQueue }) => `${mode} ${messageQueue.brokerName}/${messageQueue.queueId}`)
}

async function storedOffset(group: ConsumerHarness): Promise<string | undefined> {
  const request = { code: RequestCode.QUERY_CONSUMER_OFFSET, fields: { ...NAMES, queueId: 0 } }
  return (await group.ask(request)).fields['offset']
}

function lagOf({ sim }: ConsumerHarness): number | undefined {
  const { machine } = sim.broker
  return queueLag(machine, machine.group('g')?.id ?? 0, machine.topic('t')?.queues[0] ?? 0)
}

/** Group `g` has one member. Offsets 0 and 2 have the tag A, and 1 and 3 have B. */
async function start(mode = 'POP', policy?: object, clusterId?: string): Promise<ConsumerHarness> {
  const group = await ConsumerHarness.start(undefined, clusterId === undefined ? {} : { clusterId })
  const { sim } = group
  if (policy !== undefined)
    await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'default', 0, 17), ...policy }))
  for (const [index, tag] of ['A', 'B', 'A', 'B'].entries()) await sim.send('t', [`m${index}`], tag)
  await group.heartbeat(new FakeConnection(2), 'a')
  await setMode(group, mode)
  return group
}

test('the description of a group has the mode POP on the queues of that topic only', async () => {
  const group = await start()
  const modes = (): unknown[] =>
    group.sim.admin.describeGroup('g').queues.map(({ topic, consumeMode }) => [topic, consumeMode])
  expect(modes()).toContainEqual(['t', 'POP'])
  expect(modes()).not.toContainEqual([RETRY, 'POP'])
  await setMode(group, 'PULL')
  expect(modes()).toContainEqual(['t', undefined])
})

test('every queue is pulled by one consumer and popped by at least one', () => {
  for (const strategyName of ['AVG', 'AVG_BY_CIRCLE']) {
    for (let size = 0; size < 81; size++) {
      const [length, consumers] = [1 + (size % 9), 1 + Math.floor(size / 9)]
      const queues = Array.from({ length }, (_, n) => n)
      const all = Array.from({ length: consumers }, (_, index) => ({ strategyName, index, consumers }))
      expect(all.flatMap((one) => pulledQueues(queues, one)).sort((a, b) => a - b)).toEqual(queues)
      expect(new Set(all.flatMap((one) => poppedQueues(queues, one, 1))).size).toBe(length)
    }
  }
  const [queues, second] = [[0, 1, 2, 3, 4], { index: 1, consumers: 3 }]
  expect(pulledQueues(queues, { ...second, strategyName: 'AVG' })).toEqual([2, 3])
  expect(pulledQueues(queues, { ...second, strategyName: 'AVG_BY_CIRCLE' })).toEqual([1, 4])
  expect(poppedQueues(queues, { ...second, strategyName: 'AVG' }, 1)).toEqual([2, 3, 4])
  expect(() => pulledQueues(queues, { ...second, strategyName: 'CONFIG' })).toThrow(/AVG_BY_CIRCLE/)
})

test('an assignment covers the readable queues of all broker groups, in the stored mode', async () => {
  const group = await ConsumerHarness.start()
  expect(await assignment(group, 'a')).toBeUndefined()
  const connection = new FakeConnection()
  await group.heartbeat(connection, 'a')
  await group.heartbeat(new FakeConnection(2), 'b')
  expect([await assignment(group, 'a'), await assignment(group, 'b')]).toEqual([['PULL a/0'], []])
  expect(await assignment(group, 'a', { topic: RETRY })).toEqual(['PULL a/0'])
  expect(await assignment(group, 'a', { topic: 'missing' })).toBeUndefined()
  const peers = { isJoined: true, copiesOf: async () => ({ copies: [], isComplete: true }) }
  group.sim.host.groupPeers = () => peers
  const shard = { queueCount: 2, messageType: 0, permission: 4 }
  const shards = ['a', 'c', 'closed'].map((name, at) => ({
    ...shard,
    group: name,
    permission: at < 2 ? 4 : 3,
  }))
  group.route = { shards, placement: undefined }
  expect(await assignment(group, 'b')).toEqual(['PULL c/0', 'PULL c/1'])
  group.readCounts.set('a', 1)
  expect(await assignment(group, 'b')).toEqual(['PULL c/1'])
  const notified = connection.received.length
  await setMode(group, 'POP', { popShareQueueNum: 8 })
  expect(connection.received.length).toBe(notified + 1)
  expect(await assignment(group, 'b')).toEqual(['POP a/-1', 'POP c/-1'])
  await expect(setMode(group, 'POP', { topic: RETRY })).rejects.toThrow(/can only be pulled/)
})

test('the retry topic that Java derives for pops is never that of another group', async () => {
  const group = await ConsumerHarness.start()
  await group.heartbeat(new FakeConnection(), 'other', { groupName: 'g_t' })
  const subscriptionDataSet = ['t', '%RETRY%g_t'].map((topic) => ({ topic }))
  await group.heartbeat(new FakeConnection(), 'a', { subscriptionDataSet })
  expect(group.sim.broker.classic.consumers('g')?.subscriptions.map(({ topic }) => topic)).toEqual(['t'])
  expect(await assignment(group, 'a', { topic: '%RETRY%g_t' })).toEqual([])
})

test('a popped message returns until it is acknowledged, and only its latest receipt is valid', async () => {
  const group = await start()
  await group.heartbeat(new FakeConnection(2), 'a', {}, { subString: 'A', subVersion: 2 })
  const { filters, machine } = group.sim.broker
  await group.sim.finish(filters.end(machine.group('g'), 't', filterId(ALL_MESSAGES)))
  const reply = await group.ask(popRequest({ exp: 'A' }))
  expect(reply.fields).toMatchObject({ restNum: '0', startOffsetInfo: '0 0 0', msgOffsetInfo: '0 0 0,2' })
  const [first, second] = recordsOf(reply)
  expect([await ack(group, first), await ack(group, first), lagOf(group)]).toEqual([0, 0, 1])
  expect(await storedOffset(group)).toBe('2')
  const fields = { ...NAMES, extraInfo: second?.receipt, invisibleTime: 1_000 }
  const changed = await group.ask({ code: RequestCode.CHANGE_MESSAGE_INVISIBLETIME, fields })
  expect(changed.fields).toMatchObject({ invisibleTime: '1000', reviveQid: '1' })
  expect((await group.ask(popRequest())).code).toBe(210)
  const [again] = await pop(group, { pollTime: 2_000 })
  expect(again).toMatchObject({ offset: 2, reconsumeTimes: 1 })
  expect([await ack(group, second), await ack(group, again), lagOf(group)]).toEqual([208, 0, 0])
})

test.each([17, 20])(
  'a message that fails all %i attempts of a default Java consumer becomes a dead letter',
  async (attemptsMax) => {
    const group = await start('POP', { attemptsMax })
    let attempts = 0
    for (let popped; (popped = await pop(group)).length > 0; attempts++) {
      for (const one of popped) {
        // Java acknowledges an old message that fails with 16 reconsume times.
        if (one.offset > 0 || one.reconsumeTimes >= 16) await ack(group, one)
        else {
          const fields = { ...NAMES, extraInfo: one.receipt, invisibleTime: 10 }
          await group.ask({ code: RequestCode.CHANGE_MESSAGE_INVISIBLETIME, fields })
        }
      }
    }
    const { machine } = group.sim.broker
    const dead = machine.queue(machine.topic('%DLQ%g')?.queues[0] ?? 0)
    expect([attempts, dead?.nextOffset]).toEqual([attemptsMax, 1])
  },
)

test('a receipt of another cluster acknowledges nothing, and a plain one of level 14 stays valid', async () => {
  const [lost, plain, group] = [
    await start('POP', undefined, 'east'),
    await start(),
    await start('POP', undefined, 'west'),
  ]
  const [[stale], [, released], [fresh]] = [await pop(lost), await pop(plain), await pop(group)]
  const lag = lagOf(group)
  expect([await ack(group, stale), lagOf(group)]).toEqual([208, lag])
  const fields = { ...NAMES, extraInfo: fresh?.receipt, invisibleTime: 1_000 }
  const changed = await group.ask({ code: RequestCode.CHANGE_MESSAGE_INVISIBLETIME, fields })
  expect(changed.fields['reviveQid']).toBe(fresh?.receipt.split(' ')[3])
  expect([await ack(group, fresh), await ack(group, released), lagOf(group)]).toEqual([0, 0, lag - 2])
})

test('a gRPC handle of another cluster neither acknowledges nor dead-letters a message', async () => {
  const [lost, group] = [await start('POP', undefined, 'east'), await start('POP', undefined, 'west')]
  await pop(group)
  const { machine, operations, deadLetters } = group.sim.broker
  const issuer = ({ sim: { broker } }: ConsumerHarness) => ({
    view: broker.machine,
    deliveryMask: broker.deliveryMask,
    brokerName: 'a',
  })
  const [groupId = 0, queue = 0] = [machine.group('g')?.id, machine.topic('t')?.queues[0]]
  const first = { groupId, queue, offset: queueOffset(0), attempt: 1, deadline: millis(0) }
  const receipts = [lost, group].map((one) =>
    redeemHandle(issuer(group), { receipt: issueReceipt(issuer(one), first), issuer: undefined }),
  )
  const forward = { clientId: '', group: 'g', topic: 't', messageId: '', receipt: receipts[0] }
  expect(await group.sim.finish(deadLetters.forward({ requestKey: requestKey(), ...forward }))).toBe(true)
  expect(machine.topic('%DLQ%g')?.name).toBeUndefined()
  expect(
    await group.sim.finish(operations.ack({ requestKey: requestKey(), clientId: '', receipts })),
  ).toEqual([false, true])
})

test('a waiting pop gets a new message, and ends empty when the group begins to pull', async () => {
  const group = await start()
  for (const one of await pop(group)) await ack(group, one)
  const waiting = group.begin(popRequest({ pollTime: 15_000 }))
  await group.sim.run(1_000)
  await group.sim.send('t', ['late'])
  expect(offsetsOf(recordsOf(await group.sim.finish(waiting)))).toEqual([4])
  const [ending, startMono] = [group.begin(popRequest({ pollTime: 15_000 })), group.sim.clock.mono()]
  await setMode(group, 'PULL')
  await group.sim.send('t', ['pulled'])
  expect((await group.sim.finish(ending)).code).toBe(210)
  expect(group.sim.clock.mono() - startMono).toBeLessThan(2_000)
})

test('a paused group pops nothing', async () => {
  await expect(pop(await start('POP', { paused: true }))).rejects.toThrow(/is paused/)
})

test('a batch acknowledges the offsets whose bits are set', async () => {
  const group = await start()
  const [, pt, it, rq] = ((await pop(group))[0]?.receipt ?? '').split(' ').map(Number)
  const acks = [{ c: 'g', t: 't', r: '0', so: 1, q: 0, rq, pt, it, b: Buffer.of(0b101).toString('base64') }]
  expect(
    (await group.ask({ code: RequestCode.BATCH_ACK_MESSAGE, body: encodeFastjson({ acks }) })).code,
  ).toBe(0)
  expect(offsetsOf(await pop(group, { pollTime: 6_000 }))).toEqual([0, 2])
})

test('a group that switches between pull and pop continues where it was, with its retries', async () => {
  const group = await start('PULL')
  const [failed] = recordsOf(await pull(group, 't', 0))
  const back = { group: 'g', offset: String(failed?.token), delayLevel: 1 }
  await group.ask({ code: RequestCode.CONSUMER_SEND_MSG_BACK, fields: back })
  const commit = {
    code: RequestCode.UPDATE_CONSUMER_OFFSET,
    fields: { ...NAMES, queueId: 0, commitOffset: 1 },
  }
  await group.ask(commit)
  await setMode(group, 'POP')
  const popped = await pop(group, { maxMsgNums: 2 })
  expect(offsetsOf(popped)).toEqual([1, 2])
  await expect(group.ask(commit)).rejects.toThrow(/in the mode POP/)
  // Pulling the retry topic leaves the claims alone.
  await group.sim.run(2_000)
  expect(recordsOf(await pull(group, RETRY, 0))).toMatchObject([{ reconsumeTimes: 1 }])
  expect(await ack(group, popped[1])).toBe(0)
  await setMode(group, 'PULL')
  await expect(pop(group)).rejects.toThrow(/in the mode PULL/)
  expect(await storedOffset(group)).toBe('3')
  expect(offsetsOf(recordsOf(await pull(group, 't', 3)))).toEqual([3])
  await group.sim.run(5_000)
  expect((await pull(group, RETRY, 1)).body.includes('m1')).toBe(true)
  expect((await pull(group, RETRY, 2)).code).toBe(19)
})

test('consumers of the other mode get the topic only while nobody uses the stored one', async () => {
  const group = await start()
  await ack(group, (await pop(group, { maxMsgNums: 1 }))[0])
  await expect(pull(group, 't', 1)).rejects.toThrow(/setClientRebalance/)
  await expect(group.sim.finish(group.sim.receive())).rejects.toThrow(/in use by classic/)
  await group.sim.run(MODE_IDLE_MS + 1_000)
  expect(offsetsOf(recordsOf(await pull(group, 't', 1)))).toEqual([1, 2, 3])
  expect(offsetsOf(await pop(group))).toEqual([1, 2, 3])
})

test('a FIFO group that returns to pulls rewinds to its oldest unacknowledged message', async () => {
  const group = await start('POP', { fifo: true })
  const [first] = await pop(group, { order: true })
  await ack(group, first)
  await setMode(group, 'PULL')
  expect(await storedOffset(group)).toBe('1')
  await expect(pop(await start(), { order: true })).rejects.toThrow(/needs a FIFO group/)
})

test('a reset and a topic that is created again invalidate receipts', async () => {
  const group = await start()
  const { sim } = group
  const [before] = await pop(group)
  const reset = { requestKey: requestKey(), group: 'g', topic: 't', to: 'offset', value: 0, queueId: 0 }
  await sim.finish(sim.broker.offsetReset.reset(reset))
  const [after] = await pop(group)
  expect([after?.offset, await ack(group, before), await ack(group, after)]).toEqual([0, 208, 0])
  await sim.finish(sim.admin.deleteTopic('t'))
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  expect(sim.broker.machine.group('g')?.classic?.popModes.size).toBe(0)
  await setMode(group, 'POP')
  await sim.send('t', ['new'])
  expect([offsetsOf(await pop(group)), await ack(group, before), lagOf(group)]).toEqual([[0], 208, 1])
})

/** The message m0 has become a dead letter, was redriven, and has been popped again. */
async function popRedriven(
  policy: object = {},
  popAgain = pop,
): Promise<[ConsumerHarness, Popped | undefined]> {
  const group = await start('POP', { attemptsMax: 1, ...policy })
  const { sim } = group
  for (const one of (await pop(group, { invisibleTime: 1_000 })).slice(1)) await ack(group, one)
  await sim.run(3_000)
  expect((await pull(group, '%DLQ%g', 0)).body.includes('m0')).toBe(true)
  await sim.finish(
    sim.broker.deadLetters.redrive({ group: 'g', to: 't', until: [{ queueId: 0, offset: 1 }] }),
  )
  await sim.run(2_000)
  return [group, (await popAgain(group))[0]]
}

test('an exhausted message becomes a dead letter, and is popped again after a redrive', async () => {
  const [group, again] = await popRedriven()
  expect(again?.receipt.split(' ').slice(4)).toEqual(['2', 'a', '0', '0'])
  expect(await ack(group, again, '%RETRY%g+t')).toBe(0)
})

test('a batch acknowledges a message of the retry topic', async () => {
  const [group, again] = await popRedriven()
  const [, pt, it, rq] = (again?.receipt ?? '').split(' ').map(Number)
  const acks = [{ c: 'g', t: 't', r: '2', so: 0, q: 0, rq, pt, it, b: Buffer.of(1).toString('base64') }]
  await group.ask({ code: RequestCode.BATCH_ACK_MESSAGE, body: encodeFastjson({ acks }) })
  await group.sim.run(7_000)
  expect(recordsOf(await pull(group, '%DLQ%g', 1))).toEqual([])
})

test('a FIFO group that returns to pulls gets an unacknowledged redriven message at once', async () => {
  const [group, again] = await popRedriven({ fifo: true })
  expect(again).toBeDefined()
  await setMode(group, 'PULL')
  await group.sim.run(2_000)
  expect(recordsOf(await pull(group, RETRY, 0))).toMatchObject([{ reconsumeTimes: 0 }])
})

test('a new group that asks for the oldest message starts there after a purge', async () => {
  const group = await start()
  const { broker } = group.sim
  const queues = [{ queue: broker.machine.topic('t')?.queues[0] ?? 0, minOffset: queueOffset(2) }]
  await group.sim.finish(broker.log.propose(encodeCommand({ type: 'purge', queues })))
  expect(offsetsOf(await pop(group))).toEqual([2, 3])
  await setMode(group, 'POP', { consumerGroup: 'newest' })
  expect(await pop(group, { consumerGroup: 'newest', initMode: 1 })).toEqual([])
})

test.each([
  [{ invisibleTime: 0 }, /invisibleTime/],
  [{ maxMsgNums: 0 }, /maxMsgNums/],
  [{ topic: RETRY }, /can only be pulled/],
  [{ topic: 'missing' }, /does not exist/],
])('a pop with %j is refused', async (fields, error) => {
  await expect(pop(await start(), fields)).rejects.toThrow(error)
})

test('a FIFO group that leaves a popped topic gets the redriven messages that waited behind another', async () => {
  const group = await ConsumerHarness.start()
  const { sim } = group
  await sim.finish(sim.admin.createTopic('f', 2, 1))
  await sim.finish(sim.admin.createGroup({ ...groupRequest('g', 'default', 0, 1), fifo: true }))
  const messages = ['m0', 'm1'].map((body) => typed('f', body, { messageType: 2, hash: 7n << 32n }))
  for (const one of messages) await sim.finish(sim.broker.operations.send(one))
  await group.heartbeat(new FakeConnection(2), 'a')
  await setMode(group, 'POP', { topic: 'f' })
  for (const _ of messages) {
    await pop(group, { topic: 'f', maxMsgNums: 1, invisibleTime: 1_000 })
    await sim.run(3_000)
  }
  await sim.finish(
    sim.broker.deadLetters.redrive({ group: 'g', to: 'f', until: [{ queueId: 0, offset: 2 }] }),
  )
  expect(await pop(group, { topic: 'f', maxMsgNums: 1 })).toHaveLength(1)
  expect(await pop(group, { topic: 'f' })).toEqual([])
  await sim.finish(sim.broker.log.propose(encodeCommand({ type: 'leaveTopic', group: 'g', topic: 'f' })))
  expect(sim.broker.machine.faults()).toEqual([])
  await sim.run(7_000)
  expect(recordsOf(await pull(group, RETRY, 0))).toHaveLength(2)
})

/** Pops as Java 5.0.0, which builds each receipt from the header of the answer and the topic of the record. */
async function popRebuilding(group: ConsumerHarness): Promise<Popped[]> {
  const reply = await group.ask({ ...popRequest(), language: 'JAVA', version: 413 })
  const { popTime, invisibleTime, reviveQid, startOffsetInfo = '' } = reply.fields
  const topicAt = 89 + reply.body.readInt32BE(84)
  const mark = reply.body.toString('latin1', topicAt).startsWith('%RETRY%') ? '1' : '0'
  const [listedMark, , first] = startOffsetInfo.split(' ')
  expect(listedMark).toBe(mark)
  return recordsOf(reply).map((one) => ({
    ...one,
    receipt: [first, popTime, invisibleTime, reviveQid, mark, 'a', 0, one.offset].join(' '),
  }))
}

test('Java 5.0.0 acknowledges first and later deliveries, but not with an earlier receipt', async () => {
  const group = await start()
  const [expired, ...others] = await popRebuilding(group)
  for (const one of others) expect(await ack(group, one)).toBe(0)
  await group.sim.run(6_000)
  await group.sim.send('t', ['new'])
  const popped = [...(await popRebuilding(group)), ...(await popRebuilding(group))]
  expect(popped).toMatchObject([
    { offset: 0, reconsumeTimes: 1 },
    { offset: 4, reconsumeTimes: 0 },
  ])
  expect(await ack(group, expired)).toBe(208)
  for (const one of popped) expect(await ack(group, one)).toBe(0)
  expect(lagOf(group)).toBe(0)
})

test('Java 5.0.0 acknowledges a redriven message', async () => {
  const [group, again] = await popRedriven({}, popRebuilding)
  expect(await ack(group, again, '%RETRY%g_t')).toBe(0)
  await group.sim.run(7_000)
  expect(recordsOf(await pull(group, '%DLQ%g', 1))).toEqual([])
})
