/** Late acknowledgements and changes through the gRPC front end of a follower, with and without the header of our clients. */
import { expect, test } from 'vitest'
import { LAST_ATTEMPT_GRACE_MS } from '../../../src/base/limits.ts'
import { plainPolicy } from '../../../src/broker/machine/catalog/group-policy.ts'
import {
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_PRIORITY,
} from '../../../src/broker/machine/catalog/topics.ts'
import { encodeCommand } from '../../../src/broker/machine/index.ts'
import type { Status } from '../../../src/rpc/generated/apache-definition.ts'
import { Code } from '../../../src/rpc/generated/apache-enums.ts'
import { OWN_CLIENT_HEADER } from '../../../src/rpc/own-client-headers.ts'
import { draftMessage, sendBytes, systemOf, v2 } from '../../frontends/grpc/support/facade-world.ts'
import { readItems, receiveBytes } from '../../frontends/grpc/support/receive-world.ts'
import type { Cluster } from './member/cluster.ts'
import { callMessaging } from './clients/grpc-client.ts'
import { simulate } from './simulate.ts'

const OWN = { [OWN_CLIENT_HEADER]: '1' }
const STOCK = {}
const EXPIRED_MS = 13_000
const KINDS = {
  normal: { messageType: MESSAGE_TYPE_NORMAL },
  fifo: { messageType: MESSAGE_TYPE_FIFO, messageGroup: 'a' },
  priority: { messageType: MESSAGE_TYPE_PRIORITY, priority: 0 },
}

test.each(Object.keys(KINDS))('a %s last attempt is acknowledged late through a change of leader', (kind) =>
  simulate(async (cluster) => {
    const world = await prepare(cluster, kind, 1)
    const handle = await world.receive(OWN)
    await cluster.sleep(EXPIRED_MS)
    const [leader] = cluster.leaders
    await cluster.during('a kill', async () => leader.stop(false))
    await cluster.until('another member leads', 20_000, () => cluster.leaders.length > 0)
    await cluster.sleep(2_000)
    expect(await world.ack(handle, STOCK)).toBe(Code.INVALID_RECEIPT_HANDLE)
    expect([await world.ack(handle, OWN), await world.ack(handle, OWN)]).toEqual([Code.OK, Code.OK])
    leader.start()
    await cluster.sleep(LAST_ATTEMPT_GRACE_MS)
    expect(world.ended()).toMatchObject({ acknowledged: 1, deadLettered: 0 })
  }),
)

test('only our client takes a message back with a late change', () =>
  simulate(async (cluster) => {
    const world = await prepare(cluster, 'normal', 3)
    const handle = await world.receive(OWN)
    await cluster.sleep(EXPIRED_MS)
    expect(await world.change(handle, 20, STOCK)).toBe(Code.INVALID_RECEIPT_HANDLE)
    expect(await world.change(handle, 20, OWN)).toBe(Code.OK)
    expect(await world.receive(STOCK)).toBeUndefined()
    await cluster.sleep(25_000)
    expect(await world.receive(STOCK)).toBeDefined()
    expect(await world.ack(handle, OWN)).toBe(Code.INVALID_RECEIPT_HANDLE)
  }))

test("a stock client's last attempt becomes a dead letter when it expires", () =>
  simulate(async (cluster) => {
    const world = await prepare(cluster, 'normal', 1)
    await world.receive(STOCK)
    await cluster.sleep(EXPIRED_MS)
    expect(world.ended()).toMatchObject({ deadLettered: 1 })
  }))

test('the grace ends, and the dead letter and its redrive can each be acknowledged late', () =>
  simulate(async (cluster) => {
    const world = await prepare(cluster, 'normal', 1)
    const handle = await world.receive(OWN)
    await cluster.sleep(LAST_ATTEMPT_GRACE_MS)
    expect(world.ended()).toMatchObject({ deadLettered: 0 })
    await cluster.sleep(EXPIRED_MS)
    expect(world.ended()).toMatchObject({ deadLettered: 1 })
    expect(await world.ack(handle, OWN)).toBe(Code.INVALID_RECEIPT_HANDLE)

    const reader = { topic: { name: '%DLQ%workers' }, group: { name: 'readers' } }
    const dead = await world.receive(OWN, reader)
    await cluster.sleep(EXPIRED_MS)
    expect(await world.ack(dead, OWN, reader)).toBe(Code.OK)

    const { deadLetters } = cluster.leaders[0].service.broker
    await deadLetters.redrive({
      group: 'workers',
      to: '',
      until: await deadLetters.planRedrive('workers', 1),
    })
    const redriven = await world.receive(OWN)
    await cluster.sleep(EXPIRED_MS)
    expect(await world.ack(redriven, OWN)).toBe(Code.OK)
  }))

/** Stores one message. Every call then goes to a follower. */
async function prepare(cluster: Cluster, kind: string, attemptsMax: number) {
  const usual = { topic: { name: 'jobs' }, group: { name: 'workers' } }
  const [{ service, server }] = cluster.leaders
  await service.admin.createTopic('jobs', KINDS[kind].messageType, 1)
  for (const name of ['workers', 'readers']) {
    const group = { name, start: { from: 'earliest' }, ...plainPolicy(attemptsMax), fifo: kind === 'fifo' }
    await server.propose(encodeCommand({ type: 'createGroup', ...group }))
  }
  cluster.network.hasStalls = true
  const call = (
    name: string,
    request: Buffer,
    headers: Record<string, string>,
  ): Promise<readonly Uint8Array[]> => {
    const follower = cluster.members.find((member) => member.service !== null && !member.server.leading)
    return callMessaging(follower?.service, name, request, { headers })
  }
  const ask = async (name: string, request: object, headers: Record<string, string>): Promise<number> => {
    const [reply] = await call(name, v2(`${name}Request`).encode(request), headers)
    return v2<{ status: Status }>(`${name}Response`).decode(reply).status.code
  }
  await call(
    'SendMessage',
    sendBytes(draftMessage({ topic: usual.topic, systemProperties: systemOf(KINDS[kind]) })),
    STOCK,
  )
  return {
    async receive(headers: Record<string, string>, { topic, group } = usual): Promise<string | undefined> {
      const times = { invisibleDuration: { seconds: 10 }, longPollingTimeout: { seconds: 1 } }
      const items = await call(
        'ReceiveMessage',
        receiveBytes({ group, messageQueue: { topic }, ...times }),
        headers,
      )
      return readItems(items).find(({ message }) => message)?.message.systemProperties.receiptHandle
    },
    ack: (receiptHandle: string, headers: Record<string, string>, names = usual) =>
      ask('AckMessage', { ...names, entries: [{ receiptHandle }] }, headers),
    change: (receiptHandle: string, seconds: number, headers: Record<string, string>) =>
      ask('ChangeInvisibleDuration', { ...usual, receiptHandle, invisibleDuration: { seconds } }, headers),
    ended: () => cluster.leaders[0].service.broker.machine.group('workers').ended.counts,
  }
}
