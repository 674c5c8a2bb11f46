/** The guard around each kind of method, in each mode, and what a revocation does to open calls. */
import { PassThrough } from 'node:stream'
import { expect, test } from 'vitest'
import { CURRENT_WAIT_MS_MAX } from '../../src/auth/access-control.ts'
import { admission } from '../../src/auth/admission.ts'
import { guard } from '../../src/auth/guard.ts'
import { PERMISSIONS_PER_STREAM_MAX, REVIEW_EVERY_MS } from '../../src/auth/open-calls.ts'
import { onTopic } from '../../src/auth/permission.ts'
import type { AccessRule } from '../../src/auth/rule.ts'
import { BrokerError } from '../../src/base/errors.ts'
import { receiveOf } from '../../src/frontends/grpc/calls/delivery-calls.ts'
import { RECEIVE } from '../../src/messaging/consume/receive.ts'
import { PortCaller } from '../../src/messaging/port-caller.ts'
import {
  type BidiStream,
  type CallContext,
  GrpcCode,
  GrpcFailure,
  type Method,
} from '../../src/rpc/service.ts'
import { failureOf } from '../../src/rpc/status.ts'
import { receiveRequest } from '../frontends/grpc/support/access-world.ts'
import { world as facadeWorld } from '../frontends/grpc/support/facade-world.ts'
import { receivedOf } from '../frontends/http/support/scripted-api.ts'
import { grpcMember } from '../support/simulated/grpc-member.ts'
import { settle } from '../support/simulated/manual-clock.ts'
import { until } from '../support/simulated/stepped-clock.ts'
import { World } from './support/world.ts'

const path = '/Service/Method'
/** The request is the name of a topic. */
const PUB: AccessRule = { requires: (request) => [onTopic(request.toString(), 'Pub')] }
const IN_BODY: AccessRule = { ...PUB, refusal: ({ reason }) => Buffer.from(reason) }
const A = Buffer.from('a')
const echo = { type: 'unary', path, handle: async (_context, request) => request } satisfies Method

function guarded<Type extends Method['type']>(
  world: World,
  method: Method & { type: Type },
  rule?: AccessRule,
): Extract<Method, { type: Type }>['handle'] {
  const [wrapped] = guard([method], new Map(rule && [[path, rule]]), world.control)
  return (wrapped as Extract<Method, { type: Type }>).handle
}

/** The gRPC code with which a call ends. */
function codeOf(call: Promise<unknown>): Promise<unknown> {
  return call.then(
    () => GrpcCode.OK,
    (error: unknown) => (error instanceof GrpcFailure ? error.code : error),
  )
}

function openStream(world: World, context: CallContext, rule = PUB) {
  const input = new PassThrough({ objectMode: true })
  const sent: string[] = []
  const stream: BidiStream = {
    isCongested: () => false,
    send: (bytes) => sent.push(Buffer.from(bytes).toString()) > 0,
    end: () => undefined,
    [Symbol.asyncIterator]: () => input[Symbol.asyncIterator](),
  }
  const handle = async (_context: CallContext, inner: BidiStream): Promise<void> => {
    for await (const request of inner) inner.send(request)
  }
  const ended = codeOf(guarded<'bidi'>(world, { type: 'bidi', path, handle }, rule)(context, stream))
  const write = async (...names: string[]): Promise<void> => {
    for (const name of names) input.write(Buffer.from(name))
    await settle()
  }
  return { sent, ended, write }
}

test('a method without a rule is refused, even to a super user', async () => {
  const world = new World()
  world.put('root', [], { type: 'Super' })
  expect(await codeOf(guarded<'unary'>(world, echo)(world.call('root'), A))).toBe(GrpcCode.PERMISSION_DENIED)
})

test('a request that its rule cannot read is refused', async () => {
  const world = new World()
  world.put('ann', ['All *'])
  const requires = (): never => {
    throw new BrokerError('BAD_REQUEST', 'unreadable')
  }
  expect(await codeOf(guarded<'unary'>(world, echo, { requires })(world.call('ann'), A))).toBe(
    GrpcCode.INVALID_ARGUMENT,
  )
})

test('off reads no header, log records and serves, enforce refuses', async () => {
  const world = new World({ mode: 'off' })
  const handle = guarded<'unary'>(world, echo, PUB)
  const unread = world.call(undefined, '', { metadata: () => expect.fail('a header was read') })
  expect(await handle(unread, A)).toBe(A)
  world.control.configure({ mode: 'log' })
  expect(await handle(world.call(), A)).toBe(A)
  world.control.configure({ mode: 'enforce' })
  expect(await codeOf(handle(world.call(), A))).toBe(GrpcCode.UNAUTHENTICATED)
  expect(world.records.map(({ phrase }) => phrase)).toEqual(['access would be refused', 'access refused'])
})

test('a change is recorded with the code of its error, and an unknown access key is not recorded', async () => {
  const world = new World()
  world.put('ann', ['Pub Topic:a'])
  const failure = failureOf(new BrokerError('TIMEOUT', 'private text', { outcome: 'unknown' }))
  const handle = guarded<'unary'>(
    world,
    { ...echo, handle: () => Promise.reject(failure) },
    { ...PUB, change: () => 'Topic:a' },
  )
  await codeOf(handle(world.call('ann'), A))
  await codeOf(handle(world.call('ann'), Buffer.from('b')))
  await codeOf(handle(world.call('private-key'), A))
  expect(world.records).toMatchObject([
    {
      user: 'ann',
      address: '10.0.0.1',
      method: path,
      resource: 'Topic:a',
      result: 'TIMEOUT (outcome unknown)',
    },
    { user: 'ann', resource: 'Topic:b', result: 'denied' },
    { user: undefined, result: 'unauthenticated' },
  ])
  expect(JSON.stringify(world.records)).not.toMatch(/private|secret-of/)
})

test('the error of a change names only what the request named or the caller may list', async () => {
  const world = new World()
  world.put('ann', ['Pub Topic:a', 'List Group:ours'])
  const failure = failureOf(
    new BrokerError('CONDITION_FAILED', 'topic "a": consumer group "ours", consumer group "theirs"'),
  )
  const handle = guarded<'unary'>(
    world,
    { ...echo, handle: () => Promise.reject(failure) },
    { ...PUB, change: () => 'Topic:a' },
  )
  await expect(handle(world.call('ann'), A)).rejects.toMatchObject({
    message: 'topic "a": consumer group "ours", consumer group (hidden)',
    metadata: failure.metadata,
  })
})

test('admission refuses an unknown caller at the headers, only when enforcing', () => {
  const world = new World()
  world.put('ann')
  const admit = admission([echo], new Map([[path, PUB]]), world.control)
  expect(admit(world.call('ann'), path)).toBe('authenticated')
  expect(admit(world.call('ann'), path, (user) => `no share for ${user}`)).toMatchObject({
    message: 'no share for ann',
  })
  expect(admit(world.call('ann', 'wrong'), path)).toMatchObject({ code: GrpcCode.UNAUTHENTICATED })
  world.control.configure({ mode: 'log' })
  expect(admit(world.call('ann', 'wrong'), path)).toBe('anonymous')
})

test.each([0, REVIEW_EVERY_MS])(
  'a long poll delivers nothing %i ms after a revocation, and returns its messages',
  async (ms) => {
    const world = new World()
    world.put('ann', ['All *'])
    const { context, operations } = facadeWorld({ clock: world.clock })
    const { messaging } = grpcMember({ context, access: world.control })
    const { messages } = receivedOf({ body: A })
    let answer: (claimed: unknown) => void
    operations.onReceive = () => new Promise((resolve) => (answer = resolve))
    const request = receiveOf(receiveRequest('a', 'g') as never, 20_000)
    const caller = new PortCaller(world.control, world.call('ann'), 'client', 0)
    const polling = messaging.call(RECEIVE, caller, request, () => 'delivered').catch(({ code }) => code)
    await settle()
    world.put('ann', [])
    world.clock.advance(ms)
    expect(operations.receives[0]?.signal.aborted).toBe(ms > 0)
    answer([...messages])
    expect(await polling).toBe('FORBIDDEN')
    await settle()
    expect(operations.releases).toEqual([[messages[0].receipt]])
  },
)

test('a long poll that the messaging service does not authorize cannot be served', () => {
  const poll = { type: 'serverStream', path, handle: async () => ({ items: [] }) } satisfies Method
  for (const rule of [PUB, undefined])
    expect(() => guarded(new World(), poll, rule)).toThrow('every long poll')
})

test('a response stream ends after a revocation although its handler is blocked', async () => {
  const world = new World()
  world.put('root', [], { type: 'Super' })
  const blocked = { type: 'flow', path, handle: () => new Promise<void>(() => undefined) } satisfies Method
  const flow = { over: new AbortController().signal, send: async () => true }
  const ended = codeOf(
    guarded<'flow'>(world, blocked, { requires: 'superUser' })(world.call('root'), A, flow),
  )
  await settle()
  world.put('root', ['All *'])
  world.clock.advance(REVIEW_EVERY_MS)
  expect(await ended).not.toBe(GrpcCode.OK)
})

test('a stream ends at its first forbidden message, which its handler never sees', async () => {
  const world = new World()
  world.put('ann', ['Pub Topic:a'])
  const { sent, ended, write } = openStream(world, world.call('ann'), IN_BODY)
  await write('a', 'b', 'a')
  expect([await ended, ...sent]).toEqual([GrpcCode.OK, 'a', 'denied'])
})

test('a stream outlives its signature and a rotation, until its secret is retired', async () => {
  const world = new World()
  world.put('ann', ['Pub Topic:a'])
  const { sent, ended, write } = openStream(world, world.call('ann'))
  world.clock.wallOffsetMs = 72 * 3_600_000
  const previousSecret = { secret: 'secret-of-ann', expiresAtMs: world.clock.wall() + 5_000 }
  world.put('ann', ['Pub Topic:a'], { secret: 'new', previousSecret })
  await write('a')
  world.clock.advance(4_000)
  await write('a')
  world.clock.advance(1_000 + REVIEW_EVERY_MS)
  expect([await ended, ...sent]).toEqual([GrpcCode.UNAUTHENTICATED, 'a', 'a'])
  world.control.audit.flush()
  expect(world.clock.timers).toBe(0)
})

test('a stream that has used more permissions than are kept is reopened when its user changes', async () => {
  const world = new World()
  world.put('ann', ['Pub Topic:*'])
  const { sent, ended, write } = openStream(world, world.call('ann'))
  await write(...Array.from({ length: PERMISSIONS_PER_STREAM_MAX }, (_, n) => `t${n}`), 'last')
  await until(() => sent.at(-1) === 'last')
  world.put('ann', ['Pub Topic:*', '!Pub Topic:last'])
  world.clock.advance(REVIEW_EVERY_MS)
  expect(await ended).toBe(GrpcCode.UNAVAILABLE)
})

test.each(['off', 'log'] as const)(
  'an anonymous stream from the mode %s ends when enforcement begins',
  async (mode) => {
    const world = new World({ mode })
    const { sent, ended, write } = openStream(world, world.call())
    await write('a')
    world.control.configure({ mode: 'enforce' })
    await write('b')
    expect([await ended, ...sent]).toEqual([GrpcCode.UNAVAILABLE, 'a'])
  },
)

test('a call on a member that is behind waits, and is decided under the users that the member catches up to', async () => {
  const world = new World()
  world.put('ann', ['Pub Topic:a'])
  world.put('bob', ['Pub Topic:a'])
  world.isCurrent = false
  const handle = guarded<'unary'>(world, echo, PUB)
  const codes = Promise.all(['ann', 'bob'].map((name) => codeOf(handle(world.call(name), A))))
  await settle()
  world.delete('bob')
  world.isCurrent = true
  world.control.observe()
  expect(await codes).toEqual([GrpcCode.OK, GrpcCode.UNAUTHENTICATED])
  expect(world.clock.timers).toBe(1) // The audit window.
})

test('a member that stays behind serves only status calls and the recovery user', async () => {
  const world = new World({
    mode: 'enforce',
    recoveryUser: { accessKey: 'rescue', secretKey: 'secret-of-rescue' },
  })
  world.put('ann', ['Pub Topic:a'])
  world.isCurrent = false
  const handle = guarded<'unary'>(world, echo, PUB)
  const status = guarded<'unary'>(world, echo, { ...PUB, isStatus: true })
  expect(await codeOf(handle(world.call('rescue'), A))).toBe(GrpcCode.OK)
  expect(await codeOf(status(world.call('ann'), A))).toBe(GrpcCode.OK)
  const code = codeOf(handle(world.call('ann'), A))
  world.clock.advance(CURRENT_WAIT_MS_MAX)
  expect(await code).toBe(GrpcCode.UNAVAILABLE)
})

test('an open stream carries nothing while its member is behind, and an idle one outlasts an outage', async () => {
  const world = new World()
  world.put('ann', ['Pub Topic:a'])
  const [busy, idle] = [openStream(world, world.call('ann')), openStream(world, world.call('ann'))]
  await settle()
  world.isCurrent = false
  world.clock.advance(REVIEW_EVERY_MS)
  await busy.write('a')
  expect([await busy.ended, busy.sent]).toEqual([GrpcCode.UNAVAILABLE, []])
  world.isCurrent = true
  await idle.write('a')
  expect(idle.sent).toEqual(['a'])
})

test('an open method serves a caller without credentials', async () => {
  const world = new World()
  expect(await guarded<'unary'>(world, echo, { requires: 'open' })(world.call(), A)).toBe(A)
  expect(world.records).toEqual([])
})
