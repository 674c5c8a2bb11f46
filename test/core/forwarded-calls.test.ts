/** The serving group decides on a forwarded call under its own users and mode. */
import { expect, test } from 'vitest'
import { authenticateCall } from '../../src/auth/grpc-caller.ts'
import { guard } from '../../src/auth/guard.ts'
import { Principal } from '../../src/auth/principal.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { Aborter } from '../../src/base/signal.ts'
import { ForwardedCalls } from '../../src/core/forwarded-calls.ts'
import { routeRequests } from '../../src/frontends/grpc/codecs.ts'
import { CONTACT } from '../../src/messaging/clients/client-life.ts'
import { OPERATIONS } from '../../src/messaging/operations.ts'
import { QUERY_ROUTE } from '../../src/messaging/topics/query-route.ts'
import type { WireCaller } from '../../src/routing/calls/envelope.ts'
import type { CallContext } from '../../src/rpc/service.ts'
import { World } from '../auth/support/world.ts'
import {
  draftMessage,
  headFor,
  sendBytes,
  world as facadeWorld,
} from '../frontends/grpc/support/facade-world.ts'
import { grpcMember } from '../support/simulated/grpc-member.ts'

const ANONYMOUS = { user: '', address: '10.0.0.1', proof: '' }
const ROUTE = routeRequests.encode({ topic: { name: 't' } })

/** The identity that an entry group, which has such a super user, forwards. */
function identityOf(name: string, secret = `secret-of-${name}`): WireCaller {
  const entry = new World({ mode: 'log' })
  entry.put(name, [], { secret, type: 'Super' })
  const principal = authenticateCall(entry.control, entry.call(name, secret))
  if (!(principal instanceof Principal)) throw new Error(principal.message)
  return principal.identity
}

function serving(world = new World()) {
  const calls = new ForwardedCalls('b', world.control)
  const { leader } = grpcMember({
    context: facadeWorld({ brokerName: 'b' }).context,
    access: world.control,
  }).messaging
  leader.run = async (_operation, _request, { isConfined }) => (isConfined ? 'confined' : 'free')
  const codeOf = (error: unknown): unknown =>
    error instanceof BrokerError ? `${error.code} ${error.outcome}` : error
  const handle = async ({ forwarded }: CallContext) => Buffer.from(`from ${forwarded?.group}`)
  const rules = new Map([['/s/Change', { requires: 'superUser', change: () => 'Topic:t' } as const]])
  calls.serveMethods(guard([{ type: 'unary', path: '/s/Change', handle }], rules, world.control))
  return {
    world,
    calls,
    client: (caller: WireCaller, operation = QUERY_ROUTE, request: object = { topic: 't' }) => {
      const call = { ...headFor(operation.name), isConfined: false, hasSession: true, caller }
      const arrival = { group: 'a', requestBytes: 0, signal: new Aborter() }
      return leader.serve(operation, request, call, arrival, String).catch(codeOf)
    },
    method: (caller: WireCaller, path = '/s/Change') =>
      calls.methodCall('a', caller, path, ROUTE, new Aborter()).then(String, codeOf),
  }
}

test('the policies of the serving group decide, and confine a caller without Create', async () => {
  const { world, client } = serving()
  world.put('creator', ['Pub,Create Topic:t'])
  world.put('sender', ['Pub Topic:t 10.0.0.1'])
  world.put('elsewhere', ['Pub Topic:t 10.0.0.2'])
  world.put('other', ['Pub Topic:u'])
  world.put('disabled', ['Pub Topic:t'], { isEnabled: false })
  const names = ['creator', 'sender', 'elsewhere', 'other', 'disabled', 'missing']
  const answers = await Promise.all(names.map((name) => client(identityOf(name))))
  expect(answers).toEqual(['free', 'confined', ...names.slice(2).map(() => 'FORBIDDEN none')])
  expect(world.records[0]).toMatchObject({
    user: 'elsewhere',
    address: '10.0.0.1',
    via: 'a',
    result: 'denied',
  })
})

test('an anonymous caller can make no client call at an enforcing group', async () => {
  const { world, client, method } = serving()
  world.put('ann')
  const served = []
  const request = { topic: 't', group: 'g', topics: [], handles: [], payload: sendBytes(draftMessage()) }
  for (const operation of OPERATIONS) {
    if ((await client(ANONYMOUS, operation, request)) !== 'FORBIDDEN none') served.push(operation.name)
  }
  expect(served).toEqual(['release', 'handedOver', 'clientSeen'])
  expect(await method(ANONYMOUS)).toBe('FORBIDDEN none')
})

test('a user of the same name with another secret is refused, and a previous secret works until it expires', async () => {
  const { world, client } = serving()
  world.put('root', [], {
    type: 'Super',
    previousSecret: { secret: 'old', expiresAtMs: world.clock.wall() + 500 },
  })
  expect(await client(identityOf('root', 'chosen-in-the-entry-group'))).toBe('FORBIDDEN none')
  expect(await client({ ...identityOf('root'), proof: '' })).toBe('FORBIDDEN none')
  expect(await client(identityOf('root', 'old'))).toBe('free')
  world.clock.advance(500)
  expect(await client(identityOf('root', 'old'))).toBe('FORBIDDEN none')
})

test('a recovery user is accepted only by a member that has the same one', async () => {
  const { world, method } = serving()
  world.put('ann')
  expect(await method(identityOf('rescue'))).toBe('FORBIDDEN none')
  world.control.configure({
    mode: 'enforce',
    recoveryUser: { accessKey: 'rescue', secretKey: 'secret-of-rescue' },
  })
  expect(await method(identityOf('rescue'))).toBe('from a')
  expect(world.records.at(-1)).toMatchObject({ phrase: 'administrative change', user: 'rescue', via: 'a' })
})

test('a subscription needs the consumer group and every topic', async () => {
  const { world, client } = serving()
  world.put('ann', ['Sub Group:g', 'Sub Topic:t'])
  const contact = (name: string) => client(identityOf('ann'), CONTACT, { group: 'g', topics: [name] })
  expect([await contact('t'), await contact('u')]).toEqual(['confined', 'FORBIDDEN none'])
})

test('mode log audits and serves, and a member with outdated users asks for a retry', async () => {
  const { world, client } = serving(new World({ mode: 'log' }))
  world.put('ann', ['Pub Topic:t'])
  expect(await client(ANONYMOUS)).toBe('free')
  expect(world.records).toMatchObject([{ phrase: 'access would be refused', via: 'a' }])
  world.control.configure({ mode: 'enforce' })
  world.isCurrent = false
  expect(await client(identityOf('ann'))).toBe('NO_LEADER none')
})

test('an unknown method is refused', async () => {
  expect(await serving(new World({ mode: 'off' })).method(ANONYMOUS, '/s/Other')).toBe('NOT_IMPLEMENTED none')
})

test("an enforcing group takes a member's own calls only from a member that enforces", async () => {
  const { world, calls, client, method } = serving()
  world.put('ann')
  const memberIn = (mode: 'off' | 'log' | 'enforce'): WireCaller => new World({ mode }).control.memberIdentity
  for (const caller of [memberIn('off'), memberIn('log'), ANONYMOUS]) {
    expect([await client(caller), await method(caller)]).toEqual(['FORBIDDEN none', 'FORBIDDEN none'])
    expect(() => calls.authorizeMember('a', caller, 70)).toThrow(/auth\.mode/)
  }
  expect([await client(memberIn('enforce')), await method(memberIn('enforce'))]).toEqual(['free', 'from a'])
  expect(() => calls.authorizeMember('a', memberIn('enforce'), 70)).not.toThrow()
  expect(() => calls.authorizeMember('b', memberIn('log'), 70)).not.toThrow()
})
