/** A group with `transport: grpc-js`, used by the official Node client. */
import { expect, test } from 'vitest'
import { Group } from '../../../../harness/group.ts'
import type { Member } from '../../../../harness/member.ts'
import { WAIT } from '../../../../harness/wait.ts'
import { DrainingConsumer, startProducer, until } from '../../../../jepsen-like/workloads/official-client.ts'
import { grpcClient, unary } from '../../../rpc/support/rpc-world.ts'

test('the official client sends and consumes through a follower on grpc-js', async ({ onTestFinished }) => {
  const group = await Group.start({
    count: 2,
    config: { transport: 'grpc-js', topics: { autoCreate: true } },
  })
  onTestFinished(() => group.close())
  const { endpoint } = group.others(await group.healthy())[0] as Member

  // The wording of this status shows which server answers.
  const probe = grpcClient(Number(endpoint.split(':').at(-1)))
  await expect(unary(probe, '/no/Such', Buffer.alloc(0))).rejects.toThrow('does not implement the method')
  probe.close()

  const producer = await startProducer(endpoint, 'orders')
  onTestFinished(() => producer.shutdown())
  const bodies = ['one', 'two', 'x'.repeat(1_000_000)]
  for (const body of bodies) await producer.send({ topic: 'orders', body: Buffer.from(body) })
  const consumer = await DrainingConsumer.start(endpoint, 'orders', 'drain')
  onTestFinished(() => consumer.stop())
  await until('all messages arrived', WAIT.timeout, () => bodies.every((body) => consumer.bodies().has(body)))
})
