/** Handles, ids and automatic creation do not reach beyond the names that a request was authorized for. */
import { describe, expect, test, vi } from 'vitest'
import { groupSettingsIn } from '../../../../src/base/attributes/group.ts'
import { encodeReceiptHandle } from '../../../support/receipt-handles.ts'
import {
  encodeTransactionId,
  parseTransactionId,
} from '../../../../src/broker/machine/transaction/transaction-id.ts'
import { encodeRecallHandle, parseRecallHandle } from '../../../../src/broker/message/recall-handle.ts'
import { Code, TransactionResolution } from '../../../../src/rpc/generated/apache-enums.ts'
import { AccessWorld, receiveRequest, sendRequest } from '../support/access-world.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'
import { half } from '../../../support/simulated/sim-broker.ts'

const SUB = ['Sub Topic:a', 'Sub Group:g']
const topic = { name: 'a' }
const group = { name: 'g' }

describe.each([
  ['AckMessage', (receiptHandle: string) => ({ entries: [{ receiptHandle }] })],
  ['ChangeInvisibleDuration', (receiptHandle: string) => ({ receiptHandle })],
  ['ForwardMessageToDeadLetterQueue', (receiptHandle: string) => ({ receiptHandle })],
])('%s', (name, withHandle) => {
  async function present(heldTopic: string, heldGroup: string, mode: 'enforce' | 'log' = 'enforce') {
    const at = await AccessWorld.start()
    at.control.configure({ mode })
    at.user('u', ...SUB)
    await at.sim.send(heldTopic, ['m'])
    const [held] = await at.sim.finish(at.sim.receive({ topic: heldTopic, group: heldGroup }))
    const { receipt } = held ?? expect.unreachable()
    const { status } = await at.call('u', name, { topic, group, ...withHandle(encodeReceiptHandle(receipt)) })
    return { ...status, stand: at.sim.broker.machine.stateOf(receipt.groupId, receipt.queue, receipt.offset) }
  }

  test('takes a handle of the named topic and group', async () => {
    expect((await present('a', 'g')).code).toBe(Code.OK)
  })

  test.each([
    ['another group', 'a', 'h'],
    ['another topic', 'b', 'g'],
  ])('refuses a handle of %s', async (owner, heldTopic, heldGroup) => {
    expect(await present(heldTopic, heldGroup)).toEqual({
      code: Code.INVALID_RECEIPT_HANDLE,
      message: expect.stringContaining(`belongs to ${owner}`),
      stand: 'inFlight',
    })
  })

  test('does not compare the topic in the mode log', async () => {
    expect((await present('b', 'g', 'log')).code).toBe(Code.OK)
  })
})

test('dead letters need no Pub to be written, are read only with their group, and can be acknowledged after a redrive', async () => {
  const at = await AccessWorld.start()
  at.user('u', ...SUB)
  at.user('other', 'Sub Topic:a', 'Pub Topic:a', 'Sub Group:h')
  await at.call('other', 'SendMessage', sendRequest('a', 'm'))
  const [{ systemProperties }] = await at.receive('u', 'a', 'g')
  const { receiptHandle } = systemProperties
  expect(await at.code('u', 'ForwardMessageToDeadLetterQueue', { topic, group, receiptHandle })).toBe(Code.OK)
  expect(await at.code('other', 'ReceiveMessage', receiveRequest('%DLQ%g', 'h'))).toBe(Code.UNAUTHORIZED)
  expect(await at.code('other', 'PullMessage', receiveRequest('%DLQ%g', 'h'))).toBe(Code.UNAUTHORIZED)
  expect(await at.code('u', 'SendMessage', sendRequest('%DLQ%g', 'planted'))).toBe(Code.UNAUTHORIZED)
  at.user('other', 'Sub Topic:%DLQ%g', 'Sub Group:h')
  const [dead] = await at.receive('other', '%DLQ%g', 'h')
  const ack = { topic: dead.topic, group: { name: 'h' }, entries: [dead.systemProperties] }
  expect(await at.code('other', 'AckMessage', ack)).toBe(Code.OK)

  const { deadLetters } = at.sim.broker
  const until = await at.sim.finish(deadLetters.planRedrive('g', 1))
  await at.sim.finish(deadLetters.redrive({ group: 'g', to: '', until }))
  const [again] = await at.receive('u', 'a', 'g')
  expect(await at.code('u', 'AckMessage', { topic, group, entries: [again.systemProperties] })).toBe(Code.OK)
})

test('a recall handle does not recall a message of another topic, even with its topic id replaced', async () => {
  const at = await AccessWorld.start()
  for (const name of ['mine', 'theirs']) await at.topic(name, 3)
  at.user('u', 'Pub Topic:mine')
  at.user('owner', 'Pub Topic:theirs')
  const deliveryTimestamp = { seconds: Math.floor(at.sim.clock.wall() / 1000) + 600 }
  const sent = await at.call(
    'owner',
    'SendMessage',
    sendRequest('theirs', 'm', { messageType: 3, deliveryTimestamp }),
  )
  const { recallHandle } = sent.entries[0]
  const { machine } = at.sim.broker
  const forged = encodeRecallHandle('broker-0', {
    ...(parseRecallHandle('broker-0', recallHandle) ?? expect.unreachable()),
    topicId: machine.topic('mine')?.id ?? expect.unreachable(),
  })
  for (const handle of [recallHandle, forged]) {
    const { status } = await at.call('u', 'RecallMessage', { topic: { name: 'mine' }, recallHandle: handle })
    expect(status.message).toBe('the recall handle does not belong to topic mine')
  }
  expect(machine.timers.count).toBe(1)
  expect(await at.code('owner', 'RecallMessage', { topic: { name: 'theirs' }, recallHandle })).toBe(Code.OK)
})

test('a transaction id does not end a transaction of another topic, even with its topic id replaced', async () => {
  const at = await AccessWorld.start()
  for (const name of ['mine', 'theirs']) await at.topic(name, 4)
  at.user('u', 'Pub Topic:mine')
  at.user('owner', 'Pub Topic:theirs')
  const sent = await at.call('owner', 'SendMessage', sendRequest('theirs', 'm', { messageType: 4 }))
  const { transactionId: id } = sent.entries[0]
  const { machine } = at.sim.broker
  const forged = encodeTransactionId({
    ...(parseTransactionId(id) ?? expect.unreachable()),
    topicId: machine.topic('mine')?.id ?? expect.unreachable(),
  })
  for (const transactionId of [id, forged]) {
    for (const resolution of [TransactionResolution.COMMIT, TransactionResolution.ROLLBACK]) {
      await at.call('u', 'EndTransaction', { topic: { name: 'mine' }, transactionId, resolution })
    }
  }
  expect(machine.transactionCounts.open).toBe(1)
})

describe('automatic creation', () => {
  const fresh = { name: 'new' }
  const messageQueue = { topic }

  test('of a topic needs Create', async () => {
    const at = await AccessWorld.start()
    at.user('u', 'Pub Topic:new')
    const { status } = await at.call('u', 'QueryRoute', { topic: fresh })
    expect(status).toMatchObject({ code: Code.TOPIC_NOT_FOUND, message: expect.stringContaining('Create') })
    expect(at.sim.broker.machine.topic('new')).toBeUndefined()
    at.user('u', 'Pub Topic:new', 'Create Topic:new')
    expect(await at.code('u', 'QueryRoute', { topic: fresh })).toBe(Code.OK)
  })

  test.each([
    ['Heartbeat', { group: fresh }],
    ['ReceiveMessage', receiveRequest('a', 'new')],
    ['PullMessage', { group: fresh, messageQueue }],
    ['UpdateOffset', { group: fresh, messageQueue }],
    ['SyncLiteSubscription', { group: fresh, topic: { name: 'lite' }, liteTopicSet: ['x'] }],
  ])('of a group by %s needs Create', async (name, request) => {
    const at = await AccessWorld.start()
    await at.topic('lite', 5)
    const grants = ['Sub Topic:a', 'Sub Topic:lite', 'Sub Group:new']
    at.user('u', ...grants)
    expect(await at.code('u', name, request)).toBe(Code.CONSUMER_GROUP_NOT_FOUND)
    expect(at.sim.broker.machine.group('new')).toBeUndefined()
    at.user('u', ...grants, 'Create Group:new')
    await at.call('u', name, request)
    expect(at.sim.broker.machine.group('new')).toBeDefined()
  })

  test('of a group by telemetry settings needs Create at the time of the settings', async () => {
    const at = await AccessWorld.start()
    const settings = { subscription: { group: fresh, subscriptions: [{ topic }] } }
    at.user('u', 'Sub Topic:a', 'Sub Group:new')
    const client = await at.telemetry('u', settings)
    expect(at.sim.broker.machine.group('new')).toBeUndefined()
    at.user('u', 'Sub Topic:a', 'Sub Group:new', 'Create Group:new')
    await client.announce(settings)
    expect(at.sim.broker.machine.group('new')).toBeDefined()
  })
})

test('a producer that ends a transaction in an undeclared topic is asked about the others, while it has Pub', async () => {
  const at = await AccessWorld.start()
  await at.topic('tx', 4)
  at.user('u', 'Pub Topic:tx')
  await at.telemetry('u', { clientType: 1, publishing: { topics: [] } })
  const check = () => at.proxy.commands.check('tx', 'id', Buffer.concat(half('tx', 'orphan').messages))
  expect(check()).toBe(false)
  const { entries } = await at.call('u', 'SendMessage', sendRequest('tx', 'm', { messageType: 4 }))
  await at.call('u', 'EndTransaction', {
    ...entries[0],
    topic: { name: 'tx' },
    resolution: TransactionResolution.COMMIT,
  })
  expect(check()).toBe(true)
  at.user('u')
  expect(check()).toBe(false)
})

test('each refusal of a consumer is remembered for its group, and AutoCreate lets it create the group', async () => {
  const at = await AccessWorld.start()
  const receive = (user: string) => at.receive(user, 'a', 'new')
  await receive('')
  at.user('u', 'Sub Group:new')
  await receive('u')
  at.user('u', 'Sub Group:new', 'Sub Topic:a')
  await receive('u')
  at.user('u', 'Sub Group:new', 'Sub Topic:a', 'AutoCreate Group:new')
  await receive('u')
  expect(at.control.audit.recent.of('new')).toMatchObject([
    { user: '', code: 'FORBIDDEN' },
    { user: 'u', reason: expect.stringContaining('Sub on Topic:a') },
    { user: 'u', code: 'GROUP_NOT_FOUND' },
  ])
  expect(at.sim.broker.machine.group('new')).toBeDefined()
})

test('a pause reaches the audit log, and is marked among the recent refusals, because it has a finding of its own', async () => {
  const at = await AccessWorld.start()
  using warn = vi.spyOn(QuietLogger.prototype, 'warn')
  at.user('u', ...SUB)
  await at.sim.finish(at.sim.admin.updateGroup({ name: 'g', ...groupSettingsIn({ paused: true }) }))
  await at.receive('u', 'a', 'g')
  expect(warn.mock.calls).toMatchObject([[{ detail: 'consumer group g is paused' }, 'request refused']])
  expect(at.control.audit.recent.of('g')).toMatchObject([{ code: 'FORBIDDEN', isPaused: true }])
})
