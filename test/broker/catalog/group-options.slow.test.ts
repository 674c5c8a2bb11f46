import { expect, test } from 'vitest'
import { groupSettingsIn } from '../../../src/base/attributes/group.ts'
import type { PolicyUpdate } from '../../../src/broker/catalog/policy-update.ts'
import { RequestCode } from '../../../src/frontends/classic/codes.ts'
import { ConsumerHarness, FakeConnection } from '../../frontends/classic/consumer/harness.ts'
import { groupRequest, requestKey, type SimBroker } from '../../support/simulated/sim-broker.ts'

const PULL = {
  code: RequestCode.PULL_MESSAGE,
  fields: {
    consumerGroup: 'g',
    topic: 't',
    queueId: 0,
    queueOffset: 0,
    maxMsgNums: 32,
    sysFlag: 0,
    subVersion: 1,
  },
}

function update(sim: SimBroker, change: Partial<PolicyUpdate>): Promise<unknown> {
  return sim.finish(sim.admin.updateGroup({ name: 'g', ...groupSettingsIn(change) }))
}

test('a pause ends a waiting receive, outlasts an update that omits it, and loses nothing', async () => {
  const { sim } = await ConsumerHarness.start()
  const waiting = sim.receive({ topic: 't', pollUntilMono: sim.clock.mono() + 60_000 }).catch(String)
  let outcome: unknown = 'waiting'
  void waiting.then((result) => (outcome = result))
  await sim.run(500)
  expect(outcome).toBe('waiting')
  await update(sim, { paused: true })
  await sim.run(500)
  expect(outcome).toContain('consumer group g is paused')
  await sim.finish(sim.admin.updateGroup(groupRequest('g', '', 0, 5)))
  await sim.send('t', ['a'])
  await expect(sim.finish(sim.receive({ topic: 't' }))).rejects.toMatchObject({ code: 'FORBIDDEN' })
  await update(sim, { paused: false })
  expect(await sim.finish(sim.receive({ topic: 't' }))).toHaveLength(1)
})

test.each(['CLUSTERING', 'BROADCASTING'])(
  'a waiting %s pull gets nothing while its group is paused',
  async (messageModel) => {
    const harness = await ConsumerHarness.start()
    const { sim } = harness
    await harness.heartbeat(new FakeConnection(), 'a', { messageModel })
    const fields = { ...PULL.fields, sysFlag: 2, suspendTimeoutMillis: 15_000 }
    const waiting = harness.begin({ ...PULL, fields }).catch(String)
    await sim.run(500)
    await update(sim, { paused: true })
    await sim.send('t', ['a'])
    expect(await sim.finish(waiting)).toContain('is paused')
    await update(sim, { paused: false })
    expect((await harness.ask(PULL)).remark).toBe('FOUND')
  },
)

test('a group can refuse broadcasting consumers and still serve the others', async () => {
  const harness = await ConsumerHarness.start()
  const { sim } = harness
  await sim.send('t', ['a'])
  const connection = new FakeConnection()
  await harness.heartbeat(connection, 'a', { messageModel: 'BROADCASTING' })
  await update(sim, { denyBroadcast: true })
  await expect(harness.ask(PULL)).rejects.toThrow('refuses broadcasting consumers')
  await harness.heartbeat(connection, 'a')
  expect((await harness.ask(PULL)).remark).toBe('FOUND')
})

test('retries are spread over the retry queues, and fewer of them hide no retry', async () => {
  const harness = await ConsumerHarness.start()
  const { sim } = harness
  await sim.send('t', ['a'])
  await harness.heartbeat(new FakeConnection(), 'a')
  const token = (await harness.ask(PULL)).body.readBigInt64BE(28)
  const retry = async (retryQueueCount: number): Promise<number[]> => {
    await update(sim, { retryQueueCount })
    for (let i = 0; i < retryQueueCount; i++) {
      const request = { group: 'g', token, delayLevel: 1, delayLevelsMs: [0], maxReconsumeTimes: 16 }
      await sim.finish(sim.broker.classic.sendBack({ ...request, requestKey: requestKey() }))
    }
    return sim.admin.describeTopic('%RETRY%g').queues.map(({ nextOffset }) => nextOffset)
  }
  expect([await retry(2), await retry(3), await retry(1)]).toEqual([
    [1, 1],
    [2, 2, 1],
    [3, 2, 1],
  ])
  expect(sim.admin.describeTopic('%RETRY%g').summary.readQueueCount).toBe(0)
  expect(sim.admin.describeGroup('g').summary.lag).toBe(7)
})
