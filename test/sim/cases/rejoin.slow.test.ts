/** After a failover or a restore of several groups, the freshest change prevails, and no message is deleted. */
import { expect, test } from 'vitest'
import { RETENTION_KINDS } from '../../../src/base/attributes/topic.ts'
import { type ChangeRequest, commandOf } from '../../../src/admin/access/access-changes.ts'
import { PERMISSION_READ } from '../../../src/broker/api/catalog.ts'
import {
  encodeCommand,
  MESSAGE_TYPE_FIFO,
  MESSAGE_TYPE_NORMAL,
  MESSAGE_TYPE_TRANSACTION,
} from '../../../src/broker/machine/index.ts'
import { SettingsOperations } from '../../../src/broker/settings/settings-operations.ts'
import { readForkTime } from '../../../src/cluster/growth/fork-time.ts'
import { FAILOVER, writeFailovers } from '../../../src/dledger/membership/failover-history.ts'
import { RejoinReport } from '../../../src/ops/deploy/rejoin-report.ts'
import type { Operator } from '../../../src/ops/operator.ts'
import { bodyText, groupRequest, half, message, requestKey } from '../../support/simulated/sim-broker.ts'
import { type Backup, NEVER, World } from '../../cluster/growth/world.ts'

const HOUR_MS = 3_600_000

const machine = (world: World, name: string) => world.at(name).sim.broker.machine
const admin = (world: World, name: string) => world.at(name).sim.admin
const sync = (world: World, name: string) =>
  world.finish(world.at(name).admin.sync({ importFrom: [], dryRun: false }, NEVER))
const pass = (world: World, groups: string, ms: number) =>
  Promise.all(Array.from(groups, (name) => world.at(name).sim.run(ms, 1_000)))

async function changeUser(world: World, groups: string, request: object): Promise<void> {
  const command = encodeCommand(commandOf({ requestId: '', type: '', ...request } as ChangeRequest))
  for (const name of groups) await world.finish(world.at(name).sim.broker.log.propose(command))
}

async function createTopic(world: World, groups: string, topic: string, type: number): Promise<void> {
  for (const name of groups) await world.finish(admin(world, name).createTopic(topic, type, 1))
  if (type !== MESSAGE_TYPE_FIFO) return
  const placement = { epoch: 1, groups: Array.from(groups), next: undefined }
  for (const name of groups)
    await world.finish(world.at(name).steps.place({ topic, expectedEpoch: null, placement }))
}

async function recreateTopic(world: World, groups: string, type: number): Promise<void> {
  for (const name of groups) await world.finish(admin(world, name).deleteTopic('t'))
  await createTopic(world, groups, 't', type)
}

async function bodiesIn(world: World, name: string): Promise<string[]> {
  await world.finish(admin(world, name).createGroup(groupRequest('reader', 'earliest', 0, 9)))
  return (await world.finish(world.at(name).sim.receive({ group: 'reader' }))).map(bodyText)
}

/** Joined groups with the users `ann` and `bob`, and the topic `t`. */
async function start(groups = 'ab', type = MESSAGE_TYPE_NORMAL): Promise<World> {
  const world = await World.start(...Array.from(groups))
  await world.join(Array.from(groups))
  for (const name of ['ann', 'bob'])
    await changeUser(world, groups, { change: 'createUser', name, secretKey: `first-of-${name}` })
  await createTopic(world, groups, 't', type)
  return world
}

test.each([
  ['a', 'b'],
  ['b', 'a'],
])('if the standby of %s lagged, the users, settings and topics of %s prevail', async (stale, fresh) => {
  const world = await start('ab', MESSAGE_TYPE_FIFO)
  const lagging = await world.backUp(stale)
  await recreateTopic(world, 'ab', MESSAGE_TYPE_NORMAL)
  await world.at(fresh).sim.send('t', ['newer'])
  await changeUser(world, 'ab', { change: 'deleteUser', name: 'bob' })
  await changeUser(world, 'ab', { change: 'updateUser', name: 'ann', secretKey: 'second-of-ann', graceMs: 0 })
  const checks = { scope: 'group', name: '', key: 'transactions.checksMax', value: 3 } as const
  await world.finish(new SettingsOperations(world.at(fresh).sim.broker).change(requestKey(), [checks], false))
  await world.failOver([await world.backUp(fresh), lagging])

  const { changes } = await world.join(['a', 'b'])
  expect(await bodiesIn(world, fresh)).toEqual(['newer'])
  for (const name of 'ab') {
    expect(machine(world, name).users.user('bob')).toBeUndefined()
    expect(machine(world, name).users.user('ann')?.secret).toBe('second-of-ann')
    expect(machine(world, name).settings()).toEqual([checks])
    expect(machine(world, name).topic('t')?.messageType).toBe(MESSAGE_TYPE_NORMAL)
  }
  expect(changes).toEqual([
    'record a as active with cluster id a-1.r1-0123abcd in all groups',
    'record b as active with cluster id b-1.r1-0123abcd in all groups',
    `copy user ann from ${fresh} to ${stale}`,
    `delete user bob in ${stale}`,
    expect.stringContaining(`delete the empty topic t in ${stale}`),
    `create topic t in ${stale}`,
    `update setting transactions.checksMax in ${stale}`,
    `let ${stale} take sends again`,
  ])
})

test('a backup prevails over a recovered group that lagged further', async () => {
  const world = await start()
  const lagging = await world.backUp('a')
  await changeUser(world, 'ab', { change: 'deleteUser', name: 'bob' })
  await world.restore(await world.backUp('b'))
  await world.failOver([lagging])
  expect(await world.join(['a', 'b'])).toMatchObject({ rejoined: ['a'] })
  expect(machine(world, 'a').users.user('bob')).toBeUndefined()
})

test('groups that cannot tell their time are ordered by their latest change, with a warning', async () => {
  const world = await start()
  const lagging = await world.backUp('a')
  await changeUser(world, 'ab', { change: 'updateUser', name: 'ann', secretKey: 'second-of-ann', graceMs: 0 })
  await world.failOver([{ ...lagging, lastIndex: 0 }, await world.backUp('b')])
  expect((await world.join(['a', 'b'])).warnings).toEqual([
    expect.stringContaining('the state of a is unknown'),
  ])
  expect(machine(world, 'a').users.user('ann')?.secret).toBe('second-of-ann')
})

test('changes that missed the freshest group prevail too, unless they were made after the failover', async () => {
  const world = await start()
  await changeUser(world, 'ab', { change: 'createUser', name: 'cy', secretKey: 'first-of-cy' })
  await pass(world, 'ab', 31_000)
  await changeUser(world, 'b', { change: 'updateUser', name: 'ann', secretKey: 'second-of-ann', graceMs: 0 })
  await changeUser(world, 'b', { change: 'deleteUser', name: 'cy' })
  await recreateTopic(world, 'b', MESSAGE_TYPE_FIFO)
  const standby = await world.backUp('b')
  await world.at('a').sim.send('t', ['older'])
  await world.failOver([standby, await world.backUp('a')])
  await changeUser(world, 'b', { change: 'updateUser', name: 'bob', secretKey: 'second-of-bob', graceMs: 0 })

  const { rejoined, warnings } = await world.join(['a', 'b'])
  expect(rejoined).toEqual(['b'])
  for (const name of 'ab') {
    const { users } = machine(world, name)
    expect([users.user('ann')?.secret, users.user('bob')?.secret]).toEqual(['second-of-ann', 'first-of-bob'])
  }
  expect(warnings).toContainEqual(expect.stringContaining('b lacked the older user cy'))
  expect(machine(world, 'b').topic('t')?.messageType).toBe(MESSAGE_TYPE_FIFO)
  expect(await bodiesIn(world, 'a')).toEqual(['older'])
})

test('the freshest holder decides about a topic that the freshest group does not have', async () => {
  const world = await start('abc')
  for (const topic of ['u', 'v']) await createTopic(world, 'ab', topic, MESSAGE_TYPE_NORMAL)
  for (const name of 'ab') await world.finish(world.at(name).steps.startForward({ from: 'u', to: 'v' }))
  const lagging = await world.backUp('a')
  await world.finish(world.at('b').steps.stopForward({ from: 'u', to: 'v' }))
  await world.finish(admin(world, 'b').updateTopic({ name: 'u', queueCount: 3 }))
  const standby = await world.backUp('b')
  await world.at('c').sim.send('t', ['latest'])
  await world.failOver([lagging, standby, await world.backUp('c')])
  await world.join(['a', 'b', 'c'])
  for (const name of 'ab') {
    expect((await world.inventory(name)).forwards).toEqual([])
    expect(machine(world, name).topic('u')?.queueCount).toBe(3)
  }
})

test('a former topic stays readable through a sync and a further failover, and takes no ordered keys', async () => {
  const world = await start()
  await world.at('b').sim.send('t', ['older'])
  const backup = await world.backUp('b')
  await recreateTopic(world, 'ab', MESSAGE_TYPE_FIFO)
  await createTopic(world, 'ab', 'u', MESSAGE_TYPE_FIFO)
  await world.finish(world.at('a').steps.startForward({ from: 't', to: 'u' }))
  await world.restore(backup, 'b-1.r1-0123abcd')
  const advice = expect.stringContaining('"topic delete t --broker-groups b"')
  expect((await world.join(['a', 'b'])).warnings).toContainEqual(advice)
  for (const name of 'ab')
    expect(await sync(world, name)).toMatchObject({ changes: [], warnings: expect.arrayContaining([advice]) })

  const standby = await world.backUp('a')
  await world.finish(admin(world, 'b').createGroup(groupRequest('latest', 'earliest', 0, 9)))
  await world.failOver([standby, await world.backUp('b')], 2)
  expect(await world.join(['a', 'b'])).toMatchObject({ rejoined: ['a'] })
  expect(machine(world, 'a').topic('t')).toMatchObject({ messageType: MESSAGE_TYPE_FIFO, permission: 4 })
  expect(machine(world, 'a').topic('t')?.placement?.groups).toEqual(['a'])
  expect(machine(world, 'b').topic('t')?.permission).toBe(PERMISSION_READ)
  expect(await bodiesIn(world, 'b')).toEqual(['older'])
})

test('a former topic keeps no other topic from being extended', async () => {
  const world = await start()
  await world.at('b').sim.send('t', ['older'])
  const backup = await world.backUp('b')
  await recreateTopic(world, 'ab', MESSAGE_TYPE_FIFO)
  await world.restore(backup)
  await world.join(['a', 'b'])
  await createTopic(world, 'a', 'u', MESSAGE_TYPE_NORMAL)
  const request = { all: true, topics: [], brokerGroups: [], dryRun: false, fenceMs: 1_000 }
  const extend = (changes: object) =>
    world.finish(world.at('a').admin.extend({ ...request, ...changes }, NEVER))
  const advice = '"topic delete t --broker-groups b"'
  expect((await extend({})).warnings).toEqual([expect.stringContaining(advice)])
  expect(machine(world, 'b').topic('u')).toBeDefined()
  expect(machine(world, 'a').topic('t')?.placement?.groups).toEqual(['a'])
  await expect(extend({ all: false, topics: ['t'] })).rejects.toThrow(advice)
})

test('a drain gives no ordered keys to a former topic', async () => {
  const world = await start()
  await world.at('b').sim.send('t', ['older'])
  const backup = await world.backUp('b')
  await recreateTopic(world, 'ab', MESSAGE_TYPE_FIFO)
  await world.restore(backup)
  await world.join(['a', 'b'])
  const drain = world.at('a').admin.drain({ group: 'a', cancel: false, fenceMs: 1_000, dryRun: false }, NEVER)
  await expect(world.finish(drain)).rejects.toThrow('no other active group has topic t')
})

test('a former topic with only an open transaction is kept', async () => {
  const world = await start('ab', MESSAGE_TYPE_TRANSACTION)
  await world.finish(world.at('b').sim.broker.operations.send(half('t', 'open', HOUR_MS)))
  const backup = await world.backUp('b')
  await recreateTopic(world, 'ab', MESSAGE_TYPE_FIFO)
  await world.restore(backup)
  await world.join(['a', 'b'])
  expect([...machine(world, 'b').transactions()]).toHaveLength(1)
})

test('a shorter retention reaches only the empty copies, also in a later sync', async () => {
  const world = await start()
  await createTopic(world, 'ab', 'empty', MESSAGE_TYPE_NORMAL)
  await world.finish(admin(world, 'b').updateTopic({ name: 't', keepUnconsumed: true }))
  await world.at('b').sim.send('t', ['older'])
  const backup = await world.backUp('b')
  for (const name of ['t', 'empty'])
    await world.finish(admin(world, 'a').updateTopic({ name, retentionMs: HOUR_MS, queueCount: 2 }))
  await world.restore(backup)
  expect((await world.join(['a', 'b'])).warnings).toEqual([
    expect.stringContaining('"topic update t --retention 1h --no-keep-unconsumed --broker-groups b"'),
  ])
  await sync(world, 'a')
  expect(machine(world, 'b').topic('t')).toMatchObject({
    retentionMs: 0,
    keepUnconsumed: true,
    queueCount: 2,
  })
  expect(machine(world, 'b').topic('empty')?.retentionMs).toBe(HOUR_MS)
})

test('a rejoin copies the kind of a retention, but ends no guarantee of stored messages', async () => {
  const world = await start()
  const { guaranteed, bestEffort } = RETENTION_KINDS
  const retentionMs = 1_000 * HOUR_MS
  await createTopic(world, 'ab', 'empty', MESSAGE_TYPE_NORMAL)
  for (const name of ['t', 'empty']) await world.finish(admin(world, 'b').updateTopic({ name, retentionMs }))
  const { broker } = world.at('b').sim
  await world.finish(broker.operations.send(message('t', 'older', '', broker.now())))
  await createTopic(world, 'ab', 'unset', MESSAGE_TYPE_NORMAL)
  const backup = await world.backUp('b')
  const names = ['t', 'empty', 'unset']
  for (const name of names)
    await world.finish(admin(world, 'a').updateTopic({ name, retentionMs, retentionKind: bestEffort }))
  await world.restore(backup)
  await world.join(['a', 'b'])
  await sync(world, 'a')
  expect(names.map((name) => machine(world, 'b').topic(name)?.retentionKind)).toEqual([
    guaranteed,
    bestEffort,
    bestEffort,
  ])
})

test('a consumer group that was created again as FIFO keeps its position, and does not prevent the rejoin', async () => {
  const world = await start()
  await world.at('b').sim.send('t', ['older'])
  await bodiesIn(world, 'b')
  const backup = await world.backUp('b')
  await world.finish(
    admin(world, 'a').createGroup({ ...groupRequest('reader', 'earliest', 0, 9), fifo: true }),
  )
  await world.restore(backup)
  expect((await world.join(['a', 'b'])).warnings).toEqual([
    expect.stringContaining('"group delete reader --broker-groups b"'),
  ])
  expect(machine(world, 'b').group('reader')).toMatchObject({ fifo: false, topics: [expect.anything()] })
  await world.at('b').sim.send('t', ['newer'])
})

test('every change of an interrupted rejoin is printed, and a failover meanwhile does not revive a user', async () => {
  const world = await start()
  const names = Array.from({ length: 7 }, (_, at) => `user-${at}`)
  for (const name of names)
    await changeUser(world, 'ab', { change: 'createUser', name, secretKey: `first-of-${name}` })
  const lagging = await world.backUp('a')
  for (const name of names) await changeUser(world, 'ab', { change: 'deleteUser', name })
  const fresh = await world.backUp('b')
  for (let calls = 0, isDone = false; !isDone; calls += 3) {
    const lines: string[] = []
    const print = (line: string): number => lines.push(line)
    const report = new RejoinReport({ report: print, note: print } as unknown as Operator, 'note:')
    await world.failOver([lagging, fresh])
    world.callsLeft = calls
    isDone = await report.add(world.join(['a', 'b'])).then(
      () => true,
      () => false,
    )
    world.callsLeft = Infinity
    const wasRecorded = machine(world, 'a').brokerGroups.own?.clusterId !== 'a-1'
    if (wasRecorded) await world.failOver([await world.backUp('b'), await world.backUp('a')], 2)
    await report.add(world.join(['a', 'b']))
    for (const name of names) {
      expect([machine(world, 'a').users.user(name), machine(world, 'b').users.user(name)]).toEqual([
        undefined,
        undefined,
      ])
      expect(lines).toContainEqual(expect.stringMatching(`one: delete users .*${name}`))
    }
  }
})

test('of two failovers without a rejoin, the first gives the time of the state', async () => {
  const world = await start()
  const forks: Backup[] = []
  for (const body of ['first', 'second']) {
    await world.at('a').sim.send('t', [body])
    forks.push(await world.backUp('a'))
  }
  const { sim } = world.at('a')
  const ids = ['a-1', 'a-1.r1-0123abcd', 'a-1.r2-0123abcd'] as const
  const failovers = forks.map(({ lastIndex }, at) =>
    FAILOVER.parse({
      formerClusterId: ids[at],
      clusterId: ids[at + 1],
      sourceId: 1,
      log: { runs: [{ first: 0, term: 0 }], lastIndex },
      floor: 0,
      term: 2,
      details: { highestId: 1, members: [] },
    }),
  )
  await writeFailovers(sim.disk, failovers)
  const identity = { clusterId: ids[2], foundedAt: sim.log.lastIndex }
  const times = [await readForkTime(sim, identity, ids[0]), await readForkTime(sim, identity, ids[1])]
  expect(times).toEqual(forks.map(({ stateMs }) => stateMs))
})
