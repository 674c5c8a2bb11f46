import { expect, test } from 'vitest'
import type { Command, Request } from '../../../../src/frontends/classic/api.ts'
import { bodyOf } from '../../../../src/frontends/classic/codec/command.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { requestKey } from '../../../support/simulated/sim-broker.ts'
import { ConsumerHarness, FakeConnection } from './harness.ts'

const QUEUE = { consumerGroup: 'g', topic: 't', queueId: 0 }
const BROADCASTING = { messageModel: 'BROADCASTING' }

function pull(queueOffset: number, suspendTimeoutMillis = 0): Request {
  const fields = {
    ...QUEUE,
    queueOffset,
    maxMsgNums: 32,
    sysFlag: 6,
    subscription: '*',
    suspendTimeoutMillis,
  }
  return { code: RequestCode.PULL_MESSAGE, fields }
}

const outcome = ({ code, fields }: Command): number[] => [code, Number(fields['nextBeginOffset'])]

async function start(consumer?: object, connection = new FakeConnection(2)) {
  const group = await ConsumerHarness.start()
  await group.sim.send('t', ['a', 'b', 'c'])
  if (consumer !== undefined) await group.heartbeat(connection, 'one', consumer)
  await group.ask(pull(0))
  const reset = (to: string, value = 0) =>
    group.sim.finish(
      group.sim.broker.offsetReset.reset({
        requestKey: requestKey(),
        group: 'g',
        topic: 't',
        to,
        value,
        queueId: undefined,
      }),
    )
  return { group, reset, connection }
}

test('a reset answers a waiting pull at once', async () => {
  const { group, reset } = await start({})
  let answer: Command | undefined
  void group.begin(pull(3, 15_000)).then((reply) => (answer = reply))
  await group.sim.run(100)
  await reset('earliest')
  await group.sim.run(100)
  expect(answer && outcome(answer)).toEqual([21, 0])
})

test('a consumer that has read ahead to the new offset is told once to drop what it holds', async () => {
  const { group, reset } = await start({})
  await reset('latest')
  expect(outcome(await group.ask(pull(3)))).toEqual([21, 3])
  expect(outcome(await group.ask(pull(3)))).toEqual([19, 3])
})

test('a running consumer without a heartbeat follows a reset', async () => {
  const { group, reset } = await start()
  await reset('offset', 1)
  expect(outcome(await group.ask(pull(3)))).toEqual([21, 1])
  expect(outcome(await group.ask(pull(1)))).toEqual([0, 3])
  expect(outcome(await group.ask(pull(3)))).toEqual([19, 3])
})

test('each broadcasting consumer follows a reset once, and the group gets no position', async () => {
  const { group, reset } = await start(BROADCASTING)
  expect(await reset('offset', 1)).toEqual([{ queueId: 0, offset: 1 }])
  for (const port of [5001, 5002]) {
    const connection = Object.assign(new FakeConnection(), { peer: { host: '127.0.0.1', port } })
    const outcomes = []
    for (const offset of [3, 1, 3]) outcomes.push(outcome(await group.ask(pull(offset), connection)))
    expect(outcomes).toEqual([
      [19, 1],
      [0, 3],
      [19, 3],
    ])
  }
  expect(group.sim.broker.machine.group('g')?.topics).toEqual([])
  await group.sim.run(62_000)
  expect(outcome(await group.ask(pull(3)))).toEqual([19, 3])
})

test('a reset of stopped broadcasting consumers is refused', async () => {
  const { group, reset, connection } = await start(BROADCASTING)
  await group.ask(
    { code: RequestCode.UNREGISTER_CLIENT, fields: { consumerGroup: 'g', clientID: 'one' } },
    connection,
  )
  await expect(reset('earliest')).rejects.toThrow('while its consumers run')
})

test('a rewind moves no queue forward', async () => {
  const { group, reset } = await start({})
  await group.ask({ code: RequestCode.UPDATE_CONSUMER_OFFSET, fields: { ...QUEUE, commitOffset: 1 } })
  expect(await reset('rewind', group.sim.clock.wall() + 1_000)).toEqual([{ queueId: 0, offset: 1 }])
  expect(await reset('rewind', 0)).toEqual([{ queueId: 0, offset: 0 }])
})

test.each([
  ['JAVA', '{"offsetTable":{{"brokerName":"a","queueId":0,"topic":"t"}:3}}'],
  ['CPP', '{"offsetTable":[{"brokerName":"a","offset":3,"queueId":0,"topic":"t"}]}'],
])('a %s push consumer gets request 220 only if it has stopped pulling', async (language, body) => {
  const { group, reset, connection } = await start({})
  const { classic } = group.sim.broker
  const { members = [], subscriptions = [] } = classic.consumers('g') ?? {}
  for (const member of members)
    await group.sim.finish(classic.register('g', { ...member, language }, subscriptions))
  const bodies = (): string[] =>
    connection.received.filter(({ code }) => code === 220).map((request) => bodyOf(request).toString())
  await reset('earliest')
  await group.ask(pull(3))
  await group.sim.run(15_000)
  expect(bodies()).toEqual([])
  await reset('latest')
  await group.sim.run(15_000)
  expect(bodies()).toEqual([body])
})

test('a rewind starts from the cursor of a group that gRPC consumers have taken over', async () => {
  const { group, reset } = await start()
  const { sim } = group
  await group.ask({ code: RequestCode.UPDATE_CONSUMER_OFFSET, fields: { ...QUEUE, commitOffset: 1 } })
  const receipts = (await sim.finish(sim.receive())).map(({ receipt }) => receipt)
  await sim.finish(sim.broker.operations.ack({ requestKey: requestKey(), clientId: '', receipts }))
  expect(await reset('rewind', sim.clock.wall() + 1_000)).toEqual([{ queueId: 0, offset: 3 }])
})

test('a reset that would leave a backlog in a queue that the consumers do not see is refused', async () => {
  const { group, reset } = await start({})
  const { sim } = group
  const update = (change: object) =>
    sim.finish(sim.admin.updateTopic({ name: 't', queueCount: 0, permission: 0, ...change }))
  await update({ queueCount: 2 })
  await sim.send('t', ['d', 'e'])
  await reset('latest')
  await update({ writeQueueCount: 1, readQueueCount: 1 })
  await expect(reset('earliest')).rejects.toThrow(/queue 1 .* raise the read count/)
  expect(await reset('latest')).toHaveLength(2)
  await update({ readQueueCount: 2 })
  expect(await reset('earliest')).toMatchObject([{ offset: 0 }, { offset: 0 }])
})
