import { expect, test } from 'vitest'
import { BROKER_GROUPS_MAX, type KnownGroup } from '../../../../src/base/cluster/broker-groups.ts'
import type { Command } from '../../../../src/broker/machine/commands.ts'
import { joinAs, knownGroup, place, placement } from '../support/cluster.ts'
import { Scene } from '../support/scene.ts'

const DONE = { type: 'done' }
const CONFLICT = { code: 'CONDITION_FAILED' }

function other(name: string, change: Partial<KnownGroup> = {}): Command {
  return { type: 'setBrokerGroup', group: { ...knownGroup(name), ...change }, isOwn: false }
}

function joined(): Scene {
  const scene = new Scene()
  scene.apply([other('b'), joinAs('a'), place('orders', placement(1, 'a'))])
  return scene
}

test('groups and placements survive a restart with the same digest', () => {
  const scene = joined()
  scene.apply([other('c', { state: 'draining' }), place('orders', placement(2, 'a', 'ab'))])
  const { digest } = scene
  scene.restart()
  const { groups, own } = scene.machine.brokerGroups
  expect([...groups.values()]).toEqual([knownGroup('a'), knownGroup('b'), knownGroup('c', 'draining')])
  expect(own).toEqual(knownGroup('a'))
  expect(scene.machine.topic('orders')?.placement).toEqual(placement(2, 'a', 'ab'))
  expect([scene.digest, scene.tableDigest()]).toEqual([digest, digest])
})

test('a group name with @ needs level 11', () => {
  const atLevel = (level: number): unknown =>
    new Scene().apply([{ type: 'activate', level }, joinAs('east@a')])[1]
  expect([atLevel(10), atLevel(11)]).toMatchObject([{ code: 'BAD_REQUEST' }, DONE])
})

test('a refresh of addresses undoes neither a drain, a replacement nor a removal', () => {
  const scene = joined()
  const members = [{ id: 7, peer: 'x:1', client: 'x:2' }]
  const refresh = { type: 'updateBrokerGroup', name: 'b', clusterId: 'id-b', state: null, members } as const
  scene.apply([{ ...refresh, state: 'draining', members: null }, refresh])
  expect(scene.machine.brokerGroups.groups.get('b')).toMatchObject({ state: 'draining', members })
  expect(scene.apply([other('b', { clusterId: 'restored' }), refresh])).toMatchObject([DONE, CONFLICT])
  expect(scene.apply([{ type: 'forgetBrokerGroup', name: 'b' }, refresh])).toMatchObject([DONE, CONFLICT])
  expect([...scene.reload().brokerGroups.groups.keys()]).toEqual(['a'])
})

test('a group takes another name only after it has left, which removes all groups and placements', () => {
  const scene = joined()
  scene.drain()
  expect(scene.apply([joinAs('z'), other('a')])).toMatchObject([CONFLICT, CONFLICT])
  scene.one({ type: 'forgetBrokerGroup', name: 'a' })
  expect(scene.machine.brokerGroups.groups.size).toBe(0)
  expect(scene.machine.topic('orders')?.placement).toBeUndefined()
  expect(scene.one(place('orders', placement(1, 'z')))).toMatchObject({ code: 'ILLEGAL_OPERATION' })
  // The rows return under their old keys before the deletions are written.
  scene.apply([joinAs('z'), other('a'), place('orders', placement(1, 'z'))])
  scene.restart()
  expect([...scene.machine.brokerGroups.groups.keys()]).toEqual(['a', 'z'])
  expect(scene.machine.topic('orders')?.placement).toEqual(placement(1, 'z'))
})

test('a placement is set by compare-and-set, copied only forwards, and can be repeated', () => {
  const replies = joined().apply([
    place('orders', placement(2, 'a', 'ab'), 1),
    place('orders', placement(2, 'a', 'ab'), 1),
    place('orders', placement(2, 'a', 'ac'), 1),
    place('orders', placement(4, 'a'), 3),
    place('orders', placement(5, 'b')),
    place('orders', placement(5, 'a')),
    place('orders', placement(4, 'a')),
    place('missing', placement(1, 'a')),
  ])
  const missing = { code: 'TOPIC_NOT_FOUND' }
  expect(replies).toMatchObject([DONE, DONE, CONFLICT, CONFLICT, DONE, CONFLICT, CONFLICT, missing])
})

test('a placement is deleted with its topic', () => {
  const scene = joined()
  scene.drain()
  scene.one({ type: 'deleteTopic', name: 'orders' })
  scene.one({ type: 'createTopic', name: 'orders', messageType: 2, queueCount: 1 })
  expect(scene.reload().topic('orders')?.placement).toBeUndefined()
})

test.each<[Command, string]>([
  [other('a b'), 'consists of letters'],
  [other('b', { clusterId: '' }), 'cluster id has 1 to 300 characters'],
  [other('b', { members: [] }), '1 to 9 members'],
  [other('b', { members: [...knownGroup('b').members, ...knownGroup('b').members] }), 'appears twice'],
  [other('b', { members: [{ id: 1, peer: 'x'.repeat(301), client: 'x' }] }), 'peer address has 1 to 300'],
  [place('orders', placement(2, '')), '1 to 256 broker groups'],
  [place('orders', placement(2, 'ba')), 'sorted and distinct'],
  [place('orders', placement(2, 'a', 'bb')), 'sorted and distinct'],
  [place('orders', placement(1, 'b'), 1), 'above the expected epoch 1'],
])('invalid command %# is refused: $1', (command, reason) => {
  const scene = joined()
  expect(scene.one(command)).toMatchObject({ code: 'BAD_REQUEST', message: expect.stringContaining(reason) })
  expect(scene.machine.brokerGroups.groups.get('b')).toEqual(knownGroup('b'))
})

test('a full directory refuses another group and still updates a recorded one', () => {
  const scene = joined()
  scene.apply(Array.from({ length: BROKER_GROUPS_MAX - 2 }, (_, n) => other(`g${n}`)))
  expect(scene.apply([other('extra'), other('b')])).toMatchObject([{ code: 'LIMIT_REACHED' }, DONE])
})

test('a group of eleven members needs level 15', () => {
  const members = Array.from({ length: 11 }, (_, id) => ({ id, peer: 'x:1', client: 'x:2' }))
  const atLevel = (level: number): unknown =>
    new Scene().apply([{ type: 'activate', level }, other('b', { members })])[1]
  expect([atLevel(14), atLevel(15)]).toMatchObject([{ code: 'BAD_REQUEST' }, DONE])
})
