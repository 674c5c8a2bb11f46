/** The faults of `dledger/testing`, and listings that are too large for CI. */
import { expect, test } from 'vitest'
import { connect } from '../../../src/client/index.ts'
import { startBroker } from '../../../src/testing/index.ts'

test('every acknowledged send is listed during each fault of the leader', async () => {
  const credentials = { accessKey: 'tester', secretKey: 'a-secret-for-this-test' }
  await using broker = await startBroker({ nodes: 3, topics: ['orders'], credentials })
  await using client = await connect({ endpoints: broker.endpoints, credentials, timeoutMs: 120_000 })
  const sent: string[] = []
  const listed = async () => (await broker.messages('orders')).map((message) => message.text())
  for (const fault of ['isolate', 'pause', 'kill'] as const) {
    const former = await broker[fault]('leader')
    expect(await listed()).toEqual(sent)
    expect(await broker.leader()).not.toBe(former)
    await client.send('orders', { body: fault })
    sent.push(fault)
    expect(await listed()).toEqual(sent)
    if (fault !== 'kill') await broker.heal()
  }
  await broker.kill('leader')
  await expect(broker.caughtUp('billing', { timeoutMs: 0 })).rejects.toThrow(/is down.*is down/)
  await broker.restart()
  expect(await listed()).toEqual(sent)

  const next = client
    .consumer({ topic: 'orders', group: 'steady', filter: { tags: ['new'] } })
    .messages()
    .next()
  await broker.caughtUp('steady')
  await broker.kill(1)
  await broker.pause(2)
  await broker.isolate(3)
  await broker.reset()
  await client.send('orders', { body: 'after', tag: 'new' })
  expect((await next).value.text()).toBe('after')
  expect(await listed()).toEqual(['after'])
})

test('a single member lists large bodies whole after a restart', async () => {
  await using broker = await startBroker({ topics: ['now', 'later:DELAY'] })
  await using client = await connect({ endpoints: broker.endpoints })
  const sizes = [3_000_000, 3_000_001, 1]
  for (const size of sizes) {
    await client.send('now', { body: Buffer.alloc(size) })
    await client.send('later', { body: Buffer.alloc(size), delayMs: 3_600_000 })
  }
  await broker.kill('leader')
  await broker.restart()
  for (const topic of ['now', 'later']) {
    expect((await broker.messages(topic)).map(({ body }) => body.length)).toEqual(sizes)
  }
})
