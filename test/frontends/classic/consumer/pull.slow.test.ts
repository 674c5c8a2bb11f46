import { gzipSync } from 'node:zlib'
import { expect, test, vi } from 'vitest'
import { broken } from '../../../../src/base/assert.ts'
import { localCopy } from '../../../../src/broker/consume/offsets/cluster-start.ts'
import { DEFERRAL_MS_MAX } from '../../../../src/dledger/replication/batch-pacer.ts'
import { cutSendRequest } from '../../../../src/messaging/send/cut-message.ts'
import type { Command, Request } from '../../../../src/frontends/classic/api.ts'
import { commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import { encodeFastjson } from '../../../../src/frontends/classic/codec/fastjson.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { codecOf } from '../../../../src/rpc/protos.ts'
import { recordDefects } from '../../../support/defects.ts'
import { groupRequest, message, requestKey } from '../../../support/simulated/sim-broker.ts'
import { ConsumerHarness, FakeConnection } from './harness.ts'

const QUEUE = { consumerGroup: 'g', topic: 't', queueId: 0 }
const GET_OFFSET = { code: RequestCode.QUERY_CONSUMER_OFFSET, fields: QUEUE }

function pull(fields: Request['fields'] = {}): Request {
  const defaults = { ...QUEUE, queueOffset: 0, maxMsgNums: 32, sysFlag: 0, subVersion: 1 }
  return { code: RequestCode.PULL_MESSAGE, fields: { ...defaults, ...fields } }
}

function recordsOf({ body }: Command): { offset: number; token: bigint; reconsumeTimes: number }[] {
  const records = []
  for (let at = 0; at < body.length; at += body.readInt32BE(at)) {
    const offset = Number(body.readBigInt64BE(at + 20))
    records.push({ offset, token: body.readBigInt64BE(at + 28), reconsumeTimes: body.readInt32BE(at + 72) })
  }
  return records
}

/** Offsets 0 and 2 have the tag A, and 1 has B. */
async function withMessages(subString = '*', consumer: object = {}): Promise<ConsumerHarness> {
  const group = await ConsumerHarness.start()
  for (const [index, tag] of ['A', 'B', 'A'].entries()) await group.sim.send('t', [`m${index}`], tag)
  await group.heartbeat(new FakeConnection(2), 'a', consumer, { subString })
  return group
}

test('a pull for 0 messages, as the Go pull consumer sends by default, returns one', async () => {
  const reply = await (await withMessages()).ask(pull({ maxMsgNums: 0 }))
  expect(recordsOf(reply).map(({ offset }) => offset)).toEqual([0])
})

test('the filter of a heartbeat outlives the member that received it', async () => {
  const group = await withMessages('A')
  group.kill(2)
  const reply = await group.ask(pull())
  expect(recordsOf(reply).map(({ offset }) => offset)).toEqual([0, 2])
  expect(reply.fields).toEqual({
    nextBeginOffset: '3',
    minOffset: '0',
    maxOffset: '3',
    suggestWhichBrokerId: '0',
  })
})

test('a pull is refused rather than served with a missing, older or invalid filter', async () => {
  const group = await withMessages()
  expect((await group.ask(pull({ topic: 'other' }))).code).toBe(24)
  expect((await group.ask(pull({ subVersion: 2 }))).code).toBe(25)
  expect((await group.ask(pull({ sysFlag: 4, expressionType: 'SQL92', subscription: 'a >' }))).code).toBe(23)
})

test('a pull waits for the heartbeat that announces its subscription version', async () => {
  const group = await withMessages('none')
  const subVersion = 1_700_000_000_000_000_123n
  const pulling = group.begin(pull({ subVersion }))
  await group.heartbeat(new FakeConnection(), 'a', {}, { subString: 'B', subVersion })
  expect(recordsOf(await group.sim.finish(pulling))).toMatchObject([{ offset: 1 }])
})

test('a waiting pull skips nothing when the filter changes', async () => {
  const group = await withMessages('A')
  const pulling = group.begin(pull({ queueOffset: 3, sysFlag: 2, suspendTimeoutMillis: 1_000 }))
  await group.heartbeat(new FakeConnection(), 'a', {}, { subString: 'B', subVersion: 2 })
  await group.sim.send('t', ['late'], 'B')
  expect(await group.sim.finish(pulling)).toMatchObject({ code: 20, fields: { nextBeginOffset: '3' } })
})

test('empty answers tell the end of the queue, no match and an offset past the end apart', async () => {
  const group = await withMessages('none')
  const fields = { nextBeginOffset: '3' }
  expect(await group.ask(pull({ queueOffset: 3 }))).toMatchObject({ code: 19, fields })
  expect(await group.ask(pull())).toMatchObject({ code: 20, fields })
  expect(await group.ask(pull({ queueOffset: 9 }))).toMatchObject({
    code: 21,
    fields: { nextBeginOffset: '0' },
  })
})

test('a reply that is cut by bytes holds one message and continues after it', async () => {
  const reply = await (await withMessages()).ask(pull({ maxMsgBytes: 1 }))
  expect(recordsOf(reply)).toHaveLength(1)
  expect(reply.fields['nextBeginOffset']).toBe('1')
})

test('bodies that expand beyond the limit end a reply, although they are delivered small', async () => {
  const group = await withMessages()
  const body = gzipSync(Buffer.alloc(5 << 20))
  const messages = Array.from({ length: 8 }, (_, n) => ({
    topic: { name: 't' },
    systemProperties: { messageId: `id-${n}`, bodyEncoding: 2 },
    body,
  }))
  const request = codecOf('apache.rocketmq.v2.SendMessageRequest').encode({ messages })
  await group.sim.finish(group.sim.broker.operations.send(cutSendRequest(request, 'client', 1)))
  const reply = await group.ask(pull({ queueOffset: 3 }))
  expect(recordsOf(reply).map(({ offset }) => offset)).toEqual([3, 4])
  expect(reply.fields['nextBeginOffset']).toBe('5')
})

test('the commit of a pull only moves forward, and an explicit one may move back', async () => {
  const group = await withMessages()
  for (const commitOffset of [2, 1]) {
    await group.ask(pull({ sysFlag: 1, commitOffset }))
    await group.sim.run(50)
  }
  expect((await group.ask(GET_OFFSET)).fields['offset']).toBe('2')
  await group.ask({ code: RequestCode.UPDATE_CONSUMER_OFFSET, fields: { ...QUEUE, commitOffset: 1 } })
  expect((await group.ask(GET_OFFSET)).fields['offset']).toBe('1')
})

test('the commit of a pull shares the entry of the next send, or gets its own within a second', async () => {
  const group = await withMessages()
  const { sim } = group
  const { machine } = sim.broker
  const stored = (): number | undefined =>
    machine.pullOffset(
      machine.group('g')?.id ?? broken('no group'),
      machine.topic('t')?.queues[0] ?? broken('no queue'),
    )?.offset
  await group.ask({ code: RequestCode.UPDATE_CONSUMER_OFFSET, fields: { ...QUEUE, commitOffset: 0 } })
  await group.ask(pull({ sysFlag: 1, commitOffset: 1 }))
  await sim.run(50)
  const before = machine.appliedIndex
  expect(stored()).toBe(0)
  await sim.send('t', ['m3'])
  expect([stored(), machine.appliedIndex - before]).toEqual([1, 1])
  await group.ask(pull({ sysFlag: 1, commitOffset: 2 }))
  await sim.run(DEFERRAL_MS_MAX + 50)
  expect(stored()).toBe(2)
})

test('a deferred commit is seen by a query, and keeps its order among commits', async () => {
  const group = await withMessages()
  const update = { code: RequestCode.UPDATE_CONSUMER_OFFSET, fields: { ...QUEUE, commitOffset: 0 } }
  await group.ask(update)
  for (const commitOffset of [2, 1]) await group.ask(pull({ sysFlag: 1, commitOffset }))
  expect((await group.ask(GET_OFFSET)).fields['offset']).toBe('2')
  await group.ask(pull({ sysFlag: 1, commitOffset: 3 }))
  await group.ask(update)
  await group.sim.run(DEFERRAL_MS_MAX + 50)
  expect((await group.ask(GET_OFFSET)).fields['offset']).toBe('0')
})

/** As `ask`, in steps so short that a held commit stays held. */
function askSoon(group: ConsumerHarness, request: Request): Promise<Command> {
  return group.sim.finish(group.begin(request), 1)
}

/** The stored offset is 0, and the queue has 20 messages. */
async function withCommitsOfPulls(
  offsets: readonly number[],
): Promise<{ group: ConsumerHarness; proposals: () => number }> {
  const group = await withMessages()
  await group.sim.send(
    't',
    Array.from({ length: 17 }, (_, index) => `n${index}`),
  )
  await group.ask({ code: RequestCode.UPDATE_CONSUMER_OFFSET, fields: { ...QUEUE, commitOffset: 0 } })
  await group.ask(pull())
  const { mock } = vi.spyOn(group.sim.broker.log, 'propose')
  for (const commitOffset of offsets) await askSoon(group, pull({ sysFlag: 1, commitOffset }))
  return { group, proposals: () => mock.calls.filter(([{ isDeferred }]) => isDeferred === true).length }
}

test('of a series of pulls, only the first commit and the highest reach the log, within a second', async () => {
  const { group, proposals } = await withCommitsOfPulls([1, 2, 3, 4, 5, 9, 6])
  await group.sim.run(DEFERRAL_MS_MAX + 50)
  expect(proposals()).toBe(2)
  expect(await group.sim.finish(group.sim.broker.queueReads.getOffset('g', QUEUE))).toBe(9)
})

test('a held commit is seen by a query, and an offset beyond the queue does not replace it', async () => {
  for (const offsets of [
    [1, 2],
    [1, 2, 99],
  ]) {
    const { group } = await withCommitsOfPulls(offsets)
    expect((await askSoon(group, GET_OFFSET)).fields['offset']).toBe('2')
  }
})

test('a held commit outlives the last member of its group', async () => {
  const { group } = await withCommitsOfPulls([1, 9])
  await group.sim.finish(group.sim.broker.classic.unregister('g', 'a'), 1)
  expect((await group.ask(GET_OFFSET)).fields['offset']).toBe('9')
})

test('of an explicit commit and that of a pull in one turn, the later one stays', async () => {
  const update = { code: RequestCode.UPDATE_CONSUMER_OFFSET, fields: { ...QUEUE, commitOffset: 5 } }
  const pulling = pull({ sysFlag: 1, commitOffset: 9 })
  for (const [requests, offset] of [
    [[update, pulling], '9'],
    [[pulling, update], '5'],
  ] as const) {
    const { group } = await withCommitsOfPulls([])
    await group.sim.finish(Promise.all(requests.map((request) => group.begin(request))))
    expect((await group.ask(GET_OFFSET)).fields['offset']).toBe(offset)
  }
})

test('a held commit does not undo a reset that the consumer has fetched', async () => {
  const { group } = await withCommitsOfPulls([1, 9])
  const { sim } = group
  await sim.finish(
    sim.broker.offsetReset.reset({
      requestKey: requestKey(),
      group: 'g',
      topic: 't',
      to: 'earliest',
      value: 0,
      queueId: undefined,
    }),
    1,
  )
  expect((await askSoon(group, GET_OFFSET)).fields['offset']).toBe('0')
  await sim.run(DEFERRAL_MS_MAX + 50)
  expect((await askSoon(group, GET_OFFSET)).fields['offset']).toBe('0')
})

test('a defect in the commit of a pull, which nothing awaits, is reported and ends no process', async () => {
  const group = await withMessages()
  const defects = recordDefects()
  group.sim.broker.classic.commitOffset = async () => broken('a commit has a defect')
  expect((await group.ask(pull({ sysFlag: 1, commitOffset: 2 }))).code).toBe(0)
  expect(defects).toEqual([expect.stringContaining('a commit has a defect')])
})

test.each([
  ['CONSUME_FROM_LAST_OFFSET', 0],
  ['CONSUME_FROM_FIRST_OFFSET', 22],
  ['CONSUME_FROM_TIMESTAMP', 22],
])(
  'a new group with %s gets code %i in a queue that has its first message',
  async (consumeFromWhere, code) => {
    const reply = await (await withMessages('*', { consumeFromWhere })).ask(GET_OFFSET)
    expect([reply.code, reply.fields['offset']]).toEqual([code, code === 0 ? '0' : undefined])
  },
)

test('a group that was created to start at the latest message gets what was stored after that', async () => {
  const group = await withMessages()
  const { sim } = group
  await sim.finish(sim.admin.createGroup(groupRequest('late', 'latest', 0, 3)))
  await sim.finish(sim.broker.operations.send(message('t', 'new', '', sim.broker.now() + 1)))
  const reply = await group.ask({ ...GET_OFFSET, fields: { ...QUEUE, consumerGroup: 'late' } })
  expect(reply.fields['offset']).toBe('3')
})

test('a broker group that is added later starts a group at the time of its start elsewhere', async () => {
  const [first, added] = [await withMessages(), await withMessages()]
  const copy = (): ReturnType<typeof localCopy> =>
    localCopy(first.sim.broker.machine, 'g', 't', first.sim.broker.now())
  expect(copy()?.readsTopic).toBe(false)
  await first.ask({ code: RequestCode.UPDATE_CONSUMER_OFFSET, fields: { ...QUEUE, commitOffset: 1 } })
  await first.sim.run(5_000, 500)
  const { sim } = added
  await sim.finish(sim.broker.operations.send(message('t', 'early', '', sim.broker.now())))
  await sim.run(1_000, 100)
  await sim.finish(sim.admin.createGroup(groupRequest('late', 'latest', 0, 3)))
  const copies = [copy()].filter((one) => one !== undefined)
  const peers = { isJoined: true, copiesOf: () => Promise.resolve({ copies, isComplete: true }) }
  sim.host.groupPeers = () => peers
  const reply = await added.ask({ ...GET_OFFSET, fields: { ...QUEUE, consumerGroup: 'late' } })
  expect(reply.fields['offset']).toBe('3')
})

const [FIRST, LAST, TIME] = ['FIRST_OFFSET', 'LAST_OFFSET', 'TIMESTAMP'].map((name) => `CONSUME_FROM_${name}`)

test.each([
  { elsewhere: [TIME], here: 'no group', code: 22 },
  { elsewhere: [FIRST, TIME], here: 'no group', code: 22 },
  { elsewhere: [TIME], here: 'default', code: 22 },
  { elsewhere: [LAST], here: 'no group', code: 0 },
  { elsewhere: [TIME, LAST], here: 'default', code: 0 },
  { elsewhere: [], here: 'default', code: 0 },
  { elsewhere: [TIME], here: 'earliest', code: 0 },
  { elsewhere: [TIME], here: 'a client', code: 0 },
] as const)(
  'a query gets code $code if only other broker groups have heard $elsewhere, and this one has $here',
  async ({ elsewhere, here, code }) => {
    const others = await Promise.all(elsewhere.map((from) => withMessages('*', { consumeFromWhere: from })))
    const copies = others.flatMap(
      ({ sim }) => localCopy(sim.broker.machine, 'g', 't', sim.broker.now()) ?? [],
    )
    const group = await ConsumerHarness.start()
    const { sim } = group
    await sim.send('t', ['old'])
    if (here === 'a client') await group.heartbeat(new FakeConnection(2), 'b', { consumeFromWhere: LAST })
    else if (here !== 'no group') await sim.finish(sim.admin.createGroup(groupRequest('g', here, 0, 3)))
    const peers = { isJoined: true, copiesOf: () => Promise.resolve({ copies, isComplete: true }) }
    sim.host.groupPeers = () => peers
    const reply = await group.ask(GET_OFFSET)
    expect([reply.code, reply.fields['offset']]).toEqual([code, code === 0 ? '0' : undefined])
  },
)

test('only a pull that waits gets "no new message" when its time is over, and keeps its offset', async () => {
  const handler = (await withMessages()).member(1).handlers.find(({ code }) => code === pull().code)
  const emptyPoll =
    handler?.at === 'service'
      ? (command: ReturnType<typeof commandOf>) =>
          handler.emptyPoll?.(handler.decode(command, { host: '', port: 0 }))
      : undefined
  const waiting = pull({ queueOffset: 1, sysFlag: 2, suspendTimeoutMillis: 1_000 })
  expect(emptyPoll?.(commandOf(waiting))).toMatchObject({ code: 19, fields: { nextBeginOffset: 1 } })
  expect(emptyPoll?.(commandOf(pull()))).toBeUndefined()
})

test('a message that is sent back returns through the retry topic, and then becomes a dead letter', async () => {
  const group = await withMessages()
  const next = async (token: bigint | undefined, topic: string): Promise<ReturnType<typeof recordsOf>> => {
    const fields = { group: 'g', offset: token, delayLevel: 0, maxReconsumeTimes: 1 }
    expect((await group.ask({ code: RequestCode.CONSUMER_SEND_MSG_BACK, fields })).code).toBe(0)
    return recordsOf(await group.ask(pull({ topic, sysFlag: 6, suspendTimeoutMillis: 15_000 })))
  }
  const retries = await next(recordsOf(await group.ask(pull()))[0]?.token, '%RETRY%g')
  expect(retries).toMatchObject([{ reconsumeTimes: 1 }])
  expect(await next(retries[0]?.token, '%DLQ%g')).toMatchObject([{ reconsumeTimes: 2 }])
})

test('a queue is locked for one client until that client unlocks it', async () => {
  const group = await withMessages()
  const mqSet = [{ topic: 't', brokerName: 'b', queueId: 0 }]
  const ask = async (code: number, clientId: string): Promise<string> =>
    (await group.ask({ code, body: encodeFastjson({ consumerGroup: 'g', clientId, mqSet }) })).body.toString()
  expect(JSON.parse(await ask(RequestCode.LOCK_BATCH_MQ, 'a'))).toEqual({ lockOKMQSet: mqSet })
  expect(JSON.parse(await ask(RequestCode.LOCK_BATCH_MQ, 'b'))).toEqual({ lockOKMQSet: [] })
  await ask(RequestCode.UNLOCK_BATCH_MQ, 'a')
  expect(JSON.parse(await ask(RequestCode.LOCK_BATCH_MQ, 'b'))).toEqual({ lockOKMQSet: mqSet })
})

// A client renews its locks on one thread while it shuts down on another.
test.each([
  ['a renewal and then an unlock leave the queue free', ['LOCK_BATCH_MQ', 'UNLOCK_BATCH_MQ'], 1],
  ['an unlock and then a lock leave the queue locked', ['UNLOCK_BATCH_MQ', 'LOCK_BATCH_MQ'], 0],
] as const)('%s, even if they arrive together', async (_, names, grantedCount) => {
  const group = await withMessages()
  const mqSet = [{ topic: 't', brokerName: 'b', queueId: 0 }]
  const request = (code: number, clientId: string) => ({
    code,
    body: encodeFastjson({ consumerGroup: 'g', clientId, mqSet }),
  })
  await group.ask(request(RequestCode.LOCK_BATCH_MQ, 'a'))
  await group.sim.finish(Promise.all(names.map((name) => group.begin(request(RequestCode[name], 'a')))))
  const reply = await group.ask(request(RequestCode.LOCK_BATCH_MQ, 'b'))
  expect(JSON.parse(reply.body.toString()).lockOKMQSet).toHaveLength(grantedCount)
})

test('a reply to a lock request names only the queues that were granted', async () => {
  const group = await withMessages()
  const mqSet = ['t', 'missing'].map((topic) => ({ topic, brokerName: 'b', queueId: 0 }))
  const body = encodeFastjson({ consumerGroup: 'g', clientId: 'a', mqSet })
  const reply = await group.ask({ code: RequestCode.LOCK_BATCH_MQ, body })
  expect(JSON.parse(reply.body.toString())).toEqual({ lockOKMQSet: mqSet.slice(0, 1) })
})

test('a broadcasting consumer stores no offset, and is redirected after its topic is created again', async () => {
  const group = await withMessages('*', { messageModel: 'BROADCASTING' })
  const { sim } = group
  await group.ask(pull({ sysFlag: 1, commitOffset: 2 }))
  await sim.run(50)
  expect((await group.ask({ ...GET_OFFSET, fields: { ...QUEUE, setZeroIfNotFound: false } })).code).toBe(22)
  await sim.finish(sim.admin.deleteTopic('t'))
  await sim.finish(sim.admin.createTopic('t', 0, 1))
  await sim.send('t', ['a', 'b', 'c', 'd'])
  expect(await group.ask(pull({ queueOffset: 3 }))).toMatchObject({
    code: 19,
    fields: { nextBeginOffset: '0' },
  })
  expect((await group.ask(pull({ queueOffset: 3, consumerGroup: 'TOOLS_CONSUMER', sysFlag: 4 }))).code).toBe(
    0,
  )
})

test('a queue tells its offsets by position and by time', async () => {
  const group = await ConsumerHarness.start()
  const { sim } = group
  const time = sim.broker.now()
  for (const n of [0, 1, 2]) await sim.finish(sim.broker.operations.send(message('t', `m${n}`, '', time + n)))
  const ask = async (code: number, fields: Request['fields'] = {}): Promise<string | undefined> =>
    (await group.ask({ code, fields: { ...QUEUE, ...fields } })).fields['offset']
  expect([await ask(RequestCode.GET_MIN_OFFSET), await ask(RequestCode.GET_MAX_OFFSET)]).toEqual(['0', '3'])
  for (const boundaryType of ['lower', 'upper']) {
    expect(await ask(RequestCode.SEARCH_OFFSET_BY_TIMESTAMP, { timestamp: time + 1, boundaryType })).toBe('1')
  }
})

test('a Go client that chooses its own start gets the offset -1 instead of an error', async () => {
  const group = await withMessages('*', { consumeFromWhere: 'CONSUME_FROM_FIRST_OFFSET' })
  expect((await group.ask(GET_OFFSET)).code).toBe(22)
  expect(await group.ask({ ...GET_OFFSET, language: 'GO' })).toMatchObject({
    code: 0,
    fields: { offset: '-1' },
  })
})

test('after a restore, each connection commits only what it has pulled from a safe offset', async () => {
  const group = await ConsumerHarness.start(undefined, { foundedAt: 2 })
  await group.sim.send('t', ['m0', 'm1', 'm2'])
  const [corrected, stale] = [1, 2].map((port) =>
    Object.assign(new FakeConnection(), { peer: { host: '127.0.0.1', port } }),
  )
  await group.heartbeat(corrected, 'a')
  const commit = (commitOffset: number, connection: FakeConnection): Promise<Command> =>
    group.ask({ code: RequestCode.UPDATE_CONSUMER_OFFSET, fields: { ...QUEUE, commitOffset } }, connection)
  expect(recordsOf(await group.ask(pull(), corrected))).toHaveLength(3)
  await commit(1, corrected)
  await expect(commit(3, stale)).rejects.toMatchObject({ code: 'ILLEGAL_OFFSET' })
  const moved = await group.ask(pull({ queueOffset: 3, sysFlag: 1, commitOffset: 3 }), stale)
  expect([moved.code, Number(moved.fields['nextBeginOffset'])]).toEqual([21, 1])
  await group.ask(pull({ queueOffset: 3, sysFlag: 1, commitOffset: 2 }), corrected)
  expect(Number((await group.ask(GET_OFFSET)).fields['offset'])).toBe(2)
})
