/** Who receives what the server pushes to classic clients, on two members that enforce access control. */
import { expect, test } from 'vitest'
import { authenticateCall } from '../../../../src/auth/grpc-caller.ts'
import { onTopic } from '../../../../src/auth/permission.ts'
import { Principal } from '../../../../src/auth/principal.ts'
import { type NodeId, nodeId } from '../../../../src/base/brand.ts'
import type { Members, Reply, Request } from '../../../../src/frontends/classic/api.ts'
import { commandOf } from '../../../../src/frontends/classic/codec/command.ts'
import { encodeFastjson } from '../../../../src/frontends/classic/codec/fastjson.ts'
import { heartbeatOf } from '../../../../src/frontends/classic/session/bodies.ts'
import { ClassicClients } from '../../../../src/frontends/classic/session/classic-clients.ts'
import {
  GROUPS_PER_CONNECTION_MAX,
  REGISTRATION_EXPIRY_MS,
} from '../../../../src/frontends/classic/session/limits.ts'
import { World } from '../../../auth/support/world.ts'
import { FakeConnection } from '../consumer/harness.ts'

const PUSH = { code: 326 }
const PRODUCER = { producerDataSet: [{ groupName: 'p' }] }
const CONSUMER = {
  consumerDataSet: [{ groupName: 'g', consumeType: 'CONSUME_PASSIVELY', messageModel: 'CLUSTERING' }],
}
const PUBLISHERS = { producerGroup: 'p', permission: onTopic('t', 'Pub') }

class Client extends FakeConnection {
  readonly principal: Principal

  constructor(member: number, principal: Principal) {
    super(member)
    this.principal = principal
  }

  override async request(request: Request) {
    this.received.push(request)
    return commandOf({ code: 0 })
  }
}

/** Only the members in `enforcing` report the users of their clients. */
function group(enforcing = [1, 2]) {
  const world = new World()
  for (const name of ['ann', 'eve']) world.put(name, ['Pub Topic:t', 'Sub Group:g'])
  const toMember = async (id: NodeId, request: Request): Promise<Reply> => {
    const handler = on(id)
      .handlers()
      .find(({ code }) => code === request.code)
    if (handler?.at !== 'member') return expect.fail('no member handler')
    return handler.handle({ from: id, signal: new AbortController().signal }, commandOf(request))
  }
  const ids = [nodeId(1), nodeId(2)]
  const all = ids.map((ownId) => {
    const members: Members = {
      ownId,
      toMember,
      toMembers: async (request) =>
        new Map(await Promise.all(ids.map(async (id) => [id, await toMember(id, request)] as const))),
      toLeader: () => expect.fail('not expected'),
    }
    const access = enforcing.includes(ownId) ? world.control : undefined
    return new ClassicClients({ members, access, clock: world.clock })
  })
  const on = (member: number): ClassicClients => all[member - 1] ?? expect.fail('no such member')
  const beat = (client: Client, roles: object, clientID = 'host@1'): Client => {
    const command = commandOf({ code: 34, body: encodeFastjson({ clientID, ...roles }) })
    on(client.member).local.heartbeat(
      { connection: client, principal: client.principal },
      command,
      heartbeatOf(command),
    )
    return client
  }
  const connect = (member: number, user: string, roles: object = PRODUCER, clientId = 'host@1'): Client => {
    const principal = authenticateCall(world.control, world.call(user))
    world.clock.advance(10)
    return beat(
      new Client(member, principal instanceof Principal ? principal : expect.fail(principal.message)),
      roles,
      clientId,
    )
  }
  return { world, on, connect, beat }
}

const PLACES = [
  [1, 1],
  [1, 2],
  [2, 1],
  [2, 2],
] as const

test.each(PLACES)(
  'a request for the client of one user (on member %i) never reaches that of another (on %i)',
  async (own, other) => {
    const { on, connect } = group()
    const [ann, eve] = [connect(own, 'ann'), connect(other, 'eve')]
    await on(1).request({ clientId: 'host@1', user: 'ann' }, PUSH, 100)
    await expect(on(1).request({ clientId: 'host@1' }, PUSH, 100)).rejects.toMatchObject({
      code: 'FORBIDDEN',
    })
    ann.close()
    await expect(on(1).request({ clientId: 'host@1', user: 'ann' }, PUSH, 100)).rejects.toMatchObject({
      code: 'CLIENT_NOT_FOUND',
    })
    expect([ann.received.length, eve.received.length]).toEqual([1, 0])
  },
)

test.each([1, 2])(
  'a request without a user reaches the latest connection of the only one (on member %i)',
  async (member) => {
    const { on, connect } = group()
    const clients = [
      connect(member, 'ann'),
      connect(member, 'ann'),
      connect(member, 'eve', PRODUCER, 'host@2'),
    ]
    await on(1).request({ clientId: 'host@1' }, PUSH, 100)
    expect(clients.map(({ received }) => received.length)).toEqual([0, 1, 0])
  },
)

const REVOCATIONS: Record<string, (world: World) => void> = {
  'loses the permission': (world) => world.put('ann', []),
  'is deleted': (world) => world.delete('ann'),
  'gets another secret': (world) => world.put('ann', ['Pub Topic:t', 'Sub Group:g'], { secret: 'new' }),
  'may have been revoked unnoticed': (world) => {
    world.isCurrent = false
  },
}

test.each(Object.entries(REVOCATIONS))(
  'nothing is pushed from the moment that a user %s',
  async (_, revoke) => {
    const { world, on, connect } = group()
    connect(2, 'ann', { ...PRODUCER, ...CONSUMER })
    const reach = async () => [
      await on(1).send(PUBLISHERS, PUSH),
      await on(2).send(PUBLISHERS, PUSH),
      on(2).local.connections({ consumerGroup: 'g' }).length > 0,
    ]
    expect(await reach()).toEqual([true, true, true])
    revoke(world)
    expect(await reach()).toEqual([false, false, false])
  },
)

test('a check-back goes only to its producer group', async () => {
  const { on, connect } = group()
  connect(1, 'ann', { producerDataSet: [{ groupName: 'other' }] })
  expect(await on(1).send(PUBLISHERS, PUSH)).toBe(false)
})

test('a user cannot withdraw an id that another user presents', async () => {
  const { on, connect } = group()
  const [ann, eve] = [connect(2, 'ann', CONSUMER), connect(1, 'eve')]
  const query = { consumerGroup: 'g', clientId: 'host@1' }
  expect([await on(1).isPresentedByOther(query, eve), await on(1).isPresentedByOther(query, ann)]).toEqual([
    true,
    false,
  ])
})

test('a registration lasts until it is not renewed in time, or its connection takes another id', () => {
  const { world, on, connect, beat } = group()
  const [renewed] = [connect(1, 'ann', CONSUMER, 'a'), connect(1, 'ann', { ...CONSUMER, ...PRODUCER }, 'b')]
  world.clock.advance(REGISTRATION_EXPIRY_MS - 100)
  beat(renewed, CONSUMER, 'a')
  world.clock.advance(100)
  on(1).local.expire()
  expect(
    on(1)
      .local.list({})
      .map(({ clientId }) => clientId),
  ).toEqual(['a'])
  beat(renewed, PRODUCER, 'c')
  expect(on(1).local.consumerIds()).toEqual([])
})

test('a connection registers a bounded number of groups', () => {
  const { connect, beat } = group()
  const client = connect(1, 'ann', {})
  const join = (n: number) => beat(client, { producerDataSet: [{ groupName: `p${n}` }] })
  for (let n = 0; n < GROUPS_PER_CONNECTION_MAX; n++) join(n)
  expect(() => join(-1)).toThrow(expect.objectContaining({ code: 'LIMIT_REACHED' }))
})

test.each([
  [1, 2],
  [2, 1],
])('a client on members %i and %i is listed once although only one knows its user', async (first, second) => {
  const { on, connect } = group([1])
  connect(first, 'ann')
  connect(second, 'ann')
  connect(2, 'ann', PRODUCER, 'host@2')
  expect((await on(1).list()).map(({ clientId, user }) => [clientId, user])).toEqual([
    ['host@1', 'ann'],
    ['host@2', undefined],
  ])
})
