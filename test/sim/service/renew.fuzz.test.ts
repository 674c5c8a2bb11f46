/** A message that a client of a follower holds is renewed while that client lives, also through the death of the leader. */
import { expect, test } from 'vitest'
import { ALL_MESSAGES } from '../../../src/broker/filter/tag-filter.ts'
import { MESSAGE_TYPE_NORMAL } from '../../../src/broker/machine/catalog/topics.ts'
import type { Status } from '../../../src/rpc/generated/apache-definition.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { draftMessage, sendBytes, v2 } from '../../frontends/grpc/support/facade-world.ts'
import { readItems, receiveBytes } from '../../frontends/grpc/support/receive-world.ts'
import type { Cluster } from './member/cluster.ts'
import { callMessaging } from './clients/grpc-client.ts'
import type { Service } from './member/member.ts'
import { simulate } from './simulate.ts'

const topic = { name: 'long' }
const group = { name: 'workers' }
const NEVER = new AbortController().signal
/** A client counts as alive for 60 s after its last call, and a claim is renewed for 60 s. */
const SILENT_MS_MAX = 120_000
const SILENT_MS_MIN = 60_000

test('a client keeps its message while it sends heartbeats, though the leader dies meanwhile', () =>
  simulate(async (cluster) => {
    const { leader, receiptHandle, ask, redeliveries } = await holdMessage(cluster)
    // The handler outlasts what the grace period of the new leader would renew without any heartbeat.
    for (let seconds = 10; seconds <= 160; seconds += 10) {
      await cluster.sleep(10_000)
      expect(await ask('Heartbeat', { group, clientType: 3 })).toBe(Code.OK)
      if (seconds === 30) await cluster.during('a kill', async () => leader.stop(false))
      if (seconds === 40) leader.start()
    }
    expect(await ask('AckMessage', { group, topic, entries: [{ receiptHandle }] })).toBe(Code.OK)
    expect(redeliveries).toEqual([])
  }))

test('a silent client loses its message within 120 s of its last call', () =>
  simulate(async (cluster) => {
    const { redeliveries } = await holdMessage(cluster)
    await cluster.sleep(SILENT_MS_MIN)
    expect(redeliveries).toEqual([])
    await cluster.until('the message returns', SILENT_MS_MAX - SILENT_MS_MIN, () => redeliveries.length > 0)
    expect(redeliveries).toEqual([2])
  }))

/** Receives a message through a follower. `redeliveries` collects the attempts that another client gets from then on. */
async function holdMessage(cluster: Cluster) {
  const [leader] = cluster.leaders
  await leader.service.admin.createTopic(topic.name, MESSAGE_TYPE_NORMAL, 1)
  await leader.service.broker.operations.contact(group.name, [topic.name], 'client')
  cluster.network.hasStalls = true
  const follower = (): Service =>
    cluster.members.find((member) => member !== leader && !member.server.leading)?.service
  await callMessaging(follower(), 'SendMessage', sendBytes(draftMessage({ topic })))
  const receive = receiveBytes({ group, messageQueue: { topic }, autoRenew: true })
  const held = readItems(await callMessaging(follower(), 'ReceiveMessage', receive)).flatMap(
    ({ message }) => message ?? [],
  )
  expect(held).toHaveLength(1)
  const ask = async (name: string, request: object): Promise<number> => {
    const [reply] = await callMessaging(follower(), name, v2(`${name}Request`).encode(request))
    return v2<{ status: Status }>(`${name}Response`).decode(reply).status.code
  }
  const redeliveries: number[] = []
  cluster.spawn(watch(cluster, redeliveries))
  return { leader, receiptHandle: held[0].systemProperties.receiptHandle, ask, redeliveries }
}

async function watch(cluster: Cluster, attempts: number[]): Promise<void> {
  for (;;) {
    const messages = await cluster.retryOnLeader(({ broker, clock }) =>
      broker.operations.receive({
        requestKey: cluster.newRequestKey(),
        clientId: 'watcher',
        group: group.name,
        topic: topic.name,
        filter: ALL_MESSAGES,
        messagesMax: 1,
        invisibleMs: 600_000,
        autoRenew: false,
        pollUntilMono: clock.mono() + 5_000,
        signal: NEVER,
      }),
    )
    attempts.push(...messages.map(({ attempt }) => attempt))
  }
}
