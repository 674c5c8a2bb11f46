/** SASL, permissions, revocation and quotas of AMQP clients. */
import { createHash, createHmac, pbkdf2Sync } from 'node:crypto'
import { describe, expect, test, vi } from 'vitest'
import {
  authenticator,
  SASL_RESPONSE_BYTES_MAX,
  SCRAM_FAILURE_MS,
} from '../../../../src/frontends/amqp/access/authenticate.ts'
import type { Authentication, Permissions, SaslStep } from '../../../../src/frontends/amqp/endpoint/ports.ts'
import { type AccessSettings, CURRENT_WAIT_MS_MAX } from '../../../../src/auth/access-control.ts'
import { subscriptionGroupName, temporaryAddress } from '../../../../src/base/amqp/names.ts'
import type { Source } from '../../../../src/broker/machine/amqp/operations.ts'
import { Quotas, type QuotasOptions } from '../../../../src/core/quotas/quotas.ts'
import { World } from '../../../auth/support/world.ts'
import { groupRequest } from '../../../support/simulated/sim-broker.ts'
import { QuietLogger, settle } from '../../../support/simulated/manual-clock.ts'
import { verdictOf, within } from '../../../support/clients/amqp-client.ts'
import { admitting, numbered, SimEndpoint } from '../../../support/simulated/sim-amqp-endpoint.ts'

const SCRAM = 'SCRAM-SHA-256'
const DENIED = 'amqp:unauthorized-access'
const TEMPORARY = temporaryAddress(1, 2)
const KEY = { name: 'audit', isGlobal: false, isDurable: true }

class Scene {
  readonly world: World
  readonly begin: (isTls: boolean, allowsPlaintext?: boolean) => Authentication

  constructor(
    mode: AccessSettings['mode'] = 'enforce',
    settings: ReturnType<QuotasOptions['view']['settings']> = [],
  ) {
    this.world = new World({ mode })
    this.world.put('app')
    const quotas = new Quotas({
      view: { settings: () => settings, settingsVersion: 1 },
      storedBytes: () => 0,
      members: () => 1,
      clock: this.world.clock,
      logger: new QuietLogger(),
    })
    const authenticate = authenticator({ access: this.world.control, quotas })
    this.begin = (isTls, allowsPlaintext) =>
      authenticate({ host: '10.0.0.1', port: 1, isTls, certificateName: undefined }, allowsPlaintext)
  }

  plain(response: string, isTls = true): Promise<SaslStep> {
    return this.begin(isTls).start('PLAIN', Buffer.from(response))
  }

  async connect(...entries: string[]): Promise<Permissions> {
    this.world.put('app', entries)
    return (await this.plain('\0app\0secret-of-app')).permissions
  }

  /** The last step of a client that checks the server's signature, and how long it waited. */
  async scram(user: string, secret: string): Promise<SaslStep & { waitedMs: number }> {
    const { clock } = this.world
    const sasl = this.begin(false)
    const bare = `n=${user},r=abc`
    const challenge = Buffer.from((await sasl.start(SCRAM, Buffer.from(`n,,${bare}`))).data).toString()
    const [nonce, salt, iterations] = challenge.split(',').map((part) => part.slice(2))
    const salted = pbkdf2Sync(secret, Buffer.from(salt, 'base64'), Number(iterations), 32, 'sha256')
    const hmac = (key: Uint8Array, text: string): Buffer => createHmac('sha256', key).update(text).digest()
    const signed = `${bare},${challenge},c=biws,r=${nonce}`
    const clientKey = hmac(salted, 'Client Key')
    const proof = hmac(createHash('sha256').update(clientKey).digest(), signed).map(
      (byte, at) => byte ^ clientKey[at],
    )
    // The delay passes at once. The audit log has a longer timer of its own.
    let waitedMs = 0
    const timer = vi.spyOn(clock, 'timer').mockImplementation((ms, run) => {
      if (ms <= SCRAM_FAILURE_MS) {
        waitedMs += ms
        run()
      }
      return () => undefined
    })
    const step = await sasl.next(Buffer.from(`c=biws,r=${nonce},p=${proof.toString('base64')}`))
    timer.mockRestore()
    if (step.type === 'passed')
      expect(Buffer.from(step.data).toString()).toBe(
        `v=${hmac(hmac(salted, 'Server Key'), signed).toString('base64')}`,
      )
    return { ...step, waitedMs }
  }
}

function source(address: string, more: Partial<Source> = {}): Source {
  return {
    address,
    mode: 'queue',
    subscription: undefined,
    isShared: false,
    selector: '',
    noLocal: false,
    ...more,
  }
}

describe('SASL', () => {
  test.each([
    ['off', false, ['PLAIN', 'ANONYMOUS']],
    ['log', false, [SCRAM, 'PLAIN', 'ANONYMOUS']],
    ['log', true, ['PLAIN', 'ANONYMOUS']],
    ['enforce', false, [SCRAM]],
    ['enforce', true, [SCRAM, 'PLAIN']],
  ] as const)('the mode %s with TLS %s offers %j', (mode, isTls, mechanisms) => {
    expect(new Scene(mode).begin(isTls).mechanisms).toEqual(mechanisms)
  })

  test.each([
    ['off', 0],
    ['log', 2],
  ] as const)('the mode %s admits anyone to anything', async (mode, audited) => {
    const scene = new Scene(mode)
    for (const step of [
      await scene.begin(false).start('ANONYMOUS', undefined),
      await scene.plain('\0a\0b', false),
    ])
      expect([step.permissions.user, step.permissions.admit('orders', 1)]).toEqual(['', undefined])
    expect(scene.world.records).toHaveLength(audited)
  })

  test('PLAIN needs TLS, the right secret and no other identity, and each refusal is audited', async () => {
    const scene = new Scene()
    for (const identity of ['', 'app'])
      expect((await scene.plain(`${identity}\0app\0secret-of-app`)).permissions.user).toBe('app')
    const refused = [
      await scene.plain('\0app\0secret-of-app', false),
      await scene.plain('\0app\0wrong'),
      await scene.plain('root\0app\0secret-of-app'),
      await scene.plain('\0app\0secret-of-app\0'),
      await scene.plain(`\0app\0${'x'.repeat(SASL_RESPONSE_BYTES_MAX)}`),
      await scene.begin(true).start('ANONYMOUS', undefined),
    ]
    expect(refused).toMatchObject(refused.map(() => ({ type: 'failed', isTransient: false })))
    expect([refused[0].text, refused[4].text]).toEqual([
      expect.stringContaining('TLS'),
      expect.stringContaining('at most'),
    ])
    expect(scene.world.records).toMatchObject(
      refused.map(() => ({ method: 'amqp/sasl', address: '10.0.0.1' })),
    )
    expect(JSON.stringify(scene.world.records)).not.toContain('secret-of')
  })

  test('a port that allows plaintext offers PLAIN without TLS, and checks the secret', async () => {
    const { begin } = new Scene()
    expect(begin(false, true).mechanisms).toEqual([SCRAM, 'PLAIN'])
    const signIn = async (secret: string) =>
      (await begin(false, true).start('PLAIN', Buffer.from(`\0app\0${secret}`))).type
    expect([await signIn('secret-of-app'), await signIn('wrong')]).toEqual(['passed', 'failed'])
  })

  test('a missing initial response is asked for, and a connection has one attempt', async () => {
    const scene = new Scene()
    const right = Buffer.from('\0app\0secret-of-app')
    const [late, wrong] = [scene.begin(true), scene.begin(true)]
    expect(await late.start('PLAIN', undefined)).toEqual({ type: 'challenge', data: new Uint8Array(0) })
    expect((await late.next(right)).type).toBe('passed')
    const steps = [
      await wrong.start('EXTERNAL', right),
      await wrong.start('PLAIN', right),
      await wrong.next(right),
    ]
    expect(steps.map(({ type }) => type)).toEqual(['failed', 'failed', 'failed'])
  })

  test('SCRAM accepts the current secret, the previous one and the recovery user at once', async () => {
    const scene = new Scene()
    scene.world.control.configure({
      mode: 'enforce',
      recoveryUser: { accessKey: 'rescue', secretKey: 'key' },
    })
    expect(await scene.scram('app', 'secret-of-app')).toMatchObject({ type: 'passed', waitedMs: 0 })
    scene.world.put('app', [], { secret: 'nëw', previousSecret: { secret: 'old', expiresAtMs: undefined } })
    for (const [user, secret] of [
      ['app', 'nëw'],
      ['app', 'old'],
      ['rescue', 'key'],
    ])
      expect((await scene.scram(user, secret)).permissions.user).toBe(user)
    expect((await scene.scram('app', 'secret-of-app')).type).toBe('failed')
  })

  test('SCRAM answers a wrong secret, a disabled user and an unknown one alike', async () => {
    const scene = new Scene()
    scene.world.put('former', [], { isEnabled: false })
    const wrong = await scene.scram('app', 'wrong')
    expect(wrong).toMatchObject({ type: 'failed', isTransient: false, waitedMs: SCRAM_FAILURE_MS })
    expect([await scene.scram('former', 'secret-of-former'), await scene.scram('nobody', 'x')]).toEqual([
      wrong,
      wrong,
    ])
  })

  test('in the mode log, SCRAM still needs the right secret', async () => {
    const scene = new Scene('log')
    expect((await scene.scram('app', 'secret-of-app')).type).toBe('passed')
    expect((await scene.scram('app', 'wrong')).type).toBe('failed')
  })

  test('a member that is behind waits, and then refuses transiently', async () => {
    const scene = new Scene()
    scene.world.isCurrent = false
    const step = scene.plain('\0app\0secret-of-app')
    await settle()
    scene.world.clock.advance(CURRENT_WAIT_MS_MAX)
    expect(await step).toMatchObject({ type: 'failed', isTransient: true })
  })
})

describe('permissions', () => {
  test('sending needs Pub and receiving Sub on the topic of the address, but a temporary needs nothing', async () => {
    const scene = new Scene()
    const may = await scene.connect('Pub Topic:orders|2Ein', 'Sub Topic:orders|2Eout')
    const faults = (address: string): unknown[] =>
      [may.targetFault(address), may.admit(address, 1), may.sourceFault(source(address), 'c')].map(
        (fault) => fault?.condition,
      )
    expect(faults('orders.in')).toEqual([undefined, undefined, DENIED])
    expect(faults('orders.out')).toEqual([DENIED, DENIED, undefined])
    expect(faults(TEMPORARY)).toEqual([undefined, undefined, undefined])
    expect(scene.world.records.map(({ method }) => method)).toEqual([
      'amqp/attach',
      'amqp/attach',
      'amqp/transfer',
    ])
  })

  test('a named subscription also needs Sub on its group', async () => {
    const may = await new Scene().connect('Sub Topic:news', `Sub Group:${subscriptionGroupName(KEY, 'mine')}`)
    const named = source('news', { mode: 'subscription', subscription: KEY })
    expect(may.sourceFault(named, 'mine')).toBeUndefined()
    expect(may.sourceFault(named, 'other')?.description).toContain(
      `Sub on Group:${subscriptionGroupName(KEY, 'other')}`,
    )
    expect(may.sourceFault({ ...named, address: 'other' }, 'mine')?.condition).toBe(DENIED)
  })

  test('dead letters belong to their group', async () => {
    const may = await new Scene().connect('Sub Topic:*', 'Sub Group:JMS_QUEUE_a')
    expect(may.sourceFault(source('%DLQ%JMS_QUEUE_a'), 'c')).toBeUndefined()
    expect(may.sourceFault(source('%DLQ%JMS_QUEUE_b'), 'c')?.condition).toBe(DENIED)
  })

  test('a revocation applies to the next message and the next review', async () => {
    const scene = new Scene()
    const may = await scene.connect('Pub,Sub Topic:a')
    const check = (): unknown[] =>
      [may.admit('a', 1), may.review(() => [source('a')], 'c'), may.admit(TEMPORARY, 1)].map(
        (fault) => fault?.condition,
      )
    expect(check()).toEqual([undefined, undefined, undefined])
    scene.world.put('app', ['Sub Topic:a'])
    expect(check()).toEqual([DENIED, undefined, undefined])
    scene.world.put('app', ['Pub Topic:a'])
    expect(check()).toEqual([undefined, DENIED, undefined])
    scene.world.put('app', ['All *'], { secret: 'another' })
    expect(check()).toEqual([DENIED, DENIED, DENIED])
  })

  test('a review finds that the group of a named subscription was revoked', async () => {
    const scene = new Scene()
    const may = await scene.connect('Sub Topic:news', `Sub Group:${subscriptionGroupName(KEY, 'mine')}`)
    const sources = (): Source[] => [source('news', { mode: 'subscription', subscription: KEY })]
    expect(may.review(sources, 'mine')).toBeUndefined()
    scene.world.put('app', ['Sub Topic:news'])
    expect(may.review(sources, 'mine')?.condition).toBe(DENIED)
  })

  test('an anonymous client must connect again once the mode is enforce', async () => {
    const scene = new Scene('off')
    const may = await scene.connect()
    scene.world.control.configure({ mode: 'enforce' })
    expect(may.review(() => [], 'c')?.condition).toBe('amqp:connection:forced')
  })

  test('a member that is behind suspends its clients, and ends them after a bounded time', async () => {
    const scene = new Scene()
    const may = await scene.connect()
    scene.world.isCurrent = false
    expect([may.isSuspended, may.review(() => [], 'c')]).toEqual([true, undefined])
    scene.world.clock.advance(CURRENT_WAIT_MS_MAX)
    expect(may.review(() => [], 'c')?.condition).toBe('amqp:connection:forced')
  })
})

describe('quotas', () => {
  test.each([
    ['user', 'app', TEMPORARY],
    ['topic', 'a|2Eb', 'a.b'],
  ] as const)('the rate of %s %s limits %s', async (scope, name, address) => {
    const scene = new Scene('enforce', [{ scope, name, key: 'quota.bytesPerSecond', value: 1_000 }])
    const may = await scene.connect('Pub *')
    expect(may.admit(address, 3_000)).toBeUndefined()
    expect(may.admit(address, 1)?.condition).toBe('amqp:resource-limit-exceeded')
    scene.world.clock.advance(3_000)
    expect(may.admit(address, 1)).toBeUndefined()
  })

  test('a connection counts from its first message until it closes', async () => {
    const scene = new Scene('enforce', [{ scope: 'user', name: 'app', key: 'quota.connections', value: 1 }])
    const [first, second] = [await scene.connect('Pub *'), await scene.connect('Pub *')]
    expect([first.admit('a', 1), second.admit('a', 1)?.condition]).toEqual([
      undefined,
      'amqp:resource-limit-exceeded',
    ])
    first.close()
    expect(second.admit('a', 1)).toBeUndefined()
  })
})

test('the attaches of a user without Pub or Sub wait for their rate', async () => {
  const scene = new Scene()
  const permissions = await scene.connect()
  const amqp = await SimEndpoint.start()
  const session = await amqp.session({ at: amqp.addHolder({ authenticate: admitting(permissions) }) })
  for (let count = 0; count < 100 && !permissions.isSuspended; count++) await session.sender(TEMPORARY)
  expect(permissions.isSuspended).toBe(true)
  scene.world.clock.advance(2_000)
  expect((await session.sender(TEMPORARY)).condition).toBe('amqp:not-found')
})

/** A session of the user `app`. The scene's clock follows the endpoint's. */
async function sessionIn(scene: Scene) {
  const amqp = await SimEndpoint.start()
  for (const address of ['a', 'b', 'idle', 'q']) await amqp.fill(address, [])
  const at = amqp.addHolder({ authenticate: admitting(await scene.connect('Pub,Sub Topic:*')) })
  const follow = (): void => {
    scene.world.clock.advance(100)
    amqp.sim.clock.timer(100, follow)
  }
  follow()
  return { amqp, at, session: await amqp.session({ at }) }
}

test('a revoked permission detaches only its link, and uses no attempt', async () => {
  const scene = new Scene()
  const { amqp, session } = await sessionIn(scene)
  const links = [await session.receiver('a'), await session.receiver('idle'), await session.receiver('b')]
  const [revoked, idle, kept] = links
  await amqp.sim.finish(amqp.sim.admin.updateGroup(groupRequest('JMS_QUEUE_a', '', 0, 1)))
  for (const link of links) link.flow(10)
  await amqp.fill('a', ['1'])
  await revoked.receive(1)
  scene.world.put('app', ['Sub Topic:b', 'Sub Topic:idle'])
  await amqp.fill('a', ['2'])
  expect([await revoked.ended(), revoked.texts]).toEqual([DENIED, ['1']])
  scene.world.put('app', ['Sub Topic:b'])
  expect(await idle.ended()).toBe(DENIED)
  await amqp.fill('b', ['3'])
  await amqp.run(2_000, 200)
  expect([await kept.receive(1), await amqp.empty('a')]).toEqual([['3'], ['1+', '2']])
})

test.each([false, true])(
  'a rate quota slows sends and refuses none (transacted: %s)',
  async (isTransacted) => {
    const scene = new Scene('enforce', [
      { scope: 'user', name: 'app', key: 'quota.messagesPerSecond', value: 400 },
    ])
    const { amqp, session } = await sessionIn(scene)
    const [coordinator, sender] = [await session.coordinator(), await session.sender('q')]
    const txnId = await coordinator.declare()
    const startMono = amqp.sim.clock.mono()
    for (const text of numbered(1_030)) {
      if (sender.credit === 0) await session.client.wait('credit arrives', () => sender.credit > 0)
      sender.transfer(text, { state: isTransacted ? within(txnId) : undefined })
    }
    expect(sender.credit).toBeLessThan(100)
    expect(verdictOf(await coordinator.discharge(txnId))).toBe('accepted')
    expect(amqp.sim.clock.mono() - startMono).toBeGreaterThan(1_400)
    expect(await amqp.empty('q')).toEqual(numbered(1_030))
  },
)

test('only a transaction waits for a rate that is overdrawn for long, until its client is lost', async () => {
  const scene = new Scene('enforce', [{ scope: 'user', name: 'app', key: 'quota.bytesPerSecond', value: 1 }])
  const { amqp, at, session } = await sessionIn(scene)
  const [coordinator, sender] = [await session.coordinator(), await session.sender('q')]
  await sender.send('x'.repeat(1_000))
  expect(verdictOf(await sender.send('y'))).toBe('amqp:resource-limit-exceeded')
  const id = sender.transfer('z', { state: within(await coordinator.declare()) })
  await amqp.run(1_000, 200)
  session.client.drop()
  await session.client.ended()
  expect([session.outcomes.has(id), at.holder.connectionCount]).toEqual([false, 0])
})
