import { describe, expect, test } from 'vitest'
import { assignmentCodec } from '../../../src/frontends/grpc/calls/route-calls.ts'
import type { Draft } from '../../../src/rpc/draft.ts'
import { Code, Permission } from '../../../src/rpc/generated/apache-enums.ts'
import type {
  QueryAssignmentRequest,
  QueryAssignmentResponse,
} from '../../../src/rpc/generated/apache-service.ts'
import { ADVERTISED } from '../../support/simulated/grpc-member.ts'
import { GROUP, TOPIC, v2, world } from '../../frontends/grpc/support/facade-world.ts'
import { runOperation, answerOfFollower } from '../../frontends/grpc/support/leader-call.ts'

const requests = v2<QueryAssignmentRequest>('QueryAssignmentRequest')
const responses = v2<QueryAssignmentResponse>('QueryAssignmentResponse')

const CODEC = assignmentCodec(() => ADVERTISED)
const ENDPOINTS = { scheme: 3, addresses: [{ host: 'lb.example', port: 9000 }] }

function assignmentBytes(changes: Draft<QueryAssignmentRequest> = {}): Buffer {
  return requests.encode({
    topic: { resourceNamespace: '', name: 'orders' },
    group: { resourceNamespace: '', name: 'never-seen-before' },
    endpoints: ENDPOINTS,
    ...changes,
  })
}

describe('an assignment', () => {
  test('is one for all queues, readable, at the address of the client', async () => {
    const reply = await answerOfFollower(world().context, 'QueryAssignment', assignmentBytes())
    expect(responses.decode(reply)).toEqual({
      status: { code: Code.OK, message: 'OK' },
      assignments: [
        {
          messageQueue: {
            topic: { resourceNamespace: '', name: 'orders' },
            id: -1,
            permission: 2,
            broker: { name: 'broker-0', id: 0, endpoints: ENDPOINTS },
            acceptMessageTypes: [1],
          },
        },
      ],
    })
  })

  test('of a fifo group is one for each queue', async () => {
    const at = world()
    at.view.groupsByName.set('in-order', { ...GROUP, name: 'in-order', fifo: true })
    const request = assignmentBytes({ group: { resourceNamespace: '', name: 'in-order' } })
    const { assignments } = responses.decode(await answerOfFollower(at.context, 'QueryAssignment', request))
    expect(assignments.map(({ messageQueue }) => messageQueue?.id)).toEqual([0, 1, 2])
  })

  test('of a topic that is closed for receiving is refused as FORBIDDEN', async () => {
    const at = world()
    for (const permission of [Permission.NONE, Permission.WRITE]) {
      at.view.topicsByName.set('orders', { ...TOPIC, permission })
      expect(
        responses.decode(await answerOfFollower(at.context, 'QueryAssignment', assignmentBytes())).status
          ?.code,
      ).toBe(Code.FORBIDDEN)
    }
    at.view.topicsByName.set('orders', { ...TOPIC, permission: Permission.READ })
    expect(await answerOfFollower(at.context, 'QueryAssignment', assignmentBytes())).toBeDefined()
  })

  test('is the same at the leader', async () => {
    const { context } = world()
    const reply = await runOperation(context, CODEC, assignmentBytes())
    expect(await answerOfFollower(context, 'QueryAssignment', assignmentBytes())).toEqual(reply)
  })

  test.each<readonly [what: string, code: number, changes: Draft<QueryAssignmentRequest>]>([
    ['an illegal topic', Code.ILLEGAL_TOPIC, { topic: null }],
    ['an illegal group', Code.ILLEGAL_CONSUMER_GROUP, { group: null }],
  ])('with %s is refused', async (_, code, changes) => {
    expect(
      responses.decode(await answerOfFollower(world().context, 'QueryAssignment', assignmentBytes(changes)))
        .status?.code,
    ).toBe(code)
  })

  test('of a topic that this node does not know is left to the leader, which makes sure', async () => {
    const at = world()
    const request = assignmentBytes({ topic: { name: 'other' } })
    expect(await answerOfFollower(at.context, 'QueryAssignment', request)).toBeUndefined()
    const asked = runOperation(at.context, CODEC, request)
    await expect(asked).rejects.toMatchObject({ code: 'TOPIC_NOT_FOUND' })
    expect(at.operations.barriers).toBe(1)
  })
})
