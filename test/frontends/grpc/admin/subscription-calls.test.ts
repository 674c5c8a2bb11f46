import { expect, test } from 'vitest'
import {
  describeSubscription,
  listSubscription,
} from '../../../../src/frontends/grpc/admin/subscription-calls.ts'
import { MESSAGE_TYPE_LITE } from '../../../../src/broker/machine/index.ts'
import type { ConnectedClient } from '../../../../src/rpc/generated/clients-types.ts'
import { groupRequest, SimBroker } from '../../../support/simulated/sim-broker.ts'

const CLUSTERING = 1
const LITE_SELECTIVE = 3

function member(group: string, topic: string, kind: string): ConnectedClient {
  return {
    clientId: `of ${group}`,
    kind,
    language: 'JAVA',
    version: '5.2.1',
    address: '127.0.0.1:1',
    hostname: 'worker-1',
    memberId: 1,
    group,
    subscriptions: [{ topic, expressionType: 1, expression: '*' }],
    topics: [],
    connectedMs: 1,
    silentMs: 1,
    liteTopics: [],
    liteTopicCount: 0,
  }
}

test('a group of lite topics lets its members choose, every other shares its messages among them', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('orders', 0, 1))
  await sim.finish(sim.admin.createTopic('sessions', MESSAGE_TYPE_LITE, 1))
  for (const [group, topic] of [
    ['billing', 'orders'],
    ['chat', 'sessions'],
  ] as const) {
    await sim.finish(sim.admin.createGroup(groupRequest(group, 'default', 0, 2)))
    await sim.finish(sim.broker.operations.contact(group, [topic], 'one'))
  }
  const view = sim.broker.machine
  const clients = [member('billing', 'orders', 'push'), member('chat', 'sessions', 'lite push')]
  const { subscriptionInfo } = listSubscription(view, clients, {})
  expect(subscriptionInfo?.map((one) => [one?.group?.name, one?.messageModel])).toEqual([
    ['billing', CLUSTERING],
    ['chat', LITE_SELECTIVE],
  ])
  const { clientSubscriptionInfo } = describeSubscription(view, clients, {})
  expect(clientSubscriptionInfo?.map((one) => one?.clientInfo?.messageModel)).toEqual([
    CLUSTERING,
    LITE_SELECTIVE,
  ])
})
