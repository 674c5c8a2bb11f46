/** Users and consumer groups are copied between broker groups. */
import { expect, test } from 'vitest'
import { copyCatalog } from '../../../src/cluster/growth/catalog-copy.ts'
import type { ClusterAccess } from '../../../src/cluster/growth/survey.ts'
import { entryOf } from '../../auth/support/world.ts'
import { groupRequest } from '../../support/simulated/sim-broker.ts'
import { World } from './world.ts'

test('a policy with an Mqtt resource is copied', async () => {
  const world = await World.start('a', 'b')
  const { sim, steps } = world.at('a')
  const entries = [entryOf('Pub *'), entryOf('!Pub Mqtt:cars/${clientId}/keys')]
  const users = sim.broker.machine.users.list().map((root) => ({ ...root, name: 'fleet', entries }))
  await world.finish(steps.importUsers({ users }))
  const [source, target] = [await world.inventory('a'), await world.inventory('b')]
  const access = { at: (name: string) => world.at(name).steps } as unknown as ClusterAccess
  await world.finish(copyCatalog(access, source, target, { onlyMissing: true, dryRun: false }))
  expect(world.at('b').sim.broker.users.user('fleet')?.entries).toEqual(entries)
})

test.each([true, false])('a consumer group that reads a topic keeps its FIFO setting (%s)', async (fifo) => {
  const world = await World.start('a', 'b')
  const group = groupRequest('g', 'earliest', 0, 9)
  await world.finish(world.at('a').sim.admin.createGroup({ ...group, fifo: !fifo }))
  const { sim } = world.at('b')
  await world.finish(sim.admin.createGroup({ ...group, fifo }))
  await world.finish(sim.admin.createTopic('t', 0, 1))
  await sim.send('t', ['read'])
  await world.finish(sim.receive({ group: 'g' }))
  const [source, target] = [await world.inventory('a'), await world.inventory('b')]
  const access = { at: (name: string) => world.at(name).steps } as unknown as ClusterAccess
  expect(
    await world.finish(copyCatalog(access, source, target, { onlyMissing: false, dryRun: false })),
  ).toEqual({
    changes: ['copy user root from a to b'],
    warnings: [expect.stringContaining('b keeps consumer group g')],
  })
  expect((await world.inventory('b')).consumerGroups).toEqual(target.consumerGroups)
})

test('a copy of only the missing items leaves a consumer group with another FIFO setting alone', async () => {
  const world = await World.start('a', 'b')
  const group = groupRequest('g', 'earliest', 0, 9)
  for (const name of 'ab')
    await world.finish(world.at(name).sim.admin.createGroup({ ...group, fifo: name === 'a' }))
  const [source, target] = [await world.inventory('a'), await world.inventory('b')]
  const access = { at: (name: string) => world.at(name).steps } as unknown as ClusterAccess
  const copying = copyCatalog(access, source, target, { onlyMissing: true, dryRun: false })
  expect(await world.finish(copying)).toEqual({ changes: [], warnings: [] })
  expect((await world.inventory('b')).consumerGroups).toEqual(target.consumerGroups)
})

test('a copy that is interrupted after any batch leaves an administrator, and a repeat finishes it', async () => {
  const world = await World.start('a')
  const { sim, steps } = world.at('a')
  const [root] = sim.broker.machine.users.list()
  // The administrator is the last of the names, and the consumer groups need two calls.
  const users = Array.from({ length: 8 }, (_, at) => ({ ...root, name: `app${at}`, type: 'Normal' }))
  await world.finish(steps.importUsers({ users }))
  const names = Array.from({ length: 257 }, (_, at) => `g${at}`)
  await world.finish(
    Promise.all(names.map((name) => sim.admin.createGroup(groupRequest(name, 'earliest', 0, 9)))),
  )
  const source = await world.inventory('a')
  for (let batchesMax = 1; batchesMax < 5; batchesMax++) {
    const held = { users: [], consumerGroups: [] }
    let batchesLeft = batchesMax
    const store = async (into: unknown[], batch: readonly unknown[]): Promise<void> => {
      if (batchesLeft-- <= 0) throw new Error('interrupted')
      into.push(...batch)
    }
    const target = {
      importUsers: (request) => store(held.users, request.users),
      importConsumerGroups: ({ groups }) => store(held.consumerGroups, groups),
    }
    const access = { at: (name: string) => (name === 'a' ? steps : target) } as unknown as ClusterAccess
    const copy = () =>
      world.finish(
        copyCatalog(access, source, { ...held, own: { name: 'b' } }, { onlyMissing: true, dryRun: false }),
      )
    await expect(copy()).rejects.toThrow('interrupted')
    expect(held.users[0].name).toBe('root')
    batchesLeft = Infinity
    await copy()
    expect([held.users.length, held.consumerGroups.length]).toEqual([9, 257])
  }
})
