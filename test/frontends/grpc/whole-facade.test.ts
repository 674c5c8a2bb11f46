/** Requests that made up ones have shown to be answered wrongly once: the facade on a real broker. */
import { expect, test } from 'vitest'
import { millis, nodeId } from '../../../src/base/brand.ts'
import { Prng } from '../../../src/base/prng.ts'
import type { PeerClocks } from '../../../src/broker/clock/clock-monitor.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import type {
  ReceiveMessageRequest,
  ReceiveMessageResponse,
  SendMessageRequest,
  SendMessageResponse,
  SyncLiteSubscriptionRequest,
  SyncLiteSubscriptionResponse,
} from '../../../src/rpc/generated/apache-service.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { RELEASE } from '../../../src/messaging/consume/claim-reports.ts'
import { ManualClock } from '../../support/simulated/manual-clock.ts'
import { bodyText, groupRequest, requestKey, SimBroker } from '../../support/simulated/sim-broker.ts'
import { SimFacade } from '../../support/simulated/sim-facade.ts'
import { world } from './support/facade-world.ts'
import { serveOperation } from './support/leader-call.ts'

const SERVICE = '/apache.rocketmq.v2.MessagingService'
const RECEIVE = `${SERVICE}/ReceiveMessage`
const requests = codecOf<ReceiveMessageRequest>('apache.rocketmq.v2.ReceiveMessageRequest')
const responses = codecOf<ReceiveMessageResponse>('apache.rocketmq.v2.ReceiveMessageResponse')

test('an invisible time in parts of a millisecond is served, rounded down', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 3)))
  await sim.send('t', ['a'])
  const facade = new SimFacade(sim)
  const request = requests.encode({
    group: { name: 'g' },
    messageQueue: { topic: { name: 't' }, id: -1 },
    filterExpression: { type: 1, expression: '*' },
    batchSize: 1,
    invisibleDuration: { seconds: 54, nanos: 852_516_352 },
  })
  const items = await sim.finish(facade.call(RECEIVE, request))
  expect(items.map((item) => responses.decode(item)).filter(({ message }) => message)).toHaveLength(1)
  await facade.messaging.close()
})

test('the server picks the queues, whatever ids a client names: one that knows queue 0 alone gets everything', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 8))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 3)))
  const facade = new SimFacade(sim)
  const sends = codecOf<SendMessageRequest>('apache.rocketmq.v2.SendMessageRequest')
  const topic = { name: 't' }
  for (let n = 0; n < 16; n++) {
    const systemProperties = { messageId: `id-${n}`, messageType: 1, queueId: 0 }
    const request = sends.encode({ messages: [{ topic, systemProperties, body: Buffer.from([n]) }] })
    await sim.finish(facade.call(`${SERVICE}/SendMessage`, request))
  }
  const request = requests.encode({
    group: { name: 'g' },
    messageQueue: { topic, id: 0 },
    batchSize: 32,
    invisibleDuration: { seconds: 60, nanos: 0 },
  })
  const items = await sim.finish(facade.call(RECEIVE, request))
  const queues = items.flatMap((item) => responses.decode(item).message?.systemProperties?.queueId ?? [])
  expect(queues.toSorted((a, b) => a - b)).toEqual([0, 0, 1, 1, 2, 2, 3, 3, 4, 4, 5, 5, 6, 6, 7, 7])
  await facade.messaging.close()
})

test('what a receive was given in an answer that was lost comes again at once, as the same attempt', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 3)))
  await sim.send('t', ['a', 'b'])
  const lost = requestKey()
  expect(await sim.finish(sim.receive({ requestKey: lost, messagesMax: 1 }))).toHaveLength(1)
  const { operations, machine: view } = sim.broker
  const context = { ...world().context, operations, view }
  await sim.finish(serveOperation(context, RELEASE, { group: 'g', handles: [] }, { requestKey: lost }))
  const got = await sim.finish(sim.receive())
  expect(got.map((message) => [bodyText(message), message.attempt])).toEqual([
    ['a', 1],
    ['b', 1],
  ])
})

test('a message names its lite topic, and who subscribed to it by that name gets it with the name', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('parent', 5, 0))
  const facade = new SimFacade(sim)
  const [sends, sent, syncs, synced] = [
    codecOf<SendMessageRequest>('apache.rocketmq.v2.SendMessageRequest'),
    codecOf<SendMessageResponse>('apache.rocketmq.v2.SendMessageResponse'),
    codecOf<SyncLiteSubscriptionRequest>('apache.rocketmq.v2.SyncLiteSubscriptionRequest'),
    codecOf<SyncLiteSubscriptionResponse>('apache.rocketmq.v2.SyncLiteSubscriptionResponse'),
  ]
  const names = { topic: { name: 'parent' }, group: { name: 'g' } }
  const sync = syncs.encode({ ...names, action: 0, liteTopicSet: ['s-1', 's-2'] })
  const [answer] = await sim.finish(facade.call(`${SERVICE}/SyncLiteSubscription`, sync))
  expect(synced.decode(answer ?? Buffer.alloc(0)).status?.code).toBe(Code.OK)
  for (const liteTopic of ['s-1', 's-3']) {
    const systemProperties = { messageId: `id of ${liteTopic}`, messageType: 5, liteTopic }
    const message = { topic: names.topic, systemProperties, body: Buffer.from(liteTopic) }
    const [reply] = await sim.finish(
      facade.call(`${SERVICE}/SendMessage`, sends.encode({ messages: [message] })),
    )
    expect(sent.decode(reply ?? Buffer.alloc(0)).status?.code).toBe(Code.OK)
  }
  const request = { ...names, messageQueue: { topic: names.topic, id: 0 }, batchSize: 32, autoRenew: true }
  const items = await sim.finish(facade.call(RECEIVE, requests.encode(request)))
  const messages = items.flatMap((item) => responses.decode(item).message ?? [])
  expect(messages.map(({ body }) => String(body))).toEqual(['s-1'])
  expect(messages[0]?.systemProperties).toMatchObject({
    liteTopic: 's-1',
    messageType: 5,
    deliveryAttempt: 1,
  })
  await facade.messaging.close()
})

test('a message is as old as the majority says, not as the clock of a leader that is an hour slow', async () => {
  let own = new ManualClock()
  const peerClocks: PeerClocks = {
    peers: () => [nodeId(2), nodeId(3)],
    ask: () => Promise.resolve(millis(own.wall() + 3_600_000)),
  }
  const sim = await SimBroker.start({ peerClocks })
  own = sim.clock
  await sim.run(6_000)
  await sim.finish(sim.admin.createTopic('t', 1, 1))
  await sim.finish(sim.admin.createGroup(groupRequest('g', 'earliest', 0, 3)))
  const facade = new SimFacade(sim)
  await sim.finish(sendFresh(facade))
  expect((await sim.finish(sim.receive())).map(bodyText)).toEqual(['fresh'])
  await facade.messaging.close()
})

test('a message that comes right after an outage of an hour is new', async () => {
  const first = await SimBroker.start()
  await first.finish(first.admin.createTopic('t', 1, 1))
  await first.finish(first.admin.createGroup(groupRequest('g', 'earliest', 0, 3)))
  await first.run(2_000)
  first.crash(new Prng(1))
  first.clock.advance(3_600_000)
  const others = { areThere: false }
  const peerClocks: PeerClocks = {
    peers: () => [nodeId(2), nodeId(3)],
    ask: () => (others.areThere ? Promise.resolve(first.clock.wall()) : Promise.reject(new Error('away'))),
  }
  const sim = await SimBroker.start({ after: first, peerClocks })
  const facade = new SimFacade(sim)
  await sim.finish(sendFresh(facade))
  others.areThere = true
  await sim.run(6_000)
  expect((await sim.finish(sim.receive())).map(bodyText)).toEqual(['fresh'])
  await facade.messaging.close()
})

/** Sends a message that lives for a minute. */
function sendFresh(facade: SimFacade): Promise<unknown> {
  const sends = codecOf<SendMessageRequest>('apache.rocketmq.v2.SendMessageRequest')
  const message = {
    topic: { name: 't' },
    userProperties: { MESSAGE_TTL_MS: '60000' },
    systemProperties: { messageId: 'fresh', messageType: 1 },
    body: Buffer.from('fresh'),
  }
  return facade.call(`${SERVICE}/SendMessage`, sends.encode({ messages: [message] }))
}
