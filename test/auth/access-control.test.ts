/** Authentication against the users of a member, its connection cache, and members whose users are missing or old. */
import { expect, test } from 'vitest'
import { CURRENT_FOR_MS, Freshness, PROBE_EVERY_MS } from '../../src/auth/freshness.ts'
import { authenticateCall } from '../../src/auth/grpc-caller.ts'
import { onTopic } from '../../src/auth/permission.ts'
import { Principal } from '../../src/auth/principal.ts'
import { AccessRefusal } from '../../src/auth/refusal.ts'
import { blankSecretFor } from '../../src/base/access/blank-secret.ts'
import type { CallContext } from '../../src/rpc/service.ts'
import { ManualClock, settle } from '../support/simulated/manual-clock.ts'
import { World } from './support/world.ts'

/** The user, or the reason of the refusal, for a call that is not about status. */
function verdict({ control }: World, context: CallContext): string {
  const caller = authenticateCall(control, context)
  return caller instanceof AccessRefusal ? caller.reason : (control.checkReady(caller)?.reason ?? caller.name)
}

test('an unknown user, a wrong secret and a disabled user get one error, after as many proofs', () => {
  const world = new World()
  world.put('ann')
  world.put('rotated', [], { previousSecret: { secret: 'old', expiresAtMs: undefined } })
  world.put('disabled', [], { isEnabled: false })
  const answers = ['unknown', 'ann', 'rotated', 'disabled'].map((accessKey) => {
    let proofs = 0
    const proves = (secret: string): boolean => ++proofs > 0 && secret === 'secret-of-disabled'
    const refusal = world.control.authenticate({ accessKey, proves, firstMs: 0, lastMs: Infinity }, '::1')
    return refusal instanceof AccessRefusal && `${proofs} ${refusal.reason} ${refusal.message}`
  })
  expect([...new Set(answers)]).toEqual([expect.stringMatching(/^2 unauthenticated/)])
})

test('the blanks that a restore without secrets leaves prove nothing', () => {
  const world = new World()
  const [secret, previous] = ['12345678', 'x'].map(blankSecretFor)
  world.put('ann', [], { secret, previousSecret: { secret: previous, expiresAtMs: undefined } })
  for (const one of [secret, previous, ''])
    expect(verdict(world, world.call('ann', one))).toBe('unauthenticated')
})

test('the previous secret works until it expires, also on a connection that has cached it', () => {
  const world = new World()
  world.put('ann', [], { previousSecret: { secret: 'old', expiresAtMs: world.clock.wall() + 500 } })
  const old = world.call('ann', 'old', { connection: {} })
  expect(verdict(world, old)).toBe('ann')
  world.clock.advance(1_000)
  expect([verdict(world, old), verdict(world, world.call('ann'))]).toEqual(['unauthenticated', 'ann'])
})

test('a captured signature stops working', () => {
  const world = new World()
  world.put('ann')
  const captured = world.call('ann', undefined, { connection: {} })
  expect(verdict(world, captured)).toBe('ann')
  world.clock.advance(13 * 3_600_000)
  expect(verdict(world, captured)).toBe('unauthenticated')
})

test('the connection cache serves only the same headers, and only until a user changes', () => {
  const world = new World()
  world.put('ann')
  world.put('bob')
  const on = { connection: {} }
  const first = authenticateCall(world.control, world.call('ann', undefined, on))
  expect(authenticateCall(world.control, world.call('ann', undefined, on))).toBe(first)
  const calls = [
    world.call(undefined, '', on),
    world.call('ann', 'wrong', on),
    world.call('bob', undefined, on),
  ]
  expect(calls.map((call) => verdict(world, call))).toEqual(['unauthenticated', 'unauthenticated', 'bob'])
  world.delete('bob')
  expect(verdict(world, world.call('bob', undefined, on))).toBe('unauthenticated')
})

test('the same metadata is read once, until a user changes or the cache expires', () => {
  const world = new World()
  world.put('ann', [], { previousSecret: { secret: 'old', expiresAtMs: world.clock.wall() + 500 } })
  const connection = {}
  const call = (metadataKey: number, secret?: string): CallContext =>
    world.call('ann', secret, { connection, metadataKey })
  for (const key of [1, 2]) {
    expect(verdict(world, call(key, 'old'))).toBe('ann')
    expect(verdict(world, { ...call(key, 'old'), metadata: () => expect.unreachable() })).toBe('ann')
  }
  const wrong = call(3, 'wrong')
  expect([verdict(world, wrong), verdict(world, wrong)]).toEqual(['unauthenticated', 'unauthenticated'])
  world.clock.advance(1_000)
  expect(verdict(world, call(2, 'old'))).toBe('unauthenticated')
  expect(verdict(world, call(4))).toBe('ann')
  world.delete('ann')
  expect(verdict(world, call(4))).toBe('unauthenticated')
})

test('entries apply by the source address of the call, and a principal shows no secret', () => {
  const world = new World()
  world.put('ann', ['Pub Topic:a 10.0.0.0/8', '!Pub * 10.9.0.0/16'])
  const may = (peer: string): boolean => {
    const caller = authenticateCall(world.control, world.call('ann', undefined, { peer }))
    expect(JSON.stringify(caller)).not.toContain('secret')
    return caller instanceof Principal && caller.may(onTopic('a', 'Pub'))
  }
  expect(['10.1.0.1:1', '10.9.0.1:1', '192.0.2.1:1'].map(may)).toEqual([true, false, false])
})

test('an empty member lets no outdated secret in while it replays the log', () => {
  const world = new World({ mode: 'enforce', firstUser: { accessKey: 'root', secretKey: 'first' } }, false)
  const verdicts = (): string[] =>
    ['first', 'new'].map((secret) => verdict(world, world.call('root', secret)))
  world.isCurrent = false
  expect(authenticateCall(world.control, world.call('root', 'first'))).toBeInstanceOf(Principal)
  expect(verdicts()).toEqual(['unavailable', 'unavailable'])
  world.put('root', [], { type: 'Super', secret: 'first' })
  expect(verdicts()).toEqual(['unavailable', 'unavailable'])
  world.put('root', [], { type: 'Super', secret: 'new' })
  world.isCurrent = true
  expect(verdicts()).toEqual(['unauthenticated', 'root'])
})

test('a member that is behind refuses everybody retryably, because it may have missed a revocation', () => {
  const world = new World()
  world.put('ann')
  world.isCurrent = false
  expect(['ann', 'bob'].map((name) => verdict(world, world.call(name)))).toEqual([
    'unavailable',
    'unavailable',
  ])
})

test('the recovery user works without users and beside a stored user of its name', () => {
  const world = new World({ mode: 'enforce', recoveryUser: { accessKey: 'ann', secretKey: 'rescue' } }, false)
  expect(verdict(world, world.call('ann', 'rescue'))).toBe('ann')
  world.put('ann')
  const callers = ['rescue', undefined].map((secret) =>
    authenticateCall(world.control, world.call('ann', secret)),
  )
  expect(callers).toMatchObject([{ isSuper: true }, { isSuper: false }])
  world.control.configure({ mode: 'enforce' })
  expect(
    callers.map((one) => one instanceof Principal && world.control.refresh(one) instanceof Principal),
  ).toEqual([false, true])
})

test('a member is current only while read barriers that began recently succeed', async () => {
  const clock = new ManualClock()
  const pending: (() => void)[] = []
  const freshness = new Freshness(clock, () => new Promise((resolve) => pending.push(resolve)))
  const answerAfter = async (ms: number): Promise<boolean> => {
    clock.advance(ms)
    await settle()
    pending.shift()?.()
    await settle()
    return freshness.isCurrent
  }
  freshness.start(() => undefined)
  expect(freshness.isCurrent).toBe(false)
  expect(await answerAfter(CURRENT_FOR_MS)).toBe(false)
  expect(await answerAfter(0)).toBe(true)
  expect(await answerAfter(PROBE_EVERY_MS)).toBe(true)
  freshness.stop()
  expect(clock.timers).toBe(0)
  expect(await answerAfter(CURRENT_FOR_MS)).toBe(false)
})

test.each([0, 1, 400, 999])(
  'a member that is cut off %i ms after a probe trusts its users for 4 to 5 s',
  async (phaseMs) => {
    const clock = new ManualClock()
    const cutMono = 3 * PROBE_EVERY_MS + phaseMs
    const freshness = new Freshness(clock, async (signal) => {
      if (clock.mono() > cutMono) await clock.sleep(60_000, signal)
    })
    freshness.start(() => undefined)
    await settle()
    while (freshness.isCurrent) {
      clock.advance(1)
      await settle()
    }
    freshness.stop()
    expect(clock.mono() - cutMono).toBe(5_000 - phaseMs)
  },
)

test('a user is barred from a topic only if no address helps, even while disabled', () => {
  const world = new World()
  const entry = (decision: string, name: string, ...sourceIps: string[]) => ({
    resource: { type: 'Topic', pattern: 'Literal', name },
    actions: ['Sub'],
    decision,
    sourceIps,
  })
  const entries = [
    entry('Allow', 'a', '::1'),
    entry('Deny', 'a', '::2'),
    entry('Allow', 'b'),
    entry('Deny', 'b'),
  ]
  world.put('ann', [], { entries, isEnabled: false })
  expect(['a', 'b', 'c'].map((topic) => world.control.isBarred('ann', topic))).toEqual([false, true, true])
})

test('a member stays current after a read barrier that took almost as long as its result lasts', async () => {
  const clock = new ManualClock()
  const waitsMs = [CURRENT_FOR_MS - 200]
  const freshness = new Freshness(clock, (signal) => clock.sleep(waitsMs.shift() ?? 1, signal))
  freshness.start(() => undefined)
  clock.advance(CURRENT_FOR_MS - 200)
  for (let ms = 0; ms < PROBE_EVERY_MS; ms += 50) {
    await settle()
    expect(freshness.isCurrent).toBe(true)
    clock.advance(50)
  }
  freshness.stop()
})
