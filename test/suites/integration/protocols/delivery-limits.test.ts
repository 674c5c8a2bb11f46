/** Limited groups with stock clients and a failover. A busy machine only delivers less, so no check has a lower bound on speed. */
import { expect, onTestFinished, test } from 'vitest'
import { runCli } from '../../../../harness/clients/cli.ts'
import { Group } from '../../../../harness/group.ts'
import { eventually, sleep, WAIT } from '../../../../harness/wait.ts'
import { DrainingConsumer, startProducer } from '../../../../jepsen-like/workloads/official-client.ts'
import { connectApplication, openConsumer, sendTexts } from '../../../support/clients/amqp-application.ts'

const RATE = 5
const COUNT = 60
const IN_FLIGHT = 3

test('no client exceeds its limit or fails, and delivery continues after a failover', async () => {
  const group = await Group.start({ amqp: true, config: { amqp: { autoCreateTopics: true } } })
  onTestFinished(() => group.close())
  const leader = await group.healthy()
  const [survivor = leader] = group.others(leader)
  const cli = (...args: string[]): Promise<string> => runCli([...args, '-e', survivor.endpoint])
  const bodies = Array.from({ length: COUNT }, (_, at) => `m${at}`)

  await group.createTopic('orders')
  await cli('group', 'create', 'billing', '--from', 'earliest')
  // A new group takes a moment to reach the format level of the limits.
  await eventually(() => cli('group', 'update', 'billing', '--rate', String(RATE)))
  expect(await cli('group', 'describe', 'billing')).toContain(`at most ${RATE} messages per second`)
  const producer = await startProducer(survivor.endpoint, 'orders')
  await Promise.all(bodies.map((body) => producer.send({ topic: 'orders', body: Buffer.from(body) })))
  await producer.shutdown()
  const application = await connectApplication(survivor, 'shop')
  await sendTexts(application, 'jobs', ...bodies)
  await cli('group', 'update', 'JMS_QUEUE_jobs', '--rate', String(RATE), '--in-flight', String(IN_FLIGHT))

  const startMs = Date.now()
  const allowed = (): number => 1 + RATE * (1 + (Date.now() - startMs) / 1_000)
  const grpc = await DrainingConsumer.start(survivor.endpoint, 'orders', 'billing')
  onTestFinished(() => grpc.stop())
  const jms = await openConsumer(application, 'work', { address: 'jobs' }, 0)
  const [received, held] = [new Set<unknown>(), [] as { accept(): void }[]]
  let isHolding = true
  jms.on('message', ({ message, delivery }) => {
    received.add(message.body)
    if (isHolding) held.push(delivery)
    else delivery.accept()
  })
  jms.add_credit(10 * COUNT)
  await expect.poll(() => held.length, WAIT).toBeGreaterThanOrEqual(IN_FLIGHT)
  await sleep(1_000)
  expect(grpc.delivered.length).toBeLessThanOrEqual(allowed())

  await leader.signal('SIGKILL')
  await group.leader()
  expect(await eventually(() => cli('group', 'why', 'jobs'))).toContain(
    `limit of ${IN_FLIGHT} messages in flight`,
  )
  expect(held).toHaveLength(IN_FLIGHT)
  isHolding = false
  for (const delivery of held) delivery.accept()
  await eventually(async () => {
    // A failed upper bound is recorded at once, and does not pass by waiting.
    expect.soft(Math.max(grpc.delivered.length, received.size)).toBeLessThanOrEqual(allowed())
    expect([grpc.bodies().size, received.size]).toEqual([COUNT, COUNT])
  }, 90_000)
  expect(jms.is_open()).toBe(true)
}, 180_000)
