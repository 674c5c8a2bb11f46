import { afterEach, beforeEach, expect, test } from 'vitest'
import { logPosition } from '../../../../src/base/brand.ts'
import type { StoredPublication } from '../../../../src/broker/machine/mqtt/operations.ts'
import { storedMessage } from '../support/messages.ts'
import { connectOf, found, MqttScene, publication } from '../support/mqtt-scene.ts'

let scene: MqttScene
let connection: number

beforeEach(() => {
  scene = new MqttScene()
  connection = scene.connect('p')
})
afterEach(() => scene.check())

function publish(message: StoredPublication, receipt = 0): string | undefined {
  return scene.outcome({ type: 'publish', connection, receipt, message })
}

test('a message enters its topic and the queue of each matching filter once, from the subscription on', () => {
  scene.publish(connection, 'a/b', 'early')
  const { feed } = scene.subscribe(connection, 'a/+')
  scene.subscribe(scene.connect('other'), 'a/+')
  scene.subscribe(connection, 'a')
  scene.machine.takeEffects()
  scene.publish(connection, 'a/b', 'late')
  expect([scene.queued(), scene.queued('a/+'), scene.queued('a')]).toEqual([['early', 'late'], ['late'], []])
  expect(scene.machine.takeEffects()).toMatchObject({ mqttChanged: [feed], arrived: new Set([1]) })
})

test('a packet id of QoS 2 stores one message until it is released, also across connections and restarts', () => {
  const release = (): string | undefined => scene.outcome({ type: 'release', connection, receipt: 7 })
  publish(publication('a', 'first'), 7)
  scene.close(connection)
  scene.restart()
  connection = scene.connect('p')
  expect([publish(publication('a', 'repeat'), 7), release(), release()]).toEqual([
    'done',
    'done',
    'noReceipt',
  ])
  publish(publication('a', 'second'), 7)
  expect(scene.queued()).toEqual(['first', 'second'])
})

test('a retained message is replaced by the next, and deleted by an empty one that is still delivered', () => {
  scene.subscribe(connection, 'a')
  scene.retain(connection, 'a', 'old')
  scene.retain(connection, 'a', 'new')
  scene.publish(connection, 'a', 'plain')
  expect([scene.retained('a'), scene.mqtt.held.size]).toEqual(['new', 1])
  scene.retain(connection, 'a', '')
  expect([scene.mqtt.heldBytes, scene.queued('a')]).toEqual([0, ['old', 'new', 'plain', '']])
})

test('a deletion removes only the retained message that it names, and no will', () => {
  scene.connect('c', { will: publication('a', 'will') })
  scene.retain(connection, 'a', 'old')
  const stale = [...scene.mqtt.held.keys()]
  scene.retain(connection, 'a', 'new')
  for (const message of stale) scene.maintain({ type: 'deleteRetained', message })
  expect(scene.mqtt.held.size).toBe(2)
  scene.maintain({ type: 'deleteRetained', message: found(scene.mqtt.retained.get('a')).id })
  expect(scene.retained('a')).toBeUndefined()
})

test('neither a rising floor nor a compaction passes a held message until it has been moved up', () => {
  scene.retain(connection, 'a', 'kept')
  const { id, fields } = found(scene.mqtt.retained.get('a'))
  const [before, target] = [fields.position, logPosition(1_000_000)]
  scene.skipTo(target)
  expect(scene.one({ type: 'compact', position: target })).toEqual({ type: 'changedMeanwhile' })
  scene.maintain({ type: 'moveHeld', message: id, stored: storedMessage(1, 'of another size') })
  scene.one({ type: 'floor', rising: target, position: target })
  expect(scene.machine.floors).toEqual({ position: before, rising: before })
  scene.maintain({ type: 'moveHeld', message: id, stored: storedMessage(1, 'kept') })
  scene.one({ type: 'floor', rising: target, position: target })
  expect([scene.machine.floor, scene.retained('a')]).toEqual([target, 'kept'])
})

test.each<[string, Partial<StoredPublication>]>([
  ['a wildcard', { name: 'a/+' }],
  ['no header', { stored: new Uint8Array(3) }],
  ['a wrong length', { stored: storedMessage(1).subarray(0, -1) }],
])('a message or a will with %s is refused', (_, changes) => {
  const message = publication('a', 'x', changes)
  expect([publish(message), scene.outcome(connectOf('c', { will: message }))]).toEqual([
    'malformed',
    'malformed',
  ])
  expect([scene.queued(), scene.mqtt.sessions.size]).toEqual([[], 1])
})

test('a receipt that is no packet id is refused', () => {
  expect(publish(publication('a', 'x'), 0x1_0000)).toBe('malformed')
})

test("a bridge's state is malformed below level 15", () => {
  expect(publish(publication('$SYS/broker/connection/p/state', '1'))).toBe('malformed')
})
