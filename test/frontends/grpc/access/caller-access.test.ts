/** Two users that present the same client id are two clients, and a revoked producer sees no transaction. */
import { expect, test } from 'vitest'
import { Code, LiteSubscriptionAction } from '../../../../src/rpc/generated/apache-enums.ts'
import { groupRequest, half } from '../../../support/simulated/sim-broker.ts'
import { AccessWorld, sendRequest } from '../support/access-world.ts'

const group = { name: 'g' }
const PRODUCER = { publishing: { topics: [{ name: 'a' }] } }

async function twoUsers(...grants: string[]): Promise<AccessWorld> {
  const at = await AccessWorld.start()
  for (const name of ['alice', 'bob']) at.user(name, ...grants)
  return at
}

test('a termination releases only the messages that its own user holds', async () => {
  const at = await twoUsers('Sub Topic:a', 'Sub Group:g')
  await at.sim.send('a', ['m'])
  expect(await at.receive('alice', 'a', 'g', { autoRenew: true })).toHaveLength(1)
  for (const request of [{}, { group }]) await at.call('bob', 'NotifyClientTermination', request)
  expect(await at.receive('bob', 'a', 'g')).toEqual([])
  await at.call('alice', 'NotifyClientTermination', {})
  expect(await at.receive('bob', 'a', 'g')).toHaveLength(1)
})

test('an attempt id does not repeat the receive of another user', async () => {
  const at = await twoUsers('Sub Topic:a', 'Sub Group:g')
  await at.sim.send('a', ['m'])
  expect(await at.receive('alice', 'a', 'g', { attemptId: '1' })).toHaveLength(1)
  expect(await at.receive('bob', 'a', 'g', { attemptId: '1' })).toEqual([])
  expect(await at.receive('alice', 'a', 'g', { attemptId: '1' })).toHaveLength(1)
})

test('a send is not dropped as a duplicate of the send of another user', async () => {
  const at = await twoUsers('Pub Topic:a')
  for (const user of ['bob', 'alice', 'alice']) await at.call(user, 'SendMessage', sendRequest('a', 'm'))
  expect(await at.sim.finish(at.sim.receive({ topic: 'a' }))).toHaveLength(2)
})

test('a telemetry stream and a heartbeat leave the session of another user alone', async () => {
  const at = await twoUsers('Pub Topic:a')
  await at.telemetry('alice', PRODUCER)
  const heardMono = at.proxy.sessions.ofClient('alice/client')?.heardMono
  await at.telemetry('bob', PRODUCER)
  await at.call('bob', 'Heartbeat', {})
  const sessions = [...at.proxy.sessions.all()]
  expect(sessions.map(({ caller }) => caller.clientId)).toEqual(['alice/client', 'bob/client'])
  expect(sessions[0]?.heardMono).toBe(heardMono)
})

test('a lite subscription is neither read nor removed by another user', async () => {
  const at = await twoUsers('Sub Topic:lite', 'Pub Topic:lite', 'Sub Group:g')
  await at.topic('lite', 5)
  const names = { topic: { name: 'lite' }, group }
  expect(await at.code('alice', 'SyncLiteSubscription', { ...names, liteTopicSet: ['x'] })).toBe(Code.OK)
  await at.call('bob', 'SendMessage', sendRequest('lite', 'm', { messageType: 5, liteTopic: 'x' }))
  expect(await at.receive('bob', 'lite', 'g')).toEqual([])
  await at.call('bob', 'SyncLiteSubscription', { ...names, action: LiteSubscriptionAction.COMPLETE_REMOVE })
  const [message] = await at.receive('alice', 'lite', 'g')
  expect(await at.code('alice', 'AckMessage', { ...names, entries: [message.systemProperties] })).toBe(
    Code.OK,
  )
})

test('a transaction check skips a producer from the moment that it loses Pub', async () => {
  const at = await twoUsers('Pub Topic:a')
  const clients = [await at.telemetry('alice', PRODUCER), await at.telemetry('bob', PRODUCER)]
  const check = (): boolean => at.proxy.commands.check('a', 'id', Buffer.concat(half('a', 'm').messages))
  at.user('alice', 'Sub Topic:a')
  expect([check(), check()]).toEqual([true, true])
  at.user('bob')
  expect(check()).toBe(false)
  const checks = clients.map((client) =>
    client.received().filter((one) => one.recoverOrphanedTransactionCommand),
  )
  expect(checks.map(({ length }) => length)).toEqual([0, 2])
})

test.each([
  ['off', 'alice', 'client'],
  ['log', 'alice', 'alice/client'],
  ['log', '', 'client'],
] as const)('in the mode %s, user "%s" has the client id %s', async (mode, user, clientId) => {
  const at = await twoUsers('Pub Topic:a')
  at.control.configure({ mode })
  await at.telemetry(user, PRODUCER)
  expect([...at.proxy.sessions.all()].map(({ caller }) => caller.clientId)).toEqual([clientId])
  expect(at.proxy.commands.check('a', 'id', Buffer.concat(half('a', 'm').messages))).toBe(true)
})

test('a notification skips a consumer from the moment that it loses Sub on its group', async () => {
  const at = await twoUsers('Sub Group:g')
  const client = await at.telemetry('alice', { subscription: { group } })
  at.proxy.commands.unsubscribeLite('alice/client', 'before')
  at.user('alice')
  at.proxy.commands.unsubscribeLite('alice/client', 'after')
  expect(client.received().flatMap((one) => one.notifyUnsubscribeLiteCommand?.liteTopic ?? [])).toEqual([
    'before',
  ])
})

test('settings that changed while the member was catching up are pushed once it is current', async () => {
  const at = await twoUsers('Sub Group:g')
  const client = await at.telemetry('alice', { subscription: { group } })
  const attempts = (): number[] => client.received().map(({ settings }) => settings.backoffPolicy.maxAttempts)
  at.isCurrent = false
  await at.sim.finish(at.sim.admin.updateGroup(groupRequest('g', 'earliest', 0, 5)))
  at.proxy.catalogChanged()
  await at.sim.run(3_000, 100)
  expect(attempts()).toEqual([3])
  at.isCurrent = true
  await at.sim.run(3_000, 100)
  expect(attempts()).toEqual([3, 5])
})
