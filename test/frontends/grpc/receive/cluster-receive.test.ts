/** The fan-in and the routing of a consumer's calls, over scripted broker groups and a manual clock. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../../src/base/errors.ts'
import { headOf } from '../../../../src/frontends/grpc/caller.ts'
import {
  heartbeatRequests,
  receiveRequests,
  syncLiteRequests,
} from '../../../../src/frontends/grpc/codecs.ts'
import { clusterReceive } from '../../../../src/frontends/grpc/receive/cluster-receive.ts'
import { routeConsumerCall } from '../../../../src/frontends/grpc/receive/consumer-routing.ts'
import { ClusterConsumers } from '../../../../src/messaging/groups/cluster-consumers.ts'
import { emptyItems } from '../../../../src/frontends/grpc/receive/receive-message.ts'
import { statusReply } from '../../../../src/frontends/grpc/status-reply.ts'
import { Admission } from '../../../../src/routing/admission.ts'
import type { LeaderMethod } from '../../../../src/frontends/grpc/legacy/call-head.ts'
import { Deadline } from '../../../../src/routing/deadline.ts'
import type { GroupRouters } from '../../../../src/messaging/groups/group-paths.ts'
import type { RoutedCall } from '../../../../src/routing/router.ts'
import { Code, LiteSubscriptionAction, Permission } from '../../../../src/rpc/generated/apache-enums.ts'
import { ManualClock, settle } from '../../../support/manual-clock.ts'

type Items = readonly Uint8Array[]

const IDLE = [Uint8Array.of(0)]
const READY = [Uint8Array.of(1)]
const MESSAGE = [Uint8Array.of(1), Uint8Array.of(2), Uint8Array.of(3)]
const CALLER = { clientId: 'client', language: '', clientVersion: '', userAgent: '' }
const RECEIVE = receiveRequests.encode({ group: { name: 'g' }, messageQueue: { topic: { name: 't' } } })

/** A member of group `a` in a cluster whose groups `a` and `b` hold every topic. */
class Scene {
  readonly clock = new ManualClock()
  readonly calls: string[] = []
  readonly lostAt: string[] = []
  readonly consumers: ClusterConsumers

  constructor(answer: (group: string, method: LeaderMethod, call: RoutedCall) => Items) {
    const shards = ['a', 'b'].map((group) => ({ group, permission: Permission.READ_WRITE }))
    const directory = { groups: new Map(shards.map((shard) => [shard.group, shard])) }
    const groups = {
      links: { ownGroup: 'a', directory, isAvailable: () => true },
      routes: { cached: () => ({ shards }), onChange: () => () => {} },
      has: () => true,
      routerOf: (group: string) => ({
        call: async (call: RoutedCall) => {
          const { head } = call
          this.calls.push(`${group} ${head.method}`)
          return answer(group, head.method, call)
        },
      }),
    } as unknown as GroupRouters
    this.consumers = new ClusterConsumers(groups, this.clock, undefined)
  }

  call(method: LeaderMethod, request: Uint8Array, timeMs: number): RoutedCall {
    const head = headOf(CALLER, method, new Uint8Array(16))
    const deadline = new Deadline(this.clock, this.clock.mono() + timeMs)
    const admission = new Admission(10, 10_000)
    return { head, request, deadline, admission, reserveMs: 0, repeatable: true, abortable: true }
  }

  async receive(pollMs: number): Promise<Items | undefined> {
    const onReplyLost = (_: unknown, group: string) => this.lostAt.push(group)
    const call = { ...this.call('receiveMessage', RECEIVE, pollMs + 350), onReplyLost }
    const items = clusterReceive(this.consumers, call, this.clock.mono() + pollMs, new Admission(10, 10_000))
    await settle()
    this.clock.advance(pollMs)
    return items
  }
}

test.each([0, 1])('a polling time of %i ms finds a message behind an empty first contact', async (pollMs) => {
  const scene = new Scene((group, method) => {
    if (method === 'awaitMessages') return READY
    return group === 'a' ? emptyItems(0) : MESSAGE
  })
  expect(await scene.receive(pollMs)).toEqual(MESSAGE)
})

test.each([
  { outcome: 'none', claims: 2 },
  { outcome: 'unknown', claims: 1 },
] as const)('after a claim fails with outcome $outcome, the group gets $claims in all', async (expected) => {
  let claims = 0
  const scene = new Scene((group, method) => {
    if (method === 'awaitMessages') return group === 'b' ? READY : IDLE
    if (++claims === 1) throw new BrokerError('NO_LEADER', 'election', { outcome: expected.outcome })
    return MESSAGE
  })
  await scene.receive(10_000)
  expect(claims).toBe(expected.claims)
})

test('a lost reply is reported with its group, so that the messages of another group stay claimed', async () => {
  const scene = new Scene((group, method, call) => {
    if (method === 'awaitMessages') return READY
    if (group === 'b') return MESSAGE
    call.onReplyLost(undefined)
    throw new BrokerError('TIMEOUT', 'no reply', { outcome: 'unknown' })
  })
  expect(await scene.receive(10_000)).toEqual(MESSAGE)
  expect(scene.lostAt).toEqual(['a'])
})

test('a heartbeat reaches every group that may renew claims, also on a member that the client is new to', async () => {
  const scene = new Scene(() => [new Uint8Array(0)])
  const heartbeat = heartbeatRequests.encode({ group: { name: 'g' } })
  await routeConsumerCall(scene.consumers, scene.call('heartbeat', heartbeat, 1_000))
  expect(scene.calls.splice(0).sort()).toEqual(['a heartbeat', 'b clientSeen'])
  scene.consumers.reads(CALLER.clientId, 't')
  await routeConsumerCall(scene.consumers, scene.call('heartbeat', heartbeat, 1_000))
  expect(scene.calls.sort()).toEqual(['a heartbeat', 'b heartbeat'])
})

test.each(['a', 'b'])('a lite subscription that only group %s refuses is refused', async (refusing) => {
  const accepted = [statusReply({ code: Code.OK, message: '' })]
  const refused = [statusReply({ code: Code.LITE_SUBSCRIPTION_QUOTA_EXCEEDED, message: 'over the quota' })]
  const scene = new Scene((group) => (group === refusing ? refused : accepted))
  const request = syncLiteRequests.encode({
    action: LiteSubscriptionAction.PARTIAL_ADD,
    topic: { name: 't' },
    group: { name: 'g' },
    liteTopicSet: ['one'],
  })
  expect(await routeConsumerCall(scene.consumers, scene.call('syncLite', request, 1_000))).toBe(refused)
})
