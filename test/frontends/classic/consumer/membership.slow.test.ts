import { expect, test } from 'vitest'
import { distinctClients } from '../../../../src/admin/client-list.ts'
import { commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import { encodeFastjson } from '../../../../src/frontends/classic/codec/fastjson.ts'
import { RequestCode } from '../../../../src/frontends/classic/codes.ts'
import { UNCONNECTED_MS_MAX } from '../../../../src/frontends/classic/consumer/departures.ts'
import { addressBytes } from '../../../../src/messaging/classic/message/address.ts'
import { adminClients } from '../../../../src/frontends/classic/session/admin-clients.ts'
import { ConsumerHarness, FakeConnection } from './harness.ts'

async function listed(group: ConsumerHarness): Promise<unknown> {
  const fields = { consumerGroup: 'g' }
  const { code, body } = await group.ask({ code: RequestCode.GET_CONSUMER_LIST_BY_GROUP, fields })
  return code === 0 ? (JSON.parse(body.toString()) as { consumerIdList: unknown }).consumerIdList : code
}

test('a join and an unregistration notify the consumers on other members, and a renewal does not', async () => {
  const group = await ConsumerHarness.start()
  const [a, b] = [new FakeConnection(2), new FakeConnection(1)]
  expect(await listed(group)).toBe(1)
  await group.heartbeat(a, 'a')
  await group.heartbeat(b, 'b')
  expect(await listed(group)).toEqual(['a', 'b'])
  const notice = { code: RequestCode.NOTIFY_CONSUMER_IDS_CHANGED, fields: { consumerGroup: 'g' } }
  expect(a.received).toEqual([notice, notice])
  await group.heartbeat(b, 'b', {}, { subVersion: 2 })
  expect(a.received).toHaveLength(2)
  await group.ask({ code: RequestCode.UNREGISTER_CLIENT, fields: { clientID: 'b', consumerGroup: 'g' } }, b)
  expect(await listed(group)).toEqual(['a'])
  expect(a.received).toHaveLength(3)
})

test('a consumer leaves when the last of its connections closes', async () => {
  const group = await ConsumerHarness.start()
  const [one, two] = [new FakeConnection(1), new FakeConnection(2)]
  await group.heartbeat(new FakeConnection(), 'a')
  await group.heartbeat(one, 'b')
  await group.heartbeat(two, 'b')
  one.close()
  await group.sim.run(100)
  expect(await listed(group)).toEqual(['a', 'b'])
  two.close()
  await group.sim.run(100)
  expect(await listed(group)).toEqual(['a'])
})

test('the consumers of a stopped member stay until they have had time to register elsewhere', async () => {
  const group = await ConsumerHarness.start()
  const [a, b] = [new FakeConnection(2), new FakeConnection(2)]
  await group.heartbeat(a, 'a')
  await group.heartbeat(b, 'b')
  group.kill(2)
  a.close()
  b.close()
  await group.sim.run(30_000, 500)
  expect(await listed(group)).toEqual(['a', 'b'])
  await group.heartbeat(new FakeConnection(1), 'a')
  await group.sim.run(UNCONNECTED_MS_MAX, 500)
  expect(await listed(group)).toEqual(['a'])
})

test('a consumer without a connection leaves on the age of its heartbeat, whichever leader received it', async () => {
  const group = await ConsumerHarness.start()
  await group.heartbeat(new FakeConnection(2), 'a')
  await group.heartbeat(new FakeConnection(1), 'b')
  await group.sim.run(55_000, 500)
  group.kill(2)
  await group.sim.run(10_000, 500)
  expect(await listed(group)).toEqual(['a', 'b'])
  await group.sim.run(20_000, 500)
  expect(await listed(group)).toEqual(['b'])
})

test('a malformed heartbeat is refused with the place of the fault', async () => {
  const group = await ConsumerHarness.start()
  const body = encodeFastjson({ clientID: 'a', consumerDataSet: [{ groupName: 7 }] })
  await expect(group.ask({ code: RequestCode.HEART_BEAT, body })).rejects.toThrow(
    'consumerDataSet.0.groupName',
  )
})

test('a producer that is known only from a send is reached through another member', async () => {
  const group = await ConsumerHarness.start()
  const connection = new FakeConnection(2)
  group.member(2).clients.noteSend({ connection, principal: undefined }, commandOf({ code: 310 }), 'p', 't')
  const { clients } = group.member(1)
  const request = { code: 39, fields: { a: 'b' }, body: Buffer.from('record') }
  expect(await clients.send({ producerGroup: 'other' }, request)).toBe(false)
  expect(await clients.send({ producerGroup: 'p' }, request)).toBe(true)
  expect(connection.received).toEqual([request])
  const response = await clients.request({ producerGroup: 'p' }, request, 1_000)
  expect(response).toMatchObject({ ...request, code: 0, remark: 'echo' })
  connection.close()
  await expect(clients.request({ producerGroup: 'p' }, request, 1_000)).rejects.toThrow('no reachable member')
})

test('administration lists a consumer with several connections once', async () => {
  const group = await ConsumerHarness.start()
  await group.heartbeat(new FakeConnection(1), 'a')
  await group.heartbeat(new FakeConnection(2), 'a')
  const names = { brokerName: 'b', cluster: 'c', storeAddress: () => addressBytes('127.0.0.1', 1) }
  const reported = [1, 2].flatMap((id) =>
    adminClients({ ...names, local: group.member(id).clients.local }).list(),
  )
  expect(distinctClients(reported)).toMatchObject([
    {
      clientId: 'a',
      kind: 'push',
      group: 'g',
      protocol: 'remoting',
      memberId: 2,
      subscriptions: [{ topic: 't' }],
    },
  ])
  expect(group.sim.admin.listGroups()).toMatchObject([{ name: 'g', protocol: 'remoting' }])
})

test.each([
  ['p', ['producer']],
  ['CLIENT_INNER_PRODUCER', []],
])('administration lists a client of producer group %s as %j', async (groupName, kinds) => {
  const group = await ConsumerHarness.start()
  const body = encodeFastjson({ clientID: 'a', producerDataSet: [{ groupName }] })
  await group.ask({ code: RequestCode.HEART_BEAT, body }, new FakeConnection(1))
  const names = { brokerName: 'b', cluster: 'c', storeAddress: () => addressBytes('127.0.0.1', 1) }
  const listed = adminClients({ ...names, local: group.member(1).clients.local }).list()
  expect(listed.map(({ kind }) => kind)).toEqual(kinds)
})

test('a class filter is refused by name, and does not replace the filter of its group', async () => {
  const group = await ConsumerHarness.start()
  await group.heartbeat(new FakeConnection(), 'a', {}, { subString: 'paid' })
  const filter = { subString: 'shop.Filter', classFilterMode: true, subVersion: 2 }
  expect((await group.heartbeat(new FakeConnection(), 'b', {}, filter)).code).toBe(0)
  expect(JSON.stringify(group.sim.broker.classic.consumers('g')?.subscriptions)).not.toContain('shop.Filter')
  expect(group.audit.recent.of('g')).toMatchObject([{ reason: expect.stringContaining('class filter') }])
})
