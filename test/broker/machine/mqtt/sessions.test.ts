import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { HOLDER_LEASE_MS } from '../../../../src/base/limits.ts'
import { MQTT_DENIED_WILLS_LEVEL } from '../../../../src/broker/machine/levels.ts'
import { connectOf, EXPIRY_MS, MqttScene, progressOf, publication } from '../support/mqtt-scene.ts'

const WILL = publication('state', 'offline', { isRetained: true })
let scene: MqttScene

beforeEach(() => {
  scene = new MqttScene()
})
afterEach(() => scene.check())

function expire(clientId: string, laterMs: number): void {
  scene.maintain({ type: 'expireSession', session: scene.session(clientId).id }, laterMs)
}

test('a session resumes after a restart with its backlog and its unacknowledged deliveries', () => {
  const connection = scene.connect('c')
  const subscription = scene.subscribe(connection, 'a/#')
  scene.publish(connection, 'a', '0', '1', '2')
  scene.batch([progressOf(subscription, 2, [1, 0])])
  scene.close(connection)
  scene.restart()
  expect(scene.batch([connectOf('c')], 'b')).toMatchObject([{ type: 'connected', isResumed: true }])
  const { fields, subscriptions } = scene.session('c')
  expect([[...fields.deliveries.keys()], subscriptions.get('a/#')?.fields.offset]).toEqual([[2, 1], 2])
  expect(scene.queued('a/#')).toEqual(['0', '1', '2'])
})

test('a subscription of QoS 0 resumes at the end of its queue', () => {
  const connection = scene.connect('c')
  const subscription = scene.subscribe(connection, 'a', { qos: 0 })
  scene.close(connection)
  scene.publish(scene.connect('p'), 'a', '0', '1')
  scene.connect('c')
  expect(subscription.fields.offset).toBe(2)
})

test.each([
  ['a clean start', { cleanStart: true }, EXPIRY_MS - 1],
  ['its expiry, even before the leader has noticed', {}, EXPIRY_MS],
])('a session and its filters end with %s', (_, changes, laterMs) => {
  const connection = scene.connect('c')
  scene.subscribe(connection, 'a')
  scene.close(connection)
  scene.one({ type: 'advance' }, laterMs)
  expect(scene.batch([connectOf('c', changes)])).toMatchObject([{ isResumed: false }])
  expect([scene.mqtt.filters.size, [...scene.machine.queues()].length]).toEqual([0, 1])
})

test('expiry counts only time with a leader, and only while the session is offline', () => {
  const connection = scene.connect('c')
  expire('c', 2 * EXPIRY_MS)
  scene.close(connection)
  scene.applyAfterPause([{ type: 'advance' }], 2 * EXPIRY_MS)
  expire('c', EXPIRY_MS - 1)
  expect(scene.mqtt.sessions.size).toBe(1)
  expire('c', 1)
  expect(scene.mqtt.sessions.size).toBe(0)
})

test('a close can end the session at once', () => {
  scene.close(scene.connect('c'), false, 0)
  scene.close(scene.connect('d', { sessionExpiryMs: 0 }))
  expect(scene.mqtt.sessions.size).toBe(0)
})

describe('a takeover', () => {
  test('first asks the holder to close, which can still report', () => {
    const old = scene.connect('c')
    const subscription = scene.subscribe(old, 'a')
    scene.publish(old, 'a', '0')
    scene.machine.takeEffects()
    expect(scene.outcome(connectOf('c'), 'b')).toBe('inUse')
    expect([scene.session('c').fields.eviction, scene.machine.takeEffects().mqttChanged]).toEqual([
      'takeover',
      [old],
    ])
    scene.batch([progressOf(subscription, 1)])
    scene.close(old)
    expect(scene.connect('c', {}, 'b')).not.toBe(old)
    expect([subscription.fields.offset, scene.session('c').fields.eviction]).toEqual([1, 'none'])
  })

  test('with force fences the old connection', () => {
    const old = scene.connect('c')
    const current = scene.connect('c', { force: true }, 'b')
    expect([scene.retain(old, 'a', 'x'), scene.retain(current, 'a', 'x')]).toEqual(['ended', 'ended'])
    expect(scene.queued()).toEqual([])
  })

  test('does not wait for a holder whose lease has expired', () => {
    scene.connect('c')
    scene.one({ type: 'advance' }, HOLDER_LEASE_MS)
    expect(scene.outcome(connectOf('c'), 'b')).toBe('connected')
  })

  test('by another user changes nothing', () => {
    const connection = scene.connect('c', { user: 'ann', will: WILL })
    expect(scene.outcome(connectOf('c', { user: 'bob', cleanStart: true, force: true }), 'b')).toBe(
      'otherUser',
    )
    expect(scene.session('c').fields).toMatchObject({ connection, eviction: 'none', user: 'ann' })
    expect(scene.queued()).toEqual([])
  })

  test('publishes the old will before anything of the new connection', () => {
    scene.connect('c', { will: WILL })
    scene.retain(scene.connect('c', { will: WILL, force: true }), 'state', 'online')
    expect([scene.queued(), scene.retained('state')]).toEqual([['offline', 'online'], 'online'])
  })
})

describe('a will', () => {
  test('reaches the topic, the subscribers and the retained messages when the connection ends', () => {
    scene.subscribe(scene.connect('s'), '#')
    const connection = scene.connect('c', { will: WILL })
    expect([scene.queued(), scene.retained('state')]).toEqual([[], undefined])
    scene.restart()
    scene.close(connection)
    expire('c', EXPIRY_MS)
    expect([scene.queued(), scene.queued('#'), scene.retained('state')]).toEqual([
      ['offline'],
      ['offline'],
      'offline',
    ])
  })

  test('is discarded by a normal close, and by a resumption within its delay', () => {
    scene.close(scene.connect('c', { will: WILL }), true)
    scene.close(scene.connect('d', { will: WILL, willDelayMs: 5_000 }))
    expire('d', 4_999)
    scene.close(scene.connect('d'))
    expire('d', EXPIRY_MS)
    expect([scene.queued(), scene.mqtt.held.size]).toEqual([[], 0])
  })

  test.each([5_000, 2 * EXPIRY_MS])(
    'with a delay of %i ms is published once, by the end of the session',
    (willDelayMs) => {
      scene.close(scene.connect('c', { will: WILL, willDelayMs }))
      const step = { type: 'expireSession', session: scene.session('c').id } as const
      scene.maintain(step, Math.min(willDelayMs, EXPIRY_MS) - 1)
      expect(scene.queued()).toEqual([])
      scene.maintain(step, 1)
      expect([scene.queued(), scene.mqtt.sessions.size]).toEqual([
        ['offline'],
        Number(willDelayMs < EXPIRY_MS),
      ])
      scene.maintain(step, EXPIRY_MS)
      expect(scene.queued()).toEqual(['offline'])
    },
  )

  test('that is delayed is published by a clean start and by the deletion of its session', () => {
    scene.close(scene.connect('c', { will: WILL, willDelayMs: 5_000 }))
    scene.connect('c', { will: publication('state', 'deleted'), willDelayMs: 5_000, cleanStart: true })
    scene.maintain({ type: 'deleteSession', session: scene.session('c').id })
    expect([scene.queued(), scene.mqtt.byConnection.size]).toEqual([['offline', 'deleted'], 0])
  })

  test('is published although the leader discards the will that it has replaced', () => {
    const connection = scene.connect('c', { will: WILL })
    const { id, fields } = scene.session('c')
    const outdated = { type: 'discardWill', session: id, will: fields.will } as const
    scene.close(connection, true)
    const successor = scene.connect('c', { will: publication('state', 'replacement') })
    scene.maintain(outdated)
    scene.close(successor)
    expect(scene.queued()).toEqual(['replacement'])
  })

  test('is published although the previous will of its session was denied', () => {
    scene.one({ type: 'activate', level: MQTT_DENIED_WILLS_LEVEL })
    const connection = scene.connect('c', { will: WILL })
    const { id, fields } = scene.session('c')
    scene.maintain({ type: 'denyWill', session: id, will: fields.will, isDenied: true })
    scene.close(connection)
    scene.close(scene.connect('c', { will: publication('state', 'allowed') }))
    expect(scene.queued()).toEqual(['allowed'])
  })

  test('reaches subscribers after its topic was deleted', () => {
    scene.subscribe(scene.connect('s'), '#')
    const connection = scene.connect('c', { will: WILL })
    scene.one({ type: 'deleteTopic', name: 'MQTT' })
    scene.close(connection)
    expect(scene.queued('#')).toEqual(['offline'])
  })
})
