/** What a gRPC or HTTP retry may change, and what makes it another message. */
import { expect, test } from 'vitest'
import { KEYED_CLIENT_ID } from '../../../src/base/access/client-id.ts'
import { TOPIC_TYPE_MIXED } from '../../../src/broker/machine/index.ts'
import { cutSendRequest } from '../../../src/messaging/send/cut-message.ts'
import type { Draft } from '../../../src/rpc/draft.ts'
import type { SystemProperties } from '../../../src/rpc/generated/apache-definition.ts'
import type { SendMessageRequest } from '../../../src/rpc/generated/apache-service.ts'
import { codecOf } from '../../../src/rpc/protos.ts'
import { SimBroker } from '../../support/simulated/sim-broker.ts'

const requests = codecOf<SendMessageRequest>('apache.rocketmq.v2.SendMessageRequest')

async function isDropped(
  sim: SimBroker,
  system: Draft<SystemProperties> = {},
  userProperties: Record<string, string> = { a: '1', b: '2' },
  clientId = 'client',
): Promise<boolean | undefined> {
  const { broker } = sim
  const systemProperties = { messageId: '01', ...system }
  const request = requests.encode({
    messages: [{ topic: { name: 't' }, userProperties, systemProperties, body: Buffer.from('x') }],
  })
  const cut = cutSendRequest(request, clientId, broker.now(), undefined, 0, clientId === KEYED_CLIENT_ID)
  return (await sim.finish(broker.operations.send(cut)))[0]?.repeated
}

test('a send with a known id and body is dropped only if its attributes are equal too', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', TOPIC_TYPE_MIXED, 1))
  const time = { seconds: 5, nanos: 0 }
  for (const system of [
    {},
    { tag: 'x' },
    { keys: ['x'] },
    { messageGroup: 'x' },
    { deliveryTimestamp: time },
  ])
    expect(await isDropped(sim, system)).toBe(false)
  expect(await isDropped(sim, {}, { a: '2', b: '1' })).toBe(false)
  expect(
    await isDropped(sim, { bornTimestamp: time, queueId: 3, traceContext: 'x' }, { b: '2', a: '1' }),
  ).toBe(true)
  expect(sim.broker.repeats.counts).toEqual({ grpc: 1, remoting: 0, mqtt: 0, amqp: 0, ledger: 0 })
})

test('an idempotency key drops only equal content, whatever the trace, the host and the delivery time', async () => {
  const sim = await SimBroker.start()
  await sim.finish(sim.admin.createTopic('t', TOPIC_TYPE_MIXED, 1))
  const keyed = (system = {}, properties = {}) => isDropped(sim, system, properties, KEYED_CLIENT_ID)
  for (const system of [{}, { tag: 'x' }, { keys: ['x'] }, { messageGroup: 'x' }])
    expect([await keyed(system), await keyed(system)]).toEqual([false, true])
  expect(await keyed({ deliveryTimestamp: { seconds: 5 } }, { a: '1', b: '2', traceparent: 'p' })).toBe(false)
  expect(
    await keyed({ deliveryTimestamp: { seconds: 6 }, bornHost: 'h' }, { b: '2', a: '1', tracestate: 's' }),
  ).toBe(true)
})
