/** Authentication, permissions, revocation and quotas of MQTT clients, on a simulated broker. */
import { createHmac } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import { type AccessSettings, CURRENT_WAIT_MS_MAX } from '../../../../src/auth/access-control.ts'
import { MQTT_IN_FLIGHT_MAX } from '../../../../src/base/mqtt/mqtt-limits.ts'
import { revokedWillsJob } from '../../../../src/frontends/mqtt/access/revoked-wills.ts'
import { Quotas, type QuotasOptions } from '../../../../src/core/quotas/quotas.ts'
import { authenticator } from '../../../../src/frontends/mqtt/access/authenticate.ts'
import { ClientPermissions } from '../../../../src/frontends/mqtt/access/client-permissions.ts'
import { suspensionOf } from '../../../../src/frontends/mqtt/access/session-access.ts'
import { REASON } from '../../../../src/frontends/mqtt/codec/packets.ts'
import { World } from '../../../auth/support/world.ts'
import { QuietLogger } from '../../../support/simulated/manual-clock.ts'
import type { MqttClient } from '../../../support/clients/mqtt-client.ts'
import { type ClientOptions, persistent, SimMqtt } from '../../../support/simulated/sim-mqtt.ts'

type Settings = ReturnType<QuotasOptions['view']['settings']>

const TLS = { isTls: true }
const OWN = 'Pub,Sub Mqtt:cars/${clientId}/*'
const WILL = { topic: 'cars/17/state', payload: Buffer.from('will'), qos: 1 } as const
const PERSISTENT = { clean: false, properties: { sessionExpiryInterval: 600 } }
const REVIEW_MS = 1_100

interface Scene {
  readonly mqtt: SimMqtt
  readonly world: World
  /** Subscribes to `#`, on a member without access control. */
  readonly observer: MqttClient
  /** The reason code of a CONNECT. */
  readonly codeOf: (options: ClientOptions) => Promise<number | undefined>
}

async function start(
  mode: AccessSettings['mode'] = 'enforce',
  { settings = [], certificateUser }: { settings?: Settings; certificateUser?: string } = {},
): Promise<Scene> {
  const mqtt = await SimMqtt.start()
  const { clock, broker } = mqtt.sim
  const world = new World({ mode }, true, clock)
  world.put('fleet', [OWN])
  const quotas = new Quotas({
    view: { settings: () => settings, settingsVersion: 1 },
    storedBytes: () => 0,
    members: () => 1,
    clock,
    logger: new QuietLogger(),
  })
  await mqtt.sim.finish(mqtt.sim.admin.createTopic('cars', 0, 1))
  const config = { mqtt: { certificateUser } }
  mqtt.addHolder({ authenticate: authenticator({ access: world.control, quotas, broker, config }) })
  const observer = await mqtt.connect({ at: mqtt.addHolder() })
  await observer.subscribe('#')
  const codeOf: Scene['codeOf'] = async ({ peer, version, ...options }) => {
    const connack = await mqtt.open({ peer, version }).connect(options)
    return connack.reasonCode ?? connack.returnCode
  }
  return { mqtt, world, observer, codeOf }
}

function signature(text: string, secret: string): Buffer {
  return Buffer.from(createHmac('sha1', secret).update(text).digest('base64'))
}

/** With the password of rocketmq-mqtt. */
function as(username: string, clientId: string, more: ClientOptions = {}): ClientOptions {
  return { username, clientId, password: signature(clientId, `secret-of-${username}`), ...more }
}

describe('passwords', () => {
  test('the secret key is accepted only over TLS, and the signature only for its client id', async () => {
    const { codeOf, world } = await start()
    const password = Buffer.from('secret-of-fleet')
    expect(await codeOf(as('fleet', '1', { password, peer: TLS }))).toBe(0)
    expect(await codeOf(as('fleet', '2', { password }))).toBe(REASON.badCredentials)
    expect(await codeOf(as('fleet', '3'))).toBe(0)
    expect(await codeOf(as('fleet', '4', { peer: TLS }))).toBe(0)
    expect(await codeOf(as('fleet', '5', { clientId: '6' }))).toBe(REASON.badCredentials)
    expect(await codeOf(as('nobody', '7', { version: 4 }))).toBe(4)
    expect(await codeOf({ clientId: '8', version: 4 })).toBe(5)
    expect(world.records.map(({ method, user }) => [method, user])).toEqual(
      [undefined, 'fleet', undefined, undefined].map((user) => ['mqtt/CONNECT', user]),
    )
    expect(JSON.stringify(world.records)).not.toContain('secret-of')
  })

  test('another user cannot take over a session', async () => {
    const { mqtt, world, codeOf } = await start()
    world.put('other', ['All *'])
    const device = await mqtt.connect(as('fleet', '17'))
    expect(await codeOf(as('other', '17'))).toBe(REASON.notAuthorized)
    expect(await device.publish('cars/17/a', 'still here')).toBe(0)
  })
})

describe('certificates', () => {
  const peer = { isTls: true, certificateName: '17' }

  test('a certificate authenticates nobody without the configuration key', async () => {
    const { codeOf } = await start()
    expect(await codeOf({ clientId: '17', peer })).toBe(REASON.notAuthorized)
  })

  test('a certificate is the fleet user with one client id, and a password takes precedence', async () => {
    const { mqtt, world, codeOf } = await start('enforce', { certificateUser: 'fleet' })
    world.put('service', ['All *'])
    for (const clientId of ['18', '']) expect(await codeOf({ clientId, peer })).toBe(REASON.notAuthorized)
    expect(await codeOf({ clientId: '17', peer: TLS })).toBe(REASON.notAuthorized)
    expect(await codeOf(as('nobody', '17', { peer }))).toBe(REASON.badCredentials)
    const service = await mqtt.connect(as('service', 'backend', { peer }))
    expect(await service.publish('cars/18/a', 'x')).toBe(0)
    const device = await mqtt.connect({ clientId: '17', username: 'service', peer })
    expect(await device.publish('cars/17/a', 'x')).toBe(0)
    expect(await device.publish('cars/18/a', 'x')).toBe(REASON.notAuthorized)
  })

  test('a device outlasts a new secret of its user, and ends when the user is disabled', async () => {
    const { mqtt, world, codeOf } = await start('enforce', { certificateUser: 'fleet' })
    const device = await mqtt.connect({ clientId: '17', peer })
    world.put('fleet', [OWN], { secret: 'new' })
    await mqtt.run(REVIEW_MS)
    expect(await device.publish('cars/17/a', 'x')).toBe(0)
    world.put('fleet', [OWN], { isEnabled: false })
    expect(await device.ended()).toBe(REASON.notAuthorized)
    expect(await codeOf({ clientId: '17', peer })).toBe(REASON.notAuthorized)
  })
})

describe('permissions', () => {
  test('a refused publish is audited and not stored, and closes a connection of 3.1.1', async () => {
    const { mqtt, world, observer } = await start()
    const device = await mqtt.connect(as('fleet', '17'))
    for (let round = 0; round < 2; round++)
      expect(await device.publish('cars/18/a', 'foreign')).toBe(REASON.notAuthorized)
    const old = await mqtt.connect(as('fleet', '19', { version: 4 }))
    await expect(old.publish('cars/18/a', 'foreign')).rejects.toThrow('closed before puback')
    expect(await device.publish('cars/17/a', 'own')).toBe(0)
    expect(await observer.receive(1)).toEqual(['own'])
    expect(world.records[0]).toMatchObject({
      phrase: 'access refused',
      user: 'fleet',
      address: '127.0.0.1',
      method: 'mqtt/PUBLISH',
      resource: 'Mqtt:cars/18/a',
    })
  })

  test('a will needs Pub, a filter Sub, and a share also Sub on its group', async () => {
    const { mqtt, world, codeOf } = await start()
    world.put('reader', ['Sub Topic:cars', 'Sub Group:fines'])
    expect(await codeOf(as('reader', '1', { will: WILL }))).toBe(REASON.notAuthorized)
    const reader = await mqtt.connect(as('reader', '1'))
    for (const text of ['cars/#', '$share/fines/cars/+']) expect(await reader.subscribe(text)).toBe(1)
    for (const text of ['#', 'bikes', '$share/tolls/cars/+', '$share/fines/bikes'])
      expect(await reader.subscribe(text), text).toBe(REASON.notAuthorized)
  })

  test('an entry applies only at its source addresses', async () => {
    const { mqtt, world } = await start()
    world.put('site', ['Pub Topic:cars 10.0.0.0/8 fe80::/10'])
    const codes = []
    for (const host of ['::ffff:10.1.2.3', 'fe80::1%eth0', '192.0.2.1']) {
      const client = await mqtt.connect(as('site', host, { peer: { host } }))
      codes.push(await client.publish('cars/a', 'x'))
    }
    expect(codes).toEqual([0, 0, REASON.notAuthorized])
  })
})

describe('modes', () => {
  test('off checks and records nothing', async () => {
    const { mqtt, world } = await start('off')
    const client = await mqtt.connect(as('nobody', '1', { will: WILL }))
    expect([await client.subscribe('#'), await client.publish('a', 'x')]).toEqual([1, 0])
    expect(world.records).toEqual([])
  })

  test('log records and refuses nothing, and enforce then stops only the clients that it would refuse', async () => {
    const { mqtt, world, observer } = await start('log')
    const anonymous = await mqtt.connect({ will: WILL })
    const nosy = await mqtt.connect(as('fleet', '18'))
    const device = await mqtt.connect(as('fleet', '17'))
    expect([await nosy.subscribe('bikes/#'), await device.subscribe('cars/17/in')]).toEqual([1, 1])
    expect(await device.publish('cars/18/a', 'logged')).toBe(0)
    expect(world.records.map(({ phrase, method }) => [phrase, method])).toEqual(
      ['CONNECT', 'SUBSCRIBE', 'PUBLISH'].map((name) => ['access would be refused', `mqtt/${name}`]),
    )
    world.control.configure({ mode: 'enforce' })
    expect(await anonymous.ended()).toBe(REASON.busy)
    await observer.publish('bikes/a', 'denied')
    expect(await device.publish('cars/18/a', 'refused')).toBe(REASON.notAuthorized)
    expect(await device.publish('cars/17/a', 'allowed')).toBe(0)
    expect(await observer.receive(3)).toEqual(['logged', 'denied', 'allowed'])
    expect(nosy.payloads).toEqual([])
  })
})

describe('revocation', () => {
  test.each<[string, (world: World) => void]>([
    ['a deleted user', (world) => world.delete('fleet')],
    ['a replaced secret', (world) => world.put('fleet', [OWN], { secret: 'new' })],
    ['a lost permission for the will', (world) => world.put('fleet', [])],
  ])('%s ends an idle connection within a second, without its will', async (_what, revoke) => {
    const { mqtt, world, observer } = await start()
    const device = await mqtt.connect(as('fleet', '17', { will: WILL }))
    revoke(world)
    await mqtt.run(REVIEW_MS)
    expect(device.isEnded).toBe(true)
    await observer.publish('last', 'last')
    expect(await observer.receive(1)).toEqual(['last'])
  })

  test('a client that leaves before the review does not get its revoked will published', async () => {
    const { mqtt, world, observer } = await start()
    const device = await mqtt.connect(as('fleet', '17', { will: WILL }))
    world.put('fleet', [])
    device.drop()
    await mqtt.run(REVIEW_MS)
    expect([device.isEnded, observer.payloads]).toEqual([true, []])
  })

  test('a will that waits for its delay is discarded when it loses its permission', async () => {
    const { mqtt, world, observer } = await start()
    const { broker, clock } = mqtt.sim
    revokedWillsJob({ access: world.control, broker, clock, logger: new QuietLogger() }).start()
    for (const id of ['17', '18']) {
      const will = {
        topic: `cars/${id}/state`,
        payload: Buffer.from(id),
        properties: { willDelayInterval: 3 },
      }
      const device = await mqtt.connect(as('fleet', id, { ...PERSISTENT, will }))
      device.drop()
    }
    await mqtt.run(REVIEW_MS, 100)
    world.put('fleet', [OWN, '!Pub Mqtt:cars/17/*'])
    await mqtt.run(4_000, 100)
    expect(observer.payloads).toEqual(['18'])
    expect(world.records).toMatchObject([{ method: 'mqtt/WILL', resource: 'Mqtt:cars/17/state' }])
  })

  test('the next publish is refused at once, also under a name that was allowed', async () => {
    const { mqtt, world } = await start()
    const device = await mqtt.connect(as('fleet', '17'))
    expect(await device.publish('cars/17/a', 'x')).toBe(0)
    world.put('fleet', [])
    expect(await device.publish('cars/17/a', 'x')).toBe(REASON.notAuthorized)
  })

  test('a will is published if its permission returns before it is due', async () => {
    const { mqtt, world, observer } = await start()
    const { broker, clock } = mqtt.sim
    revokedWillsJob({ access: world.control, broker, clock, logger: new QuietLogger() }).start()
    await mqtt.connect(
      as('fleet', '17', { ...PERSISTENT, will: { ...WILL, properties: { willDelayInterval: 6 } } }),
    )
    world.put('fleet', [])
    await mqtt.run(2 * REVIEW_MS, 100)
    world.put('fleet', [OWN])
    await mqtt.run(7_000, 100)
    expect(observer.payloads).toEqual(['will'])
  })

  test('a revocation suspends only the denied subscription, until the permission returns', async () => {
    const { mqtt, world, observer } = await start()
    world.put('fleet', [OWN, 'Sub Topic:news'])
    const device = await mqtt.connect(as('fleet', '17'))
    for (const filter of ['news/#', 'cars/17/#']) await device.subscribe(filter)
    world.put('fleet', [OWN])
    await observer.publish('news/a', 'held')
    await observer.publish('cars/17/a', 'own')
    expect(await device.receive(1)).toEqual(['own'])
    world.put('fleet', [OWN, 'Sub Topic:news'])
    expect(await device.receive(2)).toEqual(['own', 'held'])
  })

  test('a session that resumes without a permission keeps its backlog and its unacknowledged messages', async () => {
    const { mqtt, world, observer } = await start()
    const options = as('fleet', '17', persistent('17', { receiveMaximum: 1 }))
    world.put('fleet', [OWN, 'Sub Topic:news'])
    const first = await mqtt.connect(options)
    first.acknowledges = false
    for (const filter of ['news/#', 'cars/17/#']) await first.subscribe(filter, { qos: 2 })
    for (const text of ['in flight', 'backlog']) await observer.publish('news/a', text, { qos: 2 })
    await first.receive(1)
    await first.disconnect()
    const suspensions = (): string[] =>
      Array.from(mqtt.sim.broker.machine.mqtt.byClientId.get('17')?.subscriptions.values() ?? [], (one) =>
        suspensionOf(world.control, one),
      )
    world.delete('fleet')
    expect(suspensions()).not.toContain('')
    world.put('fleet', [OWN])
    const device = await mqtt.connect(options)
    await observer.publish('cars/17/a', 'own')
    expect(await device.receive(1)).toEqual(['own'])
    expect(suspensions()).toEqual([expect.stringContaining('news'), ''])
    world.put('fleet', [OWN, 'Sub Topic:news'])
    expect(await device.receive(3)).toEqual(['own', 'in flight', 'backlog'])
  })

  test('a suspended subscription with a full window does not block the others', async () => {
    const { mqtt, world, observer } = await start()
    const options = as('fleet', '17', PERSISTENT)
    world.put('fleet', [OWN, 'Sub Topic:news'])
    const first = await mqtt.connect(options)
    first.acknowledges = false
    for (const filter of ['news/#', 'cars/17/#']) await first.subscribe(filter, { qos: 2 })
    const news = Array.from({ length: MQTT_IN_FLIGHT_MAX }, (_, at) => String(at))
    for (const text of news) await observer.publish('news/a', text)
    await first.receive(news.length)
    await first.disconnect()
    world.put('fleet', [OWN])
    const device = await mqtt.connect(options)
    await observer.publish('cars/17/a', 'own', { qos: 2 })
    expect(await device.receive(1)).toEqual(['own'])
    world.put('fleet', [OWN, 'Sub Topic:news'])
    expect(await device.receive(news.length + 1)).toEqual(['own', ...news])
  })

  test('the requests and connects of a user without Pub or Sub are paced', async () => {
    const { mqtt, world, codeOf } = await start()
    world.put('nobody', [])
    for (const user of ['fleet', 'nobody']) {
      const client = await mqtt.connect(as(user, user))
      client.send({
        cmd: 'unsubscribe',
        messageId: 1,
        unsubscriptions: Array.from({ length: 200 }, () => 'a'),
      })
      await client.next('unsuback')
    }
    expect([await codeOf(as('fleet', '1')), await codeOf(as('nobody', '2'))]).toEqual([0, REASON.busy])
    await mqtt.run(4_000, 100)
    expect(await codeOf(as('nobody', '2'))).toBe(0)
  })

  test('a share serves its other members while one is suspended, and keeps its backlog if it has none', async () => {
    const { mqtt, world, observer } = await start()
    for (const user of ['fleet', 'other']) world.put(user, ['Sub *'])
    const [device, other] = [await mqtt.connect(as('fleet', '17')), await mqtt.connect(as('other', '18'))]
    for (const client of [device, other]) await client.subscribe('$share/s/news')
    world.put('fleet', [])
    for (const text of ['1', '2', '3']) await observer.publish('news', text)
    expect((await other.receive(3)).toSorted()).toEqual(['1', '2', '3'])
    await other.disconnect()
    await observer.publish('news', 'kept')
    await mqtt.run(REVIEW_MS, 100)
    expect([device.payloads, mqtt.sim.broker.machine.faults()]).toEqual([[], []])
    world.put('fleet', ['Sub *'])
    expect(await device.receive(1)).toEqual(['kept'])
  })

  test('it covers a subscription that is still being committed', async () => {
    const { mqtt, world, observer } = await start()
    const device = await mqtt.connect(as('fleet', '17'))
    const [holder] = mqtt.holders
    Object.assign(holder ?? {}, { link: 'down' })
    device.send({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: 'cars/17/#', qos: 1 }] })
    await mqtt.run(50)
    world.put('fleet', [])
    await mqtt.run(REVIEW_MS)
    Object.assign(holder ?? {}, { link: 'up' })
    await device.next('suback')
    await observer.publish('cars/17/a', 'denied')
    await mqtt.run(REVIEW_MS, 100)
    expect(device.payloads).toEqual([])
  })

  test("a review checks the subscriptions only after a change of the client's own user", () => {
    const world = new World()
    world.put('fleet', [OWN])
    const quotas = { isAnySet: false, tryAdmit: () => undefined }
    const principal = world.control.principalOf('fleet', '::1')
    if ('reason' in principal) throw new Error(principal.message)
    const permissions = new ClientPermissions(
      { access: world.control, quotas, broker: { machine: { topic: () => undefined } } },
      { clientId: '17', host: '::1', hasSecret: true },
      principal,
    )
    let listings = 0
    const review = (): number => {
      expect(permissions.review(undefined, () => listings++)).toBeUndefined()
      return listings
    }
    expect(review()).toBe(0)
    world.put('other')
    expect(review()).toBe(0)
    world.put('fleet', [OWN, 'Pub Topic:a'])
    expect([review(), review()]).toEqual([1, 1])
  })
})

describe('a member that is behind', () => {
  test.each([
    ['accepts', [OWN], 0],
    ['refuses', undefined, REASON.badCredentials],
  ])('holds a CONNECT back, and %s it under the current users', async (_verb, entries, code) => {
    const { mqtt, world } = await start()
    world.isCurrent = false
    const client = mqtt.open()
    client.send(client.connectPacket(as('fleet', '17')))
    await mqtt.run(3_000, 100)
    expect(client.inbox).toEqual([])
    if (entries === undefined) world.delete('fleet')
    world.isCurrent = true
    world.control.observe()
    expect((await client.next('connack')).reasonCode).toBe(code)
  })

  test('refuses retryably what it cannot decide', async () => {
    const { world, codeOf } = await start()
    world.isCurrent = false
    expect(await codeOf(as('new-user', '1'))).toBe(REASON.unavailable)
    expect(await codeOf(as('fleet', '1'))).toBe(REASON.unavailable)
  })

  test('passes nothing either way, and then serves those who still have their rights', async () => {
    const { mqtt, world, observer } = await start()
    world.put('former', ['All *'])
    const device = await mqtt.connect(as('fleet', '17', { keepalive: 2 }))
    const former = await mqtt.connect(as('former', '1'))
    for (const client of [device, former]) await client.subscribe('cars/17/in')
    world.isCurrent = false
    await observer.publish('cars/17/in', 'in')
    device.send(device.publishPacket('cars/17/out', 'out'))
    former.send(former.publishPacket('cars/17/out', 'revoked'))
    await mqtt.run(5_000, 100)
    expect([device.inbox, former.inbox, observer.payloads]).toEqual([[], [], ['in']])
    world.delete('former')
    world.isCurrent = true
    expect(await device.receive(1)).toEqual(['in'])
    expect(await former.ended()).toBe(REASON.notAuthorized)
    expect([former.payloads, await observer.receive(2)]).toEqual([[], ['in', 'out']])
    expect(device.isEnded).toBe(false)
  })

  test('sends its clients to other members after a bounded time', async () => {
    const { mqtt, world } = await start()
    const device = await mqtt.connect(as('fleet', '17'))
    world.isCurrent = false
    await mqtt.run(CURRENT_WAIT_MS_MAX - 100, 100)
    expect(device.isEnded).toBe(false)
    await mqtt.run(2 * REVIEW_MS, 100)
    expect([device.isEnded, await device.ended()]).toEqual([true, REASON.busy])
  })
})

describe('quotas', () => {
  const quota = (
    scope: 'user' | 'topic',
    name: string,
    key: string,
    value: number,
  ): { settings: Settings } => ({
    settings: [{ scope, name, key, value }] as Settings,
  })

  test.each([
    ['user', 'fleet', 'cars/17/a'],
    ['topic', 'cars', 'cars/17/a'],
    ['topic', 'MQTT', 'bikes/17'],
  ] as const)('the rate of %s %s limits %s', async (scope, name, limited) => {
    const { mqtt, world } = await start('enforce', quota(scope, name, 'quota.bytesPerSecond', 1_000))
    for (const user of ['fleet', 'other']) world.put(user, ['Pub *'])
    const device = await mqtt.connect(as('fleet', '17'))
    const other = await mqtt.connect(as('other', '18'))
    expect(await device.publish(limited, Buffer.alloc(3_000))).toBe(0)
    device.send(device.publishPacket(limited, 'x'), device.publishPacket(limited, 'y'))
    expect(await other.publish(name === 'MQTT' ? 'cars/18' : 'bikes/18', 'x')).toBe(0)
    await mqtt.run(1_000, 100)
    expect(device.kinds).toEqual([])
    for (const messageId of [2, 3])
      expect(await device.next('puback')).toMatchObject({ messageId, reasonCode: 0 })
  })

  test('a connection counts from its first publish until it closes', async () => {
    const { mqtt } = await start('enforce', quota('user', 'fleet', 'quota.connections', 1))
    const second = await mqtt.connect(as('fleet', '2'))
    const first = await mqtt.connect(as('fleet', '1'))
    expect(await second.publish('bikes/a', 'not charged')).toBe(REASON.notAuthorized)
    expect(await first.publish('cars/1/a', 'x')).toBe(0)
    expect(await second.publish('cars/2/a', 'x')).toBe(REASON.quotaExceeded)
    await first.disconnect()
    expect(await second.publish('cars/2/a', 'x')).toBe(0)
  })
})
