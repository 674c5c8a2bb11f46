import { describe, expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { TOPIC_TYPE_MIXED } from '../../../src/broker/machine/index.ts'
import { routeCodec } from '../../../src/frontends/grpc/calls/route-calls.ts'
import type { Draft } from '../../../src/rpc/draft.ts'
import { Code, Permission } from '../../../src/rpc/generated/apache-enums.ts'
import type { QueryRouteRequest, QueryRouteResponse } from '../../../src/rpc/generated/apache-service.ts'
import { ADVERTISED } from '../../support/simulated/grpc-member.ts'
import { TOPIC, v2, world, type World } from '../../frontends/grpc/support/facade-world.ts'
import { runOperation, answerOfFollower } from '../../frontends/grpc/support/leader-call.ts'

const requests = v2<QueryRouteRequest>('QueryRouteRequest')
const responses = v2<QueryRouteResponse>('QueryRouteResponse')

const CODEC = routeCodec(() => ADVERTISED)
const ENDPOINTS = {
  scheme: 1,
  addresses: [
    { host: '10.0.0.2', port: 9000 },
    { host: '10.0.0.1', port: 8081 },
  ],
}

function routeBytes(changes: Draft<QueryRouteRequest> = {}): Buffer {
  const topic = { resourceNamespace: 'shop', name: 'orders' }
  return requests.encode({ topic, endpoints: ENDPOINTS, ...changes })
}

async function atLeader({ context }: World, request: Uint8Array): Promise<QueryRouteResponse> {
  const reply = await runOperation(context, CODEC, request)
  return responses.decode(reply)
}

describe('a route', () => {
  test("names all queues at the client's own address", async () => {
    const reply = await answerOfFollower(world().context, 'QueryRoute', routeBytes())
    const topic = { resourceNamespace: 'shop', name: 'orders' }
    const broker = { name: 'broker-0', id: 0, endpoints: ENDPOINTS }
    expect(responses.decode(reply)).toEqual({
      status: { code: Code.OK, message: 'OK' },
      messageQueues: [0, 1, 2].map((id) => ({ topic, id, permission: 4, broker, acceptMessageTypes: [1] })),
    })
  })

  test('says who may use the topic, and which messages it takes', async () => {
    const at = world()
    at.view.topicsByName.set('orders', {
      ...TOPIC,
      permission: Permission.READ,
      messageType: TOPIC_TYPE_MIXED,
    })
    const { messageQueues } = responses.decode(await answerOfFollower(at.context, 'QueryRoute', routeBytes()))
    expect(messageQueues).toHaveLength(3)
    for (const queue of messageQueues) {
      expect(queue).toMatchObject({ permission: Permission.READ, acceptMessageTypes: [1, 2, 3, 4] })
    }
  })

  test('is the same bytes each time, here and at the leader', async () => {
    const at = world()
    const reply = await runOperation(at.context, CODEC, routeBytes())
    expect(await answerOfFollower(world().context, 'QueryRoute', routeBytes())).toEqual(reply)
  })

  test.each([null, { scheme: 1, addresses: [] }])(
    'for a client that names no address has the advertised one',
    async (endpoints) => {
      const reply = await answerOfFollower(world().context, 'QueryRoute', routeBytes({ endpoints }))
      expect(responses.decode(reply).messageQueues[0]?.broker?.endpoints).toEqual({
        scheme: 3,
        addresses: [{ host: 'mq.example', port: 8081 }],
      })
    },
  )

  test('to an illegal topic is refused', async () => {
    const asked = routeBytes({ topic: { name: 'TBW102' } })
    expect(responses.decode(await answerOfFollower(world().context, 'QueryRoute', asked)).status?.code).toBe(
      Code.ILLEGAL_TOPIC,
    )
  })

  test('to a topic that this node does not know is left to the leader', async () => {
    expect(
      await answerOfFollower(world().context, 'QueryRoute', routeBytes({ topic: { name: 'other' } })),
    ).toBeUndefined()
  })
})

describe('the leader', () => {
  const other = routeBytes({ topic: { name: 'other' } })

  test('denies a topic only after a round through the log, and names the remedy', async () => {
    const at = world()
    await expect(atLeader(at, other)).rejects.toMatchObject({
      code: 'TOPIC_NOT_FOUND',
      message: expect.stringContaining('dledger-cli topic create other'),
    })
    expect(at.operations.barriers).toBe(1)
    at.operations.onBarrier = () => Promise.reject(new BrokerError('NOT_LEADER', 'deposed'))
    await expect(atLeader(at, other)).rejects.toMatchObject({ code: 'NOT_LEADER' })
  })

  test('finds a topic that the round through the log brought', async () => {
    const at = world()
    at.operations.onBarrier = () => {
      at.view.topicsByName.set('other', { ...TOPIC, name: 'other' })
      return Promise.resolve()
    }
    expect((await atLeader(at, other)).messageQueues.length).toBe(3)
  })

  test('makes a missing topic only if it is configured', async () => {
    const made: string[] = []
    const at: World = world({
      createTopic: (name) => {
        made.push(name)
        at.view.topicsByName.set(name, { ...TOPIC, name })
        return Promise.resolve()
      },
    })
    expect((await atLeader(at, other)).messageQueues.length).toBe(3)
    expect(made).toEqual(['other'])
  })

  test('creates a dead-letter topic, so that its consumer can start before the first dead letter', async () => {
    const at: World = world({
      createTopic: (name) => Promise.resolve(at.view.topicsByName.set(name, { ...TOPIC, name })),
    })
    expect((await atLeader(at, routeBytes({ topic: { name: '%DLQ%g' } }))).messageQueues.length).toBe(3)
    await expect(atLeader(at, routeBytes({ topic: { name: '%RETRY%g' } }))).rejects.toMatchObject({
      code: 'TOPIC_NOT_FOUND',
    })
  })

  test('does not mind that another call has just made the topic', async () => {
    const at: World = world({
      createTopic: (name) => {
        at.view.topicsByName.set(name, { ...TOPIC, name })
        return Promise.reject(new BrokerError('TOPIC_EXISTS', 'it is there'))
      },
    })
    expect((await atLeader(at, other)).messageQueues.length).toBe(3)
  })
})
