import { describe, expect, test } from 'vitest'
import { type ChangeRequest, commandOf } from '../../../src/admin/access/access-changes.ts'
import { drainIfRemoved } from '../../../src/cluster/growth/removal-watch.ts'
import { policyUpdateOf } from '../../../src/broker/catalog/policy-update.ts'
import { encodeCommand, MESSAGE_TYPE_FIFO, plainPolicy } from '../../../src/broker/machine/index.ts'
import type {
  DrainGroupRequest,
  ExtendTopicsRequest,
  RemoveBrokerGroupRequest,
} from '../../../src/rpc/generated/cluster-types.ts'
import { NEVER, World } from './world.ts'

const sync = (world: World, importFrom: readonly string[] = [], dryRun = false) =>
  world.finish(world.at('a').admin.sync({ importFrom, dryRun }, NEVER))
const extend = (world: World, more: Partial<ExtendTopicsRequest> = {}) =>
  world.finish(
    world
      .at('a')
      .admin.extend({ topics: [], all: true, brokerGroups: [], fenceMs: 200, dryRun: false, ...more }, NEVER),
  )
const drain = (world: World, more: Partial<DrainGroupRequest> = {}) =>
  world.finish(
    world.at('a').admin.drain({ group: 'b', cancel: false, fenceMs: 200, dryRun: false, ...more }, NEVER),
  )
const remove = (world: World, more: Partial<RemoveBrokerGroupRequest> = {}) =>
  world.finish(world.at('a').admin.remove({ group: 'b', force: false, dryRun: false, ...more }, NEVER))
const machine = (world: World, name: string) => world.at(name).sim.broker.machine

async function change(world: World, name: string, request: object): Promise<void> {
  const command = commandOf({ requestId: '', type: '', ...request } as ChangeRequest)
  await world.finish(world.at(name).sim.broker.log.propose(encodeCommand(command)))
}

/** Joined groups, of which `a` has the topic `t`, the FIFO topic `f` and a consumer group `g` that starts at the end. */
async function start(...names: readonly string[]): Promise<World> {
  const world = await World.start(...names)
  const { admin, broker } = world.at('a').sim
  await world.finish(admin.createTopic('t', 0, 1))
  await world.finish(admin.createTopic('f', MESSAGE_TYPE_FIFO, 1))
  await world.finish(
    admin.createGroup({
      name: 'g',
      start: 'latest',
      startTimeMs: 0,
      ...policyUpdateOf(plainPolicy(5, false)),
    }),
  )
  await world.finish(broker.operations.contact('g', ['t'], 'client'))
  await world.record(...names)
  return world
}

describe('record', () => {
  test('ordered topics stay with the group that had them', async () => {
    const world = await start('a', 'b')
    expect(machine(world, 'a').topic('f')?.placement).toEqual({ epoch: 1, groups: ['a'] })
    expect(machine(world, 'a').topic('t')?.placement).toBeUndefined()
  })

  test('a list without the own group, or with another group of a known name, is refused', async () => {
    const world = await start('a', 'b')
    const { admin } = world.at('a')
    const { groups } = await world.inventory('a')
    await expect(world.finish(admin.record(groups.slice(1)))).rejects.toThrow('must include this group')
    const replaced = groups.map((one) => (one.name === 'b' ? { ...one, clusterId: 'other' } : one))
    await expect(world.finish(admin.record(replaced))).rejects.toThrow('already has a group named b')
    await expect(world.finish(admin.dissolve())).rejects.toThrow('has other groups')
  })
})

describe('sync', () => {
  const entries = (...resources: string[]) =>
    resources.map((resource) => ({ resource, actions: ['Pub'], sourceIps: [], decision: '' }))

  test('users are copied with both secrets and exactly their policy, and no result has a secret', async () => {
    const world = await start('a', 'b')
    for (const name of ['a', 'b']) {
      await change(world, name, { change: 'createUser', name: 'ann', secretKey: `secret-1-${name}` })
      await change(world, name, { change: 'setPolicy', user: 'ann', entries: entries(`Topic:${name}`) })
    }
    await change(world, 'a', { change: 'updateUser', name: 'ann', secretKey: 'secret-2', graceMs: 3_600_000 })
    const planned = await sync(world, [], true)
    expect(machine(world, 'b').users.user('root')?.secret).toBe('secret-of-b')
    expect(await sync(world)).toEqual(planned)
    expect(machine(world, 'b').users.user('ann')).toMatchObject({
      secret: 'secret-2',
      previousSecret: { secret: 'secret-1-a' },
      entries: [{ resource: { name: 'a' } }],
    })
    expect(machine(world, 'b').group('g')).toMatchObject({ attemptsMax: 5, start: { from: 'latest' } })
    expect(await sync(world)).toEqual({ changes: [], warnings: [] })
    expect(JSON.stringify([planned, await world.inventory('a')])).not.toContain('secret-')
  })

  test('a user that only another group has is reported, and spread only on request', async () => {
    const world = await start('a', 'b', 'c')
    await change(world, 'b', { change: 'createUser', name: 'bob', secretKey: 'secret-bob' })
    expect((await sync(world)).warnings).toEqual([expect.stringContaining('b has user bob')])
    expect(machine(world, 'a').users.user('bob')).toBeUndefined()
    await sync(world, ['b'])
    expect(machine(world, 'c').users.user('bob')?.secret).toBe('secret-bob')
  })

  test('the groups that answer are repaired, and the error names the others', async () => {
    const world = await start('a', 'b', 'c')
    world.down.add('c')
    await expect(sync(world)).rejects.toThrow('done in a, b, but not done in c (down). Repeat')
    expect(machine(world, 'b').group('g')).toBeDefined()
  })
})

describe('extend', () => {
  test('a consumer group that starts at the end gets the first message of the new group', async () => {
    const world = await start('a', 'b')
    await extend(world)
    const { sim } = world.at('b')
    await sim.send('t', ['first'])
    expect(await sim.finish(sim.receive())).toHaveLength(1)
    expect((await extend(world)).changes).toEqual([])
  })

  test('a repeat finishes it after an interruption at any call', async () => {
    for (let calls = 0, isDone = false; !isDone; calls++) {
      const world = await start('a', 'b')
      world.callsLeft = calls
      const outcome = await extend(world).then(
        () => 'done',
        (error) => error.outcome,
      )
      isDone = outcome === 'done'
      const copies = [...machine(world, 'b').topics(), ...machine(world, 'b').groups()]
      expect(outcome === 'none' ? copies : []).toEqual([])
      world.callsLeft = Infinity
      await extend(world)
      const [here, there] = ['a', 'b'].map((name) => machine(world, name).topic('f')?.placement)
      expect(here).toEqual({ epoch: there?.epoch, groups: ['a', 'b'] })
      expect(there).toEqual(here)
      expect([...machine(world, 'b').group('g').subscriptions.byTopicId.keys()]).toEqual([
        machine(world, 'b').topic('t')?.id,
      ])
    }
  })

  test('a dry run, an unknown name or a group that is down changes nothing', async () => {
    const world = await start('a', 'b', 'c')
    expect((await extend(world, { dryRun: true })).changes).toContain('create topic t in b, c')
    await expect(extend(world, { all: false, topics: ['t', 'x'] })).rejects.toThrow('"x" does not exist')
    await expect(extend(world, { brokerGroups: ['x'] })).rejects.toThrow('no broker group "x", only a, b, c')
    await expect(extend(world, { topics: ['t'] })).rejects.toThrow('not both')
    world.down.add('c')
    await expect(extend(world, { brokerGroups: ['b'] })).rejects.toThrow('no answer from c')
    expect([...machine(world, 'b').topics(), ...machine(world, 'b').groups()]).toEqual([])
  })
})

describe('drain and remove', () => {
  test('a group is removed only after its keys have moved and its messages are consumed', async () => {
    const world = await start('a', 'b')
    await extend(world)
    const { sim } = world.at('b')
    await sim.send('t', ['one', 'two'])
    await expect(remove(world)).rejects.toThrow('not drained')
    expect(await drain(world)).toMatchObject({
      drained: false,
      backlog: { messages: 2, largest: [{ topic: 't', consumerGroup: 'g' }] },
    })
    expect(machine(world, 'b').topic('f')?.placement?.groups).toEqual(['a'])
    await expect(sim.send('t', ['three'])).rejects.toMatchObject({ code: 'WRONG_BROKER_GROUP' })
    await expect(remove(world)).rejects.toThrow('b holds 2 unconsumed messages')
    const receipts = (await sim.finish(sim.receive())).map(({ receipt }) => receipt)
    await sim.finish(sim.broker.operations.ack({ requestKey: new Uint8Array(16).fill(9), receipts }))
    expect(await drain(world)).toMatchObject({ drained: true, changes: [] })
    expect((await remove(world)).losses).toEqual([])
    expect([...machine(world, 'a').brokerGroups.groups.keys()]).toEqual(['a'])
  })

  test('a topic that waits for its first reader keeps a group from being drained', async () => {
    const world = await start('a', 'b')
    await world.finish(world.at('a').sim.admin.createTopic('unread', 0, 1))
    await extend(world)
    const { sim } = world.at('b')
    await world.finish(sim.admin.updateTopic({ name: 'unread', keepUnconsumed: true }))
    await sim.send('unread', ['one', 'two', 'three'])
    const kept = [{ topic: 'unread', messages: 3, untilMs: 0, untilConsumed: true }]
    expect(await drain(world)).toMatchObject({ drained: false, backlog: { keptMessages: 3, kept } })
  })

  test('a consumer group that has not reached the group yet keeps it from being drained', async () => {
    const world = await start('a', 'b')
    await extend(world)
    await world.at('b').sim.send('t', ['one'])
    await world.finish(world.at('a').sim.broker.operations.contact('late', ['t'], 'client'))
    expect((await drain(world)).backlog?.largest).toContainEqual({
      topic: 't',
      consumerGroup: 'late',
      messages: 1,
    })
  })

  test('topics and ledgers that live only there are reasons to refuse, and a drain can be cancelled', async () => {
    const world = await start('a', 'b')
    world.at('a').ledgers.push('events')
    await expect(drain(world, { group: 'a' })).rejects.toThrow(
      /no other active group has topics t, f .*ledger events/,
    )
    await drain(world)
    await expect(drain(world, { group: 'a' })).rejects.toThrow('no other active group')
    await expect(extend(world, { brokerGroups: ['b'] })).rejects.toThrow('b is draining')
    await drain(world, { cancel: true })
    expect(['a', 'b'].map((name) => machine(world, name).brokerGroups.groups.get('b')?.state)).toEqual([
      'active',
      'active',
    ])
  })

  test('groups that are gone are removed only by force, and their keys get new owners', async () => {
    const world = await start('a', 'b', 'c')
    await extend(world)
    world.down.add('b')
    await expect(remove(world)).rejects.toThrow('use --force')
    expect((await remove(world, { force: true, dryRun: true })).losses).toHaveLength(4)
    expect(machine(world, 'c').brokerGroups.groups.has('b')).toBe(true)
    world.down.add('c')
    await expect(remove(world, { force: true })).rejects.toThrow('not done in c')
    await remove(world, { group: 'c', force: true })
    await remove(world, { force: true })
    expect(machine(world, 'a').topic('f')?.placement?.groups).toEqual(['a'])
  })

  test('a group stops taking sends once its cluster refuses it and no group admits it', async () => {
    const world = await start('a', 'b', 'c')
    const { broker, logger } = world.at('b').sim
    const stateAfter = async (
      ...others: { leaderId: number; cause: string }[]
    ): Promise<string | undefined> => {
      const options = {
        ownGroup: 'b',
        directory: broker.brokerGroups,
        changes: broker.clusterChanges,
        logger,
      }
      await world.finish(drainIfRemoved({ ...options, isLeading: () => true, reachability: () => others }))
      return broker.brokerGroups.groups.get('b')?.state
    }
    const [refusing, silent] = [true, false].map((reportsRemoval) => ({
      leaderId: 0,
      cause: 'any wording',
      reportsRemoval,
    })) as [never, never]
    expect(await stateAfter(silent, silent)).toBe('active')
    expect(await stateAfter(refusing, { leaderId: 1, cause: '' })).toBe('active')
    expect(await stateAfter(refusing, silent)).toBe('draining')
  })
})
