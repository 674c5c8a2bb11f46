/** Restored and recovered groups rejoin through `cluster join`. */
import { expect, test } from 'vitest'
import { type ChangeRequest, commandOf } from '../../../src/admin/access/access-changes.ts'
import { drainIfRemoved } from '../../../src/cluster/growth/removal-watch.ts'
import {
  encodeCommand,
  MESSAGE_TYPE_DELAY,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_NORMAL,
} from '../../../src/broker/machine/index.ts'
import { bodyText, groupRequest, message, requestKey } from '../../support/simulated/sim-broker.ts'
import { NEVER, World } from './world.ts'

const CHANGE = { fenceMs: 200, dryRun: false }
/** Longer than the retention of the log. */
const LONG_RETENTION_MS = 1_000 * 3_600_000

const machine = (world: World, name: string) => world.at(name).sim.broker.machine
const extend = (world: World, topic: string, ...brokerGroups: readonly string[]) =>
  world.finish(world.at('a').admin.extend({ topics: [topic], all: false, brokerGroups, ...CHANGE }, NEVER))
const create = (world: World, topic: string, type: number, group = 'a') =>
  world.finish(world.at(group).sim.admin.createTopic(topic, type, 1))

async function changeUser(world: World, groups: string, request: object): Promise<void> {
  const command = encodeCommand(commandOf({ requestId: '', type: '', ...request } as ChangeRequest))
  for (const name of groups) await world.finish(world.at(name).sim.broker.log.propose(command))
}

/** What must be equal in all groups. */
async function shared(world: World, name: string): Promise<object> {
  const { groups, users, topics, forwards } = await world.inventory(name)
  const placements = topics.map((topic) => [
    topic.name,
    topic.messageType,
    topic.placement,
    topic.placementEpoch,
    topic.retentionMs,
  ])
  return {
    groups,
    users: users.map(({ name, digest }) => [name, digest]),
    forwards,
    placements: placements.sort((x, y) => (String(x) < String(y) ? -1 : 1)),
  }
}

/** `a` and `b` are joined, and share the topics `t` and `f` (FIFO) and the users `ann` and `bob`. */
async function start(...others: readonly string[]): Promise<World> {
  const world = await World.start('a', 'b', ...others)
  await create(world, 't', MESSAGE_TYPE_NORMAL)
  await create(world, 'f', MESSAGE_TYPE_FIFO)
  for (const name of ['ann', 'bob'])
    await changeUser(world, 'a', { change: 'createUser', name, secretKey: `first-of-${name}` })
  await world.join(['a', 'b'])
  for (const topic of ['t', 'f']) await extend(world, topic)
  await world.at('b').sim.send('t', ['saved'])
  return world
}

async function revoke(world: World): Promise<void> {
  await changeUser(world, 'ab', { change: 'deleteUser', name: 'bob' })
  await changeUser(world, 'ab', { change: 'updateUser', name: 'ann', secretKey: 'second-of-ann', graceMs: 0 })
}

function expectRevoked(world: World, groups: string): void {
  for (const name of groups) {
    expect(machine(world, name).users.user('bob')).toBeUndefined()
    expect(machine(world, name).users.user('ann')).toMatchObject({
      secret: 'second-of-ann',
      previousSecret: undefined,
    })
  }
}

test.each([
  ['restored', 'b-2'],
  ['recovered', 'b-1.r1-0123abcd'],
])('a %s group refuses sends and spreads nothing until it has rejoined', async (_how, clusterId) => {
  const world = await start()
  const backup = await world.backUp('b')
  await revoke(world)
  await world.restore(backup, clusterId)
  const { sim, admin } = world.at('b')
  await expect(sim.send('t', ['early'])).rejects.toThrow('cluster join')
  await expect(world.finish(admin.sync({ importFrom: [], dryRun: false }, NEVER))).rejects.toThrow(
    'has not rejoined',
  )
  await expect(extend(world, 'f')).rejects.toThrow('cannot extend')
  const { brokerGroups: directory, clusterChanges: changes } = sim.broker
  const reachability = () => [{ leaderId: 0, cause: 'removed', reportsRemoval: true }]
  await world.finish(
    drainIfRemoved({
      ownGroup: 'b',
      directory,
      changes,
      reachability,
      isLeading: () => true,
      logger: sim.logger,
    }),
  )
  expect(directory.groups.get('b')?.state).toBe('active')
  expect(await world.join(['b', 'a'], true)).toMatchObject({ rejoined: ['b'] })
  expect(machine(world, 'b').users.user('bob')).toBeDefined()

  expect(await world.join(['b', 'a'])).toMatchObject({ joined: [], rejoined: ['b'] })
  expectRevoked(world, 'ab')
  expect(await shared(world, 'b')).toEqual(await shared(world, 'a'))
  expect(machine(world, 'b').topic('f')?.placement).toMatchObject({ groups: ['a', 'b'] })
  await sim.send('t', ['late'])
  expect(sim.admin.describeTopic('t').summary.messageCount).toBe(2)
  expect(await world.join(['b', 'a'])).toMatchObject({ rejoined: [], changes: [] })
})

test('a rejoin that is interrupted at any call is finished by a repeat, and keeps every later change', async () => {
  const world = await start('c')
  await create(world, 'old', MESSAGE_TYPE_NORMAL)
  await extend(world, 'old')
  for (const name of 'ab') await world.finish(world.at(name).steps.startForward({ from: 't', to: 'old' }))
  const backup = await world.backUp('b')
  await revoke(world)
  await world.join(['a', 'c'])
  for (const name of 'ab') {
    await world.finish(world.at(name).steps.stopForward({ from: 't', to: 'old' }))
    await world.finish(
      world
        .at(name)
        .sim.admin.updateTopic({ name: 't', queueCount: 0, permission: 0, retentionMs: LONG_RETENTION_MS }),
    )
  }
  await create(world, 'new', MESSAGE_TYPE_FIFO)
  await world.finish(world.at('a').steps.startForward({ from: 'f', to: 'new' }))
  for (const topic of ['t', 'f', 'old']) await extend(world, topic)
  const before = await shared(world, 'a')
  for (let calls = 0, isDone = false; !isDone; calls += 3) {
    const clusterId = `b-${calls + 2}`
    await world.restore(backup, clusterId)
    world.callsLeft = calls
    isDone = await world.join(['b']).then(
      () => true,
      () => false,
    )
    world.callsLeft = Infinity
    await world.join(['b', 'c'])
    const groups = ['a-1', clusterId, 'c-1'].map((id) => expect.objectContaining({ clusterId: id }))
    for (const name of 'abc') expect(await shared(world, name)).toEqual({ ...before, groups })
  }
})

test('when all groups are restored, the newest backup prevails in any order', async () => {
  const world = await start()
  const older = await world.backUp('a')
  await world.at('b').sim.run(5_000, 100)
  await revoke(world)
  await world.finish(world.at('b').admin.drain({ group: 'a', cancel: false, ...CHANGE }, NEVER))
  const newer = await world.backUp('b')
  for (const backup of [older, newer]) await world.restore(backup)
  expect(await world.join(['a', 'b'])).toMatchObject({
    rejoined: ['a'],
    warnings: [expect.stringContaining('of b prevail')],
  })
  expectRevoked(world, 'ab')
  expect(await shared(world, 'a')).toEqual(await shared(world, 'b'))
  expect(machine(world, 'a').topic('f')?.placement?.groups).toEqual(['b'])
  await expect(world.at('a').sim.send('t', ['x'])).rejects.toThrow('is draining')
  await world.at('b').sim.send('t', ['x'])
})

test('a copy does not displace a group that runs, and replaces it at new addresses once it has stopped', async () => {
  const world = await start()
  await world.restore(await world.backUp('b'), 'b-2', 'elsewhere')
  await expect(world.join(['a', 'elsewhere'])).rejects.toThrow('b still runs with cluster id b-1')
  world.down.add('b')
  await world.join(['a', 'elsewhere'])
  expect(machine(world, 'a').brokerGroups.groups.get('b')).toMatchObject({
    clusterId: 'b-2',
    members: [{ peer: 'elsewhere:1' }],
  })
  world.down.clear()
  await expect(world.join(['a', 'b'])).rejects.toThrow('two groups are named b')
})

test('a backup from before the join rejoins with the users and the ordered topics of the cluster', async () => {
  const world = await World.start('a', 'b')
  const backup = await world.backUp('b')
  await create(world, 'f', MESSAGE_TYPE_FIFO)
  await world.join(['a', 'b'])
  await extend(world, 'f')
  await world.restore(backup)
  await world.join(['b', 'a'])
  expect(await shared(world, 'b')).toEqual(await shared(world, 'a'))
})

test('a restored group returns after a forced removal without its ordered keys', async () => {
  const world = await start()
  await world.restore(await world.backUp('b'))
  for (let round = 0; round < 2; round++) {
    await world.finish(world.at('a').admin.remove({ group: 'b', force: true, dryRun: false }, NEVER))
    expect((await world.join(['b', 'a'])).warnings).toEqual([expect.stringContaining('b had been removed')])
    expect(await shared(world, 'b')).toEqual(await shared(world, 'a'))
    expect(machine(world, 'b').topic('f')?.placement?.groups).toEqual(['a'])
  }
})

test('a topic whose type and write count changed after the backup keeps its messages', async () => {
  const world = await start()
  const backup = await world.backUp('b')
  const { admin } = world.at('a').sim
  const change = { messageType: MESSAGE_TYPE_DELAY, queueCount: 4, writeQueueCount: 2 }
  await world.finish(admin.updateTopic({ name: 't', ...change }))
  await expect(
    world.finish(admin.updateTopic({ name: 't', messageType: MESSAGE_TYPE_FIFO })),
  ).rejects.toThrow('in a cluster')
  await world.restore(backup)
  await world.join(['a', 'b'])
  expect(world.at('b').sim.admin.describeTopic('t').summary).toMatchObject({ ...change, messageCount: 1 })
})

test('a restored group rejoins with its own share of a static topic', async () => {
  const world = await start()
  for (const [name, logicalIds] of Object.entries({ a: [0, 2], b: [1] })) {
    const mapping = { epoch: 1, totalQueues: 3, logicalIds }
    await world.finish(world.at(name).sim.broker.classic.setQueueMapping('t', mapping))
  }
  const backup = await world.backUp('b')
  await world.finish(world.at('a').sim.admin.updateTopic({ name: 't', retentionMs: LONG_RETENTION_MS }))
  await world.restore(backup)
  await world.join(['a', 'b'])
  expect(machine(world, 'b').topic('t')).toMatchObject({ queueCount: 1, retentionMs: LONG_RETENTION_MS })
})

test('a restored group rejoins with the queues that were hidden after the backup, which have a backlog again', async () => {
  const world = await start()
  const update = (name: string, change: object) =>
    world.finish(world.at(name).sim.admin.updateTopic({ name: 't', ...change }))
  for (const name of 'ab') await update(name, { queueCount: 2 })
  const { classic } = world.at('b').sim.broker
  await world.finish(classic.send({ ...message('t', 'unread'), queueId: 1 }))
  await world.finish(
    classic.commitOffset({ requestKey: requestKey(), group: 'g', topic: 't', queueId: 1, offset: 0 }),
  )
  const backup = await world.backUp('b')
  await update('a', { writeQueueCount: 1, readQueueCount: 1 })
  await world.restore(backup)
  const { warnings } = await world.join(['a', 'b'])
  expect(warnings).toContainEqual(expect.stringContaining('topic t keeps 2 read queues in b'))
  expect(machine(world, 'b').topic('t')).toMatchObject({ writeQueueCount: 1, readQueueCount: 0 })
})

test('a restored group rejoins after a forward was stopped and its target got another type', async () => {
  const world = await start()
  const forward = { from: 't', to: 'u' }
  for (const name of 'ab') await create(world, 'u', MESSAGE_TYPE_NORMAL, name)
  await world.finish(world.at('b').steps.startForward(forward))
  const backup = await world.backUp('b')
  await world.finish(world.at('a').sim.admin.updateTopic({ name: 'u', messageType: MESSAGE_TYPE_DELAY }))
  await world.restore(backup)
  await world.join(['a', 'b'])
  expect(await shared(world, 'b')).toEqual(await shared(world, 'a'))
})

test('topics that were deleted or created again after the backup end with one placement, and keep their messages', async () => {
  const world = await start()
  await create(world, 'gone', MESSAGE_TYPE_FIFO)
  await extend(world, 'gone')
  const backup = await world.backUp('b')
  for (const topic of ['t', 'f', 'gone']) await world.finish(world.at('a').sim.admin.deleteTopic(topic))
  for (const topic of ['t', 'f']) await create(world, topic, MESSAGE_TYPE_FIFO)
  await world.restore(backup)
  expect((await world.join(['a', 'b'])).warnings).toEqual([
    expect.stringContaining('b keeps the messages of a former topic t'),
    expect.stringContaining('topic gone is only in b'),
  ])
  const { messageType, placement } = machine(world, 'b').topic('f') ?? {}
  expect([messageType, placement?.groups]).toEqual([MESSAGE_TYPE_FIFO, ['a']])
  expect(machine(world, 'a').topic('f')?.placement).toEqual(placement)
  expect(machine(world, 'a').topic('t')?.placement?.groups).toEqual(['a'])
  expect(world.at('b').sim.admin.describeTopic('t').summary.messageCount).toBe(1)
  expect(machine(world, 'b').topic('gone')?.placement?.groups).toEqual(['b'])
})

test('a consumer group that starts at the latest message misses nothing in a topic that a rejoin creates', async () => {
  const world = await start()
  const backup = await world.backUp('b')
  const poll = async (name: string): Promise<string[]> => {
    const { sim } = world.at(name)
    const messages = await world.finish(sim.receive({ topic: 'f', pollUntilMono: sim.clock.mono() + 100 }))
    return messages.map(bodyText)
  }
  await world.finish(world.at('a').sim.admin.deleteTopic('f'))
  await create(world, 'f', MESSAGE_TYPE_NORMAL)
  await world.finish(world.at('a').sim.admin.createGroup(groupRequest('g', 'latest', 0, 9)))
  expect(await poll('a')).toEqual([])
  await world.restore(backup)
  await world.join(['a', 'b'])
  await world.at('b').sim.send('f', ['before the first receive'])
  expect(await poll('b')).toEqual(['before the first receive'])
})

test('a group rejoins although the members at its lost site are unreachable', async () => {
  const world = await World.start('a', 'b')
  await world.join(['a', 'b'])
  world.lostPeers = ['lost:1']
  await world.restore(await world.backUp('b'))
  expect((await world.join(['a', 'b'])).rejoined).toEqual(['b'])
})

test('a sync leaves the kept copy of a former topic without the placement of its successor', async () => {
  const world = await start()
  const backup = await world.backUp('b')
  await world.finish(world.at('a').sim.admin.deleteTopic('t'))
  await create(world, 't', MESSAGE_TYPE_FIFO)
  await world.restore(backup)
  await world.join(['a', 'b'])
  const { changes } = await world.finish(world.at('a').admin.sync({ importFrom: [], dryRun: false }, NEVER))
  expect(changes).toEqual([])
  expect(machine(world, 'b').topic('t')?.placement).toBeUndefined()
})

test('a restored group takes the keys of a topic that its only owner has deleted', async () => {
  const world = await start()
  await world.restore(await world.backUp('b'))
  await world.finish(world.at('a').admin.remove({ group: 'b', force: true, dryRun: false }, NEVER))
  await world.join(['a', 'b'])
  expect(machine(world, 'b').topic('f')?.placement?.groups).toEqual(['a'])
  const backup = await world.backUp('b')
  await world.finish(world.at('a').sim.admin.deleteTopic('f'))
  await world.restore(backup, 'b-3')
  await world.join(['a', 'b'])
  expect(machine(world, 'b').topic('f')?.placement?.groups).toEqual(['b'])
})
