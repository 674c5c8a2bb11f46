/** The fan-in and the routing of a consumer's calls, over scripted broker groups and a manual clock. */
import { expect, test } from 'vitest'
import { BrokerError } from '../../../src/base/errors.ts'
import { MEMBER_CLIENT } from '../../../src/messaging/caller.ts'
import { HEARTBEAT, TERMINATE } from '../../../src/messaging/clients/client-life.ts'
import { clusterReceive } from '../../../src/messaging/consume/cluster-receive.ts'
import { RECEIVE } from '../../../src/messaging/consume/receive.ts'
import { SYNC_LITE } from '../../../src/messaging/consume/sync-lite.ts'
import { ClusterConsumers } from '../../../src/messaging/groups/cluster-consumers.ts'
import type { GroupPaths } from '../../../src/messaging/groups/group-paths.ts'
import type { Operation } from '../../../src/messaging/operation.ts'
import { type OperationCall, unchanged } from '../../../src/messaging/path/operation-call.ts'
import { Refusal } from '../../../src/messaging/refusal.ts'
import { QUERY_ASSIGNMENT } from '../../../src/messaging/topics/query-assignment.ts'
import { Admission } from '../../../src/routing/admission.ts'
import { Deadline } from '../../../src/routing/deadline.ts'
import { Code, Permission } from '../../../src/rpc/generated/apache-enums.ts'
import { FakeView, GROUP } from '../../frontends/grpc/support/facade-world.ts'
import { ManualClock, settle } from '../../support/simulated/manual-clock.ts'

const MESSAGE = 'a reply with messages'
const CALLER = { ...MEMBER_CLIENT, clientId: 'client' }
const NAMES = { topic: 't', group: 'g' }

type Call = OperationCall<unknown, unknown>

/** A member of group `a` in a cluster of the groups `a` and `b`. The `holders` hold every topic. */
class Scene {
  readonly clock = new ManualClock()
  readonly view = new FakeView()
  readonly calls: string[] = []
  readonly lostAt: string[] = []
  readonly consumers: ClusterConsumers

  constructor(answer: (group: string, method: string, call: Call) => unknown, holders = ['a', 'b']) {
    const shards = holders.map((group) => ({ group, queueCount: 4, permission: Permission.READ_WRITE }))
    const directory = { groups: new Map(['a', 'b'].map((group) => [group, { group }])) }
    const groups = {
      links: { ownGroup: 'a', directory, isAvailable: () => true },
      routes: { cached: () => ({ shards }), onChange: () => () => {} },
      has: () => true,
      pathTo: (group: string) => ({
        call: async (call: Call) => {
          this.calls.push(`${group} ${call.operation.name}`)
          return answer(group, call.operation.name, call)
        },
      }),
    } as unknown as GroupPaths
    this.consumers = new ClusterConsumers(groups, this.clock, undefined)
  }

  route(operation: Operation<object, unknown>, request: object): Promise<unknown> {
    const routes = {
      context: { view: this.view.asView() },
      cluster: this.consumers,
      own: this.consumers.groups.pathTo('a'),
    }
    return operation.route(routes, this.call(operation, request, 1_000))
  }

  call(operation: Call['operation'], request: object, timeMs: number): Call {
    const deadline = new Deadline(this.clock, this.clock.mono() + timeMs)
    const admission = new Admission(10, 10_000)
    return {
      operation,
      request,
      client: CALLER,
      encode: unchanged,
      deadline,
      admission,
      reserveMs: 0,
      count: 1,
      bytes: 0,
    }
  }

  async receive(pollMs: number): Promise<unknown> {
    const onLost = (_: unknown, group: string) => this.lostAt.push(group)
    const call = { ...this.call(RECEIVE, NAMES, pollMs + 350), onLost }
    const items = clusterReceive(this.consumers, call, this.clock.mono() + pollMs, new Admission(10, 10_000))
    await settle()
    this.clock.advance(pollMs)
    return items
  }
}

test.each([0, 1])('a polling time of %i ms finds a message behind an empty first contact', async (pollMs) => {
  const scene = new Scene((group, method) => {
    if (method === 'awaitMessages') return 'ready'
    return group === 'a' ? undefined : MESSAGE
  })
  expect(await scene.receive(pollMs)).toEqual(MESSAGE)
})

test.each([
  { outcome: 'none', claims: 2 },
  { outcome: 'unknown', claims: 1 },
] as const)('after a claim fails with outcome $outcome, the group gets $claims in all', async (expected) => {
  let claims = 0
  const scene = new Scene((group, method) => {
    if (method === 'awaitMessages') return group === 'b' ? 'ready' : 'idle'
    if (++claims === 1) throw new BrokerError('NO_LEADER', 'election', { outcome: expected.outcome })
    return MESSAGE
  })
  await scene.receive(10_000)
  expect(claims).toBe(expected.claims)
})

test('a lost reply is reported with its group, so that the messages of another group stay claimed', async () => {
  const scene = new Scene((group, method, call) => {
    if (method === 'awaitMessages') return 'ready'
    if (group === 'b') return MESSAGE
    call.onLost(undefined, group)
    throw new BrokerError('TIMEOUT', 'no reply', { outcome: 'unknown' })
  })
  expect(await scene.receive(10_000)).toEqual(MESSAGE)
  expect(scene.lostAt).toEqual(['a'])
})

test('a heartbeat reaches every group that may renew claims, also on a member that the client is new to', async () => {
  const scene = new Scene(() => undefined)

  await scene.route(HEARTBEAT, { group: 'g' })
  expect(scene.calls.splice(0).sort()).toEqual(['a heartbeat', 'b clientSeen'])
  scene.consumers.reads(CALLER.clientId, 't')
  await scene.route(HEARTBEAT, { group: 'g' })
  expect(scene.calls.sort()).toEqual(['a heartbeat', 'b heartbeat'])
})

test.each(['a', 'b'])('a lite subscription that only group %s refuses is refused', async (refusing) => {
  const refused = new Refusal(Code.LITE_SUBSCRIPTION_QUOTA_EXCEEDED, 'over the quota')
  const scene = new Scene((group) => (group === refusing ? Promise.reject(refused) : undefined))
  await expect(scene.route(SYNC_LITE, { ...NAMES, action: 'add', names: ['one'] })).rejects.toBe(refused)
})

test("a termination reaches the groups of the client's topics, or all groups if no topic is known", async () => {
  const scene = new Scene(() => undefined, ['b'])
  scene.consumers.reads(CALLER.clientId, 't')
  await scene.route(TERMINATE, { group: 'g' })
  expect(scene.calls.splice(0)).toEqual(['b notifyTermination'])
  await scene.route(TERMINATE, { group: 'g' })
  expect(scene.calls.sort()).toEqual(['a notifyTermination', 'b notifyTermination'])
})

test.each([
  ['fifo', 4],
  ['plain', undefined],
  ['absent', undefined],
])('only a FIFO group is assigned each queue of every broker group: %s', async (group, queueCount) => {
  const scene = new Scene(() => undefined)
  for (const fifo of [true, false])
    scene.view.groupsByName.set(fifo ? 'fifo' : 'plain', {
      ...GROUP,
      fifo,
      policy: { ...GROUP.policy, fifo },
    })
  expect(await scene.route(QUERY_ASSIGNMENT, { ...NAMES, group })).toMatchObject([
    { queueCount },
    { queueCount },
  ])
})
