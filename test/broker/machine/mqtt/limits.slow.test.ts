/** The limits that `apply` enforces. The largest are reached by padding the counts. */
import { beforeEach, expect, test } from 'vitest'
import * as limits from '../../../../src/base/mqtt/mqtt-limits.ts'
import { MQTT_LARGE_SESSIONS_LEVEL, OWNER_SHARES_LEVEL } from '../../../../src/broker/machine/levels.ts'
import type { Operation, StoredPublication } from '../../../../src/broker/machine/mqtt/operations.ts'
import { connectOf, MqttScene, progressOf, publication, subscribeOf } from '../support/mqtt-scene.ts'

let scene: MqttScene
let connection: number

beforeEach(() => {
  scene = new MqttScene()
  connection = scene.connect('c')
})

function padTo(rows: Map<number, unknown>, size: number): void {
  for (let id = -1; rows.size < size; id--) rows.set(id, undefined)
}

/** Applies one operation more than `max`. Only the last may be refused, and its refusal is returned. */
function refusalAfter(max: number, operation: (at: number) => Operation<StoredPublication>): unknown {
  const results = scene.batch(Array.from({ length: max + 1 }, (_, at) => operation(at)))
  expect(results.findIndex(({ type }) => type === 'refused')).toBe(max)
  return results.at(-1)?.type === 'refused' && results.find((one) => one.type === 'refused')?.refusal
}

test('at the limit of sessions, only known clients connect', () => {
  padTo(scene.mqtt.sessions, limits.MQTT_SESSIONS_MAX - 1)
  expect(refusalAfter(1, (at) => connectOf(`new${at}`))).toBe('sessionLimit')
  expect(scene.outcome(connectOf('c', { force: true, cleanStart: true }))).toBe('connected')
})

test('at the limit of filters, only known filters are subscribed to', () => {
  padTo(scene.mqtt.filters, limits.MQTT_FILTERS_MAX - 1)
  expect(refusalAfter(1, (at) => subscribeOf(connection, `a/${at}`))).toBe('filterLimit')
  expect(scene.outcome(subscribeOf(scene.connect('d'), 'a/0'))).toBe('subscribed')
})

test('subscriptions are limited for a session and in total, and can still be replaced', () => {
  const max = limits.MQTT_SESSION_SUBSCRIPTIONS_MAX
  expect(refusalAfter(max, (at) => subscribeOf(connection, `a/${at}`))).toBe('subscriptionLimit')
  const other = scene.connect('d')
  padTo(scene.mqtt.subscriptions, limits.MQTT_SUBSCRIPTIONS_MAX - 1)
  expect(refusalAfter(1, (at) => subscribeOf(other, `a/${at}`))).toBe('subscriptionLimit')
  expect(scene.outcome(subscribeOf(connection, 'a/0'))).toBe('subscribed')
})

test('from level 15, a session is limited in its shares and in the size of its list', () => {
  scene.one({ type: 'activate', level: MQTT_LARGE_SESSIONS_LEVEL })
  const max = limits.MQTT_SESSION_SUBSCRIPTIONS_MAX
  expect(refusalAfter(max, (at) => subscribeOf(connection, `$share/s/${at}`))).toBe('subscriptionLimit')
  scene.session('c').listBytes = limits.MQTT_SESSION_LIST_BYTES_MAX - 2 * (limits.MQTT_LIST_ITEM_BYTES + 1)
  expect(refusalAfter(2, (at) => subscribeOf(connection, `${at}`))).toBe('subscriptionLimit')
  scene.outcome({ type: 'unsubscribe', connection, text: '0' })
  scene.subscribe(connection, '2')
})

test('a large session ends in steps, and frees its client id and its shares at once', () => {
  scene.one({ type: 'activate', level: MQTT_LARGE_SESSIONS_LEVEL })
  const length = limits.MQTT_STEP_SUBSCRIPTIONS_MAX + 5
  scene.batch(Array.from({ length }, (_, at) => subscribeOf(connection, `a/${at}`)))
  const { id } = scene.subscribe(connection, '$share/s/a').session
  scene.close(connection, false, 0)
  expect(scene.mqtt.subscriptions.size).toBe(5)
  expect(scene.reload().mqtt.byClientId.size).toBe(0)
  expect(scene.batch([connectOf('c')])).toMatchObject([{ isResumed: false }])
  scene.check()
  scene.maintain({ type: 'expireSession', session: id })
  expect([scene.mqtt.filters.size, scene.mqtt.sessions.size, scene.mqtt.byClientId.size]).toEqual([0, 1, 1])
  scene.check()
})

test('the shapes of one first level are limited, also after a restart', () => {
  const shaped = (at: number): string =>
    [
      'a',
      ...(at + 1)
        .toString(2)
        .split('')
        .map((bit) => (bit === '1' ? '+' : 'x')),
    ].join('/')
  const other = scene.connect('d')
  const max = limits.MQTT_SHAPES_MAX
  expect(refusalAfter(max, (at) => subscribeOf(at % 2 === 0 ? connection : other, shaped(at)))).toBe(
    'shapeLimit',
  )
  scene.restart()
  const outcomes = ['a/#', 'b/#', 'a/+/y', 'a/plain'].map((text) =>
    scene.outcome(subscribeOf(connection, text)),
  )
  expect(outcomes).toEqual(['shapeLimit', 'subscribed', 'subscribed', 'subscribed'])
  scene.batch([{ type: 'unsubscribe', connection, text: shaped(0) }])
  expect(scene.outcome(subscribeOf(connection, 'a/#'))).toBe('subscribed')
})

test('the shares of a filter, their members and their windows are limited', () => {
  const shares = limits.MQTT_FILTER_SHARES_MAX
  expect(refusalAfter(shares, (at) => subscribeOf(connection, `$share/${at}/a`))).toBe('shareLimit')
  const members = limits.MQTT_SHARE_MEMBERS_MAX
  scene.batch(Array.from({ length: members }, (_, at) => connectOf(`m${at}`)))
  const connections = [...scene.mqtt.byConnection.keys()]
  expect(refusalAfter(members, (at) => subscribeOf(connections[at] ?? 0, '$share/g/b'))).toBe('shareLimit')
  const { fields } = scene.subscribe(connection, '$share/g/b', { window: 65_535 })
  expect(fields.window).toBe(limits.MQTT_SHARE_WINDOW_MAX)
  scene.check()
})

test('at the limit of retained messages, they can be replaced and deleted, and an accepted will is retained', () => {
  const will = publication('will', 'offline', { isRetained: true })
  const dying = scene.connect('d', { will })
  scene.retain(connection, 'a', 'old')
  scene.mqtt.retained.size = limits.MQTT_RETAINED_MAX
  expect(scene.outcome(connectOf('e', { will }))).toBe('retainedLimit')
  const outcomes = [
    ['b', 'x'],
    ['b', ''],
    ['a', 'new'],
  ].map(([name = '', body = '']) => scene.retain(connection, name, body))
  expect(outcomes).toEqual(['retainedLimit', 'done', 'done'])
  scene.close(dying)
  expect([scene.retained('will'), scene.queued()]).toEqual(['offline', ['old', '', 'new', 'offline']])
})

test('at the limit of receipts, only publishes of QoS 2 are refused', () => {
  Object.assign(scene.mqtt, { receipts: limits.MQTT_RECEIPTS_MAX - 1 })
  const message = publication('a', 'x')
  expect(refusalAfter(1, (at) => ({ type: 'publish', connection, receipt: at + 1, message }))).toBe(
    'receiptLimit',
  )
  scene.publish(connection, 'a', 'y')
  expect(scene.queued()).toEqual(['x', 'y'])
})

test('a session records no more deliveries than a connection has in flight', () => {
  const subscription = scene.subscribe(connection, 'a')
  const report = (start: number, count: number): string | undefined =>
    scene.outcome(
      progressOf(
        subscription,
        0,
        Array.from({ length: count }, (_, at) => start + at),
      ),
    )
  const max = limits.MQTT_IN_FLIGHT_MAX
  expect([report(0, max), report(max, max), report(0, max + 1)]).toEqual(['done', 'done', 'malformed'])
  scene.check()
})

const shapedFilter = (at: number): string =>
  `cars/${(at + 1).toString(2).replaceAll('1', '+/').replaceAll('0', 'x/')}end`

test.each([
  ['shapeLimit', 228, shapedFilter],
  ['shareLimit', 57, (at: number): string => `$share/${at}/a`],
])('one client stops before %s, which leaves room for its user and for others', (refusal, share, textOf) => {
  scene.one({ type: 'activate', level: OWNER_SHARES_LEVEL })
  const greedy = scene.connect('17', { user: 'fleet' })
  expect(refusalAfter(share, (at) => subscribeOf(greedy, textOf(at)))).toBe(refusal)
  scene.restart()
  expect(scene.outcome(subscribeOf(greedy, textOf(share)))).toBe(refusal)
  const second = scene.connect('18', { user: 'fleet' })
  const results = scene.batch(Array.from({ length: 40 }, (_, at) => subscribeOf(second, textOf(300 + at))))
  expect([results[0]?.type, results.at(-1)?.type]).toEqual(['subscribed', 'refused'])
  scene.subscribe(scene.connect('service', { user: 'backend' }), textOf(400))
  scene.check()
})

test('holdings from before the shares are kept, and follow a session to its user and a filter to its next subscriber', () => {
  scene.batch(Array.from({ length: 250 }, (_, at) => subscribeOf(connection, shapedFilter(at))))
  scene.retain(connection, 'old', 'x')
  scene.one({ type: 'activate', level: OWNER_SHARES_LEVEL })
  connection = scene.connect('c', { user: 'fleet', force: true })
  scene.retain(connection, 'new', 'x')
  expect([0, 250].map((at) => scene.outcome(subscribeOf(connection, shapedFilter(at))))).toEqual([
    'subscribed',
    'shapeLimit',
  ])
  scene.subscribe(scene.connect('d', { user: 'other' }), shapedFilter(0))
  scene.close(connection, false, 0)
  scene.check()
  const held = (): number[][] =>
    Object.values(scene.mqtt.holdings).map((table) =>
      ['', 'fleet', 'other'].map((user) => table.ofUser({ user, clientId: '' })),
    )
  const before = held()
  expect(before.slice(0, 4)).toEqual([
    [0, 0, 1],
    [0, 0, 1],
    [0, 0, 1],
    [1, 1, 0],
  ])
  scene.restart()
  expect(held()).toEqual(before)
})
